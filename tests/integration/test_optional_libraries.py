"""The libraries of optional features are loaded on first need, and a missing one is refused with the name of its package."""
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.support.cluster import Broker
from tests.support.programs import BARNABAS, BARNABASD, BUILD

# What /proc/PID/maps lists for release 0.11.0 on Debian 12, including the loader.
LIBRARIES_OF_0_11 = 53
CURL, GSSAPI, JOSE, MICROHTTPD, ARCHIVE = 'libcurl.so.4', 'libgssapi_krb5.so.2', 'libjose.so.0', 'libmicrohttpd.so.12', 'libarchive.so.13'
PACKAGES = {CURL: ('libcurl4', 'libcurl'), GSSAPI: ('libgssapi-krb5-2', 'krb5-libs'), JOSE: ('libjose0', 'libjose'),
            MICROHTTPD: ('libmicrohttpd12', 'libmicrohttpd'), ARCHIVE: ('libarchive13', 'libarchive')}
SET, APPEND, BROKER = 0, 2, 4

SASL_LISTENER = ['listeners=PLAINTEXT://127.0.0.1:0,SASL_PLAINTEXT://127.0.0.1:0']
KERBEROS = [*SASL_LISTENER, 'listener.name.sasl_plaintext.gssapi.sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule '
            'required useKeyTab=true keyTab="/dev/null" principal="kafka/host@EXAMPLE.COM";']
OAUTH = [*SASL_LISTENER, 'sasl.enabled.mechanisms=OAUTHBEARER', 'sasl.oauthbearer.jwks.endpoint.url=http://127.0.0.1:1/',
         'sasl.oauthbearer.expected.issuer=a', 'sasl.oauthbearer.expected.audience=b']
S3 = ['remote.log.storage.system.enable=true', 'rsm.config.storage.s3.bucket.name=logs', 'rsm.config.storage.s3.region=eu-west-1']


def is_built_with(soname):
    return any(soname in path.read_text().split() for path in BUILD.glob('optional-libraries-*.txt'))


def hide(folder, *sonames):
    """Returns variables with which the loader finds an empty file in place of each library."""
    for soname in sonames:
        (folder / soname).touch()
    return {'LD_LIBRARY_PATH': ':'.join(filter(None, [str(folder), os.environ.get('LD_LIBRARY_PATH')]))}


def refusal(feature, soname):
    if is_built_with(soname):
        cause, packages = 'needs a library that cannot be loaded', PACKAGES[soname]
    else:
        cause, packages = 'is off in this build', [soname.split('.')[0] + suffix for suffix in ('-dev', '-devel')]
    return '%s %s: install the package %s (Debian, Ubuntu) or %s (RHEL, Fedora)' % (feature, cause, *packages)


def run(command, variables):
    return subprocess.run(command, env={**os.environ, **variables}, capture_output=True, text=True, timeout=60)


def mapped_libraries(node):
    return set(re.findall(r'(?m)/([^/]+\.so[.\d]*)$', Path('/proc/%d/maps' % node.process.pid).read_text()))


def test_a_plain_broker_maps_few_libraries(broker):
    assert broker.console('broker list')
    libraries = mapped_libraries(broker)
    assert 'libc.so.6' in libraries
    assert not [name for name in libraries if name.startswith(tuple(PACKAGES))]
    assert len(libraries) <= 0.6 * LIBRARIES_OF_0_11, sorted(libraries)


@pytest.mark.parametrize('feature, soname, settings', [
    ('metrics.listener', MICROHTTPD, ['metrics.listener=127.0.0.1:9404']), ('S3', CURL, S3), ('GSSAPI (Kerberos)', GSSAPI, KERBEROS),
    ('OAUTHBEARER', JOSE, OAUTH)])
def test_the_broker_refuses_a_feature_without_its_library(tmp_path, feature, soname, settings):
    command = [BARNABASD, '--data-dir', tmp_path / 'data', *('--set=' + setting for setting in settings)]
    for options in ['--check-config'], []:
        done = run(command + options, hide(tmp_path, soname))
        assert done.returncode == 2 and refusal(feature, soname) in done.stderr, done.stderr


def test_a_library_that_lacks_a_function_is_refused(tmp_path):
    (tmp_path / CURL).symlink_to(re.search(r'\S+/libc\.so\.6', Path('/proc/self/maps').read_text())[0])
    done = run([BARNABASD, '--check-config', *('--set=' + setting for setting in S3)], hide(tmp_path))
    assert done.returncode == 2 and refusal('S3', CURL) + '; libcurl.so.4 lacks curl_' in done.stderr, done.stderr


def test_a_dynamic_mechanism_is_refused_until_its_library_is_installed(tmp_path):
    node = Broker()
    node.environment = hide(tmp_path, *PACKAGES)
    conn = node.start().connect()

    def alter(key, value, api='IncrementalAlterConfigs', **fields):
        resource = dict(ResourceType=BROKER, ResourceName='1', Configs=[dict(Name=key, Value=value, **fields)])
        return conn.call(api, 1, Resources=[resource])['Responses'][0]

    key, kerberos = 'sasl.enabled.mechanisms', refusal('GSSAPI (Kerberos)', GSSAPI)
    assert kerberos in alter(key, 'PLAIN,GSSAPI', ConfigOperation=SET)['ErrorMessage']
    assert kerberos in alter('sasl.mechanism.inter.broker.protocol', 'GSSAPI', 'AlterConfigs')['ErrorMessage']
    assert refusal('OAUTHBEARER', JOSE) in alter('listener.name.plaintext.' + key, 'OAUTHBEARER', ConfigOperation=APPEND)['ErrorMessage']
    assert alter(key, 'PLAIN', ConfigOperation=SET)['ErrorCode'] == 0
    (tmp_path / GSSAPI).unlink()
    assert alter(key, 'PLAIN,GSSAPI', ConfigOperation=SET)['ErrorCode'] == 0
    assert any(name.startswith(GSSAPI) for name in mapped_libraries(node))
    done = run([BARNABAS, '-b', node.address, 'topic', 'list'], node.environment)
    assert done.returncode == 0, done.stderr
    assert node.stop() == 0


@pytest.mark.parametrize('feature, soname, properties', [
    ('cluster bundle', ARCHIVE, ''),
    ('schema.registry.url', CURL, 'schema.registry.url=http://127.0.0.1:1'),
    ('Kafka Connect', CURL, 'connect.url=http://127.0.0.1:1'),
    ('AWS IAM', CURL, 'security.protocol=SASL_SSL sasl.mechanism=AWS_MSK_IAM'),
    ('GSSAPI (Kerberos)', GSSAPI, 'security.protocol=SASL_PLAINTEXT sasl.kerberos.service.name=kafka'),
    ('OAUTHBEARER', JOSE, 'security.protocol=SASL_PLAINTEXT sasl.mechanism=OAUTHBEARER sasl.oauthbearer.token.endpoint.url=file:/none')])
def test_the_console_refuses_a_feature_without_its_library(tmp_path, feature, soname, properties):
    (tmp_path / 'client.properties').write_text(properties.replace(' ', '\n'))
    done = run([BARNABAS, '-b', '127.0.0.1:1', '--command-config', tmp_path / 'client.properties', 'cluster', 'bundle', tmp_path / 'a.tar'],
               hide(tmp_path, soname))
    assert done.returncode in (1, 2) and refusal(feature, soname) in done.stderr, done.stderr
