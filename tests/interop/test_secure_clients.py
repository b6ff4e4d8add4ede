"""Tests third-party clients and Kafka's tools against a broker with TLS, SASL, ACLs and quotas.

Each client program takes a CA certificate, a PEM keystore, and one "NAME,ADDRESS,METHOD,SECRET" argument for each of METHODS. For
all of them concurrently, it checks that it may not write to "forbidden-NAME", produces 0, 1, 2... to the topic NAME, consumes in
the group NAME, and prints "NAME VALUE" for each record. It exits on any error, and otherwise runs until it is killed.
"""
import os
import re
import subprocess
from pathlib import Path

import pytest

from tests.support.certificates import Authority
from tests.support.cluster import Broker, free_ports, read, wait_for
from tests.support.downloads import INTEROP, go_command, node_command, python_command
from tests.support.java import Tools, java_client
from tests.support.kafka_client import Conn
from tests.support.sasl_clients import AUDIENCE, ISSUER, PLAIN_MODULE, SigningKey, key_set
from tests.support.secure_cluster_fixture import AUTHORIZER, PASSWORD, jaas

pytestmark = pytest.mark.interop

MECHANISMS = ('PLAIN', 'SCRAM-SHA-256', 'SCRAM-SHA-512', 'OAUTHBEARER')
METHODS = ('TLS', 'MTLS') + MECHANISMS
CLIENTS = {'java': lambda: java_client('SecureClient'),
           'librdkafka': lambda: python_command(INTEROP / 'python/secure_client.py', 'librdkafka'),
           'kafka-python': lambda: python_command(INTEROP / 'python/secure_client.py', 'kafka-python'),
           'franz-go': lambda: go_command('secure_client'),
           'kafkajs': lambda: node_command('secure_client.js')}


class SecureBroker(Broker):
    def __init__(self, tools):
        super().__init__()
        self.authority, self.signing_key, self.tools = Authority(), SigningKey('key', 'RS256'), tools
        self.listeners = {name: 'localhost:%d' % port for name, port in zip(('TLS', 'MTLS', 'SASL', 'REAUTH'), free_ports(4))}
        advertised = ','.join('%s://%s' % item for item in self.listeners.items())
        plain_users = ' '.join('user_%s-PLAIN="%s"' % (client, PASSWORD) for client in CLIENTS)
        self.settings += [
            'listeners=' + advertised.replace('localhost', '127.0.0.1'), 'advertised.listeners=' + advertised, 'inter.broker.listener.name=MTLS',
            'listener.security.protocol.map=TLS:SSL,MTLS:SSL,SASL:SASL_SSL,REAUTH:SASL_SSL', *self.authority.settings(self.authority.issue()),
            'listener.name.mtls.ssl.client.auth=required', 'ssl.principal.mapping.rules=RULE:^CN=(.*)$/$1/',
            'sasl.enabled.mechanisms=' + ','.join(MECHANISMS), 'listener.name.reauth.connections.max.reauth.ms=3000',
            *('listener.name.%s.plain.sasl.jaas.config=%s %s;' % (name, PLAIN_MODULE, plain_users) for name in ('sasl', 'reauth')),
            'sasl.oauthbearer.jwks.endpoint.url=file:' + self.write('keys.json', key_set(self.signing_key)),
            'sasl.oauthbearer.expected.issuer=' + ISSUER, 'sasl.oauthbearer.expected.audience=' + AUDIENCE,
            AUTHORIZER, 'super.users=User:admin', 'group.initial.rebalance.delay.ms=0', 'offsets.topic.num.partitions=1', 'quota.window.num=2']
        self.admin = self.authority.issue('/CN=admin')
        self.admin_config = self.write('admin.properties', 'security.protocol=SSL', *self.authority.settings(self.admin))

    def write(self, name, *lines):
        Path(self.root, name).write_text('\n'.join(lines))
        return os.path.join(self.root, name)

    def tool(self, expected, name, arguments):
        return self.tools(expected, name, '--bootstrap-server', self.listeners['MTLS'], '--command-config', self.admin_config, *arguments.split())

    def alter_user(self, user, arguments):
        self.tool('Completed updating', 'ConfigCommand', '--alter --user %s %s' % (user, arguments))

    def grant(self, user, name):
        """Creates the topic `name`, and lets the user write to it and read it in the group `name`."""
        self.tool('Adding ACLs', 'AclCommand', '--add --allow-principal User:%s --producer --consumer --topic %s --group %s' % (user, name, name))
        with Conn(self.listeners['MTLS'], tls=self.authority.context(self.admin)) as conn:
            assert conn.create_topic(name, 1, 1) == 0


@pytest.fixture(scope='module')
def broker():
    with Tools() as tools:
        node = SecureBroker(tools).start()
        # The broker logs successful logins at the DEBUG level.
        node.tool('Completed updating', 'ConfigCommand', '--alter --broker-logger 1 --add-config root=DEBUG')
        yield node
    assert node.stop() == 0, node.log()[-3000:]
    assert not re.search(PASSWORD + '|eyJ[a-zA-Z0-9]{22}', node.log()), 'the log contains a password or a token'


@pytest.mark.parametrize('client', CLIENTS)
def test_client(broker, client):
    users, cases = {}, []
    for method in METHODS:
        name = client + '-' + method
        users[name] = 'ANONYMOUS' if method == 'TLS' else name
        if method.startswith('SCRAM'):
            broker.alter_user(name, '--add-config %s=[password=%s]' % (method, PASSWORD))
        broker.grant(users[name], name)
        listener = method if method not in MECHANISMS else 'REAUTH'
        secret = broker.signing_key.token(sub=name) if method == 'OAUTHBEARER' else PASSWORD
        cases.append(','.join([name, broker.listeners[listener], method, secret]))
    keystore = broker.authority.issue('/CN=%s-MTLS' % client).keystore
    output = broker.write(client)
    with open(output, 'w') as out:
        process = subprocess.Popen(CLIENTS[client]() + [broker.authority.certificate, keystore] + cases, stdout=out)

    def consumed(name):
        assert process.poll() is None, '%s failed:\n%s' % (client, '\n'.join(re.findall('.*(?:WARN|ERROR).*', broker.log())[-10:]))
        values = [int(value) for value in re.findall(r'(?m)^%s (\d+)\n' % name, read(output))]
        # A producer without idempotence can repeat a record if its session expires while the request is in transit.
        assert list(dict.fromkeys(values)) == list(range(len(set(values)))), (name, values)
        return len(values)

    try:
        for name, user in users.items():
            wait_for(name + ' consumes', lambda: consumed(name))
            wait_for('the denial', lambda: re.search(r'User:%s at .* was denied \w+ on Topic:forbidden-%s ' % (re.escape(user), name), broker.log()))
        for mechanism in MECHANISMS:
            name = client + '-' + mechanism
            line = 're-authenticated as User:%s with %s' % (name, mechanism)
            wait_for(name + ' re-authenticates', lambda: consumed(name) and broker.log().count(line) >= 2)
        for name, before in [(name, consumed(name)) for name in users]:
            wait_for(name + ' continues', lambda: consumed(name) > before + 3)
    finally:
        process.kill()
        process.wait()


def test_tools_and_quota(broker):
    """Creates a user with ACLs and a quota, and removes each of them. Kafka's own producer shows the effects."""
    config = broker.write('ann.properties', 'bootstrap.servers=' + broker.listeners['SASL'], 'security.protocol=SASL_SSL',
                          'sasl.mechanism=SCRAM-SHA-512', 'sasl.jaas.config=' + jaas('ann'), *broker.authority.settings())
    produce = ('ProducerPerformance', '--command-config', config, *'--topic t --num-records 80 --record-size 5000 --throughput -1 --print-metrics'.split())
    throttle_ms = r'(?s)\b80 records sent.*produce-throttle-time-max\S* +: '
    broker.alter_user('ann', '--add-config SCRAM-SHA-512=[iterations=8192,password=%s]' % PASSWORD)
    broker.alter_user('ann', '--add-config producer_byte_rate=80000')
    broker.grant('ann', 't')
    broker.tool('(?s)producer_byte_rate=80000.*SCRAM-SHA-512=iterations=8192', 'ConfigCommand', '--describe --user ann')
    broker.tool(r'principal=User:ann, host=\*, operation=WRITE, permissionType=ALLOW', 'AclCommand', '--list --topic t')
    broker.tools(throttle_ms + '[1-9]', *produce)
    assert re.search('WARN.*ann.*producer_byte_rate', broker.log())
    broker.alter_user('ann', '--delete-config producer_byte_rate')
    broker.tools.until(throttle_ms + r'0\.0', *produce)

    describe = ('TopicCommand', '--bootstrap-server', broker.listeners['SASL'], '--command-config', config, '--describe', '--topic', 't')
    broker.tool('', 'AclCommand', '--remove --force --topic t')
    assert 'User:ann' not in broker.tool('', 'AclCommand', '--list --topic t')
    broker.tools.until("Topic 't' does not exist", *describe)
    broker.alter_user('ann', '--delete-config SCRAM-SHA-512')
    broker.tools.until('SaslAuthenticationException|invalid credentials', *describe)
    for entity, quota in (('--user-defaults --client app', 'consumer_byte_rate=5000'), ('--ip 192.0.2.1', 'connection_creation_rate=5')):
        broker.tool('Completed updating', 'ConfigCommand', '--alter %s --add-config %s' % (entity, quota))
        broker.tool(quota, 'ConfigCommand', '--describe ' + entity)
