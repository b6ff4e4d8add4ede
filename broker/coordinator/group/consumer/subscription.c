/* The lists of topic names to which members subscribe. */
#include <stdlib.h>

#include "broker/coordinator/group/consumer/consumer_group.h"

int topic_names_compare(const void *left, const void *right)
{
    const struct wire_str *a = left;
    const struct wire_str *b = right;
    int32_t common = a->size < b->size ? a->size : b->size;
    int order = common > 0 ? memcmp(a->data, b->data, (size_t)common) : 0;
    return order != 0 ? order : a->size - b->size;
}

int32_t topic_names_sort(struct wire_str *names, int32_t count)
{
    if (count <= 0) {
        return 0;
    }
    qsort(names, (size_t)count, sizeof *names, topic_names_compare);
    int32_t kept = 1;
    for (int32_t i = 1; i < count; i++) {
        if (!wire_str_equal(names[kept - 1], names[i])) {
            names[kept++] = names[i];
        }
    }
    return kept;
}

bool topic_names_equal(const struct wire_str *a, int32_t a_count, const struct wire_str *b,
                       int32_t b_count)
{
    bool equal = a_count == b_count;
    for (int32_t i = 0; equal && a != b && i < a_count; i++) {
        equal = wire_str_equal(a[i], b[i]);
    }
    return equal;
}

static bool contains(const struct wire_str *names, int32_t count, struct wire_str name)
{
    return count > 0 &&
           bsearch(&name, names, (size_t)count, sizeof name, topic_names_compare) != NULL;
}

struct resolved_regex *consumer_regex_find(const struct consumer_group *group,
                                           struct wire_str pattern)
{
    struct resolved_regex *regex = NULL;
    if (group != NULL && pattern.size > 0) {
        HASH_FIND(hh, group->regexes, pattern.data, (unsigned)pattern.size, regex);
    }
    return regex;
}

bool consumer_member_subscribes_to(const struct consumer_member *member,
                                   const struct uuid *topic_id)
{
    const struct image_topic *topic = image_topic_by_id(member->group->service->image, topic_id);
    if (topic == NULL) {
        return false;
    }
    const member_metadata *metadata = &member->metadata;
    const struct resolved_regex *regex =
        consumer_regex_find(member->group, metadata->subscribed_topic_regex);
    struct wire_str name = wire_str(topic->name);
    return contains(metadata->subscribed_topic_names.items, metadata->subscribed_topic_names.count,
                    name) ||
           (regex != NULL && contains(regex->value.topics.items, regex->value.topics.count, name));
}
