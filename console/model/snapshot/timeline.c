#include "console/model/snapshot/timeline.h"

#include "console/model/health/incidents.h"
#include "console/base/time_format.h"

enum {
    MAX_NAMED_NODES = 5,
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
    t->events = arena_array(&t->arena, (size_t)count, sizeof *t->events);
    FOR_EACH(e, all, count) {
        struct model_event *copy = &t->events[t->event_count++];
        *copy = *e;
        copy->object = arena_strdup(&t->arena, e->object);
        copy->what = arena_strdup(&t->arena, e->what);
        copy->selected_by = arena_strdup_or_null(&t->arena, e->selected_by);
    }
    incidents_group(t);
    return t;
}

struct timeline *timeline_ref(struct timeline *t)
{
    if (t != NULL) {
        t->refs++;
    }
    return t;
}

void timeline_unref(struct timeline *t)
{
    ASSERT(t == NULL || t->refs > 0);
    if (t != NULL && --t->refs == 0) {
        arena_free(&t->arena);
        mem_free(t);
    }
}

const struct timeline *timeline_of(const struct model *m)
{
    static const struct timeline empty;
    return m->timeline != NULL ? m->timeline : &empty;
}

void timeline_select_recorded(const struct timeline *t, struct model *to)
{
    if (t != NULL && t->event_count > 0) {
        to->recorded_event_count = MIN(t->event_count, TIMELINE_RECORDED_EVENTS);
        to->recorded_events = t->events + t->event_count - to->recorded_event_count;
    }
}

const struct model_event *timeline_next(const struct model *m, struct timeline_cursor *cursor)
{
    const struct timeline *t = timeline_of(m);
    int index = t->incident_count - 1 - cursor->incidents;
    if (cursor->observed < m->event_count &&
        (index < 0 || m->events[cursor->observed].at_ms > t->incidents[index].at_ms)) {
        return &m->events[cursor->observed++];
    }
    cursor->incidents++;
    return index < 0 ? NULL : &t->incidents[index];
}

struct history_source *timeline_find_source(const struct model *m, int32_t node)
{
    return node == MODEL_NO_BROKER
               ? NULL
               : ARRAY_FIND(s, m->history_sources, m->history_source_count, s->node == node);
}

int timeline_count_sources(const struct model *m, enum history_state state)
{
    return ARRAY_SUM(int, s, m->history_sources, m->history_source_count, s->state == state);
}

static void list_node(char list[TEXT_MAX], int *count, const char *text)
{
    if (++*count <= MAX_NAMED_NODES) {
        text_add(list, "%s%s", *count > 1 ? ", " : "", text);
    } else if (*count == MAX_NAMED_NODES + 1) {
        text_add(list, " and others");
    }
}

char *timeline_describe_sources(const struct model *m, enum history_state state, char out[TEXT_MAX])
{
    static const char *const prefixes[] = {[HISTORY_UNREAD] = "the history is not read yet from",
                                           [HISTORY_READ] = "new events are only in memory on",
                                           [HISTORY_MISSING] = "the history is missing from",
                                           [HISTORY_NOT_OFFERED] = "there is no history from"};
    char nodes[TEXT_MAX] = "";
    char problems[TEXT_MAX] = "";
    int count = 0;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (s->state == state && (state != HISTORY_READ || s->problem[0] != '\0')) {
            list_node(nodes, &count, TEXT_NUMBER(s->node));
            if (strstr(problems, s->problem) == NULL) {
                text_add(problems, "%s%s", problems[0] == '\0' ? ": " : ", or ", s->problem);
            }
        }
    }
    out[0] = '\0';
    return count == 0 ? out
                      : text_format(out, "%s node%s %s%s", prefixes[state], text_plural(count),
                                    nodes, problems);
}

char *timeline_describe_start(const struct model *m, int64_t from_ms, char out[TEXT_MAX])
{
    enum { FIRST_START_MS = 600000 }; /* The nodes of a new cluster do not start at once. */
    const struct timeline *t = timeline_of(m);
    char nodes[TEXT_MAX] = "";
    int count = 0;
    int64_t latest_ms = 0;
    int64_t wanted_ms =
        from_ms == 0 && t->event_count > 0 ? t->events[0].at_ms + FIRST_START_MS : from_ms;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (s->complete_from_ms > wanted_ms) {
            list_node(nodes, &count, TEXT_NUMBER(s->node));
            latest_ms = MAX(latest_ms, s->complete_from_ms);
        }
    }
    if (t->dropped_until_ms > MAX(from_ms, latest_ms)) {
        return text_format(out, "there are too many events; some before %s are omitted",
                           time_format_local(t->dropped_until_ms, TEXT_BUFFER));
    }
    out[0] = '\0';
    return count == 0
               ? out
               : text_format(out, "the history of node%s %s is complete only since %s",
                             text_plural(count), nodes, time_format_local(latest_ms, TEXT_BUFFER));
}

char *timeline_describe_clocks(const struct model *m, char out[TEXT_MAX])
{
    char nodes[TEXT_MAX] = "";
    int count = 0;
    FOR_EACH(s, m->history_sources, m->history_source_count) {
        if (s->clock_offset_ms != 0) {
            list_node(nodes, &count,
                      TEXT_FORMAT("node %d is %s %s", (int)s->node,
                                  TEXT_AGE(llabs(s->clock_offset_ms) + 500),
                                  s->clock_offset_ms > 0 ? "ahead" : "behind"));
        }
    }
    out[0] = '\0';
    return count == 0 ? out : text_format(out, "times follow this machine's clock; %s", nodes);
}
