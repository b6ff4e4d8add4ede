/* Compacts segment files in steps on a worker thread, without access to the log's state. */
#pragma once

#include "broker/log/cleaner/offset_map.h"
#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/cleaner/txn_tracker.h"
#include "broker/log/format/segment_file.h"

struct compaction_source {
    int64_t base_offset;
    int64_t end_offset;
    int64_t next_base_offset; /* of the following segment */
    int64_t size;
};

enum compaction_phase {
    COMPACTION_MAP,
    COMPACTION_COPY,
    COMPACTION_SEAL,
    COMPACTION_SWAP,
    COMPACTION_DONE
};

/* The state of one compaction pass over a log. The pass runs as a series of short jobs (steps). A
 * worker thread owns this struct during a step, and the event loop owns it between steps. */
struct compaction {
    /* Inputs, copied from the log and its config when the compaction starts. */
    char *path;
    int64_t start_offset; /* the log start offset */
    int64_t dirty_offset;
    bool read_errors_are_damage;
    int64_t now_ms;       /* env_expiry_ms() when the compaction started */
    int64_t timestamp_ms; /* env_retention_start_ms() at that time */
    int64_t delete_retention_ms;
    struct removal_rule rule;
    int64_t segment_bytes;
    int32_t segment_index_bytes;
    int32_t index_interval_bytes;
    struct compaction_source *sources; /* the cleanable segments */
    size_t source_count;
    size_t source_capacity;
    struct producer_table producers;
    /* The offset of the newest producer snapshot if rolls have skipped others; otherwise -1. */
    int64_t snapshot_offset;
    struct txns aborted; /* the log's aborted transactions */
    /* The progress of the compaction, carried from one step to the next. */
    enum compaction_phase phase;
    struct offset_map map;
    int64_t map_end; /* the offset map covers the dirty records below this offset */
    size_t at;       /* index of the source segment being read */
    /* The segments sources[group] to sources[group_end - 1] are being merged into one. */
    size_t group;
    size_t group_end;
    int64_t position;     /* file position in the current source segment */
    int64_t next_offset;  /* the end of the batch before that position */
    struct epochs epochs; /* a copy of the log's leader epoch cache */
    struct txn_tracker txns;
    struct env_file *from;
    struct env_file *to;
    struct bytes pending; /* retained batches not yet written to the .cleaned file */
    int64_t to_size;
    struct gap_writer gaps;
    struct segment_summary summary; /* describes the output segment */
    bool swap_committed;            /* the .swap file exists, so the swap must be completed */
    /* Replacing the old segments with the compacted one ran out of disk space and is being
     * retried. */
    bool swap_retried;
    int64_t removed_batches;  /* batches that have lost an expired tombstone or marker */
    int64_t retained_batches; /* batches that have kept one for another replica */
    int64_t retained_end;     /* the offset after the last of those, or 0 */
    /* Counters for I/O throttling and for the log message at the end of the compaction. */
    int64_t step_bytes; /* bytes read and written by the last step */
    int64_t read_bytes;
    int64_t written_bytes;
    int64_t kept_records;
    int64_t dropped_records;
    bool has_dropped_keyless; /* records without a key, from before the topic was compacted */
    /* batches copied unchanged because they cannot be parsed or rewritten */
    int64_t skipped_batches;
};

void compaction_free(struct compaction *c);
/* Runs one step of the compaction, which ends after about `budget_bytes` of I/O or at the end of
 * the current phase. Before the COMPACTION_SWAP step, the caller must check that the segments being
 * replaced have not changed. */
enum err compaction_step(struct compaction *c, struct env_fs *fs, int64_t budget_bytes,
                         struct err_text *text);
/* Removes the .cleaned files of a cancelled compaction. Worker threads only. */
void compaction_remove_files(const struct compaction *c, struct env_fs *fs);
