#include "console/core/health/timeline_merge.h"

#include "console/core/health/incidents.h"
#include "console/core/health/planned_stops.h"
#include "console/core/snapshot/fields.h"

enum {
    ACTIVITY_BUCKETS = 1021,
    ACTIVITY_SHARES = 10, /* An activity is frequent if it has more than one of these in a class. */
    MAX_POLL_MS = 30000   /* A corrected time that is further in the future is wrong. */
};

/* A node uses a sequence number again after a crash, so the time is part of the identity. */
DEFINE_ORDER(by_origin, struct model_event, COMPARE(a->reporter, b->reporter),
             COMPARE(a->key, b->key),
             a->reporter == MODEL_NO_BROKER ? 0 : COMPARE(a->node_ms, b->node_ms))
DEFINE_ORDER(by_identity, struct model_event, by_origin(a, b), COMPARE(a->kind, b->kind),
             COMPARE(a->node, b->node))
DEFINE_ORDER(by_copy, struct model_event, by_identity(a, b), COMPARE(a->id, b->id))
DEFINE_ORDER(by_time, struct model_event, COMPARE(a->at_ms, b->at_ms), by_copy(a, b))

static void absorb_copy(struct model_event *kept, const struct model_event *copy)
{
    kept->selected_by = text_or(copy->selected_by, kept->selected_by);
    /* A node that was down learns of an event late, and perhaps from another controller. */
    if (copy->clock_epoch < kept->clock_epoch ||
        (copy->kind == HISTORY_QUORUM_LEADER && copy->at_ms < kept->at_ms)) {
        kept->at_ms = copy->at_ms;
        kept->node_ms = copy->node_ms;
        kept->clock_node = copy->clock_node;
        kept->clock_epoch = copy->clock_epoch;
    }
}

/* Corrects the times, and returns the number of distinct events. */
static int remove_copies(struct model_event *events, int count, const struct model *m)
{
    int kept = 0;
    ARRAY_SORT(events, count, by_copy);
    FOR_EACH_MUTABLE(e, events, count) {
        const struct history_source *s = timeline_find_source(m, e->clock_node);
        if (s != NULL && s->complete_from_ms != 0) {
            int64_t at_ms = MAX(e->node_ms - s->clock_offset_ms, 1);
            e->at_ms = at_ms <= m->taken_ms + MAX_POLL_MS ? at_ms : e->at_ms;
            e->clock_node = MODEL_NO_BROKER;
        }
        if (kept > 0 && by_identity(&events[kept - 1], e) == 0) {
            absorb_copy(&events[kept - 1], e);
        } else {
            events[kept++] = *e;
        }
    }
    return kept;
}

/* Drops the oldest events of each class above `class_limit`, but none of the newest `spared` of an
 * activity. Returns the number that remain. */
static int drop_excess(struct model_event *events, int count, int class_limit, int spared,
                       int64_t *dropped_until_ms)
{
    int in_class[HISTORY_CLASSES] = {0};
    int in_activity[ACTIVITY_BUCKETS] = {0};
    int kept = 0;
    FOR_EACH(e, events, count) {
        in_class[history_kind_info(e->kind)->event_class]++;
        in_activity[(uint32_t)e->activity % ACTIVITY_BUCKETS]++;
    }
    FOR_EACH(e, events, count) {
        int *class_count = &in_class[history_kind_info(e->kind)->event_class];
        if (in_activity[(uint32_t)e->activity % ACTIVITY_BUCKETS]-- > spared &&
            *class_count > class_limit) {
            --*class_count;
            *dropped_until_ms = MAX(*dropped_until_ms, e->at_ms);
        } else {
            events[kept++] = *e;
        }
    }
    return kept;
}

struct timeline *timeline_merge(const struct timeline *old, const struct model_event *added,
                                int added_count, const struct model *m, int class_limit)
{
    LOCAL_ARENA(scratch);
    int old_count = old == NULL ? 0 : old->event_count;
    int count = old_count + added_count;
    struct model_event *all = arena_array(&scratch, (size_t)count, sizeof *all);
    for (int i = 0; i < count; i++) {
        all[i] = i < old_count ? old->events[i] : added[i - old_count];
    }
    count = remove_copies(all, count, m);
    ARRAY_SORT(all, count, by_time);

    struct timeline *t = MEM_NEW(struct timeline, .refs = 1,
                                 .dropped_until_ms = old == NULL ? 0 : old->dropped_until_ms);
    count =
        drop_excess(all, count, class_limit, class_limit / ACTIVITY_SHARES, &t->dropped_until_ms);
    count = drop_excess(all, count, class_limit, 0, &t->dropped_until_ms);
    t->events = arena_dup(&t->arena, all, (size_t)count * sizeof *all);
    t->event_count = count;
    FOR_EACH_MUTABLE(e, t->events, count) {
        fields_copy(&t->arena, &event_fields, e);
    }
    planned_stops_set_severities(t);
    incidents_group(t);
    return t;
}
