/* Initializes and deletes a share group's state in the share coordinator.
 *
 * Happy path: the group records the partitions as initializing or their topics as deleting, and
 * waits for the commit. It then calls the share coordinator, and records the result. The group's
 * record therefore covers all state that can exist, and lists as initialized only state that does.
 * A group makes one change at a time, so that an initialization cannot overtake a deletion.
 *
 * Failure modes: after an error or a failover, the first record stays. The next heartbeat repeats
 * an initialization, and the administrator repeats a deletion.
 *
 * Source: KIP-932; Kafka's ShareGroupStatePartitionMetadata. */
#include "broker/coordinator/group/share/share_group.h"
#include "broker/coordinator/runtime/coordinator_audit.h"
#include "broker/coordinator/share/persister.h"
#include "broker/metadata/held_topics.h"
#include "broker/metadata/restores.h"

/* Further topics wait for the next heartbeat. */
enum { PARTITIONS_PER_INITIALIZATION = 10000 };
enum { WARNING_INTERVAL_MS = 10000 };

struct share_change {
    struct share_group *group;
    struct partition_set partitions; /* In the order of call.partitions. */
    struct persister_call call;
    struct coordinator_wait commit;
    bool is_requested; /* An administrator has asked for the change. */
    struct list owner; /* The group_wait of that request, unless it was cancelled. */
    struct list deferred;
};

static bool is_deletion(int16_t api_key)
{
    return api_key == WIRE_DELETE_SHARE_GROUP_STATE;
}

static bool has_topic(const struct partition_set *set, const struct uuid *topic_id)
{
    size_t first;
    return partition_entries_of_topic(set->items, set->count, topic_id, &first) > 0;
}

bool share_group_has_topic(const struct modern_group *group, const struct uuid *topic_id)
{
    return has_topic(&share_group_of(group)->partitions, topic_id);
}

enum kafka_error share_change_error(const struct share_change *change, struct partition_id id)
{
    const struct partition_set *set = &change->partitions;
    if (id.partition >= 0) {
        const struct partition_entry *entry = partition_set_find(set, id);
        return entry != NULL ? change->call.partitions[entry - set->items].error : KAFKA_NONE;
    }
    size_t first;
    size_t count = partition_entries_of_topic(set->items, set->count, &id.topic_id, &first);
    enum kafka_error error = KAFKA_NONE;
    for (size_t i = first; error == KAFKA_NONE && i < first + count; i++) {
        error = change->call.partitions[i].error;
    }
    return error;
}

/* Returns the group's partitions as they must be stored before the share coordinator is called. */
static struct partition_set plan_change(const struct partition_set *stored,
                                        const struct share_change_request *request)
{
    struct partition_set next = {0};
    bool deletes = is_deletion(request->api_key);
    for (size_t i = 0; i < stored->count; i++) {
        struct partition_entry entry = stored->items[i];
        if (!has_topic(&request->partitions, &entry.id.topic_id) ||
            (!deletes && entry.epoch != SHARE_DELETING)) {
            partition_set_add(&next, entry.id, entry.epoch);
        }
    }
    for (size_t i = 0; i < request->partitions.count; i++) {
        struct partition_id id = request->partitions.items[i].id;
        if (deletes && id.partition == 0) {
            partition_set_add(&next, (struct partition_id){id.topic_id, -1}, SHARE_DELETING);
        } else if (!deletes && partition_set_find(stored, id) == NULL) {
            partition_set_add(&next, id, SHARE_INITIALIZING);
        }
    }
    partition_set_sort(&next);
    return next;
}

static enum kafka_error store_result(const struct share_change *change)
{
    const struct partition_set *stored = &change->group->partitions;
    bool deletes = is_deletion(change->call.api_key);
    struct partition_set next = {0};
    bool has_changed = false;
    for (size_t i = 0; i < stored->count; i++) {
        struct partition_entry entry = stored->items[i];
        bool is_in_change = deletes ? entry.epoch == SHARE_DELETING &&
                                          has_topic(&change->partitions, &entry.id.topic_id)
                                    : entry.epoch == SHARE_INITIALIZING &&
                                          partition_set_find(&change->partitions, entry.id) != NULL;
        bool is_done = is_in_change && share_change_error(change, entry.id) == KAFKA_NONE;
        has_changed |= is_done;
        if (!is_done || !deletes) {
            partition_set_add(&next, entry.id, is_done ? SHARE_INITIALIZED : entry.epoch);
        }
    }
    struct modern_batch batch = modern_batch_of(&change->group->base);
    if (has_changed) {
        share_write_partitions(&batch, &next);
    }
    partition_set_free(&next);
    return modern_append(&batch);
}

static void resume_later(struct list *waits, struct env *env, enum kafka_error error)
{
    LIST_DRAIN(wait, waits, struct group_wait, node) {
        wait->error = error;
        coordinator_call_yield(wait->call, env, wait->resume);
    }
}

/* Without an error, the owner continues at once, before a member can join. It may free the group.
 */
static void end_change(struct share_change *change, enum kafka_error error)
{
    struct env *env = change->group->base.service->env;
    change->group->change = NULL;
    coordinator_wait_cancel(&change->commit);
    resume_later(&change->deferred, env, KAFKA_NONE);
    if (error != KAFKA_NONE) {
        resume_later(&change->owner, env, error);
    } else if (!list_empty(&change->owner)) {
        struct group_wait *wait = CONTAINER_OF(change->owner.next, struct group_wait, node);
        group_wait_cancel(wait);
        wait->result = change;
        for (int32_t i = 0; wait->error == KAFKA_NONE && i < change->call.partition_count; i++) {
            wait->error = change->call.partitions[i].error;
        }
        wait->resume(wait->call);
    }
    partition_set_free(&change->partitions);
    mem_free(change->call.partitions);
    mem_free(change);
}

void share_change_cancel(struct share_group *group, enum kafka_error error)
{
    if (group->change != NULL) {
        persister_cancel(&group->change->call);
        end_change(group->change, error != KAFKA_NONE ? error : KAFKA_NOT_COORDINATOR);
    }
}

static void on_result_committed(struct coordinator_wait *wait, enum kafka_error error)
{
    end_change(CONTAINER_OF(wait, struct share_change, commit), error);
}

/* The state of a topic that has been deleted meanwhile counts as deleted. */
static void check_results(struct share_change *change)
{
    struct groups *service = change->group->base.service;
    FOR_EACH_MUTABLE(state, change->call.partitions, change->call.partition_count) {
        const struct image_topic *topic =
            state->error != KAFKA_NONE ? image_topic_by_id(service->image, &state->topic_id) : NULL;
        if (topic == NULL && is_deletion(change->call.api_key)) {
            state->error = KAFKA_NONE;
        } else if (topic != NULL &&
                   logger_limit_is_first(&service->share_state_warnings, env_now_ms(service->env),
                                         WARNING_INTERVAL_MS)) {
            env_warn(
                service->env,
                "group %s: cannot %s the share state of %s-%d: %s (%s); check __share_group_state",
                change->call.group_id, is_deletion(change->call.api_key) ? "delete" : "initialize",
                topic->name, state->partition, kafka_error_name(state->error),
                state->error_message);
        }
    }
}

/* A topic's first initialization succeeds or fails as a whole, because the partitions that remain
 * would otherwise count as added later (see first_offset). */
static void fail_whole_topics(struct share_change *change)
{
    enum kafka_error error = KAFKA_NONE;
    for (size_t i = 0; i < change->partitions.count; i++) {
        if (partition_set_starts_topic(&change->partitions, i)) {
            error = share_change_error(
                change, (struct partition_id){change->partitions.items[i].id.topic_id, -1});
        }
        change->call.partitions[i].error = error;
    }
}

static void on_persisted(struct persister_call *call)
{
    struct share_change *change = call->ctx;
    check_results(change);
    if (!change->is_requested) {
        fail_whole_topics(change);
    }
    enum kafka_error error = store_result(change);
    if (error != KAFKA_NONE) {
        end_change(change, error);
        return;
    }
    change->commit.done = on_result_committed;
    coordinator_await(&change->group->base.base->shard->base, &change->commit);
}

static void on_plan_committed(struct coordinator_wait *wait, enum kafka_error error)
{
    struct share_change *change = CONTAINER_OF(wait, struct share_change, commit);
    if (error != KAFKA_NONE) {
        end_change(change, error);
    } else {
        persister_submit(change->group->base.service->config.share.persister, &change->call);
    }
}

/* Partitions that are added to a topic of the group start at offset 0, as in Kafka 4.4.0, so that
 * their first records are not skipped. In a new topic, share.auto.offset.reset applies. */
static int64_t first_offset(const struct share_group *group, const struct uuid *topic_id)
{
    size_t first;
    size_t count = partition_entries_of_topic(group->partitions.items, group->partitions.count,
                                              topic_id, &first);
    for (size_t i = first; i < first + count; i++) {
        if (group->partitions.items[i].epoch == SHARE_INITIALIZED) {
            return 0;
        }
    }
    return -1;
}

static enum kafka_error store_plan(struct modern_batch *batch,
                                   const struct share_change_request *request)
{
    struct group_shard *shard = group_shard_of(batch->records.shard);
    const struct modern_group *group = modern_group_find(&share_protocol, shard, batch->group_id);
    const struct partition_set none = {0};
    const struct partition_set *stored = group != NULL ? &share_group_of(group)->partitions : &none;
    struct partition_set next = plan_change(stored, request);
    int64_t bytes = share_partitions_bytes(batch->group_id, next.count) -
                    share_partitions_bytes(batch->group_id, stored->count) +
                    (group == NULL ? memory_block_bytes(sizeof(struct share_group)) : 0);
    bool is_admitted = group_admit(shard, batch->group_id, batch->records.account, MEMORY_MEMBERS,
                                   bytes, request->wait != NULL ? ADMIT_NEW : ADMIT_GROWTH);
    /* A repeated initialization needs no record. A request does, for its audit lines. */
    if (is_admitted && (request->wait != NULL || !partition_set_equal(&next, stored))) {
        share_write_partitions(batch, &next);
    }
    partition_set_free(&next);
    return is_admitted ? modern_append(batch) : GROUP_NO_MEMORY_FOR_MEMBER;
}

enum kafka_error share_change_start(struct modern_batch *batch,
                                    struct share_change_request *request)
{
    struct coordinator_shard *shard = batch->records.shard;
    int64_t start_offset = coordinator_end_offset(shard);
    enum kafka_error error = store_plan(batch, request);
    coordinator_audit(shard, &request->audit, start_offset, error);
    if (error != KAFKA_NONE) {
        partition_set_free(&request->partitions);
        return error;
    }
    struct share_group *group =
        share_group_of(modern_group_find(&share_protocol, group_shard_of(shard), batch->group_id));
    size_t count = request->partitions.count;
    ASSERT(group->change == NULL && count > 0);
    struct share_change *change = mem_alloc(sizeof *change);
    *change = (struct share_change){
        .group = group,
        .partitions = request->partitions,
        .call = {.api_key = request->api_key,
                 .group_id = group->base.base->id,
                 .partitions = mem_array(count, sizeof(struct share_state)),
                 .partition_count = (int32_t)count,
                 .timeout_ms = group->base.service->config.share.change_timeout_ms,
                 .done = on_persisted,
                 .ctx = change},
        .commit.done = on_plan_committed,
        .is_requested = request->wait != NULL};
    int64_t offset = -1;
    for (size_t i = 0; i < count; i++) {
        struct partition_id id = change->partitions.items[i].id;
        if (request->start_offsets != NULL) {
            offset = request->start_offsets[i];
        } else if (partition_set_starts_topic(&change->partitions, i)) {
            offset = first_offset(group, &id.topic_id);
        }
        change->call.partitions[i] =
            (struct share_state){.topic_id = id.topic_id,
                                 .partition = id.partition,
                                 .state_epoch = group->base.epoch,
                                 .start_offset = offset,
                                 .is_reset = request->start_offsets != NULL};
    }
    list_init(&change->owner);
    list_init(&change->deferred);
    if (request->wait != NULL) {
        group_wait_begin(request->wait, &change->owner);
    }
    group->change = change;
    coordinator_await(shard, &change->commit);
    return KAFKA_NONE;
}

bool share_change_defers(const struct modern_group *group, struct group_wait *wait)
{
    struct share_change *change = share_group_of(group)->change;
    if (change != NULL) {
        group_wait_begin(wait, &change->deferred);
    }
    return change != NULL;
}

bool share_change_excludes_members(const struct modern_group *group)
{
    const struct share_change *change = share_group_of(group)->change;
    return change != NULL && change->is_requested;
}

enum kafka_error share_group_initialize_partitions(struct modern_group *group,
                                                   struct memory_account *account)
{
    struct share_group *share = share_group_of(group);
    uint64_t version = group->service->topics_version;
    if (share->change != NULL ||
        (share->initialized_version == version && share->initialized_epoch == group->epoch)) {
        return KAFKA_NONE;
    }
    struct share_change_request request = {.api_key = WIRE_INITIALIZE_SHARE_GROUP_STATE};
    struct partition_set *missing = &request.partitions;
    bool awaits_restore = false;
    for (const struct multiset *name = group->topics;
         name != NULL && missing->count < PARTITIONS_PER_INITIALIZATION; name = name->hh.next) {
        const struct image_topic *topic = groups_find_topic(group->service, wire_str(name->key));
        /* The backup has the start offset 100 and 150 records. A member that initialized the
         * partition before the restore does would start at `latest`, and skip 50 of them. */
        if (topic != NULL && restores_is_pending(group->service->image, &topic->id)) {
            awaits_restore = true;
            continue;
        }
        for (int32_t i = 0; topic != NULL && i < topic->partition_count; i++) {
            struct partition_id id = {topic->id, i};
            const struct partition_entry *entry = partition_set_find(&share->partitions, id);
            if (entry == NULL || entry->epoch != SHARE_INITIALIZED) {
                partition_set_add(missing, id, 0);
            }
        }
    }
    if (missing->count == 0) {
        if (!awaits_restore) {
            share->initialized_version = version;
            share->initialized_epoch = group->epoch;
        }
        return KAFKA_NONE;
    }
    partition_set_sort(missing);
    struct modern_batch batch =
        modern_batch_for(&share_protocol, group->base->shard, wire_str(group->base->id), account);
    return share_change_start(&batch, &request);
}

bool share_group_prepare_deletion(struct group *base, struct group_wait *wait)
{
    const struct modern_group *group = base->membership;
    const struct partition_set *stored = &share_group_of(group)->partitions;
    if (share_change_defers(group, wait)) {
        return false;
    }
    struct share_change_request request = {.api_key = WIRE_DELETE_SHARE_GROUP_STATE, .wait = wait};
    for (size_t i = 0; i < stored->count; i++) {
        const struct image_topic *topic =
            partition_set_starts_topic(stored, i)
                ? image_topic_by_id(group->service->image, &stored->items[i].id.topic_id)
                : NULL;
        if (held_topic_exists(group->service->image, &stored->items[i].id.topic_id) ||
            share_topic_awaits_adoption(group, &stored->items[i].id.topic_id)) {
            partition_set_add(&request.partitions, stored->items[i].id, 0);
        }
        for (int32_t p = 0; topic != NULL && p < topic->partition_count; p++) {
            partition_set_add(&request.partitions, (struct partition_id){topic->id, p}, 0);
        }
    }
    if (request.partitions.count == 0) {
        return true;
    }
    struct modern_batch batch = modern_batch_of(group);
    wait->error = share_change_start(&batch, &request);
    return wait->error != KAFKA_NONE;
}

/* Returns true if the topic has been adopted or deleted since the group's last record. */
static bool is_record_outdated(const struct modern_group *group, const struct uuid *topic_id)
{
    const struct image *image = group->service->image;
    if (share_topic_is_inherited(group, topic_id)) {
        return !held_topic_is_unknown(image, topic_id);
    }
    return image_topic_by_id(image, topic_id) == NULL && !held_topic_exists(image, topic_id);
}

/* The share coordinator deletes the state of deleted topics by itself. */
void share_group_drop_deleted_topics(struct group *base)
{
    const struct modern_group *group = base->membership;
    const struct partition_set *stored = &share_group_of(group)->partitions;
    for (size_t i = 0; i < stored->count; i++) {
        if (partition_set_starts_topic(stored, i) &&
            is_record_outdated(group, &stored->items[i].id.topic_id)) {
            struct modern_batch batch = modern_batch_of(group);
            share_write_partitions(&batch, stored);
            (void)modern_append(&batch); /* The group's next record leaves the topic out too. */
            return;
        }
    }
}
