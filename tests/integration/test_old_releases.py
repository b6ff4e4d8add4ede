"""A node refuses the directories and the nodes of releases before 0.12.0, and each remedy that it names works.

Source: "Unsupported releases" in broker/docs/operations.md.
"""
import os
import re
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.support.backup_fixture import TARGET, BackupCluster
from tests.support.cluster import Cluster, wait_for
from tests.support.software import KAFKA, THIS_BUILD, older_release

pytestmark = [pytest.mark.long, pytest.mark.upgrade, pytest.mark.needs('kcat')]
NO_CONVERSION = 'metadata.upgrade.delay.ms=86400000'
REMEDY = 'upgrade it to 0.12.0 first'


def obsolete_release():
    return older_release(os.environ.get('OBSOLETE_FROM') or 'aa0217ae')


def install(node, software, *settings):
    """Also removes the setting that this build does not know."""
    node.software = software
    node.settings = [*(setting for setting in node.settings if not setting.startswith('metadata.upgrade.delay.ms=')), *settings]


def switch(node, software, *settings):
    node.stop()
    install(node, software, *settings)
    node.start()


def files(node):
    return {path: path.is_file() and path.read_bytes() for path in Path(node.data).rglob('*')}


def refusal(node, software=THIS_BUILD):
    install(node, software)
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


def untouched_refusal(node):
    before = files(node)
    log = refusal(node)
    assert files(node) == before
    return log


def convert_rows(node):
    """Runs 0.11.0 until it has rewritten a row of the last table that store_rows() fills."""
    switch(node, obsolete_release(), 'metadata.upgrade.delay.ms=0')
    wait_for('the conversion', lambda: re.search(rb'-1021.{20,30}@v0:', rows_of_metadata_log(node), re.DOTALL))


@pytest.mark.parametrize('crashes', [False, True])
def test_an_obsolete_directory_opens_only_after_0_12(crashes):
    cluster = Cluster(1, NO_CONVERSION, software=obsolete_release()).start()
    node = cluster.broker(1)
    store_rows(cluster)
    convert_rows(node)
    node.kill9() if crashes else node.stop()
    assert 'last ran a release before 0.12.0. Nothing was changed; ' + REMEDY in untouched_refusal(node)
    for software in older_release(), THIS_BUILD:
        switch(node, software)
    check_rows(cluster)


def test_unversioned_rows_that_0_12_has_kept_must_be_converted():
    cluster = Cluster(1, NO_CONVERSION, software=obsolete_release()).start()
    node = cluster.broker(1)
    store_rows(cluster)
    switch(node, older_release())
    node.stop()
    assert 'Run 0.11.0 on all Barnabas nodes' in untouched_refusal(node)
    convert_rows(node)
    for software in older_release(), THIS_BUILD:
        switch(node, software)
    check_rows(cluster)


def test_an_unfinished_upgrade_is_refused():
    cluster = Cluster(2, controllers=1, software=older_release())
    first, second = cluster.brokers
    second.software = obsolete_release()
    cluster.start()
    second.stop()
    first.stop()
    assert 'node 2 is registered with a release before 0.12.0' in refusal(first)
    for software in older_release(), THIS_BUILD:
        switch(first, software)
        switch(second, software)


def test_an_obsolete_broker_cannot_register():
    first, second = Cluster(2, controllers=1).brokers
    first.start()
    assert 'UNSUPPORTED_VERSION' in refusal(second, obsolete_release())
    first.wait_log('the broker runs a release before 0.12.0; ' + REMEDY)
    switch(second, older_release())


def test_an_obsolete_voter_is_reported():
    cluster = Cluster(3)
    for node in cluster.brokers:
        node.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + node.controller_address]
    cluster.start()
    first, second, third = cluster.brokers
    wait_for('the first records', lambda: all(b'oldest.release' in rows_of_metadata_log(node) for node in cluster.brokers))
    switch(third, obsolete_release())
    for node in first, second:
        node.wait_log('node 3 has joined with a release before 0.12.0')
    switch(first, THIS_BUILD)


def test_the_console_ignores_the_statistics_of_an_obsolete_broker():
    for software, has_version in (obsolete_release(), False), (older_release(), True):
        assert bool(Cluster(1, software=software).start().console('broker list')[0].get('version')) == has_version


class Backup(unittest.TestCase):
    def test_an_obsolete_backup_is_restored_only_by_0_12(self):
        store = Path(self.enterContext(tempfile.TemporaryDirectory()))

        def start(prefix, *settings, software):
            return BackupCluster(self, 1, {'rsm.config.storage.root': str(store)}, prefix, *settings, software=software)

        def objects():
            return {path: path.read_bytes() for path in store.glob('old/**/*') if path.is_file()}
        source = start('old/', NO_CONVERSION, software=obsolete_release())
        source.run('policy set team- partitions=1..4')
        source.run('topic create orders 1 1 ' + TARGET)
        source.write('orders', 0, 'old')
        records = source.read('orders')
        source.until('the backup', lambda: [row['end_offset'] for row in source.rows('backup list orders')] == [len(records)])
        source.wait_for_checkpoint()
        source.broker(1).stop()
        before, restore = objects(), 'backup restore orders --source old/'
        self.assertIn('restore it into a cluster of release 0.12.0', start('new/', software=THIS_BUILD).run(restore, 1))
        self.assertEqual(objects(), before)
        target = start('target/', software=older_release())
        target.run(restore)
        switch(target.broker(1), THIS_BUILD)
        self.assertEqual(target.read('orders'), records)


@pytest.mark.interop
def test_a_directory_of_kafka_is_not_taken_for_an_obsolete_one():
    cluster = Cluster(1, software=KAFKA).start()
    cluster.kcat('-P', '-t', 'kept', data=b'old\n')
    switch(cluster.broker(1), THIS_BUILD)
    assert cluster.kcat('-C', '-t', 'kept', '-c', '1') == b'old\n'
