"""Runs an Apache Kafka 4.4.0 broker in a Barnabas cluster, with Kerberos and short sessions on every listener.

The nodes log in to each other, Java clients log in to both, and both accept a delegation token that Barnabas made, which Kafka
reads from a snapshot. differential/test_sasl.py covers tokens that Kafka made.
"""
import re

import pytest

from tests.interop.mixed_cluster import TRIMMED, kafka_node
from tests.support.cluster import Cluster, wait_for
from tests.support.java import Tools
from tests.support.kdc_fixture import Kdc
from tests.support.sasl_clients import SCRAM_MODULE
from tests.support.software import CLUSTER_ID

pytestmark = [pytest.mark.interop, pytest.mark.long, pytest.mark.timeout(1800)]


def client_file(kdc, name, *settings):
    with open(kdc.path(name), 'w') as file:
        file.write('\n'.join(['security.protocol=SASL_PLAINTEXT', *settings]))
    return kdc.path(name)


def test_logins_between_both_kinds(cleanup, monkeypatch):
    kdc = Kdc()
    kdc.add('kafka/localhost', 'Ann/admin')
    monkeypatch.setenv('JAVA_TOOL_OPTIONS', '-Djava.security.krb5.conf=' + kdc.config)
    tools = cleanup.enter_context(Tools())
    settings = ['listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT', 'inter.broker.listener.name=PLAINTEXT',
                'listener.name.plaintext.sasl.enabled.mechanisms=GSSAPI,SCRAM-SHA-512', 'sasl.kerberos.service.name=kafka',
                'listener.name.plaintext.scram-sha-512.sasl.jaas.config=%s;' % SCRAM_MODULE, 'connections.max.reauth.ms=5000',
                'sasl.kerberos.principal.to.local.rules=RULE:[2:$1-$2](.*-admin)/L,DEFAULT', 'delegation.token.secret.key=secret',
                *('listener.name.%s.gssapi.sasl.jaas.config=%s' % (name, kdc.jaas('kafka/localhost')) for name in ('plaintext', 'controller'))]
    barnabas, = Cluster(1, 'cluster.id=' + CLUSTER_ID, *TRIMMED, *settings).brokers
    # Java derives the service's principal from a host name, and looks one up for an address.
    barnabas.settings = [setting.replace('127.0.0.1', 'localhost') for setting in barnabas.settings] + ['logger.level=debug']
    barnabas.start()
    kerberos = client_file(kdc, 'kerberos', 'sasl.kerberos.service.name=kafka', 'sasl.jaas.config=' + kdc.jaas('Ann/admin'))

    def at(node, login=kerberos):
        return '--bootstrap-server', 'localhost:%d' % node.port, '--command-config', login

    created = tools('User:ann-admin', 'DelegationTokenCommand', *at(barnabas), '--create', '--max-life-time-period', '-1')
    token_id, hmac = re.search(r'(\S{22}) +(\S{86}==)', created).groups()
    token = client_file(kdc, 'token', 'sasl.mechanism=SCRAM-SHA-512',
                        'sasl.jaas.config=%s username="%s" password="%s" tokenauth=true;' % (SCRAM_MODULE, token_id, hmac))
    for number in range(10):
        tools('Created', 'TopicCommand', *at(barnabas, token), '--create', '--topic', 'early%d' % number, '--partitions', '10')
    wait_for('the metadata log is trimmed', lambda: 'earlier records are covered by a snapshot' in barnabas.log())

    kafka = kafka_node(2, 'broker', *settings, 'controller.quorum.voters=1@localhost:%d' % barnabas.controller_port)
    kafka.settings.append('advertised.listeners=PLAINTEXT://localhost:%d' % kafka.port)
    kafka.start()
    tools(re.escape(hmac), 'DelegationTokenCommand', *at(kafka), '--describe', '--owner-principal', 'User:ann-admin')
    tools('Created', 'TopicCommand', *at(kafka, token), '--create', '--topic', 't', '--replica-assignment', '1:2,2:1', '--config', 'min.insync.replicas=2')
    renewals = barnabas.log().count('re-authenticated as User:kafka with GSSAPI')
    tools('200 records sent', 'ProducerPerformance', *at(kafka), '--topic', 't', '--num-records', '200', '--record-size', '20000', '--throughput', '25')
    tools(r't:0:[1-9]\d*\s+t:1:[1-9]', 'GetOffsetShell', *at(barnabas), '--topic', 't')
    assert barnabas.log().count('re-authenticated as User:kafka with GSSAPI') > renewals
    tools('Completed renew', 'DelegationTokenCommand', *at(kafka), '--renew', '--renew-time-period', '-1', '--hmac', hmac)
    tools('Completed expire', 'DelegationTokenCommand', *at(kafka), '--expire', '--expiry-time-period', '-1', '--hmac', hmac)
    for node in barnabas, kafka:
        tools.until('Authentication failed', 'TopicCommand', *at(node, token), '--list')
    assert 'cannot log in' not in barnabas.log() and hmac not in barnabas.log(), barnabas.log()[-5000:]
