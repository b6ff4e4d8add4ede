/* Applies the records of consumer groups. After compaction any record can be the first of its group
 * or member, so every value creates what it refers to, and a tombstone may find nothing to delete.
 */
#include "broker/coordinator/group/consumer/migration.h"
#include "common/base/assert.h"

/* A decoded record. `name` is a member ID or a regular expression. */
struct change {
    struct consumer_group *group;
    struct wire_str name;
    struct arena arena; /* Holds the contents of `value`. A member or regex can take it over. */
    union {
        struct consumer_group_metadata_value group;
        struct consumer_group_target_assignment_metadata_value assignment;
        member_metadata member;
        struct consumer_group_target_assignment_member_value target;
        struct consumer_group_current_member_assignment_value current;
        struct consumer_group_regular_expression_value regex;
    } value;
};

/* The index_ functions add to the group's derived fields if `delta` is 1, and subtract if it is -1.
 */
static bool index_key(struct consumer_group *group, struct multiset **set, struct wire_str key,
                      int delta)
{
    bool is_first_or_last = multiset_adjust(set, key.data, (size_t)key.size, delta);
    group->stored_bytes += is_first_or_last ? delta * multiset_entry_bytes((size_t)key.size) : 0;
    return is_first_or_last;
}

static void index_topics(struct consumer_group *group, const struct wire_str *names, int32_t count,
                         int delta)
{
    for (int32_t i = 0; i < count; i++) {
        if (index_key(group, &group->topics, names[i], delta)) {
            group->hashed_version = 0;
        }
    }
}

static void index_name(struct consumer_group *group, struct multiset **set, struct wire_str name,
                       int delta)
{
    if (name.size > 0) {
        index_key(group, set, name, delta);
    }
}

static void index_protocols(struct consumer_member *member, int delta)
{
    const classic_metadata *classic = member->metadata.classic_member_metadata;
    for (int32_t i = 0; classic != NULL && i < classic->supported_protocols.count; i++) {
        struct wire_str name = classic->supported_protocols.items[i].name;
        /* A name that the member repeats counts once. */
        if (embedded_subscription_for(member, name) ==
            &classic->supported_protocols.items[i].metadata) {
            index_key(member->group, &member->group->protocols, name, delta);
        }
    }
}

static void index_metadata(struct consumer_member *member, int delta)
{
    struct consumer_group *group = member->group;
    const member_metadata *metadata = &member->metadata;
    index_topics(group, metadata->subscribed_topic_names.items,
                 metadata->subscribed_topic_names.count, delta);
    index_name(group, &group->patterns, metadata->subscribed_topic_regex, delta);
    index_name(group, &group->assignors, metadata->server_assignor, delta);
    index_protocols(member, delta);
    if (delta > 0) {
        member->charged_bytes = consumer_member_bytes(member->id, metadata);
    }
    group->stored_bytes += delta * member->charged_bytes;
    group->classic_member_count += consumer_member_is_classic(member) ? delta : 0;
    ASSERT(group->classic_member_count >= 0 &&
           (unsigned)group->classic_member_count <= HASH_COUNT(group->members));
    if (metadata->instance_id.size >= 0 && delta > 0) {
        HASH_ADD_KEYPTR(hh_instance, group->static_members, metadata->instance_id.data,
                        (unsigned)metadata->instance_id.size, member);
    } else if (metadata->instance_id.size >= 0) {
        HASH_DELETE(hh_instance, group->static_members, member);
    }
}

static void index_partitions(struct consumer_group *group, const struct partition_set *set,
                             int delta)
{
    for (size_t i = 0; i < set->count; i++) {
        multiset_adjust(&group->held, &set->items[i].id, sizeof set->items[i].id, delta);
    }
}

static void index_current(struct consumer_group *group, const struct current_assignment *current,
                          int delta)
{
    index_partitions(group, &current->assigned, delta);
    index_partitions(group, &current->revoking, delta);
}

static void replace_current(struct consumer_member *member, struct current_assignment current)
{
    index_current(member->group, &current, 1);
    index_current(member->group, &member->current, -1);
    current_assignment_free(&member->current);
    member->current = current;
}

static void index_regex(struct consumer_group *group, const struct resolved_regex *regex, int delta)
{
    index_topics(group, regex->value.topics.items, regex->value.topics.count, delta);
    group->stored_bytes += delta * consumer_regex_bytes(regex->pattern, regex->value.topics.items,
                                                        regex->value.topics.count);
}

static void free_member(struct consumer_group *group, struct consumer_member *member)
{
    ASSERT(member->group == group);
    coordinator_timer_cancel(&member->session);
    coordinator_timer_cancel(&member->rebalance);
    replace_current(member, (struct current_assignment){0});
    index_metadata(member, -1);
    HASH_DEL(group->members, member);
    partition_set_free(&member->target);
    consumer_group_release_arena(member->group, &member->arena, &member->arena_in_plan);
    mem_free(member->id);
    mem_free(member);
}

static void free_regex(struct consumer_group *group, struct resolved_regex *regex)
{
    if (regex != NULL) {
        index_regex(group, regex, -1);
        HASH_DEL(group->regexes, regex);
        consumer_group_release_arena(group, &regex->arena, &regex->arena_in_plan);
        mem_free(regex);
    }
}

void consumer_group_free(struct group *base, int16_t error)
{
    struct consumer_group *group = base->membership;
    (void)error; /* A consumer group delays no requests. */
    while (group->members != NULL) {
        free_member(group, group->members);
    }
    while (group->regexes != NULL) {
        free_regex(group, group->regexes);
    }
    consumer_group_cancel_job(group);
    ASSERT(group->topics == NULL && group->patterns == NULL && group->assignors == NULL);
    ASSERT(group->held == NULL && group->static_members == NULL);
    ASSERT(group->classic_member_count == 0 && group->protocols == NULL);
    ASSERT(group->stored_bytes == 0);
    coordinator_charge_resize(&base->membership_charge, 0);
    mem_free(group);
}

static struct consumer_group *get_or_create_group(struct group_shard *shard, struct wire_str id)
{
    struct consumer_group *group = consumer_group_find(shard, id);
    if (group == NULL) {
        group = mem_alloc(sizeof *group);
        *group = (struct consumer_group){.base = group_get_or_create(shard, id),
                                         .service = shard->service,
                                         .epoch = EPOCH_INITIAL,
                                         .assignment_epoch = EPOCH_INITIAL};
        group_set_membership(group->base, &consumer_group_type, group);
    }
    ASSERT(group->base->membership == group && group->base->shard == shard);
    return group;
}

static struct consumer_member *get_or_create_member(struct change *change)
{
    struct consumer_member *member = consumer_member_find(change->group, change->name);
    if (member == NULL) {
        member = mem_alloc(sizeof *member);
        *member = (struct consumer_member){.id = coordinator_strdup(change->name),
                                           .group = change->group,
                                           .metadata.instance_id = WIRE_STR_NULL,
                                           .current.previous_epoch = -1};
        HASH_ADD_KEYPTR(hh, change->group->members, member->id, (unsigned)change->name.size,
                        member);
    }
    return member;
}

static void apply_group(struct change *change)
{
    change->group->epoch = change->value.group.epoch;
    change->group->metadata_hash = change->value.group.metadata_hash;
}

static void apply_assignment_epoch(struct change *change)
{
    change->group->assignment_epoch = change->value.assignment.assignment_epoch;
    change->group->assignment_timestamp_ms = change->value.assignment.assignment_timestamp;
}

static void apply_member(struct change *change)
{
    struct consumer_member *member = get_or_create_member(change);
    member_metadata *metadata = &change->value.member;
    metadata->subscribed_topic_names.count = topic_names_sort(
        metadata->subscribed_topic_names.items, metadata->subscribed_topic_names.count);
    /* The other code relies on a classic member having at least one protocol. */
    if (metadata->classic_member_metadata != NULL &&
        metadata->classic_member_metadata->supported_protocols.count <= 0) {
        metadata->classic_member_metadata = NULL;
    }
    index_metadata(member, -1);
    consumer_group_release_arena(member->group, &member->arena, &member->arena_in_plan);
    member->arena = change->arena;
    change->arena = (struct arena){0};
    member->metadata = *metadata;
    member->subscription_changed = true;
    index_metadata(member, 1);
}

void consumer_member_take_target(struct consumer_member *member, struct partition_set *target)
{
    partition_set_free(&member->target);
    member->target = *target;
    *target = (struct partition_set){0};
}

static void apply_target(struct change *change)
{
    struct partition_set target = {0};
    PARTITION_SET_READ(&target, change->value.target.topic_partitions);
    consumer_member_take_target(get_or_create_member(change), &target);
}

/* Records from before Kafka 4.3 have no assignment epochs, so the member epoch stands in. */
static struct partition_set
read_with_epochs(const struct consumer_group_current_member_assignment_value_topic *topics,
                 int32_t count, int32_t member_epoch)
{
    struct partition_set set = {0};
    int32_t default_epoch = member_epoch > 0 ? member_epoch : 0;
    for (int32_t i = 0; i < count; i++) {
        bool has_epochs = topics[i].assignment_epochs.count == topics[i].partitions.count;
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            struct partition_id id = {topics[i].topic_id, topics[i].partitions.items[j]};
            partition_set_add(&set, id,
                              has_epochs ? topics[i].assignment_epochs.items[j] : default_epoch);
        }
    }
    partition_set_sort(&set);
    return set;
}

static void apply_current(struct change *change)
{
    const struct consumer_group_current_member_assignment_value *value = &change->value.current;
    struct current_assignment current = {
        .epoch = value->member_epoch,
        .previous_epoch = value->previous_member_epoch,
        .state = (enum reconciliation_state)value->state,
        .assigned = read_with_epochs(value->assigned_partitions.items,
                                     value->assigned_partitions.count, value->member_epoch),
        .revoking =
            read_with_epochs(value->partitions_pending_revocation.items,
                             value->partitions_pending_revocation.count, value->member_epoch)};
    replace_current(get_or_create_member(change), current);
}

static void apply_regex(struct change *change)
{
    struct consumer_group *group = change->group;
    struct resolved_regex *regex = mem_alloc(sizeof *regex);
    *regex = (struct resolved_regex){.value = change->value.regex, .arena = change->arena};
    change->arena = (struct arena){0};
    regex->pattern = wire_str(wire_str_dup(&regex->arena, change->name));
    regex->value.topics.count =
        topic_names_sort(regex->value.topics.items, regex->value.topics.count);
    index_regex(group, regex, 1);
    free_regex(group, consumer_regex_find(group, change->name));
    ASSERT(consumer_regex_find(group, regex->pattern) == NULL);
    HASH_ADD_KEYPTR(hh, group->regexes, regex->pattern.data, (unsigned)regex->pattern.size, regex);
}

static void apply_tombstone(struct consumer_group *group, int16_t type, struct wire_str name)
{
    struct consumer_member *member = consumer_member_find(group, name);
    if (type == RECORD_CONSUMER_GROUP) {
        group_drop_membership(group->base);
        return;
    }
    if (type == RECORD_CONSUMER_ASSIGNMENT_EPOCH) {
        group->assignment_epoch = -1;
        group->assignment_timestamp_ms = 0;
    } else if (type == RECORD_CONSUMER_REGEX) {
        free_regex(group, consumer_regex_find(group, name));
    } else if (member != NULL && type == RECORD_CONSUMER_MEMBER) {
        free_member(group, member);
    } else if (member != NULL && type == RECORD_CONSUMER_TARGET) {
        partition_set_free(&member->target);
    } else if (member != NULL) {
        replace_current(member, (struct current_assignment){.epoch = EPOCH_LEAVE});
    }
    consumer_group_recharge(group);
    group_mark_membership_changed(group->base);
}

static const struct record_kind {
    int16_t type;
    bool named; /* A second string follows the group ID in the key. */
    const struct wire_message *schema;
    void (*apply)(struct change *change);
} kinds[] = {
    {RECORD_CONSUMER_GROUP, false, &wire_consumer_group_metadata_value, apply_group},
    {RECORD_CONSUMER_MEMBER, true, &wire_consumer_group_member_metadata_value, apply_member},
    {RECORD_CONSUMER_ASSIGNMENT_EPOCH, false, &wire_consumer_group_target_assignment_metadata_value,
     apply_assignment_epoch},
    {RECORD_CONSUMER_TARGET, true, &wire_consumer_group_target_assignment_member_value,
     apply_target},
    {RECORD_CONSUMER_CURRENT, true, &wire_consumer_group_current_member_assignment_value,
     apply_current},
    {RECORD_CONSUMER_REGEX, true, &wire_consumer_group_regular_expression_value, apply_regex},
};

static bool replay_kind(struct group_shard *shard, struct coordinator_record record,
                        const struct record_kind *kind)
{
    struct consumer_group_member_metadata_key key = {0};
    const struct wire_message *key_schema =
        kind->named ? &wire_consumer_group_member_metadata_key : &wire_consumer_group_metadata_key;
    if (!coordinator_record_key(&record, key_schema, &key) ||
        (kind->named && key.member_id.size <= 0)) {
        return false;
    }
    if (record.tombstone) {
        struct consumer_group *group = consumer_group_find(shard, key.group_id);
        if (group != NULL) {
            apply_tombstone(group, record.type, key.member_id);
        }
        return true;
    }
    struct change change = {.name = key.member_id};
    size_t size = wire_in_left(&record.value);
    record.value = wire_in_of(arena_dup(&change.arena, record.value.at, size), size);
    record.arena = &change.arena;
    bool valid = coordinator_record_value(&record, kind->schema, &change.value);
    if (valid) {
        change.group = get_or_create_group(shard, key.group_id);
        kind->apply(&change);
        consumer_group_recharge(change.group);
        group_mark_membership_changed(change.group->base);
    }
    arena_free(&change.arena);
    return valid;
}

bool consumer_record_replay(struct group_shard *shard, struct coordinator_record *record)
{
    for (size_t i = 0; i < sizeof kinds / sizeof kinds[0]; i++) {
        if (kinds[i].type == record->type) {
            return replay_kind(shard, *record, &kinds[i]);
        }
    }
    return true;
}
