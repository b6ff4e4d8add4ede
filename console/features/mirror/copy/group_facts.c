#include "console/features/mirror/copy/group_facts.h"

#include "console/features/mirror/copy/groups/groups_internal.h"

static enum mirror_group_state find_state(const struct sampled_group *group)
{
    if (group->problem != NULL) {
        return group->read == READ_DENIED ? MIRROR_GROUP_DENIED : MIRROR_GROUP_FAILING;
    }
    if (group->holder != NULL) {
        return MIRROR_GROUP_HELD;
    }
    return group->keeps_own_offsets ? MIRROR_GROUP_MOVED : MIRROR_GROUP_COPIED;
}

static void add_topics(const struct mirror *m, const struct sampled_group *group,
                       struct mirror_group_facts *out, struct arena *arena)
{
    FOR_EACH_ITEM(offset, group->latest) {
        const struct topic *t = m->partitions[offset->slot]->topic;
        if (t->state == MIRROR_TOPIC_MIRRORED &&
            (out->topics.count == 0 || out->topics.items[out->topics.count - 1] != t->name)) {
            *PUSH_ITEM(arena, out->topics) = t->name;
        }
    }
    /* The slots of partitions that were added later do not follow the topic's first ones. */
    ARRAY_SORT(out->topics.items, out->topics.count, str_compare_elements);
    int32_t count = 0;
    FOR_EACH_ITEM(name, out->topics) {
        if (count == 0 || out->topics.items[count - 1] != *name) {
            out->topics.items[count++] = *name;
        }
    }
    out->topics.count = count;
}

static struct mirror_group_facts
describe_group(const struct mirror *m, const struct sampled_group *group, struct arena *arena)
{
    struct mirror_group_facts out = {.name = group->name,
                                     .state = find_state(group),
                                     .has_copy = group->copied.sample != 0,
                                     .age_ms = groups_find_age_ms(m, group),
                                     .holder_partition = -1,
                                     .text = ""};
    out.has_stored_copy = group->has_stored_copy;
    add_topics(m, group, &out, arena);
    if (group->problem != NULL) {
        out.text = arena_printf(arena, "group %.60s: %s", group->name, group->problem);
    } else if (group->holder != NULL) {
        out.holder_topic = group->holder->topic->name;
        out.holder_partition = group->holder->index;
        out.hold_cause = groups_find_hold_cause(group->holder);
        out.text = arena_strdup(arena, groups_describe_hold(TEXT_FORMAT("group %.60s", group->name),
                                                            group->holder, TEXT_BUFFER));
    }
    return out;
}

DEFINE_ORDER(compare_groups, struct mirror_group_facts, COMPARE(b->state, a->state),
             COMPARE(b->age_ms, a->age_ms), strcmp(a->name, b->name))

struct mirror_groups_facts mirror_group_facts(const struct mirror *m, struct arena *arena)
{
    struct mirror_groups_facts all = {0};
    HASH_FOREACH(group, m->sampler->groups) {
        struct mirror_group_facts facts = describe_group(m, group, arena);
        if (facts.topics.count > 0 || group->read == READ_DENIED || group->read == READ_FAILED) {
            *PUSH_ITEM(arena, all) = facts;
        }
    }
    ARRAY_SORT(all.items, all.count, compare_groups);
    return all;
}
