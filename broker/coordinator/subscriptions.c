/* Finds the topics that a group subscribes to. Only offsets of other topics can expire or be
 * deleted.
 *
 * A "consumer" subscription starts with an int16 version and an array of topic names. Members
 * usually have the same subscription, so one that equals the previous one is not parsed again. */
#include <string.h>

#include "broker/coordinator/group_internal.h"
#include "common/base/mem.h"

struct subscribed_topic {
    UT_hash_handle hh; /* Keyed by the topic name, which points into a member's subscription. */
};

/* Adds the topics of one member's subscription to `set`. Returns false if the subscription cannot
 * be parsed. */
static bool add_topics(struct subscriptions *set, const struct member_protocol *protocol)
{
    size_t size = (size_t)protocol->metadata_size;
    if (set->last != NULL && size >= set->last_size &&
        memcmp(protocol->metadata, set->last, set->last_size) == 0) {
        return true;
    }
    struct wire_in in = wire_in_of(protocol->metadata, size);
    wire_get_i16(&in);
    int32_t count = wire_get_i32(&in);
    for (int32_t i = 0; i < count && in.error == ERR_NONE; i++) {
        int16_t length = wire_get_i16(&in);
        const uint8_t *name = length >= 0 ? wire_get_raw(&in, (size_t)length) : NULL;
        if (name == NULL) {
            return false;
        }
        struct subscribed_topic *topic = NULL;
        HASH_FIND(hh, set->topics, name, (size_t)length, topic);
        if (topic == NULL) {
            topic = arena_alloc(&set->arena, sizeof *topic);
            HASH_ADD_KEYPTR(hh, set->topics, name, (size_t)length, topic);
        }
    }
    set->last = protocol->metadata;
    set->last_size = size - wire_in_left(&in);
    return in.error == ERR_NONE;
}

static bool read_all(struct subscriptions *set, const struct group *group)
{
    if (group->member_count == 0) {
        return true;
    }
    if (group->protocol_type == NULL || strcmp(group->protocol_type, "consumer") != 0 ||
        group->protocol_name == NULL) {
        return false;
    }
    LIST_FOREACH(node, &group->members) {
        const struct member *member = CONTAINER_OF(node, struct member, node);
        const struct member_protocol *protocol = member_protocol(member, group->protocol_name);
        if (protocol == NULL || !add_topics(set, protocol)) {
            return false;
        }
    }
    return true;
}

bool subscriptions_may_have(struct subscriptions *set, const struct group *group, const char *topic,
                            size_t size)
{
    if (!set->read) {
        set->read = true;
        set->known = read_all(set, group);
    }
    struct subscribed_topic *found = NULL;
    HASH_FIND(hh, set->topics, topic, (unsigned)size, found);
    return found != NULL || !set->known;
}

void subscriptions_free(struct subscriptions *set)
{
    HASH_CLEAR(hh, set->topics);
    arena_free(&set->arena);
}
