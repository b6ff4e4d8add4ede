/* A segment's gap index says which of its offsets belong to batches. It thereby determines every
 * base offset, which the batch CRC omits, and where the next segment must begin. Without it, the
 * gaps that compaction leaves would hide a wrong base offset, a cut file and a missing segment.
 *
 * The index may be silent about any offset, because it is missing, cut or damaged, but it is never
 * wrong. A gap is therefore synced to the index before the batch that follows it is written. The
 * name ends in .deleted, so that any other broker removes the file before it changes the segment
 * (Kafka's LogLoader.removeTempFilesAndCollectSwapFiles).
 *
 * Worker threads only. `log_path` is the partition directory. */
#pragma once

#include "common/base/prelude.h"

#define GAP_INDEX_SUFFIX ".gaps.deleted"
/* These are renamed to the index: the first with N.log.swap, and the second when it is complete. */
#define GAP_INDEX_CLEANED_SUFFIX ".gaps-cleaned.deleted"
#define GAP_INDEX_STAGED_SUFFIX  ".gaps-new.deleted"

/* Batches fill the offsets [start, gap_start), and none has an offset in [gap_start, end). */
struct gap_entry {
    int64_t start;
    int64_t gap_start;
    int64_t end;
};

/* Set the first three fields and zero the rest. No file stays open between calls. */
struct gap_reader {
    struct env_fs *fs;
    const char *log_path; /* borrowed; NULL acts like a missing index */
    int64_t base_offset;
    bool is_missing; /* Out: the file cannot be opened. */
    /* The remaining fields are private. The entries are all that is known of offsets [from, to). */
    struct gap_entry *entries;
    size_t count;
    size_t cursor;
    int64_t from;
    int64_t to;
};

/* Returns the first offset at or above `offset` that is not in a gap, or -1 if the index does not
 * say. After the segment's last batch, that is the offset at which the log continues. */
int64_t gap_reader_skip(struct gap_reader *reader, int64_t offset);
void gap_reader_free(struct gap_reader *reader);
/* A single gap_reader_skip. */
int64_t gap_index_skip(struct env_fs *fs, const char *log_path, int64_t base_offset,
                       int64_t offset);

/* Writes an index in offset order. It keeps the first error for gap_writer_finish, and may be used
 * by several jobs in turn. All fields are private. */
struct gap_writer {
    struct env_file *file;
    int64_t base_offset;
    int64_t position;
    int64_t start; /* Batches fill the offsets [start, next), which have no entry yet. */
    int64_t next;
    struct bytes pending;
    enum err error;
    struct err_text text;
};

/* Begins an empty file with the given suffix. */
void gap_writer_create(struct gap_writer *writer, struct env_fs *fs, const char *log_path,
                       int64_t base_offset, const char *suffix);
/* Continues the index at `offset`, the end of the segment's batches, and creates it if necessary.
 */
void gap_writer_resume(struct gap_writer *writer, struct env_fs *fs, const char *log_path,
                       int64_t base_offset, int64_t offset);
/* Adds a gap up to `first_offset`, and then batches up to `next_offset`. Either may be empty. */
void gap_writer_add(struct gap_writer *writer, struct env_fs *fs, int64_t first_offset,
                    int64_t next_offset);
/* Leaves the index silent about the offsets up to `next_offset`. */
void gap_writer_omit(struct gap_writer *writer, struct env_fs *fs, int64_t next_offset);
/* Records that no further gap follows, syncs the file if `sync` is set, and frees the writer. */
enum err gap_writer_finish(struct gap_writer *writer, struct env_fs *fs, bool sync,
                           struct err_text *text);
void gap_writer_free(struct gap_writer *writer); /* A zeroed or finished writer may be freed. */

/* Syncs the index, if the segment has one. */
enum err gap_index_sync(struct env_fs *fs, const char *log_path, int64_t base_offset,
                        struct err_text *text);
/* Durably renames the file with `suffix` to the index. Errors include ERR_NOT_FOUND. */
enum err gap_index_install(struct env_fs *fs, const char *log_path, int64_t base_offset,
                           const char *suffix, struct err_text *text);
/* Durably forgets the gaps from `end_offset` on, if the segment has an index. On a full disk it may
 * remove the index. */
enum err gap_index_truncate(struct env_fs *fs, const char *log_path, int64_t base_offset,
                            int64_t end_offset, struct err_text *text);
/* Durably records that the offsets [first_offset, next_offset) hold exactly `batches`, if the
 * segment has an index or `creates` is set. If appends may be running, an index that says otherwise
 * is removed. */
enum err gap_index_patch(struct env_fs *fs, const char *log_path, int64_t base_offset,
                         int64_t first_offset, int64_t next_offset, const struct bytes *batches,
                         bool has_appends, bool creates, struct err_text *text);
