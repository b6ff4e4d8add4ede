"""Compares the console's IAM logins with those that AWS's libraries sign in the same second, and prints the latter."""
import json
import os
import subprocess
from unittest.mock import patch

import pytest

from tests.console.client.test_iam_login import HOST, IAM, OAUTH, Fixture
from tests.support.downloads import INTEROP, LazyModule, maven_jars
from tests.support.java import FAST_START
from tests.support.mock_msk import TOKEN, secret_of, token_fields

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]

SIGNER = LazyModule('aws_msk_iam_sasl_signer.MSKAuthTokenProvider', ('aws-msk-iam-sasl-signer-python==1.0.2',))
KEYS = [{'AWS_ACCESS_KEY_ID': key, 'AWS_SECRET_ACCESS_KEY': secret_of(key), 'AWS_REGION': region, **more}
        for key, region, more in (('AKIA', 'us-west-2', {}), ('ASIA', 'cn-north-1', {'AWS_SESSION_TOKEN': TOKEN}))]


class Signers(Fixture):
    def compare(self, sign, form, **variables):
        for _ in range(30):
            expected = sign()
            self.login(form, **variables)
            actual = self.gateway.messages[0]
            agent = 'user-agent' if form == IAM else 'User-Agent'
            del actual[agent], expected[agent]
            if actual == expected:
                break
        self.assertEqual(actual, expected)
        print(json.dumps(expected))

    def test_java(self):
        def sign():
            print(host, file=java.stdin, flush=True)
            return json.loads(java.stdout.readline())

        command = ['java', *FAST_START, '-cp', maven_jars('msk_iam') + '/*', INTEROP / 'msk_iam/Sign.java']
        for keys in KEYS:
            with subprocess.Popen(command, env={**os.environ, **keys}, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as java:
                for host in HOST, 'boot-a.c1.kafka-serverless.ap-southeast-2.amazonaws.com', 'b-1.a.kafka.cn-northwest-1.amazonaws.com.cn', 'Kafka.example':
                    self.compare(sign, IAM, host=host, **keys)

    def test_python(self):
        for keys in KEYS:
            with patch.dict(os.environ, keys):
                self.compare(lambda: token_fields(SIGNER.generate_auth_token(keys['AWS_REGION'])[0]), OAUTH, **keys)
