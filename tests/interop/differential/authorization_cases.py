"""The requests that authorization.py sends, each with the minimal rights that it needs.

Rights are granted on the topic and the group `mine`. Requests also name `other`, which exists, and `missing`, which does not.
"""
import dataclasses
import time

from .batch_codec import TRANSACTIONAL, new_batch
from .broker_fixtures import NODE_ID, SHARE_KEY, TIMEOUT_MS
from .compare_responses import outcomes
from .normalize_ids import LOG_DIR, UNKNOWN_UUID

USER = 'alice'
TOPICS = GROUPS = ('mine', 'other')
NAMES = ['other', 'mine', 'missing']
RESOURCE_TYPES = 'Unknown Any Topic Group Cluster TransactionalId DelegationToken User'.split()
OPERATIONS = 'Unknown Any All Read Write Create Delete Alter Describe ClusterAction DescribeConfigs AlterConfigs IdempotentWrite'.split()
OPERATIONS += ['CreateTokens', 'DescribeTokens']


@dataclasses.dataclass
class Case:
    api: str
    rights: list  # See acl() for the notation.
    body: object  # The request, or a function of an object with the `version`, the topic `ids`, the `apis` and the `tokens`.
    also: tuple = ()  # Further lists of rights to compare.
    since: int = 0
    until: int = 99
    listener: str = None
    label: str = None  # Identifies the case in corner-cases.md.
    deletes: bool = False  # The topics and groups must be restored after each request.
    verdict_only: bool = False  # If both brokers allow the request, their responses are not compared.
    prepare: object = None  # Is called with each broker before the request.
    decode: object = None  # Transforms a response before the comparison.


def acl(right, **overrides):
    """Returns the CreateAcls element for `[Deny] OPERATION TYPE [NAME [HOST [PRINCIPAL]]]`. The name `x*` is the prefix x."""
    operation, kind, *rest = right.removeprefix('Deny ').split()
    name, host, principal = rest + ['kafka-cluster' if kind == 'Cluster' else 'mine', '*', 'User:' + USER][len(rest):]
    is_prefix = name != '*' and name.endswith('*')
    return dict(ResourceType=RESOURCE_TYPES.index(kind), ResourceName=name[:-1] if is_prefix else name, ResourcePatternType=3 + is_prefix,
                Principal=principal, Host=host, Operation=OPERATIONS.index(operation), PermissionType=3 - right.startswith('Deny')) | overrides


def acl_filter(**fields):
    return dict(ResourceTypeFilter=1, ResourceNameFilter=None, PatternTypeFilter=1, PrincipalFilter=None, HostFilter=None, Operation=1,
                PermissionType=1) | fields


def named(key='Name', **fields):
    return [{key: name, **fields} for name in NAMES]


def with_ids(c, key='Name', **fields):
    return [dict(topic, TopicId=c.ids.get(topic[key], UNKNOWN_UUID)) for topic in named(key, **fields)]


def only_ids(c):
    return [dict(topic, Name=None) for topic in with_ids(c)]


def partitions(key='PartitionIndex', **fields):
    return [{key: index, **fields} for index in (0, 5)]


def produce(c, **batch):
    records = [new_batch([dict(Timestamp=1, Key=None, Value=b'v', Headers=[])], 0) | batch]
    return dict(Acks=-1, TimeoutMs=TIMEOUT_MS, TopicData=with_ids(c, PartitionData=partitions('Index', Records=records)))


def fetch(c, **fields):
    return dict(Topics=with_ids(c, 'Topic', Partitions=partitions('Partition', PartitionMaxBytes=1 << 20)), **fields)


def share_topics(c, batches):
    """Names a partition that does not exist, so that an allowed request needs no share-group state. With an authorizer,
    Kafka fails the whole request if a topic id is unknown.
    """
    return [dict(TopicId=c.ids[name], Partitions=[dict(PartitionIndex=5, AcknowledgementBatches=batches)]) for name in TOPICS]


def streams_join(group, **subtopology):
    return dict(GroupId=group, MemberId='member', RebalanceTimeoutMs=TIMEOUT_MS, ActiveTasks=[], StandbyTasks=[], WarmupTasks=[],
                Topology=dict(Subtopologies=[dict(SubtopologyId='0', **subtopology)]))


def users(*names, kind='User'):
    return [dict(PrincipalType=kind, PrincipalName=name) for name in names]


def without_secrets(apis, response):
    """Replaces a token's id and HMAC by their sizes, and its times by hours from now."""
    def convert(name, value):
        if name == 'Tokens':
            return sorted((without_secrets(apis, token) for token in value), key=repr)
        if 'Timestamp' in name and value > 0:
            return round((value / 1000 - time.time()) / 3600)
        return len(value) if name in ('TokenId', 'Hmac') else value
    return {name: convert(name, value) for name, value in response.items()}


def token_case(api, rights, body, **options):
    return Case(api + 'DelegationToken', rights, body, decode=without_secrets, **options)


def token_changes(api, period_field):
    """The user may renew the first of bob's tokens, but not the second."""
    for index, period_ms in (0, 0 if api == 'Renew' else 7200000), (0, 2 ** 62), (1, -1), (None, 1):
        yield token_case(api, [], lambda c, index=index, period_ms=period_ms: {
            'Hmac': b'x' * 64 if index is None else c.tokens[index]['Hmac'], period_field: period_ms})


def offset_fetch(c):
    return dict(GroupId='mine', Topics=named(PartitionIndexes=[0, 5]), Groups=named('GroupId', Topics=with_ids(c, PartitionIndexes=[0, 5])))


def config_cases(api, operation, fields, **body):
    return [Case(api, [operation + ' Topic'], dict(body, Resources=named('ResourceName', ResourceType=2, **fields))),
            Case(api, [operation + ' Cluster'], dict(body, Resources=[dict(ResourceType=4, ResourceName=str(NODE_ID), **fields)]))]


def envelope(c):
    """Forwards a request of User:bob at 10.1.2.3."""
    return dict(RequestData=c.apis['CreatePartitions'].encode_request(3, 1, 'forwarded', CREATE_PARTITIONS),
                RequestPrincipal=b'\0\0\5User\4bob\0\0', ClientHostAddress=bytes([10, 1, 2, 3]))


def open_envelope(apis, response):
    return dict(response, ResponseData=response['ResponseData'] and apis['CreatePartitions'].decode_response(3, 1, response['ResponseData']))


CREATE_PARTITIONS = dict(Topics=named(Count=2, Assignments=None), ValidateOnly=True, TimeoutMs=TIMEOUT_MS)
METADATA = dict(AllowAutoTopicCreation=False, IncludeTopicAuthorizedOperations=True)
LOGGER = dict(Resources=[dict(ResourceType=8, ResourceName=str(NODE_ID), Configs=[])])
# The transactional id exists, but has another producer id, so allowed requests change nothing.
PRODUCER = dict(TransactionalId='mine', ProducerId=1 << 40)
FOREIGN = dict(ClusterId='another-cluster')
# The authorized operations in a response show the decision for every operation under each of these rule sets.
RULE_SETS = [['%s Topic' % operation] for operation in OPERATIONS[2:]] + [
    ['Describe Topic *', 'AlterConfigs Topic'], ['Read Topic m*', 'Write Topic mine*', 'Delete Topic mine2*', 'Alter Topic min'],
    ['All Topic', 'Deny Read Topic m*', 'Deny AlterConfigs Topic *'], ['Read Topic', 'Deny Read Topic'], ['Read Topic **'],
    ['Read Topic mine * User:*', 'Write Topic mine * User:bob', 'Alter Topic mine * Group:alice', 'Delete Topic mine * User:a*'],
    ['All Topic', 'Deny Write Topic mine 127.0.0.0/24', 'Deny Read Topic mine 127.0.1.0/24']] + [
    ['Read Topic mine ' + host] for host in ('127.0.0.1', '127.0.0.2', 'localhost', '127.9.9.9/8', '127.0.0.0/31', '127.0.0.1/32',
                                             '127.0.0.2/31', '0.0.0.0/0', '::/0')]
STORED = ['Read Topic', 'Deny Write Topic mine 10.0.0.0/8', 'Read Topic m* * User:*', 'All Topic * 10.1.2.3', 'Read Group', 'Read Topic o*']
FILTERS = [acl_filter(ResourceNameFilter='mine', PatternTypeFilter=pattern) for pattern in (1, 2, 3, 4)] + [
    acl_filter(HostFilter='10.1.2.3'), acl_filter(PrincipalFilter='User:*'), acl_filter(Operation=3, ResourceTypeFilter=2),
    acl_filter(PermissionType=2), acl_filter(Operation=99)]
CREATIONS = [acl('Read Topic', **overrides) for overrides in (
    {}, {}, dict(ResourceName=''), dict(ResourceType=4), dict(Principal='alice'), dict(Operation=9), dict(Operation=99), dict(ResourceType=7),
    *(dict(Host=host) for host in ('', 'example.org', '10.1.2.3/8', '10.0.0.0/33', '10.0.0.0/', '2001:db8::/32', '::/129', '::ffff:10.0.0.0/104')))]
ALL_ON_CLUSTER = ['All Cluster']
UNKNOWN_CODES = [request for in_acl, in_filter in (('ResourceType', 'ResourceTypeFilter'), ('ResourcePatternType', 'PatternTypeFilter'),
                                                   ('Operation', 'Operation'), ('PermissionType', 'PermissionType'))
                 for request in (('DescribeAcls', acl_filter(**{in_filter: 0})),
                                 ('CreateAcls', dict(Creations=[acl('Read Topic'), acl('Write Topic', **{in_acl: 0})])),
                                 ('DeleteAcls', dict(Filters=[FILTERS[0], acl_filter(**{in_filter: 0})])))]


def refusal(apis, response):
    """Reduces a response to whether all of the request was refused, by closing the connection or with errors."""
    return dict(Refused=not outcomes(response) & {0, 'NONE'})


CASES = [
    Case('ApiVersions', [], dict(ClientSoftwareName='a', ClientSoftwareVersion='1'), verdict_only=True),
    Case('SaslHandshake', [], dict(Mechanism='PLAIN'), verdict_only=True),
    Case('SaslAuthenticate', [], {}, verdict_only=True),

    Case('Produce', ['Write Topic'], produce),
    Case('Fetch', ['Read Topic'], fetch, listener='broker'),
    Case('Fetch', ['ClusterAction Cluster'], lambda c: fetch(c, ReplicaId=7, ReplicaState=dict(ReplicaId=7)), listener='broker', verdict_only=True),
    Case('ShareFetch', ['Read Group', 'Read Topic'], lambda c: dict(GroupId='mine', MemberId='m', MaxRecords=1, Topics=share_topics(c, []))),
    Case('ShareAcknowledge', ['Read Group', 'Read Topic'], lambda c: dict(
        GroupId='mine', MemberId='m', ShareSessionEpoch=-1, Topics=share_topics(c, [dict(AcknowledgeTypes=[1])])),
        prepare=lambda node: node.call('ShareFetch', 1, GroupId='mine', MemberId='m')),
    Case('ListOffsets', ['Describe Topic'], dict(ReplicaId=-1, Topics=named(Partitions=partitions(Timestamp=-1)))),
    Case('OffsetForLeaderEpoch', ['Describe Topic'], dict(Topics=named('Topic', Partitions=partitions('Partition'))), also=[['ClusterAction Cluster']]),
    Case('DeleteRecords', ['Delete Topic'], dict(Topics=named(Partitions=partitions(Offset=1)), TimeoutMs=TIMEOUT_MS)),
    Case('DescribeProducers', ['Read Topic'], dict(Topics=named(PartitionIndexes=[0, 5]))),
    Case('InitProducerId', ['Write Topic'], dict(TransactionalId=None), also=[
        ['IdempotentWrite Cluster'], ['Write Topic', 'Deny All Topic m*'], ['Write Topic mine*', 'Deny Write Topic'], ['Write Topic mine 127.0.0.0/8']]),

    Case('FindCoordinator', ['Describe TransactionalId'], dict(Key='mine', CoordinatorKeys=NAMES, KeyType=1), since=1),
    Case('InitProducerId', ['Write TransactionalId'], dict(TransactionalId='mine')),
    Case('Produce', ['Write TransactionalId', 'Write Topic'], lambda c: dict(
        produce(c, Attributes=TRANSACTIONAL, ProducerId=1 << 40, ProducerEpoch=0, BaseSequence=0), TransactionalId='mine')),
    Case('AddPartitionsToTxn', ['Write TransactionalId', 'Write Topic'], until=3, also=[['Write TransactionalId', 'Write Topic *']], body=dict(
        V3AndBelowTransactionalId='mine', V3AndBelowTopics=named(Partitions=[0, 5]) + [dict(Name='__consumer_offsets', Partitions=[0])])),
    Case('AddPartitionsToTxn', ['ClusterAction Cluster'], dict(Transactions=[dict(PRODUCER, Topics=named(Partitions=[0]))]), since=4),
    Case('AddOffsetsToTxn', ['Write TransactionalId', 'Read Group'], dict(PRODUCER, GroupId='mine')),
    Case('TxnOffsetCommit', ['Write TransactionalId', 'Read Group', 'Read Topic'],
         lambda c: dict(PRODUCER, GroupId='mine', Topics=with_ids(c, Partitions=partitions()))),
    Case('EndTxn', ['Write TransactionalId'], PRODUCER),
    Case('WriteTxnMarkers', ['ClusterAction Cluster'], dict(Markers=[dict(Topics=named(PartitionIndexes=[5]))]), also=[['Alter Cluster']]),
    Case('FindCoordinator', ['ClusterAction Cluster'], dict(CoordinatorKeys=[SHARE_KEY, 'invalid'], KeyType=2), since=4),
    *(Case(api, ['ClusterAction Cluster'], lambda c: dict(GroupId='mine', Topics=[dict(TopicId=c.ids['mine'], Partitions=[dict(Partition=5)])]))
      for api in ('InitializeShareGroupState', 'ReadShareGroupState', 'WriteShareGroupState', 'DeleteShareGroupState',
                  'ReadShareGroupStateSummary')),
    Case('DescribeTransactions', ['Describe TransactionalId', 'Describe Topic'], dict(TransactionalIds=NAMES)),
    Case('ListTransactions', ['Describe TransactionalId'], {}, also=[['Describe Cluster']]),

    Case('Metadata', ['Describe Topic'], lambda c: dict(METADATA, Topics=None if c.version else [])),
    Case('Metadata', ['Describe Topic'], dict(METADATA, Topics=named()), since=4),
    Case('Metadata', ['Describe Topic'], lambda c: dict(METADATA, Topics=only_ids(c)), since=12, also=RULE_SETS),
    Case('Metadata', ['Describe Cluster'], dict(IncludeClusterAuthorizedOperations=True), since=8, until=10),
    # The invalid name shows whether auto-creation was allowed, without creating a topic.
    Case('Metadata', ['Describe Topic new!', 'Create Topic new!'], dict(Topics=[dict(Name='new!')]), also=[['Describe Topic *', 'Create Cluster']]),
    Case('DescribeTopicPartitions', ['Describe Topic'], dict(Topics=named()[:2], ResponsePartitionLimit=1)),
    Case('DescribeTopicPartitions', ['Describe Topic missing'], dict(Topics=named()[2:])),
    Case('DescribeTopicPartitions', ['Describe Topic'], dict(ResponsePartitionLimit=1)),
    Case('CreateTopics', ['Create Topic missing', 'DescribeConfigs Topic missing'], also=[['Create Cluster']],
         body=dict(Topics=named(NumPartitions=1, ReplicationFactor=1), ValidateOnly=True)),
    Case('CreatePartitions', ['Alter Topic'], CREATE_PARTITIONS),
    Case('DeleteTopics', ['Delete Topic'], dict(TopicNames=NAMES, Topics=named(), TimeoutMs=TIMEOUT_MS), deletes=True,
         also=[['Describe Topic *'], ['Delete Topic', 'Deny Describe Topic']]),
    Case('DeleteTopics', ['Delete Topic'], lambda c: dict(Topics=only_ids(c), TimeoutMs=TIMEOUT_MS), since=6, deletes=True, also=[['Describe Topic']]),

    *config_cases('DescribeConfigs', 'DescribeConfigs', dict(ConfigurationKeys=['compression.type'])),
    *config_cases('AlterConfigs', 'AlterConfigs', dict(Configs=[]), ValidateOnly=True),
    *config_cases('IncrementalAlterConfigs', 'AlterConfigs', dict(Configs=[]), ValidateOnly=True),
    Case('DescribeConfigs', ['DescribeConfigs Cluster'], dict(Resources=[dict(ResourceType=8, ResourceName=str(NODE_ID))]), verdict_only=True),
    Case('DescribeConfigs', ['DescribeConfigs Group'], dict(Resources=[dict(ResourceType=32, ResourceName='mine')]), verdict_only=True),
    Case('IncrementalAlterConfigs', ['AlterConfigs Cluster'], LOGGER, listener='broker'),
    Case('IncrementalAlterConfigs', ['ClusterAction Cluster'], LOGGER, listener='controller'),
    Case('ListConfigResources', ['DescribeConfigs Cluster'], dict(ResourceTypes=[2])),

    Case('FindCoordinator', ['Describe Group'], dict(Key='mine', CoordinatorKeys=NAMES)),
    Case('JoinGroup', ['Read Group'], dict(GroupId='mine', MemberId='unknown', SessionTimeoutMs=1)),
    Case('SyncGroup', ['Read Group'], dict(GroupId='mine', MemberId='unknown', ProtocolType='consumer', ProtocolName='range')),
    Case('Heartbeat', ['Read Group'], dict(GroupId='mine', MemberId='unknown')),
    Case('LeaveGroup', ['Read Group'], dict(GroupId='mine', MemberId='unknown', Members=[dict(MemberId='unknown')])),
    Case('ConsumerGroupHeartbeat', ['Read Group', 'Describe Topic'],
         dict(GroupId='mine', MemberId='unknown', MemberEpoch=1, SubscribedTopicNames=['mine'])),
    Case('ConsumerGroupDescribe', ['Describe Group consumers', 'Describe Topic consumed'],
         dict(GroupIds=NAMES + ['consumers'], IncludeAuthorizedOperations=True)),
    Case('ShareGroupHeartbeat', ['Read Group', 'Describe Topic'],
         dict(GroupId='mine', MemberId='unknown', MemberEpoch=1, SubscribedTopicNames=['mine'])),
    Case('ShareGroupDescribe', ['Describe Group sharers', 'Describe Topic consumed'],
         dict(GroupIds=NAMES + ['sharers'], IncludeAuthorizedOperations=True)),
    Case('DescribeShareGroupOffsets', ['Describe Group', 'Describe Topic'],
         dict(Groups=named('GroupId', Topics=named('TopicName', Partitions=[0])))),
    Case('DescribeShareGroupOffsets', ['Describe Group sharers', 'Describe Topic consumed'], dict(Groups=[dict(GroupId='sharers', Topics=None)])),
    Case('AlterShareGroupOffsets', ['Read Group idle', 'Read Topic'], dict(GroupId='idle', Topics=named('TopicName', Partitions=partitions()))),
    Case('DeleteShareGroupOffsets', ['Delete Group idle', 'Read Topic missing'], dict(GroupId='idle', Topics=named('TopicName'))),
    # The instance id is invalid, so an allowed request changes nothing.
    *(Case('StreamsGroupHeartbeat', ['Read Group', 'Describe Topic'], dict(streams_join('mine', **topics), InstanceId=''))
      for topics in (dict(SourceTopics=['mine']), dict(RepartitionSinkTopics=['mine']), dict(RepartitionSourceTopics=[dict(Name='mine')]),
                     dict(StateChangelogTopics=[dict(Name='mine')]))),
    Case('StreamsGroupDescribe', ['Describe Group streams', 'Describe Topic consumed'],
         dict(GroupIds=NAMES + ['streams'], IncludeAuthorizedOperations=True)),
    Case('StreamsGroupTopologyDescriptionUpdate', ['Read Group'], dict(GroupId='mine', MemberId='unknown')),
    Case('OffsetCommit', ['Read Group', 'Read Topic'], lambda c: dict(GroupId='mine', Topics=with_ids(c, Partitions=partitions(CommittedOffset=8)))),
    Case('OffsetFetch', ['Describe Group', 'Describe Topic'], offset_fetch),
    Case('OffsetFetch', ['Describe Group', 'Describe Topic'], dict(GroupId='mine', Topics=None, Groups=named('GroupId', Topics=None)), since=2),
    Case('OffsetDelete', ['Delete Group', 'Read Topic'], dict(GroupId='mine', Topics=named(Partitions=partitions())), deletes=True),
    Case('DescribeGroups', ['Describe Group'], dict(Groups=NAMES, IncludeAuthorizedOperations=True)),
    Case('ListGroups', ['Describe Group'], {}, also=[['Describe Cluster']]),
    Case('DeleteGroups', ['Delete Group'], dict(GroupsNames=NAMES), deletes=True),

    Case('DescribeAcls', ['Describe Cluster'], acl_filter(), also=[['Describe Cluster'] + STORED + STORED]),
    *(Case('DescribeAcls', ['Describe Cluster'], one, also=[['Describe Cluster'] + STORED], since=3) for one in (FILTERS[1], FILTERS[-1])),
    Case('CreateAcls', ['Alter Cluster'], dict(Creations=CREATIONS)),
    Case('DeleteAcls', ['Alter Cluster'], dict(Filters=FILTERS[:1])),
    # Kafka closes the connection before it authorizes these requests, so they list no right.
    *(Case(api, [], body, also=[ALL_ON_CLUSTER], since=3, listener='broker', label='unknown code', decode=refusal) for api, body in UNKNOWN_CODES),
    Case('DeleteAcls', ['Alter Cluster'], dict(Filters=FILTERS), also=[['Alter Cluster'] + STORED], since=3, listener='broker'),
    Case('DescribeClientQuotas', ['DescribeConfigs Cluster'], {}),
    Case('AlterClientQuotas', ['AlterConfigs Cluster'], dict(ValidateOnly=True, Entries=[dict(Entity=[dict(EntityType='user', EntityName='bob')])])),
    Case('DescribeUserScramCredentials', ['Describe Cluster'], dict(Users=[dict(Name='bob')])),
    Case('AlterUserScramCredentials', ['Alter Cluster'], dict(Deletions=[dict(Name='bob', Mechanism=1)])),
    token_case('Describe', ['DescribeTokens User User:bob'], dict(Owners=None), also=[['Describe DelegationToken *']], listener='broker'),
    *(token_case('Describe', [], dict(Owners=owners), listener='broker') for owners in ([], users(USER), users('eve', 'bob'))),
    token_case('Describe', [], dict(Owners=[]), listener='controller', label='controller'),
    token_case('Create', ['CreateTokens User User:bob'], dict(OwnerPrincipalType='User', OwnerPrincipalName='bob'), since=3),
    token_case('Create', [], dict(Renewers=users('bob', 'bob'), MaxLifetimeMs=7200000)),
    token_case('Create', [], dict(Renewers=users('staff', kind='Group')), listener='broker'),
    *token_changes('Renew', 'RenewPeriodMs'),
    *token_changes('Expire', 'ExpiryTimePeriodMs'),

    Case('DescribeCluster', ['Describe Cluster'], dict(IncludeClusterAuthorizedOperations=True), listener='broker', also=[['Create Cluster']]),
    Case('DescribeCluster', ['Alter Cluster'], dict(EndpointType=2), listener='controller'),
    Case('DescribeLogDirs', ['Describe Cluster'], dict(Topics=[])),
    Case('AlterReplicaLogDirs', ['Alter Cluster'], dict(Dirs=[dict(Path=LOG_DIR, Topics=[dict(Name='mine', Partitions=[0])])])),
    Case('ElectLeaders', ['Alter Cluster'], dict(TopicPartitions=named('Topic', Partitions=[0]))),
    Case('AlterPartitionReassignments', ['Alter Cluster'], dict(Topics=named(Partitions=partitions()))),
    Case('ListPartitionReassignments', ['Describe Cluster'], {}),
    Case('UpdateFeatures', ['Alter Cluster'], dict(FeatureUpdates=[dict(Feature='unknown', MaxVersionLevel=1)])),
    Case('UnregisterBroker', ['Alter Cluster'], dict(BrokerId=7)),
    Case('UnregisterController', ['Alter Cluster'], dict(ControllerId=7)),
    Case('DescribeQuorum', ['Describe Cluster'], dict(Topics=[dict(TopicName='__cluster_metadata', Partitions=[{}])]), verdict_only=True),
    Case('AddRaftVoter', ['Alter Cluster'], FOREIGN),
    Case('RemoveRaftVoter', ['Alter Cluster'], FOREIGN),

    Case('Envelope', ['ClusterAction Cluster', 'Alter Topic mine 10.1.2.3 User:bob'], envelope, decode=open_envelope),
    *(Case(api, ['ClusterAction Cluster'], FOREIGN, listener='controller', verdict_only=True) for api in (
        'Fetch', 'FetchSnapshot', 'Vote', 'BeginQuorumEpoch', 'EndQuorumEpoch', 'UpdateRaftVoter', 'BrokerRegistration')),
    *(Case(api, ['ClusterAction Cluster'], dict(BrokerId=7), verdict_only=True) for api in (
        'AlterPartition', 'BrokerHeartbeat', 'AllocateProducerIds', 'AssignReplicasToDirs')),
    Case('ControllerRegistration', ['ClusterAction Cluster'], dict(ControllerId=8)),
    Case('UnregisterController', ['Alter Cluster'], dict(ControllerId=8)),
]
