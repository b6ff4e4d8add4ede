"""Generates requests for the cluster, quorum and log directory admin APIs. None of them changes the one-node
cluster.
"""
from tests.support.protocol_codec import ZERO_UUID

from ..authorization_cases import acl, acl_filter
from ..broker_fixtures import CLUSTER_ID, NODE_ID, TIMEOUT_MS
from ..normalize_ids import LOG_DIR, UNKNOWN_UUID
from ..scenario import generator
from .random_values import INT32_MAX, topic_partitions


@generator('ApiVersions', admin=1)
def api_versions(s):
    s.send(ClientSoftwareName=s.usually('my-client', '', 'my client', '-a', 'a\0b'), ClientSoftwareVersion=s.usually('1.0', '', '1+2', '1.', '1'),
           ClusterId=s.pick(None, CLUSTER_ID, CLUSTER_ID, 'other'), NodeId=s.pick(-1, NODE_ID, NODE_ID, 7, -2))


@generator('SaslHandshake', admin=0.3)
def sasl_handshake(s):
    s.send(Mechanism=s.pick('PLAIN', 'SCRAM-SHA-256', ''))


@generator('DescribeAcls', admin=0.3)
def describe_acls(s):
    s.send(ResourceTypeFilter=s.pick(1, 2), ResourceNameFilter=s.pick(None, 'a'), PatternTypeFilter=s.pick(1, 3), PrincipalFilter=None,
           HostFilter=None, Operation=1, PermissionType=1)


@generator('CreateAcls', admin=0.3)
def create_acls(s):
    s.send(Creations=s.some(lambda: acl(s.pick('Read Topic', 'Deny All Cluster'))))


@generator('DeleteAcls', admin=0.3)
def delete_acls(s):
    s.send(Filters=s.some(acl_filter))


@generator('DescribeCluster', admin=1)
def describe_cluster(s):
    s.send(IncludeClusterAuthorizedOperations=s.chance(0.5), EndpointType=s.pick(1, 1, 1, 2, 0, 3), IncludeFencedBrokers=s.chance(0.5))


@generator('DescribeQuorum', admin=1)
def describe_quorum(s):
    s.send(Topics=s.some(lambda: dict(TopicName=s.usually('__cluster_metadata', 'other'),
                                      Partitions=s.some(lambda: dict(PartitionIndex=s.usually(0, 1))))))


@generator('DescribeLogDirs', admin=1, logs=0.5)
def describe_log_dirs(s):
    s.send(Topics=s.usually(topic_partitions(s, 'Topic', 'Partitions'), None))


@generator('AlterReplicaLogDirs', admin=1)
def alter_replica_log_dirs(s):
    topics = topic_partitions(s, 'Name', 'Partitions')
    s.send(Dirs=[dict(Path=s.pick(LOG_DIR, LOG_DIR, LOG_DIR, '/missing', 'relative', ''), Topics=topics)])


@generator('UpdateFeatures', admin=2)
def update_features(s):
    unchanged = [('metadata.version', 33), ('eligible.leader.replicas.version', 1), ('kraft.version', 0), ('group.version', 1)]
    mistaken = [('metadata.version', 0), ('metadata.version', 7), ('metadata.version', 1000), ('eligible.leader.replicas.version', 2),
                ('eligible.leader.replicas.version', -1), ('kraft.version', 2), ('unknown', 1), ('', 1)]
    changing = [('eligible.leader.replicas.version', 0), ('metadata.version', 32), ('unknown', 0)]
    validate_only = s.version >= 1 and s.chance(0.6)
    updates = s.some(lambda: s.choice(s.pick(unchanged, mistaken, changing if validate_only else unchanged)), key=lambda update: update[0])
    s.send(ValidateOnly=validate_only, FeatureUpdates=[
        dict(Feature=name, MaxVersionLevel=level, AllowDowngrade=s.chance(0.5), UpgradeType=s.usually(s.pick(1, 2, 3), 0, 4))
        for name, level in updates])


@generator('UnregisterBroker', admin=0.3)
def unregister_broker(s):
    s.send(BrokerId=s.pick(0, 7, -1, INT32_MAX))


@generator('UnregisterController', admin=0.3)
def unregister_controller(s):
    s.send(ControllerId=s.pick(NODE_ID, 7, -1))


def pick_voter(s):
    return dict(ClusterId=s.pick(CLUSTER_ID, CLUSTER_ID, None, 'other'), VoterId=s.usually(s.pick(NODE_ID, 7), -1),
                VoterDirectoryId=s.usually(UNKNOWN_UUID, ZERO_UUID))


@generator('AddRaftVoter', admin=1)
def add_raft_voter(s):
    s.send(**pick_voter(s), TimeoutMs=TIMEOUT_MS, AckWhenCommitted=s.chance(0.5),
           Listeners=s.some(lambda: dict(Name=s.usually('CONTROLLER', 'OTHER'), Host='127.0.0.1', Port=1)))


@generator('RemoveRaftVoter', admin=1)
def remove_raft_voter(s):
    s.send(**pick_voter(s))
