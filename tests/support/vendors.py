"""How other vendors' Kafkas answer, for the stand-in of vendor_kafka.py.

Each row names its sources, and what none of them confirms.
"""

import dataclasses

CLUSTER_AUTHORIZATION_FAILED = 31
NEVER = str(2**63 - 1)


@dataclasses.dataclass(frozen=True)
class Vendor:
    versions: dict  # {API: range of versions}
    defaults: dict  # The settings that a topic is described with, unless it has its own value.
    inherited: dict = dataclasses.field(
        default_factory=dict
    )  # The same, but described as coming from the broker's file.
    own: dict = dataclasses.field(default_factory=dict)  # The same, but described as set on the topic.
    refusals: dict = dataclasses.field(default_factory=dict)  # {API: the error code of every response}
    cluster_id: str | None = None  # Replaces the node's.
    hidden_topics: tuple = ()
    acls: tuple = ()  # (principal, topic) of further ACLs that allow Read.
    quotas: tuple = ()  # ({entity type: name}, key, limit) of further quotas.
    describes_brokers: bool = True  # Otherwise a broker has no settings.
    lists_replicas: bool = True
    lists_empty_groups: bool = True
    followers_list_offsets: bool = True
    rejects_new_handshakes: bool = True  # Otherwise an ApiVersions request of an unknown version closes the connection.


def versions(text, base=None, without=''):
    """Parses words such as 'Fetch:4-11', which are added to the versions of `base`."""
    bounds = {
        name: [int(bound) for bound in span.split('-')] for name, span in (word.split(':') for word in text.split())
    }
    table = (base or {}) | {name: range(low, high + 1) for name, (low, high) in bounds.items()}
    return {name: span for name, span in table.items() if name not in without.split()}


def settings(text):
    return dict(word.split('=', 1) for word in text.split())


# The responses of Apache Kafka 2.8.2 and 3.9.2, without the APIs between brokers and those for logins and delegation
#   tokens.
KAFKA_2_8_VERSIONS = versions("""
    Produce:0-9 Fetch:0-12 ListOffsets:0-6 Metadata:0-11 OffsetCommit:0-8 OffsetFetch:0-7 FindCoordinator:0-3
    JoinGroup:0-7 Heartbeat:0-4 LeaveGroup:0-4 SyncGroup:0-5 DescribeGroups:0-5 ListGroups:0-4 ApiVersions:0-3
    CreateTopics:0-7 DeleteTopics:0-6 DeleteRecords:0-2 InitProducerId:0-4 OffsetForLeaderEpoch:0-4
    AddPartitionsToTxn:0-3 AddOffsetsToTxn:0-3 EndTxn:0-3 WriteTxnMarkers:0-1 TxnOffsetCommit:0-3 DescribeAcls:0-2
    CreateAcls:0-2 DeleteAcls:0-2 DescribeConfigs:0-4 AlterConfigs:0-2 AlterReplicaLogDirs:0-2 DescribeLogDirs:0-2
    CreatePartitions:0-3 DeleteGroups:0-2 ElectLeaders:0-2 IncrementalAlterConfigs:0-1
    AlterPartitionReassignments:0-0 ListPartitionReassignments:0-0 OffsetDelete:0-0 DescribeClientQuotas:0-1
    AlterClientQuotas:0-1 DescribeUserScramCredentials:0-0 AlterUserScramCredentials:0-0 UpdateFeatures:0-0
    DescribeCluster:0-0 DescribeProducers:0-0""")
KAFKA_3_9_VERSIONS = versions(
    """
    Produce:0-11 Fetch:0-17 ListOffsets:0-9 Metadata:0-12 OffsetCommit:0-9 OffsetFetch:0-9 FindCoordinator:0-6
    JoinGroup:0-9 LeaveGroup:0-5 ListGroups:0-5 ApiVersions:0-4 InitProducerId:0-5 AddPartitionsToTxn:0-5
    AddOffsetsToTxn:0-4 EndTxn:0-4 TxnOffsetCommit:0-4 DescribeAcls:0-3 CreateAcls:0-3 DeleteAcls:0-3
    DescribeLogDirs:0-4 DescribeQuorum:0-2 UpdateFeatures:0-1 DescribeCluster:0-1 UnregisterBroker:0-0
    DescribeTransactions:0-0 ListTransactions:0-1 ConsumerGroupHeartbeat:0-0 ConsumerGroupDescribe:0-0
    ListConfigResources:0-0 DescribeTopicPartitions:0-0""",
    KAFKA_2_8_VERSIONS,
)
KAFKA_2_8_SETTINGS = settings(f"""
    cleanup.policy=delete compression.type=producer delete.retention.ms=86400000 file.delete.delay.ms=60000
    flush.messages={NEVER} flush.ms={NEVER} follower.replication.throttled.replicas= index.interval.bytes=4096
    leader.replication.throttled.replicas= max.compaction.lag.ms={NEVER} max.message.bytes=1048588
    message.downconversion.enable=true message.format.version=2.8-IV1 message.timestamp.difference.max.ms={NEVER}
    message.timestamp.type=CreateTime min.cleanable.dirty.ratio=0.5 min.compaction.lag.ms=0 min.insync.replicas=1
    preallocate=false retention.bytes=-1 retention.ms=604800000 segment.bytes=1073741824
    segment.index.bytes=10485760 segment.jitter.ms=0 segment.ms=604800000 unclean.leader.election.enable=false""")
KAFKA_3_9_SETTINGS = KAFKA_2_8_SETTINGS | settings(f"""
    compression.gzip.level=-1 compression.lz4.level=9 compression.zstd.level=3 local.retention.bytes=-2
    local.retention.ms=-2 message.format.version=3.0-IV1 message.timestamp.after.max.ms={NEVER}
    message.timestamp.before.max.ms={NEVER} remote.log.copy.disable=false remote.log.delete.on.disable=false
    remote.storage.enable=false""")

# Source: github.com/redpanda-data/redpanda at the tag v24.3.18. Versions: the headers of src/v/kafka/server/handlers.
#   Settings: tests/rptest/tests/describe_topics_test.py, without those for schemas. In that folder of handlers:
#   metadata.cc (the cluster id), list_offsets.cc (only a leader answers), client_quotas.cc (client-id-prefix),
#   details/security.h (RedpandaRole). The hidden topic: src/v/model/namespace.h.
# Not imitated: the few settings of a broker.
REDPANDA_24_3 = Vendor(
    versions(
        """
        Produce:0-7 Fetch:4-11 ListOffsets:0-4 Metadata:0-8 OffsetCommit:1-8 OffsetFetch:1-7 JoinGroup:0-6
        SyncGroup:0-4 CreateTopics:0-6 DeleteTopics:0-5 InitProducerId:0-3 AddOffsetsToTxn:0-1
        DescribeTransactions:0-0 ListTransactions:0-0""",
        KAFKA_2_8_VERSIONS,
        without='WriteTxnMarkers AlterReplicaLogDirs ElectLeaders DescribeUserScramCredentials '
        'AlterUserScramCredentials UpdateFeatures DescribeCluster',
    ),
    settings("""
        compression.type=producer max.message.bytes=1048576 message.timestamp.type=CreateTime
        redpanda.remote.delete=true redpanda.remote.read=false redpanda.remote.write=false retention.bytes=-1
        retention.local.target.bytes=-1 retention.local.target.ms=86400000 retention.ms=604800000
        segment.bytes=134217728 segment.ms=1209600000 initial.retention.local.target.bytes=-1
        initial.retention.local.target.ms=-1 write.caching=false flush.ms=100 flush.bytes=262144
        redpanda.iceberg.mode=disabled redpanda.leaders.preference=none delete.retention.ms=-1
        redpanda.iceberg.delete=true"""),
    own=settings('cleanup.policy=delete'),
    cluster_id='redpanda.6f0c1b2e-93d4-4a57-8c21-5e7d9a40b3f8',
    hidden_topics=('__transaction_state',),
    acls=(('RedpandaRole:auditors', 'orders'),),
    quotas=(({'client-id-prefix': 'batch-'}, 'consumer_byte_rate', 2e6),),
    describes_brokers=False,
    followers_list_offsets=False,
)

# Source: the same files at the tag v26.2.2.
REDPANDA_26_2 = dataclasses.replace(
    REDPANDA_24_3,
    versions=versions(
        """
        Fetch:4-13 ListOffsets:0-6 Metadata:0-12 OffsetFetch:1-8 FindCoordinator:0-4 ApiVersions:0-4
        CreateTopics:0-7 DeleteTopics:0-6 DescribeUserScramCredentials:0-0 AlterUserScramCredentials:0-0
        DescribeCluster:0-0""",
        REDPANDA_24_3.versions,
    ),
    defaults=REDPANDA_24_3.defaults
    | settings("""
        min.cleanable.dirty.ratio=0.5 min.compaction.lag.ms=0 max.compaction.lag.ms=9223372036854
        message.timestamp.before.max.ms=9223372036854 message.timestamp.after.max.ms=3600000
        redpanda.remote.allowgaps=false redpanda.storage.mode=unset"""),
    quotas=(*REDPANDA_24_3.quotas, ({'user': 'shop', 'client-id-prefix': 'night-'}, 'producer_byte_rate', 5e5)),
)

# A provisioned cluster, which runs Apache Kafka.
# Source: doc_source/msk-default-configuration.md of github.com/awsdocs/amazon-msk-developer-guide (2023), for three
#   availability zones.
# Not confirmed: that MSK offers exactly the API versions of Apache Kafka 3.9.
MSK = Vendor(
    KAFKA_3_9_VERSIONS,
    KAFKA_3_9_SETTINGS,
    inherited=settings('min.insync.replicas=2 unclean.leader.election.enable=true'),
)

# Sources: versions up to AddPartitionsToTxn: github.com/tchiotludo/akhq/pull/1113 (2022). Missing APIs: the same,
#   github.com/provectus/kafka-ui/issues/3331 and github.com/segmentio/topicctl/issues/69. Settings:
#   doc_source/serverless-config.md of the guide above.
# Not confirmed: the other APIs, including those for ACLs and quotas, and the other settings. They are Apache Kafka
#   2.8's here.
MSK_SERVERLESS = Vendor(
    versions(
        """
        Produce:7-9 Fetch:10-12 ListOffsets:5-6 Metadata:7-11 OffsetCommit:6-8 OffsetFetch:5-7 FindCoordinator:2-3
        JoinGroup:4-7 Heartbeat:2-4 LeaveGroup:2-4 SyncGroup:2-5 DescribeGroups:2-5 ListGroups:2-4 ApiVersions:2-3
        CreateTopics:3-7 DeleteTopics:3-6 InitProducerId:1-4 OffsetForLeaderEpoch:2-4 AddPartitionsToTxn:1-3""",
        KAFKA_2_8_VERSIONS,
        without='DeleteRecords DescribeLogDirs AlterPartitionReassignments',
    ),
    KAFKA_2_8_SETTINGS,
    inherited=settings(f'retention.bytes={250 << 30} retention.ms=86400000'),
)

# Sources: settings and the cluster id: internal/testdata/kafka_topic/read_created_kafka_topic_config.json of
#   github.com/confluentinc/terraform-provider-confluent. The refusal: github.com/kafbat/kafka-ui/issues/1809 (2026).
#   Service accounts as numbers: docs.confluent.io/cloud/current/security/access-control/acls/operations.html. Internal
#   topics: docs.confluent.io/ja-jp/cloud/current/clusters/broker-config.html.
# Not confirmed: the API versions, which are Apache Kafka 3.9's here, and the answers about quotas, the quorum and
#   reassignments.
CONFLUENT_CLOUD = Vendor(
    KAFKA_3_9_VERSIONS,
    KAFKA_2_8_SETTINGS,
    inherited=settings(
        'max.message.bytes=2097164 message.format.version=2.3-IV1 min.insync.replicas=2 segment.bytes=104857600'
    ),
    own=settings('confluent.topic.type=standard confluent.schema.validation.context.name=default'),
    refusals={'DescribeLogDirs': CLUSTER_AUTHORIZATION_FAILED},
    cluster_id='lkc-190073',
    hidden_topics=('__consumer_offsets', '__transaction_state'),
    acls=(('User:1234', 'orders'),),
)

# The fewest APIs and the oldest versions of any row.
# Sources: in github.com/Azure/azure-event-hubs-for-kafka, the issues 69 (versions), 61 (no DescribeConfigs) and 100
#   (only running groups are listed). No replicas: github.com/tchiotludo/akhq/issues/1364.
# Not confirmed: that it hides internal topics; a published listing merely has none.
EVENT_HUBS_2019 = Vendor(
    versions("""
        Produce:3-5 Fetch:4-6 ListOffsets:0-2 Metadata:0-5 OffsetCommit:0-3 OffsetFetch:0-3 FindCoordinator:0-1
        JoinGroup:0-2 Heartbeat:0-1 LeaveGroup:0-1 SyncGroup:0-1 DescribeGroups:0-1 ListGroups:0-1 ApiVersions:0-1
        CreateTopics:0-2 DeleteTopics:0-2 OffsetForLeaderEpoch:0-0"""),
    {},
    hidden_topics=('__consumer_offsets', '__transaction_state'),
    describes_brokers=False,
    lists_replicas=False,
    lists_empty_groups=False,
)

# Sources: versions up to LeaveGroup: github.com/oliveigah/klife/issues/13. From DescribeConfigs on: issue 209 of the
#   repository above (2022). The handshake: github.com/twmb/franz-go/pull/1022 (2025). cleanup.policy: issue 167 of the
#   repository above.
# Not confirmed: any other setting, InitProducerId, and today's versions of the remaining APIs, which are those of 2019
#   here.
EVENT_HUBS = dataclasses.replace(
    EVENT_HUBS_2019,
    versions=versions(
        """
        Produce:0-7 ListOffsets:0-8 OffsetCommit:0-8 OffsetFetch:0-8 FindCoordinator:0-4 JoinGroup:0-9
        Heartbeat:0-4 LeaveGroup:0-5 ApiVersions:0-3 InitProducerId:0-1 DescribeConfigs:0-2 CreatePartitions:0-1
        DeleteGroups:0-0""",
        EVENT_HUBS_2019.versions,
    ),
    defaults=settings('cleanup.policy=delete'),
    rejects_new_handshakes=False,
)

VENDORS = {
    'redpanda-24.3': REDPANDA_24_3,
    'redpanda-26.2': REDPANDA_26_2,
    'msk': MSK,
    'msk-serverless': MSK_SERVERLESS,
    'confluent-cloud': CONFLUENT_CLOUD,
    'event-hubs': EVENT_HUBS,
    'event-hubs-2019': EVENT_HUBS_2019,
}
