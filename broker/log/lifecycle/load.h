/* The job that opens a log. load.c lists and cleans up the partition directory, and recover.c loads
 * or recovers the segments. Private to the log module. */
#pragma once

#include "broker/log/cleaner/removal_internal.h"
#include "broker/log/repair/damage_list.h"

struct load {
    struct task task;
    /* Inputs: the log's config, its checkpointed offsets and how it was last shut down. */
    struct uuid topic_id;
    bool fresh; /* the partition is new; its first write will create its directory */
    bool clean;
    bool is_synced; /* See struct dir_entry. */
    bool counted;   /* the load is included in the directory's progress counters */
    /* An earlier run had an I/O error, so data may be in the page cache but not on disk. */
    bool had_write_failure;
    bool is_metadata_log;
    bool needs_topic_id;
    bool verify; /* check the CRC of every batch in the log */
    bool compacted;
    bool is_only_compacted; /* cleanup.policy lacks "delete". */
    bool tiered;
    bool may_lack_start; /* Local retention may have deleted the first segments. */
    int32_t epoch_limit;
    bool keeps_damage; /* The owner repairs damage, so the log opens in spite of it. */
    int32_t index_interval_bytes;
    int64_t recovery_point; /* -1 if unknown */
    int64_t high_watermark;
    struct commit_point commit; /* zeroed by the job unless its marker file exists */
    int64_t start_offset;
    struct manifest_entry *manifest;
    size_t manifest_count;
    /* Results, which are moved into the log when the job has finished. */
    struct log_open_result opened;
    int64_t local_start_offset;
    int64_t saved_local_start;
    int64_t restored_headers; /* batches of the metadata log whose header was corrected */
    struct segment_summary *segments;
    size_t segment_count;
    size_t segment_capacity;
    struct epochs epochs;
    bool epoch_file_current; /* leader-epoch-checkpoint already matches `epochs` */
    bool lacks_id_copy;      /* The commit point has replaced the copy of partition.metadata. */
    bool lacks_epoch_file;   /* The commit point has replaced leader-epoch-checkpoint. */
    struct producers producers;
    struct rebuilt_files rebuilt;
    struct removal_record removal;
    struct damage_findings damage;
    /* Working state of the job: the files found in the partition directory. */
    uint64_t name_checksum; /* of the names in the first listing */
    int64_t *bases;
    size_t base_count;
    size_t base_capacity;
    int64_t *snapshots;
    size_t snapshot_count;
    size_t snapshot_capacity;
    int64_t *txn_sums;
    size_t txn_sum_count;
    size_t txn_sum_capacity;
    int64_t *gap_indexes;
    size_t gap_index_count;
    size_t gap_index_capacity;
    /* Where the log continues after the last loaded segment, by its gap index; -1 if unknown. */
    int64_t continuation;
    int64_t lowest_index; /* the lowest base offset of a .timeindex or .txnindex, or INT64_MAX */
    int64_t *indexed;     /* base offsets of the .index files */
    size_t indexed_capacity;
    int64_t *marked; /* base offsets of the segments that had damage before the restart */
    size_t marked_count;
    size_t marked_capacity;
    struct epochs saved_epochs; /* leader-epoch-checkpoint, as it was read */
    int64_t saved_epochs_end;   /* saved_epochs is right below this offset */
    char **leftovers;           /* names of temporary files to remove */
    size_t leftover_count;
    size_t leftover_capacity;
    char **swaps;
    size_t swap_count;
    size_t swap_capacity;
    bool found_set_aside;
    bool found_local_start_file;
    bool found_removal_file;
    bool txns;             /* the directory contains .txnindex files */
    bool no_producers;     /* the log had no producer state at its last clean shutdown */
    int64_t best_snapshot; /* offset of the newest usable producer snapshot, or -1 */
    bool lost_snapshot;    /* a newer one was damaged or missing */
    bool lost_epochs;      /* leader-epoch-checkpoint had no usable version */
    size_t index_count;
    size_t time_index_count;
};

void load_run(struct task *task, struct env_fs *fs);
void load_release(struct task *task);
/* Returns true if the names in the partition directory are known to be durable. */
bool load_names_are_synced(const struct load *load, struct env_fs *fs);
/* Removes a segment's files, except for its producer snapshot. `keep_txns` also keeps the
 * .txnindex and the gap index, which a compaction has already rewritten. */
enum err load_remove_segment(struct load *load, struct env_fs *fs, int64_t base_offset,
                             bool keep_txns);
/* Returns what is known about the segment that is being loaded, the last of load->segments. */
struct segment_context load_segment_context(const struct load *load, int64_t base_offset);
/* Returns the highest of the recovery point, the high watermark and the commit point. */
int64_t load_checkpointed_end(const struct load *load);
/* Returns true if an offset gap before segment `i` indicates lost records. A gap below the log
 * start offset is normal. So is a gap that the gap index lists. Without an index, so is one below
 * the checkpointed recovery point or high watermark, if the log was compacted or the two base
 * offsets are at least 2^31 apart. */
bool load_has_lost_tail(const struct load *load, size_t i);
/* These add a placeholder segment to load->bases if synced records are missing before the first
 * segment, or after segment `i`, the last one loaded. An empty segment `i` becomes the placeholder
 * itself, and has to be loaded again. */
enum err load_replace_missing_start(struct load *load, struct env_fs *fs);
enum err load_replace_missing_after(struct load *load, struct env_fs *fs, size_t i);
/* Makes the load replay the producer state across `offset`, where segments may be missing together
 * with their .txnindex files. */
enum err load_remove_snapshots_above(struct load *load, struct env_fs *fs, int64_t offset);
/* Removes the indexes that have no segment, so that a later gap is not taken for a lost segment. */
enum err load_remove_orphaned_indexes(struct load *load, struct env_fs *fs);
/* Removes the indexes that a crash has left of deleted segments before the first one. */
enum err load_remove_leading_indexes(struct load *load, struct env_fs *fs);
/* Loads the segments, producer state and leader epochs. Leftover files must have been removed. */
enum err load_segments(struct load *load, struct env_fs *fs);

/* The remaining functions are the steps of load_segments that load_derived.c implements. */

/* Reads the indexes of a segment of `size` bytes. ERR_CORRUPT and ERR_NOT_FOUND mean that they must
 * be rebuilt. */
enum err load_index(struct load *load, struct env_fs *fs, int64_t base, int64_t size,
                    struct segment_index *index);
/* Builds a segment's summary from its indexes and the batch headers after their last entries.
 * Returns ERR_CORRUPT if they disagree. For example, a timestamp above the last time index entry
 * shows that the index is incomplete. */
enum err load_summary_from_index(struct load *load, struct env_fs *fs, struct env_file *file,
                                 int64_t size, struct segment_summary *summary);
/* Records that a segment had to be scanned because its indexes were unusable. */
void load_report_rebuilt_indexes(struct load *load, const struct segment_summary *summary);
/* Returns true if the segment files match the manifest in names and sizes, and all have indexes. */
bool load_files_match_manifest(const struct load *load, struct env_fs *fs);
/* Fills load->segments from the manifest. Returns false if the segments must be read instead. */
bool load_from_manifest(struct load *load, struct env_fs *fs);
/* Makes the gap indexes match the loaded segments. */
enum err load_gap_indexes(struct load *load, struct env_fs *fs, bool from_manifest);
/* Leaves load->epochs empty if the epochs must be rebuilt from the segments. */
enum err load_epochs(struct load *load, struct env_fs *fs);
/* Rebuilds the producer state: loads the newest valid producer snapshot and replays the batches
 * after it. A snapshot from before the first segment is not used, because some batches after it
 * have been deleted.
 *
 * Also deletes the snapshots above the log end offset, and old ones that are not at a segment
 * boundary. */
enum err load_producers(struct load *load, struct env_fs *fs, int64_t end_offset);
/* Writes a new producer snapshot if the newest one is lost or predates the active segment.
 * Otherwise retention could delete batches that are needed to rebuild the producer state. Sets
 * *disk_full if there is no space. */
enum err load_renew_snapshot(struct load *load, struct env_fs *fs, bool *disk_full);
