/* The JSON fields of share and streams groups; see docs/json.md. */
#include "console/app/json_output.h"
#include "console/model/group_obstacle.h"
#include "console/model/group_type.h"
#include "console/model/json_strings.h"
#include "console/model/topology.h"

static json_t *integer_if(bool is_known, int64_t value)
{
    return is_known ? json_integer(value) : json_null();
}

static json_t *obstacle_of(const struct group_obstacle *o)
{
    char text[TEXT_MAX] = "";
    return json_pack("{sssososs}", "reason", group_obstacle_name(o), "topic",
                     json_text_encode(o->topic[0] == '\0' ? NULL : o->topic), "description",
                     json_text_encode(group_obstacle_describe(o, text)), "remedy",
                     group_obstacle_remedy(o));
}

static json_t *subscriptions_of(const struct model_group *g)
{
    json_t *list = json_array();
    for (int i = 0; i < g->subscription_count; i++) {
        json_array_append_new(list, json_text_encode(g->subscriptions[i].topic));
    }
    return list;
}

static json_t *subtopology_of(const struct model *m, const struct subtopology *s)
{
    json_t *topics = json_array();
    for (int i = 0; i < s->topic_count; i++) {
        const struct topology_topic *t = &s->topics[i];
        int32_t count = topology_partition_count(m, t->name);
        json_array_append_new(topics,
                              json_pack("{sosssoso}", "topic", json_text_encode(t->name), "role",
                                        topology_topic_role_name(t->role), "partitions",
                                        integer_if(count > 0, count), "required_partitions",
                                        integer_if(t->required > 0, t->required)));
    }
    return json_pack("{soso}", "id", json_text_encode(s->id), "topics", topics);
}

static json_t *subtopologies_of(const struct model *m, const struct model_topology *t)
{
    json_t *list = json_array();
    for (int i = 0; i < t->subtopology_count; i++) {
        json_array_append_new(list, subtopology_of(m, &t->subtopologies[i]));
    }
    return list;
}

/* A task refers to its subtopology and member by index, because their ids can be long. */
static json_t *tasks_of(const struct model_group *g)
{
    json_t *list = json_array();
    for (int i = 0; i < g->topology->task_count; i++) {
        const struct model_task *task = &g->topology->tasks[i];
        int64_t lag = topology_task_lag(g, task);
        int64_t state_lag = topology_changelog_lag(task);
        json_array_append_new(
            list, json_pack("{sisisssisoso}", "subtopology", task->subtopology, "partition",
                            (int)task->partition, "role", topology_task_role_name(task->role),
                            "member", task->member, "lag", integer_if(model_known(lag), lag),
                            "state_lag", integer_if(model_known(state_lag), state_lag)));
    }
    return list;
}

void json_add_group_details(json_t *object, const struct model *m, const struct model_group *g)
{
    const struct model_topology *t = g->topology;
    bool has_subscriptions = group_type_of(g)->has_share_state && g->members_state == MODEL_READ;
    json_object_set_new(object, "not_ready",
                        g->obstacle == NULL ? json_null() : obstacle_of(g->obstacle));
    json_object_set_new(object, "subscribed_topics",
                        has_subscriptions ? subscriptions_of(g) : json_null());
    json_object_set_new(object, "topology_epoch", t == NULL ? json_null() : json_integer(t->epoch));
    json_object_set_new(object, "subtopologies", t == NULL ? json_null() : subtopologies_of(m, t));
    json_object_set_new(object, "tasks", t == NULL ? json_null() : tasks_of(g));
}
