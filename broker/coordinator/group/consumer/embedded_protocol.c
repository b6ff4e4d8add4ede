#include "broker/coordinator/group/consumer/embedded_protocol.h"

#include "common/wire/messages/consumer_protocol_subscription.h"

static int16_t read_version(const struct wire_message *schema, struct wire_in *in)
{
    int16_t version = wire_get_i16(in);
    return version < wire_message_max(schema) ? version : wire_message_max(schema);
}

static bool decode(const struct wire_message *schema, struct wire_bytes bytes, struct arena *arena,
                   void *out)
{
    if (bytes.size < 2) {
        return false;
    }
    struct wire_in in = wire_in_of(bytes.data, (size_t)bytes.size);
    int16_t version = read_version(schema, &in);
    return version >= 0 && wire_decode(schema, version, &in, out, arena) == ERR_NONE;
}

bool embedded_assignment_read(struct wire_bytes bytes, struct arena *arena,
                              struct embedded_assignment *out)
{
    if (!decode(&wire_consumer_protocol_assignment, bytes, arena, &out->value)) {
        return false;
    }
    struct wire_in in = wire_in_of(bytes.data, (size_t)bytes.size);
    out->version = read_version(&wire_consumer_protocol_assignment, &in);
    return true;
}

struct wire_bytes embedded_assignment_write(const struct embedded_assignment *assignment,
                                            struct arena *arena)
{
    LOCAL_WIRE_OUT(out);
    wire_put_i16(&out, assignment->version);
    enum err error = wire_encode(&wire_consumer_protocol_assignment, assignment->version,
                                 &assignment->value, &out);
    ASSERT(error == ERR_NONE);
    return (struct wire_bytes){arena_dup(arena, out.bytes.data, out.bytes.size),
                               (int32_t)out.bytes.size};
}

static void add_existing(const struct image_topic *topic, const int32_t *partitions, int32_t count,
                         struct partition_set *set)
{
    for (int32_t i = 0; topic != NULL && i < count; i++) {
        if (partitions[i] >= 0 && partitions[i] < topic->partition_count) {
            partition_set_add(set, (struct partition_id){topic->id, partitions[i]}, 0);
        }
    }
}

bool embedded_subscription_decode(const struct groups *service, struct wire_bytes bytes,
                                  struct arena *arena, member_metadata *metadata,
                                  struct partition_set *owned)
{
    struct consumer_protocol_subscription in;
    if (!decode(&wire_consumer_protocol_subscription, bytes, arena, &in)) {
        return false;
    }
    metadata->subscribed_topic_names.items = in.topics.items;
    metadata->subscribed_topic_names.count = topic_names_sort(in.topics.items, in.topics.count);
    metadata->subscribed_topic_regex = wire_str("");
    metadata->rack_id = in.rack_id.size > 0 ? in.rack_id : metadata->rack_id;
    FOR_EACH_ITEM(t, in.owned_partitions) {
        add_existing(groups_find_topic(service, t->topic), t->partitions.items, t->partitions.count,
                     owned);
    }
    partition_set_sort(owned);
    return true;
}

bool embedded_assignment_decode(const struct groups *service, struct wire_bytes bytes,
                                struct arena *arena, struct partition_set *assigned)
{
    struct consumer_protocol_assignment in = {0};
    if (bytes.size > 0 &&
        (!decode(&wire_consumer_protocol_assignment, bytes, arena, &in) || in.user_data.size > 0)) {
        return false;
    }
    FOR_EACH_ITEM(t, in.assigned_partitions) {
        add_existing(groups_find_topic(service, t->topic), t->partitions.items, t->partitions.count,
                     assigned);
    }
    partition_set_sort(assigned);
    return true;
}

struct wire_bytes embedded_assignment_encode(const struct modern_member *member,
                                             struct arena *arena)
{
    struct consumer_protocol_assignment value = {.user_data.size = -1};
    struct topic_slice *slices;
    int32_t count = partition_set_by_topic(&member->current.assigned, arena, &slices);
    ITEMS_RESERVE_EXACT(arena, value.assigned_partitions, count);
    for (int32_t i = 0; i < count; i++) {
        const struct image_topic *topic =
            image_topic_by_id(member->group->service->image, &slices[i].topic_id);
        if (topic != NULL) {
            value.assigned_partitions.items[value.assigned_partitions.count++] =
                (struct consumer_protocol_assignment_assigned_partition){
                    wire_str(topic->name), {slices[i].partitions, slices[i].count}};
        }
    }
    struct wire_bytes subscription =
        consumer_metadata(member)->classic_member_metadata->supported_protocols.items[0].metadata;
    struct wire_in in = wire_in_of(subscription.data, (size_t)subscription.size);
    int16_t version = read_version(&wire_consumer_protocol_assignment, &in);
    return embedded_assignment_write(&(struct embedded_assignment){MAX(version, 0), value}, arena);
}

const struct wire_bytes *embedded_subscription_for(const struct modern_member *member,
                                                   struct wire_str protocol)
{
    const classic_metadata *classic = consumer_metadata(member)->classic_member_metadata;
    int at = FIND_INDEX(i, classic->supported_protocols.count,
                        wire_str_equal(classic->supported_protocols.items[i].name, protocol));
    return at >= 0 ? &classic->supported_protocols.items[at].metadata : NULL;
}

bool embedded_protocol_is_shared(const struct modern_group *group, struct wire_str protocol)
{
    return multiset_count(consumer_group_of(group)->protocols, protocol.data,
                          (size_t)protocol.size) == consumer_group_of(group)->classic_member_count;
}
