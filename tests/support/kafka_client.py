"""A minimal Kafka client for tests and benchmarks. It prefers API versions without tagged fields."""
import socket
import struct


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
        while len(data) < size:
            piece = self.sock.recv(size - len(data))
            if not piece:
                raise ConnectionError('closed')
            data += piece
        return bytes(data)

    def request(self, key, version, body):
        self.send(key, version, body)
        return self.response()

    def send(self, key, version, body):
        frame = struct.pack('>hhi', key, version, 1) + text(self.client_id) + body
        self.sock.sendall(struct.pack('>i', len(frame)) + frame)

    def response(self):
        reader = Reader(self.receive(struct.unpack('>i', self.receive(4))[0]))
        assert reader.take('i') == 1
        return reader

    def create_topic(self, name, partitions, replicas, configs=(), timeout_ms=30000):
        """Returns the Kafka error code: 0 on success, 36 for TOPIC_ALREADY_EXISTS."""
        body = struct.pack('>i', 1) + text(name) + struct.pack('>ihii', partitions, replicas, 0, len(configs))
        for key, value in configs:
            body += text(key) + text(value)
        response = self.request(19, 4, body + struct.pack('>i?', timeout_ms, False))
        response.take('i')
        return response.array(lambda: (response.text(), response.take('h'), response.text()))[0][1]

    def create_topics(self, names, partitions, replicas, timeout_ms=60000):
        """Returns {topic name: error code}."""
        body = struct.pack('>i', len(names))
        for name in names:
            body += text(name) + struct.pack('>ihii', partitions, replicas, 0, 0)
        response = self.request(19, 4, body + struct.pack('>i?', timeout_ms, False))
        response.take('i')
        return {row[0]: row[1] for row in response.array(lambda: (response.text(), response.take('h'), response.text()))}

    def delete_topic(self, name, timeout_ms=30000):
        """Returns the Kafka error code: 0 on success, 3 for UNKNOWN_TOPIC_OR_PARTITION."""
        response = self.request(20, 1, struct.pack('>i', 1) + text(name) + struct.pack('>i', timeout_ms))
        response.take('i')
        return response.array(lambda: (response.text(), response.take('h')))[0][1]

    def produce(self, topic, batches, timeout_ms=30000):
        """Produces {partition: batch} with acks=all. Returns {partition: (error code, base offset)}."""
        self.send_produce(topic, batches, timeout_ms)
        return self.produce_response()

    def send_produce(self, topic, batches, timeout_ms):
        body = struct.pack('>hhii', -1, -1, timeout_ms, 1) + text(topic) + struct.pack('>i', len(batches))
        body += b''.join(struct.pack('>ii', partition, len(batch)) + batch for partition, batch in batches.items())
        self.send(0, 3, body)

    def produce_response(self):
        response = self.response()
        topics = response.array(lambda: (response.text(), response.array(lambda: response.take('ihqq'))))
        return {partition: (error, offset) for partition, error, offset, _ in topics[0][1]}

    def fetch(self, topic, partition, offset, max_bytes):
        """Returns the record batches from `offset` on, without waiting. After an error the result is empty."""
        self.send_fetch(topic, partition, offset, max_bytes)
        return self.fetch_response()

    def send_fetch(self, topic, partition, offset, max_bytes):
        body = struct.pack('>iiiibi', -1, 0, 0, max_bytes, 0, 1) + text(topic) + struct.pack('>iiqi', 1, partition, offset, max_bytes)
        self.send(1, 4, body)

    def fetch_response(self):
        response = self.response()
        response.take('ii'), response.text(), response.take('iihqq'), response.array(lambda: response.take('qq')), response.take('i')
        return response.data[response.at:]

    def set_broker_config(self, broker, key, value):
        """Sets a dynamic config of a broker id, or of '' for all brokers. Returns the Kafka error code."""
        body = struct.pack('>ib', 1, 4) + text(broker) + struct.pack('>i', 1) + text(key) + b'\0' + text(value) + b'\0'
        return self.request(44, 0, body).take('iih')[2]

    def move_replica(self, topic, partition, path):
        """Sends AlterReplicaLogDirs and returns the error code."""
        one = struct.pack('>i', 1)
        response = self.request(34, 1, one + text(path) + one + text(topic) + one + struct.pack('>i', partition))
        return struct.unpack('>h', response.data[-2:])[0]

    def elect_preferred(self, timeout_ms=10000):
        """Runs a preferred leader election for all partitions. Returns the top-level error code."""
        return self.request(43, 1, struct.pack('>bii', 0, -1, timeout_ms)).take('ih')[1]

    def quorum_leader(self):
        """Returns (node id, epoch) of the metadata quorum's leader. The id is -1 if the broker reaches none."""
        name = b'__cluster_metadata'
        response = self.request(55, 0, b'\0\2' + bytes([len(name) + 1]) + name + b'\2' + bytes(7))
        _, error, topics = response.take('bhb')
        if error != 0 or topics < 2:
            return -1, -1
        return response.take('b%dsbihii' % len(name))[-2:]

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
        body = struct.pack('>i', len(topics) or -1) + b''.join(text(name) for name in topics) + struct.pack('>?', False)
        response = self.request(3, 4, body)
        response.take('i')
        response.array(lambda: (response.take('i'), response.text(), response.take('i'), response.text()))
        response.text(), response.take('i')
        found = {}

        def partition(topic):
            _, number, leader = response.take('hii')
            replicas = response.array(lambda: response.take('i'))
            found[topic, number] = leader, replicas, response.array(lambda: response.take('i'))

        def one_topic():
            response.take('h')
            topic = response.text()
            response.take('?')
            response.array(lambda: partition(topic))

        response.array(one_topic)
        return found
