"""TLS and authentication of the metrics endpoint. test_prometheus.py scrapes such an endpoint with Prometheus."""
import base64
import select
import shutil
import signal
import socket
import subprocess
import unittest

import pytest

from tests.support.certificates import Authority
from tests.support.cluster import Broker, read, wait_for
from tests.support.kafka_client import Conn
from tests.support.metrics_fixture import Endpoint, commit, users_setting

pytestmark = [pytest.mark.slow, pytest.mark.needs('curl')]
FAILURES = 'kafka_server_socket_server_metrics_failed_authentication_total{listener="METRICS",networkProcessor="0"}'


class MetricsSecurity(unittest.TestCase):
    def start(self, protocol, *settings):
        self.authority = Authority()
        self.identity = self.authority.issue()
        self.endpoint = Endpoint()
        self.scheme = 'https' if protocol.endswith('SSL') else 'http'
        tls = self.authority.settings(self.identity) if self.scheme == 'https' else []
        self.broker = Broker(self.endpoint.setting, 'metrics.security.protocol=' + protocol, *tls, *settings).start()
        self.addCleanup(self.broker.close)
        wait_for('readiness without credentials', lambda: self.curl('/readyz')[0] == 200)

    def curl(self, path, *args, scheme=None):
        """Returns (status, body). The status is 0 without a complete response."""
        done = subprocess.run(['curl', '-q', '-s', '--noproxy', '*', '-m', '60', '-w', '%{http_code}', '--cacert', self.authority.certificate,
                               *args, '%s://%s%s' % (scheme or self.scheme, self.endpoint.address, path)], capture_output=True, text=True)
        return 0 if done.returncode else int(done.stdout[-3:]), done.stdout[:-3]

    def connect(self):
        sock = self.enterContext(socket.socket())
        sock.settimeout(60)
        sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 4096)
        sock.connect(('127.0.0.1', self.endpoint.port))
        return sock

    def test_passwords(self):
        self.start('SASL_SSL', users_setting(prometheus='first:sécret', nobody=''))
        encode = lambda value: 'Authorization: Basic ' + base64.b64encode(value).decode()
        refused = [(), ('-u', 'prometheus:first'), ('-u', 'prometheus:first:sécret!'), ('-u', 'misplaced-secret:first:sécret'),
                   ('-u', 'nobody:'), ('-H', 'Authorization: Bearer token-secret'), ('-H', 'Authorization: Basic !!!!'),
                   ('-H', encode(b'prometheus')), ('-H', encode('prometheus:first:sécret\0x'.encode())), ('-H', encode(b'a:' * 5000))]
        self.assertEqual([self.curl('/metrics', *args) for args in refused], [(401, 'a valid user name and password are required\n')] * len(refused))
        self.assertIn('\n%s %d\n' % (FAILURES, len(refused)), self.curl('/metrics', '-u', 'prometheus:first:sécret')[1])
        self.assertEqual(self.curl('/metrics', '--anyauth', '-u', 'prometheus:first:sécret')[0], 200)
        self.assertEqual(self.curl('/healthz'), (200, 'ok\n'))
        self.assertEqual(self.curl('/healthz', scheme='http')[0], 0)

        with Conn(self.broker.address) as conn:
            self.assertEqual(conn.set_broker_config('1', *users_setting(prometheus='second-secret').split('=', 1)), 0)
        wait_for('the new password', lambda: self.curl('/metrics', '-u', 'prometheus:second-secret')[0] == 200)
        self.assertEqual(self.curl('/metrics', '-u', 'prometheus:first:sécret')[0], 401)
        self.broker.wait_log('metrics: refused a client at 127.0.0.1: ')
        self.assertEqual(self.broker.stop(), 0)
        self.assertNotRegex(self.broker.log(), 'sécret|-secret')

    def test_passwords_without_tls(self):
        self.start('SASL_PLAINTEXT', users_setting(a='b'))
        self.assertEqual([self.curl('/metrics', '-u', user)[0] for user in ('a:b', 'a:c')], [200, 401])

    def test_client_certificates_and_reload(self):
        self.start('SSL', 'ssl.client.auth=required', 'listener.name.metrics.ssl.enabled.protocols=TLSv1.3')
        trusted = ('--cert', self.authority.issue('/CN=prometheus').keystore)
        self.assertEqual(self.curl('/metrics'), (403, 'a client certificate is required\n'))
        for identity in Authority().issue(), self.authority.issue(days=-1):
            self.assertEqual(self.curl('/metrics', '--cert', identity.keystore)[0], 0)
        self.assertEqual(self.curl('/metrics', '--tls-max', '1.2', *trusted)[0], 0)
        body = self.curl('/metrics', *trusted)[1]
        self.assertIn('\n%s 4\n' % FAILURES, body)
        self.assertIn('barnabas_certificate_expiry_timestamp_seconds{listener="METRICS"}', body)

        def served():
            with self.authority.context().wrap_socket(self.connect(), server_hostname='localhost') as sock:
                return base64.b64encode(sock.getpeercert(True)).decode()
        renewed = self.authority.issue(days=700)
        with open(self.identity.keystore, 'w') as file:
            file.write('damaged')
        self.broker.process.send_signal(signal.SIGHUP)
        self.broker.wait_log('listener METRICS: keeping the previous TLS certificates')
        self.assertIn(served(), read(self.identity.certificate).replace('\n', ''))
        shutil.copy(renewed.keystore, self.identity.keystore)
        self.broker.process.send_signal(signal.SIGHUP)
        wait_for('the new certificate', lambda: served() in read(renewed.certificate).replace('\n', ''))
        self.assertEqual(self.broker.stop(), 0)

    def test_slow_and_silent_clients(self):
        self.start('SSL', 'offsets.topic.num.partitions=1')
        conn = self.enterContext(Conn(self.broker.address))
        self.assertEqual(conn.create_topic('t', 100, 1), 0)
        # The long group ids make the response larger than the sockets' buffers.
        for group in range(100):
            wait_for('the commit', lambda: commit(conn, str(group).rjust(250, 'g'), 't', dict.fromkeys(range(100), 0)))
        reader = self.enterContext(self.authority.context().wrap_socket(self.connect(), server_hostname='localhost'))
        reader.sendall(b'GET /metrics HTTP/1.0\r\n\r\n')
        self.assertIn(b' 200 ', reader.recv(100))
        silent = [self.connect() for _ in range(200)]
        self.assertEqual(self.curl('/healthz')[0], 200)
        wait_for('the oldest silent clients to be disconnected', lambda: len(select.select(silent, [], [], 0)[0]) >= 200 - 24)
        self.assertEqual(reader.makefile('rb').read().count(b'\nkafka_consumergroup_current_offset{'), 100 * 100)
        wait_for('the rest to time out', lambda: len(select.select(silent, [], [], 0)[0]) == 200)
        self.connect()
        self.assertEqual(self.broker.stop(), 0)

    def test_mistakes(self):
        for message, *settings in (
                ('listener METRICS: TLS needs a certificate', 'metrics.security.protocol=SSL'),
                ('has no users: set listener.name.metrics.plain.sasl.jaas.config', 'metrics.security.protocol=SASL_PLAINTEXT'),
                ('has no users', 'metrics.security.protocol=SASL_PLAINTEXT', users_setting()),
                ('would not ask for the passwords', users_setting(a='b')),
                ('would not ask for the certificate', 'listener.name.metrics.ssl.client.auth=required'),
                ('has no users', 'metrics.security.protocol=SASL_PLAINTEXT', users_setting(a='b').replace('plain.PlainLogin', 'scram.ScramLogin')),
                ('only PLAIN users', 'metrics.security.protocol=SASL_PLAINTEXT', users_setting(a='b'), 'listener.name.metrics.sasl.enabled.mechanisms=SCRAM-SHA-256'),
                ('rename that listener', 'metrics.security.protocol=SSL', 'listeners=METRICS://127.0.0.1:0', 'inter.broker.listener.name=METRICS',
                 'listener.security.protocol.map=METRICS:PLAINTEXT')):
            broker = Broker(Endpoint().setting, *settings).start(wait=False)
            self.addCleanup(broker.close)
            self.assertEqual(broker.process.wait(60), 2)
            self.assertIn(message, broker.log())
