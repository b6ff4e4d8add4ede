/* The topic settings, sorted by name. Source: Kafka's LogConfig and ServerTopicConfigSynonyms.
 *
 * A row is X(TYPE, FIELD, NAME, DEFAULT, VALUES, OPTION...). It defines the topic setting, the
 * broker setting that supplies its default, and FIELD in struct topic_settings and struct
 * log_config. A NO_FIELD row has no FIELD, because the code reads the stored text, or because the
 * setting has EFFECT(IGNORED).
 *
 * TYPE    BOOL, INT, LONG or DOUBLE. The field of a STRING is the index of its value in CHOICES,
 *         and the field of a LIST has one bit for each of its CHOICES.
 * VALUES  RANGE(min, max, unit), REAL_RANGE(min, max, unit), CHOICES("a|b") or ANY_VALUE.
 *
 * Of the options, only DOC is required:
 *   DOC(text)            The documentation in DescribeConfigs, --help and the manual page.
 *   SYNONYMS(name, ...)  The broker settings that supply the default, in order of precedence. The
 *                        first is a dynamic copy of this row, and has no default if others follow.
 *                        The others are rows in settings_*.c, and may count minutes or hours.
 *   BROKER_DOC(text)     The documentation of the first synonym, if it differs.
 *   HAS_BROKER_ROW       The first synonym differs in other ways, and is a row in settings_*.c.
 *   IF_UNREADABLE(text)  Applies if other software has stored an override that this release cannot
 *                        read. The default could delete what the override keeps.
 *   FLAGS(flags)         Of enum setting_flags.
 *   EFFECT(IGNORED)      See settings_table_macros.h. */
#pragma once

/* The bits of cleanup.policy. */
enum { TOPIC_CLEANUP_COMPACT = 1 << 0, TOPIC_CLEANUP_DELETE = 1 << 1 };

/* The values of compression.type. They are not the codec ids of a record batch. */
enum {
    TOPIC_COMPRESSION_NONE,
    TOPIC_COMPRESSION_ZSTD,
    TOPIC_COMPRESSION_LZ4,
    TOPIC_COMPRESSION_SNAPPY,
    TOPIC_COMPRESSION_GZIP,
    TOPIC_COMPRESSION_PRODUCER,
};

/* The values of message.timestamp.type. */
enum { TOPIC_CREATE_TIME, TOPIC_LOG_APPEND_TIME };

#define TOPIC_SETTING_TABLE(X, NO_FIELD)                                                           \
    X(BOOL, acks_one_early_response, "acks.one.early.response", "false", ANY_VALUE,                \
      FLAGS(SETTING_BARNABAS_ONLY | SETTING_UNLISTED), SYNONYMS("log.acks.one.early.response"),    \
      DOC("Controls whether a write with acks=1 is acknowledged as soon as the leader has it, as " \
          "in Apache Kafka. A failover can then lose it. If this is false, acks=1 is answered as " \
          "acks=all is."))                                                                         \
    X(LIST, cleanup_policy, "cleanup.policy", "delete", CHOICES("compact|delete"),                 \
      SYNONYMS("log.cleanup.policy"), IF_UNREADABLE(""),                                           \
      DOC("The policy for removing old records: 'delete' discards segments by age or size, and "   \
          "'compact' keeps the latest record for each key. Both may be listed."))                  \
    X(INT, compression_gzip_level, "compression.gzip.level", "-1",                                 \
      CHOICES("-1|1|2|3|4|5|6|7|8|9"), SYNONYMS("compression.gzip.level"),                         \
      DOC("The compression level that the broker uses when compression.type is gzip. A value of "  \
          "-1 selects a faster encoder, whose output is somewhat larger than that of level 6."))   \
    X(INT, compression_lz4_level, "compression.lz4.level", "9", RANGE(1, 17, ""),                  \
      SYNONYMS("compression.lz4.level"),                                                           \
      DOC("The compression level that the broker uses when compression.type is lz4."))             \
    X(STRING, compression_type, "compression.type", "producer",                                    \
      CHOICES("uncompressed|zstd|lz4|snappy|gzip|producer"), SYNONYMS("compression.type"),         \
      DOC("The compression codec with which the broker stores record batches. The value "          \
          "'producer' keeps the codec that the producer used."))                                   \
    X(INT, compression_zstd_level, "compression.zstd.level", "3", RANGE(-131072, 22, ""),          \
      SYNONYMS("compression.zstd.level"),                                                          \
      DOC("The compression level that the broker uses when compression.type is zstd."))            \
    X(LONG, delete_retention_ms, "delete.retention.ms", "86400000", RANGE(0, INT64_MAX, "ms"),     \
      SYNONYMS("log.cleaner.delete.retention.ms"), IF_UNREADABLE("4611686018427387903"),           \
      DOC("Specifies how long a compacted topic keeps tombstones (records with a null value) "     \
          "before the log cleaner removes them."))                                                 \
    NO_FIELD(LONG, "deleted.topic.retention.ms", NULL, RANGE(0, INT64_MAX / 2, "ms"),              \
             FLAGS(SETTING_BARNABAS_ONLY | SETTING_UNLISTED),                                      \
             SYNONYMS("deleted.topic.retention.ms"), HAS_BROKER_ROW,                               \
             DOC("Specifies how long the topic's data is held after the topic is deleted. The "    \
                 "cluster's setting of the same name is the default and the maximum."))            \
    X(BOOL, accepts_dead_letters, "errors.deadletterqueue.group.enable", "false", ANY_VALUE,       \
      DOC("Controls whether share groups may use this topic as their dead-letter queue "           \
          "(KIP-1191)."))                                                                          \
    X(LONG, file_delete_delay_ms, "file.delete.delay.ms", "60000", RANGE(0, INT64_MAX, "ms"),      \
      SYNONYMS("log.segment.delete.delay.ms"),                                                     \
      DOC("Specifies how long the files of a deleted log segment are kept before they are "        \
          "removed from disk."))                                                                   \
    X(LONG, flush_messages, "flush.messages", "1", RANGE(1, INT64_MAX, ""),                        \
      SYNONYMS("log.flush.interval.messages"),                                                     \
      DOC("The number of records that may be appended to a partition before its log is flushed "   \
          "to disk with fsync. With a value of 1, every write is flushed before it is "            \
          "acknowledged. Apache Kafka's default is 9223372036854775807."))                         \
    X(LONG, flush_ms, "flush.ms", "9223372036854775807", RANGE(0, INT64_MAX, "ms"),                \
      SYNONYMS("log.flush.interval.ms", "log.flush.scheduler.interval.ms"),                        \
      DOC("The maximum time that an appended record may wait before it is flushed to disk."),      \
      BROKER_DOC("The maximum time that an appended record may wait before it is flushed to "      \
                 "disk. If this is not set, log.flush.scheduler.interval.ms is used."))            \
    NO_FIELD(LIST, "follower.replication.throttled.replicas", "", ANY_VALUE,                       \
             DOC("The replicas whose replication is throttled on the follower side, as a list of " \
                 "PARTITION:BROKER, or * for all replicas of the topic."))                         \
    X(INT, index_interval_bytes, "index.interval.bytes", "4096", RANGE(0, INT32_MAX, "bytes"),     \
      SYNONYMS("log.index.interval.bytes"),                                                        \
      DOC("The number of bytes that are appended to a log segment before the next entry is added " \
          "to its offset index."))                                                                 \
    X(INT, internal_segment_bytes, "internal.segment.bytes", NULL, RANGE(1, INT32_MAX, "bytes"),   \
      FLAGS(SETTING_INTERNAL),                                                                     \
      DOC("Overrides segment.bytes and permits values below its minimum. This setting is "         \
          "intended for tests."))                                                                  \
    NO_FIELD(LIST, "leader.replication.throttled.replicas", "", ANY_VALUE,                         \
             DOC("The replicas whose replication is throttled on the leader side, as a list of "   \
                 "PARTITION:BROKER, or * for all replicas of the topic."))                         \
    X(LONG, local_retention_bytes, "local.retention.bytes", "-2", RANGE(-2, INT64_MAX, "bytes"),   \
      SYNONYMS("log.local.retention.bytes"),                                                       \
      DOC("The maximum size of a partition's local segments when tiered storage is enabled. A "    \
          "value of -2 means that retention.bytes is used."),                                      \
      BROKER_DOC("The maximum size of a partition's local segments when tiered storage is "        \
                 "enabled. A value of -2 means that log.retention.bytes is used."))                \
    X(LONG, local_retention_ms, "local.retention.ms", "-2", RANGE(-2, INT64_MAX, "ms"),            \
      SYNONYMS("log.local.retention.ms"),                                                          \
      DOC("Specifies how long segments are kept on local disk when tiered storage is enabled. A "  \
          "value of -2 means that retention.ms is used."),                                         \
      BROKER_DOC("Specifies how long segments are kept on local disk when tiered storage is "      \
                 "enabled. A value of -2 means that log.retention.ms is used."))                   \
    X(LONG, max_compaction_lag_ms, "max.compaction.lag.ms", "9223372036854775807",                 \
      RANGE(1, INT64_MAX, "ms"), SYNONYMS("log.cleaner.max.compaction.lag.ms"),                    \
      DOC("The maximum time that a record may remain uncompacted before its log becomes eligible " \
          "for compaction."))                                                                      \
    X(INT, max_decompressed_message_bytes, "max.decompressed.message.bytes", "2147483639",         \
      RANGE(1, 2147483639, "bytes"), SYNONYMS("max.decompressed.message.bytes"),                   \
      DOC("The maximum size that a single record in a compressed batch may have after it is "      \
          "decompressed."))                                                                        \
    X(INT, max_message_bytes, "max.message.bytes", "1048588", RANGE(0, INT32_MAX, "bytes"),        \
      SYNONYMS("message.max.bytes"),                                                               \
      DOC("The maximum size of a record batch that the broker accepts from a producer."))          \
    X(LONG, timestamp_after_max_ms, "message.timestamp.after.max.ms", "3600000",                   \
      RANGE(0, INT64_MAX, "ms"), SYNONYMS("log.message.timestamp.after.max.ms"),                   \
      DOC("Specifies how far a record's timestamp may be ahead of the broker's clock. The broker " \
          "rejects records that exceed this limit."))                                              \
    X(LONG, timestamp_before_max_ms, "message.timestamp.before.max.ms", "9223372036854775807",     \
      RANGE(0, INT64_MAX, "ms"), SYNONYMS("log.message.timestamp.before.max.ms"),                  \
      DOC("Specifies how far a record's timestamp may be behind the broker's clock. The broker "   \
          "rejects records that exceed this limit."))                                              \
    X(STRING, timestamp_type, "message.timestamp.type", "CreateTime",                              \
      CHOICES("CreateTime|LogAppendTime"), SYNONYMS("log.message.timestamp.type"),                 \
      DOC("Controls whether records keep the producer's timestamp or get the broker's append "     \
          "time."))                                                                                \
    X(DOUBLE, min_cleanable_dirty_ratio, "min.cleanable.dirty.ratio", "0.5", REAL_RANGE(0, 1, ""), \
      SYNONYMS("log.cleaner.min.cleanable.ratio"),                                                 \
      DOC("The minimum fraction of a log that must be dirty (not yet compacted) before the log "   \
          "cleaner compacts that log."))                                                           \
    X(LONG, min_compaction_lag_ms, "min.compaction.lag.ms", "0", RANGE(0, INT64_MAX, "ms"),        \
      SYNONYMS("log.cleaner.min.compaction.lag.ms"), IF_UNREADABLE("4611686018427387903"),         \
      DOC("The minimum age that a record must reach before log compaction may remove it."))        \
    X(INT, min_insync_replicas, "min.insync.replicas", "1", RANGE(1, INT32_MAX, ""),               \
      SYNONYMS("min.insync.replicas"),                                                             \
      DOC("The minimum number of in-sync replicas that a partition must have to accept a write "   \
          "with acks=1 or acks=all. If this is not set anywhere, a new topic with three or more "  \
          "replicas gets a minimum of 2."))                                                        \
    NO_FIELD(STRING, "mirror.source", NULL, ANY_VALUE,                                             \
             FLAGS(SETTING_BARNABAS_ONLY | SETTING_UNLISTED),                                      \
             DOC("The cluster and the topic that `barnabas mirror run` copies to this topic. The " \
                 "mirror sets it when it creates the topic, which then refuses other producers. "  \
                 "`barnabas mirror promote` and `barnabas mirror failover` remove it for good."))  \
    NO_FIELD(BOOL, "preallocate", "false", ANY_VALUE, EFFECT(IGNORED),                             \
             SYNONYMS("log.preallocate"),                                                          \
             DOC("Controls whether the broker preallocates the file of a new log segment at its "  \
                 "full size."))                                                                    \
    NO_FIELD(                                                                                      \
        LONG, "remote.backup.history.ms", NULL, RANGE(0, INT64_MAX / 4, "ms"),                     \
        FLAGS(SETTING_BARNABAS_ONLY | SETTING_UNLISTED), SYNONYMS("remote.backup.history.ms"),     \
        DOC("Specifies how long a restore point is kept after it is replaced, or after the "       \
            "topic is deleted. It applies if the topic has a backup target. A value of 0 keeps "   \
            "only the newest point. The cluster's setting of the same name is the default."),      \
        BROKER_DOC("Specifies how long the restore points of topics with a backup target are "     \
                   "kept. The default is 7 days, but 0, which keeps only the newest point, in a "  \
                   "cluster that was created by Apache Kafka."))                                   \
    X(LONG, backup_target_ms, "remote.backup.target.ms", "-1", RANGE(-1, INT32_MAX, "ms"),         \
      FLAGS(SETTING_BARNABAS_ONLY | SETTING_UNLISTED), SYNONYMS("remote.backup.target.ms"),        \
      DOC("The time within which an acknowledged record should be restorable from remote "         \
          "storage, at least 300000. The topic need not be tiered. A value of -1 sets no target. " \
          "Internal topics are never backed up."),                                                 \
      BROKER_DOC(                                                                                  \
          "The backup target of the topics that have none of their own, at least 300000. A value " \
          "of -1 sets no target. It can only be set dynamically, for the whole cluster."))         \
    X(LONG, copy_lag_bytes, "remote.copy.lag.bytes", "-1", RANGE(-1, INT64_MAX, "bytes"),          \
      SYNONYMS("log.remote.copy.lag.bytes"),                                                       \
      DOC("A segment is copied to remote storage when the local log has this many newer bytes, "   \
          "or when it reaches the lag in time. A value of -1 means the local retention size."))    \
    X(LONG, copy_lag_ms, "remote.copy.lag.ms", "0", RANGE(-1, INT64_MAX, "ms"),                    \
      SYNONYMS("log.remote.copy.lag.ms"),                                                          \
      DOC("A segment is copied to remote storage when it reaches this age, or the lag in bytes. "  \
          "A value of -1 means the local retention time."))                                        \
    X(BOOL, remote_copy_disabled, "remote.log.copy.disable", "false", ANY_VALUE,                   \
      DOC("Controls whether the broker stops copying new segments of this topic to remote "        \
          "storage."))                                                                             \
    X(BOOL, remote_delete_on_disable, "remote.log.delete.on.disable", "false", ANY_VALUE,          \
      DOC("Controls whether remote segments are deleted when remote storage is disabled."))        \
    X(BOOL, remote_storage_enable, "remote.storage.enable", "false", ANY_VALUE,                    \
      IF_UNREADABLE("true"),                                                                       \
      DOC("Controls whether the topic's segments are copied to remote storage."))                  \
    X(LONG, retention_bytes, "retention.bytes", "-1", RANGE(0, 0, "bytes"),                        \
      SYNONYMS("log.retention.bytes"), IF_UNREADABLE("-1"),                                        \
      DOC("The maximum size of a partition's log before its oldest segments are deleted. A value " \
          "of -1 means no limit."))                                                                \
    X(LONG, retention_ms, "retention.ms", "604800000", RANGE(-1, INT64_MAX, "ms"),                 \
      SYNONYMS("log.retention.ms", "log.retention.minutes", "log.retention.hours"),                \
      HAS_BROKER_ROW, IF_UNREADABLE("-1"),                                                         \
      DOC("Specifies how long log segments are retained before they are deleted. A value of -1 "   \
          "means no time limit."))                                                                 \
    X(INT, segment_bytes, "segment.bytes", "1073741824", RANGE(1048576, INT32_MAX, "bytes"),       \
      SYNONYMS("log.segment.bytes"),                                                               \
      DOC("The maximum size of a segment file before the log rolls to a new segment."))            \
    X(INT, segment_index_bytes, "segment.index.bytes", "10485760", RANGE(4, INT32_MAX, "bytes"),   \
      SYNONYMS("log.index.size.max.bytes"),                                                        \
      DOC("The maximum size of a segment's index file. The log rolls to a new segment when an "    \
          "index is full."))                                                                       \
    X(LONG, segment_jitter_ms, "segment.jitter.ms", "0", RANGE(0, INT64_MAX, "ms"),                \
      SYNONYMS("log.roll.jitter.ms", "log.roll.jitter.hours"),                                     \
      DOC("The maximum random jitter that is subtracted from the segment roll time, so that "      \
          "partitions do not all roll their segments at once."))                                   \
    X(LONG, segment_ms, "segment.ms", "604800000", RANGE(1, INT64_MAX, "ms"),                      \
      SYNONYMS("log.roll.ms", "log.roll.hours"),                                                   \
      DOC("The maximum age of the active segment before the log rolls to a new segment."))         \
    X(BOOL, unclean_election, "unclean.leader.election.enable", "false", ANY_VALUE,                \
      SYNONYMS("unclean.leader.election.enable"),                                                  \
      DOC("Controls whether an out-of-sync replica may become leader as a last resort. This can "  \
          "lose records."))
