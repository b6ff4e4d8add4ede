"""Checks what the console presents to a broker for each client properties file, or why it refuses the file.

The expected logins are those of Kafka 4.4.0's admin client on Java 17. In the variant `kafka`, the test runs that client on the
same files, and adds the stores that only keytool can write.
"""
import os
import subprocess
import time
import unittest
from collections import namedtuple

import pytest

from tests.console.login_stand_ins import Broker, TokenEndpoint, make_token, server_context
from tests.support.certificates import Authority, openssl
from tests.support.cluster import read
from tests.support.programs import BARNABAS
from tests.support.software import KAFKA
from tests.support.tmux_driver import STATE
from tests.support.variants import Variant

WITH_KEYTOOL = False
PACKAGE = 'org.apache.kafka.common.'
PLAIN_MODULE = PACKAGE + 'security.plain.PlainLoginModule'
OAUTH = PACKAGE + 'security.oauthbearer.'
REJECTED = 'rejected'

# `login` is what Kafka's client presents. The console presents the same, unless `refusal` is a part of its error message.
Case = namedtuple('Case', 'lines login refusal notice options host', defaults=(None, None, '', '127.0.0.1'))


def path(name):
    return os.path.join(STATE.name, name)


def write(name, text):
    with open(path(name), 'w', encoding='latin-1', newline='') as file:
        file.write(text)
    return path(name)


def pkcs12(name, *options):
    openssl('pkcs12', '-export', '-in', alice.keystore, '-out', path(name), '-passout', 'pass:store', *options)
    return path(name)


def encrypted_key(algorithm):
    openssl('pkcs8', '-topk8', '-in', alice.key, '-out', path(algorithm), '-v1', algorithm, '-passout', 'pass:key',
            '-provider', 'legacy', '-provider', 'default')
    return path(algorithm)


def inline(file, separator=' \\\n  '):
    return read(file).strip().replace('\n', separator)


PLAIN = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=PLAIN']


def tls_cases():
    def inline_key(key, *more):
        return [*SSL, 'ssl.keystore.type=PEM', 'ssl.keystore.key=' + inline(key), 'ssl.keystore.certificate.chain=' + inline(alice.certificate), *more]

    def store(file, *more):
        return [*SSL, 'ssl.keystore.type=PKCS12', 'ssl.keystore.location=' + file, 'ssl.keystore.password=store', *more]

    trust = ['security.protocol=ssl', 'ssl.truststore.type=PEM']
    for separator in ' \\\n  ', '\\n':
        yield Case([*trust, 'ssl.truststore.certificates=' + inline(authority.certificate, separator)], 'TLSv1.3 anonymous')
    yield Case([*trust, 'ssl.truststore.certificates=' + inline(Authority('Other').certificate)], 'disconnected')
    yield Case([*SSL, 'ssl.truststore.certificates=' + inline(authority.certificate)], REJECTED, 'remove one of them')
    yield Case(SSL + authority.settings(alice), 'TLSv1.3 alice')
    yield Case(inline_key(alice.key), 'TLSv1.3 alice')
    for algorithm in 'PBE-SHA1-3DES', 'PBE-MD5-DES':
        yield Case(inline_key(encrypted_key(algorithm), 'ssl.key.password=key'), 'TLSv1.3 alice')
    yield Case(inline_key(path('PBE-SHA1-3DES'), 'ssl.key.password=wrong'), REJECTED, 'ssl.key.password is wrong')
    yield Case([*SSL, 'ssl.keystore.type=PEM', 'ssl.keystore.key=' + inline(alice.key)], REJECTED, 'must be set together')
    yield Case(store(pkcs12('new.p12')), 'TLSv1.3 alice')
    yield Case(store(pkcs12('rc2.p12', '-legacy'), 'ssl.key.password=store'), 'TLSv1.3 alice')
    yield Case(store(path('new.p12'), 'ssl.keystore.password=wrong'), REJECTED, 'the password is wrong')
    yield Case([*SSL, 'ssl.enabled.protocols=TLSv1.2,TLSv1.1,TLSv1'], 'TLSv1.2 anonymous')
    yield Case([*SSL, 'ssl.enabled.protocols=TLSv1.1'], 'disconnected', 'must include TLSv1.2 or TLSv1.3')
    yield Case([*SSL, 'ssl.protocol=TLSv1.2'], 'TLSv1.2 anonymous')
    yield Case([*SSL, 'ssl.cipher.suites=TLS_ECDHE_ECDSA_WITH_AES_256_GCM_SHA384, TLS_ECDHE_RSA_WITH_AES_256_GCM_SHA384'], 'TLSv1.2 anonymous')
    yield Case([*SSL, 'ssl.protocol=TLS', 'ssl.enabled.protocols=', 'ssl.cipher.suites=', 'ssl.endpoint.identification.algorithm=HTTPS',
                'ssl.keymanager.algorithm=SunX509', 'ssl.trustmanager.algorithm=PKIX', 'ssl.provider=SunJSSE'], 'TLSv1.3 anonymous')
    yield Case(SSL, 'disconnected', host='127.0.0.2')
    yield Case([*SSL, 'ssl.endpoint.identification.algorithm='], 'TLSv1.3 anonymous', host='127.0.0.2')
    yield Case([*SSL, 'ssl.endpoint.identification.algorithm=none'], 'disconnected', 'expected https or an empty value')
    yield Case([*SSL, 'ssl.engine.factory.class=com.example.Factory'], REJECTED, 'cannot load Java classes; remove it')
    yield Case([*SSL, 'ssl.keystore.type=PKCS11'], 'TLSv1.3 anonymous', 'convert the store to PKCS12')
    yield Case(authority.settings(), 'connected', notice='security.protocol is PLAINTEXT, so these have no effect: ssl.truststore.type, ssl')
    yield Case([*SSL, 'acks=all', 'request.timeout.ms=20000', 'ssl.key.pasword=x', 'MIIEvQIBADAN'], 'TLSv1.3 anonymous',
               notice='acks, request.timeout.ms (use --timeout), ssl.key.pasword (did you mean ssl.key.password?), line 7')


def keytool_cases():
    def keytool(*args):
        subprocess.run(['keytool', '-noprompt', *args], check=True, capture_output=True)

    old = ['-J-Dkeystore.pkcs12.legacy']
    open_store = ['-J-Dkeystore.pkcs12.certProtectionAlgorithm=NONE', '-J-Dkeystore.pkcs12.macAlgorithm=NONE']
    for name, kind, options in ('a.jks', 'JKS', []), ('a.p12', 'PKCS12', []), ('old.p12', 'PKCS12', old), ('open.p12', 'PKCS12', open_store):
        keytool('-importcert', '-file', authority.certificate, '-keystore', path(name), '-storetype', kind, '-storepass', 'changeit', *options)
        lines = ['security.protocol=SSL', 'ssl.truststore.location=' + path(name)]
        yield Case([*lines, 'ssl.truststore.password=changeit'], 'TLSv1.3 anonymous')
        if name in ('a.jks', 'open.p12'):
            yield Case(lines, 'TLSv1.3 anonymous')
    yield Case(['security.protocol=SSL'], 'TLSv1.3 anonymous',
               options='-Djavax.net.ssl.trustStore=%s -Djavax.net.ssl.trustStorePassword=changeit' % path('a.p12'))
    for kind in 'JKS', 'JCEKS':
        keytool('-importkeystore', '-srckeystore', pkcs12('source.p12'), '-srcstorepass', 'store', '-srcalias', '1', '-destkeystore', path(kind),
                '-deststoretype', kind, '-deststorepass', 'changeit', '-destkeypass', 'another')
        yield Case([*SSL, 'ssl.keystore.type=' + kind, 'ssl.keystore.location=' + path(kind), 'ssl.keystore.password=changeit',
                    'ssl.key.password=another'], 'TLSv1.3 alice')


def jaas(password):
    return 'sasl.jaas.config=%s required username="alice" password="%s";' % (PLAIN_MODULE, password)


def sasl_cases():
    for options, password in (('required \\\r\n    username="alice" \\\r\n    password="a b";   ', 'a b'),
                              ("REQUIRED username='alice' password='a\"b' serviceName=kafka;", 'a"b'),
                              ('sufficient /* comment */ username = alice password = secret ;', 'secret'),
                              (r'required username="alice" password="a\\\\b\\"c;#=\u00e4' + '\xfc";', 'a\\b"c;#=\xe4\xfc')):
        yield Case([*PLAIN, '! comment', 'sasl.jaas.config : %s %s' % (PLAIN_MODULE, options)], 'PLAIN alice ' + password)
    scram = PACKAGE + 'security.scram.ScramLoginModule required username="alice" password="secret"'
    yield Case([*SSL, 'security.protocol=SASL_SSL', 'sasl.mechanism=SCRAM-SHA-512', 'sasl.jaas.config=%s;' % scram],
               'TLSv1.3 anonymous SCRAM-SHA-512 n=alice')
    yield Case([*PLAIN, 'sasl.mechanism=SCRAM-SHA-256', 'sasl.jaas.config=%s tokenauth="true";' % scram], 'SCRAM-SHA-256 n=alice')
    file = write('jaas.conf', 'KafkaServer { a.B required; };\nKafkaClient {\n %s required\n username="alice" password="${secret}";\n};' % PLAIN_MODULE)
    options = '-Djava.security.auth.login.config=%s -Dsecret=from-file' % file
    yield Case(PLAIN, 'PLAIN alice from-file', options=options)
    yield Case([*PLAIN, jaas('own')], 'PLAIN alice own', options=options)
    yield Case(PLAIN, REJECTED, 'needs sasl.jaas.config')
    yield Case([*PLAIN, jaas('a').replace('config', 'confg', 1)], REJECTED, 'sasl.jaas.confg (did you mean sasl.jaas.config?)')
    yield Case(['security.protocol=SASL_PLAINTEXT', 'sasl.jaas.config=com.sun.security.auth.module.Krb5LoginModule required;'], REJECTED,
               'needs useKeyTab=true')
    for setting in 'sasl.client.callback.handler.class', 'sasl.login.callback.handler.class', 'sasl.login.class':
        yield Case([*PLAIN, jaas('a'), setting + '=com.example.Login'], REJECTED, setting + '=com.example.Login is not supported')


def provider_cases():
    providers = ['config.providers=f,d,e'] + ['config.providers.%s.class=%sconfig.provider.%sConfigProvider' % (alias, PACKAGE, kind)
                                               for alias, kind in (('f', 'File'), ('d', 'Directory'), ('e', 'EnvVar'))]
    secrets = write('secrets', 'password=from-file\nprotocol=SASL_PLAINTEXT\nlogin=' + jaas('whole').split('=', 1)[1])
    write('password', 'from-directory')
    for variable, password in (('${f:%s:password}' % secrets, 'from-file'), ('${d:%s:password}' % STATE.name, 'from-directory'),
                               ('a-${e:LOGIN_SECRET}-b', 'a-from-env-b')):
        yield Case([*PLAIN, jaas(variable), *providers], 'PLAIN alice ' + password)
    yield Case([*providers, 'sasl.mechanism=PLAIN', 'sasl.jaas.config=${f:%s:login}' % secrets, 'security.protocol=${f:%s:protocol}' % secrets],
               'PLAIN alice whole')
    for variable, more, refusal in (('${f:%s:absent}' % secrets, [], "has no property 'absent'"), ('${vault:a:b}', [], 'does not list its alias'),
                                    ('${e:LOGIN_SECRET}', ['config.providers.e.param.allowlist.pattern=KAFKA_.*'], 'does not match LOGIN_SECRET')):
        yield Case([*PLAIN, *providers, *more, jaas(variable)], 'PLAIN alice ' + variable, refusal)


def oauth_cases():
    endpoint = TokenEndpoint(CONTEXT, {'RS256': alice.key, 'ES256': signer.key})
    base = ['security.protocol=SASL_PLAINTEXT', 'sasl.mechanism=OAUTHBEARER']
    module = 'sasl.jaas.config=' + OAUTH + 'OAuthBearerLoginModule required '
    token = write('token', make_token(sub='alice') + '\n')
    allowed = '-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=%s,file:%s -Dorg.apache.kafka.sasl.oauthbearer.allowed.files=%s' % (
        endpoint.url, token, ','.join([token, alice.key, signer.key, path('PBE-SHA1-3DES'), path('template')]))

    def case(request, settings, options=''):
        trust = 'ssl.truststore.type="PEM" ssl.truststore.location="%s" ' % authority.certificate
        return Case([*base, 'sasl.login.callback.handler.class=' + OAUTH + 'OAuthBearerLoginCallbackHandler', module + trust + options + ';',
                     *('sasl.oauthbearer.' + setting for setting in ['token.endpoint.url=' + endpoint.url, *settings])],
                    'exp=600 sub=' + request, options=allowed)

    secret = ['client.credentials.client.id=app', 'client.credentials.client.secret=a/b']
    grant = 'grant_type=client_credentials'
    yield case('alice', ['token.endpoint.url=file:' + token])
    yield case('anonymous %s scope=a b app:a/b' % grant, [*secret, 'scope=a%20b'])
    yield case('anonymous %s scope=a+b app:a%%2Fb' % grant, [*secret, 'scope=a+b', 'header.urlencode=true'])
    yield case('anonymous %s scope=a b app:hush pool=p' % grant, [], 'clientId="app" clientSecret="hush" scope="a b" extension_pool="p"')
    yield case('alice %s app:a/b' % grant, secret,
               'ssl.keystore.type="PKCS12" ssl.keystore.location="%s" ssl.keystore.password="store"' % pkcs12('oauth.p12'))
    assertion = 'anonymous client_assertion=(%s) client_assertion_type=client-assertion-type:jwt-bearer %s' + grant
    yield case(assertion % ('exp=600 sub=alice', ''), ['assertion.file=' + token])
    yield case(assertion % ('signed aud=idp exp=300 iss=app nbf=-60', 'client_id=app '),
               [secret[0], 'assertion.claim.iss=app', 'assertion.claim.aud=idp', 'assertion.private.key.file=' + encrypted_key('PBE-SHA1-3DES'),
                'assertion.private.key.passphrase=key'])
    template = write('template', '{"header": {"kid": "7"}, "payload": {"sub": "template"}}')
    yield case('anonymous assertion=(signed kid=7 exp=30 jti=random nbf=-5 sub=template) grant_type=grant-type:jwt-bearer scope=a b',
               ['jwt.retriever.class=' + OAUTH + 'JwtBearerJwtRetriever', 'scope=a b', *('assertion.' + setting for setting in (
                   'algorithm=ES256', 'private.key.file=' + signer.key, 'template.file=' + template, 'claim.sub=setting',
                   'claim.exp.seconds=30', 'claim.nbf.seconds=5', 'claim.jti.include=true'))])
    for settings, refusal in ((['assertion.claim.iss=app'], 'private.key.file: it is not set'),
                              (['assertion.claim.iss=app', 'assertion.private.key.file=' + signer.key], 'must be RS256 for an RSA key'),
                              ([*secret, 'jwt.retriever.class=com.example.Retriever'], 'cannot load Java classes')):
        yield case('', settings)._replace(login=REJECTED, refusal=refusal)
    yield Case([*base, module + 'unsecuredLoginStringClaim_sub="alice" unsecuredLoginListClaim_scope="|a|b" unsecuredLoginNumberClaim_n="2" '
                'unsecuredLoginLifetimeSeconds="90";'], "exp=90 n=2.0 scope=['a', 'b'] sub=alice")


def setUpModule():
    global authority, alice, signer, CONTEXT, SSL, CASES
    os.umask(0o077)  # The console warns about secret files that others can read.
    os.environ['LOGIN_SECRET'] = 'from-env'
    authority = Authority()
    alice, signer = authority.issue('/CN=alice', key_type='rsa'), authority.issue('/CN=signer')
    CONTEXT = server_context(authority.issue(), authority)
    SSL = ['security.protocol=SSL', *authority.settings()]
    CASES = [*tls_cases(), *sasl_cases(), *provider_cases(), *oauth_cases(), *(keytool_cases() if WITH_KEYTOOL else [])]


class ClientProperties(unittest.TestCase):
    def prepare(self, case):
        """Returns a stand-in broker for the case's protocol, and the path of its properties file."""
        protocol = [line.upper() for line in ['PLAINTEXT', *case.lines] if line.startswith(('PLAINTEXT', 'security.protocol'))][-1]
        broker = Broker(case.host, CONTEXT if protocol.endswith('SSL') else None, 'SASL' in protocol or '${' in protocol)
        self.addCleanup(broker.close)
        return broker, write('client.properties', '\n'.join(case.lines))

    @staticmethod
    def wait_for_login(broker, is_running=lambda: True):
        end = time.monotonic() + 60
        while broker.login is None and is_running() and time.monotonic() < end:
            time.sleep(0.005)

    def test_console(self):
        for case in CASES:
            with self.subTest([line[:100] for line in case.lines[-3:]]):
                broker, file = self.prepare(case)
                console = subprocess.Popen([BARNABAS, '-b', broker.address, '--command-config', file, '--timeout', '60', 'broker', 'list'],
                                           env=dict(os.environ, KAFKA_OPTS=case.options), stderr=subprocess.PIPE, text=True, start_new_session=True)
                self.wait_for_login(broker, lambda: console.poll() is None or console.returncode == 3)
                console.kill()
                errors = console.communicate()[1]
                if case.refusal:
                    self.assertEqual((console.returncode, broker.login), (2, None), errors)
                    self.assertIn(case.refusal, errors)
                    continue
                self.assertEqual(broker.login, case.login, errors)
                if case.notice:
                    self.assertIn(case.notice, errors)
                else:
                    self.assertNotRegex(errors, 'ignored|no effect|every user')

    @pytest.mark.only_in_variants('requires the jars of Apache Kafka')
    def test_admin_client(self):
        source = os.path.join(os.path.dirname(os.path.abspath(__file__)), 'AdminClientRunner.java')
        runner = self.enterContext(subprocess.Popen(KAFKA.java('-Dorg.apache.logging.log4j.level=OFF', source), text=True, bufsize=1,
                                                    stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL))
        for case in CASES:
            with self.subTest([line[:100] for line in case.lines[-3:]]):
                broker, file = self.prepare(case)
                print(broker.address, file, case.options, file=runner.stdin)
                result = runner.stdout.readline().strip()
                self.wait_for_login(broker, lambda: result == 'started')
                self.assertEqual(broker.login if result == 'started' else REJECTED, case.login, result)


kafka = Variant('long', 'interop', WITH_KEYTOOL=True)
