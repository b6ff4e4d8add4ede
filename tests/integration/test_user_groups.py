"""ACLs for the groups in OAuth tokens. Source of the expected values: "Groups of users" in common/docs/security.md."""
import re
import subprocess
import uuid
from pathlib import Path

import pytest

from tests.support.cluster import wait_for
from tests.support.kafka_client import Conn
from tests.support.programs import BARNABAS
from tests.support.record_batch_builder import batch_of
from tests.support.sasl_clients import OAUTH_MODULE, SaslConn, bearer_message
from tests.support.single_sign_on_fixture import CLAIM, SingleSignOnCluster
from tests.support.software import KAFKA

TOPIC_DENIED, GROUP_DENIED, CLUSTER_DENIED, UNSUPPORTED_VERSION, POLICY_VIOLATION, TOKEN_NOT_ALLOWED = 29, 30, 31, 35, 44, 64


@pytest.fixture
def sso():
    cluster = SingleSignOnCluster(1, CLAIM + '=groups', 'delegation.token.secret.key=secret')
    cluster.add_listener(*cluster.brokers).start().command('topic', 'create', 'orders', '1', '1')
    return cluster


def write(conn, topic='orders'):
    return conn.produce(topic, {0: batch_of([b'x'])})[0][0]


def create_acl(conn, principal):
    acl = dict(ResourceType=2, ResourceName='t', ResourcePatternType=3, Principal=principal, Host='*', Operation=3, PermissionType=2)
    return conn.call('CreateAcls', 1, Creations=[acl])['Results'][0]['ErrorCode']


def console(cluster, line):
    done = subprocess.run([BARNABAS, '-b', cluster.bootstrap, *line.split()], capture_output=True, text=True, timeout=60)
    return done.returncode, ' '.join((done.stdout + done.stderr).split())


def test_groups_allow_and_deny(sso):
    node, many = sso.broker(1), ['team-%d' % number for number in range(999)]
    sso.change_acls('create Group:shop write topic:ord*')
    sso.change_acls('create --deny Group:contractors write topic:*')
    sso.change_acls('create bob write topic:orders')
    for user, groups, expected in [('alice', ['shop'], 0), ('alice', [], TOPIC_DENIED), ('alice', ['Shop', 'shop2', 'sho', '*'], TOPIC_DENIED),
                                   ('alice', ['shop', 'contractors'], TOPIC_DENIED), ('alice', many + ['shop'], 0), ('shop', [], TOPIC_DENIED),
                                   ('bob', [], 0), ('bob', ['contractors'] + many, TOPIC_DENIED), ('bob', ['a', 'a'], 0)]:
        assert write(sso.log_in(node, sub=user, groups=groups)) == expected, (user, groups[:4])
    assert 'to the user or its groups (none)' in node.log() and 'Deny Group:contractors' in node.log()
    sso.change_acls('create --deny Group:* write topic:orders')
    assert [write(sso.log_in(node, sub='bob', groups=groups)) for groups in ([], ['a'])] == [0, TOPIC_DENIED]


def test_the_tokens_of_real_providers_log_in_and_escape_no_denial(sso):
    """Source: Keycloak's OIDCAttributeMapperHelper, Microsoft's reference of access token claims, and AD FS."""
    node, overage = sso.broker(1), {'_claim_names': {'groups': 'src1'}, '_claim_sources': {'src1': {'endpoint': 'https://graph.example'}}}
    sso.command('topic', 'create', 'payroll', '1', '1')
    sso.change_acls('create bob write topic:*')
    sso.change_acls('create Group:shop write topic:orders')
    sso.change_acls('create --deny Group:contractors write topic:payroll')
    sso.command('acl', 'create', 'Group:Domain Users', 'write', 'topic:orders')
    for claims, may_write_payroll in [({}, False), (overage, False), ({'hasgroups': True}, False), ({**overage, 'groups': []}, False),
                                      ({'groups': ''}, False), ({'groups': 'contractors'}, False), ({'groups': 'shop'}, True),
                                      ({'groups': 'staff,contractors'}, False), ({'groups': 'contractors staff'}, False),
                                      ({'groups': '["a", "contractors"]'}, False), ({'groups': 'former-contractors staff'}, True),
                                      ({'groups': 'Domain Users'}, True), ({'groups': ['staff,contractors']}, True)]:
        conn = sso.log_in(node, sub='bob', **claims)
        assert [write(conn), write(conn, 'payroll') == 0] == [0, may_write_payroll], claims
    for claims, expected in ({}, TOPIC_DENIED), ({'groups': 'shop'}, 0), ({'groups': 'Domain Users'}, 0), ({'groups': 'shop floor'}, TOPIC_DENIED):
        assert write(sso.log_in(node, **claims)) == expected, claims


def test_a_session_without_the_claim_outlasts_a_change_of_settings(sso):
    sso.change_acls('create alice write topic:orders')
    conn = sso.log_in(sso.broker(1))
    sso.command('cluster', 'alter', CLAIM + '=resource_access.kafka.example.com.roles')
    sso.command('user', 'block', 'mallory', '--confirm', 'mallory')
    assert write(conn) == 0
    sso.change_acls('create Group:shop write topic:orders')
    roles = {'kafka': {'roles': ['other']}, 'kafka.example.com': {'roles': ['shop']}}
    assert write(sso.log_in(sso.broker(1), sub='bob', resource_access=roles)) == 0


def test_a_token_with_a_malformed_claim_is_refused(sso):
    for groups in 'a\nb', 7, {'shop': True}, [7], ['shop', None], [['shop']], [''], ['a\nb'], ['a\0b'], ['g'] * 1001, ['g' * 20000] * 2:
        with pytest.raises(PermissionError):
            sso.log_in(sso.broker(1), groups=groups)
    assert "the token of 'alice' has no valid 'groups' claim" in sso.broker(1).log()


def test_a_reauthentication_ends_the_cached_decisions(sso):
    def fetch(session_id=0, epoch=-1):
        topics = [dict(Topic='orders', Partitions=[dict(Partition=0, FetchOffset=0, PartitionMaxBytes=1000)])] if epoch <= 0 else []
        response = conn.call('Fetch', 11, MaxBytes=1000, SessionId=session_id, SessionEpoch=epoch, Topics=topics)
        return response['SessionId'], [topic['Partitions'][0]['ErrorCode'] for topic in response['Responses']]

    def listed():
        topics = conn.call('Metadata', 9, Topics=None, IncludeTopicAuthorizedOperations=True)['Topics']
        return [(topic['Name'], bool(topic['TopicAuthorizedOperations'] & 1 << 3)) for topic in topics]
    node = sso.broker(1)
    sso.change_acls('create Group:shop read topic:orders')
    conn = sso.log_in(node, groups=['shop'])
    session, _ = fetch(epoch=0)
    assert fetch(session, 1) == (session, []) and fetch() == fetch() == (0, [0]) and listed() == [('orders', True)]
    sso.log_in(node, conn, groups=['other'])
    assert fetch(session, 2) == (session, [TOPIC_DENIED]) and fetch() == (0, [TOPIC_DENIED]) and listed() == []
    sso.log_in(node, conn, groups=['shop'])
    assert fetch() == (0, [0]) and listed() == [('orders', True)]


@pytest.mark.slow
def test_a_pattern_is_resolved_again_for_new_groups(sso):
    def assignment():
        response = conn.call('ConsumerGroupHeartbeat', 1, GroupId='g', MemberId='m', MemberEpoch=0, RebalanceTimeoutMs=30000,
                             SubscribedTopicRegex='ord.*', TopicPartitions=[])
        return response['ErrorCode'] == 0 and [len(response['Assignment']['TopicPartitions'])]
    sso.change_acls('create alice read group:g')
    sso.change_acls('create Group:shop read topic:orders')
    conn = sso.log_in(sso.broker(1), groups=[])
    conn.find_coordinator('g')
    assert wait_for('the group', assignment) == [0]
    sso.log_in(sso.broker(1), conn, groups=['shop'])
    wait_for('the topic', lambda: assignment() == [1])


def test_a_session_with_groups_creates_no_delegation_token(sso):
    for groups in None, [], ['shop']:
        response = sso.log_in(sso.broker(1), groups=groups).call('CreateDelegationToken', 2, Renewers=[], MaxLifetimeMs=-1)
        assert response['ErrorCode'] == TOKEN_NOT_ALLOWED


def test_a_dynamic_claim_ends_the_sessions_without_groups():
    cluster = SingleSignOnCluster(1)
    node = cluster.add_listener(*cluster.brokers).start().broker(1)
    earlier = cluster.log_in(node, realm={'roles': ['shop']})
    cluster.command('cluster', 'alter', CLAIM + '=realm.roles')
    with pytest.raises(ConnectionError):
        earlier.receive(1)
    assert "would not apply the ACLs for a user's groups" in console(cluster, 'cluster check --migration')[1]
    cluster.change_acls('create Group:shop create topic:*')
    for name, claims in ('nested', {'realm': {'roles': ['shop']}}), ('dotted', {'realm.roles': ['shop']}):
        assert cluster.log_in(node, **claims).create_topic(name, 1, 1) == 0


@pytest.mark.slow
def test_groups_travel_to_the_controller():
    cluster = SingleSignOnCluster(2, CLAIM + '=groups', controllers=1)
    node = cluster.add_listener(*cluster.brokers).start().broker(2)
    cluster.change_acls('create Group:shop create,describe topic:*')
    cluster.change_acls('create --deny Group:contractors create topic:*')
    cluster.change_acls('create Group:shop read group:app')
    member, contractor = (cluster.log_in(node, groups=groups) for groups in (['shop'], ['shop', 'contractors']))
    assert contractor.create_topic('denied', 1, 1) == TOPIC_DENIED and member.create_topic('orders', 1, 1) == 0
    cluster.change_acls('create bob create topic:*')
    for groups, expected in (None, TOPIC_DENIED), ('shop,contractors', TOPIC_DENIED), ('Domain Users', 0):
        assert cluster.log_in(node, sub='bob', groups=groups).create_topic('_bob', 1, 1) == expected, groups
    for conn, topic in (contractor, 'denied'), (member, 'automatic'):
        conn.call('Metadata', 9, Topics=[dict(Name=topic)], AllowAutoTopicCreation=True)

    def has_internal_topic():  # The coordinator's broker creates it in the client's name.
        topology = dict(Epoch=0, Subtopologies=[dict(SubtopologyId='0', SourceTopics=['orders'], StateChangelogTopics=[dict(Name='app-store')])])
        conn.call('StreamsGroupHeartbeat', 0, GroupId='app', MemberId='m', MemberEpoch=0, RebalanceTimeoutMs=30000, Topology=topology,
                  ActiveTasks=[], StandbyTasks=[], WarmupTasks=[], ProcessId='p')
        return ('app-store', 0) in conn.leaders()
    coordinator = wait_for('the coordinator', lambda: max(member.find_coordinator('app')[1], 0))
    conn = cluster.log_in(cluster.broker(coordinator), groups=['shop'])
    wait_for('the internal topic', has_internal_topic)
    wait_for('the topics', lambda: {topic for topic, _ in member.leaders() if topic[0] != '_'} == {'orders', 'automatic', 'app-store'})


@pytest.mark.slow
def test_every_denial_applies_on_a_broker_without_the_claim():
    def create_token():
        return unknown.call('CreateDelegationToken', 2, Renewers=[], MaxLifetimeMs=-1)['ErrorCode']
    cluster = SingleSignOnCluster(2, 'delegation.token.secret.key=secret', controllers=1)
    configured, node = cluster.brokers
    configured.settings.append(CLAIM + '=groups')
    cluster.add_listener(*cluster.brokers).start()
    cluster.change_acls('create User:* create,write topic:*')
    for topic in 'orders', 'payroll':
        cluster.command('topic', 'create', topic, '1', '1')
        cluster.command('partition', 'reassign', topic + '-0', '2')
    unknown = cluster.log_in(node, groups=['contractors'])
    wait_for('the leaders', lambda: write(unknown) == write(unknown, 'payroll') == 0)
    assert create_token() == 0

    cluster.change_acls('create Group:contractors delete topic:orders')
    cluster.change_acls('create --deny Group:contractors all topic:pay*')
    assert [write(unknown), write(unknown, 'payroll')] == [0, TOPIC_DENIED]
    assert unknown.call('DeleteRecords', 1, Topics=[dict(Name='orders', Partitions=[dict(PartitionIndex=0, Offset=0)])],
                        TimeoutMs=30000)['Topics'][0]['Partitions'][0]['ErrorCode'] == TOPIC_DENIED
    node.wait_log("applies because the user's groups are unknown; set sasl.oauthbearer.groups.claim.name")
    assert create_token() == TOKEN_NOT_ALLOWED
    # The controller decides the same request of the same user, with and without knowing its groups.
    assert [unknown.create_topic(topic, 1, 1) for topic in ('payments', 'other')] == [TOPIC_DENIED, 0]
    assert cluster.log_in(configured, groups=[]).create_topic('payments', 1, 1) == 0
    assert cluster.log_in(node, sub='ANONYMOUS').create_topic('payouts', 1, 1) == 0  # A super user.

    cluster.change_acls('delete Group:contractors')
    assert write(unknown, 'payroll') == create_token() == 0


@pytest.mark.slow
def test_a_denial_for_a_group_stops_no_node_that_logs_in_with_oauth():
    cluster = SingleSignOnCluster(2, controllers=1)
    controller, node = cluster.add_listener(*cluster.brokers).brokers
    for member, user in (controller, 'ANONYMOUS'), (node, 'broker'):
        token = Path(cluster.root, user)
        token.write_text(cluster.key.token(sub=user))
        member.settings += ['listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT,SSO:SASL_PLAINTEXT',
                            'sasl.mechanism.controller.protocol=OAUTHBEARER', 'sasl.oauthbearer.token.endpoint.url=file:%s' % token,
                            'listener.name.controller.oauthbearer.sasl.jaas.config=%s;' % OAUTH_MODULE]
    cluster.bootstrap = controller.start().address
    cluster.change_acls('create User:* all cluster --confirm cluster')
    node.start()
    wait_for("the node's stored principal", lambda: console(cluster, 'user block broker --dry-run')[0] != 0)
    cluster.change_acls('create --deny Group:contractors all cluster --confirm cluster')
    assert node.connect().create_topic('orders', 1, 2) == 0 and 'was denied' not in controller.log()
    # Any other user has lost ClusterAction, and so cannot forward a request with groups of its choice.
    forger = SaslConn(controller.controller_address, 'OAUTHBEARER')
    assert not forger.authenticate(bearer_message(cluster.key.token()))
    assert forger.call('Envelope', 0, RequestData=b'', RequestPrincipal=b'', ClientHostAddress=bytes(4))['ErrorCode'] == CLUSTER_DENIED


@pytest.mark.slow
def test_removing_the_claim_ends_no_denial():
    cluster = SingleSignOnCluster(1, 'allow.everyone.if.no.acl.found=true')
    node = cluster.add_listener(*cluster.brokers).start().broker(1)
    for topic in 'orders', 'open':
        cluster.command('topic', 'create', topic, '1', '1')
    cluster.command('cluster', 'alter', CLAIM + '=groups')
    cluster.change_acls('create alice write topic:orders')
    cluster.change_acls('create --deny Group:contractors write topic:orders')
    staff, contractor = (cluster.log_in(node, groups=[group]) for group in ('staff', 'contractors'))
    assert node.connect().set_broker_config('', CLAIM, '') == 0
    wait_for('the denial of a new login', lambda: write(cluster.log_in(node, groups=['staff'])) == TOPIC_DENIED)
    assert [write(staff), write(contractor), write(cluster.log_in(node), 'open')] == [0, TOPIC_DENIED, 0]
    assert write(cluster.log_in(node, contractor, groups=['contractors'])) == TOPIC_DENIED


@pytest.mark.slow
def test_a_reauthentication_applies_to_share_sessions_and_group_members(sso):
    def share_fetch(epoch):
        topics = [dict(TopicId=topic_id, Partitions=[dict(PartitionIndex=0)])] if epoch == 0 else []
        response = conn.call('ShareFetch', 1, GroupId='g', MemberId='m', ShareSessionEpoch=epoch, MaxRecords=1, BatchSize=1, Topics=topics)
        return response['ErrorCode'], [topic['Partitions'][0]['ErrorCode'] for topic in response['Responses']]
    sso.change_acls('create Group:shop read topic:orders')
    sso.change_acls('create Group:staff read group:g')
    node = sso.broker(1)
    conn = sso.log_in(node, groups=['shop', 'staff'])
    topic_id = conn.call('Metadata', 12, Topics=[dict(Name='orders')])['Topics'][0]['TopicId']
    error, errors = share_fetch(0)
    assert error == 0 and TOPIC_DENIED not in errors
    sso.log_in(node, conn, groups=['staff'])
    assert share_fetch(1) == (0, [TOPIC_DENIED])
    sso.log_in(node, conn, groups=['shop'])
    assert share_fetch(2)[0] == conn.call('Heartbeat', 1, GroupId='g', GenerationId=1, MemberId='m')['ErrorCode'] == GROUP_DENIED


@pytest.mark.slow
def test_monitoring_producers_needs_no_read_but_obeys_its_denial(sso):
    def describe():
        response = conn.call('DescribeProducers', 0, Topics=[dict(Name='orders', PartitionIndexes=[0])])
        return response['Topics'][0]['Partitions'][0]['ErrorCode']
    conn = sso.log_in(sso.broker(1), groups=['dev'])
    for acl, expected in ('Group:dev describe topic:*', TOPIC_DENIED), ('Group:dev describe cluster --confirm cluster', 0), \
            ('--deny Group:dev read topic:orders', TOPIC_DENIED):
        sso.change_acls('create ' + acl)
        assert describe() == expected, acl


def test_a_kafka_broker_and_groups_exclude_each_other(sso):
    def register():
        features = controller.call('ApiVersions', 3, ClientSoftwareName='tests', ClientSoftwareVersion='1')['SupportedFeatures']
        features = [dict(Name=feature['Name'], MinSupportedVersion=0, MaxSupportedVersion=feature['MaxVersion']) for feature in features]
        features += [dict(Name=name, MinSupportedVersion=0, MaxSupportedVersion=9) for name in levels - {feature['Name'] for feature in features}]
        return controller.call('BrokerRegistration', 4, BrokerId=7, ClusterId=cluster_id, IncarnationId=incarnation, LogDirs=[directory],
                               Listeners=[dict(Name='PLAINTEXT', Host='127.0.0.1', Port=1)], Rack=None,
                               Features=features)['ErrorCode']
    node, incarnation, directory = sso.broker(1), uuid.uuid4(), uuid.uuid4()
    admin, controller = node.connect(), Conn(node.controller_address)
    cluster_id = admin.call('Metadata', 9, Topics=[])['ClusterId']
    levels = {feature['Name'] for feature in admin.call('ApiVersions', 4, ClientSoftwareName='t', ClientSoftwareVersion='1')['FinalizedFeatures']}
    assert create_acl(admin, 'Group:contractors') == 0
    assert register() == UNSUPPORTED_VERSION and 'would ignore the ACLs of Group:contractors' in node.log()
    sso.change_acls('delete Group:contractors')
    assert register() == 0
    assert [create_acl(admin, principal) for principal in ('Group:contractors', 'User:bob')] == [POLICY_VIOLATION, 0]
    assert admin.set_broker_config('', CLAIM, 'roles') == POLICY_VIOLATION
    with pytest.raises(PermissionError, match='broker 7 runs Apache Kafka'):
        sso.log_in(node, groups=['shop'])
    admin.call('UnregisterBroker', 0, BrokerId=7)
    assert create_acl(admin, 'Group:contractors') == 0 and sso.log_in(node, groups=['shop'])


@pytest.mark.interop
def test_a_kafka_controller_decides_nothing_for_groups():
    cluster = SingleSignOnCluster(2, controllers=1)
    controller, node = cluster.brokers
    controller.software = KAFKA
    controller.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + controller.controller_address]
    node.settings.append(CLAIM + '=groups')
    cluster.add_listener(node).start().bootstrap = node.address
    cluster.command('acl', 'create', 'alice', 'create', 'topic:*')
    admin = node.connect()
    assert create_acl(admin, 'Group:contractors') == admin.set_broker_config('', CLAIM, 'roles') == POLICY_VIOLATION
    assert cluster.log_in(node, groups=['contractors']).create_topic('orders', 1, 1) == POLICY_VIOLATION
    assert cluster.log_in(node, groups=[]).create_topic('orders', 1, 1) == 0
    node.stop()
    node.settings.remove(CLAIM + '=groups')
    node.start()
    assert cluster.log_in(node).create_topic('unknown-groups', 1, 1) == 0  # The controller skips that tagged field.


@pytest.mark.slow
def test_the_console_understands_groups(sso):
    assert 'groups.claim.name' in sso.change_acls('create Group:shop write topic:orders')
    sso.change_acls('create --deny Group:contractors write topic:orders')
    for line, status, text in [('check alice write topic:orders', 1, 'add member-of=GROUP'),
                               ('check alice write topic:orders member-of=shop', 0, 'by User:alice as a member of shop'),
                               ('check alice write topic:orders member-of=shop member-of=contractors', 1, 'Decided by: acl deny Group:contractors'),
                               ('check Group:shop write topic:orders', 0, 'Allowed: Write on topic:orders by Group:shop Decided'),
                               ('list alice member-of=shop', 0, 'Group:shop'),
                               ('create Group:sre role=viewer --confirm cluster', 0, 'acl allow Group:sre DescribeConfigs topic:*'),
                               ('create --deny Role:contractors write topic:orders', 1, 'can match no client'),
                               ('create --deny Group: write topic:orders', 1, 'can match no client'),
                               ('create --deny group:contractors write topic:orders', 2, 'or Group:NAME'),
                               ('create --deny Group:shop role=viewer cluster', 2, 'a role can be allowed'),
                               ('create alice write topic:orders member-of=shop', 2, 'name the group as Group:NAME')]:
        result = console(sso, 'acl ' + line)
        assert result[0] == status and text in result[1], (line, result)
    conn = sso.log_in(sso.broker(1), groups=['shop', 'billing'])
    assert write(conn) == 0
    assert {(client['user'], client['member_of']) for client in sso.console('client list')['clients']} >= {('alice', 'billing, shop')}
    assert re.search('member of .* alice .* billing, shop', console(sso, 'client list')[1])
    for group, connected in ('billing', 'client tests at 127.0.0.1 and perhaps others'), ('bill', 'clients unknown'):
        assert 'connected ' + connected in console(sso, 'acl create --deny Group:%s write topic:orders --dry-run' % group)[1]
