"""The topic settings that Kafka lacks are listed only by name, AlterConfigs spares them, and the console still shows them."""
import json

import pytest

from tests.support.cluster import Cluster

TOPIC_RESOURCE = 2
SOURCE = 'other/AAAAAAAAAAAAAAAAAAAAAQ'
OVERRIDES = {'mirror.source': SOURCE, 'remote.backup.history.ms': '2592000000'}
INHERITED = {'remote.backup.target.ms': '900000', 'deleted.topic.retention.ms': '172800000'}
OWN = {**OVERRIDES, **INHERITED}


@pytest.fixture(scope='module')
def cluster(tmp_path_factory):
    cluster = Cluster(1, 'remote.log.storage.system.enable=true', 'rsm.config.storage.root=%s' % tmp_path_factory.mktemp('store')).start()
    cluster.command('cluster', 'alter', *map('='.join, INHERITED.items()), '--confirm', 'cluster')
    yield cluster
    cluster.close()


def as_configs(settings):
    return [dict(Name=name, Value=value) for name, value in settings.items()]


def create(conn, topic):
    """Returns the names of the settings in the response."""
    wanted = dict(Name=topic, NumPartitions=1, ReplicationFactor=1, Configs=as_configs({**OVERRIDES, 'segment.ms': '60000'}))
    result = conn.call('CreateTopics', 7, Topics=[wanted], TimeoutMs=30000)['Topics'][0]
    assert result['ErrorCode'] == 0, result
    return {config['Name'] for config in result['Configs']}


def describe(conn, topic, names=None, **fields):
    resource = dict(ResourceType=TOPIC_RESOURCE, ResourceName=topic, ConfigurationKeys=names)
    result = conn.call('DescribeConfigs', 4, Resources=[resource], **fields)['Results'][0]
    return {config['Name']: config['Value'] for config in result['Configs']}


def test_they_are_listed_only_on_request(cluster):
    with cluster.broker(1).connect() as conn:
        for listed in create(conn, 'listed'), describe(conn, 'listed'), describe(conn, 'listed', []):
            assert 'segment.ms' in listed and not OWN.keys() & listed
        assert describe(conn, 'listed', list(OWN)) == OWN
        assert describe(conn, 'listed', IncludeOwnSettings=True) == {**describe(conn, 'listed'), **OWN}
    shown = cluster.command('topic', 'describe', 'listed', '--config')
    assert all(name in shown for name in OWN)
    exported = json.loads(cluster.command('cluster', 'export', '--format', 'json'))
    assert INHERITED.items() <= exported['defaults'].items()
    assert next(t['configs'] for t in exported['topics'] if t['name'] == 'listed') == {
        'remote.backup.history.ms': '2592000000', 'segment.ms': '60000'}


def test_alter_configs_changes_only_those_that_it_names(cluster):
    with cluster.broker(1).connect() as conn:
        create(conn, 'altered')
        for named in {'segment.jitter.ms': '1'}, {'remote.backup.history.ms': '5184000000'}:
            resource = dict(ResourceType=TOPIC_RESOURCE, ResourceName='altered', Configs=as_configs(named))
            assert conn.call('AlterConfigs', 2, Resources=[resource])['Responses'][0]['ErrorCode'] == 0
            cluster.until('the change', lambda: describe(conn, 'altered', list(named)) == named)
            assert describe(conn, 'altered', [*OWN, *named, 'segment.ms']) == {**OWN, **named, 'segment.ms': '604800000'}
