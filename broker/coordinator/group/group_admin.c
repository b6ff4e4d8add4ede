/* The group admin APIs: ListGroups, DescribeGroups and DeleteGroups. */
#include <string.h>

#include "broker/coordinator/group/classic_group.h"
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

void group_list(struct groups *service, struct coordinator_call *call)
{
    const struct list_groups_request *request = call->request;
    struct list_groups_response *response = call->response;
    wire_defaults(&wire_list_groups_response, response);
    size_t total = 0;
    struct coordinator_shard *shards = service->coordinator.shards;
    for (struct coordinator_shard *shard = shards; shard != NULL; shard = shard->hh.next) {
        total += HASH_COUNT(group_shard_of(shard)->groups);
        if (shard->state == SHARD_LOADING) {
            response->error_code = KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        }
    }
    response->groups.count = 0;
    response->groups.items = arena_array(call->arena, total, sizeof *response->groups.items);
    for (struct coordinator_shard *shard = shards; shard != NULL; shard = shard->hh.next) {
        for (struct group *group = group_shard_of(shard)->groups; group != NULL;
             group = group->hh.next) {
            struct group_summary summary = group->type->summarize(group);
            if (shard->state != SHARD_ACTIVE ||
                !matches_filter(request->states_filter.items, request->states_filter.count,
                                summary.state) ||
                !matches_filter(request->types_filter.items, request->types_filter.count,
                                group->type->name)) {
                continue;
            }
            int32_t i = response->groups.count++;
            response->groups.items[i].group_id = coordinator_call_str(call, group->id);
            response->groups.items[i].protocol_type =
                coordinator_call_str(call, summary.protocol_type);
            response->groups.items[i].group_state = wire_str(summary.state);
            response->groups.items[i].group_type = wire_str(group->type->name);
        }
    }
    coordinator_call_done(call);
}

static struct wire_bytes copy_bytes(struct arena *arena, const uint8_t *data, int32_t size)
{
    return (struct wire_bytes){arena_dup(arena, data, (size_t)size), size};
}

static void describe_members(const struct classic_group *group, struct coordinator_call *call,
                             int32_t index)
{
    struct describe_groups_response *response = call->response;
    __typeof__(&response->groups.items[0]) out = &response->groups.items[index];
    bool stable = group->state == GROUP_STABLE;
    if (stable) {
        out->protocol_data = coordinator_call_str(call, group->protocol_name);
    }
    out->members.count = group->member_count;
    out->members.items =
        arena_array(call->arena, (size_t)group->member_count, sizeof *out->members.items);
    int32_t i = 0;
    LIST_FOREACH(node, &group->members) {
        const struct member *member = CONTAINER_OF(node, struct member, node);
        __typeof__(&out->members.items[0]) to = &out->members.items[i++];
        to->member_id = coordinator_call_str(call, member->id);
        to->group_instance_id = coordinator_call_str(call, member->instance_id);
        to->client_id = coordinator_call_str(call, member->client_id);
        to->client_host = coordinator_call_str(call, member->client_host);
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

struct wire_str group_not_found_message(struct coordinator_call *call, struct group_shard *shard,
                                        struct wire_str id, const char *type_name)
{
    int shown = (int)utf8_prefix_size(id.data, (size_t)id.size, GROUP_ID_SHOWN_MAX);
    if (group_find(shard, id) == NULL) {
        return wire_str(arena_printf(call->arena, "Group %.*s not found.", shown, id.data));
    }
    return wire_str(
        arena_printf(call->arena, "Group %.*s is not a %s group.", shown, id.data, type_name));
}

static void describe_one(struct groups *service, struct coordinator_call *call, uint64_t serial,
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
    if (group == NULL || strcmp(group->type->name, "classic") != 0) {
        out->group_state = wire_str("Dead");
        if (call->api_version >= 6) { /* From v6, an unknown group is an error (KIP-1043). */
            out->error_code = KAFKA_GROUP_ID_NOT_FOUND;
            out->error_message = group_not_found_message(call, shard, id, "classic");
        }
        return;
    }
    if (mark_visited(&group->visited_by, serial)) {
        out->error_code = KAFKA_INVALID_REQUEST;
        return;
    }
    struct group_summary summary = group->type->summarize(group);
    out->group_state = wire_str(summary.state);
    out->protocol_type = coordinator_call_str(call, summary.protocol_type);
    if (group->type == &classic_group_type) {
        describe_members(group->membership, call, index);
    }
}

void group_describe(struct groups *service, struct coordinator_call *call)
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
    coordinator_call_done(call);
}

/* Handles DeleteGroups. A group that is listed twice gets only one result, because the second would
 * report the deleted group as not found. */
void group_delete(struct groups *service, struct coordinator_call *call)
{
    const struct delete_groups_request *request = call->request;
    struct delete_groups_response *response = call->response;
    wire_defaults(&wire_delete_groups_response, response);
    int32_t count = request->groups_names.count > 0 ? request->groups_names.count : 0;
    struct string_set seen = {0};
    response->results.count = 0;
    response->results.items =
        arena_array(call->arena, (size_t)count, sizeof *response->results.items);
    for (int32_t i = 0; i < count; i++) {
        struct wire_str id = request->groups_names.items[i];
        if (!string_set_add(&seen, id)) {
            continue;
        }
        int32_t n = response->results.count++;
        int16_t *error = &response->results.items[n].error_code;
        response->results.items[n].group_id = id;
        response->results.items[n].error_message = WIRE_STR_NULL;
        struct group_shard *shard = groups_find_shard(service, id, error);
        struct group *group = group_find(shard, id);
        if (shard == NULL) {
            continue;
        }
        if (group == NULL) {
            *error = KAFKA_GROUP_ID_NOT_FOUND;
        } else if (!group->type->summarize(group).empty) {
            *error = KAFKA_NON_EMPTY_GROUP;
            continue;
        } else {
            logger_info(env_logger(service->env),
                        "group %s: deleting the group for a DeleteGroups request", group->id);
            bool finished = false;
            while (!finished) {
                *error = group_remove(group, &finished);
            }
        }
        /* "Not found" waits too, because it may be due to a deletion that is not committed yet. */
        coordinator_call_await(call, &shard->base, error);
    }
    string_set_free(&seen);
    coordinator_call_done(call);
}
