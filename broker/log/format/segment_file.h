/* Reads, writes and removes the files of a segment. Functions that take a struct env_fs block, and
 * may only be called on a worker thread. */
#pragma once

#include "broker/log/format/format.h"
#include "broker/log/format/segment_checker.h"

/* The offsets, timestamps and indexes of a segment, as computed by a disk job. */
struct segment_summary {
    int64_t base_offset;
    int64_t end_offset;
    int64_t size;
    int64_t max_timestamp;
    int64_t max_timestamp_offset;
    int64_t first_timestamp;
    int64_t modified_ms;        /* the file's modification time, or 0 if it was not read */
    int64_t checkpointed_bytes; /* the part of `size` that a segment checkpoint covers */
    int32_t unindexed_bytes;
    bool flushed; /* the indexes are on disk, and `index` is empty */
    struct segment_index index;
};

struct segment_summary segment_summary_empty(int64_t base_offset);
/* Updates the size, timestamps and indexes for a batch appended to the segment. */
void segment_summary_append(struct segment_summary *summary, const struct batch *batch,
                            int32_t index_interval_bytes);

struct segment_scan_options {
    struct segment_context context;
    int32_t index_interval_bytes;
    /* If this is set, the scan begins after the segment checkpoint, and takes over its index. */
    struct segment_checkpoint *checkpoint;
    bool stops; /* The scan ends before the first batch that reaches stop_offset. */
    int64_t stop_offset;
    void (*on_batch)(void *ctx, const struct scanned_batch *found); /* may be NULL */
    /* Returns true if the scan continues after checker->damage, whose next_offset it may lower. If
     * this is NULL, the scan ends at any damage. */
    bool (*on_damage)(void *ctx, struct segment_checker *checker, const struct err_text *cause);
    void *ctx;
};

/* Rebuilds `summary` from the first `size` bytes of a segment file, with the segment checker. On
 * ERR_CORRUPT or ERR_UNSUPPORTED, the summary describes the bytes before the invalid batch. */
enum err segment_scan(struct env_fs *fs, struct env_file *file, int64_t size,
                      const struct segment_scan_options *options, struct segment_summary *summary,
                      struct err_text *text);
/* Replaces the gap index durably with one from the segment's intact batches. context->end_offset is
 * the offset at which the log continues. Nothing may be changing the segment. */
enum err segment_rebuild_gap_index(struct env_fs *fs, const struct segment_context *context,
                                   int64_t size, struct err_text *text);
/* Writes .index and .timeindex, and syncs them if `sync` is set. The caller syncs the directory. */
enum err segment_write_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                               const struct segment_index *index, bool sync, struct err_text *text);
/* Removes .index and .timeindex, which are written again when the segment is rolled or closed. The
 * caller syncs the directory. */
enum err segment_remove_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                                struct err_text *text);
/* Removes one of a segment's files. A missing file is not an error. */
enum err segment_remove_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                             const char *suffix, struct err_text *text);
/* Opens one of a segment's files with ENV_OPEN_* flags. The caller owns the reference. */
enum err segment_open_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                           const char *suffix, int flags, struct env_file **file,
                           struct err_text *text);

struct offset_list {
    int64_t *items; /* ascending and distinct */
    size_t count;
    size_t capacity;
};

/* Fills an empty list with the offsets in the names of the files whose enum segment_content is in
 * the mask. The caller frees the items. */
enum err segment_list_offsets(struct env_fs *fs, const char *dir_path, int contents,
                              struct offset_list *out, struct err_text *text);

/* Creates or overwrites a file, and syncs its content if `sync` is set. The caller syncs the
 * directory. */
enum err file_put(struct env_fs *fs, const char *path, const void *data, size_t size, bool sync,
                  struct err_text *text);
/* Syncs a .log file. ENOSPC is reported as ERR_IO, because a failed sync may have lost data and
 * callers treat ERR_NO_SPACE as retriable. */
enum err segment_sync(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* Syncs the whole file system, and reports ENOSPC as ERR_IO. `file` must be the directory's lock
 * file: syncfs reports only the errors that occurred after its descriptor was opened. */
enum err sync_all(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* Replaces a file in a directory atomically and durably. */
enum err file_replace_in(struct env_fs *fs, const char *dir_path, const char *name,
                         const struct bytes *content, struct err_text *text);
/* Removes a file from a directory. A missing file is not an error. */
enum err file_remove_in(struct env_fs *fs, const char *dir_path, const char *name,
                        struct err_text *text);
/* Removes a file. A missing file is not an error. */
enum err file_remove(struct env_fs *fs, const char *path, struct err_text *text);

/* What one of a segment's files holds. The values can be combined as a bit mask. */
enum segment_content {
    SEGMENT_RECORDS = 1,
    SEGMENT_INDEXES = 2,  /* anything that depends on the positions of the batches */
    SEGMENT_TXNS = 4,     /* the aborted transactions */
    SEGMENT_SNAPSHOT = 8, /* the producer state before the segment */
    SEGMENT_GAPS = 16,    /* the offsets that have no batch */
    SEGMENT_CHECKPOINTS = 32,
};

struct segment_file_kind {
    const char *suffix;
    enum segment_content content;
};

/* A segment with a file of this suffix had lasting damage, and is checked when the log opens. */
#define DAMAGE_FILE_SUFFIX ".damaged"

/* See segment_checkpoint.h. Other brokers remove the file when they load the log. Kafka would keep
 * a name that ends in ".checkpoint.deleted" (LogLoader.removeTempFilesAndCollectSwapFiles). */
#define SEGMENT_CHECKPOINT_SUFFIX ".recovery.deleted"

/* Every file that is named after a segment's base offset. Deletion follows this order, so that an
 * interruption leaves no orphans. A move copies them in the reverse order. */
extern const struct segment_file_kind segment_file_kinds[];
extern const size_t segment_file_kind_count;

/* Removes a segment's files, except for those whose content is in the mask `kept`. Missing files
 * are not an error. The caller syncs the directory. */
enum err segment_remove_files(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                              int kept, struct err_text *text);
