"""A broker relays read-only requests to controller-only nodes (broker/forwarding/relay.h)."""
import select
import signal

import pytest

from tests.support.cluster import KAFKA_TIMEOUTS, Cluster
from tests.support.protocol_codec import find_api

REQUEST_TIMED_OUT, NETWORK_EXCEPTION, CLUSTER_AUTHORIZATION_FAILED = 7, 13, 31
INVALID_REQUEST, THROTTLING_QUOTA_EXCEEDED, VOTER_NOT_FOUND = 42, 89, 127


@pytest.fixture(scope='module')
def nodes():
    """Nodes 1 and 2 are the controllers, and node 3 is the broker."""
    cluster = Cluster(3, *KAFKA_TIMEOUTS, 'authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer',
                      'allow.everyone.if.no.acl.found=true', controllers=2)
    for node in cluster.brokers:
        node.settings += ['super.users=User:node', 'listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:SASL_PLAINTEXT',
                          'sasl.enabled.mechanisms=PLAIN', 'sasl.mechanism.controller.protocol=PLAIN',
                          'listener.name.controller.plain.sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule '
                          'required username="node" password="pw" user_node="pw";']
    for node in cluster.brokers[:2]:
        node.settings += ['process.roles=controller', 'listeners=CONTROLLER://' + node.controller_address]
    cluster.bootstrap = cluster.broker(3).address
    return cluster.start()


def relay(conn, node_id, api, version, timeout_ms=5000, **fields):
    """Returns the embedded response, or the error code of Relay."""
    codec = find_api(api)
    outer = conn.call('Relay', 0, NodeId=node_id, TimeoutMs=timeout_ms, RequestData=codec.encode_request(version, 7, 'test', fields))
    return outer['ErrorCode'] or codec.decode_response(version, 7, outer['ResponseData'])


def describe_roles(conn, node_id):
    resource = dict(ResourceType=4, ResourceName=str(node_id), ConfigurationKeys=['process.roles'])
    result = relay(conn, node_id, 'DescribeConfigs', 4, Resources=[resource])['Results'][0]
    return result['ErrorCode'] or result['Configs'][0]['Value']


def test_only_marked_apis_are_relayed_and_only_to_voters(nodes):
    with nodes.broker(3).connect() as conn:
        assert [describe_roles(conn, 1), describe_roles(conn, 2)] == ['controller'] * 2
        assert relay(conn, 3, 'DescribeStatistics', 0) == VOTER_NOT_FOUND
        for api, version in ('CreateTopics', 7), ('Vote', 0), ('Envelope', 0), ('Relay', 0):
            assert relay(conn, 1, api, version) == INVALID_REQUEST
        assert relay(conn, 1, 'DescribeStatistics', 0, Cursor=bytes(70000)) == INVALID_REQUEST


def test_one_client_cannot_occupy_the_relay(nodes):
    request = find_api('DescribeStatistics').encode_request(0, 1, '', {})
    flood = [nodes.broker(3).connect(source='127.0.0.2') for _ in range(20)]
    nodes.broker(1).process.send_signal(signal.SIGSTOP)
    try:
        for conn in flood:
            conn.send_call('Relay', 0, NodeId=1, TimeoutMs=5000, RequestData=request)
        select.select([conn.sock for conn in flood], [], [])  # The first refusal has arrived.
        with nodes.broker(3).connect() as operator:
            assert relay(operator, 1, 'DescribeStatistics', 0, timeout_ms=0) == REQUEST_TIMED_OUT
        # Each abandoned request costs the broker a connection, so their rate is limited.
        with nodes.broker(3).connect(source='127.0.0.3') as impatient:
            assert any(relay(impatient, 1, 'DescribeStatistics', 0, timeout_ms=0) == THROTTLING_QUOTA_EXCEEDED for _ in range(500))
    finally:
        nodes.broker(1).process.send_signal(signal.SIGCONT)
    for conn in flood:
        with conn:
            conn.call_response('Relay', 0)


def test_the_voter_authorizes_the_client(nodes):
    with nodes.broker(3).connect() as conn:
        acl = dict(ResourceType=4, ResourceName='kafka-cluster', ResourcePatternType=3, Principal='User:ANONYMOUS',
                   Host='127.0.0.1', Operation=8, PermissionType=3)  # DESCRIBE, but not DESCRIBE_CONFIGS.
        assert conn.call('CreateAcls', 3, Creations=[acl])['Results'][0]['ErrorCode'] == 0
        nodes.until('the voter refuses', lambda: describe_roles(conn, 1) == CLUSTER_AUTHORIZATION_FAILED)
        assert relay(conn, 1, 'DescribeStatistics', 0, Sections=256)['ErrorCode'] == CLUSTER_AUTHORIZATION_FAILED
    with nodes.broker(3).connect(source='127.0.0.2') as stranger:
        nodes.until('the broker refuses', lambda: relay(stranger, 1, 'DescribeStatistics', 0) == CLUSTER_AUTHORIZATION_FAILED)


def test_a_silent_voter_and_a_lost_quorum_do_not_affect_the_other_voter(nodes):
    nodes.broker(2).process.send_signal(signal.SIGSTOP)
    with nodes.broker(3).connect() as conn:
        assert relay(conn, 2, 'DescribeStatistics', 0, timeout_ms=50) == REQUEST_TIMED_OUT
        waiting = [nodes.broker(3).connect() for _ in range(50)]
        for other in waiting:
            other.send_call('Relay', 0, NodeId=2, TimeoutMs=1000, RequestData=find_api('DescribeStatistics').encode_request(0, 1, '', {}))
        assert relay(conn, 1, 'DescribeStatistics', 0, Sections=15)['Broker']['VoterIds'] == [1, 2]
        waiting.pop(0).sock.close()
        assert {other.call_response('Relay', 0)['ErrorCode'] for other in waiting} == {REQUEST_TIMED_OUT, THROTTLING_QUOTA_EXCEEDED}
        for other in waiting:
            other.sock.close()
        nodes.broker(2).kill9()
        nodes.until('the backoff ends', lambda: relay(conn, 2, 'DescribeStatistics', 0) == NETWORK_EXCEPTION)
