"""A minimal Kafka client for tests and benchmarks.

Conn.call() sends any request. Conn.request(), Reader and text() work on bytes, for requests that a schema cannot express.
"""
import _ssl
import ctypes
import socket
import struct

from tests.support.protocol_codec import find_api

# Python 3.13 leaves the reset of one TLS connection in OpenSSL's error queue, and raises it again for the next that has to wait
# (https://github.com/python/cpython/issues/148594).
clear_tls_errors = ctypes.CDLL(getattr(_ssl, '__file__', None)).ERR_clear_error


def text(value):
    return struct.pack('>h', len(value)) + value.encode()


class Reader:
    def __init__(self, data):
        self.data = data
        self.at = 0

    def take(self, form):
        values = struct.unpack_from('>' + form, self.data, self.at)
        self.at += struct.calcsize('>' + form)
        return values[0] if len(values) == 1 else values

    def text(self):
        size = self.take('h')
        self.at += max(size, 0)
        return self.data[self.at - max(size, 0):self.at].decode()

    def array(self, read):
        return [read() for _ in range(max(self.take('i'), 0))]


class Conn:
    """A blocking connection with one request in flight. Raises OSError if the broker is unreachable."""

    def __init__(self, address, seconds=60, tls=None, source=None, client_id='tests'):
        """`tls` is an ssl.SSLContext, and `source` the local address to connect from."""
        self.client_id = client_id
        host, port = address.rsplit(':', 1)
        self.sock = socket.create_connection((host, int(port)), seconds, source and (source, 0))
        if tls:
            self.sock = tls.wrap_socket(self.sock, server_hostname=host)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.sock.close()

    def receive(self, size):
        data = bytearray()
        clear_tls_errors()
        while len(data) < size:
            piece = self.sock.recv(size - len(data))
            if not piece:
                raise ConnectionError('closed')
            data += piece
        return bytes(data)

    def send_frame(self, frame):
        clear_tls_errors()
        self.sock.sendall(struct.pack('>i', len(frame)) + frame)

    def receive_frame(self):
        return self.receive(struct.unpack('>i', self.receive(4))[0])

    def call(self, api, version, **fields):
        """Sends a request and returns the response as a dict. Names are Kafka's: call('Metadata', 12, Topics=None)['Brokers']."""
        self.send_call(api, version, **fields)
        return self.call_response(api, version)

    def send_call(self, api, version, **fields):
        self.send_frame(find_api(api).encode_request(version, 1, self.client_id, fields))

    def call_response(self, api, version):
        return find_api(api).decode_response(version, 1, self.receive_frame())

    def request(self, key, version, body):
        self.send(key, version, body)
        return self.response()

    def send(self, key, version, body):
        self.send_frame(struct.pack('>hhi', key, version, 1) + text(self.client_id) + body)

    def response(self):
        reader = Reader(self.receive_frame())
        assert reader.take('i') == 1
        return reader

    def create_topic(self, name, partitions, replicas, configs=(), timeout_ms=30000):
        """Returns the Kafka error code: 0 on success, 36 for TOPIC_ALREADY_EXISTS."""
        return self.create_topics([name], partitions, replicas, timeout_ms, configs)[name]

    def create_topics(self, names, partitions, replicas, timeout_ms=60000, configs=()):
        """Returns {topic name: error code}."""
        configs = [dict(Name=key, Value=value) for key, value in configs]
        topics = [dict(Name=name, NumPartitions=partitions, ReplicationFactor=replicas, Configs=configs) for name in names]
        response = self.call('CreateTopics', 4, Topics=topics, TimeoutMs=timeout_ms)
        return {topic['Name']: topic['ErrorCode'] for topic in response['Topics']}

    def delete_topic(self, name, timeout_ms=30000):
        """Returns the Kafka error code: 0 on success, 3 for UNKNOWN_TOPIC_OR_PARTITION."""
        return self.call('DeleteTopics', 1, TopicNames=[name], TimeoutMs=timeout_ms)['Responses'][0]['ErrorCode']

    def produce(self, topic, batches, timeout_ms=30000, **fields):
        """Produces {partition: batch} with acks=all. Returns {partition: (error code, base offset)}.

        `fields` are further fields of the request, such as Acks or TransactionalId.
        """
        self.send_produce(topic, batches, timeout_ms, **fields)
        return self.produce_response()

    def send_produce(self, topic, batches, timeout_ms, **fields):
        partitions = [dict(Index=partition, Records=batch) for partition, batch in batches.items()]
        self.send_call('Produce', 3, TimeoutMs=timeout_ms, TopicData=[dict(Name=topic, PartitionData=partitions)],
                       **{'Acks': -1, **fields})

    def produce_response(self):
        partitions = self.call_response('Produce', 3)['Responses'][0]['PartitionResponses']
        return {partition['Index']: (partition['ErrorCode'], partition['BaseOffset']) for partition in partitions}

    def fetch(self, topic, partition, offset, max_bytes):
        """Returns the record batches from `offset` on, without waiting. After an error the result is empty."""
        self.send_fetch(topic, partition, offset, max_bytes)
        return self.fetch_response()

    def send_fetch(self, topic, partition, offset, max_bytes):
        partitions = [dict(Partition=partition, FetchOffset=offset, PartitionMaxBytes=max_bytes)]
        self.send_call('Fetch', 4, MaxBytes=max_bytes, Topics=[dict(Topic=topic, Partitions=partitions)])

    def fetch_response(self):
        return self.call_response('Fetch', 4)['Responses'][0]['Partitions'][0]['Records'] or b''

    def list_offset(self, topic, partition, timestamp):
        """Returns the offset for a time, or for -1 (latest) or -2 (earliest). After an error the result is -1."""
        topics = [dict(Name=topic, Partitions=[dict(PartitionIndex=partition, Timestamp=timestamp)])]
        return self.call('ListOffsets', 1, ReplicaId=-1, Topics=topics)['Topics'][0]['Partitions'][0]['Offset']

    def delete_records(self, topic, partition, before):
        """Returns the Kafka error code."""
        topics = [dict(Name=topic, Partitions=[dict(PartitionIndex=partition, Offset=before)])]
        return self.call('DeleteRecords', 1, Topics=topics, TimeoutMs=30000)['Topics'][0]['Partitions'][0]['ErrorCode']

    def find_coordinator(self, key, key_type=0):
        """Returns (Kafka error code, node id). The key type is 0 for a group and 1 for a transactional id."""
        response = self.call('FindCoordinator', 1, Key=key, KeyType=key_type)
        return response['ErrorCode'], response['NodeId']

    def commit_offsets(self, group, topic, offsets, generation=-1, member=''):
        """Commits {partition: offset}. Returns {partition: error code}."""
        partitions = [dict(PartitionIndex=partition, CommittedOffset=offset) for partition, offset in offsets.items()]
        response = self.call('OffsetCommit', 2, GroupId=group, GenerationIdOrMemberEpoch=generation, MemberId=member,
                             Topics=[dict(Name=topic, Partitions=partitions)])
        return {partition['PartitionIndex']: partition['ErrorCode'] for partition in response['Topics'][0]['Partitions']}

    def set_broker_config(self, broker, key, value):
        """Sets a dynamic config of a broker id, or of '' for all brokers. Returns the Kafka error code."""
        resource = dict(ResourceType=4, ResourceName=broker, Configs=[dict(Name=key, Value=value)])
        return self.call('IncrementalAlterConfigs', 0, Resources=[resource])['Responses'][0]['ErrorCode']

    def move_replica(self, topic, partition, path):
        """Moves a replica to another log directory. Returns the Kafka error code."""
        response = self.call('AlterReplicaLogDirs', 1, Dirs=[dict(Path=path, Topics=[dict(Name=topic, Partitions=[partition])])])
        return response['Results'][0]['Partitions'][0]['ErrorCode']

    def elect_preferred(self, timeout_ms=10000):
        """Runs a preferred leader election for all partitions. Returns the top-level error code."""
        return self.call('ElectLeaders', 1, TopicPartitions=None, TimeoutMs=timeout_ms)['ErrorCode']

    def quorum_leader(self):
        """Returns (node id, epoch) of the metadata quorum's leader. The id is -1 if the broker reaches none."""
        response = self.call('DescribeQuorum', 0, Topics=[dict(TopicName='__cluster_metadata', Partitions=[dict(PartitionIndex=0)])])
        if response['ErrorCode'] != 0 or not response['Topics']:
            return -1, -1
        partition = response['Topics'][0]['Partitions'][0]
        return partition['LeaderId'], partition['LeaderEpoch']

    def leaders(self, *topics):
        """Returns {(topic, partition): leader id or -1} for the given topics, by default all topics."""
        return {key: leader for key, (leader, _) in self.partitions(*topics).items()}

    def in_sync(self, topic, partition=0):
        return self.partitions(topic)[topic, partition][1]

    def partitions(self, *topics):
        """Returns {(topic, partition): (leader id, ISR)}."""
        return {key: (leader, isr) for key, (leader, _, isr) in self.metadata(*topics).items()}

    def metadata(self, *topics):
        """Returns {(topic, partition): (leader id, replicas, ISR)}."""
        response = self.call('Metadata', 4, Topics=[dict(Name=name) for name in topics] or None, AllowAutoTopicCreation=False)
        return {(topic['Name'], row['PartitionIndex']): (row['LeaderId'], row['ReplicaNodes'], row['IsrNodes'])
                for topic in response['Topics'] for row in topic['Partitions']}
