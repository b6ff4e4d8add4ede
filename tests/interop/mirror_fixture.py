"""The sources, the destination and the records of the tests of `barnabas mirror` with Apache Kafka and other clients.

A secured node has two listeners. Tests use the plain one as a super user. The mirror uses TLS and SCRAM, with the least rights.
"""
import collections
import dataclasses
import hashlib
import os
import re
import subprocess
import time
from pathlib import Path

from tests.interop.differential import batch_codec
from tests.interop.mixed_cluster import call
from tests.support import certificates, resources
from tests.support.cluster import KAFKA_TIMEOUTS, Broker, Cluster, free_ports, read, wait_for
from tests.support.downloads import maven_jars
from tests.support.java import java
from tests.support.programs import BARNABAS
from tests.support.secure_cluster_fixture import AUTHORIZER, MECHANISM, PASSWORD, jaas, java_settings
from tests.support.software import KAFKA, THIS_BUILD, Kafka

TIMEOUT_S = 180
CODECS = range(5)  # Each is also the number of the partition that uses it.
TOPIC, GROUP = 2, 3
READ, CREATE, DELETE, ALTER, DESCRIBE, DESCRIBE_CONFIGS, ALTER_CONFIGS = 3, 5, 6, 7, 8, 10, 11
SOURCE_RIGHTS = {TOPIC: (DESCRIBE, READ, DESCRIBE_CONFIGS), GROUP: (DESCRIBE,)}
DESTINATION_RIGHTS = {TOPIC: (CREATE, ALTER, ALTER_CONFIGS, DESCRIBE_CONFIGS, DESCRIBE, READ), GROUP: (READ, DESCRIBE)}
# The topic is not ready, the coordinator is not ready, or the previous transaction's markers are not yet written.
RETRIABLE = 3, 5, 6, 14, 15, 16, 51
ONE_NODE = (*('%s=1' % name for name in (
    'offsets.topic.num.partitions', 'offsets.topic.replication.factor', 'transaction.state.log.num.partitions',
    'transaction.state.log.replication.factor', 'transaction.state.log.min.isr', 'share.coordinator.state.topic.num.partitions',
    'share.coordinator.state.topic.replication.factor', 'share.coordinator.state.topic.min.isr')),
    'group.initial.rebalance.delay.ms=0', 'group.streams.initial.rebalance.delay.ms=0', 'auto.create.topics.enable=false',
    'group.share.min.heartbeat.interval.ms=500', 'group.share.heartbeat.interval.ms=500',
    'log.cleaner.backoff.ms=200', 'log.cleaner.dedupe.buffer.size=8388608', 'log.initial.task.delay.ms=500')

Record = collections.namedtuple('Record', 'offset timestamp key value headers')


class Process:
    """A program that writes to two files in `folder`, and is killed when the test or the fixture ends."""

    def __init__(self, name, folder, command):
        self.name = name
        self.out_path, self.log_path = (os.path.join(folder, name + suffix) for suffix in ('.out', '.log'))
        with open(self.out_path, 'w') as out, open(self.log_path, 'w') as log:
            self.process = subprocess.Popen(command, cwd=folder, stdin=subprocess.PIPE, stdout=out, stderr=log,
                                            env=dict(os.environ, XDG_STATE_HOME=folder))
        resources.register(self)

    def log(self):
        return read(self.log_path)

    def wait(self, description, get, expected=True):
        """Waits until get() returns `expected`. Fails at once if the program exits."""
        end = time.monotonic() + TIMEOUT_S
        pause_s = 0.005
        while (actual := get()) != expected:
            if isinstance(expected, dict) and expected:
                actual = {key: (actual.get(key), expected.get(key)) for key in {*actual, *expected} if actual.get(key) != expected.get(key)}
            assert self.process.poll() is None and time.monotonic() < end, '%s (exit status %s): expected %s, but found %.2000s\n%s' % (
                self.name, self.process.poll(), description, actual, self.log()[-3000:])
            time.sleep(pause_s)
            pause_s = min(2 * pause_s, 0.3)

    def stop(self):
        """Sends SIGTERM and returns the exit status."""
        self.process.terminate()
        return self.process.wait(TIMEOUT_S)

    def close(self):
        with self.process:
            self.process.kill()


@dataclasses.dataclass(frozen=True)
class KafkaWithZooKeeper(Kafka):
    """The oldest release that the console supports."""
    defaults: tuple = ()

    def java(self, *args):
        return java(*args, jars=maven_jars('old_kafka', '-Dkafka.version=2.8.2'))

    def needs_format(self, node):
        return False

    def is_ready(self, node):
        # The controller tells the broker about itself only after the start.
        return 'KafkaServer id=%d] started' % node.node_id in node.log() and bool(call(node, 'Metadata', 4, Topics=[])['Brokers'])


@dataclasses.dataclass(frozen=True)
class Kafka3(Kafka):
    """The last release before 4.0, with KRaft."""

    def java(self, *args):
        return java(*args, jars=maven_jars('old_kafka', '-Dkafka.version=3.9.2'))


KAFKA_2_8, KAFKA_3_9 = KafkaWithZooKeeper(), Kafka3()
SOURCES = {'kafka': KAFKA, 'kafka-2.8': KAFKA_2_8, 'barnabas': THIS_BUILD}


def new_node(software, *settings):
    """Returns the only node of a new cluster, stopped."""
    if software is not KAFKA_2_8:
        node = Cluster(1, *ONE_NODE, *KAFKA_TIMEOUTS, *settings, software=software).brokers[0]
        node.cluster_id = os.urandom(11).hex()[:21] + 'A'
        return node
    node, (port,) = Broker(*ONE_NODE, *settings, software=software), free_ports(1)
    config = Path(node.root, 'zookeeper.properties')
    config.write_text('dataDir=%s/zookeeper\nclientPortAddress=127.0.0.1\nclientPort=%d\nadmin.enableServer=false\n' % (node.root, port))
    Process('zookeeper', node.root, software.java('org.apache.zookeeper.server.ZooKeeperServerMain', config))
    node.settings += ['broker.id=1', 'listeners=PLAINTEXT://' + node.address, 'zookeeper.connect=127.0.0.1:%d' % port,
                      'zookeeper.connection.timeout.ms=%d' % (TIMEOUT_S * 1000)]
    return node


def new_zookeeper_peer(first, broker_id):
    """Returns another broker for the cluster of `first`, which runs Kafka 2.8, stopped."""
    node = Broker(*first.settings, software=KAFKA_2_8)
    node.node_id = broker_id
    node.settings += ['broker.id=%d' % broker_id, 'listeners=PLAINTEXT://' + node.address]
    return node


def start_secured(node, rights):
    """Starts a node with a second listener, `secure_address`. The file `mirror_config` logs in there as a user with `rights`."""
    authority = certificates.Authority()
    node.secure_address = '127.0.0.1:%d' % free_ports(1)[0]
    listeners = dict(setting.split('=', 1) for setting in node.settings)['listeners']
    node.settings += [
        'listeners=%s,SECURE://%s' % (listeners, node.secure_address), 'inter.broker.listener.name=PLAINTEXT',
        'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,SECURE:SASL_SSL', 'ssl.keystore.type=PKCS12',
        'ssl.keystore.location=' + authority.issue().pkcs12(), 'ssl.keystore.password=' + certificates.PASSWORD,
        'sasl.enabled.mechanisms=' + MECHANISM, 'listener.name.secure.scram-sha-512.sasl.jaas.config=' + jaas('node'),
        'authorizer.class.name=kafka.security.authorizer.AclAuthorizer' if node.software is KAFKA_2_8 else AUTHORIZER,
        'super.users=User:ANONYMOUS']
    node.start()
    salt = os.urandom(16)
    user = dict(Name='mirror', Mechanism=2, Iterations=4096, Salt=salt, SaltedPassword=hashlib.pbkdf2_hmac('sha512', PASSWORD.encode(), salt, 4096))
    acls = [dict(ResourceType=kind, ResourceName='*', ResourcePatternType=3, Principal='User:mirror', Host='*', Operation=operation,
                 PermissionType=3) for kind, operations in rights.items() for operation in operations]
    results = call(node, 'AlterUserScramCredentials', 0, Upsertions=[user])['Results'] + call(node, 'CreateAcls', 1, Creations=acls)['Results']
    assert not any(result['ErrorCode'] for result in results), results
    node.mirror_config = Path(node.root, 'mirror.properties')
    node.mirror_config.touch(0o600)
    node.mirror_config.write_text('\n'.join(java_settings(authority, 'mirror')))
    return node


class Mirror(Process):
    """A running `barnabas mirror run` of all topics."""

    def __init__(self, source, destination):
        self.source, self.destination = source, destination
        super().__init__('mirror', destination.root, self.command('run'))

    def command(self, verb, *arguments):
        def options(node, address_option, config_option):
            is_secured = hasattr(node, 'mirror_config')
            return [address_option, node.secure_address, config_option, node.mirror_config] if is_secured else [address_option, node.address]
        return [BARNABAS, *options(self.destination, '-b', '--command-config'), 'mirror', verb,
                *options(self.source, '--source', '--source-config'), *arguments]

    def wait_copied(self, *topics):
        """Waits until the destination's partitions end at the source's last stable offsets."""
        def different_ends():
            ends, copied = stable_ends(self.source, *topics), stable_ends(self.destination, *topics)
            assert {topic for topic, _ in ends} == set(topics), ends
            return {key: (copied.get(key), end) for key, end in ends.items() if copied.get(key) != end}
        self.wait("the source's ends", different_ends, {})

    def promote(self, *topics, refusal=None):
        """The command must succeed, or else fail with a message that matches `refusal`."""
        command = self.command('promote', *topics, '--timeout', str(TIMEOUT_S), '--confirm', 'cluster')
        done = subprocess.run(command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=2 * TIMEOUT_S,
                              env=dict(os.environ, XDG_STATE_HOME=self.destination.root))
        assert (done.returncode == 0) == (refusal is None) and re.search(refusal or '', done.stderr), done.stdout + done.stderr


def list_offsets(node, topics, timestamp, isolation_level=1):
    """Returns {(topic, partition): offset}, without the partitions that are not ready. The level 1 is read_committed."""
    with node.connect() as conn:
        request = collections.defaultdict(list)
        for topic, partition in conn.leaders(*topics):
            request[topic].append(dict(PartitionIndex=partition, Timestamp=timestamp))
        response = conn.call('ListOffsets', 2, ReplicaId=-1, IsolationLevel=isolation_level,
                             Topics=[dict(Name=topic, Partitions=partitions) for topic, partitions in request.items()])
    return {(topic['Name'], row['PartitionIndex']): row['Offset'] for topic in response['Topics'] for row in topic['Partitions']
            if row['ErrorCode'] == 0}


def stable_ends(node, *topics):
    return list_offsets(node, topics, -1)


def log_starts(node, *topics):
    return list_offsets(node, topics, -2)


def group_offsets(node, group, field='CommittedOffset'):
    """Returns {(topic, partition): that field of OffsetFetch's response}."""
    response = call(node, 'OffsetFetch', 5, GroupId=group, Topics=None)
    return {(topic['Name'], row['PartitionIndex']): row[field] for topic in response['Topics'] for row in topic['Partitions']}


def set_configs(node, name, configs, resource_type=TOPIC):
    resource = dict(ResourceType=resource_type, ResourceName=name, Configs=[dict(Name=key, Value=value) for key, value in configs.items()])
    response, = call(node, 'IncrementalAlterConfigs', 0, Resources=[resource])['Responses']
    assert response['ErrorCode'] == 0, response


def fetch_batches(node, topic, partition, offset):
    """Returns the batches from `offset` to the last stable offset, including those of aborted transactions."""
    batches = []
    with node.connect() as conn:
        while True:
            request = dict(Topic=topic, Partitions=[dict(Partition=partition, FetchOffset=offset, PartitionMaxBytes=1 << 20)])
            row = conn.call('Fetch', 10, MaxBytes=1 << 20, IsolationLevel=1, Topics=[request])['Responses'][0]['Partitions'][0]
            assert row['ErrorCode'] == 0, (topic, row)
            if not (more := batch_codec.decode_batches(row['Records'] or b'')):
                return batches
            batches += more
            offset = more[-1]['BaseOffset'] + more[-1]['LastOffsetDelta'] + 1


def stored_records(node, topic, partition):
    """Returns the Records between the log's start and the last stable offset, including aborted ones."""
    start = log_starts(node, topic)[topic, partition]
    return [Record(batch['BaseOffset'] + entry['OffsetDelta'],
                   batch['MaxTimestamp'] if batch['Attributes'] & batch_codec.LOG_APPEND_TIME else entry['Timestamp'],
                   entry['Key'], entry['Value'], entry['Headers'])
            for batch in fetch_batches(node, topic, partition, start) if not batch['Attributes'] & batch_codec.CONTROL
            for entry in batch['Entries'] if batch['BaseOffset'] + entry['OffsetDelta'] >= start]


def retried(node, api, version, result_of=lambda response: response, **fields):
    """Sends a request until result_of(response) has no retriable error, and returns that result."""
    def attempt():
        result = result_of(call(node, api, version, **fields))
        error = result.get('ErrorCode', result.get('PartitionErrorCode'))
        assert error in (0, *RETRIABLE), (api, result)
        return error == 0 and result
    return wait_for(api + ' succeeds', attempt, TIMEOUT_S)


class Producer:
    """Writes batches of an exact shape, and adds the Records that are committed to `committed`, a list for each (topic, partition).

    It is transactional if it has a transactional id. Otherwise it has no producer id.
    """

    def __init__(self, node, committed, transactional_id=None):
        self.node, self.committed, self.transactional_id = node, committed, transactional_id
        self.pending, self.sequences = collections.defaultdict(list), collections.Counter()
        if transactional_id:
            retried(node, 'FindCoordinator', 1, Key=transactional_id, KeyType=1)
            response = retried(node, 'InitProducerId', 1, TransactionalId=transactional_id, TransactionTimeoutMs=900000)
            self.identity = dict(ProducerId=response['ProducerId'], ProducerEpoch=response['ProducerEpoch'])

    def send(self, topic, partition, entries):
        """Writes one batch of (timestamp, key, value, headers) with the partition's codec."""
        batch = batch_codec.new_batch([dict(zip(('Timestamp', 'Key', 'Value', 'Headers'), entry)) for entry in entries], partition)
        if self.transactional_id:
            if (topic, partition) not in self.pending:
                retried(self.node, 'AddPartitionsToTxn', 1, lambda response: response['ResultsByTopicV3AndBelow'][0]['ResultsByPartition'][0],
                        V3AndBelowTransactionalId=self.transactional_id, V3AndBelowTopics=[dict(Name=topic, Partitions=[partition])],
                        **{'V3AndBelow' + name: value for name, value in self.identity.items()})
            batch.update(self.identity, Attributes=partition | batch_codec.TRANSACTIONAL, BaseSequence=self.sequences[topic, partition])
            self.sequences[topic, partition] += len(entries)
        data = [dict(Name=topic, PartitionData=[dict(Index=partition, Records=batch_codec.encode_batch(dict(batch, Xerial=True)))])]
        result = retried(self.node, 'Produce', 7, lambda response: response['Responses'][0]['PartitionResponses'][0],
                         TransactionalId=self.transactional_id, Acks=-1, TimeoutMs=TIMEOUT_S * 1000, TopicData=data)
        (self.pending if self.transactional_id else self.committed)[topic, partition] += [
            Record(result['BaseOffset'] + index, timestamp if result['LogAppendTimeMs'] < 0 else result['LogAppendTimeMs'], *rest)
            for index, (timestamp, *rest) in enumerate(entries)]

    def end_transaction(self, is_committed):
        """Returns once consumers can read the markers, which follow the response. No other producer may write meanwhile."""
        def high_watermarks():
            return list_offsets(self.node, {topic for topic, _ in self.pending}, -1, isolation_level=0).items()

        before = {(key, offset) for key, offset in high_watermarks() if key in self.pending}
        retried(self.node, 'EndTxn', 1, TransactionalId=self.transactional_id, Committed=is_committed, **self.identity)
        wait_for('the markers of ' + self.transactional_id, lambda: before.isdisjoint(high_watermarks()), TIMEOUT_S)
        for key, records in self.pending.items() if is_committed else ():
            self.committed[key] = sorted(self.committed[key] + records)
        self.pending.clear()


class Workload:
    """Fills a source with topics that have every kind of gap. Each has a partition for each codec."""
    COMPACTED = 'compacted', 'changelog'
    TOPICS = ('plain', 'append-time', *COMPACTED, 'ends-in-commit', 'ends-in-abort', 'open')

    def __init__(self, node):
        self.node, self.committed, self.count = node, collections.defaultdict(list), 0
        self.first_timestamp_ms = int(time.time() * 1000) - 3600 * 1000
        with node.connect() as conn:
            for topic in self.TOPICS:
                configs = [('message.timestamp.type', 'LogAppendTime')] if topic == 'append-time' else []
                assert conn.create_topic(topic, len(CODECS), 1, configs) == 0
        self.plain, self.first, self.second, self.open = (Producer(node, self.committed, name) for name in (None, 'first', 'second', 'open'))
        self.write_plain()
        self.write_transactions()
        self.write_compacted()

    def entry(self, key):
        """Timestamps are not in order. Every seventh value is null, and every third record has headers with a repeated key."""
        self.count += 1
        headers = [(b'trace', b'%d' % self.count), (b'trace', b'again'), (b'other', b'\0\xff')] if self.count % 3 == 0 else []
        return self.first_timestamp_ms + (self.count ^ 5), key, b'%d\xfe' % self.count * 8 if self.count % 7 else None, headers

    def write(self, producer, topic, keys=(b'a', None, b'b')):
        for partition in CODECS:
            producer.send(topic, partition, [self.entry(key) for key in keys])

    def write_plain(self):
        for _ in range(4):
            self.write(self.plain, 'plain')
            self.write(self.plain, 'append-time')
        with self.node.connect() as conn:
            for partition in CODECS:
                start = 3 + partition  # The batches begin at 3 and 6, so three of the logs start inside a batch.
                assert conn.delete_records('plain', partition, start) == 0
                del self.committed['plain', partition][:start]

    def write_transactions(self):
        topics = 'ends-in-commit', 'ends-in-abort', 'open'
        for outcomes in (False, True), (True, False), (False, False), (True, True):
            for topic in topics:
                for producer in self.first, self.second, self.plain, self.first:
                    self.write(producer, topic)
            self.first.end_transaction(outcomes[0])
            self.second.end_transaction(outcomes[1])
        self.write(self.first, 'ends-in-abort')
        self.first.end_transaction(False)
        self.write(self.open, 'open')
        self.write(self.second, 'open')  # Consumers get these records only after the open transaction has ended.
        self.second.end_transaction(True)

    def write_compacted(self):
        """Compaction removes whole batches, and the first, the middle and the last records of others."""
        self.write(self.second, 'changelog', [b'a'])  # This producer's last batch remains, without records.
        self.second.end_transaction(True)
        for number, keys in enumerate(('a b', 'a c b', 'd a e', 'b', 'b a', 'f g h', 'g i', 'b a', 'h j a')):
            self.write(self.plain, 'compacted', keys.encode().split())
            self.write(self.first, 'changelog', keys.encode().split())
            self.first.end_transaction(number % 3 != 1)
        for topic in self.COMPACTED:
            self.compact(self.plain, topic)
        assert all(any(record.value is None for partition in CODECS for record in self.committed[topic, partition]) for topic in self.COMPACTED)

    def compact(self, producer, topic, **configs):
        """Has the producer's node compact a topic. New keys are added until the last segment with an old record has been rolled."""
        set_configs(producer.node, topic, {'cleanup.policy': 'compact', 'min.cleanable.dirty.ratio': '0.001', 'segment.ms': '500', **configs})

        def is_compacted():
            time.sleep(0.6)
            for partition in CODECS:
                producer.send(topic, partition, [(int(time.time() * 1000), b'last-%d' % time.time_ns(), b'value', [])])
                self.committed[topic, partition] = sorted({record.key: record for record in self.committed[topic, partition]}.values())
            return all(stored_records(producer.node, topic, partition) == self.committed[topic, partition] for partition in CODECS)
        wait_for(topic + ' is compacted', is_compacted, TIMEOUT_S)

    def expected(self):
        """Returns {(topic, partition): the Records that a read_committed consumer gets}."""
        return {key: [record for record in records if key not in self.open.pending or record.offset < self.open.pending[key][0].offset]
                for key, records in self.committed.items()}
