#include "console/model/snapshot/connect.h"

#include "console/base/advice.h"
#include "console/model/health/group_causes.h"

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

int64_t connect_count_unavailable(const struct model *m)
{
    return ARRAY_SUM(int, c, connect_of(m)->clusters, connect_of(m)->cluster_count,
                     c->error != NULL);
}

void connect_describe_unavailable(const struct model *m, struct model_cause *out)
{
    text_add(out->what, "cannot read Connect cluster%s", text_plural(connect_count_unavailable(m)));
    FOR_EACH(c, connect_of(m)->clusters, connect_of(m)->cluster_count) {
        if (c->error != NULL) {
            bool is_first = out->symptoms[0] == '\0';
            text_add(out->what, "%s %s", is_first ? "" : ",", c->name);
            text_add(out->symptoms, "%s%s", is_first ? "" : "; ", c->error);
        }
    }
}

static bool connector_has_failed(const struct model_connector *c)
{
    return c->last_seen_ms == 0 && connector_worst_status(c)->state == CONNECT_FAILED;
}

int64_t connect_count_failed(const struct model *m)
{
    return ARRAY_SUM(int, c, connect_of(m)->connectors, connect_of(m)->connector_count,
                     connector_has_failed(c));
}

int connect_describe_failed(const struct model *m, const struct model_reason *r,
                            struct model_cause *out)
{
    int count = 0;
    FOR_EACH_CONNECTOR(c, m) {
        if (!connector_has_failed(c)) {
            continue;
        }
        const struct connect_status *worst = connector_worst_status(c);
        int failed = connector_count_tasks(c, CONNECT_FAILED);
        struct model_cause *cause = &out[count++];
        *cause =
            (struct model_cause){r->id, r->severity, .since_ms = r->count == 1 ? r->since_ms : 0};
        if (count == MODEL_MAX_CONNECTOR_CAUSES && r->count > count) {
            text_add(cause->what, "%s more connectors failed", TEXT_COUNT(r->count - count + 1));
            text_add(cause->remedy, "%s", r->advice);
            break;
        }
        cause->connector = c->id;
        text_add(cause->what, "%sconnector %s failed",
                 worst == &c->status ? ""
                 : failed == 1       ? TEXT_FORMAT("task %d of ", (int)worst->task)
                                     : TEXT_FORMAT("%d tasks of ", failed),
                 c->id);
        text_add(cause->symptoms, "%s", worst->cause != NULL ? worst->cause : "");
        advice_add(cause->remedy, "see: barnabas connector describe %s", ADVICE_NAME(c->id));
    }
    return count;
}
