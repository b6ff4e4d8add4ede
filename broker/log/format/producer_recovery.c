/* Rebuilds producer state from a snapshot and the batch headers after it. Worker threads only. */
#include "broker/log/format/segment_file.h"
#include "common/base/assert.h"

struct replay {
    struct producers *producers;
    int64_t from;
};

/* Applies one batch to the producer state. Only transaction markers need more than the header. */
static enum err replay_batch(struct replay *replay, struct batch_scanner *scan,
                             struct scanned_batch *found, struct err_text *text)
{
    enum err e = ERR_NONE;
    bool marker = (found->batch.attributes & BATCH_CONTROL) != 0;
    ASSERT(replay->from >= 0);
    if (found->batch.producer_id < 0 || batch_last_offset(&found->batch) < replay->from) {
        return ERR_NONE;
    }
    if (marker) {
        scan->at = found->position;
        e = batch_scanner_next(scan, true, found, text);
    }
    if (e == ERR_NONE) {
        struct producer_append append =
            producer_append_of(&found->batch, marker ? found->bytes : NULL);
        producers_update(replay->producers, &append);
    }
    return e;
}

/* Replays the batches of one segment up to `end_offset`. */
static enum err replay_segment(struct replay *replay, struct env_fs *fs, const char *path,
                               int64_t base, int64_t end_offset, struct err_text *text)
{
    char *file_path = segment_path(path, base, ".log");
    struct env_file *file = NULL;
    int64_t size = 0;
    enum err e = env_fs_open(fs, file_path, ENV_OPEN_READ, &file, text);
    if (e == ERR_NONE) {
        e = env_fs_size(fs, file, &size, text);
    }
    struct batch_scanner scan;
    struct scanned_batch found;
    batch_scanner_init(&scan, fs, file, index_file_floor(fs, path, base, replay->from, size), size);
    while (e == ERR_NONE && (e = batch_scanner_next(&scan, false, &found, text)) == ERR_NONE) {
        if (found.batch.base_offset >= end_offset) {
            break;
        }
        e = replay_batch(replay, &scan, &found, text);
    }
    batch_scanner_free(&scan);
    env_file_unref(file);
    if (e == ERR_CORRUPT) {
        err_wrap(text, "%s", file_path);
    }
    mem_free(file_path);
    return e == ERR_NOT_FOUND ? ERR_NONE : e;
}

enum err producers_read_snapshot(struct producers *p, struct env_fs *fs, const char *path,
                                 int64_t offset, struct err_text *text)
{
    struct bytes content = {0};
    char *file_path = segment_path(path, offset, ".snapshot");
    enum err e = env_fs_read_file(fs, file_path, SNAPSHOT_LIMIT_BYTES, &content, text);
    if (e == ERR_NONE) {
        e = producers_restore(p, content.data, content.size, text);
    }
    bytes_free(&content);
    mem_free(file_path);
    return e;
}

enum err producers_rebuild(struct producers *p, struct env_fs *fs, const char *path,
                           int64_t snapshot, const int64_t *bases, size_t base_count, bool txns,
                           int64_t start_offset, int64_t end_offset, struct err_text *text)
{
    ASSERT((snapshot >= 0 || p->by_id == NULL) && start_offset <= end_offset);
    struct replay replay = {.producers = p, .from = snapshot >= 0 ? snapshot : start_offset};
    enum err e = ERR_NONE;
    for (size_t i = 0; txns && e == ERR_NONE && i < base_count && replay.from > start_offset; i++) {
        /* An interrupted compaction leaves entries for later segments in the first index of its
         * group. They are ignored, because those segments may have been truncated since. */
        int64_t below =
            i + 1 < base_count && bases[i + 1] < replay.from ? bases[i + 1] : replay.from;
        e = txns_read(fs, path, bases[i], below, &p->aborted, text);
        if (e == ERR_CORRUPT || e == ERR_TOO_LARGE) {
            /* The .txnindex is unusable, so replay the whole log to find the aborted
             * transactions. */
            producers_free(p);
            replay.from = start_offset;
            e = ERR_NONE;
        }
    }
    for (size_t i = 0; e == ERR_NONE && i < base_count; i++) {
        bool below = i + 1 < base_count && bases[i + 1] <= replay.from;
        if (!below && bases[i] < end_offset && replay.from < end_offset) {
            e = replay_segment(&replay, fs, path, bases[i], end_offset, text);
        }
    }
    return e;
}
