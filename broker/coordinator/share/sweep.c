/* Keeps a partition of __share_group_state small, in sweeps over its states that run in slices.
 *
 * Happy path: a sweep deletes the state of deleted topics. One kind of sweep also writes a new
 * snapshot of each state that has had none for a whole interval, because one idle state would
 * otherwise hold back the log's start. Another finds the oldest snapshot that is still needed, and
 * deletes the log before it.
 *
 * Failure modes: whatever fails is tried again in the next periodic sweep. */
#include "broker/coordinator/share/share_internal.h"
#include "broker/metadata/held_topics.h"
#include "common/wire/kafka_error.h"

static int64_t log_end_of(const struct share_shard *shard)
{
    const struct log *log = replica_log(shard->base.replica);
    return log != NULL ? log_assigned_end(log) : 0;
}

static void start_next_sweep(struct share_shard *shard)
{
    shard->running_purposes = shard->wanted_purposes;
    shard->wanted_purposes = 0;
    if (shard->running_purposes != 0) {
        shard->prune_offset = log_end_of(shard);
        shard_scan_begin(&shard->base, &shard->scan);
        coordinator_turn_request(&shard->base, &shard->turn, NULL);
    }
}

void sweep_request(struct share_shard *shard, unsigned purpose)
{
    shard->wanted_purposes |= purpose;
    if (shard->running_purposes == 0) {
        start_next_sweep(shard);
    }
}

static void prune_log(struct coordinator_wait *wait, enum kafka_error error)
{
    struct share_shard *shard = CONTAINER_OF(wait, struct share_shard, prune_wait);
    if (shard->base.state != SHARD_ACTIVE) {
        return;
    }
    const struct log *log = replica_log(shard->base.replica);
    int64_t record_count = log != NULL ? shard->prune_offset - log_start(log) : 0;
    if (error == KAFKA_NONE && record_count > 0) {
        ASSERT(shard->scan.current == NULL); /* The sweep has seen every state's snapshot. */
        error = replica_delete_records(shard->base.replica, &shard->prune_offset);
        shard->service->metrics.pruned_record_count += error == KAFKA_NONE ? record_count : 0;
    }
    if (error != KAFKA_NONE && record_count > 0) {
        env_warn(shard->base.coordinator->env,
                 "cannot delete the obsolete records of %s-%d: %s; check the partition's "
                 "in-sync replicas, and that its cleanup.policy is delete",
                 shard->base.coordinator->machine->topic, shard->base.partition,
                 kafka_error_name(error));
    }
    start_next_sweep(shard);
}

static void visit_state(struct share_shard *shard, const struct stored_state *state,
                        struct coordinator_batch *batch)
{
    bool awaits_topic = stored_state_awaits_topic(state);
    /* A snapshot records the adoption, so that a later deletion of the topic is recognized. */
    bool was_adopted = !awaits_topic && stored_state_is_inherited(state);
    if (!awaits_topic && image_topic_by_id(shard->service->image, &state->value.topic_id) == NULL &&
        !held_topic_exists(shard->service->image, &state->value.topic_id)) {
        stored_state_add_tombstone(batch, state);
    } else if (was_adopted || ((shard->running_purposes & SWEEP_COLD_SNAPSHOTS) != 0 &&
                               state->snapshot_offset < shard->cold_offset)) {
        /* A snapshot may be almost as large as a batch, so it gets its own. */
        struct coordinator_batch own = coordinator_batch_of(&shard->base);
        stored_state_add_snapshot(&own, stored_state_group_id(state), state, &state->value);
        shard->has_new_records |= share_shard_append(&own) != KAFKA_NONE;
    }
    if (state->snapshot_offset < shard->prune_offset) {
        shard->prune_offset = state->snapshot_offset;
    }
}

static void run_slice(struct coordinator_turn *turn)
{
    struct share_shard *shard = CONTAINER_OF(turn, struct share_shard, turn);
    struct coordinator_batch batch = coordinator_batch_of(&shard->base);
    while (shard->scan.current != NULL && !coordinator_batch_is_full(&batch) &&
           !scheduler_turn_is_over(shard->base.coordinator->env)) {
        visit_state(shard, shard_scan_next(&shard->scan), &batch);
    }
    (void)share_shard_append(&batch); /* The next sweep finds the same states. */
    if (shard->scan.current != NULL) {
        coordinator_turn_request(&shard->base, turn, NULL);
        return;
    }
    if ((shard->running_purposes & SWEEP_COLD_SNAPSHOTS) != 0) {
        shard->cold_offset = log_end_of(shard);
    }
    if ((shard->running_purposes & SWEEP_PRUNE) != 0) {
        /* An old snapshot is obsolete only when the record that replaces it is committed. If the
         * snapshot at offset 10 were deleted while only this broker had the one at 13, the next
         * coordinator could find neither. */
        coordinator_await(&shard->base, &shard->prune_wait);
    } else {
        start_next_sweep(shard);
    }
}

static bool on_cold_timer(struct coordinator_timer *timer)
{
    struct share_shard *shard = CONTAINER_OF(timer, struct share_shard, cold_timer);
    coordinator_timer_after(&shard->base, timer, shard->service->config.cold_snapshot_ms);
    /* A log that does not grow needs no pruning. */
    if (shard->has_new_records) {
        shard->has_new_records = false;
        sweep_request(shard, SWEEP_COLD_SNAPSHOTS);
    }
    return true;
}

static bool on_prune_timer(struct coordinator_timer *timer)
{
    struct share_shard *shard = CONTAINER_OF(timer, struct share_shard, prune_timer);
    coordinator_timer_after(&shard->base, timer, shard->service->config.prune_interval_ms);
    sweep_request(shard, SWEEP_PRUNE);
    return true;
}

/* No sweep starts at once. The previous leader may have stored state for a topic that this broker's
 * metadata does not have yet, and a sweep would take that topic for deleted. */
void sweep_start_timers(struct coordinator_shard *base)
{
    struct share_shard *shard = share_shard_of(base);
    shard->turn.run = run_slice;
    shard->prune_wait.done = prune_log;
    shard->cold_timer.fire = on_cold_timer;
    shard->prune_timer.fire = on_prune_timer;
    shard->cold_offset = log_end_of(shard);
    shard->has_new_records = true;
    coordinator_timer_after(base, &shard->cold_timer, shard->service->config.cold_snapshot_ms);
    coordinator_timer_after(base, &shard->prune_timer, shard->service->config.prune_interval_ms);
}
