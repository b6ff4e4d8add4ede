/* The local part of a tiered log (KIP-405): what remote storage needs from it, when its segments
 * may be deleted, and how it restarts after records that only remote storage has.
 *
 * A log whose config has `tiered` set keeps its log start offset and its leader epochs when local
 * segments are deleted. The records in [log_start(), log_local_start()) are then only remote. The
 * log knows nothing else about remote storage. Event-loop thread only, unless stated otherwise. */
#pragma once

#include "broker/log/format/format.h"

struct log;

/* Returns the leader epochs from the log start offset on, valid until the log changes. The last one
 * may have no records yet. The first may begin above the log start offset, if the log was opened
 * without a usable leader-epoch-checkpoint: the epochs of the offsets below are then unknown. */
const struct epochs *log_leader_epochs(const struct log *log);
/* Supplies the unknown epoch of the offsets from `start_offset` up to the next known epoch, which
 * must not be lower. `start_offset` is raised to the log start offset, and `epoch` must exceed the
 * log's epoch there. Returns false, and changes nothing, during a truncation or after a failure. */
bool log_insert_epoch(struct log *log, int32_t epoch, int64_t start_offset);
/* Adds those of another replica's leader epochs that start among the offsets which have just been
 * appended, from `first_offset` on. */
void log_adopt_epochs(struct log *log, const struct epochs *epochs, int64_t first_offset);

struct log_segment_info {
    int64_t base_offset;
    int64_t end_offset;           /* exclusive; for a rolled segment, the next base offset */
    int64_t bytes;                /* Compaction can leave a rolled segment empty. */
    int64_t largest_timestamp_ms; /* or the time of the last write, if no record has a timestamp */
    int64_t first_timestamp_ms;   /* or the largest one, if that of the first batch is unknown */
    bool is_closed;               /* The segment is rolled and synced, so it can be exported. */
    /* The later segments, of which the last is the active one. */
    int64_t later_segments;
    int64_t later_bytes;
    int64_t active_bytes;
};

/* Describes the first local segment that ends above `offset` and above the local log start offset.
 * Returns false if there is none. Takes time linear in the number of later segments. */
bool log_describe_segment(const struct log *log, int64_t offset, struct log_segment_info *info);
/* The same in logarithmic time, without later_bytes. */
bool log_find_segment(const struct log *log, int64_t offset, struct log_segment_info *info);

/* Tells the log whether its elected leader must store more records before it can lead and upload. A
 * tiered log may then use a quarter of the reserved space, because only uploads free its disk. */
void log_set_blocks_uploads(struct log *log, bool blocks_uploads);

/* A closed segment, with the files that accompany it in remote storage, in Kafka's formats. */
struct log_export {
    /* Inputs. */
    int64_t base_offset;
    /* If not NULL, the producer snapshot at base_offset, which is copied. The export then does not
     * depend on the earlier segments. */
    const struct bytes *base_snapshot;
    void (*done)(struct log_export *segment);
    /* Results. Errors: ERR_BUSY if the segment is being changed, or its transactions are unknown
     * until an earlier range is repaired; ERR_CORRUPT if it is damaged, which the log then lists;
     * ERR_CANCELLED if the log was truncated or closed, or the segment deleted; ERR_STALE if it
     * needs log_restore_first_snapshot(); an I/O error. */
    enum err error;
    struct err_text text;
    struct env_file *file; /* the .log file, open for reading */
    /* The exported bytes of the file, and the offset to which the indexes are relative. These are
     * the whole file and base_offset, unless there is damage below the log start offset. */
    int32_t position;
    int32_t size;
    int64_t start_offset;
    int64_t end_offset; /* exclusive */
    int64_t largest_timestamp_ms;
    struct epochs epochs; /* those of the segment's offsets, from the log start offset on */
    struct bytes offset_index;
    struct bytes time_index;
    struct bytes txn_index;         /* empty if the segment has no abort marker */
    struct bytes producer_snapshot; /* the producer state at end_offset */
    struct bytes epoch_checkpoint;  /* all leader epochs below end_offset */
    /* The remaining fields are private to the log. */
    struct export_task *task;
    struct env *env;
    struct env_post post;
};

/* Checks every batch of the closed segment at segment->base_offset in a job, and builds its indexes
 * from the batches. The caller zeroes `segment`, sets the inputs and keeps it at the same address.
 * It must not export records at or above the high watermark.
 *
 * `done` runs once, later, unless log_export_free is called first. The file stays readable after
 * the log has deleted or closed it, but a truncation can still change its content. */
void log_export_segment(struct log *log, struct log_export *segment);
/* Cancels a pending export, releases the results and zeroes the struct. Accepts a zeroed struct. */
void log_export_free(struct log_export *segment);

/* Applies local.retention.ms and local.retention.bytes. Does nothing unless the log is tiered and
 * copying is enabled. The owner calls this periodically, on every replica.
 *
 * remote_end  Remote segments of this log's leader epochs hold all offsets from the local log start
 *             offset up to this one (exclusive). No segment that ends above it is deleted.
 *
 * An expired active segment is rolled, so that it can be copied. Returns the offset below which the
 * limits allow deletion, whatever `remote_end` is. */
int64_t log_apply_local_retention(struct log *log, int64_t remote_end);
/* Returns the offset, at most `high_watermark`, below which the local segments alone are beyond
 * retention.ms or retention.bytes. */
int64_t log_expired_end(const struct log *log, int64_t high_watermark);
/* Returns true if log_dir_full() holds for a directory on the log's file system. The log's own
 * directory notices only at its next write, but the others may need the space that it can free. */
bool log_disk_is_full(const struct log *log);
/* Returns true if the last sample found less than twice log_reserved_bytes() free. */
bool log_disk_is_nearly_full(const struct log *log);
/* Deletes the local segments below `offset`, which must be at a segment boundary, whether or not
 * they are remote. In a log that is not tiered, this equals log_advance_start. */
void log_advance_local_start(struct log *log, int64_t offset);

/* What a log needs in order to continue after a remote segment. */
struct log_remote_state {
    int64_t end_offset;             /* of the remote segment; exclusive */
    struct bytes producer_snapshot; /* the segment's snapshot, unparsed */
    struct epochs epochs;           /* the segment's leader epoch checkpoint */
    bool sets_aside;                /* The old log is kept in .discarded files. */
};

/* Parses `epoch_checkpoint` into the empty state->epochs, and checks it and the snapshot, which may
 * be large. Any thread. Returns ERR_CORRUPT if either is damaged or does not fit end_offset. */
enum err log_remote_state_parse(struct log_remote_state *state,
                                const struct bytes *epoch_checkpoint, struct err_text *text);
void log_remote_state_free(struct log_remote_state *state);

/* Removes all local records of a tiered log. The log then starts at `start_offset`, and its local
 * part is empty and begins at state->end_offset, which must be higher. Takes over the content of
 * `state`, which log_remote_state_parse has accepted.
 *
 * The offsets change at once. A crash leaves the new state, or else a prefix of the old log. */
void log_restart_from_remote(struct log *log, int64_t start_offset, struct log_remote_state *state);
/* Returns true until that restart, or one by log_truncate_fully(), is durable, which
 * log_events.durable reports. */
bool log_is_restarting(const struct log *log);
