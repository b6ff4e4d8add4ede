#include "console/features/connect/connector_effects.h"

#include "console/core/snapshot/totals.h"
#include "console/features/connect/facts.h"

static bool list_topic_uses(const struct model *m, struct arena *arena, struct topic_uses *out)
{
    *out = (struct topic_uses){"connector", "connectors",
                               .is_complete = m->parts[MODEL_CONNECT].error == NULL};
    FOR_EACH_CONNECTOR(c, m) {
        FOR_EACH(t, c->topics, c->topic_count) {
            *PUSH_ITEM(arena, *out) = (struct topic_use){c->id, t->name};
        }
    }
    return connect_of(m)->cluster_count > 0;
}

const struct feature_consequences connector_effects = {.list_topic_uses = list_topic_uses};

void connector_effects_describe(struct action_plan *plan, const struct model *m, const char *id)
{
    const struct model_connector *c = connector_find(m, id);
    struct name_list topics = {0};
    PLAN_EFFECT(plan, EFFECT_NEEDS_SURVEY);
    for (int i = 0; c != NULL && i < c->topic_count; i++) {
        name_list_add(&topics, c->topics[i].name);
    }
    char *line = consequences_add_line(plan, "uses");
    consequences_show_names(plan, line, "topics", &topics, c != NULL && c->has_topics);
    const struct model_group *g =
        c == NULL || c->group == NULL ? NULL : model_find_group(m, c->group);
    if (g != NULL && model_known(model_group_lag(g))) {
        text_add(line, "; it has not read %s records", TEXT_COUNT(model_group_lag(g)));
        consequences_add_figure(plan, "unread_records", model_group_lag(g));
    }
}
