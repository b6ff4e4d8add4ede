"""Real producers with acks=0 write through planned changes of leader. Barnabas 0.13.0 loses their records.

A producer program writes each line of its input as a record, prints the errors that its library reports, and flushes
when its input closes. Each library has its own topic.
"""

import collections
import math
import subprocess
import tempfile
import threading
import time

import pytest

from tests.interop.mixed_cluster import KAFKA_ID, kafka_node
from tests.support import downloads, record_batch_builder, resources
from tests.support.admin_requests import reassign
from tests.support.cluster import Cluster, wait_for
from tests.support.java import java_client
from tests.support.secure_cluster_fixture import PASSWORD, SecureCluster, jaas
from tests.support.software import CLUSTER_ID, older_release

pytestmark = pytest.mark.interop

PYTHON_PACKAGES = ('aiokafka==0.15.0', 'confluent-kafka==2.17.0', 'kafka-python==3.0.13')
LIBRARIES = ('kafka-go', 'java', 'librdkafka', 'aiokafka', 'kafka-python', 'franz-go', 'kafkajs', 'sarama')
PARTITIONS, RECORDS_PER_TICK, TICK_S = 3, 5, 0.05
# A client that has not found the new leader when forwarding ends loses records from then on.
PAST_FORWARDING_S = 12
# franz-go and KafkaJS are such clients. Sarama loses what it writes while the broker's reset is on its way.
ALLOWED_LOSS = {'franz-go': math.inf, 'kafkajs': math.inf, 'sarama': 2 * RECORDS_PER_TICK}


def command_of(library):
    match library:
        case 'java':
            return java_client('AcksZeroProducer')
        case 'kafkajs':
            return downloads.node_command('acks_zero_producer.js')
        case 'kafka-go' | 'sarama' | 'franz-go':
            return [*downloads.go_command('acks_zero_producer'), library]
        case _:
            program = downloads.INTEROP / 'python/acks_zero_producer.py'
            return downloads.python_command(program, library, requirements=PYTHON_PACKAGES)


class Producer:
    """Writes the numbers from 0 to the topic that has its library's name, until `stopping` is set."""

    def __init__(self, cluster, library):
        self.cluster, self.topic, self.sent, self.is_idle = cluster, library, 0, False
        self.allowed_loss = ALLOWED_LOSS.get(library, 0)
        self.errors = tempfile.TemporaryFile('w+')  # noqa: SIM115
        command = [*command_of(library), cluster.bootstrap, library, *cluster.client_settings]
        self.process = subprocess.Popen(command, stdin=subprocess.PIPE, stdout=self.errors, bufsize=0)
        self.stopping = threading.Event()
        self.feeder = threading.Thread(target=self.feed)
        self.feeder.start()
        resources.register(self)

    def feed(self):
        with self.process.stdin as lines:
            while not self.stopping.wait(TICK_S):
                count = 0 if self.is_idle else RECORDS_PER_TICK
                lines.write(b''.join(b'%d\n' % number for number in range(self.sent, self.sent + count)))
                self.sent += count

    def stored(self):
        return collections.Counter(map(int, self.cluster.kcat('-C', '-e', '-q', '-t', self.topic).split()))

    def wait_writing(self):
        number = self.sent
        wait_for(f'{self.topic} stores a new record', lambda: max(self.stored(), default=-1) >= number, 120, 1)

    def finish(self):
        """Returns the numbers of lost and of duplicated records, and the library's errors."""
        self.feeder.join()
        assert self.process.wait(120) == 0
        deadline = time.monotonic() + PAST_FORWARDING_S
        while self.sent - len(stored := self.stored()) > self.allowed_loss and time.monotonic() < deadline:
            time.sleep(1)
        self.errors.seek(0)
        return self.sent - len(stored), stored.total() - len(stored), self.errors.read()

    def close(self):
        resources.unregister(self)
        self.stopping.set()
        self.feeder.join()
        self.process.kill()
        self.process.wait()
        self.errors.close()


def start_producers(cluster, libraries):
    for library in libraries:
        command_of(library)  # An installation takes longer than the test.
        cluster.command('topic', 'create', library, str(PARTITIONS), '3')
        cluster.wait_in_sync(library, PARTITIONS, 3)
    producers = [Producer(cluster, library) for library in libraries]
    for producer in producers:
        producer.wait_writing()
    return producers


def expect_no_harm(producers):
    time.sleep(PAST_FORWARDING_S)
    for producer in producers:
        producer.stopping.set()
    for producer in producers:
        lost, duplicated, errors = producer.finish()
        print(f'{producer.topic}: {producer.sent} records, {lost} lost, {duplicated} duplicated')
        assert lost <= producer.allowed_loss and not duplicated and not errors, (producer.topic, errors)


def move_twice(cluster, topics):
    for topic in *topics, *topics:
        target = cluster.wait_in_sync(topic, PARTITIONS, 3)[0]['leader'] % 3 + 1
        cluster.command('partition', 'elect', topic + '-0', '--to', str(target))


def evacuate(cluster, _topics):
    cluster.command('broker', 'evacuate', '1')


def remove_leaders(cluster, topics):
    for topic in topics:
        leader = cluster.partitions(topic)[0]['leader']
        assert reassign(cluster, topic, {0: sorted({1, 2, 3} - {leader})}) == (0, [0])


def stop_broker(cluster, _topics):
    cluster.broker(2).stop()


def restart_all(cluster, topics):
    for broker in cluster.brokers:
        broker.stop()
        broker.start()
        for topic in topics:
            cluster.wait_in_sync(topic, PARTITIONS)


def test_every_planned_change():
    libraries = ['kafka-go', 'java', 'librdkafka']
    cluster = Cluster(3).start()
    producers = start_producers(cluster, libraries)
    for change in move_twice, restart_all, evacuate, remove_leaders:
        change(cluster, libraries)
        time.sleep(2)
    expect_no_harm(producers)


def test_idle_writer_misses_a_stop():
    """The broker does not wait for it. After an ordinary close, its next write would succeed and be lost."""
    cluster = Cluster(3).start()
    (producer,) = start_producers(cluster, ['kafka-go'])
    for broker in cluster.brokers:
        producer.is_idle = True
        time.sleep(3)
        broker.stop()
        producer.is_idle = False
        producer.wait_writing()
        broker.start()
        cluster.wait_in_sync('kafka-go', PARTITIONS)
    expect_no_harm([producer])


@pytest.mark.long
@pytest.mark.parametrize('change', [move_twice, stop_broker])
def test_every_library(change):
    cluster = Cluster(3).start()
    producers = start_producers(cluster, LIBRARIES)
    change(cluster, LIBRARIES)
    expect_no_harm(producers)


@pytest.mark.network_threads(2)
def test_tls_and_brokers_that_may_not_write():
    login = 'listener.name.plaintext.scram-sha-512.sasl.jaas.config='
    cluster = SecureCluster(3).start()
    cluster.command('user', 'create', 'broker', data=PASSWORD)
    cluster.command('acl', 'create', 'broker', 'cluster-action', 'cluster', '--confirm', 'cluster')
    cluster.command('acl', 'create', 'app', 'read,write', 'topic:librdkafka')
    for broker in cluster.brokers:
        broker.kill9()
        broker.settings[broker.settings.index(login + jaas('node'))] = login + jaas('broker')
    producers = start_producers(cluster.start(), ['librdkafka'])
    move_twice(cluster, ['librdkafka'])
    stop_broker(cluster, ['librdkafka'])
    expect_no_harm(producers)


@pytest.mark.long
@pytest.mark.upgrade
def test_new_leader_runs_the_previous_release():
    cluster = Cluster(3)
    cluster.broker(3).software = older_release()
    producers = start_producers(cluster.start(), ['kafka-go'])
    cluster.command('broker', 'evacuate', '1')
    cluster.broker(2).stop()
    assert {row['leader'] for row in cluster.partitions('kafka-go').values()} == {3}
    expect_no_harm(producers)


@pytest.mark.long
def test_new_leader_runs_kafka():
    """Beside Kafka, a change of leader is an election, which can lose unreplicated records. The writes follow it."""
    cluster = Cluster(3, 'cluster.id=' + CLUSTER_ID).start()
    kafka_node(KAFKA_ID, 'broker', 'controller.quorum.voters=' + cluster.voters).start()
    cluster.command('topic', 'create', 't', '1', '1')
    values = [b'%d' % number for number in range(200)]
    with cluster.broker(1).connect() as conn:
        for leader in 1, KAFKA_ID:
            assert reassign(cluster, 't', {0: [leader]}) == (0, [0])
            wait_for('the move', lambda leader=leader: conn.partitions('t')['t', 0][0] == leader)
        for value in values:
            conn.send_produce('t', {0: record_batch_builder.batch_of([value])}, 30000, Acks=0)
        assert cluster.kcat('-C', '-t', 't', '-c', str(len(values))).split() == values
