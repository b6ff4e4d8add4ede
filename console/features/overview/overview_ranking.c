/* Chooses the brokers and events that the overview shows. */
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/timeline.h"
#include "console/features/overview/overview_internal.h"

void overview_rank(struct overview_ranking *r, const void *item, int64_t score)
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
    r->top[at] = (struct overview_ranked){item, score, 0};
}

/* Two events are similar if one user has done the same to several objects, or if the same has
 * happened to one object again. All that a group does in a rebalance counts as the same. */
static bool is_similar(const struct model_event *a, const struct model_event *b)
{
    if (a->severity != b->severity) {
        return false;
    }
    if (a->activity != 0 && a->activity == b->activity) {
        return true;
    }
    bool is_same_kind =
        a->kind == b->kind && (a->id == 0) == (b->id == 0) && a->activity == b->activity;
    return (is_same_kind || starts_with(a->object, "group ")) && str_equal(a->object, b->object);
}

static void fold_event(struct overview_ranking *r, const struct model_event *e, int score)
{
    FOR_EACH_MUTABLE(newer, r->top, r->count) {
        if (is_similar(newer->item, e)) {
            newer->similar_count++;
            return;
        }
    }
    overview_rank(r, e, score);
}

static void rank_events(const struct view *v, struct overview *o)
{
    enum { DAY_MS = 24 * 3600 * 1000 };
    /* The change that has caused a problem usually precedes the time that a young chart covers. */
    enum { MIN_RECENT_MS = 15 * 60 * 1000 };
    int64_t recent_ms = MAX(overview_chart_span_ms(v), MIN_RECENT_MS);
    struct timeline_cursor cursor = {0};
    for (const struct model_event *e; (e = timeline_next(v->model, &cursor)) != NULL &&
                                      model_age_ms(v->model, e->at_ms) <= DAY_MS &&
                                      e->at_ms >= v->scope.events.from_ms;) {
        int score = 2 * (model_age_ms(v->model, e->at_ms) <= recent_ms) + overview_is_incident(e);
        if (score > 0 && !timeline_is_access(e)) {
            overview_rank(&o->marks, e, score);
            fold_event(&o->events, e, score);
        }
    }
}

void overview_rank_objects(struct view *v, struct overview *o)
{
    const struct model *m = v->model;
    FOR_EACH(b, m->brokers, m->broker_count) {
        /* If the panel may not fit every broker, those with problems come first. */
        int severity = !model_broker_responds(m, b->id) ? 2 : b->out_of_sync > 0;
        overview_rank(&o->brokers, b, m->broker_count > OVERVIEW_MIN_BROKERS ? severity : 0);
    }
    const struct pair_totals *followers = leader_map_sum_followers(m, &v->arena);
    FOR_EACH_MUTABLE(ranked, o->brokers.top, o->brokers.count) {
        const struct model_broker *b = ranked->item;
        struct overview_broker listed = {*b, followers[b - m->brokers]};
        ranked->item = arena_dup(&v->arena, &listed, sizeof listed);
    }
    rank_events(v, o);
}
