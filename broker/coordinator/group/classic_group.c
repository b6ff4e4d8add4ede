/* The classic group type: its lifetime, and the rules that it sets for committed offsets. */
#include "broker/coordinator/group/classic_group.h"

#include "broker/coordinator/group/classic_join.h"
#include "broker/coordinator/group/classic_leave.h"
#include "broker/coordinator/group/classic_member.h"
#include "broker/coordinator/group/classic_records.h"
#include "broker/coordinator/group/classic_sync.h"
#include "broker/coordinator/group/classic_withdrawal.h"
#include "broker/coordinator/group/withdrawal.h"
#include "common/wire/messages/describe_groups.h"

/* In the order of the enum. No request sees a dead group. */
static const char *const state_names[] = {"Empty", "PreparingRebalance", "CompletingRebalance",
                                          "Stable", NULL};

static struct group_summary summarize(const struct group *base)
{
    const struct classic_group *group = base->membership;
    bool empty = group->state == GROUP_EMPTY;
    ASSERT(group->state != GROUP_DEAD && (!empty || group->member_count == 0));
    bool idle = empty && group->pending_members == NULL;
    return (struct group_summary){
        .state = state_names[group->state],
        .protocol_type = group->protocol_type != NULL ? group->protocol_type : "",
        .member_count = group->member_count,
        .empty = empty,
        .emptied_ms = group->protocol_type != NULL ? group->state_timestamp_ms : 0,
        .retention_start_ms = idle && group->protocol_type != NULL   ? group->state_timestamp_ms
                              : idle || group->state == GROUP_STABLE ? 0
                                                                     : INT64_MAX};
}

/* Source: Kafka's ClassicGroup.validateOffsetCommit. */
static enum kafka_error check_commit(struct group *base, const struct committer *committer)
{
    struct classic_group *group = base->membership;
    if (committer->generation < 0 && group->state == GROUP_EMPTY) {
        return KAFKA_NONE; /* The consumer uses manual partition assignment. */
    }
    if (committer->generation < 0 && committer->member_id.size <= 0 &&
        committer->instance_id.size < 0) {
        /* Transactional producers older than KIP-447 do not identify the member. */
        return committer->transactional ? KAFKA_NONE : KAFKA_UNKNOWN_MEMBER_ID;
    }
    struct member *member = NULL;
    enum kafka_error error = group_check_member(group, committer->member_id, committer->instance_id,
                                                committer->generation, &member);
    if (error != KAFKA_NONE || committer->transactional) {
        return error;
    }
    if (group->state == GROUP_COMPLETING_REBALANCE) {
        return KAFKA_REBALANCE_IN_PROGRESS;
    }
    member_renew_session(member);
    return KAFKA_NONE;
}

/* A "consumer" subscription starts with an int16 version and an array of topic names. Members
 * usually have the same one, so a subscription that starts with *last is not parsed again. */
static bool add_topics(struct string_set *topics, const struct member_protocol *protocol,
                       struct wire_bytes *last)
{
    if (last->data != NULL && protocol->metadata_size >= last->size &&
        memcmp(protocol->metadata, last->data, (size_t)last->size) == 0) {
        return true;
    }
    struct wire_in in = wire_in_of(protocol->metadata, (size_t)protocol->metadata_size);
    wire_get_i16(&in);
    int32_t count = wire_get_i32(&in);
    for (int32_t i = 0; i < count && in.error == ERR_NONE; i++) {
        int16_t length = wire_get_i16(&in);
        const uint8_t *name = length >= 0 ? wire_get_raw(&in, (size_t)length) : NULL;
        if (name == NULL) {
            return false;
        }
        string_set_add(topics, (struct wire_str){(const char *)name, length});
    }
    *last = (struct wire_bytes){protocol->metadata,
                                protocol->metadata_size - (int32_t)wire_in_left(&in)};
    return in.error == ERR_NONE;
}

static bool list_subscriptions(const struct group *base, struct string_set *topics)
{
    const struct classic_group *group = base->membership;
    if (group->protocol_type == NULL || strcmp(group->protocol_type, "consumer") != 0 ||
        group->protocol_name == NULL) {
        return group->member_count == 0;
    }
    struct wire_bytes last = {0};
    LIST_FOREACH_ENTRY(member, &group->members, const struct member, node) {
        const struct member_protocol *protocol = member_protocol(member, group->protocol_name);
        if (protocol == NULL || !add_topics(topics, protocol, &last)) {
            return false;
        }
    }
    return true;
}

/* Each member gets a full session timeout to find the new coordinator. */
static void on_loaded(struct group *base)
{
    struct classic_group *group = base->membership;
    LIST_FOREACH(node, &group->members) {
        member_renew_session(CONTAINER_OF(node, struct member, node));
    }
    if (group->member_count > group->shard->service->config.max_size) {
        group_events_add(base, (struct group_trigger){.kind = TRIGGER_OTHER});
        group_rebalance(group, "the group has more members than group.max.size");
    }
}

static void free_membership(struct group *base, enum kafka_error error)
{
    struct classic_group *group = base->membership;
    group->state = GROUP_DEAD;
    LIST_FOREACH_ENTRY(member, &group->members, struct member, node) {
        group_respond_join(member, error);
        group_respond_sync(member, error);
        member_free(member);
    }
    while (group->pending_members != NULL) {
        pending_free(group->pending_members);
    }
    ASSERT(group->member_count == 0 && group->protocols == NULL && group->member_bytes == 0);
    coordinator_charge_resize(&base->membership_charge, 0);
    ASSERT(group->members_by_id == NULL && group->members_by_instance == NULL);
    coordinator_timer_cancel(&group->rebalance);
    mem_free(group->protocol_type);
    mem_free(group->protocol_name);
    mem_free(group->leader_id);
    mem_free(group);
}

static struct wire_bytes copy_bytes(struct arena *arena, const uint8_t *data, int32_t size)
{
    return (struct wire_bytes){arena_dup(arena, data, (size_t)size), size};
}

static void describe_members(const struct group *base, struct coordinator_call *call,
                             struct describe_groups_response_group *out)
{
    const struct classic_group *group = base->membership;
    bool stable = group->state == GROUP_STABLE;
    if (stable) {
        out->protocol_data = coordinator_call_str(call, group->protocol_name);
    }
    ITEMS_NEW_EXACT(call->arena, out->members, group->member_count);
    int32_t i = 0;
    LIST_FOREACH_ENTRY(member, &group->members, const struct member, node) {
        __typeof__(&out->members.items[0]) to = &out->members.items[i++];
        to->member_id = coordinator_call_str(call, member->id);
        to->group_instance_id = coordinator_call_str(call, member->instance_id);
        to->client_id = coordinator_call_str(call, member->client_id);
        to->client_host = coordinator_call_str(call, member->client_host);
        const struct member_protocol *protocol =
            stable ? member_protocol(member, group->protocol_name) : NULL;
        if (protocol != NULL) {
            to->member_metadata =
                copy_bytes(call->arena, protocol->metadata, protocol->metadata_size);
        }
        to->member_assignment =
            copy_bytes(call->arena, member->assignment, member->assignment_size);
    }
}

static void report_awaited(const struct group *base, struct activity_report *report)
{
    const struct classic_group *group = base->membership;
    LIST_FOREACH_ENTRY(member, &group->members, const struct member, node) {
        if ((group->state == GROUP_PREPARING_REBALANCE && !member->joining) ||
            (group->state == GROUP_COMPLETING_REBALANCE && !member->synced &&
             str_equal(member->id, group->leader_id))) {
            group_events_report_awaited(report, member->id, group->state_since_ms);
        }
    }
}

/* Only the subscriptions of consumers say which offsets are in use. */
static enum kafka_error check_offset_delete(const struct group *base)
{
    struct group_summary summary = summarize(base);
    return summary.empty || strcmp(summary.protocol_type, "consumer") == 0 ? KAFKA_NONE
                                                                           : KAFKA_NON_EMPTY_GROUP;
}

static bool replay(const struct group_type *type UNUSED, struct group_shard *shard,
                   struct coordinator_record *record)
{
    return record->type != RECORD_GROUP_METADATA || classic_record_replay(shard, record);
}

/* All members go, because only an empty group stores its state at once. */
static enum kafka_error remove_members(struct group *base)
{
    group_events_add(base, (struct group_trigger){.kind = TRIGGER_TOPICS_CHANGED});
    group_remove_all_members(base->membership, "the members must fetch their offsets again");
    return KAFKA_NONE;
}

/* The log may have rejected the record when the last member left. A new coordinator would then
 * load that member, and accept its commit of a position from before a reset. */
static void store_empty(struct group *base)
{
    struct classic_group *group = base->membership;
    if (group->generation > 0) {
        group_store_empty(group);
    }
}

static const struct withdrawal_protocol withdrawal = {
    .is_supported = classic_withdrawal_is_supported,
    .is_released = classic_withdrawal_is_released,
    .needs_removal = classic_withdrawal_needs_removal,
    .remove_members = remove_members,
    .can_pause = classic_withdrawal_can_pause,
    .is_paused = classic_withdrawal_is_paused,
    .store_empty = store_empty};

const struct group_type classic_group_type = {.name = "classic",
                                              .states = state_names,
                                              .summarize = summarize,
                                              .check_commit = check_commit,
                                              .add_tombstones = group_add_metadata_tombstone,
                                              .withdrawal = &withdrawal,
                                              .replay = replay,
                                              .describe_members = describe_members,
                                              .report_awaited = report_awaited,
                                              .check_offset_delete = check_offset_delete,
                                              .list_subscriptions = list_subscriptions,
                                              .loaded = on_loaded,
                                              .free = free_membership};

struct classic_group *classic_group_find(struct group_shard *shard, struct wire_str id)
{
    struct group *base = group_find(shard, id);
    return base != NULL && base->type == &classic_group_type ? base->membership : NULL;
}

struct classic_group *classic_group_create(struct group_shard *shard, struct wire_str id)
{
    struct classic_group *group = mem_zalloc(sizeof *group);
    group->base = group_get_or_create(shard, id);
    group->id = group->base->id;
    group->shard = shard;
    group->state = GROUP_EMPTY;
    group->state_timestamp_ms = env_retention_start_ms(shard->service->env);
    list_init(&group->members);
    group_set_membership(group->base, &classic_group_type, group);
    classic_group_recharge(group);
    return group;
}

void classic_group_recharge(struct classic_group *group)
{
    group_mark_membership_changed(group->base);
    int64_t strings = coordinator_string_bytes(group->protocol_type) +
                      coordinator_string_bytes(group->protocol_name) +
                      coordinator_string_bytes(group->leader_id);
    int64_t tables = coordinator_table_bytes(group->members_by_id) +
                     coordinator_table_bytes(group->members_by_instance) +
                     coordinator_table_bytes(group->protocols) +
                     coordinator_table_bytes(group->pending_members);
    coordinator_charge_resize(&group->base->membership_charge, memory_block_bytes(sizeof *group) +
                                                                   strings + tables +
                                                                   group->member_bytes);
}

void classic_group_complete_call(const struct classic_group *group, struct coordinator_call *call)
{
    /* A rebalance completes the requests of all members at once, and each costs a system call. */
    enum { RESPONSES_PER_TURN = 32 };
    if (group->member_count > RESPONSES_PER_TURN) {
        coordinator_call_done_in_turn(call, group->shard->service->env);
    } else {
        coordinator_call_done(call);
    }
}

void classic_group_free_if_unused(struct classic_group *group)
{
    bool stored = group->generation > 0 || group->protocol_type != NULL;
    if (!stored && group->state == GROUP_EMPTY && group->pending_members == NULL) {
        group_drop_membership(group->base);
    }
}
