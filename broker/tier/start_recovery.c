/* Recovers what a replica has lost where its remote and local records meet.
 *
 * Happy path: a lost producer snapshot is taken from the remote segment that ends there. Replicas
 * roll at different offsets, so it may be an earlier snapshot, plus the remote batches after it.
 * Lost first segments show as a gap before the local log, which is then repaired like any damage.
 *
 * Failure modes: an unreadable snapshot is replaced by an earlier one. If the batches cannot be
 * read either, the replica keeps trying, and hides its transactions meanwhile. */
#include <sys/param.h>

#include "common/base/assert.h"
#include "broker/tier/tier_internal.h"

enum { SEGMENTS_MAX = 8, RETRY_MS = 200 };

struct snapshot_recovery {
    struct env_task task;
    struct tiered_partition *partition;
    int64_t end_offset;
    int32_t leader_epoch; /* Of the record before end_offset. */
    int32_t max_message_bytes;
    /* The segments before end_offset, the last one first. Each is used below ends[i]. */
    struct remote_segment *segments[SEGMENTS_MAX];
    int64_t ends[SEGMENTS_MAX];
    size_t count;
    bool is_complete; /* There is no earlier remote segment. */
    size_t current;
    struct producers producers;
    struct bytes snapshot;
    enum err error;
    struct err_text text;
};

static void replay_batches(void *ctx, struct slice batches)
{
    struct snapshot_recovery *r = ctx;
    struct batch batch;
    for (size_t at = 0; at < batches.size; at += batch.size) {
        enum err error = batch_parse(batches.data + at, batches.size - at, &batch, NULL);
        ASSERT(error == ERR_NONE);
        if (batch.producer_id >= 0 && batch.base_offset < r->ends[r->current]) {
            struct producer_append append = producer_append_of(&batch, batches.data + at);
            producers_update(&r->producers, &append);
        }
    }
}

/* Loads the snapshot of the current segment, or replays its batches. */
static enum err read_segment(struct snapshot_recovery *r, struct env_fs *fs, bool replays)
{
    const struct tier *tier = r->partition->tier;
    const struct remote_segment *segment = r->segments[r->current];
    struct remote_call call = {{.store = tier->store, .fs = fs}, &tier->storage};
    struct remote_location at = tier_locate(r->partition->remote, segment);
    struct remote_manifest *manifest = NULL;
    struct bytes content = {0};
    enum err e = remote_objects_read_manifest(&call, &at, segment->size_bytes, &manifest, &r->text);
    if (e == ERR_NONE && replays) {
        struct batch_visitor visitor = {r->max_message_bytes, replay_batches, r};
        e = object_check_batches(&call, &at, segment, manifest, visitor, &r->text);
    } else if (e == ERR_NONE) {
        e = remote_objects_read_index(&call, &at, manifest, REMOTE_INDEX_PRODUCER_SNAPSHOT,
                                      &content, &r->text);
        e = e == ERR_NONE ? producers_restore(&r->producers, content.data, content.size, &r->text)
                          : e;
    }
    bytes_free(&content);
    remote_manifest_free(manifest);
    return e;
}

static void recovery_run(void *ctx, struct env_fs *fs)
{
    struct snapshot_recovery *r = ctx;
    enum err e = ERR_NOT_FOUND;
    err_set(&r->text, "no remote segment has a snapshot from which it can be replayed");
    for (; r->current < r->count; r->current++) {
        if (r->segments[r->current]->end_offset + 1 == r->ends[r->current]) {
            e = read_segment(r, fs, false);
        }
        if (e != ERR_NOT_FOUND && e != ERR_CORRUPT) {
            break;
        }
        producers_free(&r->producers);
    }
    e = r->current == r->count && r->is_complete ? ERR_NONE : e;
    while (e == ERR_NONE && r->current > 0) {
        r->current--;
        e = read_segment(r, fs, true);
    }
    producers_snapshot(&r->producers, &r->snapshot);
    producers_free(&r->producers);
    r->error = e;
}

static void recovery_finished(void *ctx)
{
    struct snapshot_recovery *r = ctx;
    struct tiered_partition *partition = r->partition;
    struct start_recovery *state = &partition->start;
    state->is_running = false;
    tiered_partition_wake(partition);
    if (partition->log == NULL || partition->tier->is_stopping ||
        log_epoch_at(partition->log, r->end_offset - 1) != r->leader_epoch) {
        return;
    }
    if (r->error == ERR_NONE &&
        log_restore_first_snapshot(partition->log, r->end_offset, &r->snapshot)) {
        state->copy_needs_snapshot = false;
        tier_reset_backoff(&state->backoff);
        state->backoff.due_ms = env_now_ms(partition->tier->env) + RETRY_MS;
        return;
    }
    if (r->error == ERR_NONE) {
        err_set(&r->text, "the log is being changed, or its disk is full");
    } else if (r->current < r->count && (r->error == ERR_NOT_FOUND || r->error == ERR_CORRUPT)) {
        struct remote_location at = tier_locate(partition->remote, r->segments[r->current]);
        remote_damage_record(partition->tier, &at,
                             r->error == ERR_CORRUPT ? REMOTE_CORRUPT : REMOTE_MISSING,
                             r->text.text);
    } else {
        tier_note_store_error(partition->tier);
    }
    err_wrap(&r->text,
             "cannot restore the producer snapshot at offset %lld (if this persists, move the "
             "replica to another broker, or delete the earlier records)",
             (long long)r->end_offset);
    tiered_partition_fail(partition, &state->backoff, &r->text);
}

static void recovery_release(void *ctx)
{
    struct snapshot_recovery *r = ctx;
    for (size_t i = 0; i < r->count; i++) {
        mem_free(r->segments[i]);
    }
    bytes_free(&r->snapshot);
}

/* Returns the offset after the replica's last remote record below `offset`, or its log start
 * offset. */
static int64_t remote_end_below(const struct tiered_partition *partition, int64_t offset)
{
    struct remote_lineage lineage = {log_leader_epochs(partition->log), offset};
    return MAX(remote_log_highest_offset(partition->remote, lineage) + 1,
               log_start(partition->log));
}

static void recover_snapshot(struct tiered_partition *partition)
{
    static const struct env_task_ops ops = {recovery_run, recovery_finished, recovery_release};
    struct snapshot_recovery *r = env_task_new(sizeof *r, &partition->tier->tasks, &ops);
    int64_t offset = log_first_base_offset(partition->log);
    r->partition = partition;
    r->end_offset = offset;
    r->leader_epoch = log_epoch_at(partition->log, offset - 1);
    r->max_message_bytes = log_configuration(partition->log)->max_message_bytes;
    for (int64_t valid_end = 0; r->count < SEGMENTS_MAX; r->count++) {
        const struct remote_segment *segment =
            remote_log_find(partition->remote, tier_lineage(partition), offset - 1, &valid_end);
        if (segment == NULL) {
            break;
        }
        r->segments[r->count] = remote_segment_clone(segment);
        r->ends[r->count] = offset;
        offset = segment->start_offset;
    }
    r->is_complete = remote_end_below(partition, offset) == log_start(partition->log);
    partition->start.is_running = true;
    tier_submit(partition->tier, ENV_WORKER_REMOTE_READ, &r->task);
}

/* Returns true once no segments are missing, or the log has listed them. That happens once after
 * each start, because a repair that finds no copy leaves the gap as it was. */
static bool check_first_segments(struct tiered_partition *partition)
{
    struct log *log = partition->log;
    int64_t offset = MAX(remote_end_below(partition, log_local_start(log)),
                         remote_log_deleted_end(partition->remote, tier_lineage(partition)));
    return offset >= log_local_start(log) || log_epoch_at(log, offset) < 0 ||
           log_restore_first_segments(log, offset);
}

void start_recovery_review(struct tiered_partition *partition)
{
    struct start_recovery *state = &partition->start;
    if (state->is_running || !remote_log_is_loaded(partition->remote)) {
        return;
    }
    state->has_checked_segments = state->has_checked_segments || check_first_segments(partition);
    if (!state->has_checked_segments) {
        tiered_partition_wake_at(partition, env_now_ms(partition->tier->env) + RETRY_MS);
    } else if (!state->copy_needs_snapshot && !log_lacks_first_snapshot(partition->log)) {
        tier_reset_backoff(&state->backoff);
    } else if (state->backoff.due_ms > env_now_ms(partition->tier->env)) {
        tiered_partition_wake_at(partition, state->backoff.due_ms);
    } else {
        recover_snapshot(partition);
    }
}
