#include "broker/coordinator/group/withdrawal.h"

bool withdrawal_is_possible(const struct group *group)
{
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    return protocol != NULL && (protocol->is_supported == NULL || protocol->is_supported(group)) &&
           !group->type->summarize(group).empty;
}

bool withdrawal_needs_removal(const struct group *group)
{
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    return protocol->needs_removal != NULL && protocol->needs_removal(group);
}

bool withdrawal_is_due(const struct subscription *entry, const struct image_topic *topic)
{
    return entry != NULL && topic != NULL && !uuid_is_zero(&entry->stored.assigned_topic_id) &&
           !uuid_equal(&entry->stored.assigned_topic_id, &topic->id);
}

/* While a withdrawal is due, the assigned topic is an ID that no topic has, so it stays due even if
 * a deleted topic is undeleted meanwhile. With this one, no position is valid. */
static struct uuid fenced_id(UNUSED const struct subscription *entry,
                             UNUSED const struct image_topic *topic)
{
    return uuid_from_number(1);
}

/* With this one, the positions in `topic` are still valid, but not those in a successor. */
static struct uuid open_id(const struct image_topic *topic)
{
    struct uuid id = topic->id;
    FOR_EACH_MUTABLE(byte, id.bytes, ARRAY_LENGTH(id.bytes)) {
        *byte = (uint8_t)~*byte;
    }
    return id;
}

static bool has_invalid_positions(const struct subscription *entry, const struct image_topic *topic)
{
    struct uuid open = open_id(topic);
    return withdrawal_is_due(entry, topic) && !uuid_equal(&entry->stored.assigned_topic_id, &open);
}

static struct uuid due_id(const struct subscription *entry, const struct image_topic *topic)
{
    return topic == NULL || has_invalid_positions(entry, topic) ? fenced_id(entry, topic)
                                                                : open_id(topic);
}

static struct uuid current_id(UNUSED const struct subscription *entry,
                              const struct image_topic *topic)
{
    return topic != NULL ? topic->id : uuid_zero();
}

static enum kafka_error store_assigned(struct group *group, const struct string_set *names,
                                       struct uuid (*choose_id)(const struct subscription *entry,
                                                                const struct image_topic *topic))
{
    struct coordinator_batch batch = coordinator_batch_of(&group->shard->base);
    batch.account = group->charge.owned.account;
    for (const struct string_set_entry *next = names->entries; next != NULL;) {
        struct wire_str name = string_set_next(&next);
        const struct subscription *entry = subscription_store_find(group, name);
        const struct image_topic *topic = groups_find_topic(group->shard->service, name);
        if (entry != NULL) {
            struct group_subscription_value value = entry->stored;
            value.assigned_topic_id = choose_id(entry, topic);
            subscription_store_write(&batch, wire_str(group->id), name, &value);
        }
        if (coordinator_batch_is_full(&batch)) {
            RETURN_IF_ERROR(coordinator_append(&batch));
        }
    }
    return coordinator_append(&batch);
}

enum kafka_error withdrawal_store_end(struct group *group, const struct string_set *topics)
{
    return store_assigned(group, topics, current_id);
}

enum kafka_error withdrawal_store_due(struct group *group, const struct string_set *topics)
{
    return store_assigned(group, topics, due_id);
}

static enum kafka_error end_withdrawal(struct group *group)
{
    RETURN_IF_ERROR(withdrawal_store_end(group, &group->withdrawal->topics));
    withdrawal_free(group);
    return KAFKA_NONE;
}

/* The withdrawal ends in the same turn as the removal. Otherwise a member could join again in
 * between, and would be removed a second time. */
static bool on_removal_timer(struct coordinator_timer *timer)
{
    struct group *group = CONTAINER_OF(timer, struct withdrawal, removal)->group;
    if (!withdrawal_is_possible(group) || !withdrawal_needs_removal(group)) {
        return true; /* The members have left, and the next ones advance the withdrawal. */
    }
    return group->type->withdrawal->remove_members(group) == KAFKA_NONE &&
           end_withdrawal(group) == KAFKA_NONE;
}

static void add_copies(struct string_set *set, const struct string_set *names)
{
    for (const struct string_set_entry *next = names->entries; next != NULL;) {
        struct wire_str name = string_set_next(&next);
        if (!string_set_contains(set, name)) {
            name.data = memcpy(arena_alloc(&set->arena, (size_t)name.size + 1), name.data,
                               (size_t)name.size);
            string_set_add(set, name);
        }
    }
}

enum kafka_error withdrawal_begin(struct group *group, const struct string_set *topics,
                                  int64_t cause_ms)
{
    ASSERT(withdrawal_is_possible(group));
    RETURN_IF_ERROR(withdrawal_store_due(group, topics));
    struct withdrawal *next =
        MEM_NEW(struct withdrawal, .group = group, .removal.fire = on_removal_timer,
                .serial = ++group->shard->service->last_serial, .cause_ms = cause_ms);
    add_copies(&next->topics, topics);
    if (group->withdrawal != NULL) {
        next->cause_ms = MAX(cause_ms, group->withdrawal->cause_ms);
    }
    withdrawal_free(group);
    group->withdrawal = next;
    if (group->type->withdrawal->begin != NULL) {
        group->type->withdrawal->begin(group);
    }
    return KAFKA_NONE;
}

bool withdrawal_covers(const struct group *group, struct wire_str topic)
{
    return group->withdrawal != NULL && !withdrawal_needs_removal(group) &&
           string_set_contains(&group->withdrawal->topics, topic);
}

bool withdrawal_fences(const struct group *group, const struct image_topic *topic)
{
    return has_invalid_positions(subscription_store_find(group, wire_str(topic->name)), topic) &&
           (withdrawal_is_possible(group) ||
            env_now_ms(group->shard->service->env) < group->removed_member_until_ms);
}

/* An empty group is fenced only briefly, because its next consumer may assign its own partitions.
 */
void withdrawal_note_removed_member(struct group *group)
{
    enum { REJOIN_MS = 60'000 };
    group->removed_member_until_ms = env_now_ms(group->shard->service->env) + REJOIN_MS;
}

enum kafka_error withdrawal_advance(struct group *group)
{
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    if (group->withdrawal != NULL && !withdrawal_is_possible(group)) {
        withdrawal_free(group); /* Members of another kind have taken over the group. */
    }
    if (group->withdrawal == NULL || withdrawal_is_held(group)) {
        return KAFKA_NONE;
    }
    if (!protocol->is_released(group)) {
        if (withdrawal_needs_removal(group) && group->withdrawal->removal.shard == NULL) {
            coordinator_timer_after(&group->shard->base, &group->withdrawal->removal, 0);
        }
        return KAFKA_NONE;
    }
    if (protocol->reassign != NULL) {
        RETURN_IF_ERROR(protocol->reassign(group));
    }
    return end_withdrawal(group);
}

void withdrawal_free(struct group *group)
{
    if (group->withdrawal != NULL) {
        coordinator_timer_cancel(&group->withdrawal->removal);
        string_set_free(&group->withdrawal->topics);
        MEM_FREE_AND_NULL(group->withdrawal);
    }
}

bool withdrawal_can_pause(const struct group *group)
{
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    return withdrawal_is_possible(group) && !withdrawal_needs_removal(group) &&
           (protocol->can_pause == NULL || protocol->can_pause(group));
}

static enum kafka_error add_topics(struct group *group, const struct string_set *topics)
{
    const struct groups *service = group->shard->service;
    bool is_covered = true;
    for (const struct string_set_entry *next = topics->entries; next != NULL && is_covered;) {
        struct wire_str name = string_set_next(&next);
        is_covered = withdrawal_covers(group, name) &&
                     withdrawal_is_due(subscription_store_find(group, name),
                                       groups_find_topic(service, name));
    }
    if (is_covered) {
        return KAFKA_NONE;
    }
    struct string_set all = {};
    add_copies(&all, topics);
    if (group->withdrawal != NULL) {
        add_copies(&all, &group->withdrawal->topics);
    }
    enum kafka_error error = withdrawal_begin(group, &all, env_now_ms(service->env));
    string_set_free(&all);
    return error;
}

enum kafka_error withdrawal_hold(struct group *group, const struct string_set *topics,
                                 int64_t hold_ms)
{
    ASSERT(topics->entries != NULL);
    RETURN_IF_ERROR(add_topics(group, topics));
    group->withdrawal->is_for_reset = true;
    group->withdrawal->held_until_ms = env_now_ms(group->shard->service->env) + hold_ms;
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    return protocol->pause != NULL ? protocol->pause(group) : KAFKA_NONE;
}

bool withdrawal_is_held(const struct group *group)
{
    return group->withdrawal != NULL &&
           env_now_ms(group->shard->service->env) < group->withdrawal->held_until_ms;
}

bool withdrawal_is_paused(const struct group *group, const char **awaited)
{
    return withdrawal_is_held(group) && group->type->withdrawal->is_paused(group, awaited);
}

enum kafka_error withdrawal_fence_members(struct group *group, const struct string_set *topics)
{
    const struct withdrawal_protocol *protocol = group->type->withdrawal;
    if (protocol != NULL && protocol->store_empty != NULL && group->type->summarize(group).empty) {
        protocol->store_empty(group);
    }
    struct string_set due = {};
    for (const struct string_set_entry *next = topics->entries; next != NULL;) {
        struct wire_str name = string_set_next(&next);
        if (withdrawal_is_due(subscription_store_find(group, name),
                              groups_find_topic(group->shard->service, name))) {
            string_set_add(&due, name);
        }
    }
    enum kafka_error error = store_assigned(group, &due, fenced_id);
    string_set_free(&due);
    return error;
}

void withdrawal_resume(struct group *group)
{
    if (group->withdrawal != NULL) {
        group->withdrawal->held_until_ms = 0;
    }
}
