/* Keeps what reads need to know about a remote segment: its manifest, a sample of its indexes and
 * its aborted transactions. A segment never changes, so entries only expire.
 *
 * Failure modes: without usable offset and time indexes, a read scans the segment from its start.
 * That also works without a manifest, unless the segment is compressed or encrypted.
 * Any other failure is reported to the streams that wait for the load. */
#include "broker/tier/reader/reader_internal.h"

enum {
    INDEX_SAMPLES = 2048,
    INDEX_MAX_BYTES = 32 << 20, /* Three times the default of segment.index.bytes. */
    ABORTED_MIN_BYTES = 1 << 20,
    /* More than one, so that a paused consumer does not delay the others of its principal. */
    ABORTED_SEGMENTS_PER_PRINCIPAL = 4,
    TXN_ENTRY_BYTES = 34
};

struct index_download {
    struct download download;
    bool needs_offsets;
    bool needs_times;
    struct remote_manifest *manifest; /* Set if the job has loaded it. */
    enum err manifest_error;
    struct err_text manifest_text;
    struct segment_index index;
    enum err index_error;
    struct err_text index_text;
};

struct aborted_download {
    struct download download;
    const struct remote_segment *source;
    int64_t from_offset; /* The range of the markers to use. */
    int64_t end_offset;
    struct txns aborted;
    int64_t stable_offset;
};

static void update_memory(struct cached_segment *segment)
{
    const struct segment_index *index = &segment->index;
    size_t bytes =
        sizeof *segment + index->offset_capacity * sizeof *index->offsets +
        index->time_capacity * sizeof *index->times +
        segment->aborted.capacity * sizeof(struct txn) +
        (size_t)segment->metadata->epoch_count * sizeof(struct epoch_entry) +
        (segment->manifest != NULL ? remote_manifest_memory_bytes(segment->manifest) : 0);
    segment->reader->statistics.index_cache_bytes += (int64_t)bytes - segment->memory_bytes;
    segment->memory_bytes = (int64_t)bytes;
}

static void drop_aborted(struct cached_segment *segment)
{
    segment->reader->aborted_bytes -= (int64_t)(segment->aborted.count * sizeof(struct txn));
    txns_free(&segment->aborted);
    MEM_FREE_AND_NULL(segment->aborted_source);
    segment->aborted_end_offset = -1;
    segment->stable_offset = -1;
}

struct cached_segment *segment_cache_get(struct remote_reader *reader,
                                         const struct remote_range *range,
                                         const struct remote_segment *metadata)
{
    struct cached_segment_key key = {{range->log->topic_id, range->log->partition},
                                     metadata->id,
                                     epochs_last(range->lineage.epochs)};
    _Static_assert(sizeof key == 2 * sizeof key.segment_id + 8, "a hash key must have no padding");
    struct cached_segment *segment = HASH_GET(reader->segments, &key, sizeof key);
    if (segment == NULL) {
        segment = mem_alloc(sizeof *segment);
        *segment = (struct cached_segment){.key = key,
                                           .reader = reader,
                                           .topic = mem_strdup(range->log->topic),
                                           .may_borrow = range->log->may_borrow,
                                           .metadata = remote_segment_clone(metadata)};
        list_init(&segment->node);
        list_init(&segment->streams);
        drop_aborted(segment);
        update_memory(segment);
        HASH_ADD(hh, reader->segments, key, sizeof key, segment);
    }
    segment->used_ms = env_now_ms(reader->env);
    list_remove(&segment->node);
    list_push(&reader->segments_by_use, &segment->node);
    return segment;
}

static void free_segment(struct cached_segment *segment)
{
    ASSERT(list_empty(&segment->streams));
    segment->reader->statistics.index_cache_bytes -= segment->memory_bytes;
    HASH_DEL(segment->reader->segments, segment);
    list_remove(&segment->node);
    drop_aborted(segment);
    index_free(&segment->index);
    remote_manifest_free(segment->manifest);
    mem_free(segment->metadata);
    mem_free(segment->topic);
    mem_free(segment);
}

void segment_cache_free(struct remote_reader *reader)
{
    LIST_FOREACH(node, &reader->segments_by_use) {
        free_segment(CONTAINER_OF(node, struct cached_segment, node));
    }
}

static bool has_batches_to_serve(const struct stream *stream)
{
    return stream->is_active && (stream->user.charged_blocks > 0 || stream->awaits_aborted);
}

static bool needs_aborted(const struct cached_segment *segment)
{
    return LIST_FIND(stream, &segment->streams, struct stream, segment_node,
                     has_batches_to_serve(stream)) != NULL;
}

bool segment_cache_may_load_aborted(const struct stream *stream)
{
    const struct remote_reader *reader = stream->segment->reader;
    if (stream->segment->aborted.count > 0 ||
        reader->aborted_bytes <= MAX(reader->limits.index_cache_bytes, ABORTED_MIN_BYTES)) {
        return true;
    }
    const struct cache_user *client = stream->user.parent;
    const struct cached_segment *charged[ABORTED_SEGMENTS_PER_PRINCIPAL];
    size_t charged_count = 0;
    LIST_FOREACH_ENTRY(other, &reader->active_streams, const struct stream, node) {
        if (other->user.parent->parent != client->parent || other->segment->aborted.count == 0 ||
            !has_batches_to_serve(other)) {
            continue;
        }
        size_t i = 0;
        while (i < charged_count && charged[i] != other->segment) {
            i++;
        }
        charged[i] = other->segment;
        charged_count += i == charged_count;
        if (other->user.parent == client || charged_count == ABORTED_SEGMENTS_PER_PRINCIPAL) {
            return false;
        }
    }
    return true;
}

void segment_cache_trim(struct remote_reader *reader)
{
    const struct remote_reader_limits *limits = &reader->limits;
    LIST_FOREACH_ENTRY(segment, &reader->segments_by_use, struct cached_segment, node) {
        if (reader->statistics.index_cache_bytes <= limits->index_cache_bytes &&
            (limits->index_ttl_ms < 0 ||
             env_now_ms(reader->env) - segment->used_ms < limits->index_ttl_ms)) {
            break;
        }
        if (list_empty(&segment->streams) && segment->job_count == 0) {
            free_segment(segment);
            continue;
        }
        index_free(&segment->index);
        segment->has_offset_index = segment->has_time_index = false;
        if (!segment->is_loading && !needs_aborted(segment)) {
            drop_aborted(segment);
        }
        update_memory(segment);
    }
}

struct remote_location segment_cache_location(const struct cached_segment *segment,
                                              const struct remote_segment *metadata)
{
    const struct wire_bytes *custom = &metadata->custom_metadata;
    return (struct remote_location){
        .topic = segment->topic,
        .may_borrow = segment->may_borrow,
        .topic_id = segment->key.partition.topic_id,
        .partition = segment->key.partition.partition,
        .segment_id = metadata->id,
        .start_offset = metadata->start_offset,
        .custom_metadata = {NULL, custom->data, (size_t)MAX(custom->size, 0)}};
}

/* Lets the streams continue, or fails those that have this need. */
static void end_load(struct download *download, enum stream_need need)
{
    struct cached_segment *segment = download->segment;
    segment->is_loading = false;
    update_memory(segment);
    LIST_FOREACH_ENTRY(stream, &segment->streams, struct stream, segment_node) {
        stream_locate(stream);
        if (download->error != ERR_NONE && stream_need(stream) == need) {
            stream_fail(stream, download->error, download->text.text);
        }
        fairness_update(stream);
    }
    if (download->error != ERR_NONE || need == NEEDS_ABORTED) {
        reader_notify(segment);
    }
    segment_cache_trim(segment->reader);
    download_end(download);
}

/* A time index may have no checksum. Each sample therefore has the offset of the entry before it,
 * which keeps it valid if either of the two is damaged. */
static void sample_index(const struct segment_index *all, struct segment_index *samples)
{
    for (size_t i = 0; i < all->offset_count; i += all->offset_count / INDEX_SAMPLES + 1) {
        *MEM_PUSH(samples->offsets, samples->offset_count, samples->offset_capacity) =
            all->offsets[i];
    }
    for (size_t i = 1; i < all->time_count; i += all->time_count / INDEX_SAMPLES + 1) {
        *MEM_PUSH(samples->times, samples->time_count, samples->time_capacity) =
            (struct index_time){all->times[i].timestamp, all->times[i - 1].relative_offset};
    }
}

static enum err read_indexes(struct index_download *job, const struct remote_call *call,
                             const struct remote_manifest *manifest)
{
    const struct remote_segment *metadata = job->download.segment->metadata;
    struct remote_location location = segment_cache_location(job->download.segment, metadata);
    struct bytes files[REMOTE_INDEX_TIME + 1] = {0};
    struct segment_index all = {0};
    enum err error = ERR_NONE;
    for (enum remote_index kind = REMOTE_INDEX_OFFSET;
         error == ERR_NONE && kind <= (job->needs_times ? REMOTE_INDEX_TIME : REMOTE_INDEX_OFFSET);
         kind++) {
        if (remote_manifest_index_bytes(manifest, kind) <= INDEX_MAX_BYTES) {
            error = remote_objects_read_index(call, &location, manifest, kind, &files[kind],
                                              &job->index_text);
            job->download.downloaded_bytes += (int64_t)files[kind].size;
        }
    }
    if (error == ERR_NONE) {
        error = index_decode(&all, &files[REMOTE_INDEX_OFFSET], &files[REMOTE_INDEX_TIME],
                             metadata->start_offset, metadata->size_bytes, &job->index_text);
        if (error != ERR_NONE) {
            segment_cache_name_object(job->download.segment, metadata, REMOTE_OBJECT_INDEXES,
                                      &job->index_text);
        }
    }
    sample_index(&all, &job->index);
    index_free(&all);
    bytes_free(&files[REMOTE_INDEX_OFFSET]);
    bytes_free(&files[REMOTE_INDEX_TIME]);
    return error;
}

static void run_index_download(void *task, struct env_fs *fs)
{
    struct index_download *job = task;
    struct download *download = &job->download;
    const struct cached_segment *segment = download->segment;
    struct remote_call call = download_call(download, fs);
    if (segment->manifest == NULL) {
        struct remote_location location = segment_cache_location(segment, segment->metadata);
        download->error = remote_objects_read_manifest(
            &call, &location, segment->metadata->size_bytes, &job->manifest, &download->text);
        job->manifest_error = download->error;
        job->manifest_text = download->text;
        if (download->error == ERR_NOT_FOUND || download->error == ERR_CORRUPT) {
            job->manifest =
                remote_objects_assume_manifest(&call, &location, segment->metadata->size_bytes);
            download->error = job->manifest != NULL ? ERR_NONE : download->error;
        }
    }
    if (download->error != ERR_NONE || !job->needs_offsets) {
        return;
    }
    job->index_error =
        read_indexes(job, &call, job->manifest != NULL ? job->manifest : segment->manifest);
    if (job->index_error != ERR_CORRUPT && job->index_error != ERR_NOT_FOUND) {
        download->error = job->index_error;
        download->text = job->index_text;
    }
}

static void on_indexes(void *task)
{
    struct index_download *job = task;
    struct cached_segment *segment = job->download.segment;
    if (job->manifest != NULL) {
        segment->manifest = job->manifest;
        job->manifest = NULL;
    }
    reader_report_damage(segment, segment->metadata, job->manifest_error, job->manifest_text.text);
    if (job->download.error == ERR_NONE && job->needs_offsets) {
        if (job->index_error != ERR_NONE) {
            err_wrap(&job->index_text, "the segment is read from its start");
            reader_count_error(segment, job->index_text.text);
        }
        index_free(&segment->index);
        segment->index = job->index;
        job->index = (struct segment_index){0};
        segment->has_offset_index = true;
        segment->has_time_index = job->needs_times;
    }
    end_load(&job->download, NEEDS_INDEXES);
}

static void release_index_download(void *task)
{
    struct index_download *job = task;
    remote_manifest_free(job->manifest);
    index_free(&job->index);
}

void segment_cache_load_indexes(const struct stream *stream)
{
    static const struct env_task_ops ops = {run_index_download, on_indexes, release_index_download};
    struct index_download *job = download_new(sizeof *job, stream, &ops);
    job->needs_offsets = !stream->has_position;
    job->needs_times = stream->timestamp_ms != -1;
    stream->segment->is_loading = true;
    download_submit(&job->download, 0);
}

/* Decodes one entry at a time, because txns_decode() would sort a damaged index very slowly. */
static enum err select_aborted(struct aborted_download *job, const struct bytes *index)
{
    struct txns decoded = {0};
    int64_t previous_offset = -1;
    enum err error = ERR_NONE;
    for (size_t at = 0; error == ERR_NONE && at < index->size; at += TXN_ENTRY_BYTES) {
        size_t size = (size_t)MIN(TXN_ENTRY_BYTES, (int64_t)(index->size - at));
        decoded.count = 0;
        error = txns_decode(index->data + at, size, INT64_MAX, &decoded, NULL);
        const struct txn *txn = decoded.items;
        if (decoded.count == 0 || txn->last_offset < previous_offset) {
            err_set(&job->download.text, "entry %zu of the transaction index is damaged",
                    at / TXN_ENTRY_BYTES);
            segment_cache_name_object(job->download.segment, job->source, REMOTE_OBJECT_INDEXES,
                                      &job->download.text);
            error = ERR_CORRUPT;
            break;
        }
        previous_offset = txn->last_offset;
        if (txn->last_offset >= job->from_offset && txn->last_offset < job->end_offset) {
            job->stable_offset = MIN(txn->stable_offset, txn->last_offset + 1);
            if (txn->first_offset <= job->download.segment->metadata->end_offset) {
                txns_add(&job->aborted, txn);
            }
        }
    }
    txns_free(&decoded);
    return error;
}

static void run_aborted_download(void *task, struct env_fs *fs)
{
    struct aborted_download *job = task;
    struct download *download = &job->download;
    const struct cached_segment *segment = download->segment;
    struct remote_call call = download_call(download, fs);
    struct remote_location location = segment_cache_location(segment, job->source);
    struct remote_manifest *other = NULL;
    LOCAL_BYTES(index);
    if (!uuid_equal(&job->source->id, &segment->metadata->id) ||
        remote_manifest_is_assumed(segment->manifest)) {
        download->error = remote_objects_read_manifest(&call, &location, job->source->size_bytes,
                                                       &other, &download->text);
    }
    if (download->error == ERR_NONE) {
        download->error =
            remote_objects_read_index(&call, &location, other != NULL ? other : segment->manifest,
                                      REMOTE_INDEX_TRANSACTION, &index, &download->text);
    }
    if (download->error == ERR_NONE) {
        download->error = select_aborted(job, &index);
    }
    download->downloaded_bytes = (int64_t)index.size;
    remote_manifest_free(other);
}

static void on_aborted(void *task)
{
    struct aborted_download *job = task;
    struct cached_segment *segment = job->download.segment;
    reader_report_damage(segment, job->source, job->download.error, job->download.text.text);
    if (job->download.error == ERR_NONE) {
        segment->reader->aborted_bytes += (int64_t)(job->aborted.count * sizeof(struct txn));
        if (segment->aborted.count == 0) {
            txns_free(&segment->aborted);
            segment->aborted = job->aborted;
            job->aborted = (struct txns){0};
        }
        for (size_t i = 0; i < job->aborted.count; i++) {
            txns_add(&segment->aborted, &job->aborted.items[i]);
        }
        segment->stable_offset = MAX(segment->stable_offset, job->stable_offset);
        segment->aborted_end_offset = job->end_offset;
        MEM_FREE_AND_NULL(segment->aborted_source);
    }
    end_load(&job->download, NEEDS_ABORTED);
}

static void release_aborted_download(void *task)
{
    txns_free(&((struct aborted_download *)task)->aborted);
}

void segment_cache_load_aborted(const struct stream *stream)
{
    static const struct env_task_ops ops = {run_aborted_download, on_aborted,
                                            release_aborted_download};
    struct cached_segment *segment = stream->segment;
    struct aborted_download *job = download_new(sizeof *job, stream, &ops);
    job->source = segment->aborted_source;
    job->from_offset = segment->aborted_end_offset;
    job->end_offset = segment->aborted_source_end_offset;
    segment->is_loading = true;
    download_submit(&job->download, 0);
}

void segment_cache_name_object(const struct cached_segment *segment,
                               const struct remote_segment *metadata, enum remote_object object,
                               struct err_text *text)
{
    char key[OBJECT_KEY_MAX_BYTES + 1] = "";
    struct remote_location location = segment_cache_location(segment, metadata);
    (void)remote_objects_key(segment->reader->config.storage, &location, object, key, NULL);
    err_wrap(text, "object %s", key);
}
