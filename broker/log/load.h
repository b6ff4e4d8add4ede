/* The job that opens a log. load.c lists and cleans up the partition directory, and recover.c loads
 * or recovers the segments. Private to the log module. */
#ifndef BROKER_LOG_LOAD_H
#define BROKER_LOG_LOAD_H

#include "broker/log/log_internal.h"

struct load {
    struct task task;
    /* Inputs: the log's config, its checkpointed offsets and how it was last shut down. */
    struct uuid topic_id;
    bool fresh; /* the partition is new; its first write will create its directory */
    bool clean;
    bool counted; /* the load is included in the directory's progress counters */
    bool old_time_indexes;
    /* An earlier run had an I/O error, so data may be in the page cache but not on disk. */
    bool had_write_failure;
    bool is_metadata_log;
    bool verify; /* check the CRC of every batch in the log */
    bool compacted;
    int32_t index_interval_bytes;
    int64_t recovery_point; /* -1 if unknown */
    int64_t high_watermark;
    int64_t start_offset;
    struct manifest_entry *manifest;
    size_t manifest_count;
    /* Results, which are moved into the log when the job has finished. */
    struct log_open_result opened;
    struct segment_summary *segments;
    size_t segment_count;
    size_t segment_capacity;
    struct epochs epochs;
    bool epoch_file_current; /* leader-epoch-checkpoint already matches `epochs` */
    struct producers producers;
    /* Working state of the job: the files found in the partition directory. */
    int64_t *bases;
    size_t base_count;
    size_t base_capacity;
    int64_t *snapshots;
    size_t snapshot_count;
    size_t snapshot_capacity;
    char **leftovers; /* names of temporary files to remove */
    size_t leftover_count;
    size_t leftover_capacity;
    char **swaps;
    size_t swap_count;
    size_t swap_capacity;
    bool found_metadata;
    bool txns;             /* the directory contains .txnindex files */
    bool no_producers;     /* the log had no producer state at its last clean shutdown */
    int64_t best_snapshot; /* offset of the newest usable producer snapshot, or -1 */
    size_t index_count;
    size_t time_index_count;
};

void load_run(struct task *task, struct env_fs *fs);
void load_release(struct task *task);
/* Removes a segment's files, except for its producer snapshot. `keep_txns` also keeps the
 * .txnindex, which a compaction has already rewritten. */
enum err load_remove_segment(struct load *load, struct env_fs *fs, int64_t base_offset,
                             bool keep_txns);
/* Loads the segments, producer state and leader epochs. Leftover files must have been removed. */
enum err load_segments(struct load *load, struct env_fs *fs);

#endif
