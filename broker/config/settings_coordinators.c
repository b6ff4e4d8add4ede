/* Broker settings: groups, share groups and transactions. Sorted by name. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

const struct setting_def table_group[] = {
    NUMBER("add.partitions.to.txn.retry.backoff.max.ms", INT, "100", 0, INT32_MAX, "ms",
           IMPLEMENTED, 0,
           "Specifies how long, in total, the broker keeps retrying when it cannot add a partition "
           "to a transaction."),
    NUMBER("add.partitions.to.txn.retry.backoff.ms", INT, "20", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The delay between attempts to add a partition to a transaction."),
    TEXT("errors.deadletterqueue.auto.create.topics.enable", BOOL, "false", IMPLEMENTED, CLUSTER,
         "Controls whether the broker automatically creates the dead-letter topic of a share group "
         "if the topic does not exist (KIP-1191)."),
    TEXT("errors.deadletterqueue.topic.name.prefix", STRING, "dlq.", IMPLEMENTED, CLUSTER,
         "The prefix that the name of a share group's dead-letter topic must have."),
    NUMBER("group.consumer.assignment.interval.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED,
           CLUSTER,
           "The minimum time that the group coordinator waits before it recomputes the target "
           "assignment of a consumer group."),
    NUMBER("group.consumer.assignor.inline.max.cost", INT, "5000", 0, 100000, "", IMPLEMENTED,
           OURS | UNLISTED,
           "The size up to which a group's assignment is computed within a heartbeat. "
           "Larger groups use a worker thread. Each partition and each subscription of a member "
           "counts as 1, and each member and topic as 10."),
    TEXT("group.consumer.assignor.offload.enable", BOOL, "true", IGNORED, CLUSTER | HIDDEN,
         "Controls whether the group coordinator computes the assignments of consumer groups on a "
         "background thread."),
    TEXT("group.consumer.assignors", LIST, "uniform,range", IMPLEMENTED, 0,
         "The server-side partition assignors that consumer groups may use (KIP-848). The first "
         "one in the list is the default."),
    NUMBER("group.consumer.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The interval at which the members of a consumer group must send heartbeats to the "
           "group coordinator (KIP-848)."),
    NUMBER("group.consumer.max.assignment.interval.ms", INT, "15000", 0, INT32_MAX, "ms",
           IMPLEMENTED, 0,
           "The maximum interval between assignment computations that may be configured for an "
           "individual consumer group."),
    NUMBER(
        "group.consumer.max.heartbeat.interval.ms", INT, "15000", 1, INT32_MAX, "ms", IMPLEMENTED,
        0,
        "The maximum heartbeat interval that may be configured for an individual consumer group."),
    NUMBER("group.consumer.max.session.timeout.ms", INT, "60000", 1, INT32_MAX, "ms", IMPLEMENTED,
           0,
           "The maximum session timeout that may be configured for an individual consumer group."),
    NUMBER("group.consumer.max.size", INT, "2147483647", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The maximum number of members that one consumer group may have (KIP-848)."),
    CHOICE("group.consumer.migration.policy", STRING, "bidirectional",
           "disabled|downgrade|upgrade|bidirectional", IMPLEMENTED, ANY_CASE,
           "Controls whether an active group may be upgraded from the classic rebalance protocol "
           "to the consumer protocol (KIP-848), downgraded, both or neither."),
    NUMBER("group.consumer.min.assignment.interval.ms", INT, "0", 0, INT32_MAX, "ms", IMPLEMENTED,
           0,
           "The minimum interval between assignment computations that may be configured for an "
           "individual consumer group."),
    NUMBER(
        "group.consumer.min.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
        "The minimum heartbeat interval that may be configured for an individual consumer group."),
    NUMBER("group.consumer.min.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED,
           0,
           "The minimum session timeout that may be configured for an individual consumer group."),
    NUMBER("group.consumer.regex.refresh.interval.ms", INT, "600000", 10000, INT32_MAX, "ms",
           IMPLEMENTED, HIDDEN,
           "Specifies how often the group coordinator re-evaluates regular expression "
           "subscriptions against the current list of topics."),
    NUMBER("group.consumer.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the group coordinator waits for a heartbeat before it removes a "
           "member from a consumer group (KIP-848)."),
    NUMBER("group.coordinator.append.linger.ms", INT, "-1", -1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the group coordinator collects offset commits into one batch. With "
           "-1, it does so only while 8 or more requests wait, until their writes are committed, "
           "and for at most 25 ms."),
    NUMBER("group.coordinator.background.threads", INT, "2", 1, INT32_MAX, "", IGNORED, 0,
           "The number of threads that run the group coordinator's background tasks."),
    NUMBER("group.coordinator.cached.buffer.max.bytes", INT, "1048588", 524288, INT32_MAX, "bytes",
           IGNORED, CLUSTER,
           "The maximum size of a write buffer that the group coordinator keeps for reuse."),
    CHOICE("group.coordinator.rebalance.protocols", LIST, "classic,consumer,streams",
           "consumer|classic|share|streams", IMPLEMENTED, 0,
           "The rebalance protocols that the group coordinator enables. The list must include "
           "classic. Barnabas implements classic and consumer."),
    NUMBER("group.coordinator.threads", INT, "4", 1, INT32_MAX, "", IGNORED, 0,
           "The number of threads that the group coordinator uses."),
    NUMBER("group.initial.rebalance.delay.ms", INT, "3000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the group coordinator waits for more consumers to join a new group "
           "before it runs the first rebalance."),
    NUMBER("group.max.session.timeout.ms", INT, "1800000", 0, 0, "ms", IMPLEMENTED, 0,
           "The largest session timeout that a consumer may request when it joins a classic "
           "consumer group."),
    NUMBER("group.max.size", INT, "2147483647", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The maximum number of members that one classic consumer group may have."),
    NUMBER("group.min.session.timeout.ms", INT, "6000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The smallest session timeout that a consumer may request when it joins a classic "
           "consumer group."),
    NUMBER("group.share.assignment.interval.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED,
           CLUSTER,
           "The minimum time that the group coordinator waits before it recomputes the target "
           "assignment of a share group."),
    TEXT("group.share.assignor.offload.enable", BOOL, "true", IGNORED, CLUSTER | HIDDEN,
         "Controls whether the group coordinator computes the assignments of share groups on a "
         "background thread."),
    TEXT("group.share.assignors", LIST, "simple", IMPLEMENTED, 0,
         "The server-side partition assignors that share groups may use."),
    NUMBER("group.share.delivery.count.limit", INT, "5", 2, 10, "", IMPLEMENTED, 0,
           "The maximum number of times that a record is delivered to the consumers of a share "
           "group."),
    TEXT("group.share.dlq.manager.class.name", STRING,
         "org.apache.kafka.server.share.dlq.DefaultShareGroupDLQManager", IGNORED, HIDDEN,
         "The Java class that writes a share group's undeliverable records to its dead-letter "
         "topic."),
    NUMBER("group.share.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The interval at which the members of a share group must send heartbeats to the group "
           "coordinator."),
    NUMBER("group.share.initialize.retry.interval.ms", INT, "30000", 1, INT32_MAX, "ms",
           IMPLEMENTED, HIDDEN,
           "Specifies how long the group coordinator waits for the share coordinator to initialize "
           "or delete state. After that, the next heartbeat retries an initialization."),
    NUMBER("group.share.max.assignment.interval.ms", INT, "15000", 0, INT32_MAX, "ms", IMPLEMENTED,
           0,
           "The maximum interval between assignment computations that may be configured for an "
           "individual share group."),
    NUMBER(
        "group.share.max.delivery.count.limit", INT, "10", 5, 25, "", IMPLEMENTED, 0,
        "The maximum delivery count limit that may be configured for an individual share group."),
    NUMBER("group.share.max.heartbeat.interval.ms", INT, "15000", 1, INT32_MAX, "ms", IMPLEMENTED,
           0,
           "The maximum heartbeat interval that may be configured for an individual share group."),
    NUMBER("group.share.max.partition.max.record.locks", INT, "4000", 2000, 10000, "", IMPLEMENTED,
           0,
           "The highest record lock limit per partition that may be configured for an individual "
           "share group."),
    NUMBER(
        "group.share.max.record.lock.duration.ms", INT, "60000", 30000, 3600000, "ms", IMPLEMENTED,
        0,
        "The maximum record lock duration that may be configured for an individual share group."),
    NUMBER("group.share.max.session.timeout.ms", INT, "60000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The maximum session timeout that may be configured for an individual share group."),
    NUMBER("group.share.max.share.sessions", INT, "2000", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The maximum number of share sessions that one broker keeps for share consumers."),
    NUMBER("group.share.max.size", INT, "200", 1, 1000, "", IMPLEMENTED, 0,
           "The maximum number of members that one share group may have."),
    NUMBER("group.share.min.assignment.interval.ms", INT, "0", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The minimum interval between assignment computations that may be configured for an "
           "individual share group."),
    NUMBER(
        "group.share.min.delivery.count.limit", INT, "2", 2, 5, "", IMPLEMENTED, 0,
        "The minimum delivery count limit that may be configured for an individual share group."),
    NUMBER("group.share.min.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The minimum heartbeat interval that may be configured for an individual share group."),
    NUMBER("group.share.min.partition.max.record.locks", INT, "100", 100, 2000, "", IMPLEMENTED, 0,
           "The lowest record lock limit per partition that may be configured for an individual "
           "share group."),
    NUMBER(
        "group.share.min.record.lock.duration.ms", INT, "15000", 1000, 30000, "ms", IMPLEMENTED, 0,
        "The minimum record lock duration that may be configured for an individual share group."),
    NUMBER("group.share.min.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The minimum session timeout that may be configured for an individual share group."),
    NUMBER("group.share.partition.max.record.locks", INT, "2000", 100, 10000, "", IMPLEMENTED, 0,
           "The maximum number of records in one partition that the consumers of a share group may "
           "have acquired at the same time."),
    TEXT("group.share.persister.class.name", STRING,
         "org.apache.kafka.server.share.persister.DefaultStatePersister", IGNORED, HIDDEN,
         "The Java class that persists the delivery state of share groups."),
    NUMBER("group.share.record.lock.duration.ms", INT, "30000", 1000, 3600000, "ms", IMPLEMENTED, 0,
           "Specifies how long a share consumer holds the acquisition lock on a record before the "
           "record can be delivered to another consumer."),
    NUMBER("group.share.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the group coordinator waits for a heartbeat before it removes a "
           "member from a share group."),
    NUMBER("group.streams.acceptable.recovery.lag", LONG, "10000", 0, INT64_MAX, "", IMPLEMENTED,
           HIDDEN,
           "The maximum changelog lag, in offsets, at which a member of a streams group counts as "
           "caught up and may be assigned an active task."),
    NUMBER("group.streams.assignment.interval.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED,
           CLUSTER,
           "The minimum time that the group coordinator waits before it recomputes the target "
           "assignment of a streams group."),
    TEXT("group.streams.assignor.offload.enable", BOOL, "true", IGNORED, CLUSTER | HIDDEN,
         "Controls whether the group coordinator computes the assignments of streams groups on a "
         "background thread."),
    TEXT("group.streams.assignors", LIST, "sticky", IMPLEMENTED, 0,
         "The server-side task assignors that streams groups may use. The first one in the list is "
         "the default."),
    NUMBER("group.streams.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The interval at which the members of a streams group must send heartbeats to the group "
           "coordinator (KIP-1071)."),
    NUMBER("group.streams.initial.rebalance.delay.ms", INT, "3000", 0, INT32_MAX, "ms", IMPLEMENTED,
           0,
           "Specifies how long the group coordinator waits for more members to join a new streams "
           "group before it runs the first rebalance."),
    NUMBER("group.streams.max.assignment.interval.ms", INT, "15000", 0, INT32_MAX, "ms",
           IMPLEMENTED, 0,
           "The maximum interval between assignment computations that may be configured for an "
           "individual streams group."),
    NUMBER(
        "group.streams.max.heartbeat.interval.ms", INT, "15000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
        "The maximum heartbeat interval that may be configured for an individual streams group."),
    NUMBER("group.streams.max.session.timeout.ms", INT, "60000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The maximum session timeout that may be configured for an individual streams group."),
    NUMBER("group.streams.max.size", INT, "2147483647", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The maximum number of members that one streams group may have."),
    NUMBER("group.streams.max.standby.replicas", INT, "2", 0, INT32_MAX, "", IMPLEMENTED, 0,
           "The maximum number of standby replicas that may be configured for an individual "
           "streams group."),
    NUMBER("group.streams.max.warmup.replicas", INT, "20", 0, INT32_MAX, "", IGNORED, HIDDEN,
           "The maximum number of warm-up replicas that may be configured for an individual "
           "streams group."),
    NUMBER("group.streams.min.assignment.interval.ms", INT, "0", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The minimum interval between assignment computations that may be configured for an "
           "individual streams group."),
    NUMBER(
        "group.streams.min.heartbeat.interval.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
        "The minimum heartbeat interval that may be configured for an individual streams group."),
    NUMBER("group.streams.min.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The minimum session timeout that may be configured for an individual streams group."),
    NUMBER("group.streams.min.task.offset.interval.ms", INT, "15000", 1, INT32_MAX, "ms",
           IMPLEMENTED, HIDDEN,
           "Members of a streams group periodically report their changelog offsets. This is the "
           "shortest reporting interval that a group may configure."),
    NUMBER(
        "group.streams.num.standby.replicas", INT, "0", 0, INT32_MAX, "", IMPLEMENTED, 0,
        "The number of standby replicas that are kept for each stateful task of a streams group."),
    NUMBER("group.streams.num.warmup.replicas", INT, "2", 0, INT32_MAX, "", IGNORED, HIDDEN,
           "The maximum number of warm-up task replicas that a streams group may have at the same "
           "time."),
    TEXT("group.streams.rack.aware.assignment.tags", LIST, "", IMPLEMENTED, 0,
         "The client tags, such as a rack or zone, that every member of a streams group is "
         "expected to have. As in Kafka 4.4.0, the assignor does not use them."),
    NUMBER("group.streams.session.timeout.ms", INT, "45000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the group coordinator waits for a heartbeat before it removes a "
           "member from a streams group."),
    NUMBER("group.streams.task.offset.interval.ms", INT, "60000", 1, INT32_MAX, "ms", IMPLEMENTED,
           HIDDEN, "Specifies how often streams group members report their changelog offsets."),
    CHOICE("group.streams.topology.description.plugin.class", CLASS, NULL,
           "org.apache.kafka.server.streams.InMemoryTopologyDescriptionPlugin", IMPLEMENTED, 0,
           "If this is set, the members of a streams group upload the graph of their processors, "
           "and the group coordinator keeps it in memory for StreamsGroupDescribe."),
    NUMBER("offset.metadata.max.bytes", INT, "4096", 0, INT32_MAX, "bytes", IMPLEMENTED, 0,
           "The maximum size of the metadata string of a committed offset."),
    NUMBER("offsets.commit.timeout.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the group coordinator waits for an offset commit to be replicated "
           "before it fails the request."),
    NUMBER("offsets.load.buffer.size", INT, "5242880", 1, INT32_MAX, "bytes", IMPLEMENTED, 0,
           "The number of bytes that the group coordinator reads at a time when it loads a "
           "partition of the __consumer_offsets topic."),
    NUMBER("offsets.retention.check.interval.ms", LONG, "600000", 1, INT64_MAX, "ms", IMPLEMENTED,
           0, "Specifies how often the broker checks for expired committed offsets."),
    NUMBER("offsets.retention.minutes", INT, "10080", 1, INT32_MAX, "minutes", IMPLEMENTED, 0,
           "Specifies how long committed offsets are kept after a classic group becomes empty. For "
           "other groups without members, the time counts from the last commit."),
    NUMBER("offsets.topic.compression.codec", INT, "0", 0, 4, "", IMPLEMENTED, 0,
           "The compression codec for the __consumer_offsets topic: 0 (none), 1 (gzip), 2 "
           "(snappy), 3 (lz4) or 4 (zstd). max.message.bytes applies after compression."),
    NUMBER("offsets.topic.num.partitions", INT, "50", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The number of partitions with which the __consumer_offsets topic is created."),
    NUMBER("offsets.topic.replication.factor", SHORT, "3", 1, INT16_MAX, "", IMPLEMENTED, 0,
           "The replication factor of the __consumer_offsets topic. If this is not set, the topic "
           "gets 3 replicas, or 1 if a single node is the only broker and the only controller."),
    NUMBER("offsets.topic.segment.bytes", INT, "104857600", 1048576, INT32_MAX, "bytes",
           IMPLEMENTED, 0, "The segment size with which the __consumer_offsets topic is created."),
    NUMBER("producer.id.expiration.check.interval.ms", INT, "600000", 1, INT32_MAX, "ms",
           IMPLEMENTED, HIDDEN,
           "Specifies how often the broker checks for expired producer ids. Each retention check "
           "does so too."),
    NUMBER("producer.id.expiration.ms", INT, "86400000", 1, INT32_MAX, "ms", IMPLEMENTED, CLUSTER,
           "Specifies how long a partition keeps the state of an inactive idempotent producer."),
    NUMBER("share.coordinator.append.linger.ms", INT, "-1", -1, INT32_MAX, "ms", IGNORED, 0,
           "Specifies how long the share coordinator accumulates records before it writes them to "
           "its log. A value of -1 lets the coordinator choose the time adaptively."),
    NUMBER("share.coordinator.cached.buffer.max.bytes", INT, "1048588", 524288, INT32_MAX, "bytes",
           IGNORED, CLUSTER,
           "The maximum size of a write buffer that the share coordinator keeps for reuse."),
    NUMBER("share.coordinator.cold.partition.snapshot.interval.ms", INT, "300000", 1, INT32_MAX,
           "ms", IMPLEMENTED, HIDDEN,
           "Specifies how often the share coordinator writes a new state snapshot for share "
           "partitions that have had no recent updates."),
    NUMBER("share.coordinator.load.buffer.size", INT, "5242880", 1, INT32_MAX, "bytes", IMPLEMENTED,
           0,
           "The number of bytes that the share coordinator reads at a time when it loads a "
           "partition of the __share_group_state topic."),
    NUMBER("share.coordinator.snapshot.update.records.per.snapshot", INT, "500", 0, 500, "",
           IMPLEMENTED, 0,
           "The number of share-group state updates that are written between two snapshots."),
    NUMBER("share.coordinator.state.topic.compression.codec", INT, "0", 0, 4, "", IMPLEMENTED, 0,
           "The compression codec for the __share_group_state topic: 0 (none), 1 (gzip), 2 "
           "(snappy), 3 (lz4) or 4 (zstd). max.message.bytes applies after compression."),
    NUMBER("share.coordinator.state.topic.min.isr", SHORT, "2", 1, INT16_MAX, "", IMPLEMENTED, 0,
           "The minimum number of in-sync replicas that is required for a write to the "
           "__share_group_state topic."),
    NUMBER("share.coordinator.state.topic.num.partitions", INT, "50", 1, INT32_MAX, "", IMPLEMENTED,
           0, "The number of partitions with which the __share_group_state topic is created."),
    NUMBER("share.coordinator.state.topic.prune.interval.ms", INT, "300000", 1, INT32_MAX, "ms",
           IMPLEMENTED, HIDDEN,
           "Specifies how often the share coordinator deletes obsolete records from the "
           "__share_group_state topic."),
    NUMBER("share.coordinator.state.topic.replication.factor", SHORT, "3", 1, INT16_MAX, "",
           IMPLEMENTED, 0,
           "The replication factor of the __share_group_state topic. If this is not set, the topic "
           "gets 3 replicas, or 1 if a single node is the only broker and the only controller."),
    NUMBER("share.coordinator.state.topic.segment.bytes", INT, "104857600", 1, INT32_MAX, "bytes",
           IMPLEMENTED, 0, "The segment size of the __share_group_state topic."),
    NUMBER("share.coordinator.threads", INT, "1", 1, INT32_MAX, "", IGNORED, 0,
           "The number of threads that the share coordinator uses."),
    NUMBER("share.coordinator.write.timeout.ms", INT, "5000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the share coordinator waits for a write of share-group state to be "
           "replicated before it fails the request."),
    NUMBER("share.fetch.purgatory.purge.interval.requests", INT, "1000", 0, 0, "", IGNORED, 0,
           "The number of requests after which the broker purges completed entries from the "
           "purgatory of delayed ShareFetch requests."),
    NUMBER("transaction.abort.timed.out.transaction.cleanup.interval.ms", INT, "10000", 1,
           INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how often the transaction coordinator looks for transactions that have timed "
           "out and aborts them."),
    NUMBER("transaction.max.timeout.ms", INT, "900000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The maximum transaction timeout that a producer may request."),
    TEXT("transaction.partition.verification.enable", BOOL, "true", IMPLEMENTED, CLUSTER,
         "Controls whether a partition leader verifies that the partition belongs to an ongoing "
         "transaction before it appends transactional records."),
    NUMBER("transaction.remove.expired.transaction.cleanup.interval.ms", INT, "3600000", 1,
           INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how often the broker checks for expired transactional ids."),
    NUMBER("transaction.state.log.load.buffer.size", INT, "5242880", 1, INT32_MAX, "bytes",
           IMPLEMENTED, 0,
           "The number of bytes that the transaction coordinator reads at a time when it loads a "
           "partition of the __transaction_state topic."),
    NUMBER("transaction.state.log.min.isr", INT, "2", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The minimum number of in-sync replicas that is required for a write to the "
           "__transaction_state topic."),
    NUMBER("transaction.state.log.num.partitions", INT, "50", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The number of partitions with which the __transaction_state topic is created."),
    NUMBER("transaction.state.log.replication.factor", SHORT, "3", 1, INT16_MAX, "", IMPLEMENTED, 0,
           "The replication factor of the __transaction_state topic. If this is not set, the topic "
           "gets 3 replicas, or 1 if a single node is the only broker and the only controller."),
    NUMBER("transaction.state.log.segment.bytes", INT, "104857600", 1, INT32_MAX, "bytes",
           IMPLEMENTED, 0, "The segment size of the __transaction_state topic."),
    TEXT("transaction.two.phase.commit.enable", BOOL, "false",
         UNSUPPORTED("two-phase commit is not implemented"), 0,
         "Controls whether producers may take part in an external two-phase commit (KIP-939)."),
    NUMBER("transactional.id.expiration.ms", INT, "604800000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the transaction coordinator keeps a transactional id after its last "
           "transaction activity."),
    END_OF_TABLE,
};
