/* Broker settings: the node, its quorum and its replicas. Sorted by name. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

const struct setting_def table_cluster[] = {
    NUMBER("alter.log.dirs.replication.quota.window.num", INT, "11", 1, INT32_MAX, "", IGNORED, 0,
           "The number of rate samples that are kept for throttling replica moves between log "
           "directories."),
    NUMBER(
        "alter.log.dirs.replication.quota.window.size.seconds", INT, "1", 1, INT32_MAX, "s",
        IGNORED, 0,
        "The duration of each rate sample for throttling replica moves between log directories."),
    TEXT("auto.leader.rebalance.enable", BOOL, "true", IMPLEMENTED, 0,
         "Controls whether the controller periodically moves leadership back to preferred "
         "replicas."),
    NUMBER("broker.heartbeat.interval.ms", INT, "2000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The interval between a broker's heartbeats to the active controller."),
    NUMBER("broker.id", INT, "-1", 0, 0, "", IMPLEMENTED, 0,
           "A deprecated name for node.id. If both settings are set, they must be equal. A value "
           "of -1 means that broker.id is not set."),
    TEXT("broker.rack", STRING, NULL, IMPLEMENTED, 0,
         "The rack or availability zone of the broker. Replicas are spread across racks."),
    NUMBER("broker.session.timeout.ms", INT, "9000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the active controller waits for a heartbeat from a broker before it "
           "fences that broker."),
    NUMBER("broker.unresponsive.timeout.ms", INT, "2000", 1000, INT32_MAX, "ms", IMPLEMENTED,
           OURS | UNLISTED,
           "Specifies how long the active controller waits for a ping from a barnabasd broker "
           "before it moves that broker's partitions to other in-sync replicas. The longer of the "
           "two nodes' values applies. The default is not used on a node that sets "
           "broker.session.timeout.ms, and a value that is not below that setting has no effect."),
    TEXT("cluster.id", STRING, NULL, IMPLEMENTED, OURS | UNLISTED,
         "The cluster id that is written when an empty log directory is formatted. If this is not "
         "set, the node gets the id from the quorum voters, or generates a random id in a "
         "single-node cluster."),
    TEXT("controlled.shutdown.enable", BOOL, "true", IMPLEMENTED, 0,
         "Controls whether a broker has its partition leaderships moved to other brokers before it "
         "stops."),
    TEXT("controller.listener.names", LIST, NULL, IMPLEMENTED, 0,
         "The names of the listeners that the KRaft controllers use. The default is the listener "
         "named CONTROLLER, if there is one."),
    NUMBER("controller.performance.always.log.threshold.ms", LONG, "2000", 0, INT64_MAX, "ms",
           IGNORED, HIDDEN,
           "The controller logs every event that takes longer than this to process."),
    NUMBER("controller.performance.sample.period.ms", LONG, "60000", 100, INT64_MAX, "ms", IGNORED,
           HIDDEN,
           "The length of the period over which the controller collects statistics on event "
           "processing times."),
    NUMBER("controller.quorum.append.linger.ms", INT, "25", 0, INT32_MAX, "ms", IGNORED, 0,
           "Specifies how long the quorum's leader accumulates metadata records before it writes "
           "them."),
    TEXT("controller.quorum.auto.join.enable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether a new controller automatically adds itself to the voters of the "
         "metadata quorum (KIP-853)."),
    TEXT("controller.quorum.bootstrap.servers", LIST, "", IMPLEMENTED, 0,
         "A list of controller addresses, as HOST:PORT, that this node contacts to discover the "
         "metadata quorum (KIP-853)."),
    NUMBER("controller.quorum.election.backoff.max.ms", INT, "1000", 0, INT32_MAX, "ms",
           IMPLEMENTED, 0,
           "The upper limit of the random time that a controller waits after a failed quorum "
           "election before it starts another."),
    NUMBER("controller.quorum.election.timeout.ms", INT, "1000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a candidate for quorum leader waits for a majority of the votes "
           "before it starts a new election."),
    NUMBER("controller.quorum.fetch.max.bytes", INT, "1048576", 1, INT32_MAX, "bytes", IMPLEMENTED,
           0,
           "The maximum number of bytes of metadata records that a node requests from the quorum "
           "leader in one Fetch request."),
    NUMBER("controller.quorum.fetch.snapshot.max.bytes", INT, "1048576", 1, INT32_MAX, "bytes",
           IMPLEMENTED, 0,
           "The maximum number of bytes of a metadata snapshot that a node requests in one "
           "FetchSnapshot request."),
    NUMBER("controller.quorum.fetch.timeout.ms", INT, "2000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a voter may go without a successful fetch from the quorum leader "
           "before it starts an election."),
    NUMBER("controller.quorum.request.timeout.ms", INT, "2000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a node waits for the response to a request that it sent to a quorum "
           "voter."),
    NUMBER("controller.quorum.retry.backoff.ms", INT, "20", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a node waits before it retries a failed request to a quorum voter."),
    TEXT("controller.quorum.voters", LIST, "", IMPLEMENTED, 0,
         "The voters of the metadata quorum, as a list of ID@HOST:PORT. If neither this nor "
         "controller.quorum.bootstrap.servers is set, a controller forms a quorum on its own."),
    NUMBER("controller.quota.window.num", INT, "11", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The number of rate samples that are kept for controller mutation quotas. These quotas "
           "limit how fast clients create and delete partitions."),
    NUMBER("controller.quota.window.size.seconds", INT, "1", 1, INT32_MAX, "s", IMPLEMENTED, 0,
           "The duration of each rate sample for controller mutation quotas. These quotas limit "
           "how fast clients create and delete partitions."),
    NUMBER("controller.socket.timeout.ms", INT, "30000", 0, 0, "ms", IGNORED, 0,
           "The socket timeout for connections from the controller to brokers."),
    TEXT("early.start.listeners", LIST, NULL, IMPLEMENTED, 0,
         "The controller listeners that serve super users before the ACLs are loaded; by default, "
         "all of them. Broker listeners always wait."),
    NUMBER("follower.replication.throttled.rate", LONG, "9223372036854775807", 0, INT64_MAX,
           "bytes/s", IMPLEMENTED, CLUSTER | UNLISTED,
           "The maximum rate at which this broker fetches data for the replicas that are listed in "
           "follower.replication.throttled.replicas."),
    NUMBER("initial.broker.registration.timeout.ms", INT, "60000", 0, 0, "ms", IMPLEMENTED, 0,
           "Specifies how long a broker tries to register with the controller at startup before "
           "it exits."),
    NUMBER("internal.log.checkpoint.bytes", INT, "1048576", 1, INT32_MAX, "bytes", IMPLEMENTED,
           OURS | HIDDEN,
           "The number of appended bytes after which a log writes a segment checkpoint for crash "
           "recovery. This setting is intended for tests."),
    NUMBER("internal.metadata.delete.delay.millis", LONG, "60000", 0, 0, "ms", IGNORED, HIDDEN,
           "Specifies how long the files of a deleted metadata log segment are kept before they "
           "are removed from disk."),
    NUMBER("internal.metadata.log.segment.bytes", INT, NULL, 0, 0, "bytes", IMPLEMENTED, HIDDEN,
           "Overrides metadata.log.segment.bytes and permits values below its minimum. This "
           "setting is intended for tests."),
    NUMBER("internal.metadata.max.batch.size.in.bytes", INT, "8388608", 0, 0, "bytes", IGNORED,
           HIDDEN, "The maximum size of a batch of metadata records."),
    TEXT("internal.mirror.compaction.delay.enable", BOOL, "true", IMPLEMENTED, OURS | HIDDEN,
         "Specifies whether a mirror topic's new records wait for their source's settings before "
         "they are compacted. This setting is intended for tests."),
    NUMBER("leader.imbalance.check.interval.seconds", LONG, "300", 1, INT64_MAX, "s", IMPLEMENTED,
           0,
           "Specifies how often the controller checks for partitions that are not led by their "
           "preferred replica."),
    NUMBER(
        "leader.recovery.timeout.ms", INT, "10000", 0, INT32_MAX, "ms", IMPLEMENTED,
        OURS | UNLISTED,
        "Specifies how long a broker that becomes a partition's leader straight after a restart "
        "waits for unavailable replicas, which may have records that its own log lacks. It waits "
        "longer unless it has evidence that its log is complete. A "
        "restarted controller waits half as long for the other voters. A value of 0 disables the "
        "comparison of logs."),
    NUMBER("leader.replication.throttled.rate", LONG, "9223372036854775807", 0, INT64_MAX,
           "bytes/s", IMPLEMENTED, CLUSTER | UNLISTED,
           "The maximum rate at which this broker sends data to followers from the replicas that "
           "are listed in leader.replication.throttled.replicas."),
    TEXT("metadata.log.dir", STRING, NULL, IMPLEMENTED, 0,
         "The directory that holds the metadata log. The default is the first entry of log.dirs. A "
         "directory outside log.dirs receives no partitions."),
    NUMBER("metadata.log.max.record.bytes.between.snapshots", LONG, "20971520", 1, INT64_MAX, "",
           IMPLEMENTED, 0,
           "The number of bytes that may be appended to the metadata log before the node writes a "
           "new metadata snapshot."),
    NUMBER("metadata.log.max.snapshot.interval.ms", LONG, "3600000", 0, INT64_MAX, "ms",
           IMPLEMENTED, 0,
           "The maximum time between two metadata snapshots. A value of 0 means no limit."),
    NUMBER("metadata.log.segment.bytes", INT, "1073741824", 8388608, INT32_MAX, "bytes",
           IMPLEMENTED, 0,
           "The maximum size of a segment file before the metadata log rolls to a new segment."),
    NUMBER("metadata.log.segment.ms", LONG, "604800000", 1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "The maximum age of the active segment before the metadata log rolls to a new segment."),
    NUMBER("metadata.max.idle.interval.ms", INT, "500", 0, INT32_MAX, "ms", IGNORED, 0,
           "Specifies how often the active controller appends a no-op record to an idle metadata "
           "log. A value of 0 disables these records."),
    NUMBER("metadata.max.retention.bytes", LONG, "104857600", 0, 0, "bytes", IMPLEMENTED, 0,
           "The maximum total size of the metadata log and its snapshots. When this size is "
           "exceeded, the oldest segments and snapshots are deleted."),
    NUMBER("metadata.max.retention.ms", LONG, "604800000", 0, 0, "ms", IMPLEMENTED, 0,
           "The age at which metadata segments and snapshots are deleted."),
    NUMBER("metadata.slice.max.items", INT, "500", 1, INT32_MAX, "", IMPLEMENTED, OURS | UNLISTED,
           "The number of records, partitions or elements of a request that the node handles for "
           "one metadata change before it serves other clients again."),
    NUMBER("node.id", INT, "1", 0, INT32_MAX, "", IMPLEMENTED, 0,
           "The id of this node, which must be unique among all brokers and controllers of the "
           "cluster."),
    NUMBER("num.replica.fetchers", INT, "1", 1, INT32_MAX, "", IMPLEMENTED, CLUSTER,
           "The number of connections over which this broker divides the partitions that it "
           "replicates from one leader. At most 16 are used."),
    CHOICE("process.roles", LIST, "broker,controller", "broker|controller", IMPLEMENTED, 0,
           "The roles of this node: broker, controller or both."),
    NUMBER("replica.alter.log.dirs.io.max.bytes.per.second", LONG, "9223372036854775807", 0,
           INT64_MAX, "bytes/s", IMPLEMENTED, CLUSTER | UNLISTED,
           "The maximum rate at which replicas are moved between the log directories of one "
           "broker."),
    NUMBER("replica.contact.timeout.ms", INT, "3000", 2000, INT32_MAX, "ms", IMPLEMENTED,
           OURS | UNLISTED,
           "Specifies how long a follower may send no request at all before the leader removes it "
           "from the ISR, or gives up leadership if the ISR would become too small. A follower "
           "that holds up writes for this long is removed too, if the ISR can spare it. If this is "
           "not set, the largest configured replica.lag.time.max.ms, broker.session.timeout.ms or "
           "broker.unresponsive.timeout.ms applies if it exceeds the default."),
    NUMBER("replica.fetch.backoff.ms", INT, "1000", 0, INT32_MAX, "ms", IMPLEMENTED, 0,
           "The maximum delay before a follower fetches again after an error."),
    NUMBER(
        "replica.fetch.max.bytes", INT, "1048576", 0, INT32_MAX, "bytes", IMPLEMENTED, 0,
        "The maximum number of bytes per partition that a follower requests in one Fetch request."),
    NUMBER("replica.fetch.max.in.flight", INT, "16", 1, 32, "", IMPLEMENTED, OURS | UNLISTED,
           "The most Fetch responses that a follower requests in advance on each connection "
           "to a Barnabas leader. With 1, it waits for each response and its sync, as it does for "
           "an Apache Kafka leader."),
    NUMBER("replica.fetch.min.bytes", INT, "1", 0, 0, "bytes", IMPLEMENTED, 0,
           "The minimum number of bytes that a leader waits for before it responds to a follower's "
           "Fetch request."),
    NUMBER("replica.fetch.response.max.bytes", INT, "10485760", 0, INT32_MAX, "bytes", IMPLEMENTED,
           0,
           "The maximum number of bytes, across all partitions, that a leader sends on one "
           "connection before the follower has stored them."),
    NUMBER(
        "replica.fetch.wait.max.ms", INT, "500", 0, 0, "ms", IMPLEMENTED, 0,
        "The maximum time that a leader delays a follower's Fetch request while waiting for data."),
    NUMBER("replica.high.watermark.checkpoint.interval.ms", LONG, "5000", 1, INT64_MAX, "ms",
           IMPLEMENTED, 0,
           "Specifies how often the broker writes the high watermark of each partition to an "
           "offset checkpoint file."),
    NUMBER("replica.lag.time.max.ms", LONG, "30000", 1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a follower may fail to catch up with the leader's log end offset "
           "before it is removed from the ISR."),
    CHOICE("replica.selector.class", STRING, NULL,
           "org.apache.kafka.common.replica.LeaderSelector|org.apache.kafka.common.replica."
           "RackAwareReplicaSelector",
           IMPLEMENTED, 0,
           "The policy that selects the replica from which a consumer fetches: either always the "
           "leader, or a replica in the consumer's rack (KIP-392)."),
    NUMBER("replica.socket.receive.buffer.bytes", INT, "65536", 0, 0, "bytes", IGNORED, 0,
           "The size of the socket receive buffer for the connections over which followers fetch "
           "from leaders."),
    NUMBER("replica.socket.timeout.ms", INT, "30000", 1, INT32_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a follower waits for the partition leader to respond to a request. "
           "If this is not set, a follower reconnects sooner when the leader responds on another "
           "connection."),
    NUMBER("replication.quota.window.num", INT, "11", 1, INT32_MAX, "", IGNORED, 0,
           "The number of rate samples that are kept for enforcing replication quotas."),
    NUMBER("replication.quota.window.size.seconds", INT, "1", 1, INT32_MAX, "s", IGNORED, 0,
           "The duration of each rate sample for enforcing replication quotas."),
    NUMBER(
        "server.max.startup.time.ms", LONG, "9223372036854775807", 0, INT64_MAX, "ms", IGNORED,
        HIDDEN,
        "Specifies how long an Apache Kafka node may take to start before it aborts the startup."),
    TEXT("unstable.api.versions.enable", BOOL, "false", IGNORED, HIDDEN,
         "Controls whether the broker advertises API versions that are still in development."),
    TEXT("unstable.feature.versions.enable", BOOL, "false", IGNORED, HIDDEN,
         "Controls whether the broker allows feature versions that are still in development."),
    END_OF_TABLE,
};
