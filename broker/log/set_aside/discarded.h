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
    struct set_aside_item *items; /* linked by next_in_log */
    uint32_t additions;           /* incremented whenever the log has gained files */
    bool must_list;               /* The last attempt has failed. */
    bool is_purged; /* All records were deleted before they expired, since the last addition. */
};

/* The functions up to discarded_forget() are for the event-loop thread. */

/* Records that the log has gained files, and lists them. */
void discarded_on_added(struct log *log);
/* Starts adding the log's files to the items of its log directory (set_aside.h). */
void discarded_list(struct log *log);
/* Starts erasing the files that have expired. */
void discarded_expire(struct log *log);
/* Updates a file's expiry, and erases the file if the log start offset has passed it. */
void discarded_review_file(struct set_aside_item *item);
/* Unlists the files of a log that leaves its directory. If they are erased with it, `cause` is the
 * text for the audit log, and otherwise NULL. */
void discarded_forget(struct log *log, const char *cause);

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
