"""The procedures of common/docs/security.md for leaked credentials, and secrets in the process list."""
import base64
import os
import re
import signal
import socket
import ssl
import subprocess
from pathlib import Path

import pytest

from tests.support.certificates import Authority
from tests.support.cluster import Broker, free_ports, wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS, BARNABASD

pytestmark = pytest.mark.needs('openssl')


class SecuredNode(Broker):
    """Users log in with certificates, except for `token`, which uses a second listener."""

    def __init__(self):
        super().__init__()
        self.ca = Authority()
        self.users = {name: self.ca.issue('/CN=' + name) for name in ('node', 'admin', 'eve', 'ann', 'rescue')}
        self.sasl_address = '127.0.0.1:%d' % free_ports(1)[0]
        self.revoke()
        self.settings += [f'listeners=SSL://{self.address},SASL_PLAINTEXT://{self.sasl_address}', 'inter.broker.listener.name=SSL',
                          *self.ca.settings(self.users['node']), 'ssl.client.auth=required', 'ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/',
                          f'ssl.crl.location={self.root}/crl', 'sasl.enabled.mechanisms=SCRAM-SHA-512', 'delegation.token.secret.key=fake',
                          'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:node;User:admin']
        for name, identity in self.users.items():
            Path(self.root, name).write_text('\n'.join(['security.protocol=SSL', *self.ca.settings(identity)]))

    def revoke(self, *names):
        Path(self.root, 'crl').write_text(self.ca.revocation_list(*map(self.users.get, names)))

    def attempt(self, user, line):
        return subprocess.run([BARNABAS, '-b', self.sasl_address if user == 'token' else self.address, '--command-config', f'{self.root}/{user}',
                               '--timeout', '30', *line.split()], capture_output=True, text=True, timeout=120, env=dict(os.environ, XDG_STATE_HOME=self.root))

    def run_as(self, user, line):
        done = self.attempt(user, line)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    def refuses(self, user):
        try:
            with Conn(self.address, tls=self.ca.context(self.users[user])) as conn:
                conn.call('ApiVersions', 0)
        except (ConnectionError, ssl.SSLError):
            return True
        return False


@pytest.fixture(scope='module')
def node():
    return SecuredNode().start()


def test_token_of_a_revoked_certificate_ends_with_a_block(node):
    token_id = re.search(r'Created delegation token (\S{22})', node.run_as('ann', 'token create'))[1]
    Path(node.root, 'token').write_text('security.protocol=SASL_PLAINTEXT\n' + node.run_as('ann', 'token export ' + token_id))
    node.revoke('ann')
    node.process.send_signal(signal.SIGHUP)
    wait_for('the reload', lambda: node.refuses('ann'))
    node.run_as('token', 'topic list')
    node.wait_log('and a delegation token requested by User:ann')
    node.run_as('node', 'user block ann')
    assert 'blocked' in node.attempt('token', 'topic list').stderr


@pytest.mark.slow
def test_ways_back_from_a_blocked_super_user(node):
    node.run_as('admin', 'acl create eve Alter cluster --confirm cluster')
    assert 'connects to other nodes as' in str(node.attempt('eve', 'user block node'))
    for rescuer in 'node', 'rescue':
        node.run_as('eve', 'user block admin')
        if rescuer == 'rescue':
            node.stop()
            node.settings += ['super.users=User:node;User:admin;User:rescue']
            node.start()
        assert node.refuses('admin')
        node.run_as(rescuer, 'user unblock admin')
        assert not node.refuses('admin')


def test_console_hides_its_arguments(node):
    with socket.create_server(('127.0.0.1', 0)) as worker:
        worker.settimeout(60)
        url = 'http://ann:FAKE@127.0.0.1:%d' % worker.getsockname()[1]
        with subprocess.Popen([BARNABAS, '-b', node.address, '--command-config', node.root + '/node', '--timeout', '60', '--connect-url', url,
                               '--schema-registry=' + url, 'connector', 'alter', 'a', 'pin=FAKE'],
                              env=dict(os.environ, XDG_STATE_HOME=node.root, no_proxy='*')) as console, worker.accept()[0] as conn:
            request, arguments = conn.recv(4096), Path(f'/proc/{console.pid}/cmdline').read_text()
            console.kill()
    assert base64.b64encode(b'ann:FAKE') in request
    assert 'FAKE' not in arguments and node.address in arguments


def test_broker_hides_its_arguments():
    # The program waits for its standard input. The container's health check reads metrics.listener from the process list.
    with subprocess.Popen([BARNABASD, 'format', '--add-scram', '@/dev/stdin', '--add-scram', 'SCRAM-SHA-256=[name=a,password=FAKE]',
                           '--set=metrics.listener=127.0.0.1:1', '--set=ssl.key.password=FAKE', '--set', 'listener.name.a.plain.sasl.jaas.config=FAKE',
                           '--set', 'sasl.oauthbearer.jwks.endpoint.url=https://a:FAKE@h'], stdin=subprocess.PIPE) as program:
        try:
            arguments = wait_for('the mask', lambda: 'FAKE' not in (text := Path(f'/proc/{program.pid}/cmdline').read_text()) and text)
        finally:
            program.kill()
    assert '--set=metrics.listener=127.0.0.1:1\0--set=ssl.key.password=****\0' in arguments
