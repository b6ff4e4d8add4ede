"""Connection limits, and the request memory budget under many idle and misbehaving clients."""
import contextlib
import json
import resource
import select
import socket
import struct
import unittest

import pytest

from tests.support import record_batch_builder
from tests.support.cluster import KAFKA_TIMEOUTS, Broker, Cluster, free_ports, read, wait_for
from tests.support.kafka_client import Conn

pytestmark = [pytest.mark.slow, pytest.mark.network_threads(2), pytest.mark.needs('prlimit')]
BUDGET_BYTES = 200_000_000
API_VERSIONS = struct.pack('>ihhih', 10, 18, 0, 1, -1)


def status_bytes(broker, field):
    return int(read('/proc/%d/status' % broker.process.pid).split(field + ':')[1].split()[0]) * 1024


class ResourceLimits(unittest.TestCase):
    def connect(self, address, source=None):
        sock = Conn(address, source=source).sock
        self.addCleanup(sock.close)
        return sock

    def is_served(self, address, source=None):
        """Opens a connection that stays open until the end of the test."""
        sock = self.connect(address, source)
        try:
            sock.sendall(API_VERSIONS)
            return bool(sock.recv(65536))
        except ConnectionError:
            return False

    def start_with_three_listeners(self, *settings, files=1024):
        """Returns the broker and the addresses of its inter-broker and controller listeners."""
        broker = Broker('listener.security.protocol.map=PLAINTEXT:PLAINTEXT,NODES:PLAINTEXT,CONTROLLER:PLAINTEXT',
                        'inter.broker.listener.name=NODES', *settings)
        broker.address, nodes, controller = ('127.0.0.1:%d' % port for port in free_ports(3))
        broker.settings.append('listeners=PLAINTEXT://%s,NODES://%s,CONTROLLER://%s' % (broker.address, nodes, controller))
        broker.wrapper = ['prlimit', '--nofile=%d' % files]
        return broker.start(), nodes, controller

    def test_max_connections(self):
        for key in ('max.connections', 'listener.name.plaintext.max.connections'):
            broker, nodes, controller = self.start_with_three_listeners(key + '=2')
            self.assertTrue(self.is_served(broker.address) and self.is_served(broker.address))
            waiting = self.connect(broker.address)
            waiting.sendall(API_VERSIONS)
            broker.wait_log('raise ' + key)
            self.assertTrue(self.is_served(nodes) and self.is_served(controller))
            self.assertEqual(select.select([waiting], [], [], 0.2)[0], [])
            with Conn(nodes) as admin:
                self.assertEqual(admin.set_broker_config('1', key, '10'), 0)
            self.assertTrue(waiting.recv(1))

    def test_limits_per_address(self):
        broker = Broker('max.connections.per.ip=1', 'max.connections.per.ip.overrides=127.0.0.2:2,127.0.0.3:0').start()
        for source, limit in (('127.0.0.1', 1), ('127.0.0.2', 2), ('127.0.0.3', 0)):
            self.assertEqual(sum(self.is_served(broker.address, source) for _ in range(3)), limit)
        self.assertEqual(broker.stop(), 0, broker.log())

    def test_a_host_name_has_a_limit(self):
        broker = Broker('max.connections.per.ip=0', 'max.connections.per.ip.overrides=localhost:2').start()
        self.assertFalse(self.is_served(broker.address, '127.0.0.2'))
        with Conn(broker.address) as admin:
            self.assertEqual([self.is_served(broker.address) for _ in range(2)], [True, False])
            self.assertEqual(admin.set_broker_config('1', 'max.connections.per.ip.overrides', 'localhost:3'), 0)
            broker.wait_log('set dynamically')
            self.assertEqual([self.is_served(broker.address) for _ in range(2)], [True, False])
        self.assertEqual(broker.stop(), 0, broker.log())

    def test_connections_over_the_rate_wait(self):
        """As in Kafka 4.3.1's ConnectionQuotas, a short wait closes none."""
        for key in 'max.connection.creation.rate', 'listener.name.plaintext.max.connection.creation.rate':
            broker = Broker(key + '=1').start()
            first, *others = (self.connect(broker.address) for _ in range(4))
            first.sendall(API_VERSIONS)
            self.assertTrue(first.recv(1))
            broker.wait_log('raise ' + key)
            self.assertEqual(select.select(others, [], [], 0.1)[0], [])
            self.assertEqual(broker.stop(), 0, broker.log())

    def test_clients_cannot_take_every_descriptor(self):
        broker, nodes, controller = self.start_with_three_listeners(files=512)
        while self.is_served(broker.address, '127.0.0.2'):
            pass
        self.assertTrue(self.is_served(broker.address, '127.0.0.3'))
        for i in range(100):
            self.connect(broker.address, '127.0.1.%d' % (i + 1))
        broker.wait_log('raise the open file limit')
        self.assertTrue(self.is_served(nodes) and self.is_served(controller))

    def test_idle_connections_and_unfinished_requests(self):
        files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if files < 20000:
            self.skipTest('needs a hard limit of 20,000 open files')
        resource.setrlimit(resource.RLIMIT_NOFILE, (files, files))
        cluster = Cluster(3, 'queued.max.request.bytes=%d' % BUDGET_BYTES, *KAFKA_TIMEOUTS).start()
        self.addCleanup(cluster.close)
        with Conn(cluster.broker(1).address) as conn:
            self.assertEqual(conn.create_topic('t', 3, 3), 0)
            partitions = wait_for('the topic', lambda: conn.partitions('t'))
        quorum_state = cluster.broker(1).data + '/__cluster_metadata-0/quorum-state'
        election = read(quorum_state)
        target = cluster.broker(json.loads(election)['leaderId'])
        partition = next(index for (_, index), (leader, _) in partitions.items() if leader == target.node_id)

        for i in range(10000):
            self.assertTrue(self.is_served(target.address, '127.0.1.%d' % (i % 100 + 1)))
        unsent = {}
        request = memoryview(struct.pack('>i', 50_000_000) + bytes(50_000_000 - 1))
        for _ in range(100):
            sock = self.connect(target.address)
            sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 262144)
            sock.setblocking(False)
            unsent[sock] = request

        def send_more():
            for sock in unsent:
                with contextlib.suppress(BlockingIOError, ConnectionError):
                    while unsent[sock]:
                        unsent[sock] = unsent[sock][sock.send(unsent[sock]):]
            return 'too slow while other requests' in target.log() and sum(not rest for rest in unsent.values()) >= 2
        wait_for('a stalled request is replaced by the next one', send_more)

        batch = record_batch_builder.batch(1, 500000)
        with Conn(target.address) as conn:
            self.assertEqual(conn.produce('t', {partition: batch}), {partition: (0, 0)})
            self.assertEqual(len(conn.fetch('t', partition, 0, len(batch))), len(batch))
            self.assertEqual(conn.partitions('t'), partitions)
        self.assertEqual(read(quorum_state), election)
        print('peak memory: %d MB' % (status_bytes(target, 'VmHWM') / 1e6))
        if status_bytes(target, 'VmSize') < 1 << 40:  # A sanitizer maps terabytes, and holds on to freed memory.
            self.assertLess(status_bytes(target, 'VmHWM'), BUDGET_BYTES + 100_000_000)
        self.assertLess(sum(not rest for rest in unsent.values()), 50)
