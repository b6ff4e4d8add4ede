/* The scrubber of a log directory rereads the stored data from the disk at a bounded rate, so that
 * damage is found and repaired while other replicas still have an intact copy. It reports damage
 * to the affected log (broker/log/repair/damage.h). Event-loop thread only.
 *
 * It reads with O_DIRECT, so it sees what the disk holds and leaves the page cache as it is. On a
 * file system without O_DIRECT, it checks the cached pages instead. A read error counts as damage.
 * After a restart, a pass continues at the start of the segment that it had reached. */
#pragma once

#include "common/base/prelude.h"

struct log_dir;

struct log_scrub_config {
    int64_t bytes_per_second; /* log.scrubber.io.max.bytes.per.second; 0 disables the scrubber */
    int64_t pause_ms;         /* log.scrubber.backoff.ms, from the end of a pass to the next one */
};

/* The scrubber is disabled until this is called. It passes over partitions that are not open, so
 * enable it after they have been opened. Its first read follows after the pause or 30 seconds,
 * whichever is shorter. An interrupted pass continues when the scrubber is enabled again. */
void log_dir_configure_scrubber(struct log_dir *dir, const struct log_scrub_config *config);

struct log_scrub_progress {
    bool enabled;
    bool running; /* A pass is in progress. False during the pause between two passes. */
    /* The bytes of .log files that the current pass has checked, and an estimate of its size that
     * is never lower. During the pause, both describe the last pass. */
    int64_t checked_bytes;
    int64_t total_bytes;
    int64_t passes_completed;  /* Includes the passes of earlier processes. */
    int64_t last_completed_ms; /* Unix time at which the last pass ended, or -1 if none has. */
};

/* Takes constant time. */
struct log_scrub_progress log_dir_scrub_progress(const struct log_dir *dir);
