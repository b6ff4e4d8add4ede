/* Adds, updates and removes the members of groups. A change that calls for a new
 * assignment raises the group epoch in the same batch. */
#include "broker/coordinator/group/modern/modern_group.h"
#include "broker/coordinator/group/subscriptions.h"
#include "common/wire/messages/join_group.h"

static enum member_change compare_profiles(const struct member_profile *a,
                                           const struct member_profile *b)
{
    if (!topic_names_equal(a->topics, b->topics)) {
        return MEMBER_NEEDS_ASSIGNMENT;
    }
    bool is_equal = a->rebalance_timeout_ms == b->rebalance_timeout_ms &&
                    wire_str_equal(a->instance_id, b->instance_id) &&
                    wire_str_equal(a->rack_id, b->rack_id) &&
                    wire_str_equal(a->client_id, b->client_id) &&
                    wire_str_equal(a->client_host, b->client_host);
    return is_equal ? MEMBER_UNCHANGED : MEMBER_CHANGED;
}

static void write_member(struct modern_batch *batch, const struct modern_member *old,
                         const struct member_update *update)
{
    if (old != NULL && strcmp(old->id, update->member_id) != 0) {
        struct current_assignment current = old->current;
        current.epoch = current.previous_epoch = EPOCH_JOIN;
        modern_write_member_tombstones(batch, old->id);
        modern_write_member(batch, update->member_id, update->metadata, &old->target, &current);
    } else {
        modern_write_record(batch, batch->protocol->member_record, wire_str(update->member_id),
                            update->metadata);
    }
}

struct group_trigger modern_member_trigger(const struct modern_member *member,
                                           enum rebalance_trigger_kind kind, struct arena *arena)
{
    return (struct group_trigger){
        .kind = kind,
        .member_id = wire_str(arena_strdup(arena, member->id)),
        .client_id = wire_str(wire_str_dup(arena, member->profile.client_id)),
        .host = wire_str(wire_str_dup(arena, member->profile.client_host)),
        .port = member->client_port,
        .rebalance_timeout_ms = MAX(member->profile.rebalance_timeout_ms, 0),
        .joined_ms = member->joined_ms};
}

static void add_join_trigger(struct modern_member *member, enum rebalance_trigger_kind kind,
                             const struct coordinator_call *call)
{
    const struct modern_group *group = member->group;
    struct group_trigger trigger = modern_member_trigger(member, kind, call->arena);
    if (call->api_key == WIRE_JOIN_GROUP) {
        trigger.reason = ((const struct join_group_request *)call->request)->reason;
    }
    if (kind == TRIGGER_JOINED) {
        member->joined_ms = env_now_ms(group->service->env);
    }
    env_info(group->service->env, "group %s: member %s %s at group epoch %d%s", group->base->id,
             member->id, trigger_kind_name(kind), group->epoch,
             group_events_format_reason(call->arena, trigger.reason));
    group_events_add(group->base, trigger);
}

/* The facts from before a member was stored that explain a new group epoch. */
struct store_context {
    int32_t epoch;
    int64_t metadata_hash;
    bool joins;
    bool changes_member;
};

static void add_store_trigger(struct modern_member *member, const struct store_context *before,
                              const struct coordinator_call *call)
{
    const struct modern_group *group = member->group;
    bool is_new_epoch = group->epoch != before->epoch;
    member->client_port = call->client_port;
    if (before->joins || (is_new_epoch && before->changes_member)) {
        add_join_trigger(member, before->joins ? TRIGGER_JOINED : TRIGGER_REJOINED, call);
    } else if (is_new_epoch) {
        bool is_new_hash = group->metadata_hash != before->metadata_hash;
        group_events_add(
            group->base,
            (struct group_trigger){.kind = is_new_hash ? TRIGGER_TOPICS_CHANGED : TRIGGER_OTHER});
    }
}

enum kafka_error modern_member_store(struct modern_batch *batch, const struct member_update *update,
                                     struct modern_member **member)
{
    const struct modern_protocol *protocol = batch->protocol;
    struct group_shard *shard = group_shard_of(batch->records.shard);
    struct memory_account *account = batch->records.account;
    struct modern_group *group = modern_group_find(protocol, shard, batch->group_id);
    const struct modern_member *old = *member;
    ASSERT(old == NULL || old->group == group);
    struct member_profile before =
        old != NULL ? old->profile : protocol->profile_of(protocol->blank_metadata);
    struct member_profile after = protocol->profile_of(update->metadata);
    enum member_change change = compare_profiles(&before, &after);
    change = update->change > change ? update->change : change;
    bool raises_epoch = change == MEMBER_NEEDS_ASSIGNMENT;
    bool is_new = old == NULL || strcmp(old->id, update->member_id) != 0;
    int32_t plan_slot = old != NULL ? old->plan_slot : 0;
    struct store_context context = {.epoch = group != NULL ? group->epoch : EPOCH_INITIAL,
                                    .metadata_hash = group != NULL ? group->metadata_hash : 0,
                                    .joins = is_new || old->current.epoch == EPOCH_STATIC_LEAVE,
                                    .changes_member = change != MEMBER_UNCHANGED};

    if (is_new || change != MEMBER_UNCHANGED) {
        enum kafka_error refusal = modern_admit_member(batch, old, update);
        if (refusal != KAFKA_NONE) {
            coordinator_batch_discard(&batch->records);
            return refusal;
        }
        write_member(batch, old, update);
    }
    if (raises_epoch) {
        modern_write_epoch(batch, context.epoch + 1, context.metadata_hash);
    }
    RETURN_IF_ERROR(modern_append(batch));
    group = modern_group_find(protocol, shard, batch->group_id);
    *member = modern_member_find(group, wire_str(update->member_id));
    if (*member == NULL) {
        return KAFKA_UNKNOWN_SERVER_ERROR; /* The runtime has logged that the replay failed. */
    }
    /* A replacement does not raise the epoch, so a job in progress must assign to the successor. */
    (*member)->plan_slot = plan_slot;
    add_store_trigger(*member, &context, update->call);
    coordinator_charge_adopt(&group->base->membership_charge, &shard->base, account);
    modern_member_renew_session(*member);
    return modern_group_check_topics(group, raises_epoch);
}

static enum kafka_error remove_members(struct modern_group *group,
                                       const struct modern_member_set *leaving)
{
    struct modern_batch batch = modern_batch_of(group);
    for (size_t i = 0; i < leaving->count; i++) {
        modern_write_member_tombstones(&batch, leaving->members[i]->id);
    }
    if (group->protocol->write_removal != NULL) {
        group->protocol->write_removal(&batch, leaving);
    }
    modern_write_epoch(&batch, group->epoch + 1, group->metadata_hash);
    if (leaving->count == HASH_COUNT(group->members)) {
        /* The next member need not wait for the assignment interval. */
        modern_write_assignment_epoch(&batch, group->epoch + 1, 0);
    }
    enum kafka_error error = modern_append(&batch);
    if (error == KAFKA_NONE && group->members == NULL) {
        subscriptions_end_run(group->base);
    }
    if (error == KAFKA_NONE) {
        group->base->events.rebalance_count += group->members == NULL; /* No target follows. */
        (void)modern_group_check_topics(group, true); /* The next heartbeat retries a failure. */
    }
    return error;
}

void modern_member_set_add(struct modern_member_set *set, const struct modern_member *member)
{
    if (string_set_add(&set->ids, wire_str(member->id))) {
        set->members = mem_grow(set->members, set->count, &set->capacity,
                                sizeof(const struct modern_member *));
        set->members[set->count++] = member;
    }
}

void modern_member_set_free(struct modern_member_set *set)
{
    string_set_free(&set->ids);
    mem_free(set->members);
}

enum kafka_error modern_group_remove_members(struct modern_group *group,
                                             const struct modern_member_set *leaving,
                                             enum rebalance_trigger_kind kind, const char *reason,
                                             struct wire_str client_reason)
{
    const struct logger *logger = env_logger(group->service->env);
    LOCAL_ARENA(arena);
    struct group *base = group->base; /* It outlasts a conversion. */
    struct group_trigger *removed = arena_array(&arena, leaving->count, sizeof *removed);
    for (size_t i = 0; i < leaving->count; i++) {
        removed[i] = modern_member_trigger(leaving->members[i], kind, &arena);
        removed[i].reason = client_reason;
    }
    /* The members must be removed even if the conversion fails. */
    bool done = leaving->count == 0 ||
                (group->protocol->convert_on_removal != NULL &&
                 group->protocol->convert_on_removal(group, leaving, removed[0].member_id.data));
    enum kafka_error error = done ? KAFKA_NONE : remove_members(group, leaving);
    for (size_t i = 0; error == KAFKA_NONE && i < leaving->count; i++) {
        logger_info(logger, "group %s: removed member %s, which %s%s", base->id,
                    removed[i].member_id.data, reason,
                    group_events_format_reason(&arena, client_reason));
        group_events_add(base, removed[i]);
    }
    return error;
}

enum kafka_error modern_member_remove(struct modern_member *member,
                                      enum rebalance_trigger_kind kind, const char *reason)
{
    struct modern_member_set leaving = {0};
    modern_member_set_add(&leaving, member);
    enum kafka_error error =
        modern_group_remove_members(member->group, &leaving, kind, reason, WIRE_STR_NULL);
    modern_member_set_free(&leaving);
    return error;
}

static bool on_session_timeout(struct coordinator_timer *timer)
{
    struct modern_member *member = CONTAINER_OF(timer, struct modern_member, session);
    return modern_member_remove(member, TRIGGER_SESSION_EXPIRED,
                                "sent no heartbeat within its session timeout") == KAFKA_NONE;
}

void modern_member_renew_session(struct modern_member *member)
{
    const struct modern_group *group = member->group;
    int32_t timeout_ms = member->profile.is_classic ? member->profile.classic_session_timeout_ms
                                                    : modern_group_timing(group).session_timeout_ms;
    member->session.fire = on_session_timeout;
    coordinator_timer_after(&group->base->shard->base, &member->session,
                            timeout_ms > 0 ? timeout_ms : 0);
}

static bool on_rebalance_timeout(struct coordinator_timer *timer)
{
    struct modern_member *member = CONTAINER_OF(timer, struct modern_member, rebalance);
    const char *reason = member->profile.is_classic
                             ? "did not rejoin within its rebalance timeout"
                             : "did not revoke partitions within its rebalance timeout";
    return modern_member_remove(member, TRIGGER_REBALANCE_EXPIRED, reason) == KAFKA_NONE;
}

void modern_member_start_rebalance_timer(struct modern_member *member)
{
    int32_t timeout_ms = member->profile.rebalance_timeout_ms;
    member->rebalance.fire = on_rebalance_timeout;
    coordinator_timer_after(&member->group->base->shard->base, &member->rebalance,
                            timeout_ms > 0 ? timeout_ms : 0);
}
