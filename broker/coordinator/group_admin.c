/* The group admin APIs: ListGroups, DescribeGroups and DeleteGroups. */
#include <string.h>

#include "broker/coordinator/group_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/base/utf8.h"
#include "common/wire/acl_operations.h"

/* Limits a group ID in an error message, so that the message fits in a protocol string. */
enum { GROUP_ID_SHOWN_MAX = 1024 };

static struct wire_str trim(struct wire_str text)
{
    while (text.size > 0 && (unsigned char)text.data[0] <= ' ') {
        text.data++;
        text.size--;
    }
    while (text.size > 0 && (unsigned char)text.data[text.size - 1] <= ' ') {
        text.size--;
    }
    return text;
}

/* Returns true if `value` is in a ListGroups state or type filter, ignoring case and surrounding
 * white space. An empty filter matches every value. */
static bool matches_filter(const struct wire_str *filter, int32_t count, const char *value)
{
    for (int32_t i = 0; i < count; i++) {
        struct wire_str entry = trim(filter[i]);
        if (entry.size == (int32_t)strlen(value) &&
            strncasecmp(entry.data, value, (size_t)entry.size) == 0) {
            return true;
        }
    }
    return count <= 0;
}

void group_list(struct groups *service, struct group_call *call)
{
    const struct list_groups_request *request = call->request;
    struct list_groups_response *response = call->response;
    wire_defaults(&wire_list_groups_response, response);
    size_t total = 0;
    struct group_shard *shard;
    struct group_shard *next_shard;
    HASH_ITER(hh, service->shards, shard, next_shard)
    {
        total += HASH_COUNT(shard->groups);
        if (shard->state == SHARD_LOADING) {
            response->error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        }
    }
    response->groups.count = 0;
    response->groups.items = arena_array(call->arena, total, sizeof *response->groups.items);
    HASH_ITER(hh, service->shards, shard, next_shard)
    {
        for (struct group *group = shard->groups; group != NULL; group = group->hh.next) {
            const char *state = group_state_name(group->state);
            if (shard->state != SHARD_ACTIVE ||
                !matches_filter(request->states_filter.items, request->states_filter.count,
                                state) ||
                !matches_filter(request->types_filter.items, request->types_filter.count,
                                "classic")) {
                continue;
            }
            int32_t i = response->groups.count++;
            response->groups.items[i].group_id = group_call_str(call, group->id);
            response->groups.items[i].protocol_type =
                group_call_str(call, group->protocol_type ? group->protocol_type : "");
            response->groups.items[i].group_state = wire_str(state);
            response->groups.items[i].group_type = wire_str("classic");
        }
    }
    group_call_done(call);
}

static struct wire_bytes copy_bytes(struct arena *arena, const uint8_t *data, int32_t size)
{
    return (struct wire_bytes){arena_dup(arena, data, (size_t)size), size};
}

static void describe_members(const struct group *group, struct group_call *call, int32_t index)
{
    struct describe_groups_response *response = call->response;
    __typeof__(&response->groups.items[0]) out = &response->groups.items[index];
    bool stable = group->state == GROUP_STABLE;
    out->members.count = group->member_count;
    out->members.items =
        arena_array(call->arena, (size_t)group->member_count, sizeof *out->members.items);
    int32_t i = 0;
    LIST_FOREACH(node, &group->members) {
        const struct member *member = CONTAINER_OF(node, struct member, node);
        __typeof__(&out->members.items[0]) to = &out->members.items[i++];
        to->member_id = group_call_str(call, member->id);
        to->group_instance_id = group_call_str(call, member->instance_id);
        to->client_id = group_call_str(call, member->client_id);
        to->client_host = group_call_str(call, member->client_host);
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

static void describe_one(struct groups *service, struct group_call *call, uint64_t serial,
                         int32_t index)
{
    const struct describe_groups_request *request = call->request;
    struct describe_groups_response *response = call->response;
    __typeof__(&response->groups.items[0]) out = &response->groups.items[index];
    struct wire_str id = request->groups.items[index];
    out->group_id = id;
    out->group_state = wire_str("");
    out->protocol_type = wire_str("");
    out->protocol_data = wire_str("");
    out->authorized_operations = INT32_MIN;
    out->error_message = WIRE_STR_NULL;
    struct group_shard *shard = groups_find_shard(service, id, &out->error_code);
    if (shard == NULL) {
        return;
    }
    struct group *group = group_find(shard, id);
    if (group == NULL) {
        out->group_state = wire_str("Dead");
        if (call->api_version >= 6) { /* From v6, an unknown group is an error (KIP-1043). */
            out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
            int shown = (int)utf8_prefix_size(id.data, (size_t)id.size, GROUP_ID_SHOWN_MAX);
            out->error_message =
                wire_str(arena_printf(call->arena, "Group %.*s not found.", shown, id.data));
        }
        return;
    }
    if (group_mark_visited(group, serial)) {
        out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    out->group_state = wire_str(group_state_name(group->state));
    out->protocol_type = group_call_str(call, group->protocol_type ? group->protocol_type : "");
    if (group->state == GROUP_STABLE) {
        out->protocol_data = group_call_str(call, group->protocol_name);
    }
    describe_members(group, call, index);
}

void group_describe(struct groups *service, struct group_call *call)
{
    const struct describe_groups_request *request = call->request;
    struct describe_groups_response *response = call->response;
    wire_defaults(&wire_describe_groups_response, response);
    int32_t count = request->groups.count > 0 ? request->groups.count : 0;
    uint64_t serial = ++service->last_serial;
    response->groups.count = count;
    response->groups.items =
        arena_array(call->arena, (size_t)count, sizeof *response->groups.items);
    for (int32_t i = 0; i < count; i++) {
        describe_one(service, call, serial, i);
        if (response->groups.items[i].error_code == KAFKA_NONE) {
            response->groups.items[i].authorized_operations =
                kafka_operations(request->include_authorized_operations, KAFKA_GROUP_OPERATIONS);
        }
    }
    group_call_done(call);
}

struct seen_id {
    UT_hash_handle hh;
};

/* Adds a group ID to `set` without copying it. Returns false if the set already contains it. */
static bool add_id(struct seen_id **set, struct wire_str id, struct arena *arena)
{
    const char *key = id.size > 0 ? id.data : "";
    size_t size = id.size > 0 ? (size_t)id.size : 0;
    struct seen_id *entry = NULL;
    HASH_FIND(hh, *set, key, size, entry);
    if (entry != NULL) {
        return false;
    }
    entry = arena_alloc(arena, sizeof *entry);
    HASH_ADD_KEYPTR(hh, *set, key, size, entry);
    return true;
}

/* Handles DeleteGroups. A group that is listed twice gets only one result, because the second would
 * report the deleted group as not found. */
void group_delete(struct groups *service, struct group_call *call)
{
    const struct delete_groups_request *request = call->request;
    struct delete_groups_response *response = call->response;
    wire_defaults(&wire_delete_groups_response, response);
    int32_t count = request->groups_names.count > 0 ? request->groups_names.count : 0;
    struct seen_id *seen = NULL;
    response->results.count = 0;
    response->results.items =
        arena_array(call->arena, (size_t)count, sizeof *response->results.items);
    struct group_removals *removals = group_removals_begin(call);
    for (int32_t i = 0; i < count; i++) {
        struct wire_str id = request->groups_names.items[i];
        if (!add_id(&seen, id, call->arena)) {
            continue;
        }
        int32_t n = response->results.count++;
        int16_t *error = &response->results.items[n].error_code;
        response->results.items[n].group_id = id;
        struct group_shard *shard = groups_find_shard(service, id, error);
        struct group *group = group_find(shard, id);
        if (shard == NULL) {
            continue;
        }
        if (group == NULL) {
            *error = KAFKA_GROUP_ID_NOT_FOUND;
            group_await_writes(shard, removals, error);
        } else if (group->state != GROUP_EMPTY) {
            *error = KAFKA_NON_EMPTY_GROUP;
        } else {
            group_remove(group, removals, error);
        }
    }
    HASH_CLEAR(hh, seen);
    group_removals_end(removals);
}
