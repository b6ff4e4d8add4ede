/* ISR maintenance on the leader.
 *
 * Happy path: when a follower catches up, or lags for replica.lag.time.max.ms, the leader queues an
 * ISR change for the next AlterPartition request. While the change is pending, the high watermark
 * waits for the maximal ISR (KIP-497). An expansion takes effect with the response or the metadata
 * update, whichever comes first.
 *
 * A shrink takes effect only with the metadata update. An earlier metadata record may have raised
 * min.insync.replicas, and advancing the high watermark under the old value could leave an eligible
 * leader replica without committed records (KIP-966). The same applies to the expansion of an ISR
 * that is below min.insync.replicas.
 *
 * Failure modes: if a member is ineligible, the leader returns to the committed ISR. If the
 * leader's epochs are stale, it waits for metadata. Other failures are retried, which is safe
 * because the partition epoch prevents a change from being applied twice. */
#include "broker/replica/leader/isr.h"

#include "broker/log/repair/damage.h"
#include "broker/metadata/restores.h"
#include "broker/metrics/counters.h"
#include "broker/replica/leader/compaction_progress.h"
#include "broker/replica/leader/follower_tracking.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/alter_partition.h"

enum { ALTER_VERSION = 3 /* AlterPartition v3 adds broker epochs (KIP-903). */ };
/* Limits a request, in units of metadata.slice.max.items. Heartbeats wait behind a request, and the
 * metadata can still supersede a change that is queued. */
enum { SLICES_PER_REQUEST = 4 };
/* A follower that needs a new copy may be removed from an ISR that then rejects acks=all writes. If
 * the controller does not permit the copy, the follower rejoins. This interval limits how often
 * that repeats. */
enum { REMOVAL_INTERVAL_MS = 60000 };

static void drop_change(struct isr *isr)
{
    list_remove(&isr->queue);
    MEM_FREE_AND_NULL(isr->proposed);
    isr->proposed_count = 0;
    isr->successor_count = 0;
    isr->change = ISR_STEADY;
    isr->awaits_metadata = false;
    isr->round = 0;
}

void isr_set(struct replica *replica, const int32_t *ids, int32_t count)
{
    if (replica->role == REPLICA_LEADER && count != replica->isr.count) {
        counters_add(replica->manager->env->counters,
                     count < replica->isr.count ? METRIC_ISR_SHRINKS : METRIC_ISR_EXPANDS, 1);
    }
    ASSERT(count >= 0);
    replica->isr.ids = intern_replace(&replica->manager->shared, replica->isr.ids, ids,
                                      (size_t)count * sizeof *ids);
    drop_change(&replica->isr);
    replica->isr.count = count;
    replica->isr.is_confirmed = false;
    if (replica->isr.awaits_upgraded_node && count >= replica_min_isr(replica)) {
        replica->isr.awaits_upgraded_node = false;
    }
    replica_mark_changed(replica);
}

static void propose_change(struct replica *replica, enum isr_change change, int32_t *ids,
                           int32_t count)
{
    struct replica_manager *manager = replica->manager;
    struct isr *isr = &replica->isr;
    ASSERT(isr->change == ISR_STEADY && isr->proposed == NULL);
    ASSERT(replica->role == REPLICA_LEADER && count > 0);
    isr->change = change;
    isr->proposed = ids;
    isr->proposed_count = count;
    list_push(&manager->isr_sender.waiting, &isr->queue);
    env_post(manager->env, &manager->isr_sender.send_post);
}

/* A follower needs every committed record before it joins, because it can be elected from then on
 * (tests/scenarios/replica/isr-join.txt). The high watermark alone does not show that. A new leader
 * with offsets 0 to 2 may still have a high watermark of 2, although its predecessor has committed
 * offset 2. The follower must therefore also reach the start of the leader's epoch. */
void isr_maybe_expand(struct replica *replica, const struct follower *follower)
{
    struct isr *isr = &replica->isr;
    if (replica->manager->config.rpc == NULL || isr->change != ISR_STEADY ||
        isr_has(replica, follower->id) || follower->end < replica->high_watermark ||
        follower->end < replica->epoch_start || !follower_is_eligible(replica, follower)) {
        return;
    }
    if (handover_is_running(replica->handover)) {
        return; /* The handover may have just removed this follower for being slow. */
    }
    if (follower->is_on_probation) {
        return; /* See slow_follower_removal.c. */
    }
    if (compaction_allows_copy(replica, follower)) {
        return; /* The follower is about to discard its log. */
    }
    /* If the leader's log starts at offset 10 and the follower has offsets 0 to 9, the two logs
     * have no record in common, so the epochs prove nothing. The follower's records may never have
     * been committed, and it would serve them if it were elected. It must first adopt the leader's
     * log start offset. */
    if (follower->end == log_start(replica->log) && follower->log_start >= 0 &&
        follower->log_start < follower->end) {
        return;
    }
    replica_log_line(
        replica, LOGGER_INFO,
        "%s-%d: expanding the ISR: broker %d has caught up at offset %lld (high watermark %lld)",
        replica->topic, replica->key.partition, follower->id, (long long)follower->end,
        (long long)replica->high_watermark);
    int32_t *ids = mem_array((size_t)isr->count + 1, sizeof *ids);
    for (int32_t i = 0; i < isr->count; i++) {
        ids[i] = isr->ids[i];
    }
    ids[isr->count] = follower->id;
    propose_change(replica, ISR_EXPANDING, ids, isr->count + 1);
}

void isr_propose_handoff(struct replica *replica, const int32_t *successors,
                         int32_t successor_count)
{
    struct isr *isr = &replica->isr;
    ASSERT(successor_count > 0 && successor_count < isr->count);
    int32_t *ids = mem_array((size_t)isr->count, sizeof *ids);
    memcpy(ids, successors, (size_t)successor_count * sizeof *ids);
    int32_t count = successor_count;
    for (int32_t i = 0; i < isr->count; i++) {
        const struct follower *follower = followers_find(replica, isr->ids[i]);
        if (follower != NULL && !ids_contain((struct image_ids){ids, count}, follower->id) &&
            follower_caught_up(replica, follower)) {
            ids[count++] = follower->id;
        }
    }
    isr->successor_count = successor_count;
    propose_change(replica, ISR_SHRINKING, ids, count);
}

void isr_propose_unchanged(struct replica *replica, enum isr_change change)
{
    const struct isr *isr = &replica->isr;
    int32_t *ids = mem_array((size_t)isr->count, sizeof *ids);
    memcpy(ids, isr->ids, (size_t)isr->count * sizeof *ids);
    propose_change(replica, change, ids, isr->count);
}

static bool is_running_follower(const struct replica *replica, int32_t id)
{
    const struct image_broker *broker = replicas_broker(replica->manager, id);
    return id != replica->leader_id && broker != NULL && !broker->fenced;
}

/* Returns true if the leader must repeat its ISR to end the partition's RECOVERING state (KIP-704).
 * Normally the first follower that joins the ISR ends it. If no follower is running, the state
 * would last, and each restart would wait for the stopped replicas and the object store again. A
 * pending restore relies on that state, so it is left alone. */
static bool must_end_recovery(const struct replica *replica,
                              const struct image_partition *partition)
{
    return partition->recovery == IMAGE_RECOVERING &&
           (replica->replica_count > 1
                ? !restores_is_pending(replica->manager->image, &replica->key.topic_id)
                : replica->remote != NULL) &&
           !ARRAY_ANY(id, replica->replica_ids, replica->replica_count,
                      is_running_follower(replica, *id));
}

/* Returns true if a reassignment needs only the confirmation of its leader, the one ISR member. For
 * example, a move from 1,2,4 to 3,2,4 has made broker 3 the leader, and the others are offline. No
 * follower will join the ISR, and the unfinished move would block their rebuild. */
static bool move_awaits_leader(const struct image_partition *partition, int32_t leader_id)
{
    int32_t remaining = partition->replicas.count - partition->removing.count;
    bool replaces_one = partition->adding.count == 1 && partition->removing.count == 1 &&
                        partition->adding.ids[0] == leader_id;
    return partition->removing.count > 0 && !ids_contain(partition->removing, leader_id) &&
           (remaining == 1 || replaces_one);
}

void isr_maybe_confirm(struct replica *replica)
{
    struct isr *isr = &replica->isr;
    if (isr->count != 1 || isr->is_confirmed || isr->change != ISR_STEADY ||
        replica->manager->image == NULL || log_damage_count(replica->log) > 0) {
        return;
    }
    const struct image_partition *partition = replica_metadata(replica);
    isr->is_confirmed = true;
    if (partition == NULL) {
        return;
    }
    if (move_awaits_leader(partition, isr->ids[0]) || must_end_recovery(replica, partition)) {
        isr_propose_unchanged(replica, ISR_CONFIRMING);
    }
}

void isr_propose_removal(struct replica *replica, int32_t id)
{
    const struct isr *isr = &replica->isr;
    int32_t *ids = mem_array((size_t)isr->count, sizeof *ids);
    int32_t count = 0;
    for (int32_t i = 0; i < isr->count; i++) {
        if (isr->ids[i] != id) {
            ids[count++] = isr->ids[i];
        }
    }
    propose_change(replica, ISR_SHRINKING, ids, count);
}

void isr_maybe_remove_for_copy(struct replica *replica)
{
    FOR_EACH_MUTABLE(follower, replica->followers.items, replica->followers.count) {
        int64_t now_ms = env_now_ms(replica->manager->env);
        if (compaction_can_spare(replica, follower) && isr_has(replica, follower->id) &&
            (replica->isr.count > replica_min_isr(replica) ||
             now_ms >= follower->next_removal_ms)) {
            follower->next_removal_ms = now_ms + REMOVAL_INTERVAL_MS;
            replica_log_line(replica, LOGGER_WARN,
                             "%s-%d: shrinking the ISR: broker %d must copy its damaged log again",
                             replica->topic, replica->key.partition, follower->id);
            isr_propose_removal(replica, follower->id);
        }
    }
}

/* One slow broker can drop out of thousands of ISRs at once. Only this many ISR shrinks per check
 * are logged at WARN, and the rest at INFO. */
enum { SHRINK_WARNINGS_MAX = 10 };

static int32_t count_caught_up(const struct replica *replica)
{
    int32_t count = 0;
    for (int32_t i = 0; i < replica->isr.count; i++) {
        const struct follower *follower = followers_find(replica, replica->isr.ids[i]);
        count += follower == NULL || follower_caught_up(replica, follower);
    }
    return count;
}

/* Returns why the follower must leave the ISR, or NULL if it stays. */
static const char *removal_reason(const struct replica *replica, const struct follower *follower)
{
    if (follower->fault == FOLLOWER_DISK_FULL) {
        return "a full disk";
    }
    if (follower_lags(replica, follower)) {
        return "lagged for longer than replica.lag.time.max.ms";
    }
    if (follower->fault == FOLLOWER_UNREACHABLE &&
        count_caught_up(replica) >= replica_min_isr(replica)) {
        return "sent no request for replica.contact.timeout.ms";
    }
    return NULL;
}

void isr_maybe_shrink(struct replica *replica, int *logged)
{
    struct isr *isr = &replica->isr;
    if (isr->change != ISR_STEADY || isr->count <= 1) {
        return;
    }
    int32_t *ids = mem_array((size_t)isr->count, sizeof *ids);
    int32_t count = 0;
    for (int32_t i = 0; i < isr->count; i++) {
        const struct follower *follower = followers_find(replica, isr->ids[i]);
        const char *reason = follower != NULL ? removal_reason(replica, follower) : NULL;
        if (reason == NULL) {
            ids[count++] = isr->ids[i]; /* `follower` is NULL for the leader itself. */
            continue;
        }
        replica_log_line(
            replica, ++*logged <= SHRINK_WARNINGS_MAX ? LOGGER_WARN : LOGGER_INFO,
            "%s-%d: shrinking the ISR: broker %d has %s (fetch offset %lld, log end offset %lld)",
            replica->topic, replica->key.partition, follower->id, reason, (long long)follower->end,
            (long long)log_end(replica->log));
    }
    if (count == isr->count || count == 0) {
        mem_free(ids);
        return;
    }
    propose_change(replica, ISR_SHRINKING, ids, count);
}

static void shrink_if_leading(struct replica *replica)
{
    if (replica->role == REPLICA_LEADER && replica->state == REPLICA_ONLINE) {
        isr_maybe_shrink(replica, &replica->manager->isr_sender.shrinks_logged);
    }
}

static void schedule_shrink(struct replica_manager *manager)
{
    env_timer_after(manager->env, &manager->isr_sender.shrink,
                    manager->config.replication.lag_time_max_ms / 2);
}

static void on_shrink(struct env_timer *timer)
{
    struct replica_manager *manager =
        CONTAINER_OF(timer, struct replica_manager, isr_sender.shrink);
    manager->isr_sender.shrinks_logged = 0;
    replica_scan_start(&manager->isr_sender.shrink_scan, manager, shrink_if_leading,
                       schedule_shrink);
}

static void requeue_change(struct replica *replica)
{
    struct isr_sender *sender = &replica->manager->isr_sender;
    replica->isr.round = 0;
    list_remove(&replica->isr.queue);
    list_push(&sender->waiting, &replica->isr.queue);
}

static void handle_success(struct replica *replica,
                           const struct alter_partition_response_partition *part)
{
    if (replica->isr.change == ISR_MOVING_LEADER || replica->isr.change == ISR_CONFIRMING) {
        drop_change(&replica->isr); /* The leader and the ISR are unchanged. */
        return;
    }
    if (replica->isr.change == ISR_ENDING_HANDOVER) {
        /* A controller of other software has ignored the outcome, so no metadata will follow. */
        replica->isr.awaits_metadata = part->partition_epoch > replica->partition_epoch;
        if (!replica->isr.awaits_metadata) {
            drop_change(&replica->isr);
        }
        return;
    }
    if (part->leader_epoch != replica->leader_epoch ||
        !ids_contain((struct image_ids){part->isr.items, part->isr.count},
                     replica->manager->config.broker_id) ||
        part->partition_epoch < replica->partition_epoch || replica->isr.change == ISR_SHRINKING ||
        replica->isr.count < replica_min_isr(replica)) {
        replica->isr.awaits_metadata = true; /* The next metadata update will set the ISR. */
        return;
    }
    replica_log_isr_change(replica, (struct image_ids){part->isr.items, part->isr.count}, NULL);
    replica->partition_epoch = part->partition_epoch;
    isr_set(replica, part->isr.items, part->isr.count);
    env_post(replica->manager->env, &replica->advance_post);
}

static void handle_new_leader(struct replica *replica, bool is_handoff)
{
    enum { METADATA_DELAY_MS = 2000 };
    struct replica_manager *manager = replica->manager;
    if (replica->handover != NULL && replica->handover->state == HANDOVER_COMMITTING) {
        /* The pending writes wait for the metadata, which names the new leader (KIP-951). */
        replica->handover->is_committed = true;
        replica->isr.awaits_metadata = true;
        return;
    }
    /* After a reassignment, the metadata update follows promptly. After a handoff, the full disk
     * may keep this broker from receiving it. */
    replica->redirect_after_ms = is_handoff ? 0 : env_now_ms(manager->env) + METADATA_DELAY_MS;
    manager->callbacks->change_role(replica, ROLE_RESIGN);
}

/* Handles one partition of an AlterPartition response. Returns true if its ISR change must be
 * retried. */
static bool handle_partition(struct replica_manager *manager, const struct uuid *topic_id,
                             const struct alter_partition_response_partition *part)
{
    struct replica *replica = replicas_find(manager, topic_id, part->partition_index);
    if (replica == NULL || replica->isr.round != manager->isr_sender.round) {
        return false; /* A metadata update has already superseded this ISR change. */
    }
    replica->isr.round = 0;
    list_remove(&replica->isr.queue);
    bool is_handoff =
        !ids_contain((struct image_ids){replica->isr.proposed, replica->isr.proposed_count},
                     manager->config.broker_id);
    switch (part->error_code) {
    case KAFKA_NONE:
        handle_success(replica, part);
        return false;
    case KAFKA_INELIGIBLE_REPLICA:
    case KAFKA_OPERATION_NOT_ATTEMPTED:
        drop_change(&replica->isr);
        env_post(manager->env, &replica->advance_post);
        return false;
    case KAFKA_INVALID_REQUEST:
        if (!is_handoff) {
            replica->isr.awaits_metadata = true;
        } else {
            drop_change(&replica->isr); /* Kafka's controller rejects an ISR without the leader. */
        }
        return false;
    case KAFKA_FENCED_LEADER_EPOCH:
    case KAFKA_INVALID_UPDATE_VERSION:
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_UNKNOWN_TOPIC_ID:
        replica->isr.awaits_metadata = true;
        return false;
    case KAFKA_NEW_LEADER_ELECTED: /* The change succeeded and moved leadership. */
        handle_new_leader(replica, is_handoff);
        return false;
    default:
        requeue_change(replica);
        return true;
    }
}

/* Requeues the ISR changes that the AlterPartition response did not cover. Returns true if there
 * were any. */
static bool requeue_remaining(struct replica_manager *manager)
{
    bool any = !list_empty(&manager->isr_sender.sent_changes);
    LIST_FOREACH(node, &manager->isr_sender.sent_changes) {
        requeue_change(CONTAINER_OF(node, struct replica, isr.queue));
    }
    return any;
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct replica_manager *manager = CONTAINER_OF(call, struct replica_manager, isr_sender.call);
    struct isr_sender *sender = &manager->isr_sender;
    const struct alter_partition_response *response = result->response;
    bool retry = false;
    ASSERT(sender->sent);
    sender->sent = false;
    bool rejected = result->error == ERR_NONE && response->error_code != KAFKA_NONE;
    if (result->error != ERR_NONE || rejected) {
        env_log(manager->env, sender->failures == 0 ? LOGGER_WARN : LOGGER_DEBUG,
                "AlterPartition request failed: %s; retrying",
                rejected ? kafka_error_name(response->error_code) : result->error_message);
    }
    for (int32_t i = 0; result->error == ERR_NONE && !rejected && i < response->topics.count; i++) {
        const struct alter_partition_response_topic *topic = &response->topics.items[i];
        FOR_EACH_ITEM(partition, topic->partitions) {
            retry = handle_partition(manager, &topic->topic_id, partition) || retry;
        }
    }
    retry = requeue_remaining(manager) || retry;
    sender->failures = retry ? sender->failures + 1 : 0;
    if (retry) {
        env_timer_after(manager->env, &sender->retry,
                        replicas_backoff_ms(manager, sender->failures));
    } else {
        env_post(manager->env, &sender->send_post);
    }
}

static void fill_partition(struct replica *replica, struct arena *arena,
                           struct alter_partition_request_partition *part)
{
    const struct isr *isr = &replica->isr;
    wire_struct_defaults(&wire_struct_alter_partition_request_partition, part);
    part->partition_index = replica->key.partition;
    part->leader_epoch = replica->leader_epoch;
    part->partition_epoch = replica->partition_epoch;
    part->is_leader_unreachable = isr->change == ISR_MOVING_LEADER;
    part->successor_count = isr->successor_count;
    part->discarding_replica = compaction_discarding_follower(replica);
    if (isr->change == ISR_ENDING_HANDOVER && replica->handover != NULL) {
        part->handover_outcome = (int8_t)replica->handover->outcome;
        part->slow_follower = replica->handover->follower_id;
    }
    ITEMS_NEW_EXACT(arena, part->new_isr_with_epochs, isr->proposed_count);
    for (int32_t i = 0; i < isr->proposed_count; i++) {
        const struct follower *follower = followers_find(replica, isr->proposed[i]);
        int64_t epoch =
            follower == NULL ? replicas_broker_epoch(replica->manager) : follower->broker_epoch;
        part->new_isr_with_epochs.items[i].broker_id = isr->proposed[i];
        part->new_isr_with_epochs.items[i].broker_epoch = epoch == EPOCH_UNSEEN ? -1 : epoch;
    }
}

static void maybe_send_request(struct env_post *post)
{
    struct replica_manager *manager =
        CONTAINER_OF(post, struct replica_manager, isr_sender.send_post);
    struct isr_sender *sender = &manager->isr_sender;
    if (sender->sent || list_empty(&sender->waiting) || env_timer_armed(&sender->retry)) {
        return;
    }
    int32_t count = 0;
    LIST_FOREACH(node, &sender->waiting) {
        if (++count / SLICES_PER_REQUEST == manager->config.replication.slice_items) {
            break;
        }
    }
    arena_free(&sender->arena);
    struct alter_partition_request *request = arena_alloc(&sender->arena, sizeof *request);
    wire_defaults(&wire_alter_partition_request, request);
    request->broker_id = manager->config.broker_id;
    request->broker_epoch = replicas_broker_epoch(manager);
    ITEMS_RESERVE_EXACT(&sender->arena, request->topics, count);
    sender->round++;
    struct alter_partition_request_partition *parts =
        arena_array(&sender->arena, (size_t)count, sizeof *parts);
    struct alter_partition_request_topic *topic = NULL;
    for (int32_t i = 0; i < count; i++) {
        struct replica *replica = CONTAINER_OF(sender->waiting.next, struct replica, isr.queue);
        ASSERT(replica->isr.change != ISR_STEADY && !replica->isr.awaits_metadata);
        replica->isr.round = sender->round;
        list_remove(&replica->isr.queue);
        list_push(&sender->sent_changes, &replica->isr.queue);
        if (topic == NULL || !uuid_equal(&topic->topic_id, &replica->key.topic_id)) {
            topic = &request->topics.items[request->topics.count++];
            topic->topic_id = replica->key.topic_id;
            topic->partitions.items = &parts[i];
        }
        topic->partitions.count++;
        fill_partition(replica, &sender->arena, &parts[i]);
    }
    sender->sent = true;
    sender->call = (struct rpc_call){.broker_id = RPC_CONTROLLER,
                                     .channel = RPC_CHANNEL_LOOKUP,
                                     .api_key = WIRE_ALTER_PARTITION,
                                     .min_version = ALTER_VERSION,
                                     .max_version = ALTER_VERSION,
                                     .request = request,
                                     .done = on_response};
    replicas_send(manager, &sender->call);
}

static void on_retry(struct env_timer *timer)
{
    struct replica_manager *manager = CONTAINER_OF(timer, struct replica_manager, isr_sender.retry);
    env_post(manager->env, &manager->isr_sender.send_post);
}

void isr_sender_init(struct replica_manager *manager)
{
    struct isr_sender *sender = &manager->isr_sender;
    list_init(&sender->waiting);
    list_init(&sender->sent_changes);
    env_post_init(&sender->send_post, maybe_send_request);
    sender->retry.fire = on_retry;
    sender->shrink.fire = on_shrink;
    if (manager->config.rpc != NULL) {
        schedule_shrink(manager);
    }
}

void isr_sender_stop(struct replica_manager *manager)
{
    struct isr_sender *sender = &manager->isr_sender;
    env_timer_cancel(manager->env, &sender->retry);
    env_timer_cancel(manager->env, &sender->shrink);
    replica_scan_cancel(&sender->shrink_scan);
    env_post_cancel(manager->env, &sender->send_post);
    if (sender->sent) {
        sender->sent = false;
        rpc_cancel(&sender->call);
    }
    arena_free(&sender->arena);
}
