"""Tests idempotence with a proxy that drops every fifth Produce response and closes the connection. Across
retries, leader changes and restarts, each record must be stored once, in order, at its acknowledged offset.

COUNT sets the number of records per producer (default 12000).
"""
import os
import re
import signal
import socket
import struct
import subprocess
import threading
import unittest

import pytest

from tests.support import client_history
from tests.support.cluster import Cluster, LineCounter, free_ports, read
from tests.support.kafka_client import Conn
from tests.support.programs import CLIENT_HISTORY_PRODUCER
from tests.support.variants import Variant

pytestmark = pytest.mark.needs('kcat')
COUNT = 12000
PER_SECOND = 1500
PARTITIONS = 3
DROP_INTERVAL = 5
PRODUCE = 0


class Proxy(threading.Thread):
    """A TCP proxy for one broker that recognizes Produce responses by correlation id."""

    def __init__(self, port):
        super().__init__(daemon=True)
        self.port = port
        self.listener = socket.create_server(('127.0.0.1', 0))
        self.address = '127.0.0.1:%d' % self.listener.getsockname()[1]
        self.responses = 0
        self.dropped = 0
        self.start()

    def run(self):
        while True:
            threading.Thread(target=self.serve, args=(self.listener.accept()[0],), daemon=True).start()

    def serve(self, client):
        with client:
            try:
                broker = socket.create_connection(('127.0.0.1', self.port))
            except OSError:
                return
            produces = set()
            with broker:
                back = threading.Thread(target=self.forward, args=(broker, client, lambda frame: self.on_response(frame, produces)),
                                        daemon=True)
                back.start()
                self.forward(client, broker, lambda frame: self.on_request(frame, produces))
                back.join()

    @staticmethod
    def forward(start, end, passes):
        """Forwards frames until either side disconnects or `passes` rejects a frame."""
        with start.makefile('rb') as file:
            try:
                while True:
                    head = file.read(4)
                    frame = file.read(struct.unpack('>i', head)[0]) if len(head) == 4 else b''
                    if not frame or not passes(frame):
                        break
                    end.sendall(head + frame)
            except OSError:
                pass
        for sock in (start, end):
            try:
                sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass

    @staticmethod
    def on_request(frame, produces):
        key, _, correlation = struct.unpack_from('>hhi', frame)
        if key == PRODUCE:
            produces.add(correlation)
        return True

    def on_response(self, frame, produces):
        if struct.unpack_from('>i', frame)[0] not in produces:
            return True
        self.responses += 1
        self.dropped += self.responses % DROP_INTERVAL == 0
        return self.responses % DROP_INTERVAL != 0


class DroppedResponses(unittest.TestCase):
    def setUp(self):
        self.servers = Cluster(3, 'min.insync.replicas=2', 'inter.broker.listener.name=PLAINTEXT',
                               'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,PROXIED:PLAINTEXT')
        self.addCleanup(self.servers.close)
        self.proxies = []
        for broker, port in zip(self.servers.brokers, free_ports(3)):
            self.proxies.append(Proxy(port))
            own = 'PLAINTEXT://' + broker.address
            broker.settings += ['listeners=%s,CONTROLLER://%s,PROXIED://127.0.0.1:%d' % (own, broker.controller_address, port),
                                'advertised.listeners=%s,PROXIED://%s' % (own, self.proxies[-1].address)]
        self.servers.start()
        with Conn(self.servers.brokers[0].address) as conn:
            self.assertEqual(conn.create_topic('h', PARTITIONS, 3), 0)
        self.servers.wait_in_sync('h', PARTITIONS)
        self.writers = {name: self.write(name) for name in 'ab'}
        self.acked = {name: LineCounter(os.path.join(self.servers.root, name), b'ok ') for name in self.writers}

    def write(self, name):
        path = os.path.join(self.servers.root, name)
        with open(path, 'w') as out, open(path + '.stderr', 'w') as stderr:
            process = subprocess.Popen([CLIENT_HISTORY_PRODUCER, ','.join(proxy.address for proxy in self.proxies), 'h', str(PARTITIONS),
                                        str(PER_SECOND), name, 'enable.idempotence=true', 'reconnect.backoff.max.ms=100'],
                                       stdout=out, stderr=stderr)
        self.addCleanup(process.wait)
        self.addCleanup(process.kill)
        return process

    def lines(self, name):
        return read(os.path.join(self.servers.root, name)).split('\n')[:-1]

    def wait_acked(self, count):
        def all_acked():
            for name, process in self.writers.items():
                self.assertIsNone(process.poll(), read(os.path.join(self.servers.root, name + '.stderr'))[-3000:])
            return all(acked() >= count for acked in self.acked.values())
        self.servers.until('%d records acknowledged' % count, all_acked, 60 + count // 100)

    def restart(self, *brokers):
        for broker in brokers:
            broker.start(wait=False)
        for broker in brokers:
            broker.wait_ready()
        self.servers.wait_in_sync('h', PARTITIONS)
        with Conn(self.servers.brokers[0].address) as conn:
            conn.elect_preferred()

    @pytest.mark.slow
    def test_each_record_is_stored_once(self):
        """librdkafka before 2.3.0 (its issue 4438) fails if, after a disconnection, one retried batch is refused and the next is
        out of order. That needs the ISR to grow between the two, which is rare, so such a run is repeated once.
        """
        try:
            self.restart_under_traffic()
        except AssertionError as error:
            if not re.search('rewound sequence number.*last error NOT_ENOUGH_REPLICAS', str(error)):
                raise
            self.doCleanups()
            self.setUp()
            self.restart_under_traffic()

    def restart_under_traffic(self):
        first, second, third = self.servers.brokers
        steps = ((first.kill9,), (second.stop,), (third.kill9,), tuple(broker.stop for broker in self.servers.brokers))
        for i, step in enumerate(steps):
            self.wait_acked(COUNT * (i + 1) // (len(steps) + 1))
            for end in step:
                end()
            self.restart(*(end.__self__ for end in step))
        self.wait_acked(COUNT)
        for process in self.writers.values():
            process.send_signal(signal.SIGTERM)
        for process in self.writers.values():
            self.assertEqual(process.wait(90), 0)
        final = client_history.parse_reads(self.servers.kcat('-C', '-e', '-q', '-t', 'h', '-o', 'beginning', '-f', '%p %o %s\n')
                                    .decode().split('\n')[:-1])
        writers = [client_history.Writer(name, self.lines(name)) for name in self.writers]
        found = client_history.verify(writers, {}, final)
        self.assertEqual(found, {}, '\n' + client_history.explain(found) + '\n' + self.servers.logs())
        for writer in writers:
            self.assertEqual(len(writer.acked), len(writer.sent), writer.failed | writer.unknown)
        dropped = sum(proxy.dropped for proxy in self.proxies)
        print('%d records, %d of %d responses dropped' % (len(final), dropped, sum(proxy.responses for proxy in self.proxies)), flush=True)
        self.assertGreater(dropped, 20)


long = Variant('long', 'restarts', COUNT=50000)
