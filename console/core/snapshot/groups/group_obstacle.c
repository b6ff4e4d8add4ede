#include "console/core/snapshot/groups/group_obstacle.h"

static const struct {
    const char *name;
    const char *subject;   /* Precedes the topic's name. */
    const char *predicate; /* Follows the name, and the partition counts if there are any. */
    const char *remedy;
    bool is_certain;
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

bool group_obstacle_is_certain(const struct group_obstacle *o)
{
    return kinds[o->kind].is_certain;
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
