/* The lists of topic names to which members subscribe. */
#include "broker/coordinator/group/modern/modern_group.h"
#include "broker/coordinator/group/withdrawal.h"

int topic_names_compare(const void *left, const void *right)
{
    return wire_str_order(*(const struct wire_str *)left, *(const struct wire_str *)right);
}

int32_t topic_names_sort(struct wire_str *names, int32_t count)
{
    if (count <= 0) {
        return 0;
    }
    ARRAY_SORT(names, count, topic_names_compare);
    int32_t kept = 1;
    for (int32_t i = 1; i < count; i++) {
        if (!wire_str_equal(names[kept - 1], names[i])) {
            names[kept++] = names[i];
        }
    }
    return kept;
}

bool topic_names_equal(struct name_list a, struct name_list b)
{
    bool equal = a.count == b.count;
    for (int32_t i = 0; equal && a.items != b.items && i < a.count; i++) {
        equal = wire_str_equal(a.items[i], b.items[i]);
    }
    return equal;
}

static bool contains(struct name_list names, struct wire_str name)
{
    return ARRAY_SEARCH(&name, names.items, names.count, topic_names_compare) != NULL;
}

struct name_list modern_member_matches(const struct modern_member *member)
{
    const struct modern_protocol *protocol = member->group->protocol;
    return protocol->matched_topics != NULL ? protocol->matched_topics(member)
                                            : (struct name_list){0};
}

bool modern_member_subscribes_to(const struct modern_member *member, const struct uuid *topic_id)
{
    const struct image_topic *topic = image_topic_by_id(member->group->service->image, topic_id);
    return topic != NULL && !withdrawal_covers(member->group->base, wire_str(topic->name)) &&
           (contains(member->profile.topics, wire_str(topic->name)) ||
            contains(modern_member_matches(member), wire_str(topic->name)));
}
