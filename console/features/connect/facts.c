#include "console/features/connect/facts.h"

#include "console/base/advice.h"
#include "console/core/model/change_events.h"

struct connect_cluster_facts *connect_facts_of(const struct model *m)
{
    return facts_of(&connect_cluster_fact_fields, m);
}

static struct connect_topic_facts *topic_facts_of(const struct model_topic *t)
{
    return facts_of(&connect_topic_fact_fields, t);
}

bool connect_is_polled(const struct model *m)
{
    return connect_facts_of(m)->polled != NULL;
}

bool connect_uses_topic(const struct model_topic *t)
{
    return topic_facts_of(t)->has_connectors;
}

const struct model_connect *connect_of(const struct model *m)
{
    static const struct model_connect none;
    return connect_is_polled(m) ? connect_facts_of(m)->polled : &none;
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

static void sort_connectors(struct model *draft)
{
    ARRAY_SORT(connect_of(draft)->connectors, connect_of(draft)->connector_count,
               connector_compare);
}

static void advise_sink(const struct model_group *g, char *remedy)
{
    if (g->member_count == 0) {
        text_add(remedy, "if its tasks show RUNNING, their worker may be down; ");
    }
    advice_add(remedy, "see: barnabas connector describe %s", ADVICE_NAME(g->manager_name));
}

void connect_derive(struct model *draft)
{
    static const struct group_manager workers = {"connector", advise_sink};
    if (!connect_is_polled(draft)) {
        return;
    }
    FOR_EACH_MUTABLE(g, draft->groups, draft->group_count) {
        g->manager = g->manager == &workers ? NULL : g->manager;
    }
    FOR_EACH(t, draft->topics, draft->topic_count) {
        topic_facts_of(t)->has_connectors = false;
    }
    /* A sink's group is looked up in the console's own cluster, wherever the workers connect. */
    FOR_EACH_CONNECTOR(c, draft) {
        struct model_group *g = c->group == NULL ? NULL : model_find_group(draft, c->group);
        if (g != NULL) {
            g->manager = &workers;
            g->manager_name = c->id;
        }
        FOR_EACH(used, c->topics, c->topic_count) {
            const struct model_topic *t = model_find_topic(draft, used->name);
            if (t != NULL) {
                topic_facts_of(t)->has_connectors = true;
            }
        }
    }
}

/* Returns "absent" for NULL. An event is not redacted, so it has no part of a trace. */
static const char *connector_state(const struct model_connector *c, char out[TEXT_MAX])
{
    int failed = c == NULL ? 0 : connector_count_tasks(c, CONNECT_FAILED);
    return c == NULL    ? "absent"
           : failed > 0 ? text_format(out, "%d task%s FAILED", failed, text_plural(failed))
                        : connect_state_names[connector_worst_status(c)->state];
}

static void compare_connect(struct comparison *c, const struct model *earlier,
                            const struct model *later)
{
    const struct model_connect *before = connect_of(earlier);
    int counts[2] = {0}; /* Other changes must not displace the failures, which are second. */
    for (int i = 0; i < MIN(before->cluster_count, connect_of(later)->cluster_count); i++) {
        const struct connect_cluster *now = &connect_of(later)->clusters[i];
        if ((now->error != NULL) != (before->clusters[i].error != NULL)) {
            events_add(c, now->error != NULL ? MODEL_HEALTH_WARNING : MODEL_HEALTH_OK,
                       TEXT_FORMAT("connect %s", now->name),
                       now->error != NULL ? "unavailable" : "available");
        }
    }
    FOR_EACH_CONNECTOR(now, later) {
        const char *from = connector_state(connector_find(earlier, now->id), TEXT_BUFFER);
        const char *to = connector_state(now, TEXT_BUFFER);
        bool has_failed = connector_worst_status(now)->state == CONNECT_FAILED;
        if (strcmp(from, to) != 0 &&
            ARRAY_ANY(old, before->clusters, before->cluster_count,
                      old->read_ms != 0 && str_equal(old->name, now->cluster)) &&
            counts[has_failed]++ < EVENTS_MAX_LISTED) {
            events_add(c, has_failed ? MODEL_HEALTH_WARNING : MODEL_HEALTH_OK,
                       TEXT_FORMAT("connector %s", now->id), "%s -> %s", from, to);
        }
    }
    FOR_EACH_CONNECTOR(old, earlier) {
        if (connector_find(later, old->id) == NULL && counts[0]++ < EVENTS_MAX_LISTED) {
            events_add(c, MODEL_HEALTH_OK, TEXT_FORMAT("connector %s", old->id), "deleted");
        }
    }
    for (int i = 0; i < 2; i++) {
        if (counts[i] > EVENTS_MAX_LISTED) {
            events_add(c, i == 1 ? MODEL_HEALTH_WARNING : MODEL_HEALTH_OK, "other connectors",
                       "%d more %s", counts[i] - EVENTS_MAX_LISTED, i == 1 ? "failed" : "changed");
        }
    }
}

const struct feature_facts connect_facts = {
    .cluster = &connect_cluster_fact_fields,
    .topic = &connect_topic_fact_fields,
    .parts =
        (const struct part_info[]){
            {MODEL_CONNECT, .required_acls = "GET requests to the REST API of Kafka Connect"}, {}},
    .sort = sort_connectors,
    .derive = connect_derive,
    .compare = compare_connect,
};
