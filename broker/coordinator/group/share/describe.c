/* ShareGroupDescribe (KIP-932). */
#include "broker/coordinator/group/share/share_group.h"
#include "common/wire/acl_operations.h"

typedef struct share_group_describe_response_group group_entry;

static group_entry *entry_at(struct coordinator_call *call, int32_t index)
{
    return &((struct share_group_describe_response *)call->response)->groups.items[index];
}

static void begin_group(struct coordinator_call *call, int32_t index,
                        const struct modern_group *group)
{
    *entry_at(call, index) = (group_entry){
        .group_state = wire_str(share_protocol.type.summarize(group->base).state),
        .group_epoch = group->epoch,
        .assignment_epoch = group->assignment_epoch,
        .assignor_name = wire_str("simple"),
        .members.items = arena_array(call->arena, HASH_COUNT(group->members),
                                     sizeof(struct share_group_describe_response_member))};
}

static bool add_member(struct coordinator_call *call, int32_t index,
                       const struct modern_member *member)
{
    const struct member_profile *profile = &member->profile;
    struct share_group_describe_response_member out = {
        .member_id = coordinator_call_str(call, member->id),
        .rack_id = modern_describe_str(call, profile->rack_id),
        .member_epoch = member->current.epoch,
        .client_id = modern_describe_str(call, profile->client_id),
        .client_host = modern_describe_str(call, profile->client_host),
        .subscribed_topic_names = {modern_describe_names(call, profile->topics),
                                   profile->topics.count}};
    struct named_topic_slice *topics;
    int32_t count = modern_describe_partitions(call, member->group->service->image,
                                               &member->current.assigned, NULL, &topics);
    ALLOC_ITEMS(call->arena, out.assignment.topic_partitions, count);
    for (int32_t i = 0; i < count; i++) {
        out.assignment.topic_partitions.items[i] = (struct share_group_describe_response_topic){
            topics[i].slice.topic_id,
            topics[i].name,
            {topics[i].slice.partitions, topics[i].slice.count}};
    }
    group_entry *group = entry_at(call, index);
    group->members.items[group->members.count++] = out;
    return count >= 0;
}

static void end_group(struct coordinator_call *call, int32_t index, int16_t error,
                      struct wire_str message)
{
    const struct share_group_describe_request *request = call->request;
    group_entry out =
        error == KAFKA_NONE ? *entry_at(call, index) : (group_entry){.error_code = error};
    out.group_id = request->group_ids.items[index];
    out.error_message = message;
    out.authorized_operations = kafka_operations(
        request->include_authorized_operations && error == KAFKA_NONE, KAFKA_GROUP_OPERATIONS);
    *entry_at(call, index) = out;
}

void share_group_describe(struct groups *service, struct coordinator_call *call)
{
    static const struct modern_describer describer = {.protocol = &share_protocol,
                                                      .disabled_reason =
                                                          share_protocol_disabled_reason,
                                                      .begin_group = begin_group,
                                                      .add_member = add_member,
                                                      .end_group = end_group};
    const struct share_group_describe_request *request = call->request;
    struct share_group_describe_response *response = call->response;
    wire_defaults(&wire_share_group_describe_response, response);
    ALLOC_ITEMS(call->arena, response->groups, request->group_ids.count);
    modern_describe(service, call, &describer, request->group_ids.items, request->group_ids.count);
}
