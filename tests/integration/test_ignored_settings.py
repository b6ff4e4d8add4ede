"""Values outside the node's file that would be ignored or misread. Source: "Settings without effect" in
common/docs/configuration.md, and the AWS SDKs' reference of service-specific endpoints."""

import subprocess

import pytest

from tests.support.certificates import Authority
from tests.support.programs import BARNABASD

S3 = [
    'remote.log.storage.system.enable=true',
    'rsm.config.storage.s3.bucket.name=logs',
    'rsm.config.storage.s3.region=us-east-1',
]
ENDPOINT = '[default]\nendpoint_url = http://127.0.0.1:1\n'
SERVICES = '[profile own]\nservices = local\n[services local]\n%s =\n  endpoint_url = http://127.0.0.1:1\n'
FIPS = '[default]\r\nuse_fips_endpoint = True\r\n'


def check(home, variables, settings=()):
    """Returns the errors of --check-config, which connects to nothing."""
    command = [BARNABASD, '--check-config', *(f'--set={setting}' for setting in settings)]
    environment = {'HOME': str(home), 'KAFKA_LOG_DIRS': str(home / 'data'), **variables}
    done = subprocess.run(command, env=environment, cwd=home, capture_output=True, text=True, check=False)
    return done.stderr if done.returncode != 0 else ''


@pytest.mark.parametrize(
    ('profile', 'variables', 'words'),
    [
        (ENDPOINT, {}, 'would go to Amazon'),
        (ENDPOINT, {'AWS_PROFILE': 'other'}, ''),
        (ENDPOINT, {'AWS_ENDPOINT_URL_S3': 'http://127.0.0.1:1'}, ''),
        (ENDPOINT, {'KAFKA_RSM_CONFIG_STORAGE_S3_ENDPOINT_URL': 'http://127.0.0.1:1'}, ''),
        (ENDPOINT, {'AWS_IGNORE_CONFIGURED_ENDPOINT_URLS': 'true'}, ''),
        (ENDPOINT + 'ignore_configured_endpoint_urls = true\n', {}, ''),
        (SERVICES % 's3', {'AWS_PROFILE': 'own'}, 'would go to Amazon'),
        (SERVICES % 'dynamodb', {'AWS_PROFILE': 'own'}, ''),
        (FIPS, {}, 'use_fips_endpoint'),
        (FIPS, {'AWS_USE_FIPS_ENDPOINT': 'true'}, ''),
    ],
)
def test_the_endpoint_of_an_aws_profile_is_not_ignored(tmp_path, profile, variables, words):
    (tmp_path / '.aws').mkdir()
    (tmp_path / '.aws/config').write_text(profile)
    errors = check(tmp_path, variables, S3)
    assert words in errors if words else errors == ''


@pytest.mark.parametrize(
    ('name', 'value', 'words'),
    [
        ('KAFKA_LOG_DIRS', '/data  # the fast disk', 'a comment'),
        ('KAFKA_LOG_DIRS', '"/data"', 'quotes'),
        ('KAFKA_LOG_DIRS', '/a;/b', "the ';'"),
        ('KAFKA_CFG_BROKER_RACK', 'east # by the door', 'a comment'),
        ('KAFKA_BROKER_RACK', 'east \\#2', ''),
        ('KAFKA_BROKER_RACK', 'z\u00fcrich#2', ''),
        ('KAFKA_SSL_KEY_PASSWORD', '"a #b"', ''),
    ],
)
def test_a_variable_has_no_comment_or_quotes(tmp_path, name, value, words):
    errors = check(tmp_path, {name: value})
    assert f'${name}' in errors and words in errors if words else errors == ''


@pytest.mark.parametrize('option', ['server.cipherSuites=TLS_AES_256_GCM_SHA384', 'namedGroups=secp384r1'])
def test_a_jvm_option_that_restricts_tls_is_refused(tmp_path, option):
    authority = Authority()
    tls = ['listeners=SSL://127.0.0.1:1', 'inter.broker.listener.name=SSL', *authority.settings(authority.issue())]
    variables = {'KAFKA_OPTS': '-Djdk.tls.' + option}
    assert check(tmp_path, variables) == check(tmp_path, {}, tls) == ''
    assert 'would restrict no TLS connection' in check(tmp_path, variables, tls)
