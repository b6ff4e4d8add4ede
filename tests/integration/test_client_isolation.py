"""What one client can occupy or learn at the expense of the others: memory, connections, the log and secrets."""
import contextlib
import json
import os
import re
import socket
import subprocess
import unittest
from struct import pack

import pytest

from tests.support import certificates, record_batch_builder
from tests.support.cluster import Broker, Cluster, read, wait_for
from tests.support.kafka_client import Conn, text
from tests.support.programs import BARNABASD
from tests.support.sasl_clients import PLAIN_MODULE, SCRAM_MODULE, SaslConn, scram_final
from tests.support.secure_cluster_fixture import AUTHORIZER

pytestmark = [pytest.mark.network_threads(2), pytest.mark.needs('openssl')]
PREFIX = 'listener.name.plaintext.'
# Every secret in this file ends with -secret.
USERS = PLAIN_MODULE + ' username="admin" password="admin-secret" user_admin="admin-secret" user_guest="guest-secret";'
SECURED = ('listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT', 'inter.broker.listener.name=PLAINTEXT', 'sasl.enabled.mechanisms=PLAIN',
           'sasl.mechanism.inter.broker.protocol=PLAIN', PREFIX + 'plain.sasl.jaas.config=' + USERS, AUTHORIZER, 'super.users=User:admin')
SMALL_BUDGET = 'queued.max.request.bytes=1600000'  # A principal gets 375,000 bytes for Produce requests, and 16 MiB for backlogs.


def send(conn, key, version, body):
    conn.sock.sendall(pack('>ihhih', 10 + len(body), key, version, 1, -1) + body)


def fetch_body(topic, partitions, wait_ms=0, epoch=-1):
    """Returns a Fetch request of version 7, which asks for a session if `epoch` is 0."""
    return (pack('>iiiibiii', -1, wait_ms, 1, 1000, 0, 0, epoch, 1) + text(topic) + pack('>i', partitions) +
            b''.join(pack('>iqqi', i, 0, 0, 1000) for i in range(partitions)) + pack('>i', 0))


class ClientIsolation(unittest.TestCase):
    def log_in(self, broker, user, tls=None):
        conn = self.enterContext(SaslConn(broker.address, 'PLAIN', tls=tls))
        conn.authenticate(('\0%s\0%s-secret' % (user, user)).encode())
        return conn

    def produce(self, conn):
        batch = record_batch_builder.batch(1, 400000)
        wait_for('an append', lambda: conn.produce('t', {1: batch})[1][0] == 0)

    def start_with_topic(self):
        broker = Broker(SMALL_BUDGET).start()
        conn = self.enterContext(Conn(broker.address))
        self.assertEqual(conn.create_topics(['t', 'idle'], 2, 1), {'t': 0, 'idle': 0})
        wait_for('a leader', lambda: all(conn.request(1, 7, fetch_body('idle', 2)).data[at:at + 2] == b'\0\0' for at in (32, 70)))
        return broker, conn

    def test_requests_behind_a_long_poll_do_not_block_producers(self):
        broker, conn = self.start_with_topic()
        with Conn(broker.address) as waiting:
            batch = record_batch_builder.batch(1, 400000)
            self.produce(conn)
            send(waiting, 1, 7, fetch_body('idle', 1, wait_ms=600000))
            send(waiting, 0, 3, pack('>hhii', -1, 1, 1000, 1) + text('t') + pack('>iii', 1, 1, len(batch)) + batch)
            for _ in range(3):
                self.produce(conn)
            self.assertEqual(broker.stop(), 0, broker.log())

    @pytest.mark.slow
    def test_the_largest_backlogs_are_disconnected(self):
        names = pack('>i', 30) + b''.join(text('%30000d' % i) for i in range(30)) + b'\0'  # The response repeats them.
        for count, *request in ((1, 1, 7, fetch_body('idle', 19000, wait_ms=600000)), (14, 3, 4, names)):
            broker, conn = self.start_with_topic()
            for _ in range(5):
                slow = self.enterContext(Conn(broker.address))
                slow.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 65536)
                with contextlib.suppress(ConnectionError):
                    for _ in range(count):
                        send(slow, *request)
            broker.wait_log('unread responses of User:ANONYMOUS')
            self.produce(conn)
            self.assertEqual(broker.stop(), 0, broker.log())

    def test_an_announced_request_does_not_use_the_memory_of_producers(self):
        broker = Broker(*SECURED, SMALL_BUDGET).start()
        self.log_in(broker, 'guest').sock.sendall(pack('>ih', 690000, 0))
        admin = self.log_in(broker, 'admin')
        self.assertEqual(admin.create_topic('t', 2, 1), 0)
        batch = record_batch_builder.batch(1, 300000)
        wait_for('an append', lambda: admin.produce('t', {1: batch})[1][0] == 0)
        self.assertNotIn('bytes of memory', broker.log())

    def test_entries_and_fetch_sessions_are_limited(self):
        broker = Broker().start()
        with Conn(broker.address) as conn:
            self.assertNotEqual(conn.request(1, 7, fetch_body('x' * 249, 1, epoch=0)).take('ihi')[2], 0)
            self.assertEqual(conn.request(1, 7, fetch_body('x' * 256, 1, epoch=0)).take('ihi')[2], 0)
        for name, count in (('t', 1 << 20), ('t' * 768, 1 << 18)):
            with self.assertRaises(ConnectionError), Conn(broker.address) as conn:
                conn.request(9, 2, text('g') + pack('>i', 1) + text(name) + pack('>i', count) + bytes(4 * count))
        self.assertEqual(broker.stop(), 0, broker.log())
        self.assertEqual(broker.log().count('too many entries'), 2)

    def test_reauthentication_has_the_small_frame_limit(self):
        broker = Broker(*SECURED, 'connections.max.reauth.ms=600000', 'sasl.server.max.receive.size=1000').start()
        conn = self.log_in(broker, 'guest')
        self.assertEqual(conn.request(17, 1, text('PLAIN')).take('h'), 0)
        self.assertRaises(ConnectionError, conn.authenticate, b'x' * 1000)

    def test_messages_about_oversized_frames_are_limited(self):
        broker = Broker(*SECURED).start()

        def send_size():
            with self.assertRaises(ConnectionError), Conn(broker.address) as conn:
                conn.sock.sendall(pack('>i', 1 << 20))
                conn.receive(1)
            return 'too many rejected requests' in broker.log()
        wait_for('the limit', send_size)
        self.assertIn('too many rejected requests', [line for line in broker.log().splitlines() if 'too many' in line or 'closed' in line][-1])

    def test_a_request_must_fit_into_its_envelope(self):
        cluster = Cluster(2, 'socket.request.max.bytes=10000').start()
        self.addCleanup(cluster.close)
        leader = json.loads(read(cluster.broker(1).data + '/__cluster_metadata-0/quorum-state'))['leaderId']
        with Conn(cluster.broker(3 - leader).address) as conn:
            self.assertEqual(conn.delete_topic('x' * 9800), 42)
            self.assertEqual(conn.create_topic('t', 1, 1), 0)

    def test_patterns_are_not_matched_against_hidden_transactions(self):
        broker = Broker(*SECURED, *('transaction.state.log.%s=1' % key for key in ('num.partitions', 'replication.factor', 'min.isr'))).start()
        admin, too_long = self.log_in(broker, 'admin'), text('x' * 513)
        admin.request(10, 1, too_long + b'\1')
        wait_for('a producer id', lambda: admin.request(22, 0, too_long + pack('>i', 60000)).take('ih')[1] == 0)
        listing = b'\0\1\1' + pack('>q', -1) + b'\3.*\0'
        self.assertEqual(admin.request(66, 2, listing).take('bih')[2], 128)
        self.assertEqual(self.log_in(broker, 'guest').request(66, 2, listing).take('bihbb')[2:], (0, 1, 1))

    def test_secrets_are_never_logged_or_described(self):
        ca = certificates.Authority()
        node = ca.issue()
        broker = Broker(*SECURED, 'listener.security.protocol.map=PLAINTEXT:SASL_SSL', 'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256', *ca.settings(),
                        'ssl.keystore.location=' + node.pkcs12(), 'ssl.keystore.password=store-secret', PREFIX + 'ssl.key.password=key-secret',
                        PREFIX + 'scram-sha-256.sasl.jaas.config=' + SCRAM_MODULE + ';')
        broker.format('--add-scram=SCRAM-SHA-256=[name=bob,password=scram-secret]')
        broker.options = ['--verbose']
        admin, responses = self.log_in(broker.start(), 'admin', ca.context()), b''
        self.assertRaises(PermissionError, self.log_in, broker, 'stranger', ca.context())
        with SaslConn(broker.address, 'SCRAM-SHA-256', tls=ca.context()) as conn:
            conn.authenticate(scram_final(b'n=bob,r=abc', conn.authenticate(b'n,,n=bob,r=abc'), 'scram-secret')[0])
        for key, value, is_valid in (('ssl.keystore.password', 'wrong-secret', False), ('ssl.keystore.pasword', 'typo-secret', False),
                                     ('ssl.keystore.key', 'pem-secret', False), ('plain.sasl.jaas.config', 'user_a="jaas-secret"', False),
                                     ('ssl.keystore.password', 'store-secret', True), ('plain.sasl.jaas.config', USERS, True)):
            entry = text('1') + pack('>i', 1) + text(PREFIX + key)
            for api, operation in ((33, b''), (44, b'\0')):
                response = admin.request(api, 0, pack('>ib', 1, 4) + entry + operation + text(value) + b'\0')
                self.assertEqual(response.take('iih')[2] == 0, is_valid, response.data)
                responses += response.data
        broker.wait_log('sasl.jaas.config set dynamically to (hidden)')
        responses += admin.request(32, 1, pack('>ib', 1, 4) + text('1') + pack('>i?', -1, True)).data
        self.assertIn(text(PREFIX + 'ssl.key.password'), responses)
        # An unauthorized client does not learn whether a file exists.
        self.assertEqual(self.log_in(broker, 'guest', ca.context()).set_broker_config('1', PREFIX + 'ssl.keystore.location', '/missing'), 31)
        self.assertEqual(broker.stop(), 0, broker.log())
        checked = subprocess.run(broker.arguments() + ['--check-config'], capture_output=True, text=True, check=True)
        self.assertEqual(re.findall(r'\w+-secret', responses.decode('latin-1') + broker.log() + broker.out() + checked.stdout + checked.stderr), [])
        self.assertEqual(subprocess.run(['grep', '-rE', '(scram|wrong|typo|key)-secret', broker.data]).returncode, 1)

    def test_disabled_consumer_protocol_is_logged_once(self):
        broker = Broker('group.coordinator.rebalance.protocols=classic').start()
        heartbeat = b'\0\2g\2m' + pack('>ibbi', 1, 0, 0, -1) + bytes(5)
        with Conn(broker.address) as conn:
            for _ in range(3):
                self.assertEqual(conn.request(68, 1, heartbeat).take('bih')[2], 35)  # UNSUPPORTED_VERSION
        self.assertEqual(broker.stop(), 0)
        self.assertEqual(len(re.findall('WARN group g: rejected a consumer.*group.coordinator.rebalance.protocols', broker.log())), 1)

    def test_configuration_errors_do_not_quote_secrets(self):
        path = os.path.join(Broker().root, 'broker.ini')
        for content, arguments, message in (('log.dirs=/data\n  ssl.key.password=a-secret', [], 'is indented'),
                                            ('ssl.key.password a-secret=', [], "expected '='"),
                                            ('', ['--set', 'ssl.key.password:a-secret'], 'expected KEY=VALUE'),
                                            ('', ['--scram=[password=a-secret]'], 'unknown argument'),
                                            (AUTHORIZER + '\nsuper.users=admin', [], 'write User:NAME')):
            with open(path, 'w') as file:
                file.write(content)
            done = subprocess.run([BARNABASD, '--config', path, '--check-config'] + arguments, capture_output=True, text=True)
            self.assertIn(message, done.stderr)
            self.assertNotIn('-secret', done.stderr)
