/* ConsumerGroupDescribe (KIP-848, KIP-1099). It does not wait for pending writes, so a group can be
 * inspected while __consumer_offsets lacks replicas. The members of a large group are described in
 * slices, so they can be from different moments. */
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

struct description {
    struct group_loop loop;
    /* The IDs of the current group's members when its description began, and the next one's index.
     */
    struct wire_str *member_ids;
    size_t member_count;
    size_t next_member;
};

static void begin_group(struct description *d, struct arena *arena,
                        const struct consumer_group *group,
                        struct consumer_group_describe_response_group *out)
{
    out->group_state = wire_str(consumer_group_type.summarize(group->base).state);
    out->group_epoch = group->epoch;
    out->assignment_epoch = group->assignment_epoch;
    out->assignor_name = wire_str(consumer_group_assignor(group, WIRE_STR_NULL, WIRE_STR_NULL));
    out->members.items = arena_array(arena, HASH_COUNT(group->members), sizeof *out->members.items);
    d->member_ids = arena_array(arena, HASH_COUNT(group->members), sizeof *d->member_ids);
    for (const struct consumer_member *m = group->members; m != NULL; m = m->hh.next) {
        d->member_ids[d->member_count++] = copy(arena, wire_str(m->id));
    }
}

static bool
may_describe_topics(struct coordinator_call *call,
                    const struct consumer_group_describe_response_assignment *assignment)
{
    for (int32_t i = 0; call->authorize_topic != NULL && i < assignment->topic_partitions.count;
         i++) {
        if (call->authorize_topic(call, assignment->topic_partitions.items[i].topic_name) !=
            KAFKA_NONE) {
            return false;
        }
    }
    return true;
}

/* A group is hidden as a whole if the client may not describe one of its assigned topics. */
static int16_t describe_members(struct description *d, struct coordinator_call *call,
                                const struct consumer_group *group,
                                struct consumer_group_describe_response_group *out)
{
    struct arena *arena = call->arena;
    /* A group whose description is smaller than this is always described within one turn. */
    enum { BYTES_PER_CHECK = 128 << 10 };
    size_t checked_bytes = arena->used_bytes;
    while (d->next_member < d->member_count) {
        const struct consumer_member *member =
            consumer_member_find(group, d->member_ids[d->next_member++]);
        if (member == NULL) {
            continue;
        }
        struct consumer_group_describe_response_member described = describe_member(member, arena);
        if (!may_describe_topics(call, &described.assignment) ||
            !may_describe_topics(call, &described.target_assignment)) {
            out->error_message = wire_str("describing this group requires the Describe permission "
                                          "on all of its assigned topics");
            return KAFKA_TOPIC_AUTHORIZATION_FAILED;
        }
        out->members.items[out->members.count++] = described;
        if (arena->used_bytes - checked_bytes >= BYTES_PER_CHECK) {
            checked_bytes = arena->used_bytes;
            if (scheduler_turn_is_over(group->service->env)) {
                break;
            }
        }
    }
    return KAFKA_NONE;
}

static int16_t describe_group(struct description *d, struct coordinator_call *call,
                              struct consumer_group_describe_response_group *out)
{
    struct groups *service = d->loop.service;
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
    if (d->next_member == 0) {
        if (group_loop_is_repeated(&d->loop, out->group_id)) {
            out->error_message = wire_str("the request lists this group more than once");
            return KAFKA_INVALID_REQUEST;
        }
        begin_group(d, call->arena, group, out);
    }
    return describe_members(d, call, group, out);
}

static bool describe_entry(struct coordinator_call *call)
{
    const struct consumer_group_describe_request *request = call->request;
    struct consumer_group_describe_response *response = call->response;
    struct description *d = call->state;
    struct consumer_group_describe_response_group *out = &response->groups.items[d->loop.index];
    out->group_id = request->group_ids.items[d->loop.index];
    int16_t error = describe_group(d, call, out);
    if (error != KAFKA_NONE) {
        *out = (struct consumer_group_describe_response_group){
            .error_code = error, .error_message = out->error_message, .group_id = out->group_id};
    } else if (d->next_member < d->member_count) {
        return false;
    }
    d->next_member = d->member_count = 0;
    out->authorized_operations = kafka_operations(
        request->include_authorized_operations && error == KAFKA_NONE, KAFKA_GROUP_OPERATIONS);
    return true;
}

void consumer_group_describe(struct groups *service, struct coordinator_call *call)
{
    const struct consumer_group_describe_request *request = call->request;
    struct consumer_group_describe_response *response = call->response;
    wire_defaults(&wire_consumer_group_describe_response, response);
    ALLOC_ITEMS(call->arena, response->groups, request->group_ids.count);
    group_loop_new(service, call, sizeof(struct description), request->group_ids.count,
                   describe_entry);
    group_loop_run(call);
}
