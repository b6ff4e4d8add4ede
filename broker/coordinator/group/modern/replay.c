/* Applies the records of groups. After compaction any record can be the first of its group or
 * member, so every value creates what it refers to, and a tombstone may find nothing to delete. */
#include "broker/coordinator/group/modern/modern_group.h"
#include "common/wire/messages/consumer_group_member_metadata_key.h"
#include "common/wire/messages/consumer_group_metadata_key.h"
#include "common/wire/messages/consumer_group_target_assignment_metadata_value.h"

bool modern_index_key(struct modern_group *group, struct multiset **index, struct wire_str key,
                      int delta)
{
    int64_t table_bytes = coordinator_table_bytes(*index);
    bool is_first_or_last = multiset_adjust(index, key.data, (size_t)key.size, delta);
    group->stored_bytes += coordinator_table_bytes(*index) - table_bytes +
                           (is_first_or_last ? delta * multiset_entry_bytes((size_t)key.size) : 0);
    return is_first_or_last;
}

void modern_index_topics(struct modern_group *group, struct name_list names, int delta)
{
    for (int32_t i = 0; i < names.count; i++) {
        if (modern_index_key(group, &group->topics, names.items[i], delta)) {
            group->hashed_version = 0;
            group->base->subscriptions.updated_version = 0;
        }
    }
}

/* Two members have one instance ID if the tombstone of the first was in a damaged range that was
 * skipped. The later record wins, and the former member remains as a dynamic one until its session
 * expires. */
static void release_instance_id(struct modern_group *group, struct wire_str instance_id)
{
    struct modern_member *former = modern_member_find_static(group, instance_id);
    if (former != NULL) {
        HASH_DELETE(hh_instance, group->static_members, former);
        former->profile.instance_id = WIRE_STR_NULL;
    }
}

/* The index_ functions add to the group's derived fields if `delta` is 1, and subtract if it is -1.
 */
static void index_metadata(struct modern_member *member, int delta)
{
    struct modern_group *group = member->group;
    struct wire_str instance_id = member->profile.instance_id;
    modern_index_topics(group, member->profile.topics, delta);
    if (group->protocol->index_member != NULL) {
        group->protocol->index_member(member, delta);
    }
    if (delta > 0) {
        member->charged_bytes = modern_member_bytes(group->protocol, member->id, member->metadata);
    }
    group->stored_bytes += delta * member->charged_bytes;
    if (instance_id.size >= 0 && delta > 0) {
        release_instance_id(group, instance_id);
        HASH_ADD_KEYPTR(hh_instance, group->static_members, instance_id.data,
                        (unsigned)instance_id.size, member);
    } else if (instance_id.size >= 0) {
        HASH_DELETE(hh_instance, group->static_members, member);
    }
}

static void index_partitions(struct modern_member *member, const struct partition_set *set,
                             int delta)
{
    const struct modern_protocol *protocol = member->group->protocol;
    member->group->owned_count += delta * (int64_t)set->count;
    for (size_t i = 0; protocol->index_partition != NULL && i < set->count; i++) {
        protocol->index_partition(member, set->items[i].id, delta);
    }
}

static void index_current(struct modern_member *member, const struct current_assignment *current,
                          int delta)
{
    index_partitions(member, &current->assigned, delta);
    index_partitions(member, &current->revoking, delta);
}

/* A member with partitions to revoke is awaited even before a heartbeat has told it so. */
static void update_awaited(struct modern_member *member)
{
    const struct partition_set *assigned = &member->current.assigned;
    if (member->current.revoking.count == 0 &&
        partition_set_overlap(assigned, &member->target) == assigned->count) {
        member->awaited_since_ms = 0;
    } else if (member->awaited_since_ms == 0) {
        member->awaited_since_ms = env_now_ms(member->group->service->env);
    }
}

static void replace_current(struct modern_member *member, struct current_assignment current)
{
    index_current(member, &current, 1);
    index_current(member, &member->current, -1);
    if (member->current.revoking.count > 0) {
        member->awaited_since_ms = 0; /* The next revocation is a new wait. */
    }
    current_assignment_free(&member->current);
    member->current = current;
    update_awaited(member);
}

static void free_member(struct modern_group *group, struct modern_member *member)
{
    ASSERT(member->group == group);
    coordinator_timer_cancel(&member->session);
    coordinator_timer_cancel(&member->rebalance);
    replace_current(member, (struct current_assignment){0});
    index_metadata(member, -1);
    if (group->protocol->free_member != NULL) {
        group->protocol->free_member(member);
    }
    HASH_DEL(group->members, member);
    partition_set_free(&member->target);
    modern_group_release_arena(group, &member->arena, &member->arena_in_plan);
    mem_free(member->id);
    mem_free(member);
}

void modern_group_free(struct group *base, enum kafka_error error)
{
    struct modern_group *group = base->membership;
    while (group->members != NULL) {
        free_member(group, group->members);
    }
    group->protocol->free_group(group, error);
    modern_group_cancel_job(group);
    ASSERT(group->topics == NULL && group->static_members == NULL);
    ASSERT(group->owned == NULL && group->owned_count == 0 && group->stored_bytes == 0);
    coordinator_charge_resize(&base->membership_charge, 0);
    mem_free(group);
}

static struct modern_group *get_or_create_group(const struct modern_protocol *protocol,
                                                struct group_shard *shard, struct wire_str id)
{
    struct modern_group *group = modern_group_find(protocol, shard, id);
    if (group == NULL) {
        group = mem_zalloc(protocol->group_size);
        *group = (struct modern_group){.base = group_get_or_create(shard, id),
                                       .service = shard->service,
                                       .protocol = protocol,
                                       .epoch = EPOCH_INITIAL,
                                       .assignment_epoch = EPOCH_INITIAL};
        group_set_membership(group->base, &protocol->type, group);
    }
    ASSERT(group->base->membership == group && group->base->shard == shard);
    return group;
}

static void set_metadata(struct modern_member *member, const void *metadata)
{
    member->metadata = metadata;
    member->profile = member->group->protocol->profile_of(metadata);
    index_metadata(member, 1);
    index_current(member, &member->current, 1);
}

static struct modern_member *get_or_create_member(struct modern_group *group, struct wire_str id)
{
    struct modern_member *member = modern_member_find(group, id);
    if (member == NULL) {
        member = mem_zalloc(group->protocol->member_size);
        *member = (struct modern_member){
            .id = coordinator_strdup(id), .group = group, .current.previous_epoch = -1};
        HASH_ADD_KEYPTR(hh, group->members, member->id, (unsigned)id.size, member);
        set_metadata(member, group->protocol->blank_metadata);
    }
    return member;
}

static void apply_metadata(struct modern_member *member, void *metadata, struct arena *arena)
{
    if (member->group->protocol->normalize_metadata != NULL) {
        member->group->protocol->normalize_metadata(metadata);
    }
    index_current(member, &member->current, -1);
    index_metadata(member, -1);
    modern_group_release_arena(member->group, &member->arena, &member->arena_in_plan);
    member->arena = *arena;
    *arena = (struct arena){0};
    member->subscription_changed = true;
    set_metadata(member, metadata);
}

void modern_member_take_target(struct modern_member *member, struct partition_set *target)
{
    partition_set_free(&member->target);
    member->target = *target;
    *target = (struct partition_set){0};
    update_awaited(member);
}

/* `name` is a member ID, or belongs to the protocol's own record. `arena` holds the value. */
static void apply_value(struct modern_group *group, int16_t type, struct wire_str name, void *value,
                        struct arena *arena)
{
    const struct modern_protocol *protocol = group->protocol;
    if (type == protocol->epoch_record.type) {
        protocol->read_epoch(group, value);
    } else if (type == protocol->assignment_epoch_record) {
        const struct consumer_group_target_assignment_metadata_value *assignment = value;
        group->assignment_epoch = assignment->assignment_epoch;
        group->assignment_timestamp_ms = assignment->assignment_timestamp;
        /* The record of group epoch 9 may have been in a damaged range that was skipped, which
         * leaves group epoch 7 and assignment epoch 9. The next two members to join would raise the
         * group epoch only to 9, so the target would not count as outdated. */
        group->epoch = MAX(group->epoch, group->assignment_epoch);
    } else if (type == protocol->own_record.type) {
        protocol->apply_own_record(group, name, value, arena);
    } else if (type == protocol->member_record.type) {
        apply_metadata(get_or_create_member(group, name), value, arena);
    } else if (type == protocol->target_record.type) {
        struct partition_set target = protocol->read_target(group, value);
        modern_member_take_target(get_or_create_member(group, name), &target);
    } else {
        replace_current(get_or_create_member(group, name), protocol->read_current(group, value));
    }
}

static void apply_tombstone(struct modern_group *group, int16_t type, struct wire_str name)
{
    const struct modern_protocol *protocol = group->protocol;
    struct modern_member *member = modern_member_find(group, name);
    if (type == protocol->assignment_epoch_record) {
        group->assignment_epoch = -1;
        group->assignment_timestamp_ms = 0;
    } else if (type == protocol->own_record.type) {
        protocol->apply_own_record(group, name, NULL, NULL);
    } else if (member != NULL && type == protocol->member_record.type) {
        free_member(group, member);
    } else if (member != NULL && type == protocol->target_record.type) {
        partition_set_free(&member->target);
    } else if (member != NULL) {
        replace_current(member, (struct current_assignment){.epoch = EPOCH_LEAVE});
    }
}

static bool replay_record(const struct modern_protocol *protocol, struct group_shard *shard,
                          struct coordinator_record record, const struct wire_message *schema,
                          bool is_named)
{
    struct consumer_group_member_metadata_key key = {0};
    const struct wire_message *key_schema =
        is_named ? &wire_consumer_group_member_metadata_key : &wire_consumer_group_metadata_key;
    if (!coordinator_record_key(&record, key_schema, &key) ||
        (is_named && key.member_id.size <= 0)) {
        return false;
    }
    struct modern_group *group = modern_group_find(protocol, shard, key.group_id);
    if (record.tombstone && group == NULL) {
        return true;
    }
    if (record.tombstone && record.type == protocol->epoch_record.type) {
        group_drop_membership(group->base);
        return true;
    }
    if (record.tombstone) {
        apply_tombstone(group, record.type, key.member_id);
    } else {
        LOCAL_ARENA(arena);
        void *value = arena_alloc(&arena, wire_message_size(schema));
        size_t size = wire_in_left(&record.value);
        record.value = wire_in_of(arena_dup(&arena, record.value.at, size), size);
        record.arena = &arena;
        if (!coordinator_record_value(&record, schema, value)) {
            return false;
        }
        group = get_or_create_group(protocol, shard, key.group_id);
        apply_value(group, record.type, key.member_id, value, &arena);
        if (record.type == protocol->epoch_record.type && shard->base.state == SHARD_LOADING) {
            group->epoch_timestamp_ms = record.timestamp_ms;
            group_events_load_membership(group->base, group->members != NULL, record.timestamp_ms);
        } else if (record.type == protocol->epoch_record.type) {
            group->epoch_timestamp_ms = env_timestamp_ms(shard->service->env);
        }
    }
    modern_group_recharge(group);
    group_mark_membership_changed(group->base);
    return true;
}

bool modern_record_replay(const struct group_type *type, struct group_shard *shard,
                          struct coordinator_record *record)
{
    const struct modern_protocol *protocol = (const struct modern_protocol *)type;
    const struct {
        struct modern_record record;
        bool is_named;
    } kinds[] = {
        {protocol->epoch_record, false},
        {{protocol->assignment_epoch_record, &wire_consumer_group_target_assignment_metadata_value},
         false},
        {protocol->own_record, protocol->own_record_is_named},
        {protocol->member_record, true},
        {protocol->target_record, true},
        {protocol->current_record, true},
    };
    for (size_t i = 0; i < ARRAY_LENGTH(kinds); i++) {
        if (kinds[i].record.type == record->type) {
            return replay_record(protocol, shard, *record, kinds[i].record.schema,
                                 kinds[i].is_named);
        }
    }
    return true;
}
