"""Running consumers replay from the exact offset of a reset, which Apache Kafka 4.4.0 refuses."""

import collections
import json
import signal

import pytest

from tests.default_clients.clients import Program, command_of
from tests.support.cluster import Cluster, wait_for
from tests.support.console_process import refusal_of, start_console
from tests.support.java import java_client
from tests.support.software import KAFKA, older_release

pytestmark = pytest.mark.interop
SETTINGS = (
    'group.initial.rebalance.delay.ms=0',
    'offsets.topic.replication.factor=1',
    'offsets.topic.num.partitions=1',
)
COOPERATIVE = 'partition.assignment.strategy=org.apache.kafka.clients.consumer.CooperativeStickyAssignor'
CLIENTS = {
    'java-eager': ('java',),
    'java-commit-sync': ('java', 'enable.auto.commit=false'),
    'java-cooperative': ('java', COOPERATIVE),
    'java-static': ('java', 'group.instance.id=member-{}'),
    'java-kip848': ('java', 'group.protocol=consumer'),
    'librdkafka-eager': ('librdkafka',),
    'librdkafka-cooperative': ('librdkafka', 'partition.assignment.strategy=cooperative-sticky'),
    'librdkafka-kip848': ('librdkafka', 'group.protocol=consumer'),
    **{name: (name,) for name in ('sarama', 'franz-go', 'kafka-go', 'kafkajs', 'aiokafka', 'kafka-python')},
}


@pytest.fixture(scope='module')
def node():
    return Cluster(1, *SETTINGS).start()


class Group:
    """Consumers whose group and topic have the same name. The topic has two partitions."""

    def __init__(self, cluster, name, logs):
        self.cluster, self.name, self.logs = cluster, name, logs
        self.offsets, self.errors, self.programs = collections.defaultdict(list), [], []
        cluster.command('topic', 'create', name, '2', '1')
        cluster.command('group', 'reset', name, 'earliest', name)

    def on_line(self, words):
        match words:
            case 'received', _, partition, offset:
                self.offsets[int(partition)].append(int(offset))
            case 'error', *_:
                self.errors.append(words)

    def start(self, count, library, *settings):
        command = [*command_of(library), 'consume', self.cluster.bootstrap, self.name]
        for i in range(count):
            own = [setting.format(i) for setting in settings]
            self.programs.append(Program([*command, *own], self.logs / f'{i}.log', self.on_line))

        def is_balanced():
            group = self.describe()
            return (
                group['state'] == 'Stable' and [len(m['partitions']) for m in group['members']] == [2 // count] * count
            )

        wait_for('a partition for each consumer', is_balanced, 180)

    def describe(self):
        (group,) = json.loads(self.cluster.command('group', 'describe', self.name, '--sample', '0', '--format', 'json'))
        return group

    def write(self, count):
        for partition in '0', '1':
            self.cluster.kcat('-P', '-t', self.name, '-p', partition, data=b'record\n' * count)

    def await_end(self, end, lengths=(0, 0)):
        def has_ended():
            return all(self.offsets[p][lengths[p] :][-1:] == [end - 1] for p in (0, 1))

        wait_for(f'the records before offset {end}', has_ended, 180)


@pytest.mark.parametrize('client', CLIENTS)
def test_running_consumers_replay(node, client, tmp_path):
    group = Group(node, client, tmp_path)
    group.start(2, *CLIENTS[client])
    group.write(20)
    group.await_end(20)
    node.command('group', 'reset', client, '5', f'{client}:0', '--confirm', client, '--timeout', '110')
    group.write(3)
    group.await_end(23, (20, 20))
    assert group.offsets[0] == [*range(20), *range(5, 23)]
    if client != 'kafka-go':  # Its program commits only when the next record arrives.
        assert group.offsets[1] == list(range(23)), 'the last commits are accepted'
    assert [program.process.poll() for program in group.programs] == [None, None]
    assert group.errors == []


@pytest.mark.parametrize('client', ['aiokafka', 'kafka-python'])
def test_a_frozen_consumer_replays_when_it_returns(node, client, tmp_path):
    """The pause removes the only member, whose library may then commit to the empty group without a generation."""
    group = Group(node, 'frozen-' + client, tmp_path)
    group.start(1, client)
    group.write(20)
    group.await_end(20)
    group.programs[0].process.send_signal(signal.SIGSTOP)
    node.command('group', 'reset', group.name, '5', '--confirm', group.name, '--timeout', '110')
    group.programs[0].process.send_signal(signal.SIGCONT)
    group.await_end(20, (20, 20))
    assert group.offsets[0] == group.offsets[1] == [*range(20), *range(5, 20)]


@pytest.mark.parametrize('protocol', ['classic', 'streams'])
def test_kafka_streams_is_refused(node, protocol, tmp_path):
    name = 'streams-' + protocol
    node.command('topic', 'create', name, '1', '1')
    node.kcat('-P', '-t', name, data=b'first\n')
    node.command('group', 'reset', name, 'earliest', name)
    received = []
    Program(java_client('EchoStreams', node.bootstrap, tmp_path, protocol, name), tmp_path / 'log', received.append)
    wait_for('the record', lambda: [name, 'first'] in received, 180)
    refusal = refusal_of(node, 'group', 'reset', name, 'earliest', name, '--confirm', name)
    assert 'running Kafka Streams application' in refusal
    assert '--when-stopped' in refusal


@pytest.mark.parametrize('software', ['kafka', '0.13.0'])
@pytest.mark.parametrize(
    ('replicas', 'reason'),
    [([2], "which its coordinator's software cannot pause"), ([1, 2], 'broker 2 runs Apache Kafka or 0.13.0')],
    ids=['leader', 'follower'],
)
def test_another_coordinator_needs_a_stop(software, replicas, reason, tmp_path):
    """The console asks the coordinator, because the cluster's other broker could pause a group."""
    cluster = Cluster(2, *SETTINGS, controllers=1)
    cluster.broker(2).software = KAFKA if software == 'kafka' else older_release()
    cluster.broker(1).format()  # With the cluster id that Kafka gets too.
    cluster.start()
    with cluster.broker(1).connect() as conn:
        topic = {'Name': '__consumer_offsets', 'NumPartitions': -1, 'ReplicationFactor': -1}
        topic['Assignments'] = [{'PartitionIndex': 0, 'BrokerIds': replicas}]
        wait_for(
            'the topic',
            lambda: conn.call('CreateTopics', 4, Topics=[topic], TimeoutMs=30000)['Topics'][0]['ErrorCode'] == 0,
        )
    group = Group(cluster, 'billing', tmp_path)
    group.start(1, 'librdkafka')
    group.write(20)
    group.await_end(20)
    refusal = refusal_of(cluster, 'group', 'reset', 'billing', '5', '--confirm', 'billing')
    assert reason in refusal
    with start_console(cluster, 'group', 'reset', 'billing', '5', '--when-stopped') as reset:
        assert any('stop its consumers' in line for line in reset.stdout)
        group.programs[0].stop()
        assert reset.wait() == 0
    assert [offset['committed'] for offset in group.describe()['offsets']] == [5, 5]
    assert group.offsets == {0: list(range(20)), 1: list(range(20))}
