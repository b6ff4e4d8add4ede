/* ConsumerGroupDescribe (KIP-848, KIP-1099). */
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "common/wire/acl_operations.h"

static struct consumer_group_describe_response_group *entry_at(struct coordinator_call *call,
                                                               int32_t index)
{
    struct consumer_group_describe_response *response = call->response;
    return &response->groups.items[index];
}

static void begin_group(struct coordinator_call *call, int32_t index,
                        const struct modern_group *group)
{
    struct consumer_group_describe_response_group *out = entry_at(call, index);
    out->group_state = wire_str(modern_group_summarize(group->base).state);
    out->group_epoch = group->epoch;
    out->assignment_epoch = group->assignment_epoch;
    out->assignor_name = wire_str(consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL));
    ITEMS_RESERVE_EXACT(call->arena, out->members, HASH_COUNT(group->members));
}

static bool describe_partitions(struct coordinator_call *call, const struct image *image,
                                const struct partition_set *first,
                                const struct partition_set *second,
                                struct consumer_group_describe_response_assignment *out)
{
    struct named_topic_slice *topics;
    int32_t count = modern_describe_partitions(call, image, first, second, &topics);
    ALLOC_ITEMS(call->arena, out->topic_partitions, count);
    for (int32_t i = 0; i < count; i++) {
        out->topic_partitions.items[i] = (struct consumer_group_describe_response_topic){
            topics[i].slice.topic_id,
            topics[i].name,
            {topics[i].slice.partitions, topics[i].slice.count}};
    }
    return count >= 0;
}

static bool add_member(struct coordinator_call *call, int32_t index,
                       const struct modern_member *member)
{
    const struct member_profile *profile = &member->profile;
    const struct image *image = member->group->service->image;
    struct consumer_group_describe_response_group *group = entry_at(call, index);
    struct consumer_group_describe_response_member *out =
        &group->members.items[group->members.count++];
    *out = (struct consumer_group_describe_response_member){
        .member_id = coordinator_call_str(call, member->id),
        .instance_id = modern_describe_str(call, profile->instance_id),
        .rack_id = modern_describe_str(call, profile->rack_id),
        .member_epoch = member->current.epoch,
        .client_id = modern_describe_str(call, profile->client_id),
        .client_host = modern_describe_str(call, profile->client_host),
        .subscribed_topic_names = {modern_describe_names(call, profile->topics),
                                   profile->topics.count},
        .subscribed_topic_regex =
            modern_describe_str(call, consumer_metadata(member)->subscribed_topic_regex),
        .member_type = profile->is_classic ? 0 : 1};
    return describe_partitions(call, image, &member->current.assigned, &member->current.revoking,
                               &out->assignment) &&
           describe_partitions(call, image, &member->target, NULL, &out->target_assignment);
}

static void end_group(struct coordinator_call *call, int32_t index, int16_t error,
                      struct wire_str message)
{
    const struct consumer_group_describe_request *request = call->request;
    struct consumer_group_describe_response_group *out = entry_at(call, index);
    if (error != KAFKA_NONE) {
        *out = (struct consumer_group_describe_response_group){.error_code = error};
    }
    out->error_message = message;
    out->group_id = request->group_ids.items[index];
    out->authorized_operations = kafka_operations(
        request->include_authorized_operations && error == KAFKA_NONE, KAFKA_GROUP_OPERATIONS);
}

void consumer_group_describe(struct groups *service, struct coordinator_call *call)
{
    static const struct modern_describer describer = {.protocol = &consumer_protocol,
                                                      .disabled_reason =
                                                          consumer_protocol_disabled_reason,
                                                      .begin_group = begin_group,
                                                      .add_member = add_member,
                                                      .end_group = end_group};
    const struct consumer_group_describe_request *request = call->request;
    struct consumer_group_describe_response *response = call->response;
    wire_defaults(&wire_consumer_group_describe_response, response);
    ALLOC_ITEMS(call->arena, response->groups, request->group_ids.count);
    modern_describe(service, call, &describer, request->group_ids.items, request->group_ids.count);
}
