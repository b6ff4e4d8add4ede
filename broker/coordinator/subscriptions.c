/* Which topics a group's members subscribe to. Offsets of all others may be deleted, and expire.
 *
 * Subscriptions of the "consumer" protocol begin with int16 version, then the array of topic names.
 * Members mostly subscribe to the same: an array like the one before it is not read again. */
#include <string.h>

#include "broker/coordinator/group_internal.h"
#include "common/base/mem.h"

struct subscribed_topic {
    UT_hash_handle hh; /* the name is in the member's metadata */
};

/* False when it is no subscription. */
static bool add_topics(struct subscriptions *all, const struct member_protocol *protocol)
{
    size_t size = (size_t)protocol->metadata_size;
    if (all->last != NULL && size >= all->last_size &&
        memcmp(protocol->metadata, all->last, all->last_size) == 0) {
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
        HASH_FIND(hh, all->topics, name, (size_t)length, topic);
        if (topic == NULL) {
            topic = arena_alloc(&all->arena, sizeof *topic);
            HASH_ADD_KEYPTR(hh, all->topics, name, (size_t)length, topic);
        }
    }
    all->last = protocol->metadata;
    all->last_size = size - wire_in_left(&in);
    return in.error == ERR_NONE;
}

static bool read_all(struct subscriptions *all, const struct group *group)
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
        if (protocol == NULL || !add_topics(all, protocol)) {
            return false;
        }
    }
    return true;
}

bool subscriptions_may_have(struct subscriptions *all, const struct group *group, const char *topic,
                            size_t size)
{
    if (!all->read) {
        all->read = true;
        all->known = read_all(all, group);
    }
    struct subscribed_topic *found = NULL;
    HASH_FIND(hh, all->topics, topic, (unsigned)size, found);
    return found != NULL || !all->known;
}

void subscriptions_free(struct subscriptions *all)
{
    HASH_CLEAR(hh, all->topics);
    arena_free(&all->arena);
}
