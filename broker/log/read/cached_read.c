/* The part of a read that needs no disk job: locating batches in the log's position cache, and
 * either copying them from the broker's batch cache or confirming that their pages have stayed in
 * memory since the append. Bytes that may have come from the disk are left to a job to check. */
#include "broker/env/offload.h"
#include "broker/log/state/batch_cache.h"
#include "broker/log/log_internal.h"

/* After each small read of recent batches, a log adds this many bytes to the batch cache. A log
 * without such readers therefore soon stops copying its batches. */
enum { CACHE_CREDIT_BYTES = 4 * BATCH_CACHE_READ_MAX_BYTES };
/* While network threads call sendfile, a larger read costs the event loop less as a file range. */
enum { BUSY_COPY_MAX_BYTES = 8 << 10 };
/* The thread that sends a file range tests again whether its pages have stayed in memory. A busy
 * event loop leaves the only test to that thread if the batches are this recent. Damage that the
 * sender finds closes the connection, and a later retry gets the error from a read job. */
enum { SENDER_TESTS_ALONE_MS = 200 };

void log_dir_set_batch_cache(struct log_dir *dir, struct batch_cache *cache)
{
    dir->batch_cache = cache;
}

/* Returns NULL unless the batch cache holds all of the entries [first, end). */
static struct buf *copy_from_batch_cache(struct log *log, size_t first, size_t end, size_t size)
{
    struct batch_cache *cache = log->dir->batch_cache;
    int64_t oldest = INT64_MAX;
    log->cache_credit_bytes = CACHE_CREDIT_BYTES;
    for (size_t slot = first; slot < end; slot++) {
        const struct batch_position *batch = position_cache_at(&log->positions, slot);
        ASSERT(batch != NULL);
        oldest = batch->cache_address < oldest ? batch->cache_address : oldest;
    }
    if (!batch_cache_lookup(cache, oldest)) {
        return NULL;
    }
    struct buf *bytes = buf_new(size);
    for (size_t slot = first; slot < end; slot++) {
        const struct batch_position *batch = position_cache_at(&log->positions, slot);
        ASSERT(batch != NULL);
        batch_cache_copy(cache, batch->cache_address, batch->size, bytes->data + bytes->size);
        bytes->size += batch->size;
    }
    return bytes;
}

/* Copies the entries [first, end) to read->bytes, or confirms that they can be sent from `file`,
 * which may be NULL. Returns false if neither is possible. */
static bool choose_source(struct log *log, struct log_read *read, const struct env_file *file,
                          size_t first, size_t end, size_t size)
{
    const struct batch_position *start = position_cache_at(&log->positions, first);
    ASSERT(start != NULL);
    bool prefers_file = file != NULL && size > BUSY_COPY_MAX_BYTES && env_is_offloading(log->env);
    if (prefers_file && env_now_ms(log->env) - start->appended_ms < SENDER_TESTS_ALONE_MS) {
        read->untested_since_ms = start->appended_ms;
        return true;
    }
    if (prefers_file &&
        env_file_stayed_cached(log->env, file, start->position, size, start->appended_ms)) {
        return true;
    }
    if (size <= read->copy_max_bytes && log->dir->batch_cache != NULL) {
        read->bytes = copy_from_batch_cache(log, first, end, size);
    }
    return read->bytes != NULL ||
           (file != NULL && !prefers_file &&
            env_file_stayed_cached(log->env, file, start->position, size, start->appended_ms));
}

bool log_read_cached(struct log *log, struct log_read *read, const struct segment *segment,
                     bool may_send_file, int64_t *limit_offset)
{
    size_t first = 0;
    const struct batch_position *start = position_cache_find(&log->positions, read->offset, &first);
    if (start == NULL || start->segment_base != segment->base_offset) {
        return false;
    }
    uint64_t size = 0;
    int64_t next_offset = read->offset;
    size_t end = first;
    for (const struct batch_position *entry = start; entry != NULL;
         entry = position_cache_at(&log->positions, ++end)) {
        bool fits = size + entry->size <= read->max_bytes ||
                    (entry == start && !entry->merged && read->min_one_batch);
        if (entry->segment_base != start->segment_base || entry->last_offset >= *limit_offset ||
            !fits) {
            break;
        }
        size += entry->size;
        next_offset = entry->last_offset + 1;
    }
    if (start->merged && (size == 0 || read->offset > start->base_offset)) {
        *limit_offset = size > 0 ? next_offset : *limit_offset;
        return false;
    }
    if (size > 0 && !read->size_only &&
        !choose_source(log, read, may_send_file ? segment->file : NULL, first, end, size)) {
        return false;
    }
    read->at = start->position;
    read->size = (uint32_t)size;
    read->next_offset = next_offset;
    return true;
}

/* Returns the position of `offset`, which is in the entry or just after it. */
static int64_t estimate_position(const struct batch_position *entry, int64_t offset)
{
    double share = (double)(offset - entry->base_offset) /
                   (double)(entry->last_offset + 1 - entry->base_offset);
    return entry->position + (int64_t)(MAX(share, 0.0) * entry->size);
}

int64_t log_estimate_bytes(const struct log *log, int64_t offset, int64_t end_offset)
{
    size_t slot = 0;
    ASSERT(offset < end_offset);
    const struct batch_position *first = position_cache_find(&log->positions, offset, &slot);
    const struct batch_position *last = position_cache_find(&log->positions, end_offset - 1, &slot);
    if (first == NULL || last == NULL || first->segment_base != last->segment_base) {
        return -1;
    }
    int64_t start = first->merged ? estimate_position(first, offset) : first->position;
    int64_t end = estimate_position(last, last->merged ? end_offset : last->last_offset + 1);
    return MAX(end - start, 1);
}
