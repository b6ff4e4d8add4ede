/* Recovers what a replica has lost where its remote and local records meet.
 *
 * Happy path: a lost producer snapshot is derived from the remote segments (remote_replay.c).
 * Lost first segments show as a gap before the local log, which is then repaired like any damage.
 *
 * Failure modes: while those segments are unreadable, the replica keeps trying, and hides its
 * transactions meanwhile. If the remote log metadata is unavailable, the replica repairs every
 * segment that it has lost, whether or not that is remote. */
#include "broker/log/log.h"
#include "broker/log/repair/local_start.h"
#include "broker/tier/tier_internal.h"

enum { RETRY_MS = 200, METADATA_WAIT_MS = 10000 };

static void on_replayed(struct remote_replay *replay)
{
    struct tiered_partition *partition = replay->partition;
    struct start_recovery *state = &partition->start;
    struct log_export *files = &replay->files;
    state->is_running = false;
    tiered_partition_wake(partition);
    if (partition->log == NULL || partition->tier->is_stopping ||
        log_epoch_at(partition->log, replay->offset - 1) != state->leader_epoch) {
        return;
    }
    if (files->error == ERR_NONE &&
        log_restore_first_snapshot(partition->log, replay->offset, &files->producer_snapshot)) {
        state->upload_needs_snapshot = false;
        tier_reset_backoff(&state->backoff);
        state->backoff.due_ms = env_now_ms(partition->tier->env) + RETRY_MS;
        return;
    }
    if (files->error == ERR_NONE) {
        err_set(&files->text, "the log is being changed");
    }
    err_wrap(&files->text,
             "cannot restore the producer snapshot at offset %lld (if this persists, move the "
             "replica to another broker, or delete the earlier records)",
             (long long)replay->offset);
    tiered_partition_fail(partition, &state->backoff, &files->text);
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
    int64_t offset = log_first_base_offset(partition->log);
    partition->start.leader_epoch = log_epoch_at(partition->log, offset - 1);
    partition->start.is_running = true;
    remote_replay_start(&(struct remote_replay){
        .partition = partition, .offset = offset, .skips_gaps = true, .done = on_replayed});
}

/* Returns true if no segments are missing, or the log has begun to list them. */
static bool restore_from(struct log *log, int64_t offset)
{
    /* Without its leader epoch, a remote record is not recognized. Only the saved start then shows
     * that segments were lost. */
    if (log_epoch_at(log, offset) < 0) {
        int64_t saved = log_saved_local_start(log);
        offset = saved >= 0 ? MAX(offset, saved) : log_local_start(log);
    }
    return offset >= log_local_start(log) || log_restore_first_segments(log, offset);
}

/* This succeeds once after each start, because a repair that finds no copy leaves the gap as it
 * was. */
static bool check_first_segments(struct tiered_partition *partition)
{
    struct log *log = partition->log;
    int64_t saved = log_saved_local_start(log);
    int64_t deleted_end = remote_log_deleted_end(partition->remote, tier_lineage(partition));
    /* Lost leader epochs look like a deletion, but a deletion raises the saved start first. */
    deleted_end = saved >= 0 ? MIN(deleted_end, saved) : deleted_end;
    return restore_from(log, MAX(remote_end_below(partition, log_local_start(log)), deleted_end));
}

void start_recovery_review_saved_start(struct tiered_partition *partition)
{
    struct start_recovery *state = &partition->start;
    struct log *log = partition->log;
    int64_t saved = log_saved_local_start(log);
    int64_t now_ms = env_now_ms(partition->tier->env);
    if (saved < 0 || saved >= log_first_base_offset(log) || !start_recovery_is_pending(partition)) {
        log_save_local_start(log);
    } else if (!state->has_checked_segments && log_start(log) < log_local_start(log)) {
        /* The attempt repeats until the gap is listed, because a full disk can fail it. */
        if (now_ms >= state->attached_ms + METADATA_WAIT_MS) {
            (void)restore_from(log, MAX(saved, log_start(log)));
        }
        tiered_partition_wake_at(partition, now_ms + RETRY_MS);
    }
}

bool start_recovery_is_pending(const struct tiered_partition *partition)
{
    return !partition->start.has_checked_segments ||
           log_is_restoring_first_segments(partition->log);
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
    } else if (!state->upload_needs_snapshot && !log_lacks_first_snapshot(partition->log)) {
        tier_reset_backoff(&state->backoff);
    } else if (state->backoff.due_ms > env_now_ms(partition->tier->env)) {
        tiered_partition_wake_at(partition, state->backoff.due_ms);
    } else {
        recover_snapshot(partition);
    }
}
