#include "console/model/snapshot/group_obstacle.h"

#include "console/model/health/group_progress.h"
#include "console/model/snapshot/topology.h"

static const struct {
    const char *name;
    const char *subject;   /* Precedes the topic's name. */
    const char *predicate; /* Follows the name, and the partition counts if there are any. */
    const char *remedy;
    bool is_certain; /* It is reported at once, and also for a group without members. */
} kinds[OBSTACLE_KIND_COUNT] = {
    [OBSTACLE_MISSING_SOURCE] = {"source topic missing", "source topic ", "does not exist",
                                 "create the topic, or correct its name in the application", true},
    [OBSTACLE_PARTITION_COUNT] = {"wrong partition count", "internal topic ", "but needs",
                                  "stop the application, delete its internal topics and local "
                                  "state, and reset its offsets",
                                  true},
    [OBSTACLE_UNEQUAL_SOURCES] = {"sources not copartitioned", "source topic ",
                                  "but is read with a topic that has",
                                  "give joined topics the same number of partitions", false},
    [OBSTACLE_MISSING_INTERNAL] = {"internal topic missing", "internal topic ", "does not exist",
                                   "let the application create topics, and check its "
                                   "replication.factor; its log has the error",
                                   false},
    [OBSTACLE_NO_SHARE_STATE] = {"no share state", "topic ", "with share state, out of",
                                 "check that __share_group_state exists and is writable; see "
                                 "share.coordinator.state.topic.replication.factor",
                                 false},
    [OBSTACLE_MISSING_SUBSCRIPTION] = {"topic missing", "subscribed topic ", "does not exist",
                                       "create the topic, or correct the consumers' subscription",
                                       false},
    [OBSTACLE_UNEXPLAINED] = {"not ready", "the coordinator", "has not accepted the topology",
                              "see the status in the application's log", false},
};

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
    } else if (has_topics && g->offsets_state == MODEL_READ) {
        check_subscriptions(draft, g, &o);
    }
    g->obstacle = NULL;
    if (o.kind == OBSTACLE_KIND_COUNT || (g->member_count == 0 && !kinds[o.kind].is_certain)) {
        return;
    }
    g->obstacle = arena_dup(&draft->arena, &o, sizeof o);
    if (g->member_count > 0 &&
        (kinds[o.kind].is_certain || now_ms - o.since_ms >= GROUP_MIN_OBSERVED_MS)) {
        g->progress = MODEL_NOT_READY;
    }
}

bool group_obstacle_is_undecided(const struct model_group *g)
{
    return g->obstacle != NULL && g->member_count > 0 && g->progress != MODEL_NOT_READY;
}

const char *group_obstacle_name(const struct group_obstacle *o)
{
    return kinds[o->kind].name;
}

const char *group_obstacle_remedy(const struct group_obstacle *o)
{
    return kinds[o->kind].remedy;
}

char *group_obstacle_describe(const struct group_obstacle *o, char out[TEXT_MAX])
{
    text_add(out, "%s%s ", kinds[o->kind].subject, o->topic);
    if (o->required > 0) {
        text_add(out, "has %s partition%s %s %s", TEXT_COUNT(o->partitions),
                 text_plural(o->partitions), kinds[o->kind].predicate, TEXT_COUNT(o->required));
    } else {
        text_add(out, "%s", kinds[o->kind].predicate);
    }
    if (o->topic_count > 1) {
        text_add(out, " (and %s more)", TEXT_COUNT(o->topic_count - 1));
    }
    return out;
}
