"""A new operator's twelve tasks, from the overview at 80x24. Each step uses only what the screen before it shows, and
a client other than the console checks each result.
"""
import json

import pytest

from tests.support.admin_requests import create, metadata
from tests.support.cluster import KAFKA_TIMEOUTS, Cluster, wait_for
from tests.support.mock_connect import BROKEN, SINK, MockConnect

RECORDS = b'a line\n' * 10
CONFIRM = ('Enter', '^y: '), ('y', 'any key to close')


@pytest.fixture(scope='module')
def cluster():
    servers = Cluster(4, *KAFKA_TIMEOUTS, 'offsets.topic.num.partitions=1', 'group.initial.rebalance.delay.ms=0', controllers=1).start()
    assert create(servers.broker(1), 'letters', 3, 4) == 0
    servers.wait_in_sync('letters', 4, replicas=3)
    yield servers
    servers.close()


@pytest.fixture
def connect():
    worker = MockConnect()
    yield worker
    worker.close()


@pytest.fixture
def press(cluster, connect):
    """Returns a function that runs (keys, expected screen pattern) steps and returns the last match."""
    terminal = cluster.terminal('--connect-url', connect.url, columns=80, rows=24)
    terminal.expect('Records/s')

    def run_steps(*steps):
        for keys, pattern in steps:
            terminal.keys(keys)
            match = terminal.expect(pattern)
        return match
    yield run_steps
    terminal.close()


def call(cluster, api, version, **request):
    with cluster.broker(1).connect() as conn:
        return conn.call(api, version, **request)


def replicas(cluster):
    return metadata(cluster.broker(1))[1]


def test_move_a_leader(cluster, press):
    follower = press(('4', r'^ +\d +follower +yes'), ('L', r'^\[(\d)\]')).group(1)
    press((follower, '^y: '), ('y', 'Broker %s leads letters-0' % follower))
    wait_for('the new leader', lambda: int(follower) == json.loads(
        cluster.kcat('-L', '-J', '-t', 'letters'))['topics'][0]['partitions'][0]['leader'])


def test_find_why_a_group_lags_and_reset_it(cluster, press):
    def consume():
        return cluster.kcat('-G', 'billing', '-Xauto.offset.reset=earliest', '-e', 'letters')
    cluster.kcat('-P', '-t', 'letters', '-p', '0', data=RECORDS)
    assert consume() == RECORDS
    cluster.kcat('-P', '-t', 'letters', '-p', '0', data=RECORDS)
    press(('5', '^billing +Empty'), ('Enter', 'lag 10,(?s:.*)no member'))
    press(('o', '^ earliest'), ('Down', 'billing earliest'), *CONFIRM)
    assert consume() == RECORDS * 2


def test_create_alter_undo_delete_and_undelete_a_topic(cluster, press):
    def retention_days():
        resource = {'ResourceType': 2, 'ResourceName': 'notes', 'ConfigurationKeys': ['retention.ms']}
        return int(call(cluster, 'DescribeConfigs', 1, Resources=[resource])['Results'][0]['Configs'][0]['Value']) / 86400000
    press(('3', '^letters'), ('a', r'\+ +create a topic'), ('+', 'topic create NAME'), ('notes 2', 'create notes 2'), ('Enter', '^y: '),
          ('y', '^topic +2 partitions'))
    wait_for('the topic', lambda: len(replicas(cluster).get('notes', [])) == 2)
    # The cursor is on the new topic, which is still empty and therefore not the first row.
    press(('r', '^letters (?s:.*)^notes '), ('Enter', '^barnabas topic notes'))
    cluster.kcat('-P', '-t', 'notes', data=RECORDS)
    press(('a', 'retention'), ('ret', '1-1 of 1'), ('Enter', 'notes retention.ms='), ('30d', '=30d'), ('Enter', '^y: '),
          ('y', '^settings +retention.ms = 2592000000'))
    wait_for('the new retention', lambda: retention_days() == 30)
    press(('a', 'Actions for'), ('undo', 'undo the last change'), ('Enter', 'Press y, then'), ('y', 'Type notes'),
          ('notes', 'typed +notes'), ('Enter', 'any key to close'))
    wait_for('the former retention', lambda: retention_days() == 7)
    press(('a', 'Actions'), ('delete the', '1-1 of 1'), ('Enter', 'Press y'), ('y', 'Type notes'), ('notes', 'typed +notes'),
          ('Enter', '^Done'))
    wait_for('the deletion', lambda: 'notes' not in replicas(cluster))
    press(('a', 'Actions'), ('undel', '1-1 of 1'), ('Enter', '^ notes'), ('Down', ':topic undelete notes'), *CONFIRM)
    cluster.wait_in_sync('notes', 2, replicas=3)
    assert cluster.kcat('-C', '-e', '-t', 'notes') == RECORDS


@pytest.mark.slow
def test_restart_all_failed_connectors(connect, press):
    connect.add('healthy', SINK, topics='letters')
    for name in 'archive', 'my sink*':
        connect.add(name, SINK, topics='letters', **BROKEN)
    connect.connectors['archive'].config['connection.host'] = 'db'
    press(('1', '▸ .*connector archive failed'), ('a', 'restart all failed'), ('all', 'list: all'), ('Enter', '^y: '),
          ('y', r'my sink\* .*the request was accepted, but'))
    assert {name: c.restarts for name, c in connect.connectors.items()} == {'healthy': 0, 'archive': 1, 'my sink*': 1}
    assert connect.connectors['archive'].traces == [None]


def test_see_the_events_of_a_broker(press):
    press(('2', '^ +2 +[a-z]'), ('Down', '^Broker 2 '), ('a', 'E +list the events'), ('E', 'events on broker 2(?s:.*)started'))


def test_limit_a_client(cluster, press):
    assert create(cluster.broker(1), 'sales') == 0
    cluster.kcat('-P', '-t', 'sales', '-Xclient.id=shop', data=RECORDS)
    press((':quota', 'action +quota alter'), ('Down', ':quota alter'), ('Enter', '^ client=shop'), ('client=s', 'alter client=s'),
          ('Tab', 'alter client=shop'), (' produce=1MB', '=1MB'), *CONFIRM)
    entries = wait_for('the quota', lambda: call(cluster, 'DescribeClientQuotas', 0, Components=[], Strict=False)['Entries'])
    assert entries == [{'Entity': [{'EntityType': 'client-id', 'EntityName': 'shop'}],
                        'Values': [{'Key': 'producer_byte_rate', 'Value': 1e6}]}]


def test_drain_a_broker(cluster, press):
    def has_replicas():
        return any(4 in brokers for topic in replicas(cluster).values() for brokers in topic)
    assert has_replicas()
    press(('2', '^ +4 +[a-z]'), ('End', '^Broker 4 '), ('a', 'drain'), ('dr', '1-1 of 1'), ('Enter', '^y: '), ('y', 'any key to close'))
    wait_for('an empty broker', lambda: not has_replicas())
