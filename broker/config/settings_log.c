/* Broker settings: logs and topics. Sorted by name. The broker settings that supply the defaults of
 * topic settings are generated from topic/topic_setting_table.h. */
#include "broker/config/settings_tables.h"

#include "broker/config/settings_table_macros.h"

const struct setting_def table_log[] = {
    TEXT("auto.create.topics.enable", BOOL, "true", IMPLEMENTED, 0,
         "Controls whether the broker automatically creates a topic when a client requests "
         "metadata for a topic that does not exist."),
    TEXT("cordoned.log.dirs", LIST, "", IMPLEMENTED, PER_BROKER,
         "The entries of log.dirs that receive no new replicas, or * for all of them."),
    TEXT("create.topic.policy.class.name", CLASS, NULL, UNSUPPORTED(USE_POLICIES), 0,
         "The Java class that checks CreateTopics requests against a custom policy."),
    NUMBER("default.replication.factor", INT, "3", 1, INT16_MAX, "", IMPLEMENTED, 0,
           "The replication factor of a new topic if the request to create the topic does not "
           "specify one. If this is not set and there are fewer than three brokers, the topic "
           "gets a replica on each, and self-healing adds the others when more brokers join."),
    NUMBER(
        "clock.confirmed.time.ms", LONG, "0", 0, INT64_MAX / 2, "ms", IMPLEMENTED,
        CLUSTER | OURS | UNLISTED,
        "States the current Unix time. A node whose wall clock is in doubt trusts it again if it "
        "is within a minute of this value, unless most nodes have another time. Each value takes "
        "effect once. It also ends the wait of clock.trust.delay.ms."),
    NUMBER("clock.trust.delay.ms", LONG, "86400000", 0, INT64_MAX / 2, "ms", IMPLEMENTED,
           CLUSTER | OURS | UNLISTED,
           "Specifies how long a node must run with a new time before data expires by it. That "
           "applies after a jump of all clocks, and after a stop of over an hour."),
    TEXT("delete.topic.enable", BOOL, "true", IMPLEMENTED, 0,
         "Controls whether clients may delete topics with the DeleteTopics API."),
    NUMBER("deleted.topic.retention.ms", LONG, NULL, 0, INT64_MAX / 2, "ms", IMPLEMENTED,
           SETTING_DYNAMIC_CLUSTER | OURS | UNLISTED,
           "Specifies how long the data of a deleted topic is held, so that the deletion can be "
           "undone. A topic may only shorten this time. The default is 24 hours, but 0 in a "
           "cluster that was created by Apache Kafka."),
    NUMBER(
        "log.batch.cache.bytes", INT, "16777216", 0, INT32_MAX, "bytes", IMPLEMENTED,
        OURS | UNLISTED,
        "The maximum memory for small batches of the last few seconds, from which the broker "
        "serves consumers and followers that are at the log end. A value of 0 disables the cache."),
    NUMBER("log.cleaner.backoff.ms", LONG, "15000", 0, INT64_MAX, "ms", IMPLEMENTED, CLUSTER,
           "Specifies how long the log cleaner sleeps when no log needs compaction."),
    NUMBER("log.cleaner.coordinator.min.bytes", LONG, "1048576", 1, INT64_MAX, "bytes", IMPLEMENTED,
           OURS | UNLISTED,
           "The cleaner rolls and compacts the active segment of __consumer_offsets or "
           "__transaction_state once it exceeds both this size and the rest of its partition. "
           "Of the segments below eight times this size, each log directory rolls two per "
           "log.cleaner.backoff.ms."),
    NUMBER("log.cleaner.dedupe.buffer.size", LONG, "134217728", 1048576, INT64_MAX, "bytes",
           IMPLEMENTED, CLUSTER,
           "The amount of memory for the offset map, which the log cleaner uses to find the latest "
           "record for each key."),
    TEXT("log.cleaner.enable", BOOL, "true", IMPLEMENTED, 0,
         "Controls whether the broker runs the log cleaner, which compacts the topics that have "
         "cleanup.policy=compact."),
    REAL("log.cleaner.io.buffer.load.factor", "0.9", 0, 0, "", IGNORED, CLUSTER,
         "The maximum load factor of the log cleaner's offset map, as a fraction between 0 and 1."),
    NUMBER("log.cleaner.io.buffer.size", INT, "524288", 0, INT32_MAX, "bytes", IGNORED, CLUSTER,
           "The amount of memory that the log cleaner uses for its read and write buffers."),
    REAL("log.cleaner.io.max.bytes.per.second", "1.7976931348623157E308", 0, 0, "bytes per second",
         IMPLEMENTED, CLUSTER,
         "The maximum combined rate, in bytes per second, at which the log cleaner reads and "
         "writes."),
    NUMBER(
        "log.cleaner.replica.timeout.ms", LONG, "604800000", 0, INT64_MAX, "ms", IMPLEMENTED,
        OURS | UNLISTED,
        "Specifies how long the log cleaner keeps expired tombstones and transaction markers for "
        "a replica that has not compacted up to them. They remain for up to twice this time. A "
        "replica that returns later copies the partition again."),
    NUMBER("log.cleaner.threads", INT, "1", 1, INT32_MAX, "", IMPLEMENTED, CLUSTER,
           "The number of logs that each log directory compacts at once. They share "
           "log.cleaner.dedupe.buffer.size and the I/O limit. If this is not set, the broker uses "
           "one per four CPUs, provided that each gets 64 MiB of that buffer."),
    TEXT("log.dir", LIST, "barnabas-data", IMPLEMENTED, 0,
         "The directory in which the broker stores partition logs if log.dirs is not set."),
    NUMBER("log.dir.failure.timeout.ms", LONG, "30000", 1, INT64_MAX, "ms", IGNORED, 0,
           "Specifies how long an Apache Kafka broker tries to report a failed log directory to "
           "the controller before it shuts down. Barnabas retries indefinitely."),
    NUMBER("log.dir.hang.timeout.ms", INT, "5000", 0, INT32_MAX, "ms", IMPLEMENTED, OURS | UNLISTED,
           "Specifies how long one disk operation may take, while records wait to be stored, "
           "before its log directory counts as hung. Other in-sync replicas then take over until "
           "the disk responds. 0 disables the detection."),
    TEXT("log.dirs", LIST, NULL, IMPLEMENTED, 0,
         "A comma-separated list of the directories in which the broker stores partition logs."),
    TEXT("log.dirs.auto.format.enable", BOOL, "true", IMPLEMENTED, OURS | UNLISTED,
         "Controls whether a starting node formats its empty log directories. If this is false, "
         "only `barnabasd format` does, and an empty directory counts as a missing disk."),
    TEXT(
        "log.dirs.state.file", STRING, NULL, IMPLEMENTED, OURS | UNLISTED,
        "A file, on none of the data disks, in which the node lists its formatted log directories. "
        "A listed directory that is empty counts as a missing disk. The systemd units set this."),
    NUMBER("log.flush.offset.checkpoint.interval.ms", INT, "60000", 0, INT32_MAX, "ms", IMPLEMENTED,
           0,
           "Specifies how often the broker checkpoints the recovery point of each log, which is "
           "the offset up to which the log has been flushed. A value below a minute also makes the "
           "journal sync its segments that often."),
    NUMBER("log.flush.scheduler.interval.ms", LONG, "9223372036854775807", 0, INT64_MAX, "ms",
           IMPLEMENTED, 0,
           "The interval at which logs are flushed to disk if log.flush.interval.ms is not set."),
    NUMBER("log.flush.start.offset.checkpoint.interval.ms", INT, "60000", 0, INT32_MAX, "ms",
           IMPLEMENTED, 0,
           "Specifies how often the broker writes the log start offset of each partition to an "
           "offset checkpoint file."),
    NUMBER("log.initial.task.delay.ms", LONG, "30000", 0, INT64_MAX, "ms", IGNORED, HIDDEN,
           "Specifies how long the broker waits after startup before it begins periodic log tasks "
           "such as retention and flushing."),
    NUMBER("log.journal.bytes", INT, "67108864", 0, 268435456, "bytes", IMPLEMENTED,
           OURS | UNLISTED,
           "The size of each log directory's write-ahead journal, which makes small writes durable "
           "sooner than syncing their segments does. The file takes at least 64 KiB, and otherwise "
           "at most a 16th of its volume. A value of 0 disables the journal."),
    NUMBER("log.retention.check.interval.ms", LONG, "300000", 1, INT64_MAX, "ms", IMPLEMENTED, 0,
           "Specifies how often the broker checks for log segments that have exceeded their "
           "retention time or size."),
    NUMBER("log.retention.hours", INT, "168", 0, 0, "hours", IMPLEMENTED, 0,
           "The number of hours that log segments are retained. This applies only if neither "
           "log.retention.ms nor log.retention.minutes is set."),
    NUMBER("log.retention.minutes", INT, NULL, 0, 0, "minutes", IMPLEMENTED, 0,
           "The number of minutes that log segments are retained. This applies only if "
           "log.retention.ms is not set."),
    NUMBER("log.retention.ms", LONG, NULL, 0, 0, "ms", IMPLEMENTED, CLUSTER,
           "Specifies how long log segments are retained before they are deleted. A value of -1 "
           "means no time limit."),
    NUMBER("log.roll.hours", INT, "168", 1, INT32_MAX, "hours", IMPLEMENTED, 0,
           "The maximum age of the active segment, in hours, before the log rolls to a new "
           "segment. This applies only if log.roll.ms is not set."),
    NUMBER("log.roll.jitter.hours", INT, "0", 0, INT32_MAX, "hours", IMPLEMENTED, 0,
           "The maximum random jitter, in hours, that is subtracted from the segment roll time. "
           "This applies only if log.roll.jitter.ms is not set."),
    NUMBER("log.scrubber.backoff.ms", LONG, "3600000", 0, INT64_MAX, "ms", IMPLEMENTED,
           CLUSTER | OURS | UNLISTED,
           "Specifies how long the scrubber of a log directory waits between the end of one pass "
           "and the start of the next."),
    NUMBER("log.scrubber.io.max.bytes.per.second", LONG, "4194304", 0, INT64_MAX, "bytes/s",
           IMPLEMENTED, CLUSTER | OURS | UNLISTED,
           "The rate at which the scrubber of each log directory rereads stored data from the disk "
           "to find damage. A value of 0 disables the scrubber."),
    NUMBER("log.set.aside.retention.ms", LONG, "604800000", 0, INT64_MAX, "ms", IMPLEMENTED,
           OURS | UNLISTED,
           "Specifies how long a replica keeps the records that an unclean election has discarded, "
           "stray replicas that may have such records, and damaged bytes that were skipped. The "
           "topic's retention and DeleteRecords remove "
           "them sooner. With 0, discarded records are not kept."),
    NUMBER("num.partitions", INT, "1", 1, INT32_MAX, "", IMPLEMENTED, 0,
           "The number of partitions of a new topic if the request to create the topic does not "
           "specify it."),
    NUMBER("num.recovery.threads.per.data.dir", INT, "2", 1, INT32_MAX, "", IMPLEMENTED, CLUSTER,
           "The number of threads per log directory that recover logs at startup, and later roll "
           "and delete segments. If this is not set, the broker uses one per CPU, from 2 "
           "to 8."),
    NUMBER("num.replica.alter.log.dirs.threads", INT, NULL, 0, 0, "", IGNORED, 0,
           "The number of threads that move replicas between log directories."),
    NUMBER("unclean.leader.election.interval.ms", LONG, "300000", 1, INT64_MAX, "ms", IGNORED,
           HIDDEN,
           "Specifies how often the controller checks for leaderless partitions that need an "
           "unclean leader election."),
    END_OF_TABLE,
};
