"""Logs in with the client properties of Amazon MSK, through a gateway that verifies the signatures."""
import json
import os
import pathlib
import re
import shlex
import subprocess
import tempfile
import time
import unittest

from tests.console.core.test_ui_with_faulty_cluster import Mock
from tests.support.mock_msk import TOKEN, Gateway, Sts, secret_of
from tests.support.programs import BARNABAS
from tests.support.tmux_driver import Terminal

HOST = 'b-1.shop.abc123.c2.kafka.eu-west-1.amazonaws.com'
ROLE = 'arn:aws:iam::123456789012:role/operator'
IAM = '''sasl.mechanism=AWS_MSK_IAM
sasl.jaas.config=software.amazon.msk.auth.iam.IAMLoginModule required %s;
sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMClientCallbackHandler'''
OAUTH = '''sasl.mechanism=OAUTHBEARER
sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required %s;
sasl.login.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler
sasl.client.callback.handler.class=software.amazon.msk.auth.iam.IAMOAuthBearerLoginCallbackHandler'''
PROFILES = f'''[profile keys]
region = sa-east-1
aws_access_key_id = AKIAFILE
aws_secret_access_key = {secret_of('AKIAFILE')}
[profile process]
credential_process = echo '{json.dumps({'Version': 1, 'AccessKeyId': 'ASIARUN', 'SecretAccessKey': secret_of('ASIARUN'), 'SessionToken': TOKEN})}'
[profile chained]
role_arn = {ROLE}
source_profile = process
[profile instance]
role_arn = {ROLE}
credential_source = Ec2InstanceMetadata
[profile environment]
role_arn = {ROLE}
credential_source = Environment
[profile regional]
region = sa-east-1
[profile circular]
role_arn = {ROLE}
source_profile = circular
[profile failing]
credential_process = false
[profile slow]
credential_process = sleep 100
[profile sso]
sso_session = work
'''


class Fixture(unittest.TestCase):
    def setUp(self):
        self.folder = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        mock = self.enterContext(Mock(brokers=1, topics=[{'name': 'orders', 'replicas': 1}], groups=[]))
        self.gateway, self.sts = self.enterContext(Gateway(mock.bootstrap)), self.enterContext(Sts())
        self.addCleanup(self.gateway.shutdown)
        self.addCleanup(self.sts.shutdown)
        (self.folder / 'config').write_text(PROFILES)

    def command(self, form=IAM, options='', host=HOST, **variables):
        file = self.folder / 'client.properties'
        file.write_text('security.protocol=SASL_PLAINTEXT\n' + form % options)
        variables = {**{name: '' for name in os.environ if name.startswith('AWS_')}, 'no_proxy': '*',
                     **dict.fromkeys(('HOME', 'XDG_STATE_HOME', 'XDG_CONFIG_HOME'), self.folder),
                     'AWS_CONFIG_FILE': self.folder / 'config', 'AWS_ENDPOINT_URL': self.sts.url, 'AWS_REGION': 'us-west-2',
                     'AWS_EC2_METADATA_SERVICE_ENDPOINT': self.sts.url, 'AWS_ACCESS_KEY_ID': 'AKIAENV',
                     'AWS_SECRET_ACCESS_KEY': secret_of('AKIAENV'), **variables}
        return ['env', *(f'{name}={value}' for name, value in variables.items()), BARNABAS, '-b', host + ':9098', '--command-config', str(file),
                '--map', f'{host}={self.gateway.address},127.0.0.1={self.gateway.address}']

    def run_console(self, *args, **variables):
        for seen in self.gateway.logins, self.gateway.messages, self.sts.calls:
            seen.clear()
        done = subprocess.run([*self.command(*args, **variables), 'topic', 'list', '--sample', '0'], capture_output=True, text=True, timeout=60)
        self.assertNotIn(secret_of(''), done.stdout + done.stderr)
        return done

    def login(self, *args, **variables):
        done = self.run_console(*args, **variables)
        self.assertEqual((done.returncode, 'orders' in done.stdout), (0, True), done.stderr)
        return self.gateway.logins[0]


class IamLogin(Fixture):
    def test_regions(self):
        self.assertEqual(self.login(), ('AKIAENV', 'eu-west-1', HOST))
        self.assertIn(('AKIAENV', 'us-west-2', '127.0.0.1'), self.gateway.logins)
        self.assertEqual(self.login(OAUTH), ('AKIAENV', 'us-west-2', 'kafka.us-west-2.amazonaws.com'))
        self.assertEqual(self.login(OAUTH, AWS_REGION='', AWS_PROFILE='keys')[1], 'sa-east-1')
        self.assertEqual(self.login(host='b-1.from-us-east-1.c2.kafka.us-gov-west-1.amazonaws.com')[1], 'us-gov-west-1')

    def test_sources(self):
        self.assertEqual(self.login(IAM, f'awsProfileName="keys" awsRoleArn="{ROLE}" awsDebugCreds=true')[0], 'AKIAFILE')
        self.assertEqual(self.login(OAUTH, 'awsProfileName=process')[0], 'ASIARUN')
        self.assertEqual(self.login(AWS_ACCESS_KEY_ID='')[0], 'ASIAEC2')
        self.assertEqual(self.login(AWS_ACCESS_KEY_ID='', AWS_PROFILE='regional')[0], 'ASIAEC2')

    def test_warnings(self):
        for form in IAM, OAUTH:
            errors = self.run_console(form, 'awsMaxRetries="7" awsProfile=keys awsStsRegion="eu-north-1"').stderr
            self.assertEqual(re.findall(r'(\w+) has no effect', errors), ['awsMaxRetries', 'awsProfile'])
            self.assertEqual(errors.count('IAM login is not encrypted'), 1)

    def test_roles(self):
        for options, call in {
            f'awsRoleArn="{ROLE}" awsRoleSessionName="a@b" awsRoleExternalId="x+y" awsStsRegion="eu-north-1"': ('AKIAENV', 'eu-north-1', ROLE, 'a@b', 'x+y'),
            f'awsRoleArn="{ROLE}" awsRoleAccessKeyId=OWN awsRoleSecretAccessKey="{secret_of("OWN")}"': ('OWN', 'us-west-2', ROLE, 'aws-msk-iam-auth', None),
            'awsProfileName=instance': ('ASIAEC2', 'us-west-2', ROLE, 'aws-msk-iam-auth', None),
            'awsProfileName=environment': ('AKIAENV', 'us-west-2', ROLE, 'aws-msk-iam-auth', None),
            'awsProfileName=chained': ('ASIARUN', 'us-west-2', ROLE, 'aws-msk-iam-auth', None),
        }.items():
            self.assertEqual((self.login(IAM, options)[0], self.sts.calls), ('ASIA1', [call]))

    def test_a_busy_sts_is_asked_again(self):
        self.sts.failures.append(503)
        self.assertEqual(self.login(IAM, f'awsRoleArn="{ROLE}" awsShouldUseFips=true')[0], 'ASIA1')

    def test_errors(self):
        wrong = {'AWS_SECRET_ACCESS_KEY': 'wrong'}
        for form, options, variables, message in [
            (IAM, '', wrong, 'AKIAENV (from the AWS_* environment variables, for eu-west-1; it needs kafka-cluster:Connect)'),
            (OAUTH, '', wrong, 'invalid_token'),
            (IAM, f'awsRoleArn="{ROLE}"', wrong, 'HTTP 403 SignatureDoesNotMatch'),
            (IAM, '', {'host': 'kafka.example', 'AWS_REGION': ''}, 'set AWS_REGION'),
            (IAM, '', {'AWS_ACCESS_KEY_ID': '', 'AWS_EC2_METADATA_DISABLED': 'true'}, 'no credentials were found; set AWS_PROFILE'),
            (IAM, f'awsRoleArn="{ROLE}"', {'AWS_REGION': 'a\r\nX-Other: b'}, 'HTTP header authorization has a line end'),
            (IAM, 'awsProfileName=missing', {}, 'profile missing has no credentials'),
            (IAM, '', {'AWS_ACCESS_KEY_ID': '', 'AWS_PROFILE': 'missing'}, 'profile missing has no credentials'),
            (IAM, 'awsProfileName=circular', {}, 'circular or too long'),
            (IAM, 'awsProfileName=failing', {}, 'credential_process failed with status 1'),
            (IAM, 'awsProfileName=sso', {}, 'export-credentials'),
            (IAM, 'awsMskRegionProvider=a.B', {}, 'names a Java class'),
            (IAM, 'awsAddDefaultProviders=false', {}, 'needs awsProfileName'),
        ]:
            with self.subTest(message):
                done = self.run_console(form, options, **variables)
                self.assertIn(message, done.stderr)
                self.assertNotEqual(done.returncode, 0)

    def open_terminal(self, options):
        terminal = Terminal(shlex.join(['sh', '-c', shlex.join(self.command(IAM, options)) + '; echo status $?; sleep 60']))
        self.addCleanup(terminal.close)
        return terminal

    def test_connections_authenticate_again_with_renewed_credentials(self):
        self.gateway.session_ms, self.sts.lifetime_s = 1000, 1
        self.open_terminal(f'awsRoleArn="{ROLE}"')
        deadline = time.monotonic() + 60
        while not self.gateway.renewals and time.monotonic() < deadline:
            time.sleep(0.1)
        self.assertRegex(self.gateway.renewals[0][0], 'ASIA[2-9]')

    def test_slow_credentials_block_neither_the_screen_nor_the_exit(self):
        terminal = self.open_terminal('awsProfileName=slow')
        terminal.expect('(?i)connecting')
        terminal.keys('q')
        terminal.expect('status 0', 30)
