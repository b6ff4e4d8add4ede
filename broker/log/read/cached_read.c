/* The part of a read that needs no disk job: locating batches in the log's position cache or the
 * segment's checked spans, and either copying them from the broker's batch cache or confirming that
 * their pages have stayed in memory since they were appended or checked. Bytes that may have come
 * from the disk since then are left to a job to check.
 *
 * Linux keeps no history of a page, so a cached range is trusted under either of two rules:
 * - It was appended within the last 2 seconds, and the broker has loaded no page of the file
 *   since.
 * - It has a watch (broker/os/open_watch.c): no process has opened the file, and none of the
 *   broker's own reads near the range has reached the disk. A node has at most 4,096 watches.
 *   They need /proc, a file that the broker's user owns, and room under
 *   fs.inotify.max_user_watches.
 *
 * The same test runs again before each MiB is sent. Damage that appears only then closes the
 * connection, and the client repeats its fetch.
 *
 * Known limits:
 * - Damage is served unchecked if another process reloads an evicted page within 2 seconds of
 *   its validation, or if the page is evicted in the last 10 ms before it is sent. Consumers and
 *   followers still check the CRC.
 * - While a segment has a watch, a bit that flips in the page cache itself is not noticed. Nor
 *   is an access that needs no open(): a scanner that gets its handles from fanotify, or
 *   truncate(2) calls that shorten the file and then lengthen it again.
 * - A file range from log_read() may contain different bytes if the log is truncated before the
 *   range is sent. */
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

/* TLS copies a file range on the thread of the connection. Unless that is a network thread, old
 * batches are left to a job, whose checked copy spares the event loop a fifth of its work. */
static bool prefers_job(const struct log *log, const struct log_read *read, bool was_appended,
                        int64_t checked_ms)
{
    bool is_recent = was_appended && env_now_ms(log->env) - checked_ms < ENV_CACHE_TRUST_MS;
    return read->keep_checked && !is_recent && !env_is_offloading(log->env);
}

/* Copies the entries [first, end) to read->bytes, or confirms that they can be sent from `file`,
 * which may be NULL. Returns false if neither is possible. */
static bool choose_source(struct log *log, struct log_read *read, const struct env_file *file,
                          size_t first, size_t end, size_t size)
{
    const struct batch_position *start = position_cache_at(&log->positions, first);
    ASSERT(start != NULL);
    file = prefers_job(log, read, true, start->appended_ms) ? NULL : file;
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

static bool read_recent_batches(struct log *log, struct log_read *read,
                                const struct segment *segment, const struct env_file *file,
                                int64_t limit_offset)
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
        bool fits =
            size + entry->size <= read->max_bytes || (entry == start && read->min_one_batch);
        if (entry->segment_base != start->segment_base || entry->last_offset >= limit_offset ||
            !fits) {
            break;
        }
        size += entry->size;
        next_offset = entry->last_offset + 1;
    }
    if (size > 0 && !read->size_only && !choose_source(log, read, file, first, end, size)) {
        return false;
    }
    read->at = start->position;
    read->size = (uint32_t)size;
    read->next_offset = next_offset;
    return true;
}

/* Merges the adjacent spans from `first` on that fit the read into *range. Returns their number. */
static size_t join_spans(const struct checked_span_list *spans, size_t first, uint32_t max_bytes,
                         int64_t limit_offset, struct checked_span *range)
{
    *range = spans->items[first];
    range->size = 0;
    size_t end = first;
    for (; end < spans->count; end++) {
        const struct checked_span *span = &spans->items[end];
        int64_t size = (int64_t)range->size + span->size;
        if (span->position != range->position + range->size || size > max_bytes ||
            span->next_offset > limit_offset) {
            break;
        }
        range->next_offset = span->next_offset;
        range->checked_ms = MIN(range->checked_ms, span->checked_ms);
        range->size = (uint32_t)size & INT32_MAX;
        range->was_appended = range->was_appended && span->was_appended;
    }
    return end - first;
}

/* Without a watch, only the batches of recent appends are trusted, and not those of recent checks:
 * a file that is being read for its old records may be one that rsync is reading too. */
static bool is_trusted(const struct log *log, const struct env_file *file,
                       const struct checked_span *range)
{
    return (range->was_appended ? env_file_stayed_cached : env_file_stayed_watched)(
        log->env, file, range->position, range->size, range->checked_ms);
}

/* Returns the file position at which the batch that holds `offset` begins, or with `is_end` ends.
 * Inside a span, that is interpolated. Returns -1 if it is unknown. */
static int64_t estimate_position(const struct log *log, const struct segment *segment,
                                 int64_t offset, bool is_end)
{
    size_t slot = 0;
    const struct batch_position *batch = position_cache_find(&log->positions, offset, &slot);
    if (batch != NULL) {
        int64_t position = (int64_t)batch->position + (is_end ? batch->size : 0);
        return batch->segment_base == segment->base_offset ? position : -1;
    }
    const struct checked_spans *spans = segment->checked;
    slot = spans != NULL ? checked_spans_find(spans, offset) : 0;
    if (spans == NULL || slot == spans->list.count || offset < spans->list.items[slot].offset) {
        return -1;
    }
    const struct checked_span *span = &spans->list.items[slot];
    double share = (double)(offset + (is_end ? 1 : 0) - span->offset) /
                   (double)(span->next_offset - span->offset);
    return span->position + (int64_t)(share * span->size);
}

/* A fetch treats a result that ends before the limit offset as full. With 700 bytes left and
 * a span that ends after 200, it would respond although its min_bytes is 1,000. A read may thus end
 * at a span only if more than its max_bytes follow `position`. */
static bool may_end_early(const struct log *log, const struct log_read *read,
                          const struct segment *segment, int64_t position, int64_t limit_offset)
{
    int64_t end = limit_offset >= MIN(segment->end_offset, log->written)
                      ? segment->written
                      : estimate_position(log, segment, limit_offset - 1, true);
    return end - position > read->max_bytes;
}

static bool read_checked_spans(struct log *log, struct log_read *read,
                               const struct segment *segment, const struct env_file *file,
                               int64_t limit_offset, int64_t *stop_offset)
{
    struct checked_spans *spans = segment->checked;
    size_t first = checked_spans_find(spans, read->offset);
    if (first == spans->list.count) {
        return false;
    }
    struct checked_span range;
    size_t count = join_spans(&spans->list, first, read->max_bytes, limit_offset, &range);
    if (!read->size_only && prefers_job(log, read, range.was_appended, range.checked_ms)) {
        return false;
    }
    bool is_in_hole = read->offset < range.offset;
    bool is_inside_span = read->offset > range.offset;
    int64_t latest_start = range.position + (is_inside_span ? spans->list.items[first].size : 0);
    bool may_stop = may_end_early(log, read, segment, latest_start, limit_offset);
    if (may_stop && (is_in_hole || count > 0)) {
        *stop_offset = is_in_hole ? range.offset : range.next_offset;
    }
    bool is_complete = range.next_offset >= MIN(limit_offset, segment->end_offset);
    if (is_in_hole || is_inside_span || count == 0 || !(may_stop || is_complete)) {
        return false;
    }
    if (!read->size_only && !is_trusted(log, file, &range)) {
        checked_spans_remove(spans, first, count); /* The job's check replaces them. */
        return false;
    }
    read->at = range.position;
    read->size = range.size;
    read->next_offset = range.next_offset;
    return true;
}

bool log_read_cached(struct log *log, struct log_read *read, const struct segment *segment,
                     bool may_send_file, int64_t limit_offset, int64_t *stop_offset)
{
    const struct env_file *file = may_send_file ? segment->file : NULL;
    if (read_recent_batches(log, read, segment, file, limit_offset)) {
        return true;
    }
    /* A job that would have to wait may be waiting for these batches to be replaced. */
    return (file != NULL || read->size_only) && segment->checked != NULL &&
           arbiter_admits(log, ACCESS_READ, segment) &&
           read_checked_spans(log, read, segment, file, limit_offset, stop_offset);
}

int64_t log_estimate_bytes(const struct log *log, int64_t offset, int64_t end_offset)
{
    ASSERT(offset < end_offset);
    size_t at = log_segment_index(log, offset);
    if (at >= log->segment_count) {
        return -1;
    }
    int64_t start = estimate_position(log, log->segments[at], offset, false);
    int64_t end = estimate_position(log, log->segments[at], end_offset - 1, true);
    return start < 0 || end < 0 ? -1 : MAX(end - start, 1);
}
