"""A blocking Kafka client that follows leaders and coordinators, and retries without the backoff of a real client."""
import collections
import contextlib
import struct
import time

from tests.support.kafka_client import Conn, text
from tests.support.record_batch_builder import crc32c

PRODUCE, FETCH, LIST_OFFSETS, FIND_COORDINATOR = 0, 1, 2, 10
GROUP, TRANSACTION = 0, 1
OFFSET_OUT_OF_RANGE, UNKNOWN_TOPIC_OR_PARTITION = 1, 3
# Errors of leaders (3 to 9, 19, 20, 56, 78), coordinators (14 to 16, 51) and the controller (41).
RETRIABLE = {3, 5, 6, 7, 9, 19, 20, 56, 78, 14, 15, 16, 51, 41}
RETRY_SECONDS = 60

# `records` is [(offset, key, value)]. `header` identifies the batch: its offset, length, leader epoch and CRC.
Batch = collections.namedtuple('Batch', 'header size producer_id is_control records')


class Stopped(Exception):
    """The client was told to stop, so the outcome of its last request is unknown."""


class Retry(Exception):
    pass


class UnexpectedError(AssertionError):
    pass


def require_success(error, *accepted):
    if error in RETRIABLE and error not in accepted:
        raise Retry('error %d' % error)
    if error != 0 and error not in accepted:
        raise UnexpectedError('the broker returned error %d' % error)
    return error


def array(entries):
    return struct.pack('>i', len(entries)) + b''.join(entries)


def one_topic(topic, partitions):
    return array([text(topic) + array(partitions)])


def split_batches(data):
    """Yields the bytes of each whole batch."""
    at = 0
    while at + 12 <= len(data) and (end := at + 12 + struct.unpack_from('>I', data, at + 8)[0]) <= len(data):
        yield data[at:end]
        at = end


def parse_batch(data):
    """Parses an uncompressed batch whose records have a key and a value."""
    def take_varint():
        nonlocal at
        value = shift = 0
        while True:
            byte, at = data[at], at + 1
            value, shift = value | (byte & 0x7f) << shift, shift + 7
            if byte < 0x80:
                return value >> 1 ^ -(value & 1)

    def take_bytes():
        nonlocal at
        size = take_varint()
        at += size
        return data[at - size:at]

    base_offset, crc, attributes, producer_id, count = struct.unpack_from('>q9xIh20xq6xi', data)
    assert crc == crc32c(data[21:]), 'the batch at offset %d has a wrong CRC' % base_offset
    at, records = 61, []
    for _ in range(count):
        end = take_varint() + at
        at += 1
        take_varint()
        records.append((base_offset + take_varint(), take_bytes(), take_bytes()))
        at = end
    return Batch(data[:21], len(data), producer_id, bool(attributes & 0x20), records)


class Client:
    """For one thread. `addresses` is {node id: address}. While the event `stopping` is set, requests raise Stopped.
    While the event `failing` is set, they retry after any error code.
    """

    def __init__(self, addresses, stopping, failing):
        self.addresses, self.stopping, self.failing = addresses, stopping, failing
        self.conns, self.leaders, self.coordinators = {}, {}, {}
        self.any_node, self.avoided_node = min(addresses), None

    def close(self):
        """Closes the connections and forgets the leaders. The client can still be used."""
        for conn in self.conns.values():
            conn.sock.close()
        self.conns, self.leaders, self.coordinators = {}, {}, {}

    @contextlib.contextmanager
    def avoiding(self, node_id):
        """Treats a frozen node as unreachable, instead of waiting for its responses."""
        self.avoided_node = node_id
        yield
        self.avoided_node = None

    def conn(self, node_id=None):
        node_id = node_id or self.any_node
        if node_id not in self.addresses or node_id == self.avoided_node:
            raise Retry('node %d is not available' % node_id)
        if node_id not in self.conns:
            self.conns[node_id] = Conn(self.addresses[node_id])
        return self.conns[node_id]

    def retry(self, attempt):
        """Returns the result of the first call of `attempt` that raises neither Retry nor a network error."""
        deadline = time.monotonic() + RETRY_SECONDS
        while not self.stopping.is_set():
            try:
                return attempt()
            except (Retry, OSError, UnexpectedError) as error:
                if isinstance(error, UnexpectedError) and not self.failing.is_set():
                    raise
                assert time.monotonic() < deadline, 'a request still failed after %d s: %r' % (RETRY_SECONDS, error)
            self.close()
            self.any_node = self.any_node % len(self.addresses) + 1
            self.stopping.wait(0.01)
        raise Stopped()

    def leader(self, topic, partition):
        if (topic, partition) not in self.leaders:
            self.leaders.update(self.conn().leaders(topic))
        return self.leaders.get((topic, partition), -1)

    def call_leader(self, topic, partition, api_key, version, prefix, fields):
        """Sends a request for one partition, once. Returns the response, positioned after the partition's index."""
        body = prefix + one_topic(topic, [struct.pack('>i', partition) + fields])
        response = self.conn(self.leader(topic, partition)).request(api_key, version, body)
        response.at = response.data.index(text(topic)) + len(text(topic)) + 8
        return response

    def call_coordinator(self, key_type, key, api_key, version, body, error_at=-2):
        """Retries until the error code at byte `error_at` of the response's body is 0, and returns that body."""
        def attempt():
            if (key_type, key) not in self.coordinators:
                error, node = self.conn().find_coordinator(key, key_type)
                require_success(error)
                self.coordinators[key_type, key] = node
            data = self.conn(self.coordinators[key_type, key]).request(api_key, version, body).data[4:]
            require_success(*struct.unpack_from('>h', data, error_at))
            return data
        return self.retry(attempt)

    def produce(self, topic, batches, on_ack, transactional_id=None):
        """Produces {partition: batch} with acks=all. Calls on_ack(partition, base offset) once for each batch."""
        left = dict(batches)
        prefix = (text(transactional_id) if transactional_id else b'\xff\xff') + struct.pack('>hi', -1, 30000)

        def attempt():
            requests, errors = collections.defaultdict(list), []
            for partition, batch in left.items():
                requests[self.conn(self.leader(topic, partition))].append(struct.pack('>ii', partition, len(batch)) + batch)
            for conn, entries in requests.items():
                conn.send(PRODUCE, 3, prefix + one_topic(topic, entries))
            for conn in requests:
                response = conn.response()
                response.take('i'), response.text()
                for partition, error, offset, _ in response.array(lambda: response.take('ihqq')):
                    errors.append(error)
                    if error == 0:
                        del left[partition]
                        on_ack(partition, offset)
            for error in errors:
                require_success(error)
        self.retry(attempt)

    def read(self, topic, partition, offset):
        """Reads from `offset`, or from the log start if that is higher, to the high watermark, with read_committed.

        Waits for open transactions. Returns the batches, and the aborted transactions as {(producer id, first offset)}.
        """
        def attempt():
            batches, aborted, at = [], set(), offset
            while True:
                response = self.call_leader(topic, partition, FETCH, 4, struct.pack('>iiiib', -1, 0, 0, 8 << 20, 1), struct.pack('>qi', at, 8 << 20))
                error, high_watermark, _ = response.take('hqq')
                if require_success(error, OFFSET_OUT_OF_RANGE):
                    error, _, start = self.call_leader(topic, partition, LIST_OFFSETS, 1, struct.pack('>i', -1), struct.pack('>q', -2)).take('hqq')
                    require_success(error)
                    if start <= at:
                        return batches, aborted
                    batches, at = [], start
                    continue
                aborted.update(response.array(lambda: response.take('qq')))
                fetched = list(split_batches(response.data[response.at + 4:]))
                batches += map(parse_batch, fetched)
                if fetched:
                    at = sum(struct.unpack_from('>q15xi', fetched[-1])) + 1
                if at >= high_watermark:
                    return batches, aborted
                if not fetched:
                    raise Retry('%s-%d returns nothing at offset %d, below its high watermark %d' % (topic, partition, at, high_watermark))
        return self.retry(attempt)
