/* Chooses the brokers, topics, groups and events that the overview shows. */
#include "console/model/snapshot/freshness.h"
#include "console/model/snapshot/timeline.h"
#include "console/model/snapshot/totals.h"
#include "console/ui/views/overview_internal.h"

/* Inserts an item after those with the same or a higher score. */
static void rank(struct overview_ranking *r, const void *item, int64_t score)
{
    r->total++;
    if (r->count == OVERVIEW_MAX_RANKED && score <= r->top[r->count - 1].score) {
        return;
    }
    r->count += r->count < OVERVIEW_MAX_RANKED;
    int at = r->count - 1;
    for (; at > 0 && r->top[at - 1].score < score; at--) {
        r->top[at] = r->top[at - 1];
    }
    r->top[at] = (struct overview_ranked){item, score};
}

void overview_rank_objects(const struct view *v, struct overview *o)
{
    const struct model *m = v->model;
    FOR_EACH(b, m->brokers, m->broker_count) {
        /* If the panel may not fit every broker, those with problems come first. */
        int severity = !model_broker_responds(m, b->id) ? 2 : b->out_of_sync > 0;
        rank(&o->brokers, b, m->broker_count > OVERVIEW_MIN_BROKERS ? severity : 0);
    }
    FOR_EACH(topic, m->topics, m->topic_count) {
        int64_t rate_milli = model_topic_throughput(topic).rate_milli.number;
        if (!topic->internal && rate_milli > 0) {
            rank(&o->topics, topic, rate_milli);
        }
    }
    FOR_EACH(g, m->groups, m->group_count) {
        int64_t urgency = group_diagnosis_urgency(g);
        o->idle_groups += group_is_idle(g);
        if (!group_is_idle(g)) {
            rank(&o->groups, g, urgency != 0 ? urgency : totals_group_lag(g).number);
        }
    }
}

bool overview_is_incident(const struct model_event *e)
{
    return e->severity > MODEL_HEALTH_OK && !starts_with(e->object, "group ") &&
           !starts_with(e->object, "connector ");
}

void overview_rank_events(const struct view *v, int64_t span_ms, struct overview_ranking *out)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    struct timeline_cursor cursor = {0};
    *out = (struct overview_ranking){0};
    for (const struct model_event *e; (e = timeline_next(v->model, &cursor)) != NULL &&
                                      model_age_ms(v->model, e->at_ms) <= DAY_MS;) {
        int score = 2 * (model_age_ms(v->model, e->at_ms) <= span_ms) + overview_is_incident(e);
        if (score > 0) {
            rank(out, e, score);
        }
    }
}
