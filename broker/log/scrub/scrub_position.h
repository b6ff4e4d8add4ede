/* The file in which a log directory's scrubber keeps its position across restarts. Private to the
 * log module. Worker threads only. */
#pragma once

#include "broker/log/format/format.h"

#define SCRUB_POSITION_FILE ".barnabas-scrub"

struct scrub_position {
    int64_t passes_completed;
    int64_t last_completed_ms; /* Unix time, or -1 */
    int64_t checked_bytes;
    int64_t offset;               /* The segments below this offset have been checked. */
    char partition[LOG_NAME_MAX]; /* TOPIC-PARTITION; empty between passes */
};

/* A missing, unreadable or damaged file gives the position before the first pass. */
struct scrub_position scrub_position_read(struct env_fs *fs, const char *dir_path);
/* Does not sync the file, because losing it only repeats some work. */
enum err scrub_position_write(struct env_fs *fs, const char *dir_path,
                              const struct scrub_position *position, struct err_text *text);
