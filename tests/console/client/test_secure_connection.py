"""Tests the console's TLS, SASL, SOCKS5 and address mapping, and their error messages, against an Apache Kafka
broker with one listener for each case.
"""
import itertools
import json
import os
import pty
import select
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.console.socks_proxy import Proxy
from tests.support.cluster import Broker, free_ports, view_command
from tests.support.programs import BARNABAS, GENERATE_TLS_FILES
from tests.support.software import KAFKA

pytestmark = [pytest.mark.interop, pytest.mark.needs('java')]
SECURITY = 'org.apache.kafka.common.security.'
PLAIN = SECURITY + 'plain.PlainLoginModule required'
SCRAM = SECURITY + 'scram.ScramLoginModule required'
# Maps each listener name to its security protocol. The listener FAR advertises an unresolvable host name, and the
# listener OLD has an expired certificate.
LISTENERS = {'PLAINTEXT': 'PLAINTEXT', 'CONTROLLER': 'PLAINTEXT', 'SCRAM': 'SASL_SSL', 'MUTUAL': 'SSL', 'OLD': 'SSL',
             'FAR': 'SASL_PLAINTEXT'}
USERS = ['SCRAM-SHA-256=[name=admin,password=open-sesame]', 'SCRAM-SHA-512=[name=admin,password=open-sesame]']


def settings_of(ports, files):
    addresses = {name: '%s:%d' % ('localhost' if name in ('SCRAM', 'MUTUAL', 'OLD') else '127.0.0.1', ports[name])
             for name in LISTENERS}
    advertised = dict(addresses, FAR='kafka-1.internal:%d' % ports['FAR'])
    return addresses, {
        'node.id': 1, 'process.roles': 'broker,controller',
        'listeners': ','.join('%s://%s' % pair for pair in addresses.items()),
        'advertised.listeners': ','.join('%s://%s' % pair for pair in advertised.items()),
        'listener.security.protocol.map': ','.join('%s:%s' % pair for pair in LISTENERS.items()),
        'controller.quorum.voters': '1@' + addresses['CONTROLLER'],
        'offsets.topic.replication.factor': 1,
        'ssl.keystore.type': 'PEM', 'ssl.keystore.location': files + '/broker.pem',
        'ssl.truststore.type': 'PEM', 'ssl.truststore.location': files + '/ca.pem',
        'listener.name.old.ssl.keystore.type': 'PEM', 'listener.name.old.ssl.keystore.location': files + '/old.pem',
        'listener.name.mutual.ssl.client.auth': 'required',
        'listener.name.scram.sasl.enabled.mechanisms': 'SCRAM-SHA-256,SCRAM-SHA-512',
        'listener.name.scram.scram-sha-256.sasl.jaas.config': SCRAM + ';',
        'listener.name.scram.scram-sha-512.sasl.jaas.config': SCRAM + ';',
        'listener.name.far.sasl.enabled.mechanisms': 'PLAIN',
        'listener.name.far.plain.sasl.jaas.config': PLAIN + ' user_admin="open sesame";',
    }


class SecureConnection(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        os.umask(0o077)  # The console warns about secret files that others can read.
        cls.broker = Broker(software=KAFKA)
        cls.broker.format_args = [word for user in USERS for word in ('--add-scram', user)]
        cls.files = os.path.join(cls.broker.root, 'tls')
        os.mkdir(cls.files)
        subprocess.run([GENERATE_TLS_FILES, cls.files], check=True, capture_output=True)
        ports = dict(zip(LISTENERS, free_ports(len(LISTENERS))))
        cls.addresses, settings = settings_of(ports, cls.files)
        cls.broker.settings = ['%s=%s' % pair for pair in settings.items()]
        cls.trust = 'ssl.truststore.location=%s/ca.pem' % cls.files
        cls.numbers = itertools.count()
        cls.broker.start()

    @classmethod
    def tearDownClass(cls):
        cls.broker.close()

    def properties(self, *lines):
        number = next(self.numbers)
        path = os.path.join(self.broker.root, 'client.%d.properties' % number)
        with open(path, 'w') as file:
            file.write('\n'.join(lines) + '\n')
        return path

    def scram(self, *lines, password='open-sesame', mechanism='SCRAM-SHA-512'):
        text = ' password="%s"' % password if password else ''
        return self.properties('security.protocol=SASL_SSL', self.trust, 'sasl.mechanism=' + mechanism,
                               'sasl.jaas.config=%s \\\n   username="admin"%s;' % (SCRAM, text), *lines)

    def far(self, password='open sesame'):
        return self.properties('security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN',
                               'sasl.jaas.config=%s username="admin" password="%s";' % (PLAIN, password))

    def run_once(self, listener, *args, view='brokers', seconds=30, **environment):
        """Prints a view and returns (exit code, stdout, stderr)."""
        done = subprocess.run([BARNABAS, '-b', self.addresses.get(listener, listener), *view_command(view), '--format', 'json',
                               '--timeout', str(seconds), *args], capture_output=True, text=True, timeout=90,
                              env=dict(os.environ, **environment))
        return done.returncode, done.stdout, done.stderr

    def assert_connects(self, listener, *args, **more):
        code, out, errors = self.run_once(listener, *args, **more)
        self.assertEqual((code, errors), (0, ''))
        self.assertEqual([row['broker'] for row in json.loads(out)], [1])

    def assert_rejected(self, text, listener, *more):
        """Expects a connection error. Retries with a longer timeout in case the machine is slow."""
        for seconds in 3, 30:
            code, _, errors = self.run_once(listener, *more, seconds=seconds)
            if text in errors:
                break
        self.assertEqual(code, 3)
        self.assertIn(text, errors)

    def run_parallel(self, check, cases):
        with ThreadPoolExecutor(4) as threads:
            for done in [threads.submit(check, *args) for args in cases]:
                done.result()

    def test_connects(self):
        mutual = 'security.protocol=SSL', self.trust
        self.run_parallel(self.assert_connects, [
            ('SCRAM', '--command-config', self.scram(mechanism='SCRAM-SHA-256')),
            ('SCRAM', '--command-config', self.scram()),
            ('SCRAM', '--command-config', self.scram(password=''), '--password-file', self.properties('open-sesame')),
            ('MUTUAL', '--command-config', self.properties(*mutual, 'ssl.keystore.location=%s/client.pem' % self.files)),
            ('MUTUAL', '--command-config', self.properties(*mutual, 'ssl.keystore.location=%s/client.p12' % self.files,
                                                           'ssl.keystore.password=changeit')),
            ('FAR', '--command-config', self.far(), '--map', 'kafka-1.internal=127.0.0.1')])
        self.assert_connects('SCRAM', '--command-config', self.scram(password=''), BARNABAS_PASSWORD='open-sesame')

    def test_actions_authenticate(self):
        login = '--command-config', self.scram()
        done = subprocess.run([BARNABAS, 'topic', 'create', 'orders', '3', '-b', self.addresses['SCRAM'], '--timeout', '60',
                               *login], capture_output=True, text=True, timeout=90,
                              env=dict(os.environ, XDG_STATE_HOME=self.broker.root))
        self.assertEqual(done.returncode, 0, done.stderr)
        topics = json.loads(self.run_once('SCRAM', *login, view='topics')[1])
        self.assertEqual([(row['topic'], row['partitions']) for row in topics], [('orders', 3)])
        written = subprocess.run(['grep', '-r', 'open-sesame', self.broker.root + '/barnabas'], capture_output=True, text=True)
        # The change journal must not contain the password.
        self.assertEqual((written.returncode, written.stdout), (1, ''))

    def test_error_messages(self):
        ssl = '--command-config', self.properties('security.protocol=SSL', self.trust)
        self.run_parallel(self.assert_rejected, [
            ('authentication failed for user admin: SASL_AUTHENTICATION_FAILED: Authentication failed', 'SCRAM',
             '--command-config', self.scram(password='sesame')),
            ('sasl.mechanism PLAIN was rejected (UNSUPPORTED_SASL_MECHANISM); the broker supports SCRAM-SHA-', 'SCRAM',
             '--command-config', self.scram(mechanism='PLAIN')),
            ('certificate is for localhost, not for 127.0.0.1', self.addresses['SCRAM'].replace('localhost', '127.0.0.1'),
             '--command-config', self.scram()),
            ('the certificate of broker expired on 20', 'OLD', *ssl),
            ('it may require a client certificate (set ssl.keystore.location)', 'MUTUAL', *ssl),
            ('signed by Test Authority, which is not trusted', 'OLD',
             '--command-config', self.properties('security.protocol=SSL')),
            ('received TLS data on a plaintext connection', 'SCRAM'),
            ('security.protocol may be PLAINTEXT', 'PLAINTEXT', *ssl),
            ('the listener does not use SASL', 'PLAINTEXT', '--command-config', self.far()),
            ('the listener may require SASL', 'FAR')])

    def test_permanent_auth_failure_exits_immediately(self):
        ssl = self.properties('security.protocol=SSL', self.trust)
        for text, listener, login in (('authentication failed for user', 'SCRAM', self.scram(password='sesame')), ('expired', 'OLD', ssl)):
            code, _, errors = self.run_once(listener, '--command-config', login, seconds=3600)
            self.assertEqual(code, 3)
            self.assertIn(text, errors)

    def test_unreachable_advertised_address(self):
        code, out, errors = self.run_once('FAR', '--command-config', self.far())
        self.assertEqual(code, 3)  # The listing lacks what only that broker knows.
        self.assertIn('broker 1 cannot be reached at the address it advertises: connect to kafka-1.internal:', errors)
        self.assertIn('or use --map or --socks5', errors)
        proxy = Proxy({'kafka-1.internal': '127.0.0.1'})
        far = 'kafka-1.internal:' + self.addresses['FAR'].split(':')[1]
        self.assert_connects(far, '--command-config', self.far(), '--socks5', proxy.address)
        self.assertEqual(set(proxy.requests), {far})
        proxy.close()

    def test_controller_listener(self):
        code, out, errors = self.run_once('CONTROLLER', view='quorum')
        self.assertEqual((code, json.loads(out)['leader']), (0, 1))
        self.assertEqual(errors, '')
        code, _, errors = self.run_once('CONTROLLER', view='topics')
        self.assertEqual(code, 3)
        self.assertIn('connected to a controller, which has no topic data; use -b with a broker', errors)
        done = subprocess.run([BARNABAS, 'partition', 'elect', '-b', self.addresses['CONTROLLER'], '--timeout', '30'], capture_output=True,
                              text=True, timeout=90)
        self.assertEqual(done.returncode, 3)
        self.assertIn('connected to a controller', done.stderr)

    def test_password_prompt(self):
        child, terminal = pty.fork()
        if child == 0:
            os.execv(BARNABAS, [BARNABAS, '-b', self.addresses['SCRAM'], 'quorum', 'describe', '--timeout', '30',
                                        '--command-config', self.scram(password='')])
        message = b''
        while select.select([terminal], [], [], 60)[0]:
            try:
                message += os.read(terminal, 4096)
            except OSError:  # The console has exited.
                break
            if message.endswith(b'Password for admin: '):
                os.write(terminal, b'open-sesamX\x7fe\n')
        self.assertEqual(os.waitstatus_to_exitcode(os.waitpid(child, 0)[1]), 0, message)
        self.assertIn(b'leader 1', message)
        self.assertNotIn(b'sesam', message)
