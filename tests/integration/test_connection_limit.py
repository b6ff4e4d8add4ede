"""Produce requests must succeed while more idle clients connect than the file descriptor limit allows."""
import socket
import time
import unittest

import pytest

from tests.integration.test_fd_limit import BATCH_BYTES, produce
from tests.support import kafka_client, record_batch_builder
from tests.support.cluster import Broker

pytestmark = [pytest.mark.network_threads(2), pytest.mark.needs('prlimit')]
FILES = 64
PARTITIONS = 10


class ConnectionLimit(unittest.TestCase):
    def setUp(self):
        self.broker = Broker('log.cleaner.enable=false')
        self.broker.wrapper = ['prlimit', '--nofile=%d:%d' % (FILES, FILES)]
        self.broker.start()

    def tearDown(self):
        self.broker.close()

    def test_idle_connections(self):
        batch = record_batch_builder.batch(1, BATCH_BYTES)
        with kafka_client.Conn(self.broker.address) as conn:
            self.assertEqual(conn.create_topic('t', PARTITIONS, 1), 0)
            self.assertEqual(set(produce(conn, range(2), batch)), {0})
            idle = [socket.create_connection(conn.sock.getpeername()) for _ in range(2 * FILES)]
            until = time.monotonic() + 60
            while 'New connections wait' not in self.broker.log():
                self.assertLess(time.monotonic(), until)
                time.sleep(0.01)
            for _ in range(5):  # These writes need descriptors for new partition directories and segments.
                self.assertEqual(set(produce(conn, range(PARTITIONS), batch)), {0})
            for idle_socket in idle:
                idle_socket.close()
        with kafka_client.Conn(self.broker.address) as conn:  # With the idle clients gone, a new connection must work.
            self.assertEqual(set(produce(conn, range(PARTITIONS), batch)), {0})
        self.assertNotIn('offline', self.broker.log())
        self.broker.stop()
