#include "console/core/snapshot/topology.h"

#include "console/core/snapshot/model.h"
#include "console/core/snapshot/totals.h"

enum { AMBIGUOUS = -1 };

const struct model_topology *topology_of(const struct model_group *g)
{
    static const struct model_topology none;
    return g->topology != NULL ? g->topology : &none;
}

const char *topology_topic_role_name(enum topic_role role)
{
    static const char *const names[] = {"source", "repartition source", "repartition sink",
                                        "changelog"};
    return names[role];
}

const char *topology_task_role_name(enum task_role role)
{
    static const char *const names[] = {"active", "standby", "warm-up"};
    return names[role];
}

int topology_input_count(const struct subtopology *s)
{
    int count = 0;
    while (count < s->topic_count && s->topics[count].role <= TOPIC_REPARTITION_SOURCE) {
        count++;
    }
    return count;
}

bool topology_has_source(const struct model_topology *t, const char *topic)
{
    FOR_EACH(s, t->subtopologies, t->subtopology_count) {
        for (int j = 0; j < s->topic_count && s->topics[j].role == TOPIC_SOURCE; j++) {
            if (strcmp(s->topics[j].name, topic) == 0) {
                return true;
            }
        }
    }
    return false;
}

int32_t topology_partition_count(const struct model *m, const char *topic)
{
    const struct model_topic *t = model_find_topic(m, topic);
    return t == NULL ? 0 : t->partition_count;
}

/* Returns the partition count of the largest input, or 0 if an input is missing. */
static int32_t count_tasks(const struct model *m, const struct subtopology *s)
{
    int32_t most = 0;
    for (int i = topology_input_count(s) - 1; i >= 0; i--) {
        int32_t count = topology_partition_count(m, s->topics[i].name);
        if (count == 0) {
            return 0;
        }
        most = MAX(most, count);
    }
    return most;
}

static bool has_input(const struct subtopology *s, const char *topic)
{
    int count = topology_input_count(s);
    return ARRAY_ANY(t, s->topics, count, strcmp(t->name, topic) == 0);
}

/* Sets writers[i] to the number of tasks that write to m->topics[i]. The coordinator sizes a sink
 * before a join resizes its writer's repartition topics, so such a writer gives no count. */
static void count_writers(const struct model *m, const struct subtopology *s, int32_t *writers)
{
    int inputs = topology_input_count(s);
    bool may_be_resized = inputs > 1 && s->topics[inputs - 1].role == TOPIC_REPARTITION_SOURCE;
    int32_t tasks = may_be_resized ? 0 : count_tasks(m, s);
    FOR_EACH(topic, s->topics, s->topic_count) {
        const struct model_topic *sink =
            topic->role == TOPIC_REPARTITION_SINK ? model_find_topic(m, topic->name) : NULL;
        if (sink != NULL) {
            int32_t *count = &writers[sink - m->topics];
            *count = tasks > 0 && (*count == 0 || *count == tasks) ? tasks : AMBIGUOUS;
        }
    }
}

/* A changelog has a partition for each task. A repartition topic has one for each task that writes
 * to it, unless the application sets its count or joins it with another topic. Joins are not
 * described, so the count of one that is read together with other topics stays unknown. */
static void derive_subtopology(const struct model *m, struct subtopology *s, const int32_t *writers)
{
    int32_t tasks = count_tasks(m, s);
    bool has_one_input = topology_input_count(s) == 1;
    FOR_EACH_MUTABLE(t, s->topics, s->topic_count) {
        const struct model_topic *listed = model_find_topic(m, t->name);
        t->required = t->role == TOPIC_CHANGELOG ? tasks : t->declared;
        if (t->role == TOPIC_REPARTITION_SOURCE && t->declared == 0 && has_one_input &&
            listed != NULL) {
            t->required = MAX(writers[listed - m->topics], 0);
        } else if (t->role == TOPIC_CHANGELOG && listed != NULL &&
                   listed->partition_count != tasks && has_input(s, t->name)) {
            t->required = 0; /* A table's source is also its changelog, but is not internal. */
        }
    }
}

void topology_derive(const struct model *m, struct model_topology *t)
{
    AUTO_FREE int32_t *writers = mem_zalloc(((size_t)m->topic_count + 1) * sizeof *writers);
    for (int i = 0; i < t->subtopology_count; i++) {
        count_writers(m, &t->subtopologies[i], writers);
    }
    for (int i = 0; i < t->subtopology_count; i++) {
        derive_subtopology(m, &t->subtopologies[i], writers);
    }
}

struct field_value topology_task_lag(const struct model_group *g, const struct model_task *task)
{
    const struct subtopology *s = &g->topology->subtopologies[task->subtopology];
    struct field_value lag = value_number(MODEL_NONE);
    for (int i = task->role == TASK_ACTIVE ? topology_input_count(s) - 1 : -1; i >= 0; i--) {
        const struct model_offset *o =
            model_find_offset(g, g->offset_count, s->topics[i].name, task->partition);
        if (o != NULL) {
            value_add(&lag, totals_offset_lag(o));
        }
    }
    return lag;
}

int64_t topology_changelog_lag(const struct model_task *task)
{
    if (task->changelog_offset < 0 || task->changelog_end_offset < 0) {
        return MODEL_UNKNOWN;
    }
    return MAX(task->changelog_end_offset - task->changelog_offset, 0);
}
