/* Access to the metadata log of a stopped node. These functions block. */
#pragma once

#include "broker/quorum/quorum.h"

struct quorum_log_position {
    int64_t end_offset; /* The offset after the last record; 0 for an empty log. */
    int32_t epoch;      /* The leader epoch of the last record. */
};

/* Receives one serialised metadata record, which is valid only during the call. For a record from a
 * snapshot, `offset` is the last log offset that the snapshot covers. */
typedef void quorum_inspect_fn(void *ctx, const void *record, size_t size_bytes, int64_t offset);
/* Reads the metadata in log directory `dir` without modifying it. Calls `visit` for each record of
 * the newest snapshot (except the bootstrap snapshot at offset 0), then for each later log record,
 * committed or not. Stores the end of the log in `end`, which may be NULL.
 *
 * Returns ERR_NOT_FOUND if there is no metadata log, ERR_UNSUPPORTED if its kraft.version is not
 * supported, ERR_CORRUPT if the snapshot is corrupt, ERR_TRUNCATED if an invalid or missing batch
 * ends the log early, or a file system error. */
enum err quorum_inspect(struct env_fs *fs, const char *dir, quorum_inspect_fn *visit, void *ctx,
                        struct quorum_log_position *end, struct err_text *text);

/* Atomically adds a snapshot at kraft.version 1 to log directory `dir`. A snapshot with a later
 * epoch than the log's replaces the log at the next start. Does not release `source`. Returns file
 * system errors. */
enum err quorum_create_snapshot(struct env_fs *fs, const char *dir, struct quorum_log_position end,
                                const struct quorum_voter_set *voters,
                                const struct quorum_snapshot_source *source, struct err_text *text);
