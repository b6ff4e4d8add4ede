/* ConsumerGroupDescribe (KIP-848, KIP-1099). It does not wait for pending writes, so a group can be
 * inspected while __consumer_offsets lacks replicas. */
#include "broker/coordinator/group/consumer/consumer_group.h"
#include "common/wire/acl_operations.h"

static struct wire_str copy(struct arena *arena, struct wire_str text)
{
    return wire_str(wire_str_dup(arena, text));
}

static void add_existing(struct partition_set *to, const struct partition_set *from,
                         const struct image *image)
{
    for (size_t i = 0; from != NULL && i < from->count; i++) {
        if (image_topic_by_id(image, &from->items[i].id.topic_id) != NULL) {
            partition_set_add(to, from->items[i].id, 0);
        }
    }
}

/* Describes the union of two sets, without deleted topics. `second` may be NULL. */
static struct consumer_group_describe_response_assignment
describe_partitions(const struct image *image, struct arena *arena,
                    const struct partition_set *first, const struct partition_set *second)
{
    struct consumer_group_describe_response_assignment out;
    struct partition_set all = {0};
    add_existing(&all, first, image);
    add_existing(&all, second, image);
    partition_set_sort(&all);
    PARTITION_SET_WRITE(&all, arena, out.topic_partitions);
    partition_set_free(&all);
    for (int32_t i = 0; i < out.topic_partitions.count; i++) {
        struct consumer_group_describe_response_topic *topic = &out.topic_partitions.items[i];
        topic->topic_name = copy(arena, wire_str(image_topic_by_id(image, &topic->topic_id)->name));
    }
    return out;
}

static struct consumer_group_describe_response_member
describe_member(const struct consumer_member *member, struct arena *arena)
{
    const member_metadata *metadata = &member->metadata;
    const struct image *image = member->group->service->image;
    struct consumer_group_describe_response_member out = {
        .member_id = copy(arena, wire_str(member->id)),
        .instance_id = copy(arena, metadata->instance_id),
        .rack_id = copy(arena, metadata->rack_id),
        .member_epoch = member->current.epoch,
        .client_id = copy(arena, metadata->client_id),
        .client_host = copy(arena, metadata->client_host),
        .subscribed_topic_regex = copy(arena, metadata->subscribed_topic_regex),
        .assignment =
            describe_partitions(image, arena, &member->current.assigned, &member->current.revoking),
        .target_assignment = describe_partitions(image, arena, &member->target, NULL),
        .member_type = consumer_member_is_classic(member) ? 0 : 1};
    ALLOC_ITEMS(arena, out.subscribed_topic_names, metadata->subscribed_topic_names.count);
    for (int32_t i = 0; i < out.subscribed_topic_names.count; i++) {
        out.subscribed_topic_names.items[i] =
            copy(arena, metadata->subscribed_topic_names.items[i]);
    }
    return out;
}

static int16_t describe_group(struct groups *service, struct coordinator_call *call,
                              uint64_t serial, struct consumer_group_describe_response_group *out)
{
    out->error_message = wire_str(consumer_protocol_disabled_reason(service));
    if (out->error_message.size >= 0) {
        return KAFKA_UNSUPPORTED_VERSION;
    }
    int16_t error;
    struct group_shard *shard = groups_find_shard_strict(service, out->group_id, &error);
    if (shard == NULL) {
        return error;
    }
    struct consumer_group *group = consumer_group_find(shard, out->group_id);
    if (group == NULL) {
        out->error_message = group_not_found_message(call, shard, out->group_id, "consumer");
        return KAFKA_GROUP_ID_NOT_FOUND;
    }
    if (mark_visited(&group->base->visited_by, serial)) {
        out->error_message = wire_str("the request lists this group more than once");
        return KAFKA_INVALID_REQUEST;
    }
    out->group_state = wire_str(consumer_group_type.summarize(group->base).state);
    out->group_epoch = group->epoch;
    out->assignment_epoch = group->assignment_epoch;
    out->assignor_name = wire_str(consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL));
    out->members.items =
        arena_array(call->arena, HASH_COUNT(group->members), sizeof *out->members.items);
    for (const struct consumer_member *m = group->members; m != NULL; m = m->hh.next) {
        out->members.items[out->members.count++] = describe_member(m, call->arena);
    }
    return KAFKA_NONE;
}

void consumer_group_describe(struct groups *service, struct coordinator_call *call)
{
    const struct consumer_group_describe_request *request = call->request;
    struct consumer_group_describe_response *response = call->response;
    uint64_t serial = ++service->last_serial;
    wire_defaults(&wire_consumer_group_describe_response, response);
    ALLOC_ITEMS(call->arena, response->groups, request->group_ids.count);
    for (int32_t i = 0; i < response->groups.count; i++) {
        struct consumer_group_describe_response_group *out = &response->groups.items[i];
        out->group_id = request->group_ids.items[i];
        out->error_code = describe_group(service, call, serial, out);
        out->authorized_operations = kafka_operations(request->include_authorized_operations &&
                                                          out->error_code == KAFKA_NONE,
                                                      KAFKA_GROUP_OPERATIONS);
    }
    coordinator_call_done(call);
}
