"""A node refuses the directories and the nodes of releases before 0.11.0, and opens whatever 0.11.0 has left.

Source: "Restarts and upgrades" in broker/docs/operations.md.
"""
from pathlib import Path

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.software import KAFKA, THIS_BUILD, older_release

pytestmark = [pytest.mark.long, pytest.mark.upgrade, pytest.mark.needs('kcat')]
COMMITS = {'0.9.0': '0c806e0e', '0.10.0': '2d7334c5', '0.11.0': 'aa0217ae'}
NO_CONVERSION = 'metadata.upgrade.delay.ms=86400000'
REMEDY = 'upgrade it to release 0.11.0 first'


def release(version):
    return older_release(COMMITS[version])


def switch(node, software, *settings):
    node.stop()
    node.software = software
    node.settings += settings
    node.start()


def files(node):
    return {path: path.is_file() and path.read_bytes() for path in Path(node.data).rglob('*')}


def refusal(node, software=THIS_BUILD):
    node.software = software
    node.start(wait=False)
    assert node.process.wait(60) == 3, node.log()
    return node.log()


def store_rows(cluster):
    for topic in 'kept', 'held':
        cluster.command('topic', 'create', topic, '1', '1')
        cluster.kcat('-P', '-t', topic, data=b'old\n')
    for command in 'policy set team- partitions=1..4', 'user block ann --confirm ann', 'topic delete held --confirm held':
        cluster.command(*command.split())


def check_rows(cluster):
    assert 'team-' in cluster.command('policy', 'list')
    assert 'ann' in cluster.command('user', 'list-blocked')
    cluster.command('topic', 'undelete', 'held')
    for topic in 'kept', 'held':
        assert cluster.kcat('-C', '-t', topic, '-c', '1') == b'old\n'


def rows_of_metadata_log(node):
    return b''.join(path.read_bytes() for path in Path(node.data, '__cluster_metadata-0').glob('*.log'))


@pytest.mark.parametrize('crashes', [False, True])
@pytest.mark.parametrize('converts', [False, True])
def test_a_directory_of_0_10_opens_only_after_0_11(crashes, converts):
    cluster = Cluster(1, software=release('0.10.0')).start()
    node = cluster.broker(1)
    store_rows(cluster)
    node.kill9() if crashes else node.stop()
    before = files(node)
    assert 'last ran Barnabas 0.10.0. Nothing was changed; ' + REMEDY in refusal(node)
    assert files(node) == before
    switch(node, release('0.11.0'), 'metadata.upgrade.delay.ms=0' if converts else NO_CONVERSION)
    if converts:
        wait_for('the conversion', lambda: rows_of_metadata_log(node).count(b'@v0:') >= 5)
    switch(node, THIS_BUILD)
    check_rows(cluster)


def test_a_directory_of_0_9_opens_only_after_0_11():
    cluster = Cluster(1, software=release('0.9.0')).start()
    node = cluster.broker(1)
    cluster.kcat('-P', '-t', 'kept', data=b'old\n')
    assert node.stop() == 0
    before = files(node)
    assert 'last ran Barnabas 0.9.0 or earlier. Nothing was changed; ' + REMEDY in refusal(node)
    assert files(node) == before
    for software in release('0.10.0'), release('0.11.0'), THIS_BUILD:
        switch(node, software)
    assert cluster.kcat('-C', '-t', 'kept', '-c', '1') == b'old\n'


def test_the_unversioned_rows_of_a_new_0_11_cluster_are_read():
    cluster = Cluster(1, NO_CONVERSION, software=release('0.11.0')).start()
    node = cluster.broker(1)
    store_rows(cluster)
    assert b'rows.versioned' not in rows_of_metadata_log(node)
    switch(node, THIS_BUILD)
    check_rows(cluster)
    cluster.command('topic', 'delete', 'held', '--confirm', 'held')
    switch(node, release('0.11.0'))
    check_rows(cluster)


def test_an_unfinished_upgrade_is_refused():
    cluster = Cluster(2, controllers=1, software=release('0.10.0')).start()
    first, second = cluster.brokers
    second.stop()
    switch(first, release('0.11.0'), NO_CONVERSION)
    first.stop()
    assert 'node 2 is registered with Barnabas 0.10.0' in refusal(first)
    assert b'rows.versioned' not in rows_of_metadata_log(first)
    for software in release('0.11.0'), THIS_BUILD:
        switch(first, software)
        switch(second, software)


@pytest.mark.parametrize('version', ['0.9.0', '0.10.0'])
def test_an_old_broker_cannot_register(version):
    first, second = Cluster(2, controllers=1).brokers
    first.start()
    assert 'UNSUPPORTED_VERSION' in refusal(second, release(version))
    first.wait_log('the broker runs Barnabas ' + version)
    assert REMEDY in first.log()


def test_an_old_voter_is_reported():
    cluster = Cluster(3)
    for node in cluster.brokers:
        node.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + node.controller_address]
    cluster.start()
    first, second, third = cluster.brokers
    switch(third, release('0.10.0'))
    for node in first, second:
        node.wait_log('node 3 has joined with Barnabas 0.10.0')
    switch(first, THIS_BUILD)


@pytest.mark.interop
def test_a_directory_of_kafka_is_not_taken_for_one_of_0_9():
    cluster = Cluster(1, software=KAFKA).start()
    cluster.kcat('-P', '-t', 'kept', data=b'old\n')
    switch(cluster.broker(1), THIS_BUILD)
    assert cluster.kcat('-C', '-t', 'kept', '-c', '1') == b'old\n'
