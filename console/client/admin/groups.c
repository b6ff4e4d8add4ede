#include "console/client/admin/groups.h"

#include "common/wire/messages/alter_share_group_offsets.h"
#include "common/wire/messages/consumer_group_describe.h"
#include "common/wire/messages/delete_groups.h"
#include "common/wire/messages/delete_share_group_offsets.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/leave_group.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/offset_commit.h"
#include "common/wire/messages/offset_delete.h"
#include "common/wire/messages/offset_fetch.h"
#include "common/wire/messages/streams_group_describe.h"
#include "common/wire/reflection.h"
#include "console/client/admin/call.h"

static void read_groups(struct admin_result *result, struct arena *arena)
{
    const struct list_groups_response *from = result->response;
    FOR_EACH_ITEM(g, from->groups) {
        *PUSH_ITEM(arena, *(struct admin_groups *)result) =
            (struct admin_listed_group){g->group_id.data, g->protocol_type.data};
    }
}

const struct admin_groups *admin_list_groups(struct admin admin, int32_t broker)
{
    struct list_groups_request body = {};
    return ADMIN_CALL(admin, list_groups, &body, .node = cluster_broker(broker),
                      ADMIN_READS(admin_groups, read_groups));
}

/* The responses of all three protocols have `groups`, with `members`. */
static void read_group(struct admin_result *result, UNUSED struct arena *arena)
{
    struct wire_value groups = wire_value_field(
        wire_value_of(result->api->response, WIRE_ALL_VERSIONS, result->response), "groups");
    if (wire_value_count(groups) > 0) {
        ((struct admin_group *)result)->member_count =
            wire_value_count(wire_value_field(wire_value_item(groups, 0), "members"));
    }
}

const struct admin_group *admin_describe_group(struct admin admin, const char *group,
                                               enum admin_group_protocol protocol)
{
    struct wire_str id = wire_str(group);
    struct describe_groups_request classic = {.groups = {&id, 1}};
    struct consumer_group_describe_request consumer = {.group_ids = {&id, 1}};
    struct streams_group_describe_request streams = {.group_ids = {&id, 1}};
    const struct {
        const struct wire_message *schema;
        const void *body;
    } calls[] = {[ADMIN_CLASSIC_GROUP] = {&wire_describe_groups_request, &classic},
                 [ADMIN_CONSUMER_GROUP] = {&wire_consumer_group_describe_request, &consumer},
                 [ADMIN_STREAMS_GROUP] = {&wire_streams_group_describe_request, &streams}};
    return admin_call_send(admin, (struct admin_call){calls[protocol].schema, calls[protocol].body,
                                                      .node = cluster_coordinator(group),
                                                      .entries = "groups",
                                                      ADMIN_READS(admin_group, read_group)});
}

static void read_operations(struct admin_result *result, UNUSED struct arena *arena)
{
    const struct describe_groups_response *from = result->response;
    ((struct admin_group *)result)->authorized_operations =
        from->groups.count > 0 ? from->groups.items->authorized_operations : -1;
}

const struct admin_group *admin_describe_group_operations(struct admin admin, const char *group)
{
    /* From version 6 on, any group but a classic one gets an error instead (KIP-1043). */
    enum { WITH_OPERATIONS = 3, WITH_NOT_FOUND = 6 };
    struct wire_str id = wire_str(group);
    struct describe_groups_request body = {.groups = {&id, 1},
                                           .include_authorized_operations = true};
    return ADMIN_CALL(admin, describe_groups, &body, .node = cluster_coordinator(group),
                      .min_version = WITH_OPERATIONS, .below_version = WITH_NOT_FOUND,
                      .entries = "groups", ADMIN_READS(admin_group, read_operations));
}

const struct admin_result *admin_delete_group(struct admin admin, const char *group)
{
    struct wire_str id = wire_str(group);
    struct delete_groups_request body = {.groups_names = {&id, 1}};
    return ADMIN_CALL(admin, delete_groups, &body, .node = cluster_coordinator(group),
                      .entries = "results");
}

const struct admin_result *admin_remove_members(struct admin admin, const char *group,
                                                const struct admin_member *members, int count)
{
    enum { WITH_MEMBERS = 3 };
    struct leave_group_request body = {.group_id = wire_str(group)};
    FOR_EACH(m, members, count) {
        *PUSH_ITEM(admin.arena, body.members) = (struct leave_group_request_member){
            wire_str(m->id), wire_str(m->instance_id), wire_str("member was removed by an admin")};
    }
    return ADMIN_CALL(admin, leave_group, &body, .node = cluster_coordinator(group),
                      .min_version = WITH_MEMBERS, .entries = "members");
}

static void adapt_fetch(void *body, int16_t version)
{
    enum { WITH_STABLE_OFFSETS = 7 };
    struct offset_fetch_request *request = body;
    request->require_stable = request->topics.count > 0 && version >= WITH_STABLE_OFFSETS;
}

/* Versions 2 to 7 take one group, have an error code for it, and can return all its offsets. */
static const struct admin_result *fetch_offsets(struct admin admin, const char *group,
                                                struct offset_fetch_request body)
{
    body.group_id = wire_str(group);
    return ADMIN_CALL(admin, offset_fetch, &body, .node = cluster_coordinator(group),
                      .min_version = 2, .below_version = 8, .adapt = adapt_fetch,
                      .entries = "topics.partitions");
}

const struct admin_result *admin_fetch_offsets(struct admin admin, const char *group)
{
    return fetch_offsets(admin, group, (struct offset_fetch_request){.topics.count = -1});
}

const struct admin_result *admin_fetch_stable_offsets(struct admin admin, const char *group,
                                                      struct admin_partitions partitions)
{
    struct offset_fetch_request body = {};
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, name, p->topic);
        *PUSH_ITEM(admin.arena, topic->partition_indexes) = p->partition;
    }
    return fetch_offsets(admin, group, body);
}

const struct admin_result *admin_commit_offsets(struct admin admin, const char *group,
                                                struct admin_partitions partitions,
                                                const struct uuid *topic_id)
{
    enum { BY_ID = 10 };
    bool has_id = topic_id != nullptr && !uuid_is_zero(topic_id);
    WIRE_MESSAGE(offset_commit_request, body); /* The defaults name no member and no generation. */
    body.group_id = wire_str(group);
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, name, p->topic);
        topic->topic_id = has_id ? *topic_id : uuid_zero();
        *PUSH_ITEM(admin.arena, topic->partitions) = (struct offset_commit_request_partition){
            p->partition, p->offset, .committed_leader_epoch = -1,
            .committed_metadata = wire_str("")};
    }
    return ADMIN_CALL(admin, offset_commit, &body, .node = cluster_coordinator(group),
                      .below_version = has_id ? 0 : BY_ID, .entries = "topics.partitions");
}

const struct admin_result *admin_delete_offsets(struct admin admin, const char *group,
                                                struct admin_partitions partitions)
{
    struct offset_delete_request body = {.group_id = wire_str(group)};
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, name, p->topic);
        PUSH_ITEM(admin.arena, topic->partitions)->partition_index = p->partition;
    }
    return ADMIN_CALL(admin, offset_delete, &body, .node = cluster_coordinator(group),
                      .entries = "topics.partitions");
}

const struct admin_result *admin_alter_share_offsets(struct admin admin, const char *group,
                                                     struct admin_partitions partitions)
{
    struct alter_share_group_offsets_request body = {.group_id = wire_str(group)};
    FOR_EACH_ITEM(p, partitions) {
        auto topic = ADMIN_TOPIC(admin.arena, body.topics, topic_name, p->topic);
        *PUSH_ITEM(admin.arena, topic->partitions) =
            (struct alter_share_group_offsets_request_partition){p->partition, p->offset};
    }
    return ADMIN_CALL(admin, alter_share_group_offsets, &body, .node = cluster_coordinator(group),
                      .entries = "responses.partitions");
}

const struct admin_result *admin_delete_share_offsets(struct admin admin, const char *group,
                                                      struct admin_partitions partitions)
{
    struct delete_share_group_offsets_request body = {.group_id = wire_str(group)};
    FOR_EACH_ITEM(p, partitions) {
        (void)ADMIN_TOPIC(admin.arena, body.topics, topic_name, p->topic);
    }
    return ADMIN_CALL(admin, delete_share_group_offsets, &body, .node = cluster_coordinator(group),
                      .entries = "responses");
}
