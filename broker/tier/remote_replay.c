/* Derives the producer state at an offset, and the indexes of a segment, from remote storage alone.
 *
 * Happy path: the state is the snapshot of the remote segment that ends at the offset. Replicas
 * roll at different offsets, so it may be an earlier snapshot, plus the remote batches after it.
 *
 * Failure modes: an unreadable snapshot is replaced by an earlier one. If the batches cannot be
 * read either, the replay fails, and their segment is recorded as damaged. A replay may pass
 * lost offsets, so that the partition stays usable after them. */
#include "broker/log/format/segment_file.h"
#include "broker/log/log.h"
#include "broker/tier/tier_internal.h"

enum { SEGMENTS_MAX = 8 };

struct replay_task {
    struct env_task task;
    struct remote_replay replay;
    struct remote_call call;
    int32_t max_message_bytes;
    int32_t index_interval_bytes;
    /* The segments before the offset, the last one first. Each is used below ends[i]. */
    struct remote_segment *segments[SEGMENTS_MAX];
    int64_t ends[SEGMENTS_MAX];
    size_t count;
    bool is_complete; /* No earlier records matter. */
    const struct remote_segment *unreadable;
    struct producers producers;
};

/* Appends each index for which `out` has an array. */
static enum err load_indexes(struct replay_task *t, const struct remote_segment *segment,
                             struct bytes *out[REMOTE_INDEXES])
{
    struct err_text *text = &t->replay.files.text;
    struct remote_location at = tier_locate(t->replay.partition->remote, segment);
    struct remote_manifest *manifest = NULL;
    enum err e = remote_objects_read_manifest(&t->call, &at, segment->size_bytes, &manifest, text);
    for (enum remote_index i = 0; e == ERR_NONE && i < REMOTE_INDEXES; i++) {
        e = out[i] != NULL ? remote_objects_read_index(&t->call, &at, manifest, i, out[i], text)
                           : e;
    }
    remote_manifest_free(manifest);
    return e;
}

static enum err load_snapshot(struct replay_task *t, const struct remote_segment *segment)
{
    struct err_text *text = &t->replay.files.text;
    LOCAL_BYTES(content);
    struct bytes *wanted[REMOTE_INDEXES] = {[REMOTE_INDEX_PRODUCER_SNAPSHOT] = &content};
    RETURN_IF_ERROR(load_indexes(t, segment, wanted));
    return producers_restore(&t->producers, content.data, content.size, text);
}

/* Also adds the batches to `summary`, unless that is NULL. */
static enum err replay_segment(struct replay_task *t, const struct remote_segment *segment,
                               int64_t end_offset, struct segment_summary *summary)
{
    struct object_scan scan = {.call = &t->call,
                               .segment = segment,
                               .location = tier_locate(t->replay.partition->remote, segment),
                               .max_message_bytes = t->max_message_bytes};
    enum err e = ERR_NONE;
    while (e == ERR_NONE && scan.downloaded_bytes < segment->size_bytes) {
        struct slice batches = {0};
        struct batch batch;
        e = object_scan_next(&scan, &batches, &t->replay.files.text);
        for (size_t at = 0; at < batches.size; at += batch.size) {
            enum err error = batch_parse(batches.data + at, batches.size - at, &batch, NULL);
            ASSERT(error == ERR_NONE);
            if (batch.producer_id >= 0 && batch.base_offset < end_offset) {
                struct producer_append append = producer_append_of(&batch, batches.data + at);
                producers_update(&t->producers, &append);
            }
            if (summary != NULL) {
                segment_summary_append(summary, &batch, t->index_interval_bytes);
            }
        }
    }
    t->replay.downloaded_bytes += scan.downloaded_bytes;
    t->unreadable = e != ERR_NONE ? segment : NULL;
    object_scan_free(&scan);
    return e;
}

static enum err build_indexes(struct replay_task *t, const struct remote_segment *segment)
{
    struct log_export *files = &t->replay.files;
    struct segment_summary summary = segment_summary_empty(segment->start_offset);
    enum err e = replay_segment(t, segment, INT64_MAX, &summary);
    index_add_time(&summary.index, summary.base_offset, summary.max_timestamp,
                   summary.max_timestamp_offset);
    index_encode(&summary.index, &files->offset_index, &files->time_index);
    index_free(&summary.index);
    txns_encode(&t->producers.aborted, segment->start_offset, segment->end_offset + 1,
                &files->txn_index);
    return e;
}

/* Starts again with no producers if a transaction is open at a gap after segment `i`. Its marker
 * may be lost, and it would then never end. Its earlier records stay hidden, because a
 * read_committed read fails when its search for the marker reaches the gap. */
static void pass_gap_after(struct replay_task *t, size_t i)
{
    int64_t next = i > 0 ? t->segments[i - 1]->start_offset : t->replay.offset;
    if (i < t->count && t->ends[i] < next && t->producers.open.count > 0) {
        producers_free(&t->producers);
    }
}

/* Advances the producer state, which is that at the end of segment `i`, to the wanted offset. */
static enum err replay_after(struct replay_task *t, size_t i)
{
    for (; i > 0; i--) {
        pass_gap_after(t, i);
        RETURN_IF_ERROR(replay_segment(t, t->segments[i - 1], t->ends[i - 1], NULL));
    }
    pass_gap_after(t, 0);
    return ERR_NONE;
}

static void replay_run(void *ctx, struct env_fs *fs)
{
    struct replay_task *t = ctx;
    struct log_export *files = &t->replay.files;
    enum err e = ERR_NOT_FOUND;
    size_t i = 0;
    t->call.objects.fs = fs;
    struct bytes *wanted[] = {
        &files->offset_index, &files->time_index,
        &files->producer_snapshot, [REMOTE_INDEX_TRANSACTION] = &files->txn_index};
    if (t->replay.reuses_indexes && load_indexes(t, t->replay.indexed, wanted) == ERR_NONE) {
        return;
    }
    log_export_free(files);
    err_set(&files->text, "no remote segment has a producer snapshot from which to replay");
    for (; i < t->count; i++) {
        if (t->segments[i]->end_offset + 1 == t->ends[i]) {
            e = load_snapshot(t, t->segments[i]);
        }
        if (e != ERR_NOT_FOUND && e != ERR_CORRUPT) {
            break;
        }
        producers_free(&t->producers);
    }
    e = i == t->count && t->is_complete ? ERR_NONE : e;
    e = e == ERR_NONE ? replay_after(t, i) : e;
    files->error =
        e == ERR_NONE && t->replay.indexed != NULL ? build_indexes(t, t->replay.indexed) : e;
    producers_snapshot(&t->producers, &files->producer_snapshot);
    producers_free(&t->producers);
}

static void replay_finished(void *ctx)
{
    struct replay_task *t = ctx;
    const struct tiered_partition *partition = t->replay.partition;
    enum err e = t->replay.files.error;
    bool is_damage = e == ERR_NOT_FOUND || e == ERR_CORRUPT;
    if (is_damage && t->unreadable != NULL && !remote_segment_is_damaged(t->unreadable)) {
        struct remote_location at = tier_locate(partition->remote, t->unreadable);
        remote_damage_record(partition->tier, &at,
                             e == ERR_CORRUPT ? REMOTE_CORRUPT : REMOTE_MISSING,
                             t->replay.files.text.text);
    } else if (!is_damage && e != ERR_NONE && e != ERR_CANCELLED) {
        tier_note_store_error(partition->tier);
    }
    t->replay.done(&t->replay);
}

static void replay_release(void *ctx)
{
    struct replay_task *t = ctx;
    for (size_t i = 0; i < t->count; i++) {
        mem_free(t->segments[i]);
    }
    log_export_free(&t->replay.files);
}

/* Returns the start of the gap that ends at `offset` if the replay may pass it, or else `offset`.
 * A gap between segments does not prove a loss if the remote log metadata has lost records. */
static int64_t skip_gap(const struct remote_replay *replay, int64_t offset)
{
    const struct tiered_partition *partition = replay->partition;
    int64_t start = log_start(partition->log);
    if (!replay->skips_gaps || offset <= start) {
        return offset;
    }
    struct remote_lineage below = {log_leader_epochs(partition->log), offset};
    int64_t end = remote_log_highest_offset(partition->remote, below) + 1;
    if (end <= start) {
        return 0; /* No segment before the gap is part of the log. */
    }
    return remote_log_is_complete(partition->remote) ? end : offset;
}

void remote_replay_start(const struct remote_replay *replay)
{
    static const struct env_task_ops ops = {replay_run, replay_finished, replay_release};
    const struct tiered_partition *partition = replay->partition;
    const struct log *log = partition->log;
    struct tier *tier = partition->tier;
    struct replay_task *t = env_task_new(sizeof *t, &tier->tasks, &ops);
    int64_t offset = skip_gap(replay, replay->offset);
    t->replay = *replay;
    t->call = (struct remote_call){{.store = tier->store, .cancelled = replay->cancelled},
                                   &tier->storage};
    t->max_message_bytes = log_configuration(log)->max_message_bytes;
    t->index_interval_bytes = log_configuration(log)->index_interval_bytes;
    for (int64_t valid_end = 0; t->count < SEGMENTS_MAX; t->count++) {
        const struct remote_segment *segment =
            remote_log_find(partition->remote, tier_lineage(partition), offset - 1, &valid_end);
        if (segment == NULL) {
            break;
        }
        t->segments[t->count] = remote_segment_clone(segment);
        t->ends[t->count] = offset;
        offset = skip_gap(replay, segment->start_offset);
    }
    t->is_complete = offset <= log_start(log);
    tier_submit(tier, ENV_WORKER_REMOTE_READ, &t->task);
}
