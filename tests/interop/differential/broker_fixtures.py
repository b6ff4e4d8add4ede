"""Starts Kafka and Barnabas, exchanges requests with them, and waits for their asynchronous work to finish.

The waits use no fixed delays. Each ends when a response proves that the broker has caught up, so a busy machine
makes the test slower but does not make it fail.
"""
import itertools
import select
import socket
import time

from tests.support.cluster import Cluster
from tests.support.protocol_codec import DecodeError, load_apis
from tests.support.software import CLUSTER_ID, KAFKA

NODE_ID = 1
TIMEOUT_S = 30
TIMEOUT_MS = TIMEOUT_S * 1000
GROUP_MAX_SIZE = 4
# The name of the topic and the group that the test modifies to find out whether a broker has caught up.
BARRIER = 'barrier'
SHARE_KEY = BARRIER + ':AAAAAAAAAAAAAAAAAAAAAQ:0'
UNKNOWN_TOPIC_OR_PARTITION = 3
NEVER_MS = 10 ** 9
SETTINGS = [
    'offsets.topic.num.partitions=1', 'offsets.topic.replication.factor=1', 'group.initial.rebalance.delay.ms=0',
    'transaction.state.log.num.partitions=1', 'transaction.state.log.replication.factor=1', 'transaction.state.log.min.isr=1',
    'share.coordinator.state.topic.num.partitions=2', 'share.coordinator.state.topic.replication.factor=1',
    'share.coordinator.state.topic.min.isr=1', 'share.coordinator.snapshot.update.records.per.snapshot=5',
    'group.max.size=%d' % GROUP_MAX_SIZE,
    'max.incremental.fetch.session.cache.slots=100000', 'offsets.commit.timeout.ms=%d' % TIMEOUT_MS,
    # Disable time-based segment rolling, retention, expiry and fencing, so that responses do not depend on
    # timing.
    'log.roll.ms=%d' % 10 ** 15, 'log.retention.check.interval.ms=%d' % NEVER_MS, 'offsets.retention.check.interval.ms=%d' % NEVER_MS,
    'producer.id.expiration.check.interval.ms=%d' % NEVER_MS, 'broker.session.timeout.ms=600000',
    'group.share.assignment.interval.ms=0', 'group.share.session.timeout.ms=600000', 'group.share.max.session.timeout.ms=600000',
    'group.consumer.assignment.interval.ms=0', 'group.consumer.session.timeout.ms=600000', 'group.consumer.max.session.timeout.ms=600000',
    'group.streams.assignment.interval.ms=0', 'group.streams.session.timeout.ms=600000', 'group.streams.max.session.timeout.ms=600000',
    'group.streams.initial.rebalance.delay.ms=0', 'group.streams.num.standby.replicas=1',
    'group.streams.topology.description.plugin.class=org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin']
KAFKA_SETTINGS = [
    # With one thread per stage, Kafka handles requests in arrival order across connections. await_groups() relies on that.
    'num.network.threads=1', 'num.io.threads=1', 'group.coordinator.threads=1',
    'controller.quorum.append.linger.ms=0', 'group.coordinator.append.linger.ms=0', 'log.initial.task.delay.ms=%d' % NEVER_MS,
    'share.coordinator.append.linger.ms=0', 'log.cleaner.dedupe.buffer.size=4194304', 'group.consumer.assignor.offload.enable=false',
    'group.share.assignor.offload.enable=false']
# Kafka is formatted with the same feature levels as a new Barnabas cluster.
KAFKA_FEATURES = ['metadata.version=33', 'group.version=1', 'transaction.version=2', 'share.version=2', 'streams.version=1']


class NodeError(Exception):
    """Raised when a broker has exited or has not caught up in time, so that the test cannot continue."""


class Connection:
    def __init__(self, node, port=None):
        self.apis = node.apis
        self.socket = socket.create_connection(('127.0.0.1', port or node.process.port), TIMEOUT_S)
        self.socket.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.correlation_id = 0
        self.api = self.version = None

    def send(self, api, version, body, client_id='differential'):
        self.api, self.version = self.apis[api], version
        self.correlation_id += 1
        frame = self.api.encode_request(version, self.correlation_id, client_id, body)
        try:
            self.socket.sendall(len(frame).to_bytes(4, 'big') + frame)
        except ConnectionError:
            pass  # Ignore the error here; the following receive() reports the closed connection.

    @property
    def last_sent(self):
        return self.api, self.version, self.correlation_id

    def is_readable(self):
        return bool(select.select([self.socket], [], [], 0)[0])

    def _read(self, size):
        data = b''
        while len(data) < size:
            part = self.socket.recv(size - len(data))
            if not part:
                raise ConnectionResetError
            data += part
        return data

    def receive(self, sent=None):
        """Returns the response to the last request, or {'Failure': reason}, after which the connection is unusable.
        For an earlier request, pass the value that `last_sent` had.
        """
        api, version, correlation_id = sent or self.last_sent
        try:
            return api.decode_response(version, correlation_id, self._read(int.from_bytes(self._read(4), 'big')))
        except ConnectionError:
            return {'Failure': 'disconnected'}
        except TimeoutError:
            return {'Failure': 'no response'}
        except DecodeError as error:
            return {'Failure': 'malformed response: %s' % error}


class Node:
    """One broker process. Its `control` connection carries the test's setup requests, whose responses are not
    compared.
    """

    def __init__(self, name, apis, process):
        self.name, self.apis, self.process = name, apis, process
        self.controller_port = process.controller_port
        self.started_ms = int(time.time() * 1000)
        self.markers = itertools.count(NEVER_MS)
        self.idle = []
        process.start()
        self.control = Connection(self)
        self.call('CreateTopics', 7, Topics=[dict(Name=BARRIER, NumPartitions=1, ReplicationFactor=1)])
        self.wait('the group coordinator', lambda: self.call('FindCoordinator', 0, Key=BARRIER)['ErrorCode'] == 0)
        self.await_metadata()
        self.wait('producer ids', lambda: self.call('InitProducerId', 0, TransactionalId=None)['ErrorCode'] == 0)
        self.wait('the transaction coordinator', lambda: self.call('FindCoordinator', 1, Key=BARRIER, KeyType=1)['ErrorCode'] == 0)
        self.init_transactions(BARRIER)
        self.wait('the share coordinator', self._has_share_coordinator)
        # Create the group whose id is the empty string. All scenarios share it, so whether it exists must not
        # depend on which scenarios have run.
        self._commit_offset('')

    def _has_share_coordinator(self):
        if self.call('FindCoordinator', 6, KeyType=2, CoordinatorKeys=[SHARE_KEY])['Coordinators'][0]['ErrorCode'] != 0:
            return False
        # The keys of consecutive partitions belong to different partitions of the state topic.
        results = self.call('ReadShareGroupStateSummary', 0, GroupId=BARRIER, Topics=[dict(Partitions=[dict(Partition=i) for i in (0, 1)])])
        return all(partition['ErrorCode'] == UNKNOWN_TOPIC_OR_PARTITION for partition in results['Results'][0]['Partitions'])

    def call(self, api, version, **body):
        self.control.send(api, version, body)
        response = self.control.receive()
        if 'Failure' in response:
            raise NodeError('%s: %s failed: %s' % (self.name, api, response['Failure']))
        return response

    def wait(self, what, is_done):
        deadline = time.monotonic() + TIMEOUT_S
        while not is_done():
            if time.monotonic() > deadline:
                raise NodeError('%s: timed out waiting for %s' % (self.name, what))
            time.sleep(0.001)

    def take_connection(self):
        """Returns a ready connection from the pool `idle`, or opens a new one. The caller returns it to the pool."""
        if self.idle:
            return self.idle.pop()
        connection = Connection(self)
        connection.send('ListConfigResources', 0, {})
        connection.receive()
        return connection

    def topics(self):
        """Returns {name: partition count}."""
        return {topic['Name']: len(topic['Partitions']) for topic in self.call('Metadata', 1, Topics=None)['Topics']}

    def high_watermarks(self):
        """Returns {(topic, partition): offset} for all but internal topics; -1 if the partition is not served yet."""
        topics = [dict(Name=name, Partitions=[dict(PartitionIndex=i, Timestamp=-1) for i in range(count)])
                  for name, count in self.topics().items() if not name.startswith('__')]
        return {(topic['Name'], partition['PartitionIndex']): partition['Offset']
                for topic in self.call('ListOffsets', 1, ReplicaId=-1, Topics=topics)['Topics'] for partition in topic['Partitions']}

    def _publish_marker(self):
        resource, value = dict(ResourceType=2, ResourceName=BARRIER), str(next(self.markers))
        self.call('IncrementalAlterConfigs', 1, Resources=[dict(resource, Configs=[dict(Name='retention.ms', Value=value)])])
        self.wait('a metadata update', lambda: any(config['Value'] == value for config in self.call(
            'DescribeConfigs', 1, Resources=[dict(resource, ConfigurationKeys=['retention.ms'])])['Results'][0]['Configs']))

    def await_metadata(self):
        """Waits until the broker has applied every committed metadata change."""
        # Kafka shows new metadata to clients before applying it to logs and groups. Make two dummy metadata
        # changes in sequence: once the second is visible, everything up to the first has been fully applied.
        self._publish_marker()
        self._publish_marker()
        self.wait('new partitions', lambda: -1 not in self.high_watermarks().values())
        self.await_groups()

    def init_transactions(self, name):
        """Creates the transactional id, or aborts its open transaction."""
        self.wait('transactional id ' + name, lambda: self.call(
            'InitProducerId', 0, TransactionalId=name, TransactionTimeoutMs=TIMEOUT_MS)['ErrorCode'] == 0)

    def await_transactions(self):
        """Waits until the markers of all ended transactions are written."""
        self.wait('transaction markers', lambda: not self.call(
            'ListTransactions', 0, StateFilters=['PrepareCommit', 'PrepareAbort'])['TransactionStates'])
        time.sleep(0.002)  # The next marker must have a later timestamp on both brokers.

    def _commit_offset(self, group):
        response = self.call('OffsetCommit', 2, GroupId=group, Topics=[dict(Name=BARRIER, Partitions=[{}])])
        return response['Topics'][0]['Partitions'][0]['ErrorCode'] == 0

    def await_groups(self):
        """Waits until the coordinator has handled the requests sent so far on any connection, and sent the responses that are due."""
        # The broker handles requests in arrival order, so three dummy requests act as a barrier. They return once
        # all earlier requests have been read, written to __consumer_offsets and responded to, respectively.
        self.call('Heartbeat', 0, GroupId=BARRIER)
        self.wait('an offset commit', lambda: self._commit_offset(BARRIER))
        self.call('Heartbeat', 0, GroupId=BARRIER)


def start_nodes(configure=lambda process: None):
    """Starts both brokers and returns the Nodes (Kafka, Barnabas). They are killed, and their data removed, when
    the test exits. configure() may add settings to each process.
    """
    # Barnabas keeps the arrival order across connections only without network threads.
    barnabas, = Cluster(1, *SETTINGS, 'num.network.threads=0', 'cluster.id=' + CLUSTER_ID).brokers
    kafka, = Cluster(1, *SETTINGS, *KAFKA_SETTINGS, software=KAFKA).brokers
    kafka.format_args = ['--feature=' + feature for feature in KAFKA_FEATURES]
    configure(barnabas)
    configure(kafka)
    return Node('Kafka', load_apis(), kafka), Node('Barnabas', load_apis(), barnabas)
