/* Compares a segment's .index, .timeindex, .txnindex and .snapshot with the segment's batches. The
 * check changes no file. It accepts every valid file of Apache Kafka, whatever its
 * index.interval.bytes, including the zero padding of an active segment's indexes.
 *
 * Call derived_check_begin, then derived_check_batch or derived_check_skip for the whole segment in
 * file order, then derived_check_end. Only derived_check_begin does I/O, and no file stays open, so
 * a check may span several jobs.
 *
 * leader-epoch-checkpoint belongs to the whole log; see checked_file.h. */
#pragma once

#include "broker/log/format/format.h"

struct scanned_batch;

enum derived_file {
    DERIVED_INDEX,
    DERIVED_TIME_INDEX,
    DERIVED_TXN_INDEX,
    DERIVED_SNAPSHOT, /* the snapshot that is named after the segment's base offset */
    DERIVED_FILES
};

extern const char *const derived_suffixes[DERIVED_FILES]; /* ".index" and so on */

struct derived_check {
    /* The result: why each file is damaged, such as "is missing", or NULL. The texts are static. */
    const char *damage[DERIVED_FILES];
    /* The remaining fields are private. */
    int64_t base_offset;
    int64_t log_start_offset;
    bool complete;
    bool index_missing;
    bool time_index_missing;
    bool has_batches;
    bool follows_skip; /* No batch was seen since the last damaged range. */
    int64_t end_offset;
    int64_t max_timestamp;
    int64_t awaited_offset; /* an offset index entry that a later batch must end at, or -1 */
    struct segment_index index;
    struct txns aborted;
    size_t next_offset_entry;
    size_t next_time_entry;
    size_t next_aborted;
    struct checked_producer *producers;
};

/* Reads the derived files of the segment `base_offset` in the partition directory `log_path`.
 * Worker threads only.
 *
 * complete          The segment was rolled and flushed, so its files must exist and cover all of
 *                   it. Otherwise they may be missing, and may cover fewer or more batches than the
 *                   caller passes.
 * log_start_offset  A transaction's batches below this offset need not be in the .txnindex.
 *
 * Damage is not an error, and includes ERR_IO. Call derived_check_free in either case. */
enum err derived_check_begin(struct derived_check *check, struct env_fs *fs, const char *log_path,
                             int64_t base_offset, bool complete, int64_t log_start_offset,
                             struct err_text *text);
/* Takes the next intact batch, as segment_checker_next returns it. The bytes after the header are
 * needed only for a control batch. */
void derived_check_batch(struct derived_check *check, const struct scanned_batch *found);
/* Takes the place of a damaged range. Entries that refer to the range are not checked. */
void derived_check_skip(struct derived_check *check);
/* Completes check->damage. Returns true if all files are valid. */
bool derived_check_end(struct derived_check *check);
/* check->damage stays valid. A zeroed struct may be freed. */
void derived_check_free(struct derived_check *check);
