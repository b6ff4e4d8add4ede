/* Damaged ranges of the brokers' logs, and the progress of their scrubbers. Only barnabasd reports
 * them, so model_dir.integrity is NULL for Apache Kafka. See common/docs/repair.md. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* From best to worst. The values are those of the DescribeLogDirs response. */
enum damage_state {
    DAMAGE_REPAIRING,
    DAMAGE_SOURCE_UNAVAILABLE, /* A replica that may have an intact copy cannot be reached. */
    DAMAGE_NO_COPY,
    DAMAGE_STATES
};

/* The offsets [first_offset, next_offset) that one replica cannot read. None is negative. */
struct damaged_range {
    const char *topic ROW(1, FIELD_NAME, TOPIC);
    int32_t partition ROW(2);
    int32_t broker ROW(3);
    enum damage_state state ROW(4, FIELD_BOUNDED, .max = DAMAGE_STATES - 1);
    int64_t first_offset ROW(5, FIELD_BOUNDED, .max = INT64_MAX);
    int64_t next_offset ROW(6);
    /* The base offset of the segment file, or -1 in remote storage. */
    int64_t segment_offset ROW(7);
    int64_t size_bytes ROW(8);
    int64_t found_ms ROW(9, FIELD_TIME_OR_SENTINEL);
};

/* The followers in one directory that keep committed records which their leader lacks. The other
 * fields describe the first of them, if `count` is positive. */
struct log_conflicts {
    int32_t count ROW(1, FIELD_BOUNDED, .max = INT32_MAX);
    const char *topic ROW(2, FIELD_NAME, TOPIC);
    int32_t partition ROW(3);
    int64_t first_offset ROW(4, FIELD_BOUNDED, .max = INT64_MAX);
    int64_t next_offset ROW(5);
};

/* The counters and the scrubber's passes are counted from the start of the broker. */
struct dir_integrity {
    struct damaged_range *ranges ROW(1);
    int range_count;
    /* Ranges beyond the response's limit. None is worse than a listed one. */
    int64_t unlisted_count ROW(2, MODEL_UNKNOWN);
    int64_t found_count ROW(3, MODEL_UNKNOWN, METRIC("barnabas_damage_found_total"));
    int64_t repaired_count ROW(4, MODEL_UNKNOWN, METRIC("barnabas_damage_repaired_total"));
    int64_t skipped_count ROW(5, MODEL_UNKNOWN, METRIC("barnabas_damage_skipped_total"));
    int64_t repaired_bytes ROW(6, MODEL_UNKNOWN, METRIC("barnabas_damage_repaired_bytes_total"));
    int64_t rebuilt_files ROW(7, MODEL_UNKNOWN, METRIC("barnabas_damage_rebuilt_files_total"));
    bool scrub_enabled ROW(8);
    int64_t scrub_checked_bytes ROW(9, MODEL_UNKNOWN); /* In the current pass. */
    int64_t scrub_total_bytes ROW(10, MODEL_UNKNOWN);
    /* When the last pass ended, or 0. */
    int64_t scrub_completed_ms ROW(11, FIELD_TIME_OR_SENTINEL);
    struct log_conflicts conflicts ROW(12);
};

/* A position in the ranges of all live brokers. A zeroed struct is the beginning. */
struct damage_cursor {
    int broker;
    int dir;
    int range;
};

/* Returns the next range, or NULL at the end. The last report of a broker that is down is left
 * out, because it may be outdated. */
const struct damaged_range *damage_next(const struct model *m, struct damage_cursor *at);
/* Returns the directory of the range that damage_next() returned last. */
const struct model_dir *damage_cursor_dir(const struct model *m, const struct damage_cursor *at);
/* Returns the directory's values, or a placeholder with unknown ones. Never returns NULL. */
const struct dir_integrity *damage_integrity_of(const struct model_dir *d);
/* Returns the progress of the scrubber's current pass, or MODEL_UNKNOWN. */
int64_t damage_scrub_percent(const struct dir_integrity *v);
/* Returns true if the broker reports damage. `b` may be NULL. */
bool damage_is_reported_by(const struct model_broker *b);
/* Returns the number of ranges that live brokers have left out of their responses. */
int64_t damage_count_unlisted(const struct model *m);

/* Returns the health condition that the range raises. */
enum model_reason_id damage_reason(const struct damaged_range *r);
bool damage_overlaps(const struct damaged_range *a, const struct damaged_range *b);
/* Returns "repairing", "source unavailable" or "no intact copy". */
static inline const char *damage_state_name(enum damage_state state)
{
    static const char *const names[DAMAGE_STATES] = {"repairing", "source unavailable",
                                                     "no intact copy"};
    ASSERT((int)state >= 0 && state < DAMAGE_STATES);
    return names[state];
}

/* Formats "offset 7" or "offsets 7-9", with the last offset included, and returns `out`. */
char *damage_offsets_text(const struct damaged_range *r, char out[TEXT_MAX]);
