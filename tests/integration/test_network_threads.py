"""num.network.threads: which threads start, and that reading ahead and moving connections change nothing that a client can observe."""
import concurrent.futures
import glob
import os
import socket
import struct
import threading
import time
import unittest

import pytest

from tests.support import certificates, record_batch_builder
from tests.support.cluster import ALWAYS_OFFLOAD, Broker, read, wait_for
from tests.support.kafka_client import Conn, Reader, text
from tests.support.metrics_fixture import Endpoint

pytestmark = [pytest.mark.threads, pytest.mark.needs('taskset', 'openssl')]
METADATA = 3
CORRUPT_MESSAGE, MESSAGE_TOO_LARGE, INVALID_TIMESTAMP, INVALID_RECORD = 2, 10, 32, 87
THRESHOLD, OFFLOADED = 'network.threads.min.load.percent', 'barnabas_network_thread_connections'
CACHE_HITS = 'barnabas_batch_cache_hits_total'


def produce_frame(correlation_id, batch, acks=-1, version=3):
    frame = struct.pack('>hhihhhii', 0, version, correlation_id, -1, -1, acks, 30000, 1) + text('t')
    frame += struct.pack('>iii', 1, 0, len(batch)) + batch
    return struct.pack('>i', len(frame)) + frame


def next_response(conn):
    return Reader(conn.receive(struct.unpack('>i', conn.receive(4))[0]))


class NetworkThreads(unittest.TestCase):
    def connect(self, broker, tls=None):
        """Returns a connection that may use a network thread, which is decided at the first request."""
        conn = Conn(broker.address, tls=tls)
        self.addCleanup(conn.sock.close)
        conn.partitions()
        return conn

    def create_topic(self, conn, name, *configs):
        self.assertEqual(conn.create_topic(name, 1, 1, configs), 0)
        wait_for('the leader', lambda: conn.produce(name, {0: self.corrupt_batch(1)})[0][0] == CORRUPT_MESSAGE)

    @staticmethod
    def corrupt_batch(size):
        batch = bytearray(record_batch_builder.batch(1, size))
        batch[-2] ^= 1
        return bytes(batch)

    def threads_after_connecting(self, broker):
        for _ in range(5):
            self.connect(broker)
        names = [read(path).strip() for path in glob.glob('/proc/%d/task/*/comm' % broker.process.pid)]
        return sorted(name for name in names if name.startswith('net-'))

    def test_thread_count(self):
        broker = Broker()
        broker.settings = [ALWAYS_OFFLOAD]
        broker.wrapper = ['taskset', '-c', str(min(os.sched_getaffinity(0)))]
        admin = self.connect(broker.start())
        self.assertEqual(self.threads_after_connecting(broker), [])
        for key, count in (('num.network.threads', 0), ('num.network.threads', 2), ('listener.name.plaintext.num.network.threads', 4)):
            self.assertEqual(admin.set_broker_config('1', key, str(count)), 0)
            broker.wait_log('%s set dynamically to %d' % (key, count))
            self.assertEqual(self.threads_after_connecting(broker), ['net-%d' % i for i in range(count)])
        self.assertEqual(broker.stop(), 0, broker.log())

    def test_batches_are_checked_against_their_topic(self):
        batch = record_batch_builder.batch(10, 1000)
        conn = self.connect(Broker('num.network.threads=1', ALWAYS_OFFLOAD).start())
        for key, value, error in (('cleanup.policy', 'compact', INVALID_RECORD), ('max.message.bytes', '5000', MESSAGE_TOO_LARGE),
                                  ('message.timestamp.before.max.ms', '1', INVALID_TIMESTAMP), ('compression.type', 'gzip', 0)):
            self.create_topic(conn, key, (key, value))
            self.assertEqual(conn.produce(key, {0: batch})[0][0], error, key)
            self.assertEqual(conn.produce(key, {0: self.corrupt_batch(4000)})[0][0], CORRUPT_MESSAGE)
        self.assertEqual(conn.fetch('compression.type', 0, 0, 100000)[22] & 7, 1)

    def test_small_compressed_batches_on_several_threads(self):
        broker = Broker('num.network.threads=3', ALWAYS_OFFLOAD).start()
        conns = [self.connect(broker) for _ in range(3)]
        self.create_topic(conns[0], 'zstd', ('compression.type', 'zstd'))
        self.create_topic(conns[0], 't')
        self.assertEqual(conns[0].produce('zstd', {0: record_batch_builder.batch(5, 100)})[0][0], 0)
        with open(glob.glob(broker.data + '/zstd-0/*.log')[0], 'rb') as segment:
            batch = segment.read()
        self.assertEqual(batch[22] & 7, 4)
        cases = [(batch, 0), (batch[:-1] + bytes([batch[-1] ^ 1]), CORRUPT_MESSAGE)] * 20
        for _ in range(3):
            for conn in conns:
                conn.sock.sendall(b''.join(produce_frame(0, data, version=7) for data, _ in cases))
            for conn in conns:
                for _, error in cases:
                    response = next_response(conn)
                    self.assertEqual((response.take('ii'), response.text(), response.take('iih')), ((0, 1), 't', (1, 0, error)))
        self.assertEqual(broker.stop(), 0, broker.log())

    def test_the_event_loop_rejects_requests_that_a_thread_has_read(self):
        broker = Broker('num.network.threads=1', ALWAYS_OFFLOAD, 'max.request.entries=1000').start()
        too_many = struct.pack('>i', 1001) + text('t') * 1001 + b'\0'
        for body, message in ((too_many, 'the Metadata request has too many entries'), (too_many[:-2], 'cannot decode Metadata request')):
            conn = self.connect(broker)
            frame = struct.pack('>hhih', METADATA, 4, 0, -1) + body
            conn.sock.sendall(struct.pack('>i', len(frame)) + frame)
            self.assertEqual(conn.sock.recv(1), b'')
            broker.wait_log(message)
        self.assertEqual(broker.stop(), 0, broker.log())

    def test_the_event_loop_copies_only_small_reads(self):
        metrics = Endpoint()
        conn = self.connect(Broker('num.network.threads=1', ALWAYS_OFFLOAD, metrics.setting).start())
        self.create_topic(conn, 't')

        def is_copied(size):
            before, batch = metrics.scrape()[CACHE_HITS], record_batch_builder.batch(1, size)
            offset = conn.produce('t', {0: batch})[0][1]
            self.assertEqual(conn.fetch('t', 0, offset, 100000)[21:], batch[21:])
            return metrics.scrape()[CACHE_HITS] > before

        wait_for('a small read from the cache, and a larger one from the file', lambda: is_copied(4000) and not is_copied(16000))

    def test_pipelined_requests_keep_their_order(self):
        batches = [record_batch_builder.batch(1, size) for size in (10, 3000, 40000, 20, 300000)] * 40
        for budget in (1 << 20, 1 << 29):
            broker = Broker('num.network.threads=2', ALWAYS_OFFLOAD, 'queued.max.request.bytes=%d' % budget).start()
            conn = self.connect(broker)
            self.create_topic(conn, 't')
            sender = threading.Thread(target=conn.sock.sendall, args=[b''.join(produce_frame(*item) for item in enumerate(batches))])
            sender.start()
            for i in range(len(batches)):
                response = next_response(conn)
                self.assertEqual((response.take('ii'), response.text(), response.take('iihq')), ((i, 1), 't', (1, 0, 0, i)))
            sender.join()
            self.assertEqual(broker.stop(), 0, broker.log())

    def check_moves(self, tls, *settings):
        """Switches the threshold while produce requests are in flight, and reads the records back after each move."""
        metrics = Endpoint()
        broker = Broker('num.network.threads=2', THRESHOLD + '=100', metrics.setting, *settings).start()
        admin, conn = self.connect(broker, tls), self.connect(broker, tls)
        self.create_topic(conn, 't')
        self.assertEqual(metrics.scrape()[OFFLOADED], 0)
        batches, end = [record_batch_builder.batch(1, size) for size in (10, 3000, 100000, 20)] * 5, 0

        def produce_around(action):
            nonlocal end
            for i, batch in enumerate(batches):
                conn.sock.sendall(produce_frame(i, batch))
                if i == len(batches) // 2:
                    result = action()
            for i, batch in enumerate(batches):
                response = next_response(conn)
                self.assertEqual((response.take('ii'), response.text(), response.take('iihq')), ((i, 1), 't', (1, 0, 0, end + i)))
            self.assertIn(batches[2][21:], conn.fetch('t', 0, end, 200000))
            end += len(batches)
            return result

        for threshold, count in (('0', 2), ('100', 0)) * 3:
            self.assertEqual(produce_around(lambda: admin.set_broker_config('1', THRESHOLD, threshold)), 0)
            wait_for('%d connections on threads' % count, lambda: produce_around(admin.partitions) and metrics.scrape()[OFFLOADED] == count)
        self.assertEqual(broker.stop(), 0, broker.log())

    def test_connections_move_back_and_forth(self):
        self.check_moves(None)

    def test_tls_connections_move_back_and_forth(self):
        ca = certificates.Authority()
        self.check_moves(ca.context(), 'listener.security.protocol.map=PLAINTEXT:SSL,CONTROLLER:SSL', *ca.settings(ca.issue()))

    def test_connections_follow_the_measured_load(self):
        """The threshold is low, and each request is far more work for the broker than for the test, so that the broker
        reaches the threshold on an overloaded machine too.
        """
        metrics = Endpoint()
        broker = Broker('num.network.threads=2', THRESHOLD + '=4', metrics.setting).start()
        conn = self.connect(broker)
        unknown_topics = struct.pack('>i', 20000) + b''.join(text('t%d' % i) for i in range(20000)) + b'\0'

        def offloaded_under_load():
            with concurrent.futures.ThreadPoolExecutor() as pool:
                scrape = pool.submit(metrics.scrape)
                while not scrape.done():
                    conn.request(METADATA, 4, unknown_topics)
            return scrape.result()[OFFLOADED]

        wait_for('the move to a thread', offloaded_under_load)
        # Scrapes cost CPU time too, so they are rare.
        wait_for('the return to the event loop', lambda: time.sleep(1) or metrics.scrape()[OFFLOADED] == 0)

    def test_requests_before_the_end_of_input_are_served(self):
        broker = Broker('num.network.threads=1', ALWAYS_OFFLOAD).start()
        conn, producer = self.connect(broker), self.connect(broker)
        self.create_topic(conn, 't')
        producer.sock.sendall(produce_frame(1, record_batch_builder.batch(1, 3000), acks=0) * 200)
        producer.sock.close()
        wait_for('the last record', lambda: conn.fetch('t', 0, 199, 10000))
        conn.sock.sendall(struct.pack('>ihhih', 10, 18, 0, 7, -1))
        conn.sock.shutdown(socket.SHUT_WR)
        self.assertEqual(next_response(conn).take('ih'), (7, 0))
        self.assertEqual(conn.sock.recv(1), b'')

    def test_unfinished_requests_time_out(self):
        broker = Broker('num.network.threads=1', ALWAYS_OFFLOAD, 'socket.request.receive.timeout.ms=1000').start()
        conns = {size: self.connect(broker) for size in (1000, 1000000, 50000000)}
        for size, conn in conns.items():
            conn.sock.sendall(struct.pack('>i', size) + bytes(100))
        for conn in conns.values():
            self.assertEqual(conn.sock.recv(1), b'')
        broker.wait_log('the client sent only 100 of')
        self.assertEqual(broker.stop(), 0, broker.log())
