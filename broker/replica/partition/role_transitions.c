/* Changes a replica's role, and passes the progress of its log to that role.
 *
 * Happy path: the metadata makes this broker the leader and the epoch begins in the log. Appends
 * and follower fetches advance the high watermark, which completes delayed requests.
 *
 * Failure modes: when the leader changes, delayed produces fail with NOT_LEADER_OR_FOLLOWER
 * and delayed fetches are re-evaluated. A log failure gives KAFKA_STORAGE_ERROR. */
#include "broker/log/cleaner/removal.h"
#include "broker/log/trim/tiering.h"
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/leader/compaction_progress.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/partition/leader_recovery.h"
#include "common/wire/kafka_error.h"

/* A new leader may still be finishing a log truncation that it began as a follower. If the log now
 * ends before the start offset of the new leader epoch, this moves the epoch's start back to the
 * log end offset. */
static void adjust_epoch_start(struct replica *replica)
{
    int64_t end = log_assigned_end(replica->log);
    if (end < replica->epoch_start) {
        log_begin_epoch(replica->log, replica->leader_epoch);
        replica->epoch_start = end;
        replica_clamp_high_watermark(replica);
    }
}

void replica_advance(struct replica *replica)
{
    if (replica->state != REPLICA_ONLINE) {
        return;
    }
    if (replica->role == REPLICA_LEADER) {
        adjust_epoch_start(replica);
        ASSERT(replica->high_watermark <= log_end(replica->log));
        if (followers_on_log_growth(replica)) {
            follower_watch_add(replica);
        }
        isr_maybe_confirm(replica);
        (void)replica_advance_high_watermark(replica);
        if (replica->settings->log.compacted) {
            compaction_update_leader(replica);
        }
        isr_maybe_remove_for_copy(replica);
    } else {
        /* A truncation removes whole batches, so it can end below the high watermark. */
        replica_clamp_high_watermark(replica);
        follower_advance(replica);
    }
    compaction_advance(replica);
    replica_complete_appends(replica);
    if (replica->handover != NULL || replica->handover_cause != HANDOVER_NONE) {
        handover_advance(replica);
    }
    replica_fire_watches(replica);
}

static bool is_fetching_role(enum replica_role role)
{
    return role == REPLICA_FOLLOWER || role == REPLICA_COPYING;
}

static bool is_idle_role(enum replica_role role)
{
    return role == REPLICA_UNATTACHED || role == REPLICA_RESIGNED;
}

static void assert_role_invariants(const struct replica *replica)
{
    enum replica_role role = replica->role;
    const struct leader_recovery *recovery = replica->recovery;
    ASSERT(role == REPLICA_UNATTACHED || replica->state == REPLICA_ONLINE);
    ASSERT(is_fetching_role(role) == (replica->following != NULL));
    ASSERT((role == REPLICA_COPYING) == (recovery != NULL && recovery->source != NULL));
    ASSERT(role != REPLICA_COMPARING || recovery != NULL);
    ASSERT(role == REPLICA_LEADER ||
           (replica->followers.count == 0 && replica->isr.change == ISR_STEADY));
    if (is_idle_role(role) || role == REPLICA_FOLLOWER) {
        ASSERT(recovery == NULL && replica->restore == NULL);
    } else {
        ASSERT(replica->leader_id == replica->manager->config.broker_id);
    }
}

static void leave_role(struct replica *replica, enum replica_role old_role)
{
    if (is_fetching_role(old_role)) {
        follower_stop(replica);
    } else if (old_role == REPLICA_LEADER) {
        followers_free(&replica->followers);
        list_remove(&replica->lag_node);
    } else if (old_role == REPLICA_RESIGNED) {
        replica->manager->isolation.resigned_count--;
    }
}

static void begin_leader_epoch(struct replica *replica)
{
    log_end_copy(replica->log);
    log_begin_epoch(replica->log, replica->leader_epoch);
    replica->epoch_start = log_assigned_end(replica->log);
    replica->epoch_start_ms = env_now_ms(replica->manager->env);
    replica->announce_leader = true;
    followers_rebuild(replica, false);
    tiering_update(replica);
    /* If the leader is the only ISR member, advance the high watermark now, so that clients never
     * see the older value from the offset checkpoint file. */
    (void)replica_advance_high_watermark(replica);
    sample_trail_start(&replica->watermark_trail, replica->epoch_start_ms);
    sample_trail_start(&replica->bytes_in_trail, replica->epoch_start_ms);
    sample_trail_start(&replica->bytes_out_trail, replica->epoch_start_ms);
    env_post(replica->manager->env, &replica->advance_post);
}

/* REPLICA_LOADING needs no work, because only starting a restore shows whether it must load. */
static void enter_role(struct replica *replica, enum role_event event)
{
    enum replica_role role = replica->role;
    if (role == REPLICA_FOLLOWER) {
        follower_start(replica, replica->leader_id);
    } else if (role == REPLICA_COMPARING && replica->recovery == NULL) {
        leader_recovery_start(replica);
    } else if (role == REPLICA_COPYING) {
        follower_start(replica, replica->recovery->source->id);
    } else if (role == REPLICA_LEADER) {
        begin_leader_epoch(replica);
    } else if (is_idle_role(role)) {
        replica->manager->isolation.resigned_count += role == REPLICA_RESIGNED;
        leader_recovery_end(replica);
        replica_stop_restore(replica);
        if (event != ROLE_LOG_REPLACED) { /* The new log continues without a metadata update. */
            isr_set(replica, NULL, 0);
        }
    }
    if (is_idle_role(role) || event == ROLE_PAUSE) {
        tiering_update(replica);
    }
}

void replica_change_role(struct replica *replica, enum role_event event)
{
    enum replica_role old_role = replica->role;
    const struct role_transition *transition = role_find_transition(old_role, event);
    ASSERT(transition != NULL);
    if (event == ROLE_RESIGN) {
        handover_report(replica, NULL);
    }
    struct list held;
    list_init(&held);
    handover_end(replica, event != ROLE_FREED ? &held : NULL);
    replica->role = transition->to;
    if (replica->log != NULL) {
        log_set_blocks_uploads(replica->log, replica->role == REPLICA_COMPARING ||
                                                 replica->role == REPLICA_COPYING);
    }
    leave_role(replica, old_role);
    enter_role(replica, event);
    assert_role_invariants(replica);

    const struct replicas_config *config = &replica->manager->config;
    if (transition->append_error != KAFKA_NONE) {
        replica_fail_appends(replica, transition->append_error);
    }
    if (transition->fires_watches) {
        replica_fire_watches(replica);
    }
    if (old_role == REPLICA_LEADER && event != ROLE_FREED && config->lost_leadership != NULL) {
        config->lost_leadership(config->ctx, replica->topic, replica->key.partition);
    }
    handover_release(&held);
}

void replica_begin_leading(struct replica *replica)
{
    bool must_load = replica_start_restore(replica);
    replica_change_role(replica, must_load ? ROLE_LOAD : ROLE_LEAD);
}

void replica_begin_role(struct replica *replica)
{
    ASSERT(replica->state == REPLICA_ONLINE && replica->log != NULL);
    if (replica->role == REPLICA_UNATTACHED || replica->role == REPLICA_COMPARING) {
        log_set_replica_clean_offsets(replica->log, (struct replica_clean_offsets){0});
    }
    if (replica->role != REPLICA_UNATTACHED) {
        return; /* The replica already has a role in this leader epoch. */
    }
    if (replica->leader_id != replica->manager->config.broker_id) {
        if (replica->leader_id >= 0 && replica->manager->config.rpc != NULL) {
            replica_change_role(replica, ROLE_FOLLOW);
        }
    } else if (leader_recovery_on_elected(replica)) {
        replica_change_role(replica, ROLE_COMPARE);
    } else {
        replica_begin_leading(replica);
    }
}
