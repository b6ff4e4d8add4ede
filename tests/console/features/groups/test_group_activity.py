"""Tests what the console learns of a group's rebalances, refused writes and subscriptions."""
import json
import os
import random
import struct
import subprocess

import pytest

from tests.support.cluster import Cluster
from tests.support.downloads import confluent_kafka
from tests.support.kafka_client import text
from tests.support.metrics_fixture import Endpoint
from tests.support.programs import BARNABAS

GROUP = 'billing'


def start(*settings):
    cluster = Cluster(1, 'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1', 'group.initial.rebalance.delay.ms=0',
                      'group.min.session.timeout.ms=1000', 'group.consumer.heartbeat.interval.ms=500',
                      'group.consumer.min.heartbeat.interval.ms=500', *settings).start()
    for topic in 'old', 'new':
        cluster.command('topic', 'create', topic, '1', '1')
    cluster.kcat('-P', '-t', 'old', data=b'x\n' * 50)
    conn = cluster.broker(1).connect()
    cluster.until('the coordinator', lambda: conn.call('FindCoordinator', 0, Key=GROUP)['ErrorCode'] == 0)
    cluster.command('group', 'reset', GROUP, '10', 'old')
    return cluster


def describe(cluster, *options):
    return cluster.console('group list', *options)[0]


class Member:
    """A static member of a classic group, which subscribes to the topic `new`."""

    def __init__(self, cluster, name):
        self.conn, self.name = cluster.broker(1).connect(), name
        self.conn.send_call('JoinGroup', 9, GroupId=GROUP, SessionTimeoutMs=600000, RebalanceTimeoutMs=600000, GroupInstanceId=name,
                            ProtocolType='consumer', Reason=name + ' has started',
                            Protocols=[{'Name': 'range', 'Metadata': struct.pack('>hi', 0, 1) + text('new') + struct.pack('>i', -1)}])

    def sync(self, assignment=b''):
        joined = self.conn.call_response('JoinGroup', 9)
        return self.conn.call('SyncGroup', 3, GroupId=GROUP, GenerationId=joined['GenerationId'], MemberId=joined['MemberId'],
                              Assignments=[{'MemberId': joined['MemberId'], 'Assignment': assignment}])['ErrorCode']

    def leave(self, reason):
        self.conn.call('LeaveGroup', 5, GroupId=GROUP, Members=[{'GroupInstanceId': self.name, 'Reason': reason}])


def test_offsets_of_an_unsubscribed_topic_are_deleted_while_the_group_runs():
    cluster = start()
    cluster.command('group', 'reset', GROUP, '0', 'new')
    assert describe(cluster)['lag'] == 40
    assert Member(cluster, 'a').sync() == 0
    for options in (), ('--standard-apis',):
        group = describe(cluster, *options)
        assert (group['lag'], [o['unsubscribed'] for o in group['offsets']]) == (0, [False, True])
    for words in ('none', 'new'), ('none',), ('latest', 'old', '--standard-apis'):
        with pytest.raises(AssertionError, match='1 active member'):
            cluster.command('group', 'reset', GROUP, *words)
    with pytest.raises(AssertionError, match='requires --confirm'):
        cluster.command('group', 'reset', GROUP, 'latest', 'old')
    for target in 'latest', '2099-01-01T00:00:00':
        with pytest.raises(AssertionError, match='offset 10 -> 50'):
            cluster.command('group', 'reset', GROUP, target, 'old', '--dry-run', '--standard-apis')
    cluster.command('group', 'reset', GROUP, 'none', 'old')
    assert [o['topic'] for o in describe(cluster)['offsets']] == ['new']


def test_the_lag_of_a_topic_ignores_abandoned_groups():
    cluster = start()

    def readers_and_lag():
        row = next(row for row in cluster.console('topic list') if row['topic'] == 'old')
        return row['readers'], row['consumer_lag']
    assert describe(cluster)['diagnosis']['cause'] == 'idle'
    assert readers_and_lag() == (1, None)
    cluster.kcat('-G', 'live', 'old', '-o', 'beginning', '-e')
    cluster.kcat('-P', '-t', 'old', data=b'x\n' * 3)
    assert readers_and_lag() == (2, 3)


def test_a_failing_application_changes_the_exit_status_only_on_request():
    cluster = start()

    def check(*options):
        return subprocess.run([BARNABAS, '-b', cluster.bootstrap, 'cluster', 'check', *options], capture_output=True, text=True,
                              timeout=120, env=dict(os.environ, XDG_STATE_HOME=cluster.root, XDG_CONFIG_HOME=cluster.root))
    assert check('--applications').returncode == 0  # The group is only idle.
    cluster.kcat('-G', 'live', 'old', '-o', 'beginning', '-c', '5')
    cluster.command('topic', 'truncate', 'old', '--confirm', 'old')
    for options, status in ((), 0), (('--applications',), 1):
        done = check(*options)
        assert (done.returncode, 'applications: 1 losing records' in done.stdout.splitlines()[0]) == (status, True), done
    assert 'remove one of the two' in check('--applications', '--wait').stderr
    subprocess.run([BARNABAS, '-b', cluster.bootstrap, 'group', 'mute', 'live'], check=True,
                   env=dict(os.environ, XDG_STATE_HOME=cluster.root, XDG_CONFIG_HOME=cluster.root))
    done = check('--applications')
    assert (done.returncode, 'applications' in done.stdout) == (0, False), done


def test_a_rebalance_names_the_awaited_member_and_the_reasons():
    endpoint = Endpoint()
    cluster = start(endpoint.setting)
    first = Member(cluster, 'a')
    assert first.sync() == 0
    second = Member(cluster, 'b')
    cluster.until('the wait', lambda: [m['awaited'] for m in describe(cluster)['members']] == [True, False])
    first.leave('poll timeout')
    assert second.sync() == 0
    activity = describe(cluster)['activity']
    assert (activity['rebalances'], activity['waiting_since_ms']) == (2, None)
    assert [(t['kind'], t['reason']) for t in activity['triggers']] == [
        ('joined', 'a has started'), ('joined', 'b has started'), ('left', 'poll timeout')]
    assert '(poll timeout)' in cluster.command('group', 'describe', '--members', GROUP)
    cluster.until('the log', lambda: 'client reason: poll timeout' in cluster.logs() and 'client reason: b has started' in cluster.logs())
    assert endpoint.scrape()['barnabas_consumergroup_rebalances_total{consumergroup="billing"}'] == 2
    events = json.dumps(cluster.console('cluster describe --events', '--group', GROUP))
    assert 'a has started' in events and 'b has started' not in events and 'warning' not in events


def test_a_refused_assignment_is_reported_with_its_size():
    endpoint = Endpoint()
    cluster = start(endpoint.setting, 'message.max.bytes=5000')
    assert Member(cluster, 'a').sync(random.Random(1).randbytes(6000)) == -1
    activity = describe(cluster)['activity']
    assert activity['refused_error'] == 'MESSAGE_TOO_LARGE' and 6000 < activity['refused_bytes'] < 6500
    message = '%d bytes in __consumer_offsets-0: MESSAGE_TOO_LARGE; raise max.message.bytes' % activity['refused_bytes']
    cluster.until('the log', lambda: message in cluster.logs())
    assert message in cluster.command('cluster', 'describe', '--events', '--group', GROUP)
    assert endpoint.scrape()['barnabas_consumergroup_refused_writes_total'] == 1
    assert Member(cluster, 'a').sync() == 0
    # Java 4.4.0's consumers leave on the error, so a smaller group is no sign that the cause is gone.
    assert describe(cluster)['activity']['refused_ms'] is not None
    cluster.command('topic', 'alter', '__consumer_offsets', 'max.message.bytes=10000')
    cluster.until('the end of the refusal', lambda: Member(cluster, 'a').sync() == 0 and describe(cluster)['activity']['refused_ms'] is None)


@pytest.mark.slow
def test_the_console_observes_a_group_through_the_standard_apis():
    cluster = start()
    member = Member(cluster, 'a')
    assert member.sync() == 0
    terminal = cluster.terminal('--standard-apis')
    terminal.expect('1 group')
    terminal.keys(':', 'group describe --members ' + GROUP, 'Enter')
    terminal.expect('Stable')
    terminal.expect('tests')
    member.leave('closed')
    terminal.expect('that the console has seen')
    terminal.expect('left, tests@')


@pytest.mark.interop
@pytest.mark.parametrize('settings', [{'session.timeout.ms': 5000, 'heartbeat.interval.ms': 500}, {'group.protocol': 'consumer'}],
                         ids=['classic', 'consumer'])
def test_librdkafka_returns_after_a_poll_timeout_but_not_after_a_restart(settings):
    cluster = start()

    def departures():
        return [t for t in describe(cluster)['activity']['triggers'] if t['rebalance_timeout_ms'] == 5000]

    def poll_until(consumer, condition):
        cluster.until('the consumer', lambda: (consumer.poll(0.5), condition())[1])

    def consume():
        consumer = confluent_kafka.Consumer({'bootstrap.servers': cluster.bootstrap, 'group.id': GROUP, 'max.poll.interval.ms': 5000,
                                             'log_level': 0, **settings})
        consumer.subscribe(['^ne.*'])
        poll_until(consumer, consumer.assignment)
        return consumer

    consume().close()
    consumer = consume()
    poll_until(consumer, lambda: [o['unsubscribed'] for o in describe(cluster)['offsets']] == [False, True])
    cluster.until('the poll timeout', lambda: describe(cluster)['state'] == 'Empty')
    poll_until(consumer, lambda: departures()[-1]['returned_ms'])
    assert [t['kind'] for t in departures() if t['returned_ms'] is None] == ['left']
    consumer.close()
