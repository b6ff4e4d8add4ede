/* The in-memory state of one log segment. Event loop only. */
#pragma once

#include "broker/log/files/arbiter.h"
#include "broker/log/format/segment_checkpoint.h"
#include "broker/log/state/checked_spans.h"

/* The producer snapshot at the end offset of a rolled segment. */
enum snapshot_state {
    SNAPSHOT_SETTLED, /* The snapshot is on disk, or the log can do without it. */
    SNAPSHOT_PENDING, /* segment.producers has yet to be written. */
    SNAPSHOT_SKIPPED  /* Recovery needs the segment's batches until a later snapshot is on disk. */
};

/* What the checkpoints of the active segment cover. */
struct segment_checkpoint_progress {
    int64_t covered_bytes;
    /* The remaining fields are zero if the next checkpoint replaces the file. */
    int64_t end_offset;
    size_t offset_count; /* entries of the offset index */
    size_t time_count;   /* entries of the time index */
    struct segment_checkpoint_tail file;
};

struct segment {
    int64_t base_offset;
    int64_t end_offset;    /* next offset, including batches that are queued for writing */
    int64_t size;          /* in bytes, including queued batches */
    int64_t written;       /* bytes that are already in the file */
    int64_t max_timestamp; /* -1 if the segment is empty */
    int64_t max_timestamp_offset;
    int64_t first_timestamp; /* timestamp of the first batch, for segment.ms; -1 if empty */
    int64_t created_ms;      /* Unix time */
    /* Unix time of the last write. Retention uses it if timestamps are missing or too new. */
    int64_t modified_ms;
    /* The monotonic time of the last write, or of the first retention check if that is unknown. */
    int64_t unchanged_since_ms;
    /* The monotonic time from which its derived files may be checked again (derived_files.c). */
    int64_t rebuild_after_ms;
    int64_t jitter_ms;       /* random share of segment.jitter.ms, subtracted from segment.ms */
    int32_t unindexed_bytes; /* bytes appended since the last index entry */
    bool exists;             /* the .log file has been created */
    bool dirty;              /* written since the last sync began */
    bool name_dirty;         /* the new file's directory entry needs a sync */
    bool sealed;             /* the segment was rolled and accepts no more batches */
    bool flushed;            /* the segment is rolled and synced; its indexes are only on disk */
    /* True if the file has not been used since the last periodic check for idle files. The next
     * check closes it. */
    bool idle;
    bool lacks_timestamps;    /* max_timestamp was computed without some damaged batches */
    bool has_unlisted_damage; /* Some of those batches did not fit the list of damaged ranges. */
    enum log_access access;   /* that of the claim on the segment; only the arbiter sets it */
    enum snapshot_state snapshot;
    struct producer_table *producers; /* the content of a pending snapshot, or NULL */
    struct segment_index index;
    struct segment_checkpoint_progress checkpoints;
    /* A commit has synced the file up to this offset. Unlike log_recoverable_end(), it can pass
     * entries of the journal. */
    int64_t synced_end_offset;
    struct env_file *file; /* NULL while the file is closed */
    struct list lru;       /* links the segment into the file cache's LRU list of evictable files */
    struct log_dir *dir;   /* the log directory whose open file cache holds `file` */
    struct read_cursor *read_cursors; /* an array (read.c), or NULL; freed when `file` is closed */
    struct checked_spans *checked;    /* may be NULL; cleared when `file` is closed */
    /* Links the segment into file_cache.pinned while a fetch response may be sending its file. */
    struct list pin_node;
    struct log *log; /* the segment's log; set only while its file is pinned for a fetch */
};

struct segment *segment_new(int64_t base_offset, int64_t created_ms);
/* Creates a segment for an existing file and takes ownership of the summary's index. */
struct segment *segment_from_summary(struct segment_summary *summary, int64_t now_ms);
/* The result borrows the segment's index. */
struct segment_summary segment_summarize(const struct segment *segment);
/* Returns the timestamp that retention uses: the largest record timestamp, or the modification time
 * if there is none (Kafka's LogSegment.largestTimestamp). While damage hides timestamps, it is the
 * later of the two. */
int64_t segment_largest_timestamp(const struct segment *segment);
void segment_append(struct segment *segment, const struct batch *batch,
                    int32_t index_interval_bytes);
/* Adds the final time index entry when the segment is rolled or closed. */
void segment_finish_time_index(struct segment *segment);
/* Frees the content of a pending snapshot. */
void snapshot_end(struct segment *segment, enum snapshot_state state);

/* Returns true for a batch that only occupies offsets. Consumers do not receive it. */
static inline bool batch_is_placeholder(const struct batch *batch)
{
    return batch->records_count == 0 && batch->producer_id < 0;
}

/* Returns true if consumers may receive less than the batch, now or later (consumer_view.h). */
static inline bool batch_may_be_hidden(const struct batch *batch)
{
    return batch_is_placeholder(batch) || (batch->attributes & BATCH_DELETE_HORIZON) != 0;
}
