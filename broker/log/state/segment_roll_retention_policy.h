/* Decides when segments are rolled, deleted and compacted. These are pure functions of a topic
 * config and a list of segments. */
#pragma once

#include "broker/log/log.h"
#include "broker/log/state/segment.h"

/* A read-only view of a log's segments and config, for retention and compaction decisions. It is
 * valid until the log next changes. */
struct log_view {
    const struct log_config *config;
    struct segment *const *segments;
    size_t segment_count;
    int64_t start_offset;
    int64_t size_bytes;
    int64_t now_ms;    /* env_expiry_ms() */
    int64_t latest_ms; /* env_latest_ms() */
    int64_t monotonic_ms;
    bool ignores_future; /* For retention, no segment is newer than its last write. */
};

struct cleanable_range {
    int64_t dirty_offset; /* the first offset that has not been compacted */
    size_t segments;      /* number of cleanable segments at the start of the log */
    int64_t clean_bytes;
    int64_t dirty_bytes;
};

/* Returns the age at which a segment is rolled: Kafka's LogConfig.maxSegmentMs minus jitter. */
int64_t policy_roll_after_ms(const struct log_config *config, const struct segment *segment);
/* Returns true if `batch` must go into a new segment (Kafka's LogSegment.shouldRoll). */
bool policy_should_roll(const struct log_config *config, const struct segment *active,
                        const struct batch *batch, int64_t now_ms);
/* Returns true if the cleaner should roll the active segment (log_config.early_roll_min_bytes).
 * `rolled_count` is the number of logs in the directory that the same search has already rolled. */
bool policy_should_roll_early(const struct log_view *log, size_t rolled_count);
/* Returns the log start offset that retention.ms allows. */
int64_t policy_start_by_time(const struct log_view *log, int64_t high_watermark);
/* Returns true if retention.ms has expired the latest timestamp that message.timestamp.after.max.ms
 * admits for the segment's last write. */
bool policy_latest_timestamp_has_expired(const struct log_view *log, const struct segment *segment);
/* Returns the log start offset that retention.bytes allows. */
int64_t policy_start_by_size(const struct log_view *log, int64_t high_watermark);
bool policy_compaction_overdue(const struct log_view *log, int64_t dirty_offset);
/* Measures the cleanable segments that end at or below the offset `limit`. */
struct cleanable_range policy_cleanable(const struct log_view *log, int64_t dirty_offset,
                                        int64_t limit);
