#include "broker/coordinator/group/classic_records.h"

#include "broker/coordinator/group/classic_group.h"
#include "broker/coordinator/group/classic_member.h"
#include "common/wire/messages/group_metadata_key.h"
#include "common/wire/messages/group_metadata_value.h"
#include "common/wire/messages/join_group.h"

enum { GROUP_VALUE_VERSION = 3 };

static void fill_member(struct group_metadata_value_member *out, const struct classic_group *group,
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

void classic_record_add(struct coordinator_batch *batch, struct wire_str group_id,
                        const struct group_metadata_value *value)
{
    struct group_metadata_key key = {.group = group_id};
    coordinator_batch_add(batch, RECORD_GROUP_METADATA, &wire_group_metadata_key, &key,
                          &wire_group_metadata_value, GROUP_VALUE_VERSION, value);
}

static void add_group_record(const struct classic_group *group, struct coordinator_batch *batch)
{
    WIRE_MESSAGE(group_metadata_value, value);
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
    ASSERT(i == group->member_count);
    /* The next coordinator would reject the record otherwise. */
    ASSERT(i == 0 || (group->protocol_name != NULL && group->leader_id != NULL));
    classic_record_add(batch, wire_str(group->id), &value);
    mem_free(value.members.items);
}

static void on_stored(struct coordinator_wait *wait, enum kafka_error error)
{
    struct group_write *write = CONTAINER_OF(wait, struct group_write, wait);
    write->done(write, error == KAFKA_MESSAGE_TOO_LARGE ? KAFKA_UNKNOWN_SERVER_ERROR : error);
    mem_free(write->extra);
    mem_free(write->group_id);
    mem_free(write);
}

void group_store_state(struct classic_group *group, void (*done)(struct group_write *, int16_t),
                       void *extra)
{
    struct group_write *write =
        MEM_NEW(struct group_write, .wait.done = on_stored, .shard = group->shard,
                .group_id = mem_strdup(group->id), .done = done, .extra = extra);
    struct coordinator_batch batch = coordinator_batch_of(&group->shard->base);
    batch.already_applied = true;
    batch.account = group->base->membership_charge.owned.account;
    add_group_record(group, &batch);
    enum kafka_error error =
        group_events_append(&batch, group->base, wire_str(group->id), WRITE_MEMBERSHIP);
    if (error != KAFKA_NONE) {
        on_stored(&write->wait, error);
    } else {
        coordinator_await(&group->shard->base, &write->wait);
    }
}

static void load_member(struct classic_group *group, const struct group_metadata_value_member *from,
                        struct arena *arena)
{
    struct member *member = member_add(group, wire_str_dup(arena, from->member_id),
                                       wire_str_dup(arena, from->group_instance_id));
    mem_free(member->client_id);
    mem_free(member->client_host);
    member->client_id = coordinator_strdup(from->client_id);
    member->client_host = coordinator_strdup(from->client_host);
    member->is_new = false;
    member->unconfirmed = true;
    member->rebalance_timeout_ms =
        from->rebalance_timeout >= 0 ? from->rebalance_timeout : from->session_timeout;
    member->session_timeout_ms = from->session_timeout;
    if (group->protocol_name != NULL) {
        struct join_group_request_protocol protocol = {wire_str(group->protocol_name),
                                                       from->subscription};
        member_set_protocols(member, &(struct join_group_request){.protocols = {&protocol, 1}});
    }
    member_set_assignment(member, from->assignment.data, from->assignment.size);
}

static void load_group(struct classic_group *group, const struct group_metadata_value *from,
                       struct arena *arena)
{
    ASSERT(group->state == GROUP_EMPTY && group->member_count == 0);
    group->protocol_type =
        from->protocol_type.size > 0 ? coordinator_strdup(from->protocol_type) : NULL;
    group->protocol_name = from->protocol.size >= 0 ? coordinator_strdup(from->protocol) : NULL;
    group->leader_id = from->leader.size >= 0 ? coordinator_strdup(from->leader) : NULL;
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
    classic_group_recharge(group);
}

bool classic_record_replay(struct group_shard *shard, struct coordinator_record *record)
{
    struct group_metadata_key key;
    struct group_metadata_value value;
    if (!coordinator_record_key(record, &wire_group_metadata_key, &key)) {
        return false;
    }
    if (record->tombstone) {
        /* The offsets are kept, because they have their own tombstones. This record is also written
         * when a classic group is converted to the consumer protocol (KIP-848). */
        struct group *group = group_find(shard, key.group);
        if (group != NULL &&
            (group->type == &classic_group_type || group->type == &simple_group_type)) {
            group_drop_membership(group);
        }
        return true;
    }
    if (!coordinator_record_value(record, &wire_group_metadata_value, &value)) {
        return false;
    }
    /* A group with members needs a protocol and a leader. */
    if (value.members.count > 0 &&
        (value.protocol_type.size <= 0 || value.protocol.size < 0 || value.leader.size < 0)) {
        return false;
    }
    struct classic_group *group = classic_group_create(shard, key.group);
    load_group(group, &value, record->arena);
    if (shard->base.state == SHARD_LOADING) {
        group_events_load_membership(group->base, group->member_count > 0, record->timestamp_ms);
    }
    return true;
}
