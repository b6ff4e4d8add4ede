#include "console/core/snapshot/connect.h"

const char *const connect_state_names[] = {"RUNNING", "PAUSED",     "STOPPED", "RESTARTING",
                                           "UNKNOWN", "UNASSIGNED", "FAILED"};

const struct model_connect *connect_of(const struct model *m)
{
    static const struct model_connect none;
    return m->connect != NULL ? m->connect : &none;
}

int connector_compare(const void *left, const void *right)
{
    return strcmp(((const struct model_connector *)left)->id,
                  ((const struct model_connector *)right)->id);
}

const struct model_connector *connector_find(const struct model *m, const char *argument)
{
    const struct model_connect *all = connect_of(m);
    const char *const ids[] = {
        argument, argument + (starts_with(argument, "default/") ? strlen("default/") : 0),
        all->cluster_count == 1 ? TEXT_FORMAT("%s/%s", all->clusters->name, argument) : argument};
    const struct model_connector *found = NULL;
    for (size_t i = 0; i < ARRAY_LENGTH(ids) && found == NULL; i++) {
        found = ARRAY_SEARCH(&(struct model_connector){.id = ids[i]}, all->connectors,
                             all->connector_count, connector_compare);
    }
    return found;
}

const struct connect_status *connector_worst_status(const struct model_connector *c)
{
    const struct connect_status *worst = &c->status;
    FOR_EACH(task, c->tasks, c->task_count) {
        worst = task->state > worst->state ? task : worst;
    }
    return worst;
}

int connector_count_tasks(const struct model_connector *c, enum connect_state state)
{
    return ARRAY_SUM(int, task, c->tasks, c->task_count, task->state == state);
}

bool connector_uses_topic(const struct model_connector *c, const char *topic)
{
    return ARRAY_ANY(t, c->topics, c->topic_count, strcmp(t->name, topic) == 0);
}

char *connect_describe_topic(const struct model *m, const char *topic, char out[TEXT_MAX])
{
    enum { MAX_NAMED = 6 };
    int count = 0;
    FOR_EACH_CONNECTOR(c, m) {
        if (connector_uses_topic(c, topic) && count++ < MAX_NAMED) {
            enum connect_state state = connector_worst_status(c)->state;
            text_add(out, "%s%s %s%s", count > 1 ? ", " : "", c->id,
                     c->group != NULL               ? "reads"
                     : str_equal(c->type, "source") ? "writes"
                                                    : "uses it",
                     state == CONNECT_RUNNING ? ""
                                              : TEXT_FORMAT(" (%s)", connect_state_names[state]));
        }
    }
    text_add(out, "%s", count > MAX_NAMED ? TEXT_FORMAT(" and %d more", count - MAX_NAMED) : "");
    return out;
}
