/* Reads, writes and removes the files of a segment. Functions that take a struct env_fs block, and
 * may only be called on a worker thread. */
#ifndef BROKER_LOG_FORMAT_SEGMENT_FILE_H
#define BROKER_LOG_FORMAT_SEGMENT_FILE_H

#include "broker/log/format/format.h"

/* On a worker. Reads ahead in chunks, so that walking small batches costs few reads and walking
 * large ones skips their bodies. */
struct scan {
    struct env_fs *fs;
    struct env_file *file;
    int64_t at;            /* of the next batch */
    int64_t size;          /* of the file */
    bool exact_timestamps; /* derive an unset maximum timestamp from the records */
    uint8_t *chunk;
    size_t chunk_capacity;
    int64_t chunk_at;
    size_t chunk_size;
};

struct scanned {
    struct batch batch; /* header fields */
    int64_t position;
    const uint8_t
        *bytes; /* the whole batch when asked for, else the header only; until the next call */
};

void scan_init(struct scan *s, struct env_fs *fs, struct env_file *file, int64_t at, int64_t size);
void scan_free(struct scan *s);
/* ERR_NOT_FOUND at the end; ERR_CORRUPT when no whole sane batch begins at s->at (text says why).
 * With `whole` the CRC is checked too. After success s->at is behind the batch. */
enum err scan_next(struct scan *s, bool whole, struct scanned *out, struct err_text *text);

/* What a job found out about a segment's file. */
struct segment_facts {
    int64_t base_offset;
    int64_t end_offset;
    int64_t size;
    int64_t max_timestamp;
    int64_t max_timestamp_offset;
    int64_t first_timestamp;
    int64_t modified_ms; /* of the file, where that matters; 0 elsewhere */
    int32_t unindexed_bytes;
    bool settled; /* `index` is empty, its files are there */
    struct segment_index index;
};

struct segment_facts segment_facts_empty(int64_t base_offset);
/* Accounts for a batch at the segment's end, in index and times. */
void segment_facts_place(struct segment_facts *facts, const struct batch *batch,
                         int32_t index_interval_bytes);
/* Walks a file of `size` bytes from the start by headers (or whole with CRC) up to `end_offset`,
 * filling facts anew. Stops before the first batch that reaches end_offset or beyond; facts->size
 * says where. `each` may be NULL. Returns ERR_CORRUPT with facts up to the bad place. */
enum err segment_walk(struct env_fs *fs, struct env_file *file, int64_t size, int64_t end_offset,
                      bool check_crc, int32_t index_interval_bytes, struct segment_facts *facts,
                      void (*each)(void *ctx, const struct batch *batch), void *ctx,
                      struct err_text *text);
/* On a worker: index_floor from the .index file. */
int64_t index_file_floor(struct env_fs *fs, const char *log_path, int64_t base_offset,
                         int64_t offset, int64_t file_size);
/* Writes, and syncs if asked to, .index and .timeindex; the caller syncs the directory. */
enum err segment_write_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                               const struct segment_index *index, bool sync, struct err_text *text);
/* Those of a segment that is about to hold other batches, or of which nothing is known: they are
 * made anew when it is closed. The caller syncs the directory. */
enum err segment_remove_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                                struct err_text *text);
/* Removes one of a segment's files. A missing file is not an error. */
enum err segment_remove_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                             const char *suffix, struct err_text *text);
/* Opens one of a segment's files with ENV_OPEN_* flags. The caller owns the reference. */
enum err segment_open_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                           const char *suffix, int flags, struct env_file **file,
                           struct err_text *text);

/* Creates or overwrites PATH and syncs its content; the caller syncs the directory. */
enum err file_write(struct env_fs *fs, const char *path, const void *data, size_t size,
                    struct err_text *text);
/* The same, synced or not. */
enum err file_put(struct env_fs *fs, const char *path, const void *data, size_t size, bool sync,
                  struct err_text *text);
/* Syncs a .log file. A sync that finds no room has lost what was written: ERR_IO, never
 * ERR_NO_SPACE, which stands for "not done, to be tried again". */
enum err segment_sync(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* The whole file system, by the same rule. `file` is the directory's lock: it was opened before
 * anything was written. */
enum err sync_all(struct env_fs *fs, struct env_file *file, struct err_text *text);
/* As env_fs_unlink, but a file that is not there is no error. */
enum err file_remove(struct env_fs *fs, const char *path, struct err_text *text);

/* Every file kind of a segment, .log last: what is listed has all or was being deleted. */
extern const char *const segment_suffixes[];

#endif
