/* A stream downloads blocks in parallel, at any byte positions, and checks them in order. The check
 * joins the start of a block with the incomplete batch at the end of the previous one.
 *
 * Failure modes: if a block fails, it and all later ones are dropped. The stream reports an error
 * only once the client has read everything before that block. */
#include "broker/env/client_job.h"
#include "broker/tier/reader/reader_internal.h"

enum {
    BLOCK_MIN_BYTES = 64 << 10,
    /* One client's read-ahead fits into the pool of buffers, so it does not fragment the heap. */
    BLOCK_LARGE_BYTES = 6 << 20,
    /* A request to the store costs so much that a client with many partitions should rather have
     * fewer blocks than smaller ones. */
    BLOCK_PREFERRED_BYTES = 1 << 20,
    READ_AHEAD_BLOCKS = 3,
    BLOCKS_PER_SHARE = 4,
    SEGMENT_OVERHEAD_BYTES = 1024, /* An estimate for the cached segment and its manifest. */
    LOOKUP_EXEMPT_BYTES = 2 << 20,
    FREE_STREAMS = 4,
    RETRY_MS = 1000
};

struct block_download {
    struct download download;
    struct block *block; /* NULL once the block has been dropped. */
    struct buf *bytes;
    int32_t position;
    int32_t size;
    size_t headroom_bytes; /* Space before the downloaded bytes, for the previous block's tail. */
};

struct check_job {
    struct client_job job;
    struct block *block; /* Only for `done`. */
    struct remote_segment *segment;
    struct slice tail;
    struct slice bytes;
    struct batch_scan scan;
    enum err error;
    struct err_text text;
};

static struct block *last_block(const struct stream *stream)
{
    return list_empty(&stream->blocks) ? NULL
                                       : CONTAINER_OF(stream->blocks.prev, struct block, node);
}

static void set_tail(struct stream *stream, struct slice tail)
{
    slice_unref(stream->tail);
    stream->tail = tail;
}

/* Makes the next download begin at the cursor. All blocks must have been checked. */
static void drop_tail(struct stream *stream)
{
    set_tail(stream, (struct slice){0});
    stream->download_position = stream->cursor.position;
}

static void free_block(struct block *block)
{
    struct remote_reader *reader = block->stream->segment->reader;
    if (block->download != NULL) {
        block->download->block = NULL;
        block->download->download.cancelled = true;
    }
    if (block->check != NULL) {
        client_job_cancel(block->check);
    }
    if (block->state == BLOCK_READ) {
        reader->read_block_bytes -= block->memory_bytes;
    } else {
        fairness_charge(block->stream, -block->memory_bytes, -1);
        reader->statistics.wasted_bytes += (int64_t)(block->bytes.size - block->resume_at);
    }
    slice_unref(block->bytes);
    list_remove(&block->node);
    list_remove(&block->cache_node);
    mem_free(block);
}

/* Frees the blocks after `node`, which is a block's entry or the head of the list. */
static void free_blocks_after(struct stream *stream, const struct list *node)
{
    while (stream->blocks.prev != node) {
        free_block(last_block(stream));
    }
}

void stream_drop_from(struct block *block)
{
    struct stream *stream = block->stream;
    ASSERT(block->state != BLOCK_READ);
    stream->download_position = block->position;
    if (block->state == BLOCK_UNREAD) {
        stream->cursor = block->start;
        stream->cursor.offset = MAX(block->start.offset, stream->offset);
    }
    if (block->state >= BLOCK_CHECKING ||
        block->position == stream->cursor.position + (int32_t)stream->tail.size) {
        drop_tail(stream);
    }
    free_blocks_after(stream, block->node.prev);
    fairness_update(stream);
}

void stream_evict_read_block(struct block *block)
{
    if (block == last_block(block->stream)) {
        drop_tail(block->stream);
    }
    free_block(block);
}

/* The block stays until the client reads from a later one, in case it repeats a request. */
static void mark_read(struct block *block)
{
    struct stream *stream = block->stream;
    struct remote_reader *reader = stream->segment->reader;
    LIST_FOREACH_ENTRY(other, &stream->blocks, struct block, node) {
        if (other == block) {
            break;
        }
        if (other->state == BLOCK_READ) {
            free_block(other);
        }
    }
    block->state = BLOCK_READ;
    stream->passed_bytes += block->memory_bytes;
    fairness_charge(stream, -block->memory_bytes, -1);
    reader->read_block_bytes += block->memory_bytes;
    list_remove(&block->cache_node);
    list_push(&reader->read_blocks, &block->cache_node);
}

struct block *stream_find_block(const struct stream *stream, int64_t offset)
{
    return LIST_FIND(block, &stream->blocks, struct block, node,
                     block->state >= BLOCK_UNREAD && block->bytes.size > 0 &&
                         offset >= block->start.offset && offset < block->end_offset);
}

void stream_advance(struct stream *stream, int64_t from_offset, int64_t next_offset)
{
    if (next_offset > stream->offset) {
        fairness_note_progress(stream);
    }
    stream->offset = next_offset;
    stream->earlier_bytes = 0;
    LIST_FOREACH_ENTRY(block, &stream->blocks, struct block, node) {
        if (block->state == BLOCK_UNREAD && block->end_offset <= next_offset) {
            mark_read(block);
        }
        if (block->state == BLOCK_READ && block->end_offset <= from_offset &&
            from_offset < next_offset) {
            stream_evict_read_block(block);
        }
    }
    fairness_update(stream);
}

/* As in Kafka, a lookup by time is exempt. Suitable timestamps can make it scan a whole segment,
 * though, so only its start is. */
bool stream_uses_quota(const struct stream *stream)
{
    return stream->timestamp_ms == -1 || stream->passed_bytes >= LOOKUP_EXEMPT_BYTES;
}

void stream_fail(struct stream *stream, enum err error, const char *message)
{
    stream->error = error == ERR_CORRUPT ? ERR_CORRUPT : ERR_IO;
    mem_free(stream->error_text);
    /* A failed read-ahead is repeated as soon as the client asks for its records. */
    stream->error_text = stream->has_missed ? mem_strdup(message) : NULL;
    stream->retry_ms =
        env_now_ms(stream->segment->reader->env) + (stream->has_missed ? RETRY_MS : 0);
    fairness_update(stream);
}

static void run_check(void *ctx)
{
    struct check_job *job = ctx;
    size_t size = job->tail.size + job->bytes.size;
    size_t at = (size_t)(job->bytes.data - job->bytes.owner->data);
    if (job->tail.size > at) {
        struct buf *joined = buf_new(size);
        joined->size = size;
        at = job->tail.size;
        memcpy(joined->data + at, job->bytes.data, job->bytes.size);
        slice_unref(job->bytes);
        job->bytes.owner = joined;
    }
    uint8_t *data = job->bytes.owner->data + at - job->tail.size;
    if (job->tail.size > 0) {
        memcpy(data, job->tail.data, job->tail.size);
    }
    job->bytes.data = data;
    job->bytes.size = size;
    job->error = batch_scan_run(&job->scan, data, size, &job->text);
}

static void release_check(void *ctx)
{
    struct check_job *job = ctx;
    mem_free(job->segment);
    slice_unref(job->tail);
    slice_unref(job->bytes);
}

static void handle_damage(struct stream *stream, struct check_job *job)
{
    struct cached_segment *segment = stream->segment;
    if (job->error == ERR_STALE) {
        err_set(&job->text,
                "the offset index does not match the batch at byte %d, so the segment "
                "is read from its start",
                stream->cursor.position);
        segment_cache_name_object(segment, segment->metadata, REMOTE_OBJECT_INDEXES, &job->text);
        reader_count_error(segment, job->text.text);
        stream->cursor = scan_cursor_at_start(segment->metadata, stream->cursor.offset);
        drop_tail(stream);
    } else if (stream->user.charged_blocks == 0) {
        segment_cache_name_object(segment, segment->metadata, REMOTE_OBJECT_LOG, &job->text);
        reader_count_error(segment, job->text.text);
        reader_report_damage(segment, segment->metadata, ERR_CORRUPT, job->text.text);
        stream_fail(stream, ERR_CORRUPT, job->text.text);
    }
    stream->passed_bytes = 0;
}

static void check_next_block(struct stream *stream);

static void on_checked(void *ctx)
{
    struct check_job *job = ctx;
    const struct batch_scan *scan = &job->scan;
    struct block *block = job->block;
    struct stream *stream = block->stream;
    struct buf *owner = job->bytes.owner;
    size_t at = (size_t)(job->bytes.data - owner->data);
    size_t passed = (size_t)(scan->cursor.position - stream->cursor.position);
    block->check = NULL;
    block->state = BLOCK_UNREAD;
    block->bytes = slice_of(owner, at + scan->batches_at, scan->batches_bytes);
    block->start = stream->cursor;
    block->end_offset = scan->cursor.offset;
    block->has_transactions = scan->has_transactions;
    fairness_charge(stream, (int64_t)owner->size - block->memory_bytes, 0);
    block->memory_bytes = (int64_t)owner->size;
    stream->cursor = scan->cursor;
    stream->match = scan->match;
    set_tail(stream, slice_of(owner, at + passed, job->bytes.size - passed));
    if (block->bytes.size == 0) {
        mark_read(block);
    }
    if (job->error != ERR_NONE || stream->match.offset >= 0) {
        free_blocks_after(stream, &block->node);
        drop_tail(stream);
    }
    if (job->error != ERR_NONE) {
        handle_damage(stream, job);
    }
    fairness_note_progress(stream);
    check_next_block(stream);
    fairness_update(stream);
    reader_notify(stream->segment);
}

static void check_next_block(struct stream *stream)
{
    static const struct client_job_ops ops = {"remote read", run_check, on_checked, release_check};
    struct list *node = stream->blocks.next;
    while (node != &stream->blocks &&
           CONTAINER_OF(node, struct block, node)->state >= BLOCK_UNREAD) {
        node = node->next;
    }
    struct block *block = node != &stream->blocks ? CONTAINER_OF(node, struct block, node) : NULL;
    if (block == NULL || block->state != BLOCK_DOWNLOADED) {
        return;
    }
    ASSERT(block->position == stream->cursor.position + (int32_t)stream->tail.size);
    struct check_job *job = client_job_new(sizeof *job, &ops);
    job->block = block;
    job->segment = remote_segment_clone(stream->segment->metadata);
    job->tail = stream->tail;
    job->bytes = block->bytes;
    job->scan = (struct batch_scan){.segment = job->segment,
                                    .max_batch_bytes = stream->max_batch_bytes,
                                    .timestamp_ms = stream->timestamp_ms,
                                    .cursor = stream->cursor};
    stream->tail = block->bytes = (struct slice){0};
    block->state = BLOCK_CHECKING;
    block->check = &job->job;
    client_job_submit(stream->segment->reader->env, stream->scheduler_client, &job->job, NULL);
}

static void run_download(void *task, struct env_fs *fs)
{
    struct block_download *job = task;
    const struct cached_segment *segment = job->download.segment;
    struct remote_call call = download_call(&job->download, fs);
    struct remote_location location = segment_cache_location(segment, segment->metadata);
    job->bytes = buf_new(job->headroom_bytes + (size_t)job->size);
    job->bytes->size = job->headroom_bytes + (size_t)job->size;
    /* The array has room for the range, so it is not reallocated. */
    struct bytes out = {job->bytes->data, job->headroom_bytes, job->bytes->size};
    job->download.error = remote_objects_read_log(
        &call, &location, segment->manifest, job->position, job->size, &out, &job->download.text);
    ASSERT(out.data == job->bytes->data);
    job->download.downloaded_bytes = (int64_t)(out.size - job->headroom_bytes);
}

static void on_downloaded(void *task)
{
    struct block_download *job = task;
    struct block *block = job->block;
    if (block != NULL) {
        struct stream *stream = block->stream;
        block->download = NULL;
        if (job->download.error == ERR_NONE) {
            block->state = BLOCK_DOWNLOADED;
            block->bytes = slice_of(job->bytes, job->headroom_bytes, (size_t)job->size);
            check_next_block(stream);
        } else {
            reader_report_damage(stream->segment, stream->segment->metadata, job->download.error,
                                 job->download.text.text);
            stream->passed_bytes = 0; /* No read-ahead until the client needs this block. */
            stream_drop_from(block);
            if (stream->user.charged_blocks == 0) {
                stream_fail(stream, job->download.error, job->download.text.text);
                reader_notify(stream->segment);
            }
        }
    }
    download_end(&job->download);
}

static void release_download(void *task)
{
    buf_unref(((struct block_download *)task)->bytes);
}

int64_t stream_read_ahead_bytes(const struct stream *stream)
{
    int64_t wanted = MIN(2 * stream->passed_bytes, READ_AHEAD_BLOCKS * BLOCK_LARGE_BYTES);
    return MIN(wanted, fairness_share_bytes(stream->segment->reader, &stream->user));
}

static int64_t wanted_block_bytes(const struct stream *stream)
{
    const struct remote_reader *reader = stream->segment->reader;
    int64_t bytes = MAX(stream->first_block_bytes, stream->passed_bytes);
    bytes = MIN(bytes, BLOCK_PREFERRED_BYTES);
    if (stream_read_ahead_bytes(stream) >= BLOCK_LARGE_BYTES &&
        fairness_share_bytes(reader, &stream->user) >= READ_AHEAD_BLOCKS * BLOCK_LARGE_BYTES) {
        bytes = BLOCK_LARGE_BYTES;
    }
    bytes = MIN(bytes, fairness_share_bytes(reader, stream->user.parent) / BLOCKS_PER_SHARE);
    return MAX(MIN(bytes, reader->limits.bytes_per_second / 4), BLOCK_MIN_BYTES);
}

struct block_plan {
    int32_t size;
    int64_t memory_bytes; /* What exceeds `size` is headroom. */
};

static struct block_plan plan_block(const struct stream *stream)
{
    const struct scan_cursor *cursor = &stream->cursor;
    int64_t batch_bytes = cursor->batch_bytes;
    int64_t bytes = wanted_block_bytes(stream);
    int64_t start = stream->download_position;
    int64_t end = start + bytes;
    int64_t memory_bytes = 0;
    if (bytes == BLOCK_LARGE_BYTES && batch_bytes <= BLOCK_PREFERRED_BYTES) {
        /* Large buffers all have one size, so that they are reused. The range ends at a multiple
         * of 1 MiB, because some servers read and verify that much at a time. */
        memory_bytes = bytes;
        end = start - start % BLOCK_PREFERRED_BYTES + memory_bytes - BLOCK_PREFERRED_BYTES;
    } else if (stream->user.charged_blocks == 0 && batch_bytes > 0) {
        /* The block must complete the next batch. If the following ones have the same size, it ends
         * with a whole batch, and a tail that gets evicted costs little. */
        end = cursor->position + MAX(bytes / batch_bytes, 1) * batch_bytes + BATCH_HEADER_BYTES;
    }
    int64_t unit = remote_manifest_alignment(stream->segment->manifest);
    end = MIN((end + unit - 1) / unit * unit, stream->segment->metadata->size_bytes);
    int64_t size = end - start;
    if (size > memory_bytes || size < BLOCK_PREFERRED_BYTES) {
        int64_t tail_bytes = start > cursor->position ? batch_bytes + batch_bytes / 8 : 0;
        memory_bytes = size + MIN(tail_bytes, size / 2);
    }
    return (struct block_plan){(int32_t)size, memory_bytes};
}

int64_t stream_next_block_bytes(const struct stream *stream)
{
    return plan_block(stream).memory_bytes;
}

void stream_download_block(struct stream *stream)
{
    static const struct env_task_ops ops = {run_download, on_downloaded, release_download};
    struct remote_reader *reader = stream->segment->reader;
    struct block_plan plan = plan_block(stream);
    struct block *block = mem_zalloc(sizeof *block);
    struct block_download *job = download_new(sizeof *job, stream, &ops);
    job->block = block;
    job->position = stream->download_position;
    job->size = plan.size;
    job->headroom_bytes = (size_t)(plan.memory_bytes - plan.size);
    ASSERT(job->size > 0);
    block->stream = stream;
    block->position = job->position;
    block->memory_bytes = plan.memory_bytes;
    block->download = job;
    list_push(&stream->blocks, &block->node);
    list_push(&reader->charged_blocks, &block->cache_node);
    fairness_charge(stream, block->memory_bytes, 1);
    stream->download_position += job->size;
    download_submit(&job->download, job->size);
}

static bool may_read_ahead(const struct stream *stream)
{
    int64_t bytes = stream->earlier_bytes + stream->user.charged_bytes;
    if (!list_empty(&stream->blocks)) {
        const struct block *first = CONTAINER_OF(stream->blocks.next, struct block, node);
        bytes += first->state == BLOCK_READ ? first->memory_bytes : 0;
    }
    return bytes + stream_next_block_bytes(stream) <= stream_read_ahead_bytes(stream);
}

/* A block beyond the client's share is only for a client that waits for it. Otherwise slow clients
 * would fill the cache, and the others would wait until those blocks count as abandoned. */
static bool may_hold_one_block(const struct stream *stream)
{
    return stream->user.charged_blocks == 0 && stream->earlier_bytes < BLOCK_LARGE_BYTES &&
           (stream->has_missed ||
            stream_next_block_bytes(stream) <=
                fairness_share_bytes(stream->segment->reader, stream->user.parent));
}

enum stream_need stream_need(const struct stream *stream)
{
    const struct cached_segment *segment = stream->segment;
    if (!stream->is_active || stream->error != ERR_NONE || stream->match.offset >= 0) {
        return NEEDS_NOTHING;
    }
    if (segment->manifest == NULL || !stream->has_position) {
        return segment->is_loading ? NEEDS_NOTHING : NEEDS_INDEXES;
    }
    if (stream->awaits_aborted && segment->aborted_source != NULL && !segment->is_loading) {
        return segment_cache_may_load_aborted(stream) ? NEEDS_ABORTED : NEEDS_NOTHING;
    }
    bool has_room = may_hold_one_block(stream) || may_read_ahead(stream);
    return has_room && stream->download_position < segment->metadata->size_bytes ? NEEDS_BLOCK
                                                                                 : NEEDS_NOTHING;
}

void stream_locate(struct stream *stream)
{
    const struct cached_segment *segment = stream->segment;
    const struct segment_index *index = &segment->index;
    struct scan_cursor *cursor = &stream->cursor;
    int64_t base_offset = segment->metadata->start_offset;
    bool searches = stream->timestamp_ms != -1;
    if (stream->has_position || (searches && !segment->has_time_index) ||
        (cursor->offset > base_offset && !segment->has_offset_index)) {
        return;
    }
    if (searches) {
        cursor->offset =
            MAX(cursor->offset, index_time_floor(index, base_offset, stream->timestamp_ms));
    }
    /* The scan starts before the wanted batch, so that a neighbour confirms its base offset. */
    for (size_t i = 0; i < index->offset_count &&
                       index->offsets[i].relative_offset < cursor->offset - base_offset;
         i++) {
        cursor->position = index->offsets[i].position;
        cursor->indexed_end_offset = base_offset + index->offsets[i].relative_offset + 1;
    }
    stream->download_position = cursor->position;
    stream->has_position = true;
}

struct stream *stream_new(struct cached_segment *segment, const struct remote_requester *requester,
                          const struct remote_range *range, int64_t offset, int64_t timestamp_ms)
{
    int64_t bytes = memory_block_bytes(sizeof(struct stream)) + SEGMENT_OVERHEAD_BYTES;
    const struct reader_client *client =
        fairness_find_client(segment->reader, requester, timestamp_ms != -1);
    if (client != NULL && client->user.children >= FREE_STREAMS &&
        !memory_admit(requester->account, MEMORY_FETCH_SESSIONS, bytes)) {
        return NULL;
    }
    struct stream *stream =
        MEM_NEW(struct stream, .segment = segment,
                .scheduler_client = scheduler_client_ref(requester->client),
                .max_batch_bytes = MAX(SCAN_BATCH_MAX_BYTES, range->max_message_bytes),
                .timestamp_ms = timestamp_ms, .match.offset = -1, .offset = offset,
                .cursor = scan_cursor_at_start(segment->metadata, offset));
    list_init(&stream->blocks);
    list_init(&stream->node);
    list_push(&segment->streams, &stream->segment_node);
    memory_charge_set(&stream->charge, requester->account, MEMORY_FETCH_SESSIONS, bytes);
    fairness_attach(stream, requester);
    stream_locate(stream);
    fairness_set_active(stream, true);
    return stream;
}

void stream_free(struct stream *stream)
{
    free_blocks_after(stream, &stream->blocks);
    drop_tail(stream);
    fairness_update(stream); /* Other streams may have waited for the memory. */
    fairness_detach(stream);
    list_remove(&stream->segment_node);
    memory_charge_release(&stream->charge);
    scheduler_client_unref(stream->scheduler_client);
    mem_free(stream->error_text);
    mem_free(stream);
}
