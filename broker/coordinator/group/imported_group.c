/* Only the keys of the records are decoded. They have the same layouts as a consumer group's. */
#include "broker/coordinator/group/imported_group.h"

#include "broker/coordinator/group/modern/multiset.h"

enum { TYPES_PER_KEY = 3 };

/* The record types are in the order in which Kafka 4.4.0 can replay their tombstones. */
struct imported_protocol {
    const char *name;
    int16_t member_types[TYPES_PER_KEY];
    int16_t group_types[TYPES_PER_KEY];
};

static const struct imported_protocol share = {
    "share",
    {RECORD_SHARE_CURRENT, RECORD_SHARE_TARGET, RECORD_SHARE_MEMBER},
    {RECORD_SHARE_ASSIGNMENT_EPOCH, RECORD_SHARE_PARTITIONS, RECORD_SHARE_GROUP}};
static const struct imported_protocol streams = {
    "streams",
    {RECORD_STREAMS_CURRENT, RECORD_STREAMS_TARGET, RECORD_STREAMS_MEMBER},
    {RECORD_STREAMS_ASSIGNMENT_EPOCH, RECORD_STREAMS_TOPOLOGY, RECORD_STREAMS_GROUP}};

struct imported_group {
    const struct imported_protocol *protocol;
    struct multiset *member_ids;
};

static const struct imported_protocol *protocol_of(const struct group *group)
{
    return ((const struct imported_group *)group->membership)->protocol;
}

static struct group_summary summarize(const struct group *group)
{
    return (struct group_summary){.state = "Empty",
                                  .protocol_type = protocol_of(group)->name,
                                  .empty = true,
                                  .retention_start_ms = INT64_MAX};
}

static int16_t check_commit(struct group *group, const struct committer *committer)
{
    return protocol_of(group) == &share ? KAFKA_GROUP_ID_NOT_FOUND
                                        : simple_group_type.check_commit(group, committer);
}

static void add_tombstones(const struct group *group, struct coordinator_batch *batch)
{
    const struct imported_group *imported = group->membership;
    for (int i = 0; i < TYPES_PER_KEY; i++) {
        for (const struct multiset *id = imported->member_ids; id != NULL; id = id->hh.next) {
            struct consumer_group_member_metadata_key key = {.group_id = wire_str(group->id),
                                                             .member_id = wire_str(id->key)};
            coordinator_batch_add(batch, imported->protocol->member_types[i],
                                  &wire_consumer_group_member_metadata_key, &key, NULL, 0, NULL);
        }
    }
    for (int i = 0; i < TYPES_PER_KEY; i++) {
        struct consumer_group_metadata_key key = {.group_id = wire_str(group->id)};
        coordinator_batch_add(batch, imported->protocol->group_types[i],
                              &wire_consumer_group_metadata_key, &key, NULL, 0, NULL);
    }
}

static int64_t fixed_bytes(void)
{
    return memory_block_bytes(sizeof(struct imported_group)) + MEMORY_HASH_TABLE_BYTES;
}

static void free_membership(struct group *group, int16_t error)
{
    struct imported_group *imported = group->membership;
    (void)error;
    multiset_free(&imported->member_ids);
    mem_free(imported);
    coordinator_charge_resize(&group->membership_charge, 0);
}

/* The type is listed as classic, because clients can describe it only with DescribeGroups. */
static const struct group_type imported_group_type = {.name = "classic",
                                                      .summarize = summarize,
                                                      .check_commit = check_commit,
                                                      .add_tombstones = add_tombstones,
                                                      .free = free_membership};

static struct group *find_imported(struct group_shard *shard, struct wire_str id)
{
    struct group *group = group_find(shard, id);
    return group != NULL && group->type == &imported_group_type ? group : NULL;
}

bool imported_group_replay(struct group_shard *shard, struct coordinator_record *record)
{
    bool of_share = record->type == RECORD_SHARE_GROUP || record->type == RECORD_SHARE_MEMBER;
    bool of_member = record->type == RECORD_SHARE_MEMBER || record->type == RECORD_STREAMS_MEMBER;
    struct consumer_group_metadata_key group_key = {0};
    struct consumer_group_member_metadata_key member_key = {0};
    if (of_member
            ? !coordinator_record_key(record, &wire_consumer_group_member_metadata_key, &member_key)
            : !coordinator_record_key(record, &wire_consumer_group_metadata_key, &group_key)) {
        return false;
    }
    struct wire_str group_id = of_member ? member_key.group_id : group_key.group_id;
    struct group *group = find_imported(shard, group_id);
    if (group == NULL && record->tombstone) {
        return true;
    }
    if (group == NULL) {
        struct imported_group *created = mem_zalloc(sizeof *created);
        created->protocol = of_share ? &share : &streams;
        group = group_get_or_create(shard, group_id);
        group_set_membership(group, &imported_group_type, created);
        coordinator_charge_add(&group->membership_charge, fixed_bytes());
    }
    if (of_member) {
        struct imported_group *imported = group->membership;
        struct wire_str id = member_key.member_id;
        bool known = multiset_count(imported->member_ids, id.data, (size_t)id.size) > 0;
        if (known == record->tombstone) {
            group_mark_membership_changed(group);
            multiset_adjust(&imported->member_ids, id.data, (size_t)id.size, known ? -1 : 1);
            coordinator_charge_add(&group->membership_charge,
                                   (known ? -1 : 1) * multiset_entry_bytes((size_t)id.size));
        }
    } else if (record->tombstone) {
        group_drop_membership(group);
    }
    return true;
}

int16_t imported_group_release(struct group_shard *shard, struct wire_str group_id)
{
    const struct group *group = find_imported(shard, group_id);
    if (group == NULL) {
        return KAFKA_NONE;
    }
    if (protocol_of(group) == &share) {
        return KAFKA_INCONSISTENT_GROUP_PROTOCOL;
    }
    struct coordinator_batch batch = coordinator_batch_of(&shard->base);
    add_tombstones(group, &batch);
    return coordinator_append(&batch);
}
