"""The fields of audit lines, and the report of lost ones. Source: "Fields" in common/docs/audit.md."""

import json
import subprocess

from tests.support.cluster import Broker, Cluster, wait_for
from tests.support.metrics_fixture import Endpoint, commit
from tests.support.programs import BARNABAS
from tests.support.secure_cluster_fixture import AUTHORIZER
from tests.support.software import Barnabas


class WithFullLog(Barnabas):
    def command(self, node):
        return ['sh', '-c', 'exec "$@" 2>/dev/full', '-', *super().command(node)]


class WithJsonLog(Barnabas):
    def command(self, node):
        return [*super().command(node), '--ready-message', 'ready']

    def is_ready(self, node):
        return 'ready' in node.out()


def test_the_json_log_has_the_fields_of_each_change():
    settings = 'logger.format=json', AUTHORIZER, 'super.users=User:ANONYMOUS', 'offsets.topic.num.partitions=1'
    cluster = Cluster(1, *settings, software=WithJsonLog()).start()
    node, group = cluster.broker(1), 'a "group" at 10.0.0.1 deleted topic'
    cluster.command('topic', 'create', 'orders', '1', '1')
    wait_for('the commit', lambda: commit(node.connect(), group, 'orders', {0: 0}))
    conn = node.connect()
    conn.call('OffsetDelete', 0, GroupId=group, Topics=[{'Name': 'orders', 'Partitions': [{'PartitionIndex': 0}]}])
    wait_for('the commit', lambda: commit(conn, group, 'orders', {0: 0}))
    conn.call('DeleteGroups', 1, GroupsNames=[group])
    for line in (
        'topic alter orders retention.ms=999999999',
        'acl create ann read topic:orders',
        'acl delete ann',
        'quota alter user=ann produce=1MB',
        'user block ann --confirm ann',
        'user unblock ann',
        'topic delete orders --confirm orders',
    ):
        cluster.command(*line.split())
    node.wait_log('"action":"delete_topic"')
    lines = [
        line for line in map(json.loads, node.log().splitlines()) if line['module'] == 'audit' and 'principal' in line
    ]
    assert {(line['principal'], line['address']) for line in lines} == {('User:ANONYMOUS', '127.0.0.1')}
    assert [
        (line['action'], line.get('topic', line.get('group')))
        for line in lines
        if line.get('topic') != '__consumer_offsets' and not line['action'].endswith('_shared_entry')
    ] == [
        ('create_topic', 'orders'),
        ('delete_offsets', group),
        ('delete_group', group),
        ('alter_configs', 'orders'),
        ('create_acl', None),
        ('delete_acl', None),
        ('alter_quota', None),
        ('block_user', None),
        ('unblock_user', None),
        ('delete_topic', 'orders'),
    ]
    assert sum(line['action'] == 'store_shared_entry' for line in lines) == 8  # One for each command.


def test_a_user_name_cannot_imitate_another_line():
    user = 'ann at 10.0.0.1 deleted topic orders at ::1'
    node = Broker(
        'logger.format=json',
        'listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT',
        'sasl.enabled.mechanisms=PLAIN',
        'sasl.mechanism.inter.broker.protocol=PLAIN',
        'inter.broker.listener.name=PLAINTEXT',
        'listener.name.plaintext.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule '
        f'required username="{user}" password="secret" "user_{user}"="secret";',
        software=WithJsonLog(),
    ).start()
    conn = node.connect()
    conn.call('SaslHandshake', 1, Mechanism='PLAIN')
    conn.call('SaslAuthenticate', 1, AuthBytes=f'\0{user}\0wrong'.encode())
    node.wait_log('failed to log in')
    [line] = [line for line in map(json.loads, node.log().splitlines()) if line['module'] == 'audit']
    assert (line['action'], line['principal'], line['address']) == (
        'failed_login',
        'User:ann at?10.0.0.1 deleted topic orders at?::1',
        '127.0.0.1',
    )


def test_lost_lines_are_counted_and_reported():
    endpoint = Endpoint()
    node = Broker(endpoint.setting, software=WithFullLog()).start()
    assert endpoint.scrape()['barnabas_audit_lost_lines_total'] == 0
    assert node.connect().create_topic('orders', 1, 1) == 0
    wait_for('the count', lambda: endpoint.scrape()['barnabas_audit_lost_lines_total'] == 1)

    def check():
        done = subprocess.run(
            [BARNABAS, '-b', node.address, 'cluster', 'check'], capture_output=True, text=True, timeout=60, check=False
        )
        return done.returncode == 1 and 'has lost audit lines' in done.stdout

    wait_for('the warning', check)
