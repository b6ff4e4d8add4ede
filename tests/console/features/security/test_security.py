"""Tests the console's users, ACLs, quotas, OAuth login and certificate warnings against a secured broker.

In the variant `kafka`, the broker is Apache Kafka, and the equivalent Kafka commands are also run.
"""
import base64
import http.server
import json
import os
import shlex
import signal
import ssl
import subprocess
import threading
import time
import unittest
from pathlib import Path

import pytest

from tests.support.certificates import Authority
from tests.support.cluster import Broker, free_ports, wait_for
from tests.support.programs import BARNABAS
from tests.support.sasl_clients import AUDIENCE, ISSUER, OAUTH_MODULE, PLAIN_MODULE, SCRAM_MODULE, SigningKey, key_set
from tests.support.software import KAFKA, THIS_BUILD
from tests.support.tmux_driver import STATE, Terminal
from tests.support.variants import Variant

pytestmark = [pytest.mark.slow, pytest.mark.needs('tmux')]
SOFTWARE = THIS_BUILD


def write(name, *lines):
    path = Path(broker.root, name)
    path.touch(0o600)
    path.write_text('\n'.join(lines) + '\n')
    return str(path)


def login(name, *settings):
    """Writes the client settings that `user=name` selects, and returns the name."""
    write(name, 'security.protocol=SASL_SSL', *authority.settings(), *settings)
    return name


def password_login(name, password='hush', mechanism='PLAIN'):
    module = PLAIN_MODULE if mechanism == 'PLAIN' else SCRAM_MODULE
    return login(name, 'sasl.mechanism=' + mechanism, 'sasl.jaas.config=%s username="%s" password="%s";' % (module, name, password))


def setUpModule():
    """Starts a broker at which `admin` is a super user. Every secret contains "hush"."""
    global broker, authority, identity, key
    broker, authority, key = Broker(software=SOFTWARE), Authority(), SigningKey('one', 'RS256')
    identity = authority.issue()
    internal, controller = free_ports(2)
    keys = 'file:' + write('keys.json', key_set(key))
    os.environ['JAVA_TOOL_OPTIONS'] = '-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=' + keys
    plain = ('admin', 'ann', 'bob', 'operator', 'viewer')
    broker.settings += [
        'node.id=1', 'process.roles=broker,controller', 'controller.quorum.voters=1@127.0.0.1:%d' % controller,
        'listeners=SASL_SSL://%s,PLAINTEXT://127.0.0.1:%d,CONTROLLER://127.0.0.1:%d' % (broker.address, internal, controller),
        'listener.security.protocol.map=SASL_SSL:SASL_SSL,PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT', *authority.settings(identity),
        'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:admin;User:ANONYMOUS',
        'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER', 'sasl.oauthbearer.jwks.endpoint.url=' + keys,
        'sasl.oauthbearer.expected.issuer=' + ISSUER, 'sasl.oauthbearer.expected.audience=' + AUDIENCE]
    broker.settings += ['listener.name.sasl_ssl.' + setting for setting in (
        'plain.sasl.jaas.config=%s %s;' % (PLAIN_MODULE, ' '.join('user_%s="hush"' % name for name in plain)),
        'scram-sha-256.sasl.jaas.config=%s;' % SCRAM_MODULE, 'scram-sha-512.sasl.jaas.config=%s;' % SCRAM_MODULE,
        'oauthbearer.sasl.jaas.config=%s;' % OAUTH_MODULE, 'oauthbearer.connections.max.reauth.ms=2000',
        'oauthbearer.sasl.server.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler')]
    broker.start()
    for name in plain:
        password_login(name)
    for topic in 'orders', 'orders-secret':
        run('topic create %s 1 1' % topic)


def tearDownModule():
    for path in Path(STATE.name).rglob('*'):
        assert path.is_dir() or b'hush' not in path.read_bytes(), '%s contains a password' % path


def arguments(user):
    return [BARNABAS, '-b', broker.address, '--timeout', '60', '--command-config', os.path.join(broker.root, user)]


def run(line, user='admin', status=0, stdin=''):
    """Returns the parsed output of a command with --format json, and otherwise all that it printed."""
    done = subprocess.run(arguments(user) + shlex.split(line), input=stdin, capture_output=True, text=True, timeout=120)
    output = done.stdout + done.stderr
    assert done.returncode == status and 'hush' not in output and 'Sanitizer' not in output, (line, done.returncode, output)
    return json.loads(done.stdout) if '--format json' in line else output


def data(line, **options):
    return run(line + ' --format json', **options)


def topics(user):
    return [topic['topic'] for topic in data('topic list', user=user)]


class Case(unittest.TestCase):
    def terminal(self, user='admin', line='--interval 0.5'):
        terminal = Terminal('sh -c ' + shlex.quote(shlex.join(arguments(user)) + ' %s; read line' % line), 120, 30)
        self.addCleanup(terminal.close)
        return terminal


class Users(Case):
    def assert_login(self, name, password, status=0):
        for mechanism in 'SCRAM-SHA-256', 'SCRAM-SHA-512':
            run('broker list', password_login(name, password, mechanism), status)

    def test_create_change_and_delete(self):
        run('user create carl --dry-run')
        self.assertIn('must have 1 to', run('user create carl', status=2))
        self.assertIn('never an argument', run('user create carl hush', status=2))
        run('user create carl iterations=8192', stdin='hush 1\n')
        self.assertIn('already exists', run('user create carl', stdin='hush', status=1))
        self.assert_login('carl', 'hush 1')
        run('user alter carl --new-password-file ' + write('new', 'hush 2'))
        self.assertIn('cannot be undone', run('change undo last', status=1))
        self.assert_login('carl', 'hush 2')
        carl, = [user for user in data('user list') if user['principal'] == 'User:carl']
        self.assertEqual([credential['iterations'] for credential in carl['credentials']], [8192, 8192])
        self.assertIn('--confirm carl', run('user delete carl', status=1))
        run('user delete carl --confirm carl')
        self.assert_login('carl', 'hush 2', 3)

    def test_shell_prompt_and_undo(self):
        terminal = self.terminal(line='user create dora')
        for prompt in 'New password:', 'Repeat the new password:':
            terminal.expect(prompt)
            terminal.keys('hush', 'Enter')
        self.assertNotIn('hush', terminal.expect('To undo').string)
        self.assert_login('dora', 'hush')
        run('change undo last --confirm dora')
        self.assertNotIn('dora', run('user list'))

    def test_dialog(self):
        terminal = self.terminal()
        terminal.await_data()
        for expected, *keys in (
                ('as User:admin', ':users', 'Enter'), ('never an argument', '+', 'erin hush', 'Enter'),
                ('then type the password', '+', 'erin', 'Enter'), (r'\(hidden\)', 'y', 'hush'), ('do not match', 'Enter', 'hush?', 'Enter'),
                ('2 of 2 SCRAM', 'hush', 'Enter', 'hushé', 'BSpace', 'Enter'), ('^:users!$', ':', 'Up', 'Up', '!'),
                ('erin +SHA-256, 512', 'C-c'), ('Press y, then type the name', '/erin', 'Enter', 'C-d'),
                ('nothing was changed', 'C-c'), ('Denied by default', ':acl check erin read group:none', 'Enter')):
            terminal.keys(*keys)
            self.assertNotIn('hush', terminal.expect(expected).string)
        self.assert_login('erin', 'hush')
        if not SOFTWARE.is_kafka:  # Apache Kafka cannot block a user.
            self.check_block_dialog()

    def check_block_dialog(self):
        self.assertNotIn('Check the spelling', run('user block erin --dry-run'))
        self.assertIn('Check the spelling', run('user block Erin --dry-run'))
        terminal = self.terminal()
        terminal.await_data()
        for expected, *keys in (('erin +SHA', ':users', 'Enter'), ('Every node will close', '/erin', 'Enter', 'a', 'block', 'Enter'),
                                ('blocked on every node', 'y')):
            terminal.keys(*keys)
            terminal.expect(expected)
        self.assert_login('erin', 'hush', 3)


class Acls(Case):
    def test_explanations_agree_with_the_broker(self):
        run('acl create ann read topic:orders*')
        self.assertEqual(topics('ann'), ['orders', 'orders-secret'])
        run('acl create --deny ann all topic:orders-secret host=127.0.0.1')
        self.assertEqual(topics('ann'), ['orders'])
        self.assertIn('acl allow User:ann Read topic:orders* (Read implies Describe)', run('acl check ann describe topic:orders'))
        self.assertTrue(data('acl check ann describe topic:orders-secret')['depends_on_host'])
        denied = data('acl check ann describe topic:orders-secret host=127.0.0.1', status=1)
        self.assertEqual((denied['outcome'], denied['rule']['host']), ('denied', '127.0.0.1'))
        self.assertIn('super.users', run('acl check ann write topic:orders', status=1))
        self.assertIn('allow.everyone.if.no.acl.found', run('acl check ann write topic:other', status=1))
        self.assertIn('grants the access', run('acl delete ann deny --dry-run'))

    def test_undo_restores_exactly_what_changed(self):
        user = "'CN=Jo Doe,O=100%'"
        run('acl create %s read topic:a%%2A host=::1' % user)
        first = data('acl list ' + user)
        self.assertEqual(first, [dict(principal='User:CN=Jo Doe,O=100%', permission='allow', operation='Read', resource_type='Topic',
                                      resource='a*', pattern='literal', host='0:0:0:0:0:0:0:1')])
        added = data('acl create %s consumer topic:a%%2A group:g* host=::1' % user)
        self.assertEqual(added['done'], 2)
        both = data('acl list ' + user)
        run('acl delete ' + user)
        self.assertIn('no ACL matches', run('acl delete ' + user, status=1))
        run('change undo last')
        self.assertEqual(data('acl list ' + user), both)
        run('change undo ' + added['id'])
        self.assertEqual(data('acl list ' + user), first)
        self.assertIn('acl allow User:CN=Jo%20Doe,O=100%25 Read group:g*', Path(STATE.name, 'barnabas/audit.jsonl').read_text())

    def test_lockout_and_limited_rights(self):
        run('acl create operator alter cluster --confirm cluster')
        for line in 'acl delete operator', 'acl create --deny * describe cluster host=127.0.0.0/8':
            self.assertIn('lock yourself out', run(line, 'operator', status=1))
        self.assertNotIn('lock', run('acl create viewer describe cluster', 'operator'))
        self.assertIn('lacks Alter on the cluster', run('acl create viewer all cluster', 'viewer', status=1))
        self.assertEqual({user['quotas'] for user in data('user list', user='viewer')}, {None})
        self.assertIn('ACLs are hidden', run('acl list', 'bob', status=3))
        self.assertEqual(data('acl check bob read topic:orders', user='bob', status=3)['outcome'], 'unknown')
        terminal = self.terminal('bob')
        terminal.expect('unknown +hidden by ACLs: disk use, quorum')
        for tab, hidden in ('3', 'possibly some topics.*'), (':configs\r', 'configs'), ('5', 'groups'), (':log-dirs\r', 'disk use'), ('0', 'quotas'):
            terminal.keys(tab)
            terminal.expect('^hidden by ACLs: .*%s$' % hidden)

    @pytest.mark.not_in_variants('Apache Kafka does not report clients')
    def test_clients_and_keys_need_their_rights(self):
        run('topic create keyed 1 1')
        run('topic produce keyed --key private-key value')
        run('acl create bob describe topic:keyed')
        self.addCleanup(run, 'acl delete bob')
        self.assertIn('admin', {client['user'] for client in data('client list --sample 0')['clients']})
        denied = data('client list --sample 0', user='bob')
        self.assertEqual(denied['clients'], [])
        self.assertIn('needs Describe on the cluster', denied['not_checked'])
        terminal = self.terminal('bob')
        terminal.keys('4')
        terminal.expect('^keyed')
        terminal.keys('g', 'Enter')
        terminal.expect('TOPIC_AUTHORIZATION_FAILED|[Aa]uthorization failed')
        self.assertNotIn('private-key', terminal.screen())
        run('topic delete keyed --confirm keyed')

    def test_ineffective_rules_are_rejected(self):
        for line in ('acl create ann read orders', 'acl create ann write group:g', 'acl create ann read topic:*-eu', "acl delete ann ''",
                     'acl create ann consumer topic:t', 'acl create --deny ann read topic:t host=laptop', 'acl create --deny user:ann read topic:t',
                     'acl check ann producer topic:t', 'quota alter user=ann produce=0', 'quota alter user=ann connections=5',
                     'quota alter user=app* produce=1MB', 'quota alter user=ann produce=1MB produce=2MB', 'quota delete produce'):
            run(line, status=2)


class Quotas(Case):
    def limits(self):
        return {quota['quota']: quota['limit'] for quota in data('quota list user=quinn')}

    def test_set_delete_and_undo(self):
        self.assertIn('validated', run('quota alter user=quinn produce=1MB --dry-run'))
        self.assertEqual(self.limits(), {})
        first = data('quota alter user=quinn client=* produce=10MB/s request=12.5%')
        self.assertEqual(data('quota list user=quinn')[0]['entity'], {'user': 'quinn', 'client-id': None})
        self.assertIn('10 MB/s -> 1.0 MiB/s', run('quota alter user=quinn client=* producer_byte_rate=1MiB fetch=500'))
        self.assertIn('left out: it has changed since', run('change undo %s --dry-run' % first['id'], status=1))
        run('change undo last')
        self.assertEqual(self.limits(), dict(producer_byte_rate=10_000_000, request_percentage=12.5))
        run('quota delete user=quinn', status=1)
        run('quota delete user=quinn client=* request')
        self.assertEqual(self.limits(), dict(producer_byte_rate=10_000_000))


@pytest.mark.not_in_variants('Kafka has no tenant policies')
class Policies(Case):
    def rules(self):
        return {rule['rule']: (rule['allowed'], rule['used']) for rule in data('policy list')}

    def test_preview_set_and_undo(self):
        line = 'policy alter orders retention.ms=1.5h..1d total.topics=1'
        preview = run(line + ' --dry-run')
        self.assertIn('orders* retention.ms, by 2 topics: orders (7d), orders-secret (7d)', preview)
        self.assertIn('orders* total.topics, by the current total of 2', preview)
        self.assertIn('requires DescribeConfigs', run(line, 'ann', status=1))
        self.assertIn('unknown rule size', run('policy alter orders size=1', status=1))
        run('policy alter orders partitions', status=2)
        self.assertEqual(self.rules(), {})
        first = data(line)
        self.assertEqual(self.rules(), {'retention.ms': ('5400000..86400000', None), 'total.topics': ('1', 2)})
        self.assertIn('orders,total.topics,1,2', run('policy list orders-secret --format csv'))
        self.assertEqual(data('policy list other'), [])
        self.assertIn('orders-secret (7d)', run(line + ' --dry-run'))
        self.assertIn('requires total.topics to be at most 1', run('topic create orders-new 1 1', status=1))
        report = subprocess.run(arguments('admin') + ['cluster', 'check', '--migration'], capture_output=True, text=True)
        self.assertIn('kept but not enforced', ' '.join(report.stdout.split()))
        run('policy delete orders*')
        self.assertIn('by 2 topics', run('change undo last'))
        run('change undo ' + first['id'])
        self.assertEqual(self.rules(), {})

    def test_export_and_apply(self):
        path = write('policies.yaml', 'policies:', '- prefix: ""', '  rules:', r'    name: \w+', '    compression.type: [producer, lz4]')
        self.assertIn('by 1 topic: orders-secret', run('cluster apply %s --dry-run' % path, status=4))
        run('cluster apply ' + path)
        wanted = self.rules()
        self.assertEqual(wanted, {'name': (r'\w+', None), 'compression.type': ('producer,lz4', None)})
        self.assertNotIn('policies', data('cluster export --prefix orders'))
        path = write('policies.yaml', run('cluster export'))
        run('policy alter other total.retention.bytes=1KiB')
        run('cluster apply %s --prune --confirm cluster' % path)
        self.assertEqual(self.rules(), wanted)
        run('change undo last')
        self.assertEqual(self.rules()['total.retention.bytes'], ('1024', 0))
        write('policies.yaml', 'topics: [{name: a-b, partitions: 1}]', 'policies: [{prefix: "", rules: {name: .+}}]')
        self.assertIn('apply the policies alone first', run('cluster apply ' + path, status=1))
        write('policies.yaml', 'policies:', '- prefix: a', '  rules:', '    name: a', '    partitions: 3..2')
        self.assertIn('policies.yaml:5', run('cluster apply ' + path, status=1))
        run('cluster apply %s --prune --confirm cluster' % write('policies.yaml', 'policies: []'))
        self.assertEqual(self.rules(), {})

    def test_view_and_edit(self):
        run('policy alter orders total.partitions=4')
        self.addCleanup(run, 'policy delete orders')
        terminal = self.terminal()
        terminal.expect('2 topics')
        terminal.keys(':policies', 'Enter')
        terminal.expect(r'orders\* +total.partitions +4 +2, 50%')
        terminal.keys('=', '0', 'Enter')
        terminal.expect('4 -> 40')
        terminal.keys('y')
        wait_for('the new limit', lambda: self.rules() == {'total.partitions': ('40', 2)})


class TokenEndpoint(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        request = self.headers['Authorization'], self.rfile.read(int(self.headers['Content-Length']))
        valid = request == ('Basic ' + base64.b64encode(b'console:hush').decode(), b'grant_type=client_credentials&scope=a%20b')
        if self.server.failures:
            return self.send_error(self.server.failures.pop(0))
        valid = valid and self.server.available
        body = dict(access_token=key.token(sub='admin'), expires_in=2) if valid else dict(error='invalid_client')
        self.send_response_only(200 if valid else 401)
        self.send_header('Content-Length', str(len(json.dumps(body))))
        self.end_headers()
        self.wfile.write(json.dumps(body).encode())


class Logins(Case):
    def oauth(self, url, *settings):
        return login('oauth', 'sasl.mechanism=OAUTHBEARER', 'sasl.oauthbearer.token.endpoint.url=' + url, *settings)

    def test_token_file_is_read_again(self):
        terminal = self.terminal(self.oauth('file://' + write('token', key.token(sub='admin'))))
        terminal.expect('2 topics')
        write('token', key.token(sub='admin', exp=int(time.time()) - 900))
        terminal.expect('rejected', 60)

    def test_token_endpoint_and_refresh(self):
        server = self.enterContext(http.server.HTTPServer(('127.0.0.1', 0), TokenEndpoint))
        context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
        context.load_cert_chain(identity.keystore)
        server.socket, server.available = context.wrap_socket(server.socket, server_side=True), True
        server.failures = []
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        url = 'https://127.0.0.1:%d/token' % server.server_port
        jaas = 'sasl.jaas.config=%s clientId="console" clientSecret="hush" scope="a b" extension_pool="p"' % OAUTH_MODULE
        self.assertIn('ssl.truststore.location', run('broker list', self.oauth(url, jaas), status=2))
        jaas += ' ssl.truststore.location="%s";' % authority.certificate
        self.assertIn('HTTP 401', run('broker list', self.oauth(url, jaas, 'sasl.oauthbearer.client.credentials.client.secret=hush!'), status=2))
        self.assertIn('orders', topics(self.oauth(url, jaas)))
        terminal = self.terminal('oauth')
        terminal.expect('2 topics')
        server.available = False
        terminal.expect('(?s)^critical.*invalid_client', 60)
        server.available = True
        if SOFTWARE.is_kafka:  # The console backs off for a long time after a failed login, so CI omits this part.
            terminal.expect_gone('^critical', 120)

    def test_a_busy_token_endpoint_is_no_usage_error(self):
        """systemd does not restart a mirror that exits with 2."""
        server = self.enterContext(http.server.HTTPServer(('127.0.0.1', 0), TokenEndpoint))
        server.available, server.failures = True, [503]
        threading.Thread(target=server.serve_forever, args=(0.05,), daemon=True).start()
        self.addCleanup(server.shutdown)
        jaas = 'sasl.jaas.config=%s clientId="console" clientSecret="hush" scope="a b";' % OAUTH_MODULE
        user = self.oauth('http://127.0.0.1:%d/token' % server.server_port, jaas)
        self.assertIn('orders', topics(user))
        server.failures = [429] * 100
        self.assertIn('HTTP 429', run('broker list --timeout 2', user, status=3))
        self.assertIn('cannot obtain an OAuth token', run('broker list --timeout 2', self.oauth('http://127.0.0.1:1/', jaas), status=3))

    def test_own_certificate_near_expiry(self):
        login('expiring', Path(broker.root, 'admin').read_text(), *authority.settings(authority.issue('/CN=laptop', days=10)))
        self.assertIn('the certificate of this console expires in 9d: issued to laptop', run('cluster check', 'expiring', status=1))
        self.assertEqual([(c['broker'], c['subject']) for c in data('certificates', user='expiring')], [(1, 'broker'), (None, 'laptop')])

    @pytest.mark.not_in_variants('Kafka does not reload its keystore on SIGHUP')
    def test_broker_certificate_warning_ends_with_renewal(self):
        def install(days):
            os.replace(authority.issue(days=days).keystore, identity.keystore)
            broker.process.send_signal(signal.SIGHUP)

        install(5)
        wait_for('the new certificate', lambda: 'expiring' in run('certificates'))
        self.assertIn('certificate of broker 1 expires', run('cluster check -b localhost:%d' % broker.port, status=1))
        self.assertNotIn('expires', run('cluster check --wait'))
        terminal = self.terminal()
        terminal.expect('warning +the certificate of broker 1 expires in 4d')
        install(365)
        wait_for('the warning ends', lambda: terminal.keys('r') or 'expires in' not in terminal.screen())


@pytest.mark.only_in_variants('requires the tools of Apache Kafka')
class KafkaCommands(Case):
    def test_equivalent_commands_have_the_planned_effect(self):
        tools = 'PASSWORD=hush; kafka-acls.sh() { %s "$@"; }; kafka-configs.sh() { %s "$@"; }; set -e; ' % (
            shlex.join(KAFKA.java('org.apache.kafka.tools.AclCommand')), shlex.join(KAFKA.java('org.apache.kafka.tools.ConfigCommand')))
        for line, afterwards, status in (("acl create 'k im' producer topic:k* host=10.0.0.1", 'Nothing to do', 0),
                                         ("acl delete 'k im'", 'no ACL matches', 1),
                                         ('quota alter user=kim client=* produce=1GB request=5', 'Nothing to do', 0),
                                         ('user create kim scram-sha-512', 'already exists', 1)):
            done = subprocess.run(['bash', '-c', tools + data(line + ' --dry-run')['kafka_command']], capture_output=True, text=True)
            self.assertEqual(done.returncode, 0, done.stdout + done.stderr)
            self.assertIn(afterwards, run(line + ' --dry-run', status=status))


kafka = Variant('long', 'interop', SOFTWARE=KAFKA)
