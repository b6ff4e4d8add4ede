/* The life cycle of a tiered partition, and its review, which starts the work that plan/ finds due.
 *
 * Happy path: a replica first catches up with the remote log metadata, and a leader does so again
 * in each epoch. Every replica then deletes the local segments whose remote segments it has
 * verified. The leader also copies segments, advances the log start offset and deletes obsolete
 * remote segments.
 *
 * Failure modes: a review derives everything from the log and the replayed metadata, so work that
 * a failure, a crash or a leader change has interrupted is simply found again.
 *
 * The log, the store and __remote_log_metadata fail independently, and a remote segment is often
 * the only copy of its records. The module therefore keeps these invariants, which
 * tests/sim/checkers/remote_segments.c and tiered_retention.c check:
 *
 * 1. A finished segment is complete, and has only committed records (upload.c). If the leader
 * uploaded beyond the last stable offset, the store could keep records that the next leader
 * truncates.
 *
 * 2. A replica gives up local records only after it has found their copy itself
 * (verification.c). Broker 1 may have uploaded offsets 200 to 299 to a mistyped bucket, and
 * brokers 2 and 3 would delete records that they can never read. The copy must have the
 * replica's leader epochs: after an unclean election, offsets 200 to 299 of epoch 1 are no copy
 * of those of epoch 2.
 *
 * 3. The log start offset passes only records that have expired or were deleted
 * (plan/retention.c). If the metadata has lost the segment 0 to 99, a leader that started its
 * log at 100 would turn a repairable gap into a deletion on all replicas. A read of the gap
 * fails instead.
 *
 * 4. Objects are deleted only on current evidence (deletion.c). A broker with old metadata does
 * not know a new topic, and would take its segments for those of a deleted one.
 *
 * 5. No object is left behind. COPY_SEGMENT_STARTED is committed before the first put, and
 * orphan.c deletes the segments of a deleted topic whose last leader is down. */
#include "broker/log/cleaner/removal.h"
#include "broker/metadata/restores.h"
#include "broker/tier/tier_internal.h"

void tiered_partition_free(struct tiered_partition *partition)
{
    struct tier *tier = partition->tier;
    ASSERT(partition->log == NULL);
    upload_free(partition);
    deletion_free(partition);
    verification_free(partition);
    tier->hooks->free_partition(partition);
    HASH_DEL(tier->by_key, partition);
    list_remove(&partition->review_node);
    env_timer_cancel(tier->env, &partition->timer);
    tier_reset_backoff(&partition->upload_backoff);
    tier_reset_backoff(&partition->delete_backoff);
    tier_reset_backoff(&partition->start.backoff);
    remote_log_close(partition->remote);
    mem_free(partition->unfinished);
    mem_free(partition);
}

struct tiered_partition *tiered_partition_attach(struct tier *tier, const char *topic,
                                                 const struct uuid *topic_id, int32_t partition,
                                                 struct log *log,
                                                 const struct tiered_replica_ops *ops,
                                                 void *replica)
{
    struct tiered_partition *tiered = tier_get_partition(tier, topic, topic_id, partition);
    ASSERT(tiered->log == NULL);
    tiered->log = log;
    tiered_partition_set_mode(tiered, TIER_MODE_ATTACHED);
    tiered->remote->may_borrow = restores_state(tier->config.image, topic_id) >= 0;
    tiered->ops = ops;
    tiered->replica = replica;
    tiered->is_synced = false;
    tiered->start.has_checked_segments = false;
    tiered->start.attached_ms = env_now_ms(tier->env);
    tiered->synced_epoch = -1;
    tiered->verified_end = -1;
    tier->hooks->attached(tiered);
    tiered->discard = (struct log_discard_wait){0};
    tiered->overdue = (struct overdue_records){.attached_end = log_end(log)};
    tiered->damage.repair_offset = -1;
    tiered->backlog_since_ms = -1;
    /* Tiering may just have been enabled again. The replica must not rely on segments whose
     * deletion another broker has already sent. */
    bool may_be_deleting = log_configuration(log)->remote_delete_on_disable;
    tiered->settled_ms = may_be_deleting ? env_now_ms(tier->env) + TIER_TRANSIT_MS : 0;
    tiered->sync_after_ms = 0;
    tiered_partition_wake(tiered);
    return tiered;
}

/* A deleted topic's partition is kept as long as its objects, so that it remembers the removal. */
static bool is_topic_held(const struct tiered_partition *partition)
{
    return image_topic_by_id(partition->tier->config.image, &partition->key.topic_id) == NULL &&
           !tier_is_orphan(partition->tier, partition->remote);
}

static enum tier_mode choose_detached_mode(const struct tiered_partition *partition)
{
    if (partition->tier->was_image_replaced) {
        return TIER_MODE_DETACHED;
    }
    if (is_topic_held(partition)) {
        return TIER_MODE_HELD;
    }
    return tier_is_orphan(partition->tier, partition->remote) ? TIER_MODE_ORPHAN
                                                              : TIER_MODE_DETACHED;
}

void tiered_partition_detach(struct tiered_partition *partition)
{
    ASSERT(partition->log != NULL);
    upload_cancel(partition);
    verification_cancel(partition);
    remote_request_cancel(&partition->sync);
    tier_reset_backoff(&partition->upload_backoff);
    log_delay_compaction(partition->log, 0);
    partition->log = NULL;
    partition->replica = NULL;
    tiered_partition_set_mode(partition, choose_detached_mode(partition));
    remote_damage_review(partition);
    partition->tier->hooks->detached(partition);
    tiered_partition_wake(partition);
}

static void on_synced(struct remote_request *request, enum err error, const char *why)
{
    struct tiered_partition *partition = CONTAINER_OF(request, struct tiered_partition, sync);
    if (error != ERR_NONE) {
        struct err_text text;
        err_set(&text, "cannot read the metadata of remote segments: %s", why);
        tiered_partition_fail(partition, &partition->upload_backoff, &text);
        return;
    }
    if (partition->settled_ms > partition->sync_after_ms && partition->remote->segment_count > 0) {
        partition->sync_after_ms = partition->settled_ms;
    } else {
        partition->settled_ms = 0;
        partition->is_synced = true;
        partition->synced_epoch = partition->sync_epoch;
    }
    tiered_partition_wake(partition);
}

static void start_sync(struct tiered_partition *partition, int32_t leader_epoch)
{
    int64_t due_ms = MAX(partition->sync_after_ms, partition->upload_backoff.due_ms);
    if (due_ms > env_now_ms(partition->tier->env)) {
        tiered_partition_wake_at(partition, due_ms);
    } else if (partition->sync.wait == NULL) {
        partition->sync_epoch = leader_epoch;
        partition->sync.done = on_synced;
        remote_log_sync(partition->remote, &partition->sync);
    }
}

void tiered_partition_skip_deleted(struct tiered_partition *partition)
{
    if (partition->is_synced && remote_log_is_loaded(partition->remote)) {
        struct tier_view view = tiered_partition_view(partition);
        partition->ops->advance_start(partition->replica, retention_deleted_end(&view));
    }
}

int64_t tiered_partition_retention_limit(const struct tiered_partition *partition,
                                         int64_t high_watermark)
{
    return partition != NULL ? partition->tier->hooks->retention_limit(partition, high_watermark)
                             : high_watermark;
}

static void apply_retention(struct tiered_partition *partition)
{
    struct tier_view view = tiered_partition_view(partition);
    view.log.high_watermark = tiered_partition_retention_limit(partition, view.log.high_watermark);
    int64_t start =
        retention_plan_start(&view, log_expired_end(partition->log, view.log.high_watermark));
    if (start == view.log.start) {
        return;
    }
    int64_t deleted_end = retention_deleted_end(&view);
    int64_t existing_start = MAX(view.log.start, deleted_end);
    if (existing_start > view.log.start) {
        tier_log_line(partition, LOGGER_INFO,
                      "offsets %lld to %lld have been deleted, so the log starts after them",
                      (long long)view.log.start, (long long)existing_start - 1);
    }
    if (start > existing_start) {
        tier_log_line(partition, LOGGER_INFO,
                      "retention advances the log start offset from %lld to %lld",
                      (long long)existing_start, (long long)start);
    }
    partition->ops->advance_start(partition->replica, start);
    view = tiered_partition_view(partition);
    partition->summary = retention_summarize(&view);
}

static void start_planned_work(struct tiered_partition *partition, bool may_delete)
{
    if (may_delete) {
        deletion_track_unfinished(partition);
    }
    struct tier_plan plan = tiered_partition_plan(partition, may_delete);
    if (tier_mode_has_replica(partition->mode)) {
        upload_review(partition, &plan.upload);
    }
    if (may_delete) {
        deletion_review(partition, &plan.deletion);
    }
}

static void review_leader(struct tiered_partition *partition)
{
    bool may_delete = tiered_partition_may_delete(partition);
    if (may_delete && partition->mode != TIER_MODE_MIRROR_ONLY) {
        apply_retention(partition);
    }
    remote_log_rewrite_lost_records(partition->remote, log_start(partition->log),
                                    log_local_start(partition->log));
    partition->tier->hooks->review_leader(partition);
    start_planned_work(partition, may_delete);
}

/* Forgets the work of a leader. The leader that continues it reports its own failures. */
static void review_follower(struct tiered_partition *partition)
{
    if (partition->was_leader) {
        upload_cancel(partition);
    }
    tier_reset_backoff(&partition->delete_backoff);
    partition->backlog_since_ms = -1;
    partition->summary.obsolete_bytes = 0;
    partition->summary.obsolete_segments = 0;
}

static void review_replica(struct tiered_partition *partition)
{
    struct tiered_replica_state state = partition->ops->state(partition->replica);
    if (!state.is_leader) {
        review_follower(partition);
    }
    partition->was_leader = state.is_leader;
    partition->tier->hooks->review_replica(partition);
    bool is_tiered = log_configuration(partition->log)->tiered;
    if (!partition->is_synced ||
        (state.is_leader && state.leader_epoch != partition->synced_epoch)) {
        start_sync(partition, state.leader_epoch);
    }
    if (partition->is_synced && is_tiered && tier_recover_epochs(partition)) {
        start_recovery_review(partition);
    }
    struct tier_view view = tiered_partition_view(partition);
    partition->summary = view.summary = retention_summarize(&view);
    tiered_partition_set_mode(partition, chain_choose_mode(&view));
    if (tiered_partition_leads(partition)) {
        review_leader(partition);
    }
    if (!is_tiered) { /* The log keeps all records, and the leader replaces damaged copies. */
        verification_review(partition, 0);
        return;
    }
    remote_damage_review(partition);
    if (!state.is_leader && partition->is_synced) {
        start_planned_work(partition, false);
    }
    /* The log also rolls its expired active segment, for which no metadata is needed. */
    bool may_trim = partition->mode == TIER_MODE_TIERED;
    int64_t expired_end =
        log_apply_local_retention(partition->log, may_trim ? verification_end(partition) : 0);
    verification_review(partition, may_trim ? expired_end : 0);
    start_recovery_review_saved_start(partition);
}

static void report_changes(struct tiered_partition *partition)
{
    struct tiered_partition_status status = tiered_partition_status(partition);
    int64_t reported[] = {status.is_known,       status.remote_end_offset, status.remote_bytes,
                          status.copy_lag_bytes, status.delete_lag_bytes,  status.failure.since_ms};
    _Static_assert(sizeof reported == sizeof partition->reported, "one copy of each value");
    if (partition->tier->hooks->poll_status(partition) ||
        memcmp(reported, partition->reported, sizeof reported) != 0) {
        memcpy(partition->reported, reported, sizeof reported);
        partition->ops->status_changed(partition->replica);
    }
}

static void review_without_replica(struct tiered_partition *partition)
{
    bool is_held = is_topic_held(partition);
    bool has_hold_ended = partition->mode == TIER_MODE_HELD && !is_held &&
                          tier_is_orphan(partition->tier, partition->remote);
    bool is_in_use = partition->tier->hooks->review_detached(partition, has_hold_ended);
    if (tier_mode_saw_removal(partition->mode)) {
        tiered_partition_set_mode(partition, is_held ? TIER_MODE_HELD : TIER_MODE_ORPHAN);
    }
    if (tier_owns_orphan(partition)) {
        start_planned_work(partition, true);
    } else if (!is_held && partition->upload == NULL && partition->deletion == NULL && !is_in_use &&
               partition->verification == NULL && !partition->start.is_running) {
        tiered_partition_free(partition);
    }
}

void tiered_partition_review(struct tiered_partition *partition)
{
    if (tier_mode_has_replica(partition->mode)) {
        review_replica(partition);
        report_changes(partition);
    } else {
        review_without_replica(partition);
    }
}
