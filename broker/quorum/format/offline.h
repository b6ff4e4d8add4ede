/* Access to the metadata log of a stopped node. These functions block. */
#pragma once

#include "broker/quorum/state/epoch_table.h"

struct env_fs;

struct quorum_log_position {
    int64_t end_offset; /* The offset after the last record; 0 for an empty log. */
    int32_t epoch;      /* The leader epoch of the last record. */
};

struct quorum_log_summary {
    struct quorum_log_position end;
    struct epoch_table epochs; /* The caller frees the items, even after an error. */
    struct commit_mark mark;   /* the last record that the files show to be committed */
};

/* Receives one serialised metadata record, which is valid only during the call. For a record from a
 * snapshot, `offset` is the last log offset that the snapshot covers. */
typedef void quorum_inspect_fn(void *ctx, const void *record, size_t size_bytes, int64_t offset);
/* Reads the metadata in log directory `dir` without modifying it. Calls `visit` for each record of
 * the newest snapshot (except the bootstrap snapshot at offset 0), then for each later log record,
 * committed or not. Fills the zeroed `summary`, which may be NULL.
 *
 * Returns ERR_NOT_FOUND if there is no metadata log, ERR_UNSUPPORTED if its kraft.version is not
 * supported, ERR_CORRUPT if the snapshot is corrupt, ERR_TRUNCATED if an invalid or missing batch
 * ends the log early, or a file system error. */
enum err quorum_inspect(struct env_fs *fs, const char *dir, quorum_inspect_fn *visit, void *ctx,
                        struct quorum_log_summary *summary, struct err_text *text);
