"""Tests barnabasd's arguments, startup output, exit codes and handling of malformed requests."""
import os
import re
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import time
import unittest

import pytest

from tests.support.certificates import Authority
from tests.support.cluster import Broker, free_ports
from tests.support.programs import BARNABASD

pytestmark = pytest.mark.needs('kcat')


def run(*args, seconds=30):
    return subprocess.run([BARNABASD] + list(args), capture_output=True, text=True, timeout=seconds,
                          stdin=subprocess.DEVNULL)


class Arguments(unittest.TestCase):
    def test_version_and_help(self):
        self.assertRegex(run('--version').stdout, r'^barnabasd \d+\.\d+\.\d+(\+[0-9a-f]{8,})?\n$')
        text = run('--help').stdout
        for word in ('--config', '--data-dir', '--set', '--check-config', '--version', '--help', 'exit codes'):
            self.assertIn(word, text)

    def test_each_command_has_its_own_help(self):
        own = {'': '--check-config', 'format': '--standalone', 'recover-quorum': '--survivors', 'dump-log': '--deep-iteration', 'verify': 'DIR...',
               'setup': '--new-disk', 'dev': '--exit-with-parent'}
        manual = run('--help=man').stdout.replace('\\', '')
        for command, word in own.items():
            text = run(*command.split(), '--help').stdout
            self.assertEqual([other for other in own.values() if other in text], [word])
            self.assertEqual('--config' in text, command not in ('dump-log', 'verify', 'setup', 'dev'))
            self.assertLessEqual(len(text.splitlines()), 45, command)
            self.assertLessEqual(max(map(len, text.splitlines())), 80, command)
            self.assertIn(word, manual)
            self.assertEqual(run(*command.split(), '-h').stdout, text)

    def test_options_of_another_command(self):
        for line, message in (('-s', '--standalone requires the format command'), ('format --lost 1', 'requires the recover-quorum command'),
                              ('--verbose verify x', '--verbose cannot be used with the verify command'),
                              ('format verify x', 'mutually exclusive'), ('--deep-iteration dump-log', 'requires at least one file'),
                              ('format --nonsense', 'see barnabasd format --help')):
            done = run(*line.split())
            self.assertEqual(done.returncode, 2)
            self.assertIn(message, done.stderr)

    def test_help_fits_80_columns(self):
        for option in ('--help', '--help=settings'):
            self.assertLessEqual(max(map(len, run(option).stdout.splitlines())), 80, option)

    def test_malformed_arguments(self):
        for argument, message in (('--config', 'option --config requires a value (FILE)'),
                                  ('--verbose=1', "'--verbose=...'"),
                                  ('-xy', "'-xy'"), ('--ver', "'--ver'"), ('formats', "'formats'")):
            done = run('--check-config', argument)
            self.assertEqual(done.returncode, 2, argument)
            self.assertIn(message, done.stderr)

    def test_overridden_setting_is_reported(self):
        """The first start stores min.insync.replicas as a cluster-wide value (KIP-966), which overrides later edits."""
        broker = Broker().start()
        self.addCleanup(broker.close)
        broker.stop()
        broker.settings.append('min.insync.replicas=2')
        broker.start().wait_log('min.insync.replicas from --set has no effect')

    def test_unknown_argument(self):
        done = run('--nonsense')
        self.assertEqual(done.returncode, 2)
        self.assertIn("unknown argument '--nonsense'", done.stderr)

    def test_wrong_setting_names_file_line_key_and_expectation(self):
        root = tempfile.mkdtemp(prefix='barnabas-test.')
        path = os.path.join(root, 'b.ini')
        with open(path, 'w') as file:
            file.write('[broker]\nnode.id = 1\nlog.segment.bytes = abc\n')
        done = run('--config', path, '--check-config')
        self.assertEqual(done.returncode, 2)
        for word in (path + ':3', 'log.segment.bytes', 'abc', 'expected'):
            self.assertIn(word, done.stderr)
        with open(path, 'w') as file:
            file.write('[broker]\nlog.segment.byte = 1048576\n')
        done = run('--config', path, '--check-config')
        self.assertEqual(done.returncode, 2)
        self.assertIn('log.segment.bytes', done.stderr, 'the nearest known key is named')
        shutil.rmtree(root)

    def test_unsupported_setting_prevents_the_start(self):
        with tempfile.TemporaryDirectory(prefix='barnabas-test.') as root:
            for mode in ['--check-config'], []:
                done = run('--data-dir', root, '--set', 'authorizer.class.name=example.Authorizer', *mode)
                self.assertEqual(done.returncode, 2)
                self.assertIn('authorizer.class.name is not supported', done.stderr)
                self.assertEqual(os.listdir(root), [])

    def test_ignored_settings_share_one_line(self):
        done = run('--check-config', '--set', 'background.threads=4', '--set', 'queued.max.requests=2')
        self.assertEqual(done.returncode, 0)
        self.assertRegex(done.stderr, r'^.* 2 ignored.*: background.threads, queued.max.requests\n$')

    def test_check_config_writes_nothing(self):
        root = tempfile.mkdtemp(prefix='barnabas-test.')
        done = run('--check-config', '--data-dir', os.path.join(root, 'd'))
        self.assertEqual(done.returncode, 0)
        self.assertEqual(os.listdir(root), [])
        self.assertIn('data in /a, /b\n', run('--check-config', '--set', 'log.dirs=/a,/b').stdout)
        shutil.rmtree(root)


class Lifecycle(unittest.TestCase):
    def setUp(self):
        self.broker = Broker()

    def tearDown(self):
        self.broker.close()

    def test_first_lines_and_clean_stop(self):
        self.broker.start()
        lines = self.broker.out().splitlines()
        self.assertEqual(lines[0].split(), ['data', self.broker.data])
        self.assertEqual(lines[1].split()[0], 'cluster')
        self.assertEqual(len(lines[1].split()[1]), 22)
        self.assertEqual(lines[2].split(), ['address', self.broker.address])
        self.assertEqual(lines[3], 'try: barnabas -b ' + self.broker.address)
        self.assertEqual(self.broker.stop(), 0)
        self.assertTrue(os.path.exists(os.path.join(self.broker.data, '.kafka_cleanshutdown')))

    def test_logs_version_and_unclean_shutdown(self):
        for _ in range(2):
            self.assertRegex(self.broker.start().log(), r'INFO starting barnabasd [\d.]+(\+\w+)? as node 1')
            self.broker.stop()
            self.assertNotRegex(self.broker.log(), ' (WARN|ERROR) ')
        self.broker.start().kill9()
        self.assertIn('WARN unclean shutdown', self.broker.start().log())

    def test_warns_about_unauthenticated_listeners(self):
        unshare = ['unshare', '--net', '--map-root-user', 'sh', '-c', 'ip link set lo up && exec "$@"', 'sh']
        if subprocess.run(unshare + ['true']).returncode != 0:
            self.skipTest('cannot create a network namespace')
        authority = Authority()
        self.broker.settings += [
            'listeners=PLAINTEXT://127.0.0.2:9001,OPEN://:9002,TLS://0.0.0.0:9003,OPTIONAL://:9004,MTLS://:9005,SASL://:9006',
            'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,OPEN:PLAINTEXT,TLS:SSL,OPTIONAL:SSL,MTLS:SSL,SASL:SASL_SSL',
            'advertised.listeners=PLAINTEXT://127.0.0.2:9001', 'sasl.enabled.mechanisms=SCRAM-SHA-512', *authority.settings(authority.issue()),
            'listener.name.optional.ssl.client.auth=requested', 'listener.name.mtls.ssl.client.auth=required']
        self.broker.wrapper = unshare
        warned = re.findall(r'WARN listener (\w+) does not require authentication.*full access', self.broker.start().log())
        self.assertEqual(warned, ['OPEN', 'TLS', 'OPTIONAL'])

    def test_limits_warnings_about_rejected_requests(self):
        self.broker.start()
        for _ in range(200):
            with socket.create_connection(('127.0.0.1', self.broker.port), 30) as sock:
                sock.sendall(struct.pack('>ihhih', 10, 9999, 0, 1, -1))
                self.assertEqual(sock.recv(1), b'')
        self.assertIn('too many rejected requests', self.broker.log())
        self.assertLess(self.broker.log().count(' closed: '), 200)

    def test_keeps_its_identity(self):
        first = self.broker.start().out().splitlines()[1]
        self.broker.stop()
        self.assertEqual(self.broker.start().out().splitlines()[1], first)

    def startup_error(self, *settings, args=(), status=3):
        done = run('--data-dir', self.broker.data, '--set', 'listeners=PLAINTEXT://127.0.0.1:0',
                   *[w for s in settings for w in ('--set', s)], *args)
        self.assertEqual(done.returncode, status, done.stderr)
        errors = [line for line in done.stderr.splitlines() if line.startswith('barnabasd: ')]
        self.assertEqual(len(errors), 1, done.stderr)
        return errors[0]

    def test_second_process_on_the_directory(self):
        self.broker.start()
        self.assertIn(self.broker.data, self.startup_error())
        self.assertIsNone(self.broker.process.poll())

    def test_directory_of_another_node_or_cluster(self):
        self.broker.start()
        self.broker.stop()
        self.assertIn('node 1', self.startup_error('node.id=7'))
        self.assertIn('cluster', self.startup_error('cluster.id=AAAAAAAAAAAAAAAAAAAAAQ'))
        self.assertEqual(self.broker.start().stop(), 0, 'the data directory must still be usable')

    def test_port_in_use(self):
        holder = socket.socket()
        holder.bind(('127.0.0.1', self.broker.port))
        holder.listen()
        self.broker.start(wait=False)
        self.assertEqual(self.broker.process.wait(30), 3)
        self.assertIn('127.0.0.1:%d: Address already in use: stop the process that uses the port' % self.broker.port,
                      self.broker.log())
        self.assertIn(' ERROR stopping: ', self.broker.log())
        holder.close()

    def test_address_that_is_not_assigned(self):
        """DHCP or a VPN may assign it later, so systemd must retry. Apache Kafka 4.4.0 also exits with 1."""
        self.assertIn('192.0.2.1:9092: Cannot assign requested address: this machine has no such address',
                      self.startup_error('listeners=PLAINTEXT://192.0.2.1:9092', status=1))
        self.assertIn('cannot serve metrics on 192.0.2.1:9404', self.startup_error('metrics.listener=192.0.2.1:9404', status=1))

    @pytest.mark.root
    def test_disk_that_is_full_at_the_first_start(self):
        node = Broker(disk_bytes=64 << 20)
        node.disk.fill()
        self.assertEqual(node.start(wait=False).process.wait(60), 1, node.log())
        self.assertIn('No space left on device', node.log())
        node.disk.free()
        self.assertEqual(node.start().stop(), 0)

    def test_unwritable_directory(self):
        path = os.path.join(self.broker.root, 'file')
        open(path, 'w').close()
        done = run('--data-dir', os.path.join(path, 'x'), '--set', 'listeners=PLAINTEXT://127.0.0.1:0')
        self.assertEqual(done.returncode, 3, done.stderr)
        self.assertIn(path, done.stderr)


class BadInput(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.broker = Broker().start()

    @classmethod
    def tearDownClass(cls):
        cls.broker.close()

    def closes_with(self, data, fragments):
        before = self.broker.log()
        with socket.create_connection(('127.0.0.1', self.broker.port)) as sock:
            sock.settimeout(10)
            name = '%s:%d' % sock.getsockname()
            sock.sendall(data)
            self.assertEqual(sock.recv(100), b'', 'the connection is closed')
        end = time.monotonic() + 10
        while name not in self.broker.log()[len(before):]:
            self.assertLess(time.monotonic(), end, 'one line names the peer')
            time.sleep(0.01)
        lines = [l for l in self.broker.log()[len(before):].splitlines() if name in l]
        self.assertEqual(len(lines), 1)
        for word in fragments:
            self.assertIn(word, lines[0])
        self.assertIn(b'broker 1', self.broker.kcat('-L'), 'other clients must still be served')

    def request(self, key, version, body):
        data = struct.pack('>hhih', key, version, 7, -1) + body
        return struct.pack('>i', len(data)) + data

    def test_negative_length(self):
        self.closes_with(struct.pack('>i', -5), ['negative'])

    def test_oversized_length(self):
        self.closes_with(struct.pack('>i', 0x7fffffff), ['2147483647', 'exceeds the limit'])

    def test_unknown_api(self):
        self.closes_with(self.request(999, 0, b''), ['999'])

    def test_unsupported_version(self):
        self.closes_with(self.request(3, 99, b''), ['99'])

    def test_malformed_body(self):
        self.closes_with(self.request(3, 1, b'\x7f\xff\xff\xff'), ['Metadata'])

    def test_huge_array_count(self):
        self.closes_with(self.request(1, 4, struct.pack('>iiiibi', -1, 0, 0, 0, 0, 0x7ffffff0)), ['Fetch'])

    def test_tls_client(self):
        self.closes_with(b'\x16\x03\x01\x02\x00', ['WARN listener PLAINTEXT', 'check security.protocol'])

    def test_http_request(self):
        self.closes_with(b'GET / HTTP/1.1\r\n\r\n', ['received an HTTP request', 'use a TCP health check'])

    def test_api_versions_of_the_future(self):
        """An unknown ApiVersions version gets a v0 response with UNSUPPORTED_VERSION and the valid range
        (KIP-511).
        """
        with socket.create_connection(('127.0.0.1', self.broker.port)) as sock:
            sock.sendall(self.request(18, 77, b'whatever'))
            size = struct.unpack('>i', sock.recv(4))[0]
            body = sock.recv(size)
        self.assertEqual(struct.unpack('>ihihhh', body), (7, 35, 1, 18, 0, 5))


class Quorum(unittest.TestCase):
    """Three controllers elect a leader, and another one when it is killed."""

    def leader(self, nodes, not_in=()):
        end = time.monotonic() + 30
        while time.monotonic() < end:
            for number, node in nodes.items():
                lines = [l for l in node.log().splitlines() if 'metadata quorum: leader' in l]
                leader = int(lines[-1].split('leader ')[1].split()[0]) if lines else -1
                if leader > 0 and leader not in not_in:
                    return leader
            time.sleep(0.02)
        raise AssertionError('no leader: ' + '\n'.join(n.log()[-500:] for n in nodes.values()))

    def wait_all_vote(self, nodes):
        """Waits until all nodes can vote. A voter with an empty disk must first contact every other voter."""
        end = time.monotonic() + 30
        for number, node in nodes.items():
            while 'node %d can now vote' % number not in node.log():
                self.assertLess(time.monotonic(), end, node.log()[-2000:])
                time.sleep(0.02)

    def test_election_and_failover(self):
        ports = free_ports(3)
        voters = ','.join('%d@127.0.0.1:%d' % (i + 1, port) for i, port in enumerate(ports))
        nodes = {}
        for i, port in enumerate(ports):
            node = Broker('node.id=%d' % (i + 1), 'process.roles=controller', 'listeners=CONTROLLER://127.0.0.1:%d' % port,
                          'controller.listener.names=CONTROLLER', 'controller.quorum.voters=' + voters)
            nodes[i + 1] = node.start(wait=False)
        for node in nodes.values():
            node.wait_ready()
        first = self.leader(nodes)
        self.wait_all_vote(nodes)
        nodes[first].kill9()
        rest = {number: node for number, node in nodes.items() if number != first}
        second = self.leader(rest, not_in=(first,))
        nodes[first].start()
        self.assertEqual(self.leader(nodes), second)
        for node in nodes.values():
            self.assertEqual(node.stop(), 0, node.log()[-2000:])
            node.close()


class Signals(unittest.TestCase):
    def test_sigint_stops_cleanly_and_sighup_does_not(self):
        broker = Broker().start()
        broker.process.send_signal(signal.SIGHUP)
        self.assertIn(b'broker 1', broker.kcat('-L'))
        broker.process.send_signal(signal.SIGINT)
        self.assertEqual(broker.process.wait(30), 0)
        broker.close()
