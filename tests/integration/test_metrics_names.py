"""The names in the metrics of a node with an authorizer. Source: "Names and ACLs" in common/docs/monitoring.md."""

import base64
import concurrent.futures
import http.client
import re

import pytest

from tests.support.cluster import Broker, wait_for
from tests.support.metrics_fixture import Endpoint, commit, set_quota, users_setting
from tests.support.record_batch_builder import batch
from tests.support.secure_cluster_fixture import AUTHORIZER

TOPIC, GROUP, CLUSTER, LITERAL, DESCRIBE, DESCRIBE_CONFIGS, DENY, ALLOW = 2, 3, 4, 3, 8, 10, 2, 3
NAMES = {'layoffs', 'menu', 'payroll', 'canteen', 'client_id="tests"'}
JAAS = 'KafkaServer { org.apache.kafka.common.security.plain.PlainLoginModule required user_ann="a" user_bob="b"; };'


class Node:
    """Until an ACL covers a resource, everyone may use it."""

    def __init__(self, *settings):
        self.endpoint = Endpoint()
        self.broker = Broker(
            self.endpoint.setting,
            AUTHORIZER,
            'allow.everyone.if.no.acl.found=true',
            'offsets.topic.num.partitions=1',
            *settings,
        )
        self.conn = self.broker.start().connect()
        set_quota(self.conn, {'client-id': 'tests'}, producer_byte_rate=1e9)
        for topic, group in ('layoffs', 'payroll'), ('menu', 'canteen'):
            assert self.conn.create_topic(topic, 1, 1) == 0
            wait_for('the write', lambda topic=topic: self.conn.produce(topic, {0: batch(3, 1)})[0][0] == 0)
            wait_for('the commit', lambda topic=topic, group=group: commit(self.conn, group, topic, {0: 1}))

    def add_acl(self, user, kind, name, permission=ALLOW, host='*', operation=DESCRIBE):
        acl = {
            'ResourceType': kind,
            'ResourceName': name,
            'ResourcePatternType': LITERAL,
            'Principal': 'User:' + user,
            'Host': host,
        }
        results = self.conn.call(
            'CreateAcls', 1, Creations=[{**acl, 'Operation': operation, 'PermissionType': permission}]
        )['Results']
        assert results[0]['ErrorCode'] == 0

    def scrape(self, login=None, source='127.0.0.1'):
        conn = http.client.HTTPConnection(self.endpoint.address, timeout=60, source_address=(source, 0))
        try:
            conn.request(
                'GET',
                '/metrics',
                headers={'Authorization': 'Basic ' + base64.b64encode(login).decode()} if login else {},
            )
            response = conn.getresponse()
            assert response.status == 200
            return response.read().decode()
        finally:
            conn.close()

    def names(self, **options):
        text = self.scrape(**options)
        return {name for name in NAMES if name in text}


def test_a_hidden_name_gets_a_pseudonym():
    node = Node()
    node.add_acl('hr', TOPIC, 'layoffs')
    node.add_acl('hr', GROUP, 'payroll')
    wait_for('the ACLs', lambda: node.names() == {'menu', 'canteen'})
    series = node.endpoint.scrape()
    lags = {
        re.sub(r'(id|hidden):[\w-]+', r'\1', name): value
        for name, value in series.items()
        if name.startswith('kafka_consumergroup_lag_sum')
    }
    assert lags == {
        'kafka_consumergroup_lag_sum{consumergroup="hidden",topic="id"}': 2,
        'kafka_consumergroup_lag_sum{consumergroup="canteen",topic="menu"}': 2,
    }
    assert {name for name in series if 'consumergroup="hidden:' in name} <= set(node.endpoint.scrape())
    assert any(name.startswith('barnabas_quota_limit') for name in series) and 'topic="__consumer_offsets"' in ''.join(
        series
    )


def test_each_address_sees_what_its_acls_allow():
    node = Node()
    for kind in TOPIC, GROUP:
        node.add_acl('ANONYMOUS', kind, '*', host='127.0.0.2')
        node.add_acl('ANONYMOUS', kind, '*', host='127.0.0.3')
    node.add_acl('ANONYMOUS', TOPIC, 'layoffs', DENY, host='127.0.0.3')
    node.add_acl('ANONYMOUS', CLUSTER, 'kafka-cluster', operation=DESCRIBE_CONFIGS)
    expected = {'127.0.0.1': set(), '127.0.0.2': NAMES, '127.0.0.3': {'menu', 'payroll', 'canteen'}}
    wait_for('the ACLs', lambda: node.names(source='127.0.0.3') == expected['127.0.0.3'])
    with concurrent.futures.ThreadPoolExecutor(6) as pool:
        assert list(pool.map(lambda source: node.names(source=source), [*expected] * 2)) == [*expected.values()] * 2


@pytest.mark.parametrize('is_own', [True, False])
def test_only_the_endpoints_own_users_see_all_names(is_own, tmp_path):
    (tmp_path / 'jaas.conf').write_text(JAAS)
    users = users_setting(ann='a', bob='b') if is_own else f'java.security.auth.login.config={tmp_path}/jaas.conf'
    node = Node('metrics.security.protocol=SASL_PLAINTEXT', users)
    node.add_acl('ann', TOPIC, '*')
    node.add_acl('ann', GROUP, '*')
    wait_for('the ACLs', lambda: node.names(login=b'bob:b') == (NAMES if is_own else set()))
    assert node.names(login=b'ann:a') == NAMES


def test_a_label_has_no_control_characters():
    node = Node()
    for group in 'a\x1b[2J', 'a\n[2J', 'a\u202e[2J':
        wait_for('the commit', lambda group=group: commit(node.conn, group, 'menu', {0: 1}))
    assert (
        len(
            [
                name
                for name in node.endpoint.scrape()
                if name.startswith('kafka_consumergroup_members{consumergroup="a?[2J~')
            ]
        )
        == 3
    )
