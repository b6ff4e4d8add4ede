"""Tests the console's commands for delegation tokens, and its login with one, against a broker."""
import json
import os
import pathlib
import re
import subprocess
import unittest

import pytest

from tests.support.cluster import Broker, free_ports
from tests.support.programs import BARNABAS
from tests.support.sasl_clients import PLAIN_MODULE

pytestmark = pytest.mark.slow


class Tokens(unittest.TestCase):
    def setUp(self):
        self.broker = Broker()
        self.addCleanup(self.broker.close)
        self.broker.settings += [
            'listeners=SASL_PLAINTEXT://%s,PLAINTEXT://127.0.0.1:%d' % (self.broker.address, *free_ports(1)),
            'sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512', 'delegation.token.secret.key=key',
            'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer', 'super.users=User:ANONYMOUS;User:ann',
            'listener.name.sasl_plaintext.plain.sasl.jaas.config=%s user_ann=p user_bob=p;' % PLAIN_MODULE]
        self.broker.start()
        self.output = ''
        self.state = pathlib.Path(self.broker.root, 'state')
        for user in 'ann', 'bob':
            self.write_login(user, 'sasl.mechanism=PLAIN\nsasl.jaas.config=%s username=%s password=p;' % (PLAIN_MODULE, user))

    def write_login(self, name, text):
        path = pathlib.Path(self.broker.root, name)
        path.touch(0o600)
        path.write_text('security.protocol=SASL_PLAINTEXT\n' + text)

    def run_as(self, user, command, status=0):
        words = command.split() if isinstance(command, str) else command
        done = subprocess.run([BARNABAS, '-b', self.broker.address, '--command-config', os.path.join(self.broker.root, user), '--timeout', '60',
                               *words], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=120,
                              env=dict(os.environ, XDG_STATE_HOME=str(self.state)))
        self.assertEqual(done.returncode, status, done.stdout)
        self.output += done.stdout if 'export' not in command else ''
        return done.stdout

    def assert_irreversible(self, advice):
        self.assertIn(advice, self.run_as('bob', ['change', 'undo', 'last'], 1))

    def listed(self, user):
        return json.loads(self.run_as(user, 'token list --format json'))

    def test_life_of_a_token(self):
        self.run_as('ann', 'token create --dry-run')
        self.run_as('ann', 'token create lifetime=soon', 2)
        self.assertIn('requires CreateTokens', self.run_as('bob', 'token create owner=ann', 1))
        token_id = re.search(r'Created delegation token (\S{22})', self.run_as('ann', 'token create owner=bob renewer=cy lifetime=3d'))[1]
        self.assert_irreversible('token delete')
        token, = self.listed('bob')
        self.assertEqual([token[key] for key in ('id', 'owner', 'requester', 'renewers')], [token_id, 'User:bob', 'User:ann', 'User:cy'])
        self.assertEqual(token['max_ms'] - token['issued_ms'], 3 * 86400000)
        self.assertRegex(self.run_as('ann', 'token list'), re.escape(token_id) + ' +bob +(23h|1d) +[23]d +User:cy +ann')

        login = self.run_as('bob', 'token export ' + token_id)
        self.write_login('token', login)
        self.run_as('token', 'topic list')
        self.assertIn('and not by a token', self.run_as('token', 'token list', 3))

        self.assertIn('owner and its renewers', self.run_as('ann', 'token renew ' + token_id, 1))
        self.assertIn('expire sooner', self.run_as('bob', 'token renew %s 1h' % token_id))
        self.assert_irreversible('renew the token again')
        self.assertLess(self.listed('bob')[0]['expires_ms'], token['expires_ms'])
        self.run_as('bob', 'token delete ' + token_id)
        self.assert_irreversible('cannot be restored')
        self.assertEqual(self.listed('ann'), [])
        self.assertIn('does not exist', self.run_as('bob', 'token export ' + token_id, 3))
        self.assertIn('authentication failed', self.run_as('token', 'topic list', 3))

        files = [path.read_text(errors='replace') for path in self.state.rglob('*') if path.is_file()]
        self.assertIn(token_id, ''.join(files))
        self.assertNotIn(re.search('password="(.*?)"', login)[1], ''.join([self.output, self.broker.log(), *files]))
