/* The memory of a group, and the admission of whatever enlarges it.
 *
 * Assignments are charged by the number of partitions that the last target was admitted with. A
 * partition that moves between members therefore needs no admission. */
#include "broker/coordinator/group/modern/modern_group.h"

/* A partition is in a target and in a current assignment, whose arrays are two thirds full. */
int64_t modern_partitions_bytes(const struct modern_protocol *protocol, int64_t count)
{
    return count * (3 * (int64_t)sizeof(struct partition_entry) +
                    protocol->index_entries * multiset_entry_bytes(protocol->index_key_size));
}

int64_t modern_arena_bytes(struct metadata_size size)
{
    const int64_t block = 4096;
    if (size.record_bytes + size.array_bytes <= block) {
        return block;
    }
    return (size.record_bytes > block ? size.record_bytes : block) +
           (size.array_bytes > block ? size.array_bytes : block);
}

struct metadata_size modern_names_size(struct name_list names)
{
    struct metadata_size size = {.array_bytes = names.count * (int64_t)sizeof *names.items};
    for (int32_t i = 0; i < names.count; i++) {
        size.record_bytes += names.items[i].size + 1;
    }
    return size;
}

int64_t modern_member_bytes(const struct modern_protocol *protocol, const char *id,
                            const void *metadata)
{
    struct member_profile profile = protocol->profile_of(metadata);
    struct metadata_size size = modern_names_size(profile.topics);
    size.record_bytes += (int64_t)profile.instance_id.size + profile.rack_id.size +
                         profile.client_id.size + profile.client_host.size + 4;
    size.array_bytes += (int64_t)wire_message_size(protocol->member_record.schema);
    if (protocol->metadata_size != NULL) {
        struct metadata_size own = protocol->metadata_size(metadata);
        size.record_bytes += own.record_bytes;
        size.array_bytes += own.array_bytes;
    }
    return coordinator_item_bytes(protocol->member_size) + coordinator_string_bytes(id) +
           modern_arena_bytes(size);
}

void modern_group_recharge(struct modern_group *group)
{
    if (group->members == NULL || group->owned_count > group->assignment_slots) {
        group->assignment_slots = group->owned_count;
    }
    int64_t tables = coordinator_table_bytes(group->members) +
                     coordinator_table_bytes(group->static_members) +
                     coordinator_table_bytes(group->owned);
    coordinator_charge_resize(
        &group->base->membership_charge,
        memory_block_bytes(group->protocol->group_size) + tables + group->stored_bytes +
            modern_partitions_bytes(group->protocol, group->assignment_slots));
}

int64_t modern_index_bytes(const struct multiset *index, struct name_list names)
{
    int64_t bytes = 0;
    for (int32_t i = 0; i < names.count; i++) {
        struct wire_str name = names.items[i];
        if (name.size > 0 && multiset_count(index, name.data, (size_t)name.size) == 0) {
            bytes += multiset_entry_bytes((size_t)name.size);
        }
    }
    return bytes + (index == NULL && bytes > 0 ? MEMORY_HASH_TABLE_BYTES : 0);
}

enum kafka_error modern_admit_member(const struct modern_batch *batch,
                                     const struct modern_member *old,
                                     const struct member_update *update)
{
    const struct modern_protocol *protocol = batch->protocol;
    struct group_shard *shard = group_shard_of(batch->records.shard);
    const struct modern_group *group = modern_group_find(protocol, shard, batch->group_id);
    int64_t bytes = modern_member_bytes(protocol, update->member_id, update->metadata) -
                    (old != NULL ? old->charged_bytes : 0) + update->extra_bytes +
                    modern_index_bytes(group != NULL ? group->topics : NULL,
                                       protocol->profile_of(update->metadata).topics);
    if (group == NULL) {
        bytes += memory_block_bytes(protocol->group_size) + MEMORY_HASH_TABLE_BYTES;
    }
    if (group_admit(shard, batch->group_id, batch->records.account, MEMORY_MEMBERS, bytes,
                    old != NULL ? ADMIT_GROWTH : ADMIT_NEW)) {
        return KAFKA_NONE;
    }
    return old != NULL ? KAFKA_COORDINATOR_NOT_AVAILABLE : GROUP_NO_MEMORY_FOR_MEMBER;
}

bool modern_admit_growth(struct modern_group *group, int64_t bytes)
{
    return coordinator_admit(&group->base->membership_charge, &group->base->shard->base, NULL,
                             bytes, ADMIT_GROWTH);
}

bool modern_admit_partitions(struct modern_group *group, int64_t count)
{
    if (!modern_admit_growth(
            group, modern_partitions_bytes(group->protocol, count - group->assignment_slots))) {
        return false;
    }
    group->assignment_slots = count;
    modern_group_recharge(group);
    return true;
}
