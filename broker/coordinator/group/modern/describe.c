/* The Describe APIs of all protocols. They do not wait for pending writes, so a group can be
 * inspected while __consumer_offsets lacks replicas. The members of a large group are described in
 * slices, so they can be from different moments. */
#include "broker/coordinator/group/modern/modern_group.h"
#include "common/wire/acl_operations.h"

/* A field that the messages of all three protocols have. */
#define COMMON_FIELD(type, parent, name) (*(type *)wire_value_field(parent, name).at)

static void add_existing(struct partition_set *to, const struct partition_set *from,
                         const struct image *image)
{
    for (size_t i = 0; from != NULL && i < from->count; i++) {
        if (image_topic_by_id(image, &from->items[i].id.topic_id) != NULL) {
            partition_set_add(to, from->items[i].id, 0);
        }
    }
}

bool modern_describe_partitions(struct coordinator_call *call, const struct image *image,
                                const struct partition_set *first,
                                const struct partition_set *second, struct wire_value assignment)
{
    struct partition_set all = {0};
    add_existing(&all, first, image);
    add_existing(&all, second, image);
    partition_set_sort(&all);
    struct topic_slice *slices;
    int32_t count = partition_set_by_topic(&all, call->arena, &slices);
    partition_set_free(&all);
    struct wire_value topics = wire_value_field(assignment, "topic_partitions");
    wire_value_extend(topics, count, call->arena);
    for (int32_t i = 0; i < count; i++) {
        struct wire_str name =
            coordinator_call_str(call, image_topic_by_id(image, &slices[i].topic_id)->name);
        if (call->authorize_topic != NULL && call->authorize_topic(call, name) != KAFKA_NONE) {
            return false;
        }
        struct wire_value out = wire_value_item(topics, i);
        COMMON_FIELD(struct uuid, out, "topic_id") = slices[i].topic_id;
        COMMON_FIELD(struct wire_str, out, "topic_name") = name;
        wire_value_set_items(wire_value_field(out, "partitions"), slices[i].partitions,
                             slices[i].count);
    }
    return true;
}

struct describe_operation {
    struct group_loop loop;
    const struct modern_describer *describer;
    struct wire_value group_ids;
    struct wire_value groups; /* in the response */
    bool includes_operations;
    void *members; /* the array of the current entry */
    /* The IDs of the current group's members when its description began, and the next one's index.
     */
    struct wire_str *member_ids;
    size_t member_count;
    size_t next_member;
};

static enum kafka_error deny(struct wire_str *message)
{
    *message =
        wire_str("describing this group requires the Describe permission on all of its topics");
    return KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

static bool add_member(const struct describe_operation *d, struct coordinator_call *call,
                       const struct modern_member *member)
{
    const struct wire_message *schema = member->group->protocol->member_record.schema;
    struct wire_value list = wire_value_field(wire_value_item(d->groups, d->loop.index), "members");
    wire_value_set_items(list, d->members, wire_value_count(list) + 1);
    struct wire_value out = wire_value_item(list, wire_value_count(list) - 1);
    wire_value_copy(out, wire_value_view(schema, 0, member->metadata), call->arena);
    COMMON_FIELD(struct wire_str, out, "member_id") = coordinator_call_str(call, member->id);
    COMMON_FIELD(int32_t, out, "member_epoch") = member->current.epoch;
    return d->describer->fill_member(call, out, member);
}

static void begin_group(struct describe_operation *d, struct coordinator_call *call,
                        const struct modern_group *group)
{
    struct wire_value out = wire_value_item(d->groups, d->loop.index);
    COMMON_FIELD(struct wire_str, out, "group_state") =
        wire_str(group->base->type->summarize(group->base).state);
    COMMON_FIELD(int32_t, out, "group_epoch") = group->epoch;
    COMMON_FIELD(int32_t, out, "assignment_epoch") = group->assignment_epoch;
    d->members = arena_array(call->arena, HASH_COUNT(group->members), d->describer->member_bytes);
    d->describer->fill_group(call, out, group);
}

static enum kafka_error describe_members(struct describe_operation *d,
                                         struct coordinator_call *call,
                                         const struct modern_group *group, struct wire_str *message)
{
    struct arena *arena = call->arena;
    /* A group whose description is smaller than this is always described within one turn. */
    enum { BYTES_PER_CHECK = 128 << 10 };
    size_t checked_bytes = arena->used_bytes;
    while (d->next_member < d->member_count) {
        const struct modern_member *member =
            modern_member_find(group, d->member_ids[d->next_member++]);
        if (member != NULL && !add_member(d, call, member)) {
            return deny(message);
        }
        if (arena->used_bytes - checked_bytes >= BYTES_PER_CHECK) {
            checked_bytes = arena->used_bytes;
            if (scheduler_turn_is_over(group->service->env)) {
                break;
            }
        }
    }
    return KAFKA_NONE;
}

static enum kafka_error describe_group(struct describe_operation *d, struct coordinator_call *call,
                                       struct wire_str id, struct wire_str *message)
{
    const struct modern_protocol *protocol = d->describer->protocol;
    *message = wire_str(d->describer->disabled_reason(d->loop.service));
    if (message->size >= 0) {
        return KAFKA_UNSUPPORTED_VERSION;
    }
    enum kafka_error error;
    struct group_shard *shard = groups_find_shard_strict(d->loop.service, id, &error);
    if (shard == NULL) {
        return error;
    }
    const struct modern_group *group = modern_group_find(protocol, shard, id);
    if (group == NULL) {
        *message = group_not_found_message(call, shard, id, protocol->type.name);
        return KAFKA_GROUP_ID_NOT_FOUND;
    }
    if (d->next_member == 0) {
        if (group_loop_is_repeated(&d->loop, id)) {
            *message = wire_str("the request lists this group more than once");
            return KAFKA_INVALID_REQUEST;
        }
        if (d->describer->may_describe != NULL && !d->describer->may_describe(call, group)) {
            return deny(message);
        }
        begin_group(d, call, group);
        d->member_ids = arena_array(call->arena, HASH_COUNT(group->members), sizeof *d->member_ids);
        for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
            d->member_ids[d->member_count++] = coordinator_call_str(call, m->id);
        }
    }
    return describe_members(d, call, group, message);
}

static bool describe_entry(struct coordinator_call *call)
{
    struct describe_operation *d = call->state;
    struct wire_str message;
    struct wire_str id = wire_value_name(wire_value_item(d->group_ids, d->loop.index));
    enum kafka_error error = describe_group(d, call, id, &message);
    if (error == KAFKA_NONE && d->next_member < d->member_count) {
        return false;
    }
    d->next_member = d->member_count = 0;
    struct wire_value out = wire_value_item(d->groups, d->loop.index);
    if (error != KAFKA_NONE) {
        wire_struct_defaults(out.type, out.at);
    }
    COMMON_FIELD(enum kafka_error, out, "error_code") = error;
    COMMON_FIELD(struct wire_str, out, "error_message") = message;
    COMMON_FIELD(struct wire_str, out, "group_id") = id;
    COMMON_FIELD(int32_t, out, "authorized_operations") =
        kafka_operations(d->includes_operations && error == KAFKA_NONE, KAFKA_GROUP_OPERATIONS);
    return true;
}

void modern_describe(struct groups *service, struct coordinator_call *call,
                     const struct modern_describer *describer)
{
    const struct wire_api *api = wire_api_of(call->api_key);
    struct wire_value request = wire_value_view(api->request, call->api_version, call->request);
    struct wire_value response = wire_value_of(api->response, call->api_version, call->response);
    struct wire_value group_ids = wire_value_field(request, "group_ids");
    int32_t count = wire_value_count(group_ids);
    struct describe_operation *d = group_loop_new(service, call, sizeof *d, count, describe_entry);
    d->describer = describer;
    d->group_ids = group_ids;
    d->groups = wire_value_field(response, "groups");
    d->includes_operations = COMMON_FIELD(bool, request, "include_authorized_operations");
    wire_value_extend(d->groups, count, call->arena);
    group_loop_run(call);
}
