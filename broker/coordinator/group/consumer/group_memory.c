/* The memory of a consumer group, and the admission of whatever enlarges it.
 *
 * Assignments are charged by the number of partitions that the last target was admitted with. A
 * partition that moves between members therefore needs no admission. */
#include "broker/coordinator/group/consumer/consumer_group.h"

/* A partition is in a target and in a current assignment, whose arrays are two thirds full. */
int64_t consumer_partitions_bytes(int64_t count)
{
    return count * (3 * (int64_t)sizeof(struct partition_entry) +
                    multiset_entry_bytes(sizeof(struct partition_id)));
}

/* An arena holds a copy of a record's value, and the arrays that were decoded from it. */
static int64_t arena_bytes(int64_t record_bytes, int64_t array_bytes)
{
    const int64_t block = 4096;
    if (record_bytes + array_bytes <= block) {
        return block;
    }
    return (record_bytes > block ? record_bytes : block) +
           (array_bytes > block ? array_bytes : block);
}

static int64_t encoded_bytes(const struct wire_str *texts, int32_t count)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < count; i++) {
        bytes += texts[i].size + 1;
    }
    return bytes;
}

int64_t consumer_member_bytes(const char *id, const member_metadata *metadata)
{
    const struct wire_str texts[] = {metadata->instance_id,     metadata->rack_id,
                                     metadata->client_id,       metadata->client_host,
                                     metadata->server_assignor, metadata->subscribed_topic_regex};
    int32_t topic_count = metadata->subscribed_topic_names.count;
    int64_t record = encoded_bytes(texts, sizeof texts / sizeof texts[0]) +
                     encoded_bytes(metadata->subscribed_topic_names.items, topic_count);
    int64_t arrays = topic_count * (int64_t)sizeof(struct wire_str);
    const classic_metadata *classic = metadata->classic_member_metadata;
    for (int32_t i = 0; classic != NULL && i < classic->supported_protocols.count; i++) {
        record += (int64_t)classic->supported_protocols.items[i].name.size +
                  classic->supported_protocols.items[i].metadata.size;
        arrays += (int64_t)sizeof *classic->supported_protocols.items;
    }
    return coordinator_item_bytes(sizeof(struct consumer_member)) + coordinator_string_bytes(id) +
           arena_bytes(record, arrays);
}

int64_t consumer_regex_bytes(struct wire_str pattern, const struct wire_str *topics, int32_t count)
{
    return coordinator_item_bytes(sizeof(struct resolved_regex)) +
           arena_bytes(encoded_bytes(topics, count),
                       count * (int64_t)sizeof *topics + pattern.size);
}

void consumer_group_recharge(struct consumer_group *group)
{
    int64_t held = HASH_COUNT(group->held);
    if (group->members == NULL || held > group->assignment_slots) {
        group->assignment_slots = held;
    }
    const void *tables[] = {group->members,  group->static_members, group->regexes,   group->topics,
                            group->patterns, group->assignors,      group->protocols, group->held};
    int64_t bytes = memory_block_bytes(sizeof *group) + group->stored_bytes +
                    consumer_partitions_bytes(group->assignment_slots);
    for (size_t i = 0; i < sizeof tables / sizeof tables[0]; i++) {
        bytes += coordinator_table_bytes(tables[i]);
    }
    coordinator_charge_resize(&group->base->membership_charge, bytes);
}

/* Returns the memory that adding the names to `set` takes. */
static int64_t index_bytes(const struct multiset *set, const struct wire_str *names, int32_t count)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < count; i++) {
        if (names[i].size > 0 && multiset_count(set, names[i].data, (size_t)names[i].size) == 0) {
            bytes += multiset_entry_bytes((size_t)names[i].size);
        }
    }
    return bytes + (set == NULL && bytes > 0 ? MEMORY_HASH_TABLE_BYTES : 0);
}

int16_t consumer_admit_member(struct group_shard *shard, struct wire_str group_id,
                              struct memory_account *account, const struct consumer_member *old,
                              const char *id, const member_metadata *metadata)
{
    static const struct consumer_group blank;
    const struct consumer_group *group = consumer_group_find(shard, group_id);
    int64_t bytes = consumer_member_bytes(id, metadata) - (old != NULL ? old->charged_bytes : 0);
    if (group == NULL) {
        bytes += memory_block_bytes(sizeof *group) + MEMORY_HASH_TABLE_BYTES;
        group = &blank;
    }
    bytes += index_bytes(group->topics, metadata->subscribed_topic_names.items,
                         metadata->subscribed_topic_names.count) +
             index_bytes(group->patterns, &metadata->subscribed_topic_regex, 1);
    const classic_metadata *classic = metadata->classic_member_metadata;
    for (int32_t i = 0; classic != NULL && i < classic->supported_protocols.count; i++) {
        bytes += index_bytes(group->protocols, &classic->supported_protocols.items[i].name, 1);
    }
    if (group_admit(shard, group_id, account, MEMORY_MEMBERS, bytes,
                    old != NULL ? ADMIT_GROWTH : ADMIT_NEW)) {
        return KAFKA_NONE;
    }
    return old != NULL ? KAFKA_COORDINATOR_NOT_AVAILABLE : GROUP_NO_MEMORY_FOR_MEMBER;
}

static bool admit_growth(struct consumer_group *group, int64_t bytes)
{
    return coordinator_admit(&group->base->membership_charge, &group->base->shard->base, NULL,
                             bytes, ADMIT_GROWTH);
}

bool consumer_admit_regex(struct consumer_group *group, struct wire_str pattern,
                          const struct wire_str *topics, int32_t count)
{
    const struct resolved_regex *old = consumer_regex_find(group, pattern);
    int64_t old_bytes = old != NULL ? consumer_regex_bytes(pattern, old->value.topics.items,
                                                           old->value.topics.count)
                                    : 0;
    return admit_growth(group, consumer_regex_bytes(pattern, topics, count) - old_bytes +
                                   index_bytes(group->topics, topics, count));
}

bool consumer_admit_partitions(struct consumer_group *group, int64_t count)
{
    if (!admit_growth(group, consumer_partitions_bytes(count - group->assignment_slots))) {
        return false;
    }
    group->assignment_slots = count;
    consumer_group_recharge(group);
    return true;
}
