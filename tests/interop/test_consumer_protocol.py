"""Moves a group of Java and librdkafka consumers from the classic to the consumer protocol (KIP-848) and back, under traffic.

In the long variant, the coordinator also moves to an Apache Kafka broker and back while the group has members of both protocols, so
that each kind of broker loads the other's records, before and after compaction.
"""
import collections
import glob
import json
import re
import subprocess
import threading

import pytest

from tests.interop.mixed_cluster import KAFKA_ID, kafka_node, move_leader, stop_all
from tests.support.cluster import Cluster, read, wait_for
from tests.support.downloads import confluent_kafka
from tests.support.java import java
from tests.support.software import CLUSTER_ID

pytestmark = pytest.mark.interop

PARTITIONS = 8
TIMEOUT_S = 120
SETTINGS = ['offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1', 'group.consumer.min.heartbeat.interval.ms=200',
            'group.initial.rebalance.delay.ms=0', 'log.cleaner.backoff.ms=200', 'log.cleaner.dedupe.buffer.size=4194304', 'broker.rack=east']


class Client(threading.Thread):
    """A client that runs until it is closed. A consumer adds each (partition, offset) that it reads to `received`."""
    received = []
    started = []

    def __init__(self, address, protocol=None, **options):
        super().__init__(daemon=True)
        self.address, self.protocol, self.options = address, protocol, options
        self.closing = threading.Event()
        self.started.append(self)
        self.start()

    def abort(self):
        self.closing.set()

    def close(self):
        assert self.is_alive(), '%s has failed' % type(self).__name__
        self.closing.set()
        self.join(TIMEOUT_S)


class Traffic(Client):
    rounds = 0

    def run(self):
        producer = confluent_kafka.Producer({'bootstrap.servers': self.address, 'enable.idempotence': True, 'log_level': 2})
        while not self.closing.wait(0.05):
            for partition in range(PARTITIONS):
                producer.produce('orders', str(self.rounds), partition=partition)
            assert producer.flush(TIMEOUT_S) == 0
            self.rounds += 1


class Librdkafka(Client):
    def run(self):
        classic = {'partition.assignment.strategy': 'range', 'heartbeat.interval.ms': 200} if self.protocol == 'classic' else {}
        consumer = confluent_kafka.Consumer({'bootstrap.servers': self.address, 'group.id': 'g', 'group.protocol': self.protocol, 'log_level': 2,
                                             'auto.offset.reset': 'earliest',
                                             'auto.commit.interval.ms': 200, **classic})
        consumer.subscribe([self.options.get('topic', 'orders')])
        while not self.closing.is_set():
            message = consumer.poll(0.1)
            if message is not None and not message.error():
                self.received.append((message.partition(), message.offset()))
        consumer.close()


class Java(Client):
    def __init__(self, address, protocol):
        command = java('org.apache.kafka.tools.VerifiableConsumer', '--bootstrap-server', address, '--topic', 'orders',
                       '--group-id', 'g', '--group-protocol', protocol, '--verbose', log_level='off')
        self.process = subprocess.Popen(command, stdout=subprocess.PIPE, text=True)
        super().__init__(address, protocol)

    def run(self):
        for event in map(json.loads, self.process.stdout):
            if event['name'] == 'record_data':
                self.received.append((event['partition'], event['offset']))

    def abort(self):
        self.process.kill()
        self.process.wait()

    def close(self):
        assert self.process.poll() is None, 'the Java consumer has failed'
        self.process.terminate()
        self.join(TIMEOUT_S)


class Scenario:
    def __init__(self, tools):
        self.servers = Cluster(1, 'cluster.id=' + CLUSTER_ID, *SETTINGS).start()
        self.address = self.servers.bootstrap
        self.tools, self.at = tools, ['--bootstrap-server', self.address]
        self.group_tool = ['consumer.group.ConsumerGroupCommand', *self.at, '--timeout', '30000', '--group', 'g']
        self.tools('Created topic', 'TopicCommand', *self.at, '--create', '--topic', 'orders', '--partitions', str(PARTITIONS))
        self.configure('groups', 'g', 'consumer.heartbeat.interval.ms=200,consumer.assignment.interval.ms=0')
        self.tools.until('consumer.heartbeat.interval.ms=200', 'ConfigCommand', *self.at, '--describe', '--entity-type', 'groups')
        self.traffic = Traffic(self.address)

    def configure(self, kind, name, configs):
        self.tools('Completed', 'ConfigCommand', *self.at, '--alter', '--entity-type', kind, '--entity-name', name, '--add-config', configs)

    def await_records(self):
        produced = {(partition, offset) for partition in range(PARTITIONS) for offset in range(self.traffic.rounds)}
        wait_for('every record is consumed', lambda: produced <= set(Client.received), TIMEOUT_S)

    def await_stable(self, kind, members):
        """Waits until the group has rebalanced and caught up. Returns the members with their epochs and partitions."""
        print('Waiting for a %s group of %d' % (kind, members), flush=True)
        self.tools.until(r'Stable\s+%d\s' % members, *self.group_tool, '--describe', '--state', seconds=TIMEOUT_S)
        self.tools.until(r'\ng\s+%s\s+consumer' % kind, 'GroupsCommand', *self.at, '--list')
        self.await_records()
        output = self.tools.until(r'(?s)(orders:\d[^\n]*\n.*?){%d}' % members, *self.group_tool, '--describe', '--members', '--verbose')
        return sorted(line.split() for line in output.splitlines() if line.startswith('g '))

    def compact(self, directories):
        """Waits until the cleaner has passed the current end of __consumer_offsets."""
        end = int(self.tools(r':0:\d', 'GetOffsetShell', *self.at, '--topic', '__consumer_offsets').split(':')[-1])
        self.configure('topics', '__consumer_offsets', 'segment.ms=500,min.cleanable.dirty.ratio=0,delete.retention.ms=0')
        wait_for('the log is compacted', lambda: any(
            int(offset) > end for directory in directories for path in glob.glob(directory + '/cleaner-offset-checkpoint')
            for offset in re.findall(r'__consumer_offsets 0 (\d+)', read(path))), TIMEOUT_S)

    def alternate_with_kafka(self, members):
        broker, = self.servers.brokers
        apache = kafka_node(KAFKA_ID, 'broker', *SETTINGS, 'controller.quorum.voters=' + self.servers.voters).start()
        for compacted in False, True:
            for coordinator, directories in (KAFKA_ID, [apache.data, *apache.more_dirs]), (1, [broker.data]):
                before = self.await_stable('Consumer', members)
                if compacted:
                    self.compact(directories)
                move_leader(self.tools, self.at, '__consumer_offsets', coordinator)
                # Equal epochs also show that both coordinators compute the same metadata hash.
                after = self.await_stable('Consumer', members)
                assert before == after, (before, after)
                visitor = Librdkafka(self.address, 'consumer', topic='^or.*s')
                self.await_stable('Consumer', members + 1)
                visitor.close()
        errors = [line for line in re.findall(r'.*\] ERROR .*', apache.log()) if 'was missing. Creating' not in line]
        assert not errors, errors[:10]
        apache.stop()

    def run(self, with_kafka):
        old = [Java(self.address, 'classic'), Librdkafka(self.address, 'classic')]
        self.await_stable('Classic', 2)
        new = [Librdkafka(self.address, 'consumer')]
        self.await_stable('Consumer', 3)
        new.pop().close()
        self.await_stable('Classic', 2)
        new = [Java(self.address, 'consumer'), Librdkafka(self.address, 'consumer', topic='^ord.*')]
        self.await_stable('Consumer', 4)
        if with_kafka:
            self.alternate_with_kafka(4)
        while old:
            old.pop().close()
            self.await_stable('Consumer', 2 + len(old))
        self.traffic.close()
        self.await_records()
        self.tools.until(r'(?s)(orders\s+\d\s+\d+\s+\d+\s+0\s.*?){%d}' % PARTITIONS, *self.group_tool, '--describe')
        for consumer in new:
            consumer.close()
        self.tools.until('Empty', *self.group_tool, '--describe', '--state')
        self.tools(r'orders\s+0\s+0', *self.group_tool, '--reset-offsets', '--all-topics', '--to-earliest', '--execute')
        self.tools('was successful', *self.group_tool, '--delete')
        stop_all(self.servers)
        counts = collections.Counter(Client.received)
        print('OK: %d records, none lost, %d read again after a rebalance' % (len(counts), counts.total() - len(counts)))


@pytest.mark.parametrize('with_kafka', [False, pytest.param(True, marks=[pytest.mark.long, pytest.mark.timeout(1800)])], ids=['barnabas', 'mixed'])
def test_group_changes_protocol(tools, with_kafka):
    Client.received.clear()
    try:
        Scenario(tools).run(with_kafka)
    finally:
        while Client.started:
            Client.started.pop().abort()
