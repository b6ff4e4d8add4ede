/* The files of logs that wait for file.delete.delay.ms. Event loop only. */
#pragma once

#include "common/base/prelude.h"
#include "common/base/uuid.h"

struct log;
struct log_dir;

struct deleted_files {
    char *path; /* of a directory, or of a segment without any suffix */
    char *topic;
    struct uuid topic_id;
    int32_t partition;
    int64_t bytes;
};

/* Removes a segment's .deleted files, or the renamed directory, after the log's delay. */
void delayed_delete_schedule(const struct log *log, const char *path, bool is_segment,
                             int64_t bytes);
/* Iterates over the files whose delay exceeds the default. Returns the first ones if `previous` is
 * NULL, and NULL at the end. The result is valid until the event loop's callback returns. */
struct deleted_files *delayed_delete_next(const struct log_dir *dir,
                                          struct deleted_files *previous);
