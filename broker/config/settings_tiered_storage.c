/* Broker settings: remote (tiered) storage. Sorted by name. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

#define CLIENT_DOC                                                                                 \
    "Configures Kafka's clients for __remote_log_metadata. The built-in code uses the listener, "  \
    "security settings and principal of inter-broker traffic."

const struct setting_def table_remote[] = {
    TEXT("follower.fetch.last.tiered.offset.enable", BOOL, "true", IMPLEMENTED, CLUSTER,
         "Controls whether an empty follower starts replicating after the last offset in tiered "
         "storage, instead of at the start of the leader's local log."),
    NUMBER("remote.backup.election.timeout.ms", INT, "10000", 0, INT32_MAX, "ms", IMPLEMENTED,
           CLUSTER | OURS | UNLISTED,
           "Specifies how long the leader of a tiered or backed-up partition waits for the object "
           "store after an unclean election, to load the records that its log lacks. Unless "
           "the topic has unclean.leader.election.enable=true, it then warns and keeps waiting. A "
           "value of 0 "
           "disables the comparison."),
    NUMBER(
        "remote.backup.initial.target.ms", INT, "-1", -1, INT32_MAX, "ms", IMPLEMENTED,
        OURS | UNLISTED,
        "The cluster-wide remote.backup.target.ms with which a controller creates a new cluster. "
        "It does not change an existing cluster. A value of -1 sets no target."),
    NUMBER("remote.backup.interval.ms", INT, "60000", 100, INT32_MAX, "ms", IMPLEMENTED,
           CLUSTER | OURS | UNLISTED,
           "Specifies how often the list of topics, the committed offsets, the ACLs and the quotas "
           "are saved in remote storage, and how often each broker reads the owner object. The "
           "cluster renews its lease on the objects after half of this time, or after 30 seconds."),
    NUMBER("remote.backup.target.min.ms", INT, "300000", 1, INT32_MAX, "ms", IMPLEMENTED,
           OURS | HIDDEN,
           "The lowest remote.backup.target.ms of a topic. This setting is intended for tests."),
    NUMBER("remote.fetch.max.wait.ms", INT, "500", 1, INT32_MAX, "ms", IMPLEMENTED, CLUSTER,
           "Specifies how long the broker waits for a read from remote storage before it responds "
           "to a Fetch request."),
    NUMBER("remote.list.offsets.request.timeout.ms", LONG, "30000", 1, INT64_MAX, "ms", IMPLEMENTED,
           CLUSTER,
           "Specifies how long the broker waits for an offset lookup in remote storage before a "
           "ListOffsets request times out."),
    NUMBER("remote.log.index.file.cache.total.size.bytes", LONG, "1073741824", 1, INT64_MAX,
           "bytes", IMPLEMENTED, CLUSTER,
           "The memory for the indexes of remote log segments. At most a quarter of "
           "remote.log.reader.cache.bytes is used, in addition to that cache."),
    NUMBER("remote.log.index.file.cache.ttl.ms", LONG, "900000", -1, INT64_MAX, "ms", IMPLEMENTED,
           HIDDEN,
           "Specifies how long an unused index file of a remote log segment stays in the "
           "cache. A value of -1 means no limit."),
    NUMBER("remote.log.manager.copier.thread.pool.size", INT, "10", 1, INT32_MAX, "", IMPLEMENTED,
           CLUSTER,
           "The number of threads that copy segments to remote storage. At most 128 are started."),
    NUMBER("remote.log.manager.copy.max.bytes.per.second", LONG, "9223372036854775807", 1,
           INT64_MAX, "bytes per second", IMPLEMENTED, CLUSTER,
           "The maximum number of bytes per second that are copied to remote storage."),
    NUMBER("remote.log.manager.copy.quota.window.num", INT, "11", 1, INT32_MAX, "", IGNORED, 0,
           "The number of rate samples that are kept for throttling copies to remote storage."),
    NUMBER("remote.log.manager.copy.quota.window.size.seconds", INT, "1", 1, INT32_MAX, "s",
           IGNORED, 0, "The duration of each rate sample for throttling copies to remote storage."),
    NUMBER("remote.log.manager.expiration.thread.pool.size", INT, "10", 1, INT32_MAX, "",
           IMPLEMENTED, CLUSTER,
           "The number of threads that delete expired segments from remote storage. At most 128 "
           "are started."),
    NUMBER("remote.log.manager.fetch.max.bytes.per.second", LONG, "9223372036854775807", 1,
           INT64_MAX, "bytes per second", IMPLEMENTED, CLUSTER,
           "The maximum number of bytes per second that are read from remote storage."),
    NUMBER("remote.log.manager.fetch.quota.window.num", INT, "11", 1, INT32_MAX, "", IGNORED, 0,
           "The number of rate samples that are kept for throttling reads from remote storage."),
    NUMBER("remote.log.manager.fetch.quota.window.size.seconds", INT, "1", 1, INT32_MAX, "s",
           IGNORED, 0,
           "The duration of each rate sample for throttling reads from remote storage."),
    NUMBER("remote.log.manager.follower.thread.pool.size", INT, "2", 1, INT32_MAX, "", IGNORED,
           CLUSTER,
           "The number of threads that look up the highest offset in remote storage for the "
           "partitions that this broker follows."),
    NUMBER("remote.log.manager.task.interval.ms", LONG, "30000", 1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how often the remote log manager checks for segments to copy to, or delete "
           "from, remote storage."),
    NUMBER("remote.log.manager.task.retry.backoff.max.ms", LONG, "30000", 1, INT64_MAX, "ms",
           IMPLEMENTED, HIDDEN,
           "The maximum backoff before the remote log manager retries a failed task."),
    NUMBER("remote.log.manager.task.retry.backoff.ms", LONG, "500", 1, INT64_MAX, "ms", IMPLEMENTED,
           HIDDEN, "The initial backoff before the remote log manager retries a failed task."),
    REAL("remote.log.manager.task.retry.jitter", "0.2", 0, 0.5, "", IMPLEMENTED, HIDDEN,
         "The random jitter, as a fraction of the backoff, that is applied when the remote log "
         "manager retries a failed task."),
    NUMBER("remote.log.manager.thread.pool.size", INT, "2", 1, INT32_MAX, "", IGNORED, 0,
           "The number of threads in the remote log manager's general task pool."),
    NUMBER("remote.log.metadata.custom.metadata.max.bytes", INT, "128", 0, INT32_MAX, "bytes",
           IGNORED, 0,
           "The maximum size of the custom metadata that a remote storage plug-in may attach to "
           "one remote log segment."),
    TEXT("remote.log.metadata.manager.class.name", STRING,
         "org.apache.kafka.server.log.remote.metadata.storage.TopicBasedRemoteLogMetadataManager",
         UNSUPPORTED(NO_PLUGINS), 0,
         "The Java class that stores the metadata of remote log segments. The default selects the "
         "built-in code, which uses the topic __remote_log_metadata."),
    TEXT("remote.log.metadata.manager.class.path", STRING, NULL, IGNORED, 0,
         "The Java class path from which the RemoteLogMetadataManager plug-in is loaded."),
    TEXT(
        "remote.log.metadata.manager.impl.prefix", STRING, "rlmm.config.",
        UNSUPPORTED("the settings of the metadata topic must start with rlmm.config."), 0,
        "The name prefix of the settings that are passed to the RemoteLogMetadataManager plug-in."),
    TEXT("remote.log.metadata.manager.listener.name", STRING, NULL, IGNORED, 0,
         "The name of the broker listener to which the RemoteLogMetadataManager plug-in connects. "
         "The built-in code uses the inter-broker listener."),
    NUMBER("remote.log.reader.cache.bytes", LONG, "67108864", 262144, INT64_MAX, "bytes",
           IMPLEMENTED, CLUSTER | OURS | UNLISTED,
           "The memory for records that are read from remote storage. Principals, and their "
           "connections, have equal shares."),
    NUMBER("remote.log.reader.max.pending.tasks", INT, "100", 1, INT32_MAX, "", IGNORED, 0,
           "The maximum number of reads from remote storage that may be queued while all reader "
           "threads are busy."),
    NUMBER("remote.log.reader.threads", INT, "10", 1, INT32_MAX, "", IMPLEMENTED, CLUSTER,
           "The number of threads that read log segments from remote storage. At most 128 are "
           "started."),
    NUMBER("remote.log.scrubber.interval.ms", LONG, "1000", 0, INT64_MAX, "ms", IMPLEMENTED,
           CLUSTER | OURS | UNLISTED,
           "The time between the background checks of two remote segments, each of which takes up "
           "to six small requests. Passes are log.scrubber.backoff.ms apart. A value of 0 disables "
           "these checks."),
    NUMBER("remote.log.scrubber.read.max.bytes.per.day", LONG, "0", 0, INT64_MAX, "bytes",
           IMPLEMENTED, CLUSTER | OURS | UNLISTED,
           "The average number of bytes per day that each broker may read back from remote storage "
           "to find damage, above all before it deletes a local segment. A value of 0 disables "
           "reading back."),
    TEXT("remote.log.storage.manager.class.name", STRING, NULL, IMPLEMENTED, 0,
         "The Java class that copies log segments to and from remote storage. The class of "
         "Aiven's plug-in selects the built-in code, which is also used if this is not set."),
    TEXT("remote.log.storage.manager.class.path", STRING, NULL, IGNORED, 0,
         "The Java class path from which the RemoteStorageManager plug-in is loaded."),
    TEXT("remote.log.storage.manager.impl.prefix", STRING, "rsm.config.",
         UNSUPPORTED("the settings of the object store must start with rsm.config."), 0,
         "The name prefix of the settings that are passed to the RemoteStorageManager plug-in."),
    TEXT("remote.log.storage.system.enable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether the broker enables tiered storage, which lets topics keep log segments "
         "in remote storage."),
    TEXT("rlmm.config.remote.log.metadata.admin.*", PASSWORD, NULL, IGNORED, UNLISTED, CLIENT_DOC),
    TEXT("rlmm.config.remote.log.metadata.common.client.*", PASSWORD, NULL, IGNORED, UNLISTED,
         CLIENT_DOC),
    NUMBER("rlmm.config.remote.log.metadata.consume.wait.ms", LONG, "120000", 0, INT64_MAX, "ms",
           IMPLEMENTED, UNLISTED,
           "Specifies how long the broker waits to read back a record that it wrote to "
           "__remote_log_metadata, or to catch up with that topic, before it tries again."),
    TEXT("rlmm.config.remote.log.metadata.consumer.*", PASSWORD, NULL, IGNORED, UNLISTED,
         CLIENT_DOC),
    TEXT("rlmm.config.remote.log.metadata.initialization.*", STRING, NULL, IGNORED, UNLISTED,
         "Specifies how long Kafka waits for __remote_log_metadata before it exits. Barnabas keeps "
         "serving local data and keeps trying."),
    TEXT("rlmm.config.remote.log.metadata.producer.*", PASSWORD, NULL, IGNORED, UNLISTED,
         CLIENT_DOC),
    NUMBER("rlmm.config.remote.log.metadata.topic.min.isr", SHORT, "2", 1, INT16_MAX, "",
           IMPLEMENTED, UNLISTED,
           "The min.insync.replicas with which __remote_log_metadata is created."),
    NUMBER("rlmm.config.remote.log.metadata.topic.num.partitions", INT, "50", 1, 10000, "",
           IMPLEMENTED, UNLISTED,
           "The number of partitions of __remote_log_metadata. It must be the same on all brokers, "
           "and must not change once the topic exists."),
    NUMBER("rlmm.config.remote.log.metadata.topic.replication.factor", SHORT, "3", 1, INT16_MAX, "",
           IMPLEMENTED, UNLISTED,
           "The replication factor with which __remote_log_metadata is created. If it is not set, "
           "a single node uses 1."),
    NUMBER("rlmm.config.remote.log.metadata.topic.retention.ms", LONG, "-1", -1, INT64_MAX, "ms",
           IMPLEMENTED, UNLISTED,
           "The retention.ms with which __remote_log_metadata is created. A value of -1 means no "
           "limit. Any other must exceed the retention of every tiered topic."),
    END_OF_TABLE,
};
