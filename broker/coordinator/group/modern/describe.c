/* The Describe APIs of all protocols. They do not wait for pending writes, so a group can be
 * inspected while __consumer_offsets lacks replicas. The members of a large group are described in
 * slices, so they can be from different moments. */
#include "broker/coordinator/group/modern/modern_group.h"

struct wire_str modern_describe_str(struct coordinator_call *call, struct wire_str text)
{
    return wire_str(wire_str_dup(call->arena, text));
}

struct wire_str *modern_describe_names(struct coordinator_call *call, struct name_list names)
{
    struct wire_str *copies = arena_array(call->arena, (size_t)names.count, sizeof *copies);
    for (int32_t i = 0; i < names.count; i++) {
        copies[i] = modern_describe_str(call, names.items[i]);
    }
    return copies;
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

int32_t modern_describe_partitions(struct coordinator_call *call, const struct image *image,
                                   const struct partition_set *first,
                                   const struct partition_set *second,
                                   struct named_topic_slice **topics)
{
    struct partition_set all = {0};
    add_existing(&all, first, image);
    add_existing(&all, second, image);
    partition_set_sort(&all);
    struct topic_slice *slices;
    int32_t count = partition_set_by_topic(&all, call->arena, &slices);
    partition_set_free(&all);
    *topics = arena_array(call->arena, (size_t)count, sizeof **topics);
    for (int32_t i = 0; i < count; i++) {
        struct wire_str name =
            coordinator_call_str(call, image_topic_by_id(image, &slices[i].topic_id)->name);
        if (call->authorize_topic != NULL && call->authorize_topic(call, name) != KAFKA_NONE) {
            return -1;
        }
        (*topics)[i] = (struct named_topic_slice){name, slices[i]};
    }
    return count;
}

struct description {
    struct group_loop loop;
    const struct modern_describer *describer;
    const struct wire_str *group_ids;
    /* The IDs of the current group's members when its description began, and the next one's index.
     */
    struct wire_str *member_ids;
    size_t member_count;
    size_t next_member;
};

static int16_t deny(struct wire_str *message)
{
    *message =
        wire_str("describing this group requires the Describe permission on all of its topics");
    return KAFKA_TOPIC_AUTHORIZATION_FAILED;
}

static int16_t describe_members(struct description *d, struct coordinator_call *call,
                                const struct modern_group *group, struct wire_str *message)
{
    struct arena *arena = call->arena;
    /* A group whose description is smaller than this is always described within one turn. */
    enum { BYTES_PER_CHECK = 128 << 10 };
    size_t checked_bytes = arena->used_bytes;
    while (d->next_member < d->member_count) {
        const struct modern_member *member =
            modern_member_find(group, d->member_ids[d->next_member++]);
        if (member != NULL && !d->describer->add_member(call, d->loop.index, member)) {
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

static int16_t describe_group(struct description *d, struct coordinator_call *call,
                              struct wire_str *message)
{
    const struct modern_protocol *protocol = d->describer->protocol;
    struct wire_str id = d->group_ids[d->loop.index];
    *message = wire_str(d->describer->disabled_reason(d->loop.service));
    if (message->size >= 0) {
        return KAFKA_UNSUPPORTED_VERSION;
    }
    int16_t error;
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
        d->describer->begin_group(call, d->loop.index, group);
        d->member_ids = arena_array(call->arena, HASH_COUNT(group->members), sizeof *d->member_ids);
        for (const struct modern_member *m = group->members; m != NULL; m = m->hh.next) {
            d->member_ids[d->member_count++] = coordinator_call_str(call, m->id);
        }
    }
    return describe_members(d, call, group, message);
}

static bool describe_entry(struct coordinator_call *call)
{
    struct description *d = call->state;
    struct wire_str message;
    int16_t error = describe_group(d, call, &message);
    if (error == KAFKA_NONE && d->next_member < d->member_count) {
        return false;
    }
    d->next_member = d->member_count = 0;
    d->describer->end_group(call, d->loop.index, error, message);
    return true;
}

void modern_describe(struct groups *service, struct coordinator_call *call,
                     const struct modern_describer *describer, const struct wire_str *group_ids,
                     int32_t count)
{
    struct description *d = group_loop_new(service, call, sizeof *d, count, describe_entry);
    d->describer = describer;
    d->group_ids = group_ids;
    group_loop_run(call);
}
