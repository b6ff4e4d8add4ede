"""Fetches from more partitions than the file descriptor limit allows to be open. Every partition must be served,
and a stalled consumer must not block other consumers or producers.
"""
import resource
import select
import socket
import struct
import time
import unittest

import pytest

from tests.support import kafka_client, record_batch_builder
from tests.support.cluster import Broker

pytestmark = pytest.mark.needs('prlimit')
FILES = 64
PARTITIONS = 120
BATCH_BYTES = 20000
NOT_LEADER = 6
# Batches per partition. This is enough data for the broker to send it straight from the segment file, which keeps
# a file descriptor open.
BATCHES = 3


def produce(conn, partitions, batch):
    """Returns one error code per partition. Retries while a new partition's leader is not ready."""
    errors = {partition: error for partition, (error, _) in conn.produce('t', dict.fromkeys(partitions, batch)).items()}
    early = [partition for partition, error in errors.items() if error == NOT_LEADER]
    if early:
        time.sleep(0.05)
        errors.update(zip(early, produce(conn, early, batch)))
    return list(errors.values())


def fetch_body(offsets, session=0, epoch=-1, max_bytes=50 << 20, max_wait_ms=500):
    rows = b''.join(struct.pack('>iqqi', p, at, -1, 1 << 20) for p, at in offsets.items())
    topics = struct.pack('>i', 1) + kafka_client.text('t') + struct.pack('>i', len(offsets)) + rows
    return struct.pack('>iiiibii', -1, max_wait_ms, 1, max_bytes, 0, session, epoch) + topics + struct.pack('>i', 0)


def parse_fetch(response):
    """Parses a Fetch response into (session id, {partition: (error, next offset or None)})."""
    _, error, session = response.take('ihi')
    assert error == 0, error
    found = {}

    def partition():
        index, error, _, _, _ = response.take('ihqqq')
        response.array(lambda: response.take('qq'))
        size = max(response.take('i'), 0)
        end = response.at + size
        next_offset = None
        while response.at + 61 <= end:
            base, length = struct.unpack_from('>qi', response.data, response.at)
            next_offset = base + struct.unpack_from('>i', response.data, response.at + 23)[0] + 1
            response.at += 12 + length
        response.at = end
        found[index] = (error, next_offset)

    response.array(lambda: (response.text(), response.array(partition)))
    return session, found


class FileDescriptorLimit(unittest.TestCase):
    def setUp(self):
        self.limits = resource.getrlimit(resource.RLIMIT_NOFILE)
        resource.setrlimit(resource.RLIMIT_NOFILE, (FILES, self.limits[1]))
        self.broker = Broker('log.cleaner.enable=false')
        self.broker.wrapper = ['prlimit', '--nofile=%d:%d' % (FILES, FILES)]
        self.broker.start()
        batch = record_batch_builder.batch(1, BATCH_BYTES)
        with kafka_client.Conn(self.broker.address) as conn:
            self.assertEqual(conn.create_topic('t', PARTITIONS, 1), 0)
            for _ in range(BATCHES):
                for first in range(0, PARTITIONS, 40):
                    todo = range(first, first + 40)
                    while any(produce(conn, todo, batch)):
                        time.sleep(0.1)
        self.broker.stop()
        self.broker.start()

    def tearDown(self):
        self.broker.close()
        resource.setrlimit(resource.RLIMIT_NOFILE, self.limits)

    def fetch_all(self, conn):
        """Reads all partitions in one fetch session. Returns the number of responses."""
        offsets = dict.fromkeys(range(PARTITIONS), 0)
        changed = dict(offsets)
        session, epoch, responses = 0, 0, 0
        while any(at < BATCHES for at in offsets.values()):
            session, found = parse_fetch(conn.request(1, 7, fetch_body(changed, session, epoch, 2 << 20)))
            changed = {}
            for partition, (error, next_offset) in found.items():
                self.assertEqual(error, 0)
                if next_offset is not None:
                    offsets[partition] = changed[partition] = next_offset
            epoch += 1
            responses += 1
            self.assertLess(responses, 200, 'a partition is starved')
        return responses

    def test_cold(self):
        slow = kafka_client.Conn(self.broker.address)
        slow.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
        # The broker skips the disk reads that remain when the wait expires.
        body = fetch_body(dict.fromkeys(range(PARTITIONS), 0), max_wait_ms=60000)
        frame = struct.pack('>hhi', 1, 7, 1) + kafka_client.text('slow') + body
        slow.sock.sendall(struct.pack('>i', len(frame)) + frame)  # This client leaves the response unread.
        self.assertTrue(select.select([slow.sock], [], [], 60)[0], 'the response did not begin')
        with kafka_client.Conn(self.broker.address) as conn:
            self.fetch_all(conn)
            batch = record_batch_builder.batch(1, BATCH_BYTES)
            for first in range(0, PARTITIONS, 40):
                self.assertEqual(set(produce(conn, range(first, first + 40), batch)), {0})
        reader = kafka_client.Reader(slow.receive(struct.unpack('>i', slow.receive(4))[0]))
        reader.take('i')
        _, found = parse_fetch(reader)
        served = [p for p, (_, next_offset) in found.items() if next_offset is not None]
        self.assertEqual({error for error, _ in found.values()}, {0})
        self.assertGreater(len(served), FILES // 4)
        slow.sock.close()
        for message in 'Too many open files', 'corrupt', 'STORAGE':
            self.assertNotIn(message, self.broker.log())
        self.broker.stop()
