/* Chooses the segment and the stream for each call, and expires what clients no longer use. */
#include "broker/tier/reader/remote_reader.h"

#include "broker/tier/reader/reader_internal.h"

enum {
    SWEEP_INTERVAL_MS = 500,
    IDLE_MS = 10000,    /* An idle stream has no share of the cache, and downloads nothing. */
    EXPIRY_MS = 300000, /* The default of max.poll.interval.ms. */
    ERROR_EXPIRY_MS = 2000,
    CACHE_BYTES_PER_IDLE_STREAM = 4096,
    SEGMENTS_AHEAD = 4,
    SEGMENTS_AHEAD_SHARE_BYTES = 4 << 20,
    SEGMENTS_PER_CALL = 4096,
    COPY_FRACTION = 8
};

/* A partition for which a call has returned ERR_BUSY. */
struct waiting_partition {
    UT_hash_handle hh;
    struct partition_key key;
};

static void notify(struct remote_reader *reader, struct waiting_partition *waiting)
{
    HASH_DEL(reader->waiting, waiting);
    if (!reader->is_stopped) {
        reader->config.ready(reader->config.ctx, &waiting->key.topic_id, waiting->key.partition);
    }
    mem_free(waiting);
}

void reader_notify(const struct cached_segment *segment)
{
    struct waiting_partition *waiting =
        HASH_GET(segment->reader->waiting, &segment->key.partition, sizeof segment->key.partition);
    if (waiting != NULL) {
        notify(segment->reader, waiting);
    }
}

static void schedule_sweep(struct remote_reader *reader, int64_t delay_ms)
{
    int64_t due_ms = env_deadline_ms(env_now_ms(reader->env), delay_ms);
    if (!env_timer_armed(&reader->sweep_timer) || due_ms < reader->sweep_ms) {
        reader->sweep_ms = due_ms;
        env_timer_set(reader->env, &reader->sweep_timer, due_ms);
    }
}

/* A stream outlives its connection, so the number of idle ones needs a limit of its own. */
static void expire_idle_streams(struct remote_reader *reader, int64_t now_ms)
{
    int64_t excess = -(reader->limits.cache_bytes / CACHE_BYTES_PER_IDLE_STREAM);
    LIST_FOREACH(node, &reader->idle_streams) {
        excess++;
    }
    LIST_FOREACH_ENTRY(stream, &reader->idle_streams, struct stream, node) {
        if (excess-- <= 0 && now_ms - stream->asked_ms < EXPIRY_MS) {
            break;
        }
        stream_free(stream);
    }
}

/* Every waiting caller also tries again, which covers all waits that no download ends: for the
 * metadata, for a retry and for the principal's memory. */
static void sweep(struct env_timer *timer)
{
    struct remote_reader *reader = CONTAINER_OF(timer, struct remote_reader, sweep_timer);
    int64_t now_ms = env_now_ms(reader->env);
    LIST_FOREACH_ENTRY(stream, &reader->active_streams, struct stream, node) {
        if (now_ms - stream->asked_ms < IDLE_MS) {
            break;
        }
        fairness_set_active(stream, false);
    }
    expire_idle_streams(reader, now_ms);
    segment_cache_trim(reader);
    while (reader->waiting != NULL) {
        notify(reader, reader->waiting);
    }
    if (!list_empty(&reader->active_streams)) {
        env_post(reader->env, &reader->dispatch);
        schedule_sweep(reader, SWEEP_INTERVAL_MS);
    } else if (reader->segments != NULL) {
        schedule_sweep(reader, IDLE_MS);
    }
}

/* Every call ends here. */
static enum err end_call(struct remote_reader *reader, const struct remote_range *range,
                         enum err error)
{
    struct partition_key key = {range->log->topic_id, range->log->partition};
    if (error == ERR_BUSY && HASH_GET(reader->waiting, &key, sizeof key) == NULL) {
        struct waiting_partition *waiting = mem_zalloc(sizeof *waiting);
        waiting->key = key;
        HASH_ADD(hh, reader->waiting, key, sizeof key, waiting);
    }
    if (!reader->is_stopped) {
        schedule_sweep(reader, SWEEP_INTERVAL_MS);
    }
    return error;
}

static enum err check_available(const struct remote_reader *reader,
                                const struct remote_range *range, struct err_text *text)
{
    if (reader->is_stopped) {
        return ERR_FAIL(text, ERR_CANCELLED, "the broker is shutting down");
    }
    err_set(text, "the read from remote storage has not finished");
    return remote_log_is_loaded(range->log) ? ERR_NONE : ERR_BUSY;
}

static enum err report_gap(struct remote_reader *reader, const struct remote_range *range,
                           int64_t offset, struct err_text *text)
{
    const struct remote_log *log = range->log;
    if (range->waits_at_gap) {
        return ERR_BUSY;
    }
    err_set(
        text,
        "offset %lld of %s-%d is in no local segment, and __remote_log_metadata lists no remote "
        "segment for it; restore that topic, or skip the offset with DeleteRecords",
        (long long)offset, log->topic, log->partition);
    if (text != NULL && reader_may_warn(reader)) {
        logger_partition(env_logger(reader->env), LOGGER_WARN, log->topic, log->partition, "%s",
                         text->text);
    }
    return ERR_IO;
}

/* Returns the offset below which a missing segment has expired. Lost metadata must not make
 * consumers skip records without an error. */
static int64_t expired_end(const struct remote_range *range)
{
    const struct remote_log *log = range->log;
    int64_t deleted_end = range->waits_at_gap ? 0 : remote_log_deleted_end(log, range->lineage);
    int at = FIND_INDEX(i, log->segment_count, log->segments[i]->state == REMOTE_COPY_FINISHED);
    return at >= 0 ? MIN(log->segments[at]->start_offset, deleted_end) : deleted_end;
}

/* A client has at most one stream in a segment. */
static struct stream *find_stream(const struct cached_segment *segment,
                                  const struct remote_requester *requester, bool searches)
{
    const struct reader_client *client = fairness_find_client(segment->reader, requester, searches);
    return LIST_FIND(stream, &segment->streams, struct stream, segment_node,
                     stream_client(stream) == client);
}

static void forget_error(struct stream *stream)
{
    MEM_FREE_AND_NULL(stream->error_text);
    stream->error = ERR_NONE;
}

/* Returns the stream's error once, unless the client has stopped waiting meanwhile, and otherwise
 * ERR_BUSY. */
static enum err wait_for(struct stream *stream, struct err_text *text)
{
    int64_t now_ms = env_now_ms(stream->segment->reader->env);
    if (stream->error_text != NULL && now_ms < stream->retry_ms + ERROR_EXPIRY_MS) {
        err_set(text, "%s", stream->error_text);
        MEM_FREE_AND_NULL(stream->error_text);
        return stream->error;
    }
    if (stream->error != ERR_NONE && now_ms >= stream->retry_ms) {
        forget_error(stream);
    }
    stream->has_missed = true;
    fairness_set_active(stream, true);
    fairness_note_miss(stream);
    fairness_update(stream);
    return ERR_BUSY;
}

/* A marker may be in any later segment. Indexes are loaded in order, until one shows that all
 * transactions below `next_offset` have ended, or the local log begins. */
static enum err find_aborted(struct stream *stream, const struct remote_range *range,
                             int64_t valid_end, int64_t next_offset, struct err_text *text)
{
    struct cached_segment *segment = stream->segment;
    stream->awaits_aborted = true;
    for (int steps = 0;
         segment->stable_offset < next_offset && segment->aborted_end_offset < range->end_offset;
         steps++) {
        if (steps == SEGMENTS_PER_CALL) {
            schedule_sweep(segment->reader, 0);
            return ERR_BUSY;
        }
        const struct remote_segment *source =
            segment->aborted_end_offset < 0
                ? segment->metadata
                : remote_log_find(range->log, range->lineage, segment->aborted_end_offset,
                                  &valid_end);
        if (source == NULL) {
            return report_gap(segment->reader, range, segment->aborted_end_offset, text);
        }
        if (segment->aborted_source != NULL) {
            if (segment->is_loading || uuid_equal(&source->id, &segment->aborted_source->id)) {
                return wait_for(stream, text);
            }
            mem_free(segment->aborted_source); /* Another copy has replaced it. */
            segment->aborted_source = NULL;
            forget_error(stream);
        }
        if (source->txn_index_is_empty) {
            segment->aborted_end_offset = valid_end;
        } else {
            segment->aborted_source = remote_segment_clone(source);
            segment->aborted_source_end_offset = valid_end;
        }
    }
    stream->awaits_aborted = false;
    return ERR_NONE;
}

/* Selects the batches of the block for a read. The result borrows them. Returns the base offset of
 * the first batch that ends above the read's offset. */
static int64_t select_batches(const struct block *block, int64_t limit_offset,
                              struct remote_read *read)
{
    const struct slice *bytes = &block->bytes;
    int64_t first_offset = -1;
    size_t size = 0;
    size_t at = block->resume_offset <= read->offset ? block->resume_at : 0;
    read->next_offset = read->offset;
    while (at + size < bytes->size) {
        struct batch batch;
        enum err error =
            batch_parse(bytes->data + at + size, bytes->size - at - size, &batch, NULL);
        ASSERT(error == ERR_NONE);
        if (batch_next_offset(&batch) <= read->offset) {
            at += batch.size;
            continue;
        }
        first_offset = size == 0 ? batch.base_offset : first_offset;
        if (batch_next_offset(&batch) > limit_offset ||
            (size + batch.size > read->max_bytes && (size > 0 || !read->min_one_batch))) {
            break;
        }
        size += batch.size;
        read->next_offset = batch_next_offset(&batch);
    }
    read->batches = (struct slice){NULL, bytes->data + at, size};
    return first_offset;
}

/* A small part of a block is copied, so that a slow client cannot keep much more memory than its
 * response is charged for. */
static void take_batches(struct block *block, struct remote_read *read)
{
    struct slice *batches = &read->batches;
    block->resume_offset = read->next_offset;
    block->resume_at = (size_t)(batches->data - block->bytes.data) + batches->size;
    if (batches->size >= block->bytes.owner->size / COPY_FRACTION) {
        batches->owner = buf_ref(block->bytes.owner);
    } else {
        batches->owner = buf_copy(batches->data, batches->size);
        batches->data = batches->owner->data;
    }
}

/* Starts streams for the following segments, once the read-ahead has reached this one's end. */
static void read_next_segments(const struct stream *stream,
                               const struct remote_requester *requester,
                               const struct remote_range *range, int64_t offset)
{
    int64_t ahead_bytes = stream->user.charged_bytes + stream->segment->metadata->size_bytes -
                          stream->download_position;
    int64_t limit_bytes = stream_read_ahead_bytes(stream);
    if (fairness_share_bytes(stream->segment->reader, &stream->user) < SEGMENTS_AHEAD_SHARE_BYTES) {
        return; /* Other partitions need the memory sooner. */
    }
    for (int i = 0; i < SEGMENTS_AHEAD && ahead_bytes < limit_bytes && offset < range->end_offset;
         i++) {
        int64_t valid_end = 0;
        const struct remote_segment *metadata =
            remote_log_find(range->log, range->lineage, offset, &valid_end);
        if (metadata == NULL) {
            return;
        }
        struct cached_segment *segment =
            segment_cache_get(stream->segment->reader, range, metadata);
        struct stream *next = find_stream(segment, requester, false);
        if (next == NULL) {
            next = stream_new(segment, requester, range, offset, -1);
        }
        if (next != NULL) {
            next->passed_bytes = MAX(next->passed_bytes, stream->passed_bytes);
            next->earlier_bytes = ahead_bytes;
            fairness_set_active(next, true);
            fairness_update(next);
        }
        ahead_bytes += metadata->size_bytes;
        offset = valid_end;
    }
}

/* Returns a block of any client that serves the offset. A client that has reconnected thus gets
 * what its previous connection asked for. */
static struct block *find_any_block(const struct cached_segment *segment, int64_t offset)
{
    struct block *block = NULL;
    for (struct list *node = segment->streams.next; block == NULL && node != &segment->streams;
         node = node->next) {
        block = stream_find_block(CONTAINER_OF(node, struct stream, segment_node), offset);
    }
    return block;
}

/* Finds the block for the read, or starts its download. *own receives the client's stream, if that
 * is at the read's offset. Returns ERR_NOT_FOUND if the segment has no further batch. */
static enum err find_block(struct cached_segment *segment, const struct remote_requester *requester,
                           const struct remote_range *range, const struct remote_read *read,
                           struct stream **own, struct block **block, struct err_text *text)
{
    struct stream *stream = find_stream(segment, requester, false);
    *block = stream != NULL ? stream_find_block(stream, read->offset) : NULL;
    if (stream != NULL && *block == NULL && stream->cursor.offset != read->offset) {
        RELEASE_AND_NULL(stream_free, stream);
    }
    if (stream == NULL) {
        *block = find_any_block(segment, read->offset);
        stream = *block == NULL ? stream_new(segment, requester, range, read->offset, -1) : NULL;
    }
    *own = stream;
    if (stream == NULL) {
        return *block != NULL ? ERR_NONE : ERR_BUSY;
    }
    stream->first_block_bytes = read->max_bytes;
    fairness_set_active(stream, true);
    if (*block != NULL) {
        return ERR_NONE;
    }
    stream_advance(stream, read->offset, read->offset);
    return stream->cursor.position == segment->metadata->size_bytes ? ERR_NOT_FOUND
                                                                    : wait_for(stream, text);
}

static enum err read_segment(struct cached_segment *segment,
                             const struct remote_requester *requester,
                             const struct remote_range *range, int64_t valid_end,
                             struct remote_read *read, struct err_text *text)
{
    struct stream *own = NULL;
    struct block *block = NULL;
    enum err error = find_block(segment, requester, range, read, &own, &block, text);
    RETURN_IF_ERROR(error);
    ASSERT(block != NULL);
    if (select_batches(block, MIN(read->limit_offset, valid_end), read) >= valid_end) {
        return ERR_NOT_FOUND;
    }
    if (read->batches.size == 0) {
        return ERR_NONE;
    }
    if (read->needs_aborted && block->has_transactions) {
        error = find_aborted(block->stream, range, valid_end, read->next_offset, text);
        RETURN_IF_ERROR(error);
        read->aborted = &segment->aborted;
        read->aborted_end_offset = segment->aborted_end_offset;
    }
    take_batches(block, read);
    bool has_missed = own != NULL && own->has_missed;
    segment->reader->statistics.misses += has_missed;
    segment->reader->statistics.hits += !has_missed;
    if (own != NULL) {
        own->has_missed = false;
        stream_advance(own, read->offset, read->next_offset);
        read_next_segments(own, requester, range, valid_end);
        if (read->next_offset >= valid_end) {
            stream_free(own);
        }
    }
    return ERR_NONE;
}

enum err remote_read(struct remote_reader *reader, const struct remote_requester *requester,
                     const struct remote_range *range, struct remote_read *read,
                     struct err_text *text)
{
    enum err error = check_available(reader, range, text);
    read->batches = (struct slice){0};
    read->aborted = NULL;
    while (error == ERR_NONE && read->offset < MIN(range->end_offset, read->limit_offset)) {
        int64_t valid_end = 0;
        const struct remote_segment *metadata =
            remote_log_find(range->log, range->lineage, read->offset, &valid_end);
        if (metadata == NULL) {
            error = read->offset < expired_end(range)
                        ? ERR_OUT_OF_RANGE
                        : report_gap(reader, range, read->offset, text);
            break;
        }
        struct cached_segment *segment = segment_cache_get(reader, range, metadata);
        error = read_segment(segment, requester, range, valid_end, read, text);
        if (error != ERR_NOT_FOUND) {
            break;
        }
        read->offset = valid_end; /* The topic was compacted before it was tiered. */
        error = ERR_NONE;
    }
    if (read->batches.owner == NULL) {
        read->batches = (struct slice){0};
        read->next_offset = read->offset;
    }
    return end_call(reader, range, error);
}

/* Advances the search to the first segment whose timestamps reach the wanted one. Returns NULL if
 * there is none, or if an offset before it has no segment. */
static const struct remote_segment *find_by_time(const struct remote_range *range,
                                                 struct remote_search *search, int64_t *valid_end)
{
    const struct remote_log *log = range->log;
    int64_t expired_offset = expired_end(range);
    search->from_offset = MAX(search->from_offset, MIN(expired_offset, range->end_offset));
    for (size_t i = 0; i < log->segment_count && search->from_offset < range->end_offset; i++) {
        const struct remote_segment *segment = log->segments[i];
        if (segment->start_offset > search->from_offset) {
            break;
        }
        if (segment->state != REMOTE_COPY_FINISHED || segment->end_offset < search->from_offset) {
            continue;
        }
        *valid_end = remote_segment_valid_end(segment, range->lineage);
        if (*valid_end > search->from_offset && segment->max_timestamp_ms >= search->timestamp_ms) {
            return !remote_segment_is_damaged(segment)
                       ? segment
                       : remote_log_find(log, range->lineage, search->from_offset, valid_end);
        }
        search->from_offset = MAX(search->from_offset, *valid_end);
    }
    return NULL;
}

static enum err search_segment(struct cached_segment *segment,
                               const struct remote_requester *requester,
                               const struct remote_range *range, int64_t valid_end,
                               struct remote_search *search, struct err_text *text)
{
    struct stream *stream = find_stream(segment, requester, true);
    if (stream != NULL &&
        (stream->timestamp_ms != search->timestamp_ms || stream->offset != search->from_offset)) {
        RELEASE_AND_NULL(stream_free, stream);
    }
    if (stream == NULL) {
        stream = stream_new(segment, requester, range, search->from_offset, search->timestamp_ms);
    }
    if (stream == NULL) {
        return ERR_BUSY;
    }
    struct scan_match match = stream->match;
    if (match.offset < 0 && stream->cursor.position < segment->metadata->size_bytes) {
        enum err error = wait_for(stream, text);
        if (error != ERR_BUSY) {
            stream_free(stream); /* The next lookup tries again at once. */
        }
        return error;
    }
    stream_free(stream);
    if (match.offset >= 0 && match.offset < valid_end) {
        search->offset = match.offset;
        search->found_timestamp_ms = match.timestamp_ms;
        search->leader_epoch = match.leader_epoch;
    } else {
        search->from_offset = valid_end;
    }
    return ERR_NONE;
}

enum err remote_find(struct remote_reader *reader, const struct remote_requester *requester,
                     const struct remote_range *range, struct remote_search *search,
                     struct err_text *text)
{
    ASSERT(search->timestamp_ms >= 0);
    enum err error = check_available(reader, range, text);
    search->offset = -1;
    while (error == ERR_NONE && search->offset < 0 && search->from_offset < range->end_offset) {
        int64_t valid_end = 0;
        const struct remote_segment *metadata = find_by_time(range, search, &valid_end);
        if (metadata != NULL) {
            struct cached_segment *segment = segment_cache_get(reader, range, metadata);
            error = search_segment(segment, requester, range, valid_end, search, text);
        } else if (search->from_offset < range->end_offset) {
            error = report_gap(reader, range, search->from_offset, text);
        }
    }
    return end_call(reader, range, error);
}

struct remote_reader *remote_reader_new(struct env *env, const struct remote_reader_config *config,
                                        struct remote_reader_limits limits)
{
    struct remote_reader *reader =
        MEM_NEW(struct remote_reader, .env = env, .config = *config, .sweep_timer.fire = sweep);
    list_init(&reader->segments_by_use);
    list_init(&reader->active_streams);
    list_init(&reader->idle_streams);
    list_init(&reader->charged_blocks);
    list_init(&reader->read_blocks);
    list_init(&reader->tasks);
    fairness_init(reader);
    remote_reader_configure(reader, limits);
    return reader;
}

void remote_reader_configure(struct remote_reader *reader, struct remote_reader_limits limits)
{
    ASSERT(limits.cache_bytes > 0 && limits.threads > 0 && limits.bytes_per_second > 0);
    if (limits.bytes_per_second != reader->limits.bytes_per_second) {
        enum { BURST_MS = 20 }; /* Makes up for late timers. */
        double rate = (double)limits.bytes_per_second;
        reader->quota = (struct token_bucket){0};
        token_bucket_set_rate(&reader->quota, rate, rate * BURST_MS / 1000,
                              env_now_ms(reader->env));
    }
    reader->limits = limits;
    env_set_threads(reader->env, ENV_WORKER_REMOTE_READ, limits.threads);
}

void remote_reader_stop(struct remote_reader *reader)
{
    reader->is_stopped = true;
    list_splice(&reader->idle_streams, &reader->active_streams);
    LIST_FOREACH(node, &reader->idle_streams) {
        stream_free(CONTAINER_OF(node, struct stream, node));
    }
    LIST_FOREACH(node, &reader->tasks) {
        CONTAINER_OF(node, struct download, task.node)->cancelled = true;
    }
    while (reader->waiting != NULL) {
        notify(reader, reader->waiting);
    }
    env_post_cancel(reader->env, &reader->dispatch);
    env_timer_cancel(reader->env, &reader->quota_timer);
    env_timer_cancel(reader->env, &reader->sweep_timer);
}

bool remote_reader_is_idle(const struct remote_reader *reader)
{
    return reader->running_downloads == 0;
}

void remote_reader_free(struct remote_reader *reader)
{
    if (reader != NULL) {
        remote_reader_stop(reader);
        env_tasks_free(&reader->tasks);
        segment_cache_free(reader);
        mem_free(reader);
    }
}

struct remote_reader_statistics remote_reader_statistics(const struct remote_reader *reader)
{
    struct remote_reader_statistics statistics = reader->statistics;
    statistics.cache_bytes = reader->user.charged_bytes + reader->read_block_bytes;
    return statistics;
}
