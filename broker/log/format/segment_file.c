/* Blocking operations on segment files. */
#include "broker/log/format/segment_file.h"

#include <stdio.h>

#include "common/base/assert.h"

const char *const segment_suffixes[] = {".index",    ".timeindex", ".txnindex", ".txnsum",
                                        ".snapshot", ".log",       NULL};

struct segment_summary segment_summary_empty(int64_t base_offset)
{
    return (struct segment_summary){.base_offset = base_offset,
                                    .end_offset = base_offset,
                                    .max_timestamp = -1,
                                    .max_timestamp_offset = base_offset,
                                    .first_timestamp = -1};
}

void segment_summary_append(struct segment_summary *f, const struct batch *batch,
                            int32_t index_interval_bytes)
{
    int64_t last_offset = batch_last_offset(batch);
    ASSERT(batch->base_offset >= f->base_offset && last_offset >= f->end_offset);
    if (batch->max_timestamp > f->max_timestamp) {
        f->max_timestamp = batch->max_timestamp;
        f->max_timestamp_offset = last_offset;
    }
    if (f->size == 0) {
        f->first_timestamp = batch->max_timestamp;
    }
    if (f->unindexed_bytes > index_interval_bytes) {
        index_add_offset(&f->index, f->base_offset, last_offset, (int32_t)f->size);
        index_add_time(&f->index, f->base_offset, f->max_timestamp, f->max_timestamp_offset);
        f->unindexed_bytes = 0;
    }
    f->unindexed_bytes += (int32_t)batch->size;
    f->size += (int64_t)batch->size;
    f->end_offset = last_offset + 1;
}

/* Detects a corrupt base offset, which the batch CRC does not cover. Returns false if the next
 * batch overlaps the current one, which ends at `last_offset`. Without this check, a base offset
 * that is too high would look like a compaction gap. */
static bool next_batch_follows(struct batch_scanner *scan, int64_t last_offset)
{
    struct scanned_batch next;
    struct err_text ignored;
    int64_t at = scan->at;
    bool past = batch_scanner_next(scan, false, &next, &ignored) != ERR_NONE ||
                next.batch.base_offset > last_offset;
    scan->at = at;
    return past;
}

enum err segment_scan(struct env_fs *fs, struct env_file *file, int64_t size, int64_t end_offset,
                      bool check_crc, int32_t index_interval_bytes, struct segment_summary *summary,
                      void (*each)(void *ctx, const struct batch *batch), void *ctx,
                      struct err_text *text)
{
    int64_t base_offset = summary->base_offset;
    index_free(&summary->index);
    *summary = segment_summary_empty(base_offset);
    struct batch_scanner scan;
    struct scanned_batch found;
    batch_scanner_init(&scan, fs, file, 0, size);
    scan.exact_timestamps = true;
    enum err e = ERR_NONE;
    while ((e = batch_scanner_next(&scan, check_crc, &found, text)) == ERR_NONE) {
        int64_t last_offset = batch_last_offset(&found.batch);
        bool gap = found.batch.base_offset > summary->end_offset;
        if (found.batch.base_offset < summary->end_offset ||
            last_offset - base_offset > INT32_MAX ||
            (gap && !next_batch_follows(&scan, last_offset))) {
            err_set(text,
                    "base offset %lld at position %lld is out of order; the previous batch ends at "
                    "%lld",
                    (long long)found.batch.base_offset, (long long)found.position,
                    (long long)summary->end_offset);
            e = ERR_CORRUPT;
            break;
        }
        if (last_offset >= end_offset) {
            e = ERR_NOT_FOUND;
            break;
        }
        segment_summary_append(summary, &found.batch, index_interval_bytes);
        if (each != NULL) {
            each(ctx, &found.batch);
        }
    }
    summary->found_legacy = scan.found_legacy;
    batch_scanner_free(&scan);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err file_put(struct env_fs *fs, const char *path, const void *data, size_t size, bool sync,
                  struct err_text *text)
{
    struct env_file *file = NULL;
    struct env_iov iov = {.data = data, .size = size};
    enum err e =
        env_fs_open(fs, path, ENV_OPEN_WRITE | ENV_OPEN_CREATE | ENV_OPEN_TRUNCATE, &file, text);
    if (e == ERR_NONE && size > 0) {
        e = env_fs_write(fs, file, &iov, 1, 0, text);
    }
    /* The disk is full. Empty the partly written file, so that the metadata log can use its
     * blocks. */
    if (e == ERR_NO_SPACE && file != NULL) {
        (void)env_fs_truncate(fs, file, 0, NULL);
    }
    if (e == ERR_NONE && sync) {
        e = env_fs_sync_data(fs, file, text);
    }
    env_file_unref(file);
    return e;
}

enum err segment_sync(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    enum err e = env_fs_sync_data(fs, file, text);
    return e == ERR_NO_SPACE ? ERR_IO : e;
}

enum err sync_all(struct env_fs *fs, struct env_file *file, struct err_text *text)
{
    enum err e = env_fs_sync_all(fs, file, text);
    return e == ERR_NO_SPACE ? ERR_IO : e;
}

enum err file_remove(struct env_fs *fs, const char *path, struct err_text *text)
{
    enum err e = env_fs_unlink(fs, path, text);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err segment_remove_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                                struct err_text *text)
{
    enum err e = segment_remove_file(fs, dir_path, base_offset, ".index", text);
    return e == ERR_NONE ? segment_remove_file(fs, dir_path, base_offset, ".timeindex", text) : e;
}

enum err segment_write_indexes(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                               const struct segment_index *index, bool sync, struct err_text *text)
{
    struct bytes offsets = {0};
    struct bytes times = {0};
    index_encode(index, &offsets, &times);
    char *offset_path = segment_path(dir_path, base_offset, ".index");
    char *time_path = segment_path(dir_path, base_offset, ".timeindex");
    enum err e = file_put(fs, offset_path, offsets.data, offsets.size, sync, text);
    if (e == ERR_NONE) {
        e = file_put(fs, time_path, times.data, times.size, sync, text);
    }
    mem_free(offset_path);
    mem_free(time_path);
    bytes_free(&offsets);
    bytes_free(&times);
    return e;
}

enum err segment_remove_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                             const char *suffix, struct err_text *text)
{
    char *path = segment_path(dir_path, base_offset, suffix);
    enum err e = file_remove(fs, path, text);
    mem_free(path);
    return e;
}

enum err segment_open_file(struct env_fs *fs, const char *dir_path, int64_t base_offset,
                           const char *suffix, int flags, struct env_file **file,
                           struct err_text *text)
{
    char *path = segment_path(dir_path, base_offset, suffix);
    enum err e = env_fs_open(fs, path, flags, file, text);
    mem_free(path);
    return e;
}

enum err file_remove_in(struct env_fs *fs, const char *dir_path, const char *name,
                        struct err_text *text)
{
    char *path = path_join(dir_path, name);
    enum err e = file_remove(fs, path, text);
    mem_free(path);
    return e;
}

enum err file_replace_in(struct env_fs *fs, const char *dir_path, const char *name,
                         const struct bytes *content, struct err_text *text)
{
    char *path = path_join(dir_path, name);
    enum err e = env_fs_replace(fs, path, content->data, content->size, text);
    mem_free(path);
    return e;
}

void rebuilt_files_add(struct rebuilt_files *files, const char *name, const char *damage)
{
    if (files->count++ == 0) {
        err_set(&files->first, "%s %s", name, damage);
    }
}

void rebuilt_files_add_segment(struct rebuilt_files *files, int64_t base_offset, const char *suffix,
                               const char *damage)
{
    char name[64];
    snprintf(name, sizeof name, "%020lld%s", (long long)base_offset, suffix);
    rebuilt_files_add(files, name, damage);
}
