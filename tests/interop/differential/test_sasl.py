"""Runs a Kafka node and a Barnabas broker as one cluster, with SASL and short sessions on every listener. Compares
their answers to the same SASL conversations, and checks that each replicates from the other across session renewals.
"""
import base64
import pathlib
import types

import pytest

from tests.support import sasl_clients as clients
from tests.support.cluster import Broker, Cluster, wait_for
from tests.support.protocol_codec import load_apis
from tests.support.record_batch_builder import batch_of
from tests.support.software import CLUSTER_ID, KAFKA

from .broker_fixtures import KAFKA_FEATURES, Connection

pytestmark = pytest.mark.interop

SESSION_MS = 6000
SCRAM = 'SCRAM-SHA-256'
METADATA = ('Metadata', 1, dict(Topics=[]))
# The outcomes (Kafka, Barnabas) of the first step that differs. compatibility.md and corner-cases.md give the reasons.
INTENDED = {'repeated nonce': ('SASL_AUTHENTICATION_FAILED', 'NONE'), 'request during the exchange': ('served', 'disconnected'),
            'renewal with another mechanism': ('NONE', 'UNSUPPORTED_SASL_MECHANISM')}


def handshake(mechanism):
    return 'SaslHandshake', 1, dict(Mechanism=mechanism)


def message(data, version=2):
    return 'SaslAuthenticate', version, dict(AuthBytes=data)


def conversations(key, token):
    """Returns {name: steps}. A step is a request, or a function that builds one from the previous response."""
    def plain(data, version=2):
        return [handshake('PLAIN'), message(data, version)]

    def scram(password, nonce_prefix='', first=b'n=node,r=abc'):
        return [handshake(SCRAM), message(b'n,,' + first),
                lambda last: message(clients.scram_final(first, last['AuthBytes'], password, nonce_prefix)[0])]

    def delegated(password=base64.b64encode(token['Hmac']).decode(), token_id=token['TokenId'], extension=',tokenauth=true'):
        return scram(password, first=('n=%s,r=abc%s' % (token_id, extension)).encode())

    def bearer(**claims):
        return [handshake('OAUTHBEARER'), message(clients.bearer_message(key.token(**claims))), message(b'\1')]

    login = plain(b'\0node\0secret')
    return {
        'no login': [('ApiVersions', 0, {})], 'no handshake': [message(b'\0node\0secret')], 'Kerberos': [handshake('GSSAPI')],
        'disabled mechanism': [handshake('SCRAM-SHA-512')], 'lower case': [handshake('plain')], 'PLAIN': login,
        'version 0': plain(b'\0node\0secret', 0), 'version 1': plain(b'node\0node\0secret', 1), 'empty': plain(b''),
        'wrong password': plain(b'\0node\0wrong'), 'other identity': plain(b'ann\0node\0secret'), 'extra field': plain(b'\0node\0secret\0'),
        'request during the exchange': [handshake('PLAIN')], 'message after the login': login + [message(b'')],
        'renewal': login + login, 'renewal as another user': login + plain(b'\0ann\0secret'),
        'renewal with another mechanism': login + [handshake(SCRAM)], 'SCRAM': scram('secret'), 'wrong proof': scram('wrong'),
        'repeated nonce': scram('secret', 'abc'), 'wrong nonce': scram('secret', 'x'),
        'unknown user': [handshake(SCRAM), message(b'n,,n=eve,r=abc')], 'malformed': [handshake(SCRAM), message(b'hello')],
        'delegation token': delegated(), 'upper-case extension value': delegated(extension=',tokenauth=TRUE'), 'wrong HMAC': delegated('wrong'),
        'unknown token id': delegated(token_id='node')[:2], 'token without the extension': delegated(extension='')[:2],
        'token, then password': delegated() + scram('secret'), 'token made with a token': delegated() + [('CreateDelegationToken', 3, {})],
        'token': bearer(), 'expired token': bearer(exp=1), 'wrong issuer': bearer(iss='x'), 'wrong audience': bearer(aud='x')}


def converse(apis, broker, steps):
    """Yields what is comparable in each response. A final Metadata request shows whether the client is served."""
    connection, response = Connection(types.SimpleNamespace(apis=apis, process=broker)), None
    with connection.socket:
        for step in steps + [METADATA]:
            connection.send(*(step(response) if callable(step) else step))
            response = connection.receive()
            code = response.get('ErrorCode')
            names = {None: 'served', 0: 'NONE', 33: 'UNSUPPORTED_SASL_MECHANISM', 58: 'SASL_AUTHENTICATION_FAILED'}
            reply = response.get('AuthBytes', b'')
            yield (response.get('Failure') or names.get(code, code), sorted(response.get('Mechanisms', [])), response.get('SessionLifetimeMs'),
                   response.get('ErrorMessage') is None, reply if reply.startswith(b'{') else reply[:2])


def start_cluster(key):
    kafka, = Cluster(1, software=KAFKA).brokers
    keys = pathlib.Path(kafka.root, 'keys.json')
    keys.write_text(clients.key_set(key))
    kafka.environment['JAVA_TOOL_OPTIONS'] = '-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=' + keys.as_uri()
    login = ' username="node" password="secret" user_node="secret" user_ann="secret";'
    listener = 'listener.name.plaintext.'
    settings = [
        'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT', 'inter.broker.listener.name=PLAINTEXT',
        'controller.listener.names=CONTROLLER', 'controller.quorum.voters=1@' + kafka.controller_address,
        'connections.max.reauth.ms=%d' % SESSION_MS, 'sasl.enabled.mechanisms=PLAIN,OAUTHBEARER,' + SCRAM,
        'sasl.mechanism.inter.broker.protocol=' + SCRAM, 'sasl.mechanism.controller.protocol=PLAIN',
        'listener.name.controller.sasl.enabled.mechanisms=PLAIN', 'listener.name.controller.plain.sasl.jaas.config=' + clients.PLAIN_MODULE + login,
        listener + 'plain.sasl.jaas.config=' + clients.PLAIN_MODULE + login, listener + 'scram-sha-256.sasl.jaas.config=' + clients.SCRAM_MODULE + login,
        listener + 'oauthbearer.sasl.jaas.config=%s;' % clients.OAUTH_MODULE,
        listener + 'oauthbearer.sasl.server.callback.handler.class=org.apache.kafka.common.security.oauthbearer.OAuthBearerValidatorCallbackHandler',
        'sasl.oauthbearer.jwks.endpoint.url=' + keys.as_uri(), 'sasl.oauthbearer.expected.issuer=' + clients.ISSUER,
        'sasl.oauthbearer.expected.audience=' + clients.AUDIENCE, 'delegation.token.secret.key=key']
    kafka.settings += settings
    kafka.format_args = ['--add-scram', SCRAM + '=[name=node,password=secret]'] + ['--feature=' + feature for feature in KAFKA_FEATURES]
    barnabas = Broker('node.id=2', 'process.roles=broker', 'cluster.id=' + CLUSTER_ID, *settings)
    barnabas.options = ['--verbose']
    return kafka.start(), barnabas.start()


def call(broker, method, *arguments):
    with clients.SaslConn(broker.address, 'PLAIN') as conn:
        conn.authenticate(b'\0node\0secret')
        return getattr(conn, method)(*arguments)


def check_replication(kafka, barnabas):
    assert call(barnabas, 'create_topic', 't', 2, 2, [('min.insync.replicas', '2')]) == 0
    renewal = 're-authenticated as User:node with ' + SCRAM
    wait_for('Kafka renews its session twice', lambda: barnabas.log().count(renewal) >= 2)
    leaders = call(kafka, 'leaders', 't')
    assert sorted(leaders.values()) == [1, 2], leaders
    for (topic, partition), leader in leaders.items():
        result = call((kafka, barnabas)[leader - 1], 'produce', topic, {partition: batch_of([b'replicated'])})
        assert result == {partition: (0, 0)}, result
    # Kafka would have closed any connection whose session Barnabas had not renewed.
    assert 'cannot log in' not in barnabas.log() and 'closed the connection' not in barnabas.log(), barnabas.log()


def create_token(apis, brokers):
    """Barnabas forwards the request, so Kafka's controller makes the token."""
    def call_as_node(broker, api, body):
        connection = Connection(types.SimpleNamespace(apis=apis, process=broker))
        with connection.socket:
            for step in handshake('PLAIN'), message(b'\0node\0secret'), (api, 3, body):
                connection.send(*step)
                response = connection.receive()
        return response
    token = call_as_node(brokers[1], 'CreateDelegationToken', {})
    assert token['ErrorCode'] == 0, token
    for broker in brokers:
        listed, = wait_for('the token is listed', lambda: call_as_node(broker, 'DescribeDelegationToken', dict(Owners=None))['Tokens'])
        assert listed['Hmac'] == token['Hmac']
    return token


def test_replication_and_conversations():
    apis, key = load_apis(), clients.SigningKey('key', 'RS256')
    brokers = start_cluster(key)
    check_replication(*brokers)
    cases, failures = conversations(key, create_token(apis, brokers)), []
    for name, steps in cases.items():
        kafka, barnabas = (list(converse(apis, broker, steps)) for broker in brokers)
        if next(((a[0], b[0]) for a, b in zip(kafka, barnabas) if a != b), None) != INTENDED.get(name):
            failures.append('%s:\n  Kafka    %s\n  Barnabas %s' % (name, kafka, barnabas))
    assert not failures, '\n'.join(failures)
