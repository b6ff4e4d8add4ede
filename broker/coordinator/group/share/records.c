/* The records whose values are particular to share groups. */
#include "broker/coordinator/group/share/share_group.h"
#include "broker/metadata/held_topics.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/share_group_current_member_assignment_value.h"
#include "common/wire/messages/share_group_state_partition_metadata_value.h"

typedef struct share_group_state_partition_metadata_value_topic_partitions_info topic_info;

/* The name that keeps a topic inherited in a record of a later epoch. No topic can have it. */
#define UNADOPTED_NAME "<UNADOPTED>"

const void *share_current_value(const struct modern_group *group UNUSED,
                                const struct current_assignment *current, struct arena *arena)
{
    struct share_group_current_member_assignment_value *value = arena_alloc(arena, sizeof *value);
    value->member_epoch = current->epoch;
    value->previous_member_epoch = current->previous_epoch;
    value->state = MEMBER_STABLE;
    PARTITION_SET_WRITE(&current->assigned, arena, value->assigned_partitions);
    return value;
}

struct current_assignment share_read_current(struct modern_group *group UNUSED, const void *value)
{
    const struct share_group_current_member_assignment_value *record = value;
    struct current_assignment current = {.epoch = record->member_epoch,
                                         .previous_epoch = record->previous_member_epoch};
    PARTITION_SET_READ(&current.assigned, record->assigned_partitions);
    return current;
}

int64_t share_partitions_bytes(struct wire_str group_id, size_t count)
{
    /* This stands for the share coordinator's state, which is counted only here. */
    enum { STATE_BYTES = 250 };
    return (int64_t)count *
           (2 * (int64_t)sizeof(struct partition_entry) + STATE_BYTES + group_id.size);
}

int32_t share_list_partitions(const struct partition_set *partitions,
                              enum share_partition_status status, struct arena *arena,
                              struct topic_slice **slices)
{
    struct partition_set selected = {0};
    for (size_t i = 0; i < partitions->count; i++) {
        if (partitions->items[i].epoch == (int32_t)status) {
            partition_set_add(&selected, partitions->items[i].id, 0);
        }
    }
    int32_t count = partition_set_by_topic(&selected, arena, slices);
    partition_set_free(&selected);
    return count;
}

bool share_topic_is_inherited(const struct modern_group *group, const struct uuid *topic_id)
{
    const struct share_group *share = share_group_of(group);
    return partition_set_find(&share->unadopted, (struct partition_id){*topic_id, -1}) != NULL ||
           held_topic_was_adopted_after(group->service->image,
                                        replica_topic_id(group->base->shard->base.replica),
                                        share->replay_epoch);
}

bool share_topic_awaits_adoption(const struct modern_group *group, const struct uuid *topic_id)
{
    return share_topic_is_inherited(group, topic_id) &&
           held_topic_is_unknown(group->service->image, topic_id);
}

/* Returns the name under which the group's record lists a topic, or null if it is deleted. */
static struct wire_str recorded_name(const struct modern_batch *batch, const struct uuid *topic_id,
                                     struct arena *arena)
{
    struct group_shard *shard = group_shard_of(batch->records.shard);
    const struct image_topic *topic = image_topic_by_id(shard->service->image, topic_id);
    struct held_topic held;
    if (topic != NULL) {
        return wire_str(topic->name);
    }
    if (held_topic_get(shard->service->image, topic_id, arena, &held)) {
        return held.name;
    }
    const struct modern_group *group = modern_group_find(&share_protocol, shard, batch->group_id);
    return wire_str(group != NULL && share_topic_awaits_adoption(group, topic_id) ? UNADOPTED_NAME
                                                                                  : NULL);
}

/* Returns the number of topics that have this status and are not deleted. */
static int32_t list_topics(const struct modern_batch *batch, const struct partition_set *partitions,
                           enum share_partition_status status, struct arena *arena,
                           topic_info **topics)
{
    struct topic_slice *slices;
    int32_t slice_count = share_list_partitions(partitions, status, arena, &slices);
    int32_t count = 0;
    *topics = arena_array(arena, (size_t)slice_count, sizeof **topics);
    for (int32_t i = 0; i < slice_count; i++) {
        struct wire_str name = recorded_name(batch, &slices[i].topic_id, arena);
        if (name.size >= 0) {
            (*topics)[count++] =
                (topic_info){slices[i].topic_id, name, {slices[i].partitions, slices[i].count}};
        }
    }
    return count;
}

void share_write_partitions(struct modern_batch *batch, const struct partition_set *partitions)
{
    LOCAL_ARENA(arena);
    struct share_group_state_partition_metadata_value value;
    value.initializing_topics.count = list_topics(batch, partitions, SHARE_INITIALIZING, &arena,
                                                  &value.initializing_topics.items);
    value.initialized_topics.count =
        list_topics(batch, partitions, SHARE_INITIALIZED, &arena, &value.initialized_topics.items);
    topic_info *deleting;
    int32_t count = list_topics(batch, partitions, SHARE_DELETING, &arena, &deleting);
    ALLOC_ITEMS(&arena, value.deleting_topics, count);
    for (int32_t i = 0; i < count; i++) {
        value.deleting_topics.items[i].topic_id = deleting[i].topic_id;
        value.deleting_topics.items[i].topic_name = deleting[i].topic_name;
    }
    modern_write_record(batch, share_protocol.own_record, WIRE_STR_NULL, &value);
}

/* Apache Kafka lists a partition as both initializing and initialized while its offset is reset. */
static struct partition_set
read_partitions(const struct share_group_state_partition_metadata_value *record)
{
    struct partition_set initialized = {0};
    struct partition_set all = {0};
    PARTITION_SET_READ(&initialized, record->initialized_topics);
    PARTITION_SET_READ(&all, record->initialized_topics);
    PARTITION_SET_READ(&all, record->initializing_topics);
    for (size_t i = 0; i < all.count; i++) {
        all.items[i].epoch = partition_set_find(&initialized, all.items[i].id) != NULL
                                 ? SHARE_INITIALIZED
                                 : SHARE_INITIALIZING;
    }
    partition_set_free(&initialized);
    for (int32_t i = 0; i < record->deleting_topics.count; i++) {
        partition_set_add(&all,
                          (struct partition_id){record->deleting_topics.items[i].topic_id, -1},
                          SHARE_DELETING);
    }
    partition_set_sort(&all);
    return all;
}

static void add_if_unadopted(struct partition_set *topics, struct uuid id, struct wire_str name)
{
    if (wire_str_is(name, UNADOPTED_NAME)) {
        partition_set_add(topics, (struct partition_id){id, -1}, 0);
    }
}

static struct partition_set
read_unadopted(const struct share_group_state_partition_metadata_value *record)
{
    struct partition_set topics = {0};
    FOR_EACH_ITEM(topic, record->initializing_topics) {
        add_if_unadopted(&topics, topic->topic_id, topic->topic_name);
    }
    FOR_EACH_ITEM(topic, record->initialized_topics) {
        add_if_unadopted(&topics, topic->topic_id, topic->topic_name);
    }
    FOR_EACH_ITEM(topic, record->deleting_topics) {
        add_if_unadopted(&topics, topic->topic_id, topic->topic_name);
    }
    partition_set_sort(&topics);
    return topics;
}

void share_apply_partitions(struct modern_group *group, struct wire_str name UNUSED, void *value,
                            struct arena *arena UNUSED)
{
    struct share_group *share = share_group_of(group);
    struct wire_str id = wire_str(group->base->id);
    group->stored_bytes -= share_partitions_bytes(id, share->partitions.count);
    partition_set_free(&share->partitions);
    partition_set_free(&share->unadopted);
    if (value != NULL) {
        share->replay_epoch = group->base->shard->base.replay_epoch;
        share->unadopted = read_unadopted(value);
        share->partitions = read_partitions(value);
    }
    group->stored_bytes += share_partitions_bytes(id, share->partitions.count);
    share->targets_checked = false;
    share->initialized_version = 0;
}
