/* Encodes and replays __consumer_offsets records in Kafka's format. A key starts with its int16
 * record type and a value with its int16 version. A null value is a tombstone. */
#include <string.h>

#include "broker/coordinator/group_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"

enum {
    /* The offset commit key type used before Kafka 0.9. Its layout is that of KIND_OFFSET. */
    KIND_OFFSET_OLD = 0,
    KIND_OFFSET = 1,
    KIND_GROUP = 2,
    EXPIRING_OFFSET_VERSION = 1, /* The only OffsetCommitValue version with an expiry timestamp. */
    /* OffsetCommitValue v4 carries the topic ID. Kafka 3.5 and later can read it. */
    OFFSET_VALUE_VERSION = 4,
    GROUP_VALUE_VERSION = 3
};

void group_record_free(struct group_record *record)
{
    bytes_free(&record->key);
    bytes_free(&record->value);
}

static void put_message(struct bytes *to, int16_t prefix, const struct wire_message *message,
                        int16_t version, const void *body)
{
    struct wire_out out = {0};
    wire_put_i16(&out, prefix);
    enum err error = wire_encode(message, version, body, &out);
    ASSERT(error == ERR_NONE && out.splice_count == 0);
    *to = out.bytes;
}

static void put_group_key(struct bytes *to, const char *group_id)
{
    struct group_metadata_key key = {.group = wire_str(group_id)};
    put_message(to, KIND_GROUP, &wire_group_metadata_key, 0, &key);
}

static void put_offset_key(struct bytes *to, const char *group_id, const char *topic,
                           int32_t partition)
{
    struct offset_commit_key key = {
        .group = wire_str(group_id), .topic = wire_str(topic), .partition = partition};
    put_message(to, KIND_OFFSET, &wire_offset_commit_key, 0, &key);
}

static void fill_member(struct group_metadata_value_member *out, const struct group *group,
                        const struct member *member)
{
    const struct member_protocol *protocol =
        group->protocol_name != NULL ? member_protocol(member, group->protocol_name) : NULL;
    out->member_id = wire_str(member->id);
    out->group_instance_id = wire_str(member->instance_id);
    out->client_id = wire_str(member->client_id);
    out->client_host = wire_str(member->client_host);
    out->rebalance_timeout = member->rebalance_timeout_ms;
    out->session_timeout = member->session_timeout_ms;
    out->subscription.data = protocol != NULL ? protocol->metadata : NULL;
    out->subscription.size = protocol != NULL ? protocol->metadata_size : 0;
    out->assignment.data = member->assignment;
    out->assignment.size = member->assignment_size;
}

void group_record_of_group(const struct group *group, struct group_record *out)
{
    struct group_metadata_value value;
    wire_defaults(&wire_group_metadata_value, &value);
    value.protocol_type = wire_str(group->protocol_type != NULL ? group->protocol_type : "");
    value.generation = group->generation;
    value.protocol = wire_str(group->protocol_name);
    value.leader = wire_str(group->leader_id);
    value.current_state_timestamp = group->state_timestamp_ms;
    value.members.count = group->member_count;
    value.members.items = mem_array((size_t)group->member_count, sizeof *value.members.items);
    int32_t i = 0;
    LIST_FOREACH(node, &group->members) {
        fill_member(&value.members.items[i++], group, CONTAINER_OF(node, struct member, node));
    }
    put_group_key(&out->key, group->id);
    put_message(&out->value, GROUP_VALUE_VERSION, &wire_group_metadata_value, GROUP_VALUE_VERSION,
                &value);
    mem_free(value.members.items);
}

void group_record_tombstone(const char *group_id, struct group_record *out)
{
    put_group_key(&out->key, group_id);
}

void group_record_of_offset(const char *group_id, const char *topic, int32_t partition,
                            const struct offset_value *from, struct group_record *out)
{
    struct offset_commit_value value;
    wire_defaults(&wire_offset_commit_value, &value);
    value.offset = from->offset;
    value.leader_epoch = from->leader_epoch;
    value.metadata = wire_str(from->metadata);
    value.commit_timestamp = from->commit_timestamp_ms;
    value.expire_timestamp = from->expires_ms;
    value.topic_id = from->topic_id;
    int16_t version = from->expires_ms > 0 ? EXPIRING_OFFSET_VERSION : OFFSET_VALUE_VERSION;
    put_offset_key(&out->key, group_id, topic, partition);
    put_message(&out->value, version, &wire_offset_commit_value, version, &value);
}

void group_record_offset_tombstone(const char *group_id, const char *topic, int32_t partition,
                                   struct group_record *out)
{
    put_offset_key(&out->key, group_id, topic, partition);
}

static bool get_value(struct wire_in *in, const struct wire_message *message, void *body,
                      struct arena *arena)
{
    int16_t version = wire_get_i16(in);
    if (in->error != ERR_NONE || version < wire_message_min(message) ||
        version > wire_message_max(message)) {
        return false;
    }
    return wire_decode(message, version, in, body, arena) == ERR_NONE;
}

static bool apply_offset(struct group_shard *shard, int64_t txn_producer_id, struct wire_in *key,
                         struct wire_in *value, struct arena *arena)
{
    struct offset_commit_key k;
    if (wire_decode(&wire_offset_commit_key, 0, key, &k, arena) != ERR_NONE || k.group.size < 0 ||
        k.topic.size < 0) {
        return false;
    }
    if (value == NULL) {
        struct group *group = group_find(shard, k.group);
        struct committed_offset *deleted =
            group != NULL ? offset_find(group, k.topic, k.partition) : NULL;
        if (deleted != NULL) {
            offset_free(group, deleted);
        }
        return true;
    }
    struct offset_commit_value v;
    if (!get_value(value, &wire_offset_commit_value, &v, arena)) {
        return false;
    }
    struct group *group = group_get_or_create(shard, k.group);
    struct committed_offset *offset = offset_get_or_create(group, k.topic, k.partition);
    struct offset_value commit = {.offset = v.offset,
                                  .leader_epoch = v.leader_epoch,
                                  .topic_id = v.topic_id,
                                  .metadata = wire_str_dup(arena, v.metadata),
                                  .commit_timestamp_ms = v.commit_timestamp,
                                  .expires_ms = v.expire_timestamp > 0 ? v.expire_timestamp : 0};
    if (txn_producer_id >= 0) {
        txn_offsets_add(group, offset, txn_producer_id, &commit);
    } else {
        offset_set(offset, &commit);
    }
    return true;
}

static void load_member(struct group *group, const struct group_metadata_value_member *from,
                        struct arena *arena)
{
    struct member *member = member_add(group, wire_str_dup(arena, from->member_id),
                                       wire_str_dup(arena, from->group_instance_id));
    mem_free(member->client_id);
    mem_free(member->client_host);
    member->client_id = group_strdup(from->client_id);
    member->client_host = group_strdup(from->client_host);
    member->is_new = false;
    member->unconfirmed = true;
    member->rebalance_timeout_ms =
        from->rebalance_timeout >= 0 ? from->rebalance_timeout : from->session_timeout;
    member->session_timeout_ms = from->session_timeout;
    if (group->protocol_name != NULL) {
        int32_t size = from->subscription.size > 0 ? from->subscription.size : 0;
        member_set_protocol(member, group->protocol_name, from->subscription.data, size);
    }
    member_set_assignment(member, from->assignment.data, from->assignment.size);
}

static void load_group(struct group *group, const struct group_metadata_value *from,
                       struct arena *arena)
{
    while (!list_empty(&group->members)) {
        member_free(CONTAINER_OF(group->members.next, struct member, node));
    }
    mem_free(group->protocol_type);
    mem_free(group->protocol_name);
    mem_free(group->leader_id);
    group->protocol_type = from->protocol_type.size > 0 ? group_strdup(from->protocol_type) : NULL;
    group->protocol_name = from->protocol.size >= 0 ? group_strdup(from->protocol) : NULL;
    group->leader_id = from->leader.size >= 0 ? group_strdup(from->leader) : NULL;
    group->generation = from->generation;
    for (int32_t i = 0; i < from->members.count; i++) {
        if (from->members.items[i].member_id.size > 0) {
            load_member(group, &from->members.items[i], arena);
        }
    }
    group->state = group->member_count > 0 ? GROUP_STABLE : GROUP_EMPTY;
    if (from->current_state_timestamp >= 0) {
        group->state_timestamp_ms = from->current_state_timestamp;
    }
}

/* Replays a group metadata tombstone. The group's offsets are kept, because they have their own
 * tombstones and Kafka also writes this record when it converts a classic group to the consumer
 * protocol (KIP-848). */
static void apply_group_tombstone(struct group *group, struct arena *arena)
{
    struct group_metadata_value empty = {
        .protocol = WIRE_STR_NULL, .leader = WIRE_STR_NULL, .current_state_timestamp = -1};
    load_group(group, &empty, arena);
    group_free_if_unused(group);
}

static bool apply_group(struct group_shard *shard, struct wire_in *key, struct wire_in *value,
                        struct arena *arena)
{
    struct group_metadata_key k;
    if (wire_decode(&wire_group_metadata_key, 0, key, &k, arena) != ERR_NONE || k.group.size < 0) {
        return false;
    }
    if (value == NULL) {
        struct group *group = group_find(shard, k.group);
        if (group != NULL) {
            apply_group_tombstone(group, arena);
        }
        return true;
    }
    struct group_metadata_value v;
    if (!get_value(value, &wire_group_metadata_value, &v, arena)) {
        return false;
    }
    /* A group with members needs a protocol and a leader. */
    if (v.members.count > 0 &&
        (v.protocol_type.size <= 0 || v.protocol.size < 0 || v.leader.size < 0)) {
        return false;
    }
    load_group(group_get_or_create(shard, k.group), &v, arena);
    return true;
}

bool group_record_apply(struct group_shard *shard, int64_t txn_producer_id, const uint8_t *key,
                        int32_t key_size, const uint8_t *value, int32_t value_size)
{
    if (key_size < 2) {
        return false;
    }
    struct arena arena = {0};
    struct wire_in k = wire_in_of(key, (size_t)key_size);
    struct wire_in v = wire_in_of(value, value_size > 0 ? (size_t)value_size : 0);
    struct wire_in *v_or_null = value_size >= 0 ? &v : NULL;
    int16_t kind = wire_get_i16(&k);
    bool ok = true; /* Consumer, share and streams group records are skipped. */
    if (kind == KIND_OFFSET || kind == KIND_OFFSET_OLD) {
        ok = apply_offset(shard, txn_producer_id, &k, v_or_null, &arena);
    } else if (kind == KIND_GROUP) {
        ok = apply_group(shard, &k, v_or_null, &arena);
    }
    arena_free(&arena);
    return ok;
}
