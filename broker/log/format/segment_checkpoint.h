/* A segment checkpoint holds everything that a scan of a segment's first bytes would compute, so
 * that recovery and truncation can begin after them. Kafka has no counterpart. Worker threads only.
 *
 * The checkpoints of a segment are appended to one file (FORMAT.md).
 *
 * Invariants:
 *  1. The covered bytes were synced in the segment file, and all earlier segments were flushed.
 *  2. A checkpoint is durably removed before a covered batch is removed or moved, and whenever a
 *     producer snapshot at its offset would be.
 *  3. Nothing depends on the file. It may be missing, torn or out of date. */
#pragma once

#include "broker/log/format/segment_file.h"

/* The replica to which a checkpoint belongs. Another replica of a compacted log can have the same
 * batch at the same position, and other batches before it. */
struct segment_checkpoint_owner {
    struct uuid directory_id;
    struct uuid topic_id;
    int32_t partition;
};

/* A zeroed struct covers nothing. */
struct segment_checkpoint {
    struct segment_summary summary; /* of the covered bytes */
    struct batch last_batch;        /* the header of the last covered batch */
    /* The leader epochs and aborted transactions below this offset are omitted. */
    int64_t log_start_offset;
    struct epochs epochs; /* those of the covered batches */
    /* The state at summary.end_offset. `aborted` has only this segment's markers. */
    struct producers producers;
};

/* Where a file's last checkpoint ends. Zeroed if the file has to be replaced. */
struct segment_checkpoint_tail {
    int64_t size; /* in bytes */
    uint32_t crc; /* of that checkpoint */
};

/* Appends a checkpoint without a sync, and advances *end. If *end is zeroed, the checkpoint
 * replaces the file. Otherwise it must have only the index entries and aborted transactions that
 * the file lacks. Returns ERR_STALE or ERR_NOT_FOUND if the file no longer ends there. */
enum err segment_checkpoint_write(const struct segment_checkpoint *checkpoint,
                                  const struct segment_checkpoint_owner *owner, struct env_fs *fs,
                                  const char *log_path, struct segment_checkpoint_tail *end,
                                  struct err_text *text);

struct segment_checkpoint_query {
    const char *log_path;
    const struct segment_checkpoint_owner *owner;
    int64_t base_offset;
    int64_t log_start_offset; /* The checkpoint must omit nothing from this offset on. */
    int64_t max_end_offset;
};

/* Reads the last intact checkpoint that ends at or below max_end_offset into the zeroed `out`,
 * which the caller frees. Returns false and leaves `out` zeroed if there is none, if a read fails,
 * or if the segment does not have that checkpoint's last batch intact and in its place. */
bool segment_checkpoint_read(const struct segment_checkpoint_query *query, struct env_fs *fs,
                             struct segment_checkpoint *out);
void segment_checkpoint_free(struct segment_checkpoint *checkpoint);

/* Durably removes a segment's checkpoints that end above `offset`. A missing file is no error. */
enum err segment_checkpoint_truncate(struct env_fs *fs, const char *log_path, int64_t base_offset,
                                     int64_t offset, struct err_text *text);
