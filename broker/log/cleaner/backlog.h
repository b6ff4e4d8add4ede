/* What the log cleaner of a directory has yet to do, for metrics and health. Event loop only. */
#pragma once

#include "common/base/prelude.h"

struct log_dir;

/* Dirty bytes are those of closed segments that are older than min.compaction.lag.ms and have not
 * been compacted. They include what an open transaction or damage keeps from the cleaner. */
struct compaction_backlog {
    int64_t dirty_bytes;
    int max_dirty_percent;
    int64_t searched_ms;  /* The monotonic time at which the cleaner last looked for work. */
    int64_t completed_ms; /* The Unix time at which the last compaction ended, or 0. */
    /* The logs that have been due for hours, or are due while the cleaner is disabled. */
    int stalled_count;
    struct {
        char name[272]; /* TOPIC-PARTITION */
        int64_t dirty_bytes;
        const char *cause; /* A static clause. */
    } largest_stalled;
};

/* Returns figures that are up to 15 seconds old, and which `dir` owns. Only these calls observe how
 * long a log has been due, so they must be regular. */
const struct compaction_backlog *backlog_survey(struct log_dir *dir);
