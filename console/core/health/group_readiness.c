#include "console/core/health/group_readiness.h"

#include "console/core/health/group_progress.h"
#include "console/core/snapshot/groups/group_type.h"
#include "console/core/snapshot/topology.h"

/* Keeps the first topic of the first kind, and counts the topics of that kind. */
static void add_topic(struct group_obstacle *o, enum obstacle_kind kind, const char *topic,
                      int32_t partitions, int32_t required)
{
    if (kind < o->kind) {
        *o = (struct group_obstacle){kind, topic, 0, partitions, required, o->since_ms};
    }
    o->topic_count += kind == o->kind;
}

static void check_subtopology(const struct model *m, const struct subtopology *s,
                              struct group_obstacle *o)
{
    int32_t of_first = s->topic_count == 0 ? 0 : topology_partition_count(m, s->topics->name);
    for (const struct topology_topic *t = s->topics; t < s->topics + s->topic_count; t++) {
        int32_t count = topology_partition_count(m, t->name);
        if (count == 0 && t->role != TOPIC_REPARTITION_SINK) {
            add_topic(o,
                      t->role == TOPIC_SOURCE ? OBSTACLE_MISSING_SOURCE : OBSTACLE_MISSING_INTERNAL,
                      t->name, 0, 0);
        } else if (t->required > 0 && count != t->required) {
            add_topic(o, OBSTACLE_PARTITION_COUNT, t->name, count, t->required);
        } else if (t->role == TOPIC_SOURCE && count != of_first) {
            add_topic(o, OBSTACLE_UNEQUAL_SOURCES, t->name, count, of_first);
        }
    }
}

/* An application that lacks a source topic shuts down, so an empty group is checked too. */
static void check_topology(const struct model *m, struct model_group *g, struct group_obstacle *o)
{
    bool is_not_ready = str_equal(g->state, "NotReady");
    if (!is_not_ready && g->member_count > 0) {
        return;
    }
    topology_derive(m, g->topology);
    for (int i = 0; i < g->topology->subtopology_count; i++) {
        check_subtopology(m, &g->topology->subtopologies[i], o);
    }
    add_topic(o, OBSTACLE_UNEXPLAINED, "", 0, 0);
}

/* The coordinator assigns a partition only after the share coordinator has initialized its state.
 * A missing topic is no obstacle while the group consumes others. */
static void check_subscriptions(const struct model *m, const struct model_group *g,
                                struct group_obstacle *o)
{
    bool has_topic = false;
    for (int i = 0; i < g->subscription_count; i++) {
        const char *topic = g->subscriptions[i].topic;
        int32_t count = topology_partition_count(m, topic);
        int32_t with_state = 0;
        for (int32_t p = 0; p < count; p++) {
            with_state += model_find_offset(g, g->offset_count, topic, p) != NULL;
        }
        has_topic = has_topic || count > 0;
        if (with_state < count) {
            add_topic(o, OBSTACLE_NO_SHARE_STATE, topic, with_state, count);
        }
    }
    for (int i = 0; !has_topic && i < g->subscription_count; i++) {
        add_topic(o, OBSTACLE_MISSING_SUBSCRIPTION, g->subscriptions[i].topic, 0, 0);
    }
}

void group_obstacle_update(struct model *draft, struct model_group *g)
{
    int64_t now_ms = model_now_ms(draft);
    struct group_obstacle o = {OBSTACLE_KIND_COUNT,
                               .since_ms = g->obstacle != NULL ? g->obstacle->since_ms : now_ms};
    bool has_topics = draft->parts[MODEL_CLUSTER].read_ms != 0;
    if (has_topics && g->topology != NULL) {
        check_topology(draft, g, &o);
    } else if (has_topics && group_type_of(g)->has_share_state && g->offsets_state == MODEL_READ) {
        check_subscriptions(draft, g, &o);
    }
    g->obstacle = NULL;
    if (o.kind == OBSTACLE_KIND_COUNT || (g->member_count == 0 && !group_obstacle_is_certain(&o))) {
        return;
    }
    g->obstacle = arena_dup(&draft->arena, &o, sizeof o);
    if (g->member_count > 0 &&
        (group_obstacle_is_certain(&o) || now_ms - o.since_ms >= GROUP_MIN_OBSERVED_MS)) {
        g->progress = MODEL_NOT_READY;
    }
}

bool group_obstacle_is_undecided(const struct model_group *g)
{
    return g->obstacle != NULL && g->member_count > 0 && g->progress != MODEL_NOT_READY;
}
