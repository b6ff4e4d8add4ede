#include "console/core/snapshot/timeline.h"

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

char *timeline_format_selection(const char *user, const char *topic, const char *group,
                                char out[TEXT_MAX])
{
    out[0] = '\0';
    if (user != NULL) {
        bool is_name = !str_equal(user, "*") && !starts_with(user, "User:");
        text_format(out, "%s%.*s\n", is_name ? "User:" : "", TIMELINE_USER_MAX_BYTES, user);
    }
    text_add(out, "%s%.255s", group != NULL ? "group " : "", text_or(group, text_or(topic, "")));
    return out;
}

bool timeline_is_access(const struct model_event *e)
{
    return e->id != 0 && history_kind_info(e->kind)->event_class == HISTORY_CLASS_ACCESS;
}
