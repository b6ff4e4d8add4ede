/* Hands a partition over to another leader without losing or duplicating a record.
 *
 * Happy path: the metadata asks for a handover (controller/partitions/handover.c). Once the ISR is
 * nearly caught up, the leader pauses: writers defer their records with replica_defer_write(). When
 * every ISR member has the whole log and all appends are answered, the leader asks for the commit
 * with AlterPartition. The metadata then names a new leader, and the pending writes are refused.
 * They are in no log, so their retries are no duplicates (tests/scenarios/replica/handover.txt).
 * Produce requests and transaction markers are deferred before their checks. A coordinator applies
 * its records to its state at once, and defers only their append.
 *
 * Failure modes:
 * - A follower or a disk is slow (handover_judge.c). The leader resumes, and sends the reason.
 * - The controller refuses. The leader resumes only with a new partition epoch, and not on an error
 *   response, because an earlier copy of its request could still be committed.
 * - The controller is silent. The leader resumes after HANDOVER_COMMIT_MAX_MS. Only the leader can
 *   know that a commit came too late, so it is the leader that reports the result.
 *
 * Known limit: a handover can elect a successor that froze just after it caught up. A failover
 * then follows. A partition whose only in-sync replica stops has no successor. */
#include "broker/replica/leader/handover.h"

#include "broker/metadata/evacuations.h"
#include "broker/metrics/counters.h"
#include "broker/replica/leader/handover_judge.h"
#include "broker/replica/replica_internal.h"

enum {
    REVIEW_MS = 100,
    RESEND_MS = 1000,
    BACKOFF_MS = 5000,
    LATE_WARNING_INTERVAL_MS = 10000,
    /* Limits the handovers that run at once, in units of metadata.slice.max.items. A partition's
     * pause therefore does not grow with the number of partitions that are being moved. */
    RUNNING_SLICES_MAX = 2
};

bool replica_is_paused(const struct replica *replica)
{
    const struct handover *handover = replica->handover;
    return handover != NULL &&
           (handover->state == HANDOVER_DRAINING || handover->state == HANDOVER_COMMITTING);
}

bool replica_may_take_over(const struct replica *replica)
{
    return replica->handover_cause != HANDOVER_NONE && replica->role == REPLICA_FOLLOWER &&
           isr_has(replica, replica->manager->config.broker_id);
}

bool replicas_are_handing_over(const struct replica_manager *manager)
{
    return manager->handovers.running_count > 0;
}

void replica_defer_write(struct replica *replica, struct replica_watch *watch, bool goes_first)
{
    ASSERT(replica_is_paused(replica) && watch->fire != NULL);
    struct list *pending = &replica->handover->pending;
    list_push(goes_first ? pending->next : pending, &watch->node);
}

void handover_release(struct list *released)
{
    LIST_DRAIN(watch, released, struct replica_watch, node) {
        watch->fire(watch);
    }
}

static void set_target(struct handover *handover, enum handover_state state)
{
    handover->state = state;
    handover->since_ms = env_now_ms(handover->replica->manager->env);
    handover->target_offset = log_assigned_end(handover->replica->log);
}

static void start_queued(struct replica_manager *manager)
{
    struct handovers *all = &manager->handovers;
    while (!list_empty(&all->queue) &&
           all->running_count / RUNNING_SLICES_MAX < manager->config.replication.slice_items) {
        struct handover *handover = CONTAINER_OF(list_pop(&all->queue), struct handover, node);
        ASSERT(handover->state == HANDOVER_QUEUED);
        all->running_count++;
        set_target(handover, HANDOVER_CATCHING_UP);
        env_timer_after(manager->env, &handover->timer, REVIEW_MS);
        env_post(manager->env, &handover->replica->advance_post);
    }
}

static void enqueue(struct handover *handover)
{
    handover->state = HANDOVER_QUEUED;
    list_push(&handover->replica->manager->handovers.queue, &handover->node);
    start_queued(handover->replica->manager);
}

static void stop_running(struct handover *handover, struct list *released)
{
    struct replica_manager *manager = handover->replica->manager;
    manager->handovers.running_count -= handover_is_running(handover);
    ASSERT(manager->handovers.running_count >= 0);
    handover->state = HANDOVER_ABORTING;
    list_remove(&handover->node);
    if (released != NULL) {
        list_splice(released, &handover->pending);
        start_queued(manager);
    }
}

void handover_end(struct replica *replica, struct list *released)
{
    if (replica->handover != NULL) {
        stop_running(replica->handover, released);
        env_timer_cancel(replica->manager->env, &replica->handover->timer);
        MEM_FREE_AND_NULL(replica->handover);
    }
}

static void send_outcome(struct handover *handover)
{
    if (handover->replica->isr.change == ISR_STEADY) {
        handover->answered_epoch = handover->replica->partition_epoch;
        isr_propose_unchanged(handover->replica, ISR_ENDING_HANDOVER);
    }
}

static void abort_handover(struct handover *handover, enum handover_outcome outcome,
                           int32_t follower_id, struct list *released)
{
    ASSERT(outcome > HANDOVER_READY && !handover->is_committed);
    counters_add(handover->replica->manager->env->counters, METRIC_HANDOVER_ABORTS, 1);
    stop_running(handover, released);
    handover->outcome = outcome;
    handover->follower_id = follower_id;
    send_outcome(handover);
}

static bool is_candidate(const struct handover *handover, int32_t id)
{
    if (handover->cause == HANDOVER_REASSIGNMENT) {
        const struct image_partition *partition = replica_metadata(handover->replica);
        return partition != NULL && !ids_contain(partition->removing, id);
    }
    if (handover->cause == HANDOVER_EVACUATION) {
        return !evacuations_avoid_broker(handover->replica->manager->image, id);
    }
    return handover->cause == HANDOVER_SHUTDOWN || id == handover->replica->replica_ids[0];
}

static int64_t lag_ms_of(const struct replica *replica, const struct follower *follower)
{
    return follower->fault != FOLLOWER_NO_FAULT ? INT64_MAX : follower_lag_ms(replica, follower);
}

static struct handover_verdict judge(const struct handover *handover)
{
    const struct replica *replica = handover->replica;
    int64_t now_ms = env_now_ms(replica->manager->env);
    /* The followers cannot fetch records that a full disk has not written. Their producers have
     * received an error, so the handover does not wait for them. */
    int64_t end = log_full(replica->log) ? log_end(replica->log) : log_assigned_end(replica->log);
    int64_t target = MIN(handover->target_offset, end);
    AUTO_FREE struct handover_follower *followers =
        mem_array((size_t)replica->replica_count, sizeof *followers);
    struct handover_facts facts = {
        .followers = followers,
        .min_isr = replica_min_isr(replica),
        .keeps_only_candidates = handover->cause == HANDOVER_REASSIGNMENT,
        .is_paused = replica_is_paused(replica),
        .elapsed_ms = now_ms - handover->since_ms,
        .is_isr_changing = replica->isr.change != ISR_STEADY,
        .leader_has_target = log_full(replica->log) || replica_local_end(replica) >= target,
        .has_waiting_appends =
            !list_empty(&replica->replicating_appends) || !list_empty(&replica->local_appends),
        .awaits_high_watermark = !list_empty(&replica->replicating_appends)};
    FOR_EACH_ITEM(follower, replica->followers) {
        if (isr_has(replica, follower->id)) {
            followers[facts.follower_count++] =
                (struct handover_follower){.id = follower->id,
                                           .is_candidate = is_candidate(handover, follower->id),
                                           .has_target = follower->end >= target,
                                           .lag_ms = lag_ms_of(replica, follower)};
        }
    }
    return handover_judge(&facts);
}

static void take_step(struct handover *handover, struct list *released)
{
    struct replica *replica = handover->replica;
    struct handover_verdict verdict = judge(handover);
    if (verdict.step == HANDOVER_STEP_PAUSE) {
        set_target(handover, HANDOVER_DRAINING);
        verdict = judge(handover);
    }
    if (verdict.step == HANDOVER_STEP_SHRINK) {
        replica_log_line(replica, LOGGER_INFO,
                         "%s-%d: shrinking the ISR: broker %d is too slow for a change of leader",
                         replica->topic, replica->key.partition, verdict.follower_id);
        isr_propose_removal(replica, verdict.follower_id);
    } else if (verdict.step == HANDOVER_STEP_COMMIT) {
        handover->state = HANDOVER_COMMITTING;
        handover->outcome = HANDOVER_READY;
        if (handover->commit_deadline_ms == 0) {
            handover->commit_deadline_ms =
                env_now_ms(replica->manager->env) + HANDOVER_COMMIT_MAX_MS;
        }
        send_outcome(handover);
    } else if (verdict.step == HANDOVER_STEP_ABORT) {
        abort_handover(handover, verdict.outcome, verdict.follower_id, released);
    }
}

/* Returns true if the controller can no longer accept the leader's AlterPartition request, because
 * the partition epoch has changed since.
 *
 * An error response does not prove that. Suppose that the leader says "ready" at offset 4, times
 * out, and sends the request again. If it resumed after an error for the second copy and
 * appended offset 4, the delayed first copy could still elect a successor. That would lose an
 * acks=0 record, and fail a write that may be in the successor's log. */
static bool is_answer_fenced(const struct handover *handover)
{
    return handover->answered_epoch >= 0 &&
           handover->replica->partition_epoch > handover->answered_epoch;
}

static void on_timer(struct env_timer *timer)
{
    struct handover *handover = CONTAINER_OF(timer, struct handover, timer);
    struct replica *replica = handover->replica;
    struct env *env = replica->manager->env;
    if (handover->state == HANDOVER_BACKING_OFF) {
        enqueue(handover);
        return;
    }
    if (handover->outcome != HANDOVER_UNDECIDED && !is_answer_fenced(handover)) {
        send_outcome(handover); /* Unless it is pending, the controller has rejected it. */
    }
    env_timer_after(env, timer, handover_is_running(handover) ? REVIEW_MS : RESEND_MS);
    env_post(env, &replica->advance_post);
}

static void begin_handover(struct replica *replica, bool is_retry)
{
    struct handover *handover =
        MEM_NEW(struct handover, .replica = replica, .cause = replica->handover_cause,
                .follower_id = -1, .answered_epoch = -1, .timer.fire = on_timer);
    list_init(&handover->pending);
    list_init(&handover->node);
    replica->handover = handover;
    if (is_retry) {
        env_timer_after(replica->manager->env, &handover->timer, BACKOFF_MS);
    } else {
        enqueue(handover);
    }
}

static void follow_metadata(struct replica *replica, struct list *released)
{
    struct handover *handover = replica->handover;
    bool has_failed = false;
    if (handover != NULL && handover->state == HANDOVER_COMMITTING) {
        if (!is_answer_fenced(handover)) {
            return;
        }
        handover->state = HANDOVER_DRAINING;
        handover->outcome = HANDOVER_UNDECIDED;
        handover->answered_epoch = -1;
    }
    if (handover != NULL &&
        (handover->cause != replica->handover_cause || is_answer_fenced(handover))) {
        has_failed = handover->state == HANDOVER_ABORTING;
        handover_end(replica, released);
    }
    if (replica->handover == NULL && replica->handover_cause != HANDOVER_NONE) {
        /* After an abort, the controller repeats a reassignment's request at once. The leader waits
         * for BACKOFF_MS, or producers would meet one pause after another. */
        begin_handover(replica, has_failed && replica->handover_cause == HANDOVER_REASSIGNMENT);
    }
}

static bool is_commit_overdue(const struct handover *handover)
{
    return replica_is_paused(handover->replica) && handover->commit_deadline_ms != 0 &&
           env_now_ms(handover->replica->manager->env) >= handover->commit_deadline_ms;
}

void handover_advance(struct replica *replica)
{
    /* A pending update may hold the controller's decision, and calls this function again. */
    if (replica->role != REPLICA_LEADER || replica->awaits_update) {
        return;
    }
    struct list released;
    list_init(&released);
    follow_metadata(replica, &released);
    struct handover *handover = replica->handover;
    if (!handover_is_running(handover) || !list_empty(&released)) {
        handover_release(&released); /* These writes precede the pause of another handover. */
        return;
    }
    /* If the response has said that another broker leads, only the metadata is late, and the leader
     * must not resume. Without a response, it resumes although its request may still be committed
     * (tests/scenarios/replica/handover-silent-controller.txt). */
    if (is_commit_overdue(handover) && handover->is_committed) {
        replica->redirect_after_ms = 0;
        replica->manager->callbacks->change_role(replica, ROLE_RESIGN);
    } else if (is_commit_overdue(handover)) {
        abort_handover(handover, HANDOVER_SILENT_CONTROLLER, -1, &released);
    } else if (handover->state != HANDOVER_COMMITTING) {
        take_step(handover, &released);
    }
    handover_release(&released);
}

void handover_report(struct replica *replica, const struct image_partition *partition)
{
    const struct handover *handover = replica->handover;
    struct replica_manager *manager = replica->manager;
    if (handover == NULL || (partition != NULL && partition->leader == replica->leader_id)) {
        return;
    }
    int64_t now_ms = env_now_ms(manager->env);
    bool is_next = partition != NULL && partition->leader_epoch - 1 == replica->leader_epoch &&
                   isr_has(replica, partition->leader);
    if (handover->state == HANDOVER_COMMITTING && (handover->is_committed || is_next)) {
        counters_add(manager->env->counters, METRIC_HANDOVERS, 1);
        replica_log_line(
            replica, LOGGER_INFO,
            "%s-%d: handed over the leadership at offset %lld after a pause of %lld ms",
            replica->topic, replica->key.partition, (long long)handover->target_offset,
            (long long)(now_ms - handover->since_ms));
        return;
    }
    /* No broker takes over, for example because all brokers stop together. That is no election, and
     * the controller reports the partition as offline. */
    bool has_no_successor =
        partition != NULL ? partition->leader < 0 : handover->outcome == HANDOVER_NO_SUCCESSOR;
    if (has_no_successor) {
        return;
    }
    counters_add(manager->env->counters, METRIC_HANDOVER_ELECTIONS, 1);
    bool is_late = handover->state == HANDOVER_ABORTING && handover->commit_deadline_ms != 0;
    bool warns = is_late && logger_limit_is_first(&manager->handovers.late_warning, now_ms,
                                                  LATE_WARNING_INTERVAL_MS);
    replica_log_line(replica, warns ? LOGGER_WARN : LOGGER_INFO,
                     "%s-%d: the leader changed by an ordinary election, so acks=0 records may be "
                     "lost and retried ones duplicated: %s",
                     replica->topic, replica->key.partition,
                     is_late ? "the controller's decision arrived after this broker had resumed; "
                               "check the controllers and the network"
                             : "the handover had not finished");
}
