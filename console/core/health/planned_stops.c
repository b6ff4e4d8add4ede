#include "console/core/health/planned_stops.h"

#include <fnmatch.h>

#include "console/core/snapshot/timeline.h"

enum preparation { PREPARATION_NONE, PREPARATION_MAINTENANCE, PREPARATION_DRAIN };

struct broker_state {
    int32_t id;
    enum preparation preparation;
};

/* These lines have no kind of their own in a node's history, so their text identifies them. */
static const struct line {
    const char *pattern;
    enum preparation preparation;
} lines[] = {
    {"began the maintenance of broker *", PREPARATION_MAINTENANCE},
    {"began the evacuation of broker [0-9]* for maintenance, by *", PREPARATION_MAINTENANCE},
    {"self-healing finished the drain of broker *", PREPARATION_DRAIN},
    {"ended the maintenance of broker *", PREPARATION_NONE},
    {"began the return of leaders to broker *", PREPARATION_NONE},
    {"unregistered broker *", PREPARATION_NONE},
};

static const struct line *find_line(const struct model_event *e)
{
    if (e->kind != HISTORY_CHANGE && e->kind != HISTORY_HEALING) {
        return nullptr;
    }
    FOR_EACH(line, lines, ARRAY_LENGTH(lines)) {
        if (fnmatch(line->pattern, e->what, 0) == 0) {
            return line;
        }
    }
    return nullptr;
}

void planned_stops_set_severities(struct timeline *t)
{
    LOCAL_ARENA(arena);
    struct broker_state *brokers = nullptr;
    int count = 0;
    FOR_EACH_MUTABLE(e, t->events, t->event_count) {
        const struct line *line = find_line(e);
        int32_t id =
            line == nullptr
                ? e->node
                : (int32_t)strtol(strstr(e->what, " broker ") + strlen(" broker "), nullptr, 10);
        int at = FIND_INDEX(i, count, brokers[i].id == id);
        enum preparation preparation = at < 0 ? PREPARATION_NONE : brokers[at].preparation;
        if (line != nullptr) {
            *(at < 0 ? ARENA_PUSH(&arena, brokers, count) : &brokers[at]) =
                (struct broker_state){id, line->preparation};
        } else if (e->kind == HISTORY_ISR_EXPANDED && preparation == PREPARATION_DRAIN) {
            brokers[at].preparation = PREPARATION_NONE; /* It has replicas again. */
        } else if (e->kind == HISTORY_BROKER_FENCED || e->kind == HISTORY_ISR_SHRANK) {
            /* The end of a maintenance may be read after the failure that follows it, so an
             * earlier verdict must not stay. */
            bool is_planned =
                preparation == PREPARATION_MAINTENANCE ||
                (preparation == PREPARATION_DRAIN && e->kind == HISTORY_BROKER_FENCED);
            e->severity = is_planned ? MODEL_HEALTH_OK : MODEL_HEALTH_WARNING;
        }
    }
}
