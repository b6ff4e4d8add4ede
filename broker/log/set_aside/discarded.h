/* Record bytes that are no longer a part of the log, and are kept for an operator: those that an
 * unclean election has discarded, and damaged ranges that were skipped. Private to the log module.
 *
 * A file is removed after log.set.aside.retention.ms. It goes sooner if retention.ms expires its
 * records, if the log start offset passes it, or with its replica. FORMAT.md has the names. */
#pragma once

#include "broker/env/env.h"
#include "broker/log/format/set_aside_name.h"

struct log;

struct log_discarded {
    uint32_t additions; /* incremented whenever the log has gained files */
    bool may_exist;
    bool is_purged; /* All records were deleted before they expired, since the last addition. */
    bool running;   /* A job is removing the expired files. */
};

/* Records that the log has gained files. Event-loop thread only. */
void discarded_on_added(struct log *log);
/* Starts a job that removes the expired files, if the log has any files. Event-loop thread only. */
void discarded_expire(struct log *log);

/* The remaining functions block, and are for worker threads. */

/* Durably sets aside the bytes of a segment from `position` on. With `renames`, which needs
 * position 0, the segment's file itself is taken. A missing segment is not an error. */
enum err discarded_keep_segment(struct env_fs *fs, const char *log_path, int64_t base_offset,
                                int64_t position, bool renames, const struct set_aside_file *file,
                                struct err_text *text);
/* Copies and syncs up to *bytes of the files that `to_dir` lacks, and sets *bytes to the number
 * copied, so 0 means that nothing was left. The caller syncs `to_dir`. Returns ERR_CORRUPT if
 * `from_dir` cannot be read. */
enum err discarded_copy(struct env_fs *fs, const char *from_dir, const char *to_dir, int64_t *bytes,
                        struct err_text *text);
