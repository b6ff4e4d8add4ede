"""Reads and writes a record that needs longer than --timeout on its link. test_client_conn.c has the exact deadlines."""
import os
import select
import subprocess
import tempfile
import time

import pytest

from tests.console import socks_proxy
from tests.console.records_fixture import RecordsTest
from tests.support.cluster import Cluster, free_ports, wait_for
from tests.support.record_batch_builder import batch_of

pytestmark = pytest.mark.slow
VALUE = os.urandom(300000).hex()


class SlowProxy(socks_proxy.Proxy):
    """Forwards 150 KB/s. With `trickles`, only the first 20 KB of a connection's responses get that rate."""
    trickles = False

    def forward(self, client, broker):
        received = 0
        while True:
            for sock in select.select([client, broker], [], [])[0]:
                try:
                    data = sock.recv(1 if self.trickles and received > 20000 else 7500)
                    (broker if sock is client else client).sendall(data)
                except OSError:
                    return
                if not data:
                    return
                received += len(data) if sock is broker else 0
                time.sleep(0.05 if len(data) == 1 else len(data) / 150000)


class SlowLink(RecordsTest):
    @classmethod
    def setUpClass(cls):
        folder = tempfile.TemporaryDirectory()
        cls.addClassCleanup(folder.cleanup)
        cls.pem, cls.tls_address = folder.name + '/node.pem', '127.0.0.1:%d' % free_ports(1)[0]
        subprocess.run(['openssl', 'req', '-x509', '-newkey', 'rsa:2048', '-nodes', '-subj', '/CN=node', '-addext', 'subjectAltName=IP:127.0.0.1',
                        '-keyout', cls.pem, '-out', cls.pem], check=True, capture_output=True)
        cls.servers = Cluster(1, 'offsets.topic.replication.factor=1', 'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,SSL:SSL,CONTROLLER:PLAINTEXT',
                              'ssl.keystore.type=PEM', 'ssl.keystore.location=' + cls.pem)
        node = cls.servers.brokers[0]
        node.settings[:] = [setting + ',SSL://' + cls.tls_address if setting.startswith('listeners=') else setting for setting in node.settings]
        cls.addClassCleanup(cls.servers.close)
        cls.servers.start()

    def setUp(self):
        super().setUp()
        self.proxy = SlowProxy({})
        self.addCleanup(self.proxy.close)
        self.slow = '--socks5', self.proxy.address, '--timeout', '2'
        self.create(partitions=2)

    def append(self):
        with self.leader().connect() as conn:
            wait_for('the append', lambda: conn.produce(self.topic, {0: batch_of([VALUE.encode()], keys=[b'k'])})[0][0] == 0)

    def test_produce(self):
        self.produce(*self.slow, data=VALUE.encode())
        self.assertEqual(self.values(), [VALUE])
        self.assertEqual(len(self.proxy.requests), 1, 'the request was repeated')

    def test_consume(self):
        self.append()
        self.assertEqual(self.values(*self.slow), [VALUE])

    def test_tls(self):
        with open(self.home + '/client.properties', 'w') as file:
            file.write(f'security.protocol=SSL\nssl.truststore.type=PEM\nssl.truststore.location={self.pem}\n')
        self.command[2:3] = [self.tls_address, '--command-config', file.name]
        self.produce(*self.slow, data=VALUE.encode())
        self.assertEqual(self.values(*self.slow), [VALUE])

    def test_group_skip(self):
        self.append()
        self.barnabas('group', 'reset', 'g', '0', self.topic + ':0')
        self.barnabas('group', 'skip', 'g', self.topic + '-0', '0', self.topic + '.dlq', '--confirm', 'g', *self.slow)
        self.topic += '.dlq'
        self.assertEqual(self.values(), [VALUE])

    def test_copy(self):
        self.append()
        source = self.topic
        self.topic += '-to'
        self.create()
        self.barnabas('topic', 'copy', source, self.topic, *self.slow)
        self.assertEqual(self.values(), [VALUE])

    def test_sample_of_keys(self):
        self.append()
        printed = self.produce(*self.slow, '--dry-run', '--key', 'k', 'v')
        self.assertIn('of 1 recent keys', printed + self.stderr)

    def test_trickle_fails(self):
        self.append()
        self.proxy.trickles = True
        self.assertEqual(self.values(*self.slow, status=1), [])
        self.assertIn('less than 4 KiB/s', self.stderr)
