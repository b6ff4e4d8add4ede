"""The topics that hold the cluster's state keep their live records, and are seen to be compacted."""
import os
import re
import subprocess

import pytest

from tests.support.cluster import Cluster, wait_for
from tests.support.metrics_fixture import Endpoint, commit
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA, THIS_BUILD

OFFSETS, TRANSACTIONS, SHARES = '__consumer_offsets', '__transaction_state', '__share_group_state'
SETTINGS = ['%s.%s=1' % (topic, key) for topic in ('offsets.topic', 'transaction.state.log', 'share.coordinator.state.topic')
            for key in ('num.partitions', 'replication.factor')]


def run(cluster, *args):
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, '--timeout', '30', *args], stdin=subprocess.DEVNULL, capture_output=True,
                          text=True, timeout=120, env=dict(os.environ, XDG_STATE_HOME=cluster.root))
    return done.returncode, done.stdout + done.stderr


def refusal(cluster, *args):
    status, output = run(cluster, *args)
    assert status != 0, output
    return ' '.join(output.split())


def check(cluster):
    return run(cluster, 'cluster', 'check')[1]


def set_by_api(cluster, topic, key, value):
    """A value of None removes the override."""
    resource = dict(ResourceType=2, ResourceName=topic)
    with cluster.broker(1).connect() as conn:
        change = dict(Name=key, ConfigOperation=int(value is None), Value=value)
        assert conn.call('IncrementalAlterConfigs', 0, Resources=[dict(resource, Configs=[change])])['Responses'][0]['ErrorCode'] == 0

        def override():
            config = conn.call('DescribeConfigs', 1, Resources=[dict(resource, ConfigurationKeys=[key])])['Results'][0]['Configs'][0]
            return config['Value'] if config['ConfigSource'] == 1 else None
        wait_for('the new value', lambda: override() == value)


@pytest.fixture(scope='module', params=[pytest.param(THIS_BUILD, id='barnabas'), pytest.param(KAFKA, id='kafka', marks=pytest.mark.interop)])
def coordinators(request):
    cluster = Cluster(1, *SETTINGS, 'log.retention.bytes=%d' % 10 ** 12, software=request.param).start()
    with cluster.broker(1).connect() as conn:
        for key_type in range(3):
            wait_for('a coordinator', lambda: not conn.call('FindCoordinator', 6, KeyType=key_type, CoordinatorKeys=[
                'g:AAAAAAAAAAAAAAAAAAAAAg:0'])['Coordinators'][0]['ErrorCode'])
    return cluster


def test_a_new_share_topic_does_not_inherit_a_size_limit(coordinators):
    output = run(coordinators, 'cluster', 'alter', 'log.retention.bytes=1000', '--dry-run')[1]
    assert ('inherits it' in output) == coordinators.broker(1).software.is_kafka, output


@pytest.mark.parametrize('topic, change', [
    (OFFSETS, 'cleanup.policy=delete'), (OFFSETS, 'cleanup.policy'), (TRANSACTIONS, 'cleanup.policy=compact,delete'),
    (SHARES, 'cleanup.policy=compact'), (SHARES, 'retention.ms=5000'), (SHARES, 'retention.ms'), (SHARES, 'retention.bytes=5000')])
def test_unsafe_overrides_are_refused(coordinators, tmp_path, topic, change):
    assert 'Cannot alter ' + topic in refusal(coordinators, 'topic', 'alter', topic, change, '--confirm', topic)
    key, _, value = change.partition('=')
    file = tmp_path / 'cluster.yaml'
    file.write_text('topics:\n- name: %s\n  configs:\n    %s: %s\n' % (topic, key, value or 'null'))
    assert 'Cannot alter ' + topic in refusal(coordinators, 'cluster', 'apply', file)


def test_patterns_and_harmless_changes(coordinators):
    assert 'no topic matches' in refusal(coordinators, 'topic', 'alter', '__*', 'cleanup.policy=delete')
    coordinators.command('topic', 'alter', OFFSETS, 'retention.ms=5000', '--confirm', OFFSETS)
    coordinators.command('cluster', 'alter', 'log.retention.ms=1h', '--confirm', 'cluster')
    assert 'can lose' not in check(coordinators)


def test_an_inherited_default_is_refused_until_the_topic_has_its_own_value(coordinators, tmp_path):
    set_by_api(coordinators, SHARES, 'retention.bytes', None)
    assert 'can lose' not in check(coordinators)
    file = tmp_path / 'cluster.yaml'
    file.write_text('defaults:\n  log.retention.bytes: 1000\n')
    lower = 'cluster', 'alter', 'log.retention.bytes=1000', '--confirm', 'cluster'
    for command in lower, ('broker', 'alter', '1', 'log.retention.bytes=1000'), ('cluster', 'apply', file):
        output = refusal(coordinators, *command)
        assert SHARES + ' inherits it' in output
    coordinators.command(*re.search('topic alter [^`]*', output)[0].split())
    coordinators.command(*lower)


@pytest.mark.parametrize('topic, key, value', [(OFFSETS, 'cleanup.policy', 'delete'), (SHARES, 'retention.ms', '5000')])
def test_the_check_gives_a_remedy_that_cannot_be_undone(coordinators, topic, key, value):
    set_by_api(coordinators, topic, key, value)
    output = refusal(coordinators, 'cluster', 'check')
    assert topic + ' can lose' in output
    coordinators.command(*re.search(r'topic alter \S+ \S+', output)[0].split(), '--confirm', topic)
    assert 'can lose' not in check(coordinators)
    assert 'Cannot alter ' + topic in refusal(coordinators, 'change', 'undo', 'last', '--confirm', topic)


def test_only_brokers_create_the_topics(tmp_path):
    cluster = Cluster(1).start()
    assert 'on first use' in refusal(cluster, 'topic', 'create', OFFSETS)
    (tmp_path / 'cluster.yaml').write_text('topics:\n- name: %s\n' % OFFSETS)
    assert 'on first use' in refusal(cluster, 'cluster', 'apply', tmp_path / 'cluster.yaml')


@pytest.mark.slow
def test_tiering_metadata_must_outlive_tiered_records(tmp_path):
    topic = '__remote_log_metadata'
    cluster = Cluster(1, 'remote.log.storage.system.enable=true', 'rsm.config.storage.root=%s' % tmp_path,
                      'rlmm.config.remote.log.metadata.topic.num.partitions=1').start()
    cluster.command('topic', 'create', 'orders', 'remote.storage.enable=true', 'retention.ms=100000')
    wait_for(topic, lambda: topic in cluster.kcat('-L').decode())
    assert 'Cannot alter ' + topic in refusal(cluster, 'topic', 'alter', topic, 'retention.ms=5000')
    for retention_ms, warns in ('200000', False), ('50000', True):
        set_by_api(cluster, topic, 'retention.ms', retention_ms)
        assert (topic + ' can lose' in check(cluster)) == warns


@pytest.mark.slow
def test_a_disabled_cleaner_is_reported():
    endpoint = Endpoint()
    cluster = Cluster(1, *SETTINGS, endpoint.setting, 'offsets.topic.segment.bytes=1048576', 'log.cleaner.backoff.ms=100',
                      'log.cleaner.enable=false').start()
    node = cluster.broker(1)

    def metric(name):
        return next(value for series, value in endpoint.scrape().items() if name in series)

    def write():
        with node.connect() as conn:
            return commit(conn, 'g' * 20000, 'orders', dict.fromkeys(range(10), 0))
    cluster.command('topic', 'create', 'orders', '10')
    assert 'does not compact' not in check(cluster)
    wait_for('a backlog', lambda: write() and metric('compaction_dirty_bytes') > 3 << 20)
    assert (metric('compaction_stalled'), metric('max_dirty_percent'), metric('compaction_last_completed')) == (1, 100, 0)
    wait_for('the warning', lambda: re.search('(?s)node 1 does not compact.*__consumer_offsets-0.*enable is false', check(cluster)))
    node.stop()
    node.settings.remove('log.cleaner.enable=false')
    node.start()
    wait_for('a compaction', lambda: metric('compaction_last_completed') > 0 and metric('compaction_dirty_bytes') == 0)
    wait_for('the load time', lambda: metric('group_coordinator_metrics_partition_load_time_max') > 0)
    assert 'does not compact' not in check(cluster)
