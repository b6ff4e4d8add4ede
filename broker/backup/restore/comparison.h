/* Compares the log of an uncleanly elected leader with the partition's copy in the object store.
 * The function changes nothing and does no I/O. Offsets that end a range are exclusive. */
#pragma once

#include "common/base/prelude.h"

struct backup_partition;
struct epochs;

struct compared_log {
    const struct epochs *epochs;
    int64_t start_offset;
    int64_t end_offset;
    int64_t clean_offset;  /* See log_highest_clean_offset(). */
    int64_t mapped_offset; /* See log_mapped_offset(). */
    int32_t leader_epoch;  /* The one that is about to begin. */
};

enum comparison_verdict {
    COMPARISON_KEEP,   /* The log is at least as good as the stored copy. */
    COMPARISON_EQUAL,  /* Both end with the same record. */
    COMPARISON_EXTEND, /* The log keeps its records below from_offset, and loads the others. */
    COMPARISON_REPLACE /* The log restarts at from_offset, and loads all of its records. */
};

struct comparison {
    enum comparison_verdict verdict;
    int64_t from_offset; /* The log end offset if nothing is to be loaded. */
};

/* `stored` must be a valid description. Takes time linear in the number of its segments. */
struct comparison comparison_judge(const struct compared_log *log,
                                   const struct backup_partition *stored);
