/* Topic settings, sorted by name. Their broker-level synonyms are in topic_config.c. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

const struct setting_def table_topic[] = {
    CHOICE("cleanup.policy", LIST, "delete", "compact|delete", IMPLEMENTED, 0,
           "The policy for removing old records: 'delete' discards segments by age or size, and "
           "'compact' keeps the latest record for each key. Both may be listed."),
    CHOICE("compression.gzip.level", INT, "-1", "-1|1|2|3|4|5|6|7|8|9", IMPLEMENTED, 0,
           "The compression level that the broker uses when compression.type is gzip. A value of "
           "-1 selects zlib's default level."),
    NUMBER("compression.lz4.level", INT, "9", 1, 17, "", IMPLEMENTED, 0,
           "The compression level that the broker uses when compression.type is lz4."),
    CHOICE("compression.type", STRING, "producer", "uncompressed|zstd|lz4|snappy|gzip|producer",
           IMPLEMENTED, 0,
           "The compression codec with which the broker stores record batches. The value "
           "'producer' keeps the codec that the producer used."),
    NUMBER("compression.zstd.level", INT, "3", -131072, 22, "", IMPLEMENTED, 0,
           "The compression level that the broker uses when compression.type is zstd."),
    NUMBER("delete.retention.ms", LONG, "86400000", 0, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long a compacted topic keeps tombstones (records with a null value) "
           "before the log cleaner removes them."),
    NUMBER("deleted.topic.retention.ms", LONG, NULL, 0, INT64_MAX / 2, "ms", IMPLEMENTED,
           OURS | UNLISTED,
           "Specifies how long the topic's data is held after the topic is deleted. The cluster's "
           "setting of the same name is the default and the maximum."),
    TEXT("errors.deadletterqueue.group.enable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether share groups may use this topic as their dead-letter queue (KIP-1191)."),
    NUMBER("file.delete.delay.ms", LONG, "60000", 0, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long the files of a deleted log segment are kept before they are removed "
           "from disk."),
    NUMBER("flush.messages", LONG, "1", 1, INT64_MAX, "", IMPLEMENTED, 0,
           "The number of records that may be appended to a partition before its log is flushed to "
           "disk with fsync. With a value of 1, every write is flushed before it is acknowledged. "
           "Apache Kafka's default is 9223372036854775807."),
    NUMBER("flush.ms", LONG, "9223372036854775807", 0, INT64_MAX, "ms", IMPLEMENTED, 0,
           "The maximum time that an appended record may wait before it is flushed to disk."),
    TEXT("follower.replication.throttled.replicas", LIST, "", IMPLEMENTED, 0,
         "The replicas whose replication is throttled on the follower side, as a list of "
         "PARTITION:BROKER, or * for all replicas of the topic."),
    NUMBER("index.interval.bytes", INT, "4096", 0, INT32_MAX, "bytes", IMPLEMENTED, 0,
           "The number of bytes that are appended to a log segment before the next entry is added "
           "to its offset index."),
    NUMBER("internal.segment.bytes", INT, NULL, 1, INT32_MAX, "bytes", IMPLEMENTED, HIDDEN,
           "Overrides segment.bytes and permits values below its minimum. This setting is intended "
           "for tests."),
    TEXT("leader.replication.throttled.replicas", LIST, "", IMPLEMENTED, 0,
         "The replicas whose replication is throttled on the leader side, as a list of "
         "PARTITION:BROKER, or * for all replicas of the topic."),
    NUMBER("local.retention.bytes", LONG, "-2", -2, INT64_MAX, "bytes", IMPLEMENTED, 0,
           "The maximum size of a partition's local segments when tiered storage is enabled. A "
           "value of -2 means that retention.bytes is used."),
    NUMBER("local.retention.ms", LONG, "-2", -2, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long segments are kept on local disk when tiered storage is enabled. A "
           "value of -2 means that retention.ms is used."),
    NUMBER("max.compaction.lag.ms", LONG, "9223372036854775807", 1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "The maximum time that a record may remain uncompacted before its log becomes eligible "
           "for compaction."),
    NUMBER("max.decompressed.message.bytes", INT, "2147483639", 1, 2147483639, "bytes", IMPLEMENTED,
           0,
           "The maximum size that a single record in a compressed batch may have after it is "
           "decompressed."),
    NUMBER("max.message.bytes", INT, "1048588", 0, INT32_MAX, "bytes", IMPLEMENTED, 0,
           "The maximum size of a record batch that the broker accepts from a producer."),
    NUMBER("message.timestamp.after.max.ms", LONG, "3600000", 0, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how far a record's timestamp may be ahead of the broker's clock. The broker "
           "rejects records that exceed this limit."),
    NUMBER("message.timestamp.before.max.ms", LONG, "9223372036854775807", 0, INT64_MAX, "ms",
           IMPLEMENTED, 0,
           "Specifies how far a record's timestamp may be behind the broker's clock. The broker "
           "rejects records that exceed this limit."),
    CHOICE(
        "message.timestamp.type", STRING, "CreateTime", "CreateTime|LogAppendTime", IMPLEMENTED, 0,
        "Controls whether records keep the producer's timestamp or get the broker's append time."),
    REAL("min.cleanable.dirty.ratio", "0.5", 0, 1, "", IMPLEMENTED, 0,
         "The minimum fraction of a log that must be dirty (not yet compacted) before the log "
         "cleaner compacts that log."),
    NUMBER("min.compaction.lag.ms", LONG, "0", 0, INT64_MAX, "ms", IMPLEMENTED, 0,
           "The minimum age that a record must reach before log compaction may remove it."),
    NUMBER("min.insync.replicas", INT, "1", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The minimum number of in-sync replicas that a partition must have to accept a write "
           "with acks=all."),
    TEXT(
        "preallocate", BOOL, "false", IGNORED, 0,
        "Controls whether the broker preallocates the file of a new log segment at its full size."),
    NUMBER(
        "remote.backup.history.ms", LONG, NULL, 0, INT64_MAX / 4, "ms", IMPLEMENTED,
        OURS | UNLISTED,
        "Specifies how long a recovery point is kept after it is replaced, or after the topic is "
        "deleted. It applies if the topic has a backup target. A value of 0 keeps only the "
        "newest point. The cluster's setting of the same name is the default."),
    NUMBER("remote.backup.target.ms", LONG, "-1", -1, INT32_MAX, "ms", IMPLEMENTED, OURS | UNLISTED,
           "The time within which an acknowledged record should be restorable from remote storage, "
           "at least 300000. The topic need not be tiered. A value of -1 sets no target. Internal "
           "topics are never backed up."),
    NUMBER("remote.copy.lag.bytes", LONG, "-1", -1, INT64_MAX, "bytes", IMPLEMENTED, 0,
           "A segment is copied to remote storage when the local log has this many newer bytes, or "
           "when it reaches the lag in time. A value of -1 means the local retention size."),
    NUMBER("remote.copy.lag.ms", LONG, "0", -1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "A segment is copied to remote storage when it reaches this age, or the lag in bytes. "
           "A value of -1 means the local retention time."),
    TEXT("remote.log.copy.disable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether the broker stops copying new segments of this topic to remote storage."),
    TEXT("remote.log.delete.on.disable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether remote segments are deleted when remote storage is disabled."),
    TEXT("remote.storage.enable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether the topic's segments are copied to remote storage."),
    NUMBER("retention.bytes", LONG, "-1", 0, 0, "bytes", IMPLEMENTED, 0,
           "The maximum size of a partition's log before its oldest segments are deleted. A value "
           "of -1 means no limit."),
    NUMBER("retention.ms", LONG, "604800000", -1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how long log segments are retained before they are deleted. A value of -1 "
           "means no time limit."),
    NUMBER("segment.bytes", INT, "1073741824", 1048576, INT32_MAX, "bytes", IMPLEMENTED, 0,
           "The maximum size of a segment file before the log rolls to a new segment."),
    NUMBER("segment.index.bytes", INT, "10485760", 4, INT32_MAX, "bytes", IMPLEMENTED, 0,
           "The maximum size of a segment's index file. The log rolls to a new segment when an "
           "index is full."),
    NUMBER("segment.jitter.ms", LONG, "0", 0, INT64_MAX, "ms", IMPLEMENTED, 0,
           "The maximum random jitter that is subtracted from the segment roll time, so that "
           "partitions do not all roll their segments at once."),
    NUMBER("segment.ms", LONG, "604800000", 1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "The maximum age of the active segment before the log rolls to a new segment."),
    TEXT("unclean.leader.election.enable", BOOL, "false", IMPLEMENTED, 0,
         "Controls whether an out-of-sync replica may become leader as a last resort. This can "
         "lose records."),
    END_OF_TABLE,
};
