"""Settings, traffic and checks for clusters that have nodes of Barnabas and of Apache Kafka."""
import json
import os
import re
import signal
import subprocess
import tempfile
import time
from pathlib import Path

from tests.support import resources
from tests.support.cluster import Broker, read
from tests.support.programs import SEQUENCE_PRODUCER
from tests.support.software import KAFKA, Kafka

KAFKA_ID = 4  # The node id of a Kafka broker that joins up to three Barnabas nodes.
KAFKA_DEFAULTS = ('controller.listener.names=CONTROLLER', 'listener.security.protocol.map=CONTROLLER:PLAINTEXT,PLAINTEXT:PLAINTEXT',
                  'offsets.topic.num.partitions=4', 'group.initial.rebalance.delay.ms=200')
# These configs trim the metadata log quickly, so that a joining node must fetch a snapshot.
TRIMMED = ('metadata.log.max.record.bytes.between.snapshots=1500', 'metadata.max.retention.bytes=1',
           'internal.metadata.log.segment.bytes=20000', 'controller.quorum.fetch.snapshot.max.bytes=1000')


def kafka_node(node_id, roles, *settings):
    """Returns a stopped Kafka node with two log directories, and a listener for each of its process.roles."""
    node = Broker('node.id=%d' % node_id, 'process.roles=' + roles, software=Kafka(defaults=KAFKA_DEFAULTS))
    listeners = {'broker': 'PLAINTEXT://' + node.address, 'controller': 'CONTROLLER://' + node.controller_address}
    node.settings += ['listeners=' + ','.join(listeners[role] for role in roles.split(',')), *settings]
    node.more_dirs = [node.data + '-b']
    return node


def kafka_controller(roles, *settings):
    """Like kafka_node(), for node 1 as the only voter."""
    node = kafka_node(1, roles, *settings)
    node.settings.append('controller.quorum.voters=1@' + node.controller_address)
    return node


def kafka_in_place_of(broker):
    """Returns a stopped Kafka node with the node id, listeners and data directory of the only node of a Cluster."""
    kafka = Broker(*broker.settings, 'group.initial.rebalance.delay.ms=200', 'offsets.topic.replication.factor=1',
                   *('transaction.state.log.%s=1' % name for name in ('num.partitions', 'replication.factor', 'min.isr')),
                   software=KAFKA, data_dir=broker.data)
    kafka.port, kafka.address = broker.port, broker.address
    return kafka


def kafka_errors(node):
    """Returns the errors that a Kafka node has logged, except those expected when a broker is killed."""
    return [line for line in node.log().splitlines() if re.search(r'\] ERROR |\w*Exception\b', line)
            and not re.search('onnection|DuplicateBrokerRegistration|Client was shutdown', line)]


class SwitchedNode(Broker):
    """A node whose `software` a test replaces."""

    def check_log(self):
        kafka_faults = r'Encountered.* fault|Failed to load metadata|Replaying record.*failed'
        fatal = kafka_faults if self.software.is_kafka else r'\bERROR\b|runtime error'
        errors = [line for line in self.log().splitlines() if re.search(fatal, line)]
        assert not errors, errors[:10]

    def snapshot(self):
        """Returns the newest metadata snapshot."""
        names = checkpoints(self.data)
        return Path(self.data, '__cluster_metadata-0', names[-1]).read_bytes() if names else b''


def call(node, api, version, **body):
    """Sends one request on a new connection, and returns the response."""
    with node.connect() as conn:
        return conn.call(api, version, **body)


def cluster_id_of(node):
    return re.search(r'^cluster\.id=(.+)$', read(os.path.join(node.data, 'meta.properties')), re.M).group(1)


def checkpoints(data):
    return sorted(name for name in os.listdir(os.path.join(data, '__cluster_metadata-0')) if name.endswith('.checkpoint'))


def move_leader(tools, at, topic, leader):
    """Makes `leader` lead partition 0, with a follower of the other kind."""
    with tempfile.NamedTemporaryFile('w') as plan:
        json.dump(dict(version=1, partitions=[dict(topic=topic, partition=0, replicas=[leader, 1 if leader == KAFKA_ID else KAFKA_ID])]), plan)
        plan.flush()
        command = ['reassign.ReassignPartitionsCommand', *at, '--reassignment-json-file', plan.name]
        tools('Successfully', *command, '--execute')
        tools.until('is completed', *command, '--verify')
    tools.until('Valid replica|Successfully', 'LeaderElectionCommand', *at, '--election-type', 'preferred', '--topic', topic, '--partition', '0')
    tools.until(r'Partition: 0\s+Leader: %d' % leader, 'TopicCommand', *at, '--describe', '--topic', topic)


class Load:
    """An idempotent acks=all producer that sends consecutive numbers, alternating between two partitions."""

    def __init__(self, bootstrap, topic):
        self.bootstrap, self.topic = bootstrap, topic
        self.acked = tempfile.NamedTemporaryFile('r', prefix='barnabas-test.')
        with open(self.acked.name, 'w') as out:
            self.process = subprocess.Popen([SEQUENCE_PRODUCER, bootstrap, topic, '1000000', '1000', '2'], stdout=out, stderr=subprocess.DEVNULL)
        resources.register(self)

    def close(self):
        self.process.kill()
        self.process.wait()
        self.acked.close()

    def end(self):
        """Stops the producer, checks that every record is stored once and in order, and returns the record count."""
        end = time.monotonic() + 60
        while len(read(self.acked.name).split()) <= 2000 and time.monotonic() < end:
            time.sleep(0.05)  # Let the producer reach 2000 acknowledged records before stopping it.
        self.process.send_signal(signal.SIGTERM)
        assert self.process.wait(60) == 0
        numbers = sorted(int(line) for line in self.acked.read().split())
        assert numbers == list(range(len(numbers))) and len(numbers) > 2000, len(numbers)
        for partition in range(2):
            done = subprocess.run(['kcat', '-b', self.bootstrap, '-C', '-t', self.topic, '-p', str(partition), '-o', 'beginning', '-e', '-q'],
                                  capture_output=True, timeout=60, check=True)
            stored = [int(n) for n in done.stdout.split()]
            assert stored == numbers[partition::2], '%s-%d: %d records' % (self.topic, partition, len(stored))
        return len(numbers)


def logs_of(broker):
    """Returns the broker's log output, as one string for each time that it was started."""
    return [read(os.path.join(broker.root, 'log.%d' % start)) for start in range(1, broker.starts + 1)]


def stop_and_check(broker):
    """Stops the broker and checks its exit code and that it logged no errors or sanitizer reports."""
    assert broker.stop() == 0, broker.log()[-5000:]
    for output in logs_of(broker):
        errors = [line for line in output.splitlines() if re.search(r'\bERROR\b|runtime error', line)]
        assert not errors, errors[:20]


def stop_all(servers):
    for broker in servers.brokers:
        stop_and_check(broker)
    servers.close()
