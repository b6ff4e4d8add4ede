/* Gathers what the jobs know about a topic for the comparison (comparison.h). No I/O. */
#include "console/base/clock.h"
#include "console/features/mirror/copy/mirror_internal.h"

/* A group in one of its topics. */
struct topic_group {
    const char *topic; /* "" if its topics are unknown. */
    const struct mirror_group_facts *group;
};

/* The groups lie in one array, which has the worst one first. */
DEFINE_ORDER(by_topic, struct topic_group, strcmp(a->topic, b->topic), COMPARE(a->group, b->group))

struct topic_groups mirror_sort_groups(const struct mirror *m, struct arena *arena)
{
    struct mirror_groups_facts all = mirror_group_facts(m, arena);
    struct topic_groups sorted = {0};
    FOR_EACH_ITEM(facts, all) {
        int32_t count = facts->state == MIRROR_GROUP_COPIED ? 0 : MAX(facts->topics.count, 1);
        for (int32_t i = 0; i < count; i++) {
            *PUSH_ITEM(arena, sorted) =
                (struct topic_group){facts->topics.count > 0 ? facts->topics.items[i] : "", facts};
        }
    }
    ARRAY_SORT(sorted.items, sorted.count, by_topic);
    return sorted;
}

static void add_groups(struct mirror_comparison_facts *facts, const struct topic_groups *all,
                       struct arena *arena)
{
    const char *topic = text_or(facts->topic, "");
    int32_t first = BISECT(i, all->count, strcmp(all->items[i].topic, topic) < 0);
    struct mirror_group_facts *groups = NULL;
    for (int32_t i = first; i < all->count && strcmp(all->items[i].topic, topic) == 0; i++) {
        *ARENA_PUSH(arena, groups, facts->groups.count) = *all->items[i].group;
    }
    facts->groups.items = groups;
}

static void add_partitions(struct mirror_comparison_facts *facts, const struct topic *t,
                           struct arena *arena)
{
    struct mirror_partition_facts *partitions = NULL;
    int64_t now_ms = clock_ms();
    for (int32_t i = 0; i < t->sides[DESTINATION].partition_count; i++) {
        const struct partition *p = t->partitions[i];
        int64_t age_ms = !mirror_partition_is_mirrored(p) ? 0
                         : p->offsets_time_ms > 0         ? MAX(now_ms - p->offsets_time_ms, 0)
                                                          : -1;
        *ARENA_PUSH(arena, partitions, facts->partitions.count) = (struct mirror_partition_facts){
            p->starts, p->copied_end, mirror_partition_remaining(p), p->notice, age_ms};
    }
    facts->partitions.items = partitions;
}

struct mirror_findings mirror_compare_topic(const struct topic *t,
                                            const struct topic_groups *groups, struct arena *arena)
{
    struct mirror_comparison_facts facts = {.topic = t != NULL ? t->name : NULL};
    if (t != NULL && (t->state == MIRROR_TOPIC_NEW || t->state == MIRROR_TOPIC_MIRRORED)) {
        facts.settings = t->comparison;
    }
    if (t != NULL && t->state == MIRROR_TOPIC_MIRRORED) {
        add_partitions(&facts, t, arena);
    }
    if (t == NULL || t->state == MIRROR_TOPIC_MIRRORED) {
        add_groups(&facts, groups, arena);
    }
    return mirror_compare(&facts, arena);
}
