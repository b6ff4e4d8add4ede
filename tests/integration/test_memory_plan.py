"""The memory plan of a real node: its output, its refusals, and uploads within a cgroup. See also test_memory_limit_load.py."""
import collections
import http.server
import struct
import subprocess
import threading
import time
import unittest

import pytest

from tests.support.cgroup_fixture import TIERING, LimitedBroker, NoCgroup
from tests.support.cluster import Broker, wait_for
from tests.support.kafka_client import Conn, text
from tests.support.record_batch_builder import batch, batch_of

MIB = 1 << 20
BUDGET = 'client.memory.max.bytes'
TOPIC, BROKER, INVALID_REQUEST, INVALID_RECORD = 2, 4, 42, 87


def alter(conn, kind, names, key, value, is_incremental=True):
    """Returns the error code and the message of the first resource."""
    config = struct.pack('>i', 1) + text(key) + b'\0' * is_incremental + text(str(value))
    body = struct.pack('>i', len(names)) + b''.join(bytes([kind]) + text(name) + config for name in names) + b'\0'
    response = conn.request(44 if is_incremental else 33, 0, body)
    return response.take('iih')[2], response.text()


class SlowStore(http.server.BaseHTTPRequestHandler):
    """Accepts S3 uploads slowly enough that they overlap, and keeps only the sizes of the objects."""
    sizes = collections.Counter()

    def log_message(self, *_):
        pass

    def respond(self, status, body='', content_range=None):
        self.send_response(status)
        self.send_header('Content-Length', len(body))
        self.send_header('ETag', '"1"')
        if content_range:
            self.send_header('Content-Range', content_range)
        self.end_headers()
        self.wfile.write(body.encode())

    def do_PUT(self):
        size = int(self.headers['Content-Length'])
        time.sleep(0.4 if size > MIB else 0)
        self.sizes[self.path.split('?')[0]] += len(self.rfile.read(size))
        self.respond(200)

    def do_POST(self):
        self.rfile.read(int(self.headers.get('Content-Length', 0)))
        root = 'CompleteMultipartUploadResult' if 'uploadId' in self.path else 'InitiateMultipartUploadResult'
        self.respond(200, f'<{root}><UploadId>1</UploadId><ETag>1</ETag></{root}>')

    def do_GET(self):
        if '?' in self.path:
            self.respond(200, '<ListMultipartUploadsResult/>' if 'uploads' in self.path else '<ListBucketResult/>')
        elif self.path not in self.sizes:
            self.respond(404, '<Error><Code>NoSuchKey</Code></Error>')
        elif self.headers['Range'] == 'bytes=0-0':
            self.respond(206, '0', 'bytes 0-0/%d' % self.sizes[self.path])
        else:
            self.respond(403, '<Error><Code>AccessDenied</Code></Error>')


class MemoryPlan(unittest.TestCase):
    def broker(self, limit_mib, *settings):
        broker = Broker('node.memory.max.bytes=%d' % (limit_mib * MIB), *settings)
        self.addCleanup(broker.close)
        return broker

    def test_check_config_prints_the_plan(self):
        arguments = self.broker(128, 'log.cleaner.dedupe.buffer.size=134217728').arguments()
        done = subprocess.run(arguments + ['--check-config'], capture_output=True, text=True, check=True)
        self.assertIn('64.0 MiB  clients (%s=%d)' % (BUDGET, 64 * MIB), done.stdout)
        self.assertAlmostEqual(sum(float(line.split()[0]) for line in done.stdout.splitlines()[2:]), 128, delta=1)
        self.assertIn('log.cleaner.dedupe.buffer.size is lowered', done.stderr)

    def test_a_node_that_cannot_fit_does_not_start(self):
        done = subprocess.run(self.broker(128, 'log.batch.cache.bytes=%d' % (200 * MIB)).arguments(), capture_output=True, text=True, timeout=60)
        self.assertEqual(done.returncode, 2)
        self.assertIn('allows 128 MiB: raise that limit, or lower log.batch.cache.bytes (200 MiB)', done.stderr)

    def test_dynamic_changes(self):
        broker = self.broker(1024).start()
        with Conn(broker.address) as conn:
            for name in '', '1':
                for is_incremental in True, False:
                    error, message = alter(conn, BROKER, [name], BUDGET, 1024 * MIB, is_incremental)
                    self.assertEqual(error, INVALID_REQUEST)
                    self.assertIn('lower %s (1024 MiB)' % BUDGET, message)
            self.assertEqual(alter(conn, BROKER, [''], BUDGET, 600 * MIB)[0], 0)
        broker.stop()

        # With less memory, the stored value prevents neither the start nor its correction.
        broker.settings.append('node.memory.max.bytes=%d' % (128 * MIB))
        broker.start().wait_log(BUDGET + ' is lowered')
        with Conn(broker.address) as conn:
            self.assertEqual(alter(conn, BROKER, [''], BUDGET, 700 * MIB)[0], INVALID_REQUEST)
            self.assertEqual(alter(conn, BROKER, [''], BUDGET, 500 * MIB)[0], 0)
            conn.sock.sendall(struct.pack('>i', 33 * MIB))
            conn.sock.settimeout(20)
            self.assertRaises(ConnectionError, conn.receive, 1)

    def test_a_small_node_limits_decompression(self):
        small, large = (batch_of([bytes(MIB)] * count, is_gzip=True) for count in (7, 9))
        for limit_mib, error in (64, INVALID_RECORD), (1024, 0):
            with Conn(self.broker(limit_mib).start().address) as conn:
                self.assertEqual(conn.create_topic('zeros', 1, 1), 0)
                wait_for('an append', lambda: conn.produce('zeros', {0: small})[0][0] == 0)
                self.assertEqual(conn.produce('zeros', {0: large})[0][0], error)

    @pytest.mark.root
    @pytest.mark.unsanitized
    @pytest.mark.slow
    def test_ten_topics_are_tiered_within_64_mib(self):
        store = self.enterContext(http.server.ThreadingHTTPServer(('127.0.0.1', 0), SlowStore))
        threading.Thread(target=store.serve_forever, daemon=True).start()
        self.addCleanup(store.shutdown)
        try:
            broker = LimitedBroker(64 * MIB, *TIERING, *('rsm.config.storage.' + setting for setting in (
                's3.endpoint.url=http://127.0.0.1:%d' % store.server_port, 's3.bucket.name=bucket', 'aws.access.key.id=id',
                'aws.secret.access.key=secret')))
        except NoCgroup as error:
            self.skipTest(str(error))
        self.addCleanup(broker.close)
        topics, records = ['topic-%d' % i for i in range(10)], batch(1, 600000)
        with Conn(broker.start().address) as conn:
            for topic in topics:
                self.assertEqual(conn.create_topic(topic, 1, 1, [('segment.bytes', str(9 * MIB))]), 0)
                wait_for('a second segment', lambda: conn.produce(topic, {0: records})[0][1] >= 15)
            self.assertEqual(alter(conn, TOPIC, topics, 'remote.storage.enable', 'true')[0], 0)
        wait_for('ten copies', lambda: broker.process.poll() is not None or
                 sum(key.endswith('.rsm-manifest') for key in list(SlowStore.sizes)) >= 10, 120)
        self.assertEqual(broker.stop(), 0)
