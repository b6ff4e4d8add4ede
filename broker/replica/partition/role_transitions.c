/* A replica's leader or follower role, its high watermark, and the requests that wait on it.
 *
 * Happy path: the metadata makes this broker the leader and the epoch begins in the log. Appends
 * and follower fetches advance the high watermark, which completes delayed requests.
 *
 * Failure modes: when the leader epoch changes, delayed produces fail with NOT_LEADER_OR_FOLLOWER
 * and delayed fetches are re-evaluated. A log failure gives KAFKA_STORAGE_ERROR. */
#include "broker/log/cleaner/removal.h"
#include "broker/metadata/min_isr.h"
#include "broker/replica/follower/compaction_copy.h"
#include "broker/replica/follower/follower.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/leader/isr.h"
#include "broker/replica/partition/leader_recovery.h"
#include "broker/replica/partition/peer_contact.h"
#include "common/wire/kafka_error.h"

bool replica_durable(const struct replica *replica)
{
    return replica->settings->log.flush_messages == 1;
}

int64_t replica_local_end(const struct replica *replica)
{
    ASSERT(replica->log != NULL);
    return replica_durable(replica) ? log_durable_end(replica->log) : log_end(replica->log);
}

int32_t replica_min_isr(const struct replica *replica)
{
    return min_isr_required(replica->settings->log.min_insync_replicas, replica->replica_count);
}

void replica_fire_watches(struct replica *replica)
{
    replica_mark_changed(replica);
    struct list fired;
    list_init(&fired);
    list_splice(&fired, &replica->watches);
    struct list *node;
    while ((node = list_pop(&fired)) != NULL) {
        struct replica_watch *watch = CONTAINER_OF(node, struct replica_watch, node);
        watch->fire(watch);
    }
}

static void complete_appends(struct replica *replica)
{
    int64_t local_end = replica_local_end(replica);
    /* Only an acks=1 append can complete above the high watermark. */
    int64_t limit =
        replica->acks_one_exposure > 0 ? local_end : MIN(local_end, replica->high_watermark);
    /* Move the appends to a local list before running their callbacks, because a callback may
     * cancel another append. */
    struct list completed;
    list_init(&completed);
    LIST_FOREACH(node, &replica->appends) {
        struct replica_append *append = CONTAINER_OF(node, struct replica_append, node);
        int64_t reached = append->wait_high_watermark ? replica->high_watermark : local_end;
        if (append->wait_offset > limit) {
            break; /* The list is sorted, so no later append can be complete. */
        }
        if (append->wait_offset > reached) {
            continue;
        }
        list_remove(node);
        list_push(&completed, node);
        append->log_start_offset = log_start(replica->log);
        if (append->wait_high_watermark && isr_maximal_count(replica) < replica_min_isr(replica)) {
            append->error = KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
        }
    }
    struct list *node;
    while ((node = list_pop(&completed)) != NULL) {
        struct replica_append *append = CONTAINER_OF(node, struct replica_append, node);
        append->done(append);
    }
}

bool replica_advance_high_watermark(struct replica *replica)
{
    /* An update applies configs first. A lower min.insync.replicas must not be combined with a
     * leadership or an ISR that the same update ends. */
    if (replica->role != REPLICA_LEADER || replica->awaits_update ||
        replica->isr.count < replica_min_isr(replica)) {
        return false;
    }
    int64_t end = followers_min_end(replica);
    if (end <= replica->high_watermark) {
        return false;
    }
    int64_t exposure = replica->high_watermark + replica->acks_one_exposure - end;
    replica->acks_one_exposure = exposure > 0 ? (int32_t)exposure : 0;
    replica->high_watermark = end;
    replica_mark_changed(replica);
    log_set_high_watermark(replica->log, end);
    return true;
}

void replica_clamp_high_watermark(struct replica *replica)
{
    replica_mark_changed(replica);
    int64_t end = log_end(replica->log);
    replica->high_watermark = MIN(replica->high_watermark, end);
    replica->high_watermark = MAX(replica->high_watermark, log_start(replica->log));
}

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
        followers_on_log_growth(replica);
        isr_maybe_confirm(replica);
        (void)replica_advance_high_watermark(replica);
    } else {
        /* A truncation removes whole batches, so it can end below the high watermark. */
        replica_clamp_high_watermark(replica);
        follower_advance(replica);
    }
    compaction_advance(replica);
    complete_appends(replica);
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
     * see the older value from the checkpoint file. */
    (void)replica_advance_high_watermark(replica);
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
    replica->role = transition->to;
    leave_role(replica, old_role);
    enter_role(replica, event);
    assert_role_invariants(replica);

    const struct replicas_config *config = &replica->manager->config;
    bool notifies = transition->append_error != KAFKA_NONE;
    if (notifies) {
        replica_fail_appends(replica, transition->append_error);
    }
    if (transition->fires_watches) {
        replica_fire_watches(replica);
    }
    if (notifies && old_role == REPLICA_LEADER && config->lost_leadership != NULL) {
        config->lost_leadership(config->ctx, replica->topic, replica->key.partition);
    }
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
        replica->acks_one_exposure = 0; /* A leader that only changes its epoch keeps it. */
        if (replica->leader_id >= 0 && replica->manager->config.rpc != NULL) {
            replica_change_role(replica, ROLE_FOLLOW);
        }
    } else if (leader_recovery_on_elected(replica)) {
        replica_change_role(replica, ROLE_COMPARE);
    } else {
        replica_begin_leading(replica);
    }
}

static void apply_assignment(struct replica *replica, const struct image_partition *partition)
{
    size_t bytes = (size_t)partition->replicas.count * sizeof *replica->replica_ids;
    replica->replica_ids = intern_replace(&replica->manager->shared, replica->replica_ids,
                                          partition->replicas.ids, bytes);
    replica->replica_count = partition->replicas.count;
    dir_assignment_update(replica); /* A sole replica reports less. */
    FOR_EACH_MUTABLE(follower, replica->followers.items, replica->followers.count) {
        if (isr_has(replica, follower->id) && !ids_contain(partition->isr, follower->id)) {
            follower_forget_progress(follower);
            peer_contact_note_removal(replica->manager, follower->id);
        }
    }
    isr_set(replica, partition->isr.ids, partition->isr.count);
    if (replica->role == REPLICA_LEADER) {
        followers_rebuild(replica, true);
    }
}

void replica_apply_role(struct replica *replica, const struct image_partition *partition)
{
    bool new_epoch = partition->leader_epoch != replica->leader_epoch;
    if (!new_epoch && partition->partition_epoch <= replica->partition_epoch) {
        return; /* This partition epoch was already applied from an AlterPartition response. */
    }
    replica_log_role_change(replica, partition);
    if (!ids_contain(partition->isr, replica->leader_id)) {
        peer_contact_note_removal(replica->manager, replica->leader_id);
    }
    replica->leader_id = partition->leader;
    replica->leader_epoch = partition->leader_epoch;
    replica->partition_epoch = partition->partition_epoch;
    if (new_epoch) {
        replica_change_role(replica, ROLE_NEW_EPOCH);
    }
    apply_assignment(replica, partition);
    leader_recovery_on_metadata(replica);
    /* A leader that resigned must not resume the same epoch. */
    if (replica->state == REPLICA_ONLINE && replica->role != REPLICA_RESIGNED) {
        replica_begin_role(replica);
        env_post(replica->manager->env, &replica->advance_post);
    }
}

enum kafka_error replica_check_for_broker(const struct replica *replica,
                                          int32_t current_leader_epoch, bool need_leader)
{
    if (replica->state == REPLICA_FAILED) {
        return KAFKA_KAFKA_STORAGE_ERROR;
    }
    if (replica->state != REPLICA_ONLINE) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    if (current_leader_epoch != -1) {
        if (current_leader_epoch < replica->leader_epoch) {
            return KAFKA_FENCED_LEADER_EPOCH;
        }
        if (current_leader_epoch > replica->leader_epoch) {
            return KAFKA_UNKNOWN_LEADER_EPOCH;
        }
    }
    if (need_leader && (replica->role != REPLICA_LEADER || replica_redirects_clients(replica))) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return KAFKA_NONE;
}

enum kafka_error replica_check(const struct replica *replica, int32_t current_leader_epoch,
                               bool need_leader)
{
    enum kafka_error error = replica_check_for_broker(replica, current_leader_epoch, need_leader);
    if (error == KAFKA_NONE && need_leader && replica_is_restoring(replica)) {
        return KAFKA_NOT_LEADER_OR_FOLLOWER;
    }
    return error;
}

const char *replica_topic(const struct replica *replica)
{
    return replica->topic;
}

int32_t replica_partition(const struct replica *replica)
{
    return replica->key.partition;
}

const struct uuid *replica_topic_id(const struct replica *replica)
{
    return &replica->key.topic_id;
}

struct log *replica_log(const struct replica *replica)
{
    return replica->state == REPLICA_ONLINE ? replica->log : NULL;
}

struct log_dir *replica_dir(const struct replica *replica)
{
    return replica->dir;
}

int32_t replica_leader_epoch(const struct replica *replica)
{
    return replica->leader_epoch;
}

int32_t replica_initial_epoch(const struct replica *replica)
{
    return replica->initial_epoch;
}

int32_t replica_leader_id(const struct replica *replica)
{
    return replica->leader_id;
}

int64_t replica_high_watermark(const struct replica *replica)
{
    return replica->high_watermark;
}

int32_t replica_isr_count(const struct replica *replica)
{
    return replica->isr.count;
}

int64_t replica_lag(const struct replica *replica)
{
    if (replica->state != REPLICA_ONLINE || replica->role == REPLICA_LEADER) {
        return 0;
    }
    int64_t reported = replica->following != NULL ? replica->following->leader_high_watermark : -1;
    int64_t high_watermark = reported >= 0 ? reported : replica->high_watermark;
    int64_t local_end = replica_local_end(replica);
    return high_watermark > local_end ? high_watermark - local_end : 0;
}

bool replica_high_watermark_known(const struct replica *replica)
{
    return replica->role != REPLICA_LEADER || replica->high_watermark >= replica->epoch_start;
}

void replica_watch(struct replica *replica, struct replica_watch *watch)
{
    ASSERT(watch->fire != NULL);
    list_init(&watch->node);
    list_push(&replica->watches, &watch->node);
}

void replica_watch_cancel(struct replica_watch *watch)
{
    list_remove(&watch->node);
}
