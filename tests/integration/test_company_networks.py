"""What the JVM does for Apache Kafka: both IP versions, proxies, remembered host names, and Kubernetes volumes."""
import base64
import os
import re
import signal
import socket
import ssl
import struct
import subprocess
import unittest
import unittest.mock

import pytest

from tests.support import certificates, record_batch_builder
from tests.support.cluster import Broker, Cluster, free_ports, read, wait_for, write_volume
from tests.support.kafka_client import Conn, text
from tests.support.programs import BARNABAS, NAME_SERVER_STUB

pytestmark = pytest.mark.needs('openssl')
OAUTH_MODULE = 'org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule'


def accepts(host, port):
    try:
        socket.create_connection((host, port), 60).close()
        return True
    except ConnectionRefusedError:
        return False


def run(*command):
    return subprocess.run(command, capture_output=True, text=True, timeout=60, stdin=subprocess.DEVNULL)


class Fixture(unittest.TestCase):
    def setUp(self):
        self.broker = Broker()
        kept = {name: value for name, value in os.environ.items() if not re.search('(?i)_proxy$|JAVA.*_OPTIONS|^AWS_', name)}
        self.enterContext(unittest.mock.patch.dict(os.environ, dict(kept, XDG_STATE_HOME=self.broker.root), clear=True))


class Wildcards(Fixture):
    """Apache Kafka 4.4.0 accepts IPv4 and IPv6 on all three forms."""

    def setUp(self):
        super().setUp()
        try:
            socket.create_server(('::1', 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest('there is no IPv6 loopback address')

    def listen_on(self, host, *settings):
        self.ports = self.broker.port, free_ports(1)[0]
        self.broker.settings = [f'listeners=PLAINTEXT://{host}:{self.ports[0]}', f'metrics.listener={host}:{self.ports[1]}',
                                'advertised.listeners=PLAINTEXT://' + self.broker.address, *settings]
        return self.broker

    def test_address_families(self):
        for host, ipv4_only in ('', False), ('0.0.0.0', False), ('[::]', False), ('', True), ('0.0.0.0', True):
            os.environ['KAFKA_OPTS'] = f'-Djava.net.preferIPv4Stack={ipv4_only}'
            self.listen_on(host).start()
            for port in self.ports:
                self.assertEqual((accepts('127.0.0.1', port), accepts('::1', port)), (True, not ipv4_only), host)
            self.assertEqual(self.broker.stop(), 0)
        self.assertIn('preferIPv4Stack', run(*self.listen_on('[::]').arguments()).stderr)

    def test_ipv4_acls_match(self):
        broker = self.listen_on('0.0.0.0', 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
                                'allow.everyone.if.no.acl.found=true').start()
        batch = {0: record_batch_builder.batch(1, 10)}
        with Conn(broker.address) as ipv4, Conn(f'::1:{broker.port}') as ipv6:
            self.assertEqual(ipv4.create_topic('t', 1, 1), 0)
            # CreateAcls: allow all operations on the topic from one address.
            ipv4.request(30, 1, struct.pack('>ib', 1, 2) + text('t') + b'\3' + text('User:*') + text('127.0.0.1') + b'\2\3')
            wait_for('TOPIC_AUTHORIZATION_FAILED', lambda: ipv6.produce('t', batch)[0][0] == 29)
            wait_for('an append', lambda: ipv4.produce('t', batch)[0][0] == 0)


class DeadNameServer(Fixture):
    def test_failover_and_shutdown_need_no_lookup(self):
        """Node 4 is only a broker, so it has never connected to the partition's next leader."""
        cluster = Cluster(4)
        self.addCleanup(cluster.close)
        voters = {i: cluster.broker(i).controller_address.replace('127.0.0.1', f'controller{i}.test') for i in (1, 2, 3)}
        for node in cluster.brokers:
            node.settings += ['controller.quorum.voters=' + ','.join('%d@%s' % voter for voter in voters.items()), 'min.insync.replicas=2',
                              f'advertised.listeners=PLAINTEXT://broker{node.node_id}.test:{node.port}']
        follower = cluster.broker(4)
        follower.settings += ['process.roles=broker', 'listeners=PLAINTEXT://' + follower.address]
        os.environ.update(LD_PRELOAD=NAME_SERVER_STUB, NAME_SERVER_DIR=cluster.root,
                          ASAN_OPTIONS=os.environ.get('ASAN_OPTIONS', '') + ':verify_asan_link_order=0')
        cluster.start()
        names = [f'controller{i}' for i in voters] + [f'broker{i}' for i in (1, 2, 3, 4)]
        expected = {f'{node.process.pid}-{name}.test' for node in cluster.brokers for name in names}
        wait_for('every node looks up its peers', lambda: expected <= set(os.listdir(cluster.root)))
        with Conn(follower.address) as conn:
            active = cluster.broker(wait_for('a quorum leader', lambda: max(conn.quorum_leader()[0], 0)))
            successor = cluster.broker(active.node_id % 3 + 1)
            assignment = struct.pack('>6i', 1, 0, 3, active.node_id, successor.node_id, 4)
            conn.request(19, 4, struct.pack('>i', 1) + text('t') + struct.pack('>ih', -1, -1) + assignment + struct.pack('>ii?', 0, 30000, False))

        def writes(node):
            try:
                with Conn(node.address) as producer:
                    return producer.produce('t', {0: record_batch_builder.batch(1, 10)})[0][0] == 0
            except OSError:
                return False
        wait_for('a write', lambda: any(map(writes, cluster.brokers)))
        os.mkdir(cluster.root + '/dead')
        active.kill9()
        wait_for('a write after the failover', lambda: writes(successor) or writes(follower))
        self.assertEqual(follower.stop(), 0)


class JvmOptions(Fixture):
    def first_bytes(self, options, url, make_command):
        """Returns what a program first sends to a server, whose port replaces PORT."""
        with socket.create_server(('127.0.0.1', 0)) as server:
            server.settimeout(60)
            os.environ['KAFKA_OPTS'], url = (value.replace('PORT', str(server.getsockname()[1])) for value in (options, url))
            with subprocess.Popen(make_command(url), stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL) as process:
                try:
                    with server.accept()[0] as conn:
                        return conn.recv(65536).decode('latin-1')
                finally:
                    process.kill()

    def test_object_store_proxy(self):
        """Source: AWS SDK for Java 2.x, ProxySystemPropertyConfigProvider at commit 0c791d83, whose scheme is http by default."""
        def command(url):
            store = ['s3.bucket.name=b', 's3.endpoint.url=' + url, 'aws.access.key.id=a', 'aws.secret.access.key=s']
            return Broker('remote.log.storage.system.enable=true', *('rsm.config.storage.' + setting for setting in store)).arguments()
        proxy = '-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=PORT'
        for options, url, expected in (
                (proxy + ' -Dhttp.nonProxyHosts=', 'http://127.0.0.2:1', r'^\w+ http://127.0.0.2:1/b'),
                (proxy + ' -Dhttp.proxyUser=u -Dhttp.proxyPassword=p@%41', 'https://127.0.0.2:1',
                 '(?s)^CONNECT 127.0.0.2:1 .*Basic ' + base64.b64encode(b'u:p@%41').decode()),
                (proxy.replace('http', 'https'), 'https://store', '^CONNECT store:443 '),
                (proxy + ' -Dhttp.nonProxyHosts="*.corp|127.*"', 'http://127.0.0.1:PORT', r'^\w+ /b')):
            self.assertRegex(self.first_bytes(options, url, command), expected)

    def test_token_endpoint_proxy(self):
        """Source: sun.net.spi.DefaultProxySelector of OpenJDK 25.0.3."""
        port = free_ports(1)[0]
        self.broker.settings = [f'listeners=PLAINTEXT://{self.broker.address},SASL_PLAINTEXT://127.0.0.1:{port}',
                                'sasl.enabled.mechanisms=OAUTHBEARER', 'sasl.oauthbearer.jwks.endpoint.url=https://keys.test/',
                                'sasl.oauthbearer.expected.audience=a', 'sasl.oauthbearer.expected.issuer=i',
                                f'listener.name.sasl_plaintext.oauthbearer.sasl.jaas.config={OAUTH_MODULE} required;']
        proxy = '-Dhttp.proxyHost=127.0.0.1 -Dhttp.proxyPort=PORT'
        secure = proxy.replace('http', 'https') + ' -Dhttp.proxyHost=127.0.0.2'
        self.assertRegex(self.first_bytes(secure, '', lambda _: self.broker.arguments()), '^CONNECT keys.test:443 ')
        self.broker.start()

        def command(url):
            with open(self.broker.root + '/client.properties', 'w') as file:
                file.write(f'security.protocol=SASL_PLAINTEXT\nsasl.mechanism=OAUTHBEARER\nsasl.oauthbearer.token.endpoint.url={url}\n'
                           f'sasl.jaas.config={OAUTH_MODULE} required clientId="a" clientSecret="s";')
            return [BARNABAS, '-b', f'127.0.0.1:{port}', '--command-config', file.name, 'topic', 'list']
        for options, url, expected in ((secure, 'https://login.test/', '^CONNECT login.test:443 '),
                                       (proxy + ' -Dhttp.nonProxyHosts=other', 'http://127.0.0.1:PORT/', '^POST / '),
                                       (proxy + ' -Dhttp.nonProxyHosts=', 'http://127.0.0.1:PORT/', '^POST http://'),
                                       (proxy.replace('http.proxy', 'socksProxy'), 'https://login.test/', '^\x05')):
            self.assertRegex(self.first_bytes(options, url, command), expected)

    def test_ignored_options_are_reported_without_their_values(self):
        os.environ.update(JAVA_TOOL_OPTIONS='"-Djavax.net.ssl.keyStorePassword=hush hush"',
                          KAFKA_OPTS='-Xmx1g -XX:+UseG1GC -Djava.awt.headless=true -Dhttps.proxyHost=a -javaagent:/hush.jar=1 '
                                     '-Dsun.net.inetaddr.ttl=1 -Dunknown=hush -Djavax.net.ssl.trustStoreProvider=a')
        done = run(*self.broker.arguments(), '--check-config')
        self.assertEqual(done.returncode, 0)
        self.assertEqual(re.findall('JVM option (.*?),', done.stderr),
                         ['-Djavax.net.ssl.keyStorePassword', '-javaagent', '-Dsun.net.inetaddr.ttl', '-Dunknown', '-Djavax.net.ssl.trustStoreProvider'])
        console = run(BARNABAS, '-b', self.broker.start().address, 'topic', 'list')
        self.assertEqual(re.findall(r'JVM option (\S+)', console.stderr),
                         ['-Djavax.net.ssl.keyStorePassword', '-Dsun.net.inetaddr.ttl', '-Djavax.net.ssl.trustStoreProvider'])
        self.assertIn('-Dunknown', self.broker.log())
        self.assertNotIn('hush', done.stderr + console.stderr + self.broker.log())


class KubernetesVolumes(Fixture):
    def test_start_and_reload(self):
        broker, ca, volume = self.broker, certificates.Authority(), self.broker.root + '/volume'
        module = 'org.apache.kafka.common.security.plain.PlainLoginModule required'
        trust = f'ssl.truststore.type=PEM\nssl.truststore.location={volume}/tls/ca.crt\n'

        def update(level):
            identity = ca.issue()
            write_volume(volume, {
                'tls/ca.crt': read(ca.certificate), 'tls/node.pem': read(identity.keystore), 'level': level, 'password': 'hush\n',
                'jaas': f'KafkaServer {{ {module} username=a password=hush user_a=hush; }}; KafkaClient {{ {module} username=a; }};',
                'client.properties': trust + 'security.protocol=SASL_SSL\nsasl.mechanism=PLAIN',
                'barnabas/console.ini': f'[a]\nbootstrap.servers = {broker.address}\n',
                'topics.yaml': 'topics:\n  - name: t\n    partitions: 1\n    replication_factor: 1\n',
                'server.properties': trust + '\n'.join([
                    f'log.dirs={broker.data}', f'listeners=SASL_SSL://{broker.address}', 'inter.broker.listener.name=SASL_SSL',
                    'sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.inter.broker.protocol=PLAIN', 'ssl.keystore.type=PEM',
                    f'ssl.keystore.location={volume}/tls/node.pem', 'config.providers=dir', f'logger.level=${{dir:{volume}:level}}',
                    'config.providers.dir.class=org.apache.kafka.common.config.provider.DirectoryConfigProvider',
                    'config.providers.dir.param.allowed.paths=' + volume])})
            return ssl.PEM_cert_to_DER_cert(read(identity.certificate))

        def served_certificate():
            with Conn(broker.address, tls=ca.context()) as conn:
                return conn.sock.getpeercert(binary_form=True)
        update('info')
        os.environ.update(KAFKA_OPTS=f'-Djava.security.auth.login.config={volume}/jaas', XDG_CONFIG_HOME=volume)
        broker.config_file = volume + '/server.properties'
        broker.start()
        renewed = update('debug')
        broker.process.send_signal(signal.SIGHUP)
        broker.wait_log('the log level is DEBUG')
        wait_for('the new certificate', lambda: served_certificate() == renewed)
        done = run(BARNABAS, '--context', 'a', '--command-config', volume + '/client.properties', '--password-file', volume + '/password',
                   'cluster', 'apply', volume + '/topics.yaml', '--confirm', 'cluster')
        self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
