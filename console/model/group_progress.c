/* Consumers commit periodically, so even a healthy group's lag rises between commits and its
 * committed offset advances in steps. Lag and rate are therefore compared only at commits. */
#include "console/model/group_progress.h"

#include "common/base/assert.h"

enum {
    WINDOW_MS = 30000,
    WINDOW_POINTS = 3,
    /* The observation needed to report a problem: twice the default auto.commit.interval.ms. */
    MIN_OBSERVED_MS = 10000
};

struct window {
    bool long_enough;
    bool committed; /* The committed offset changed. */
    bool rewound;
    bool caught_up; /* At some point the group had consumed everything that a poll had seen. */
    bool lag_grew;  /* The lag left after a commit grew by more than the sampling error. */
    /* The first and last samples at which the committed offset was the consumer's position. */
    struct time_series_point current[2];
    int current_count;
};

static struct window summarize(const struct time_series *commits, const struct time_series *lags)
{
    const struct time_series_point *commit = commits->points;
    const struct time_series_point *lag = lags->points;
    int first = time_series_window(lags, WINDOW_MS, WINDOW_POINTS);
    struct window w = {.long_enough =
                           lag[lags->count - 1].at_ms - lag[first].at_ms >= MIN_OBSERVED_MS};
    int64_t initial = lag[first].value;
    int64_t highest = 0;
    for (int i = first; i < lags->count; i++) {
        int64_t consumed = i == first ? 0 : commit[i].value - commit[i - 1].value;
        if (consumed > 0) {
            /* The commit happened between two polls, and left a lag from `least` to lag[i]. */
            int64_t least = lag[i - 1].value - consumed;
            initial = !w.committed && lag[i].value < initial ? lag[i].value : initial;
            highest = least > highest ? least : highest;
            w.lag_grew = least > initial && lag[i].value >= highest;
            w.caught_up = w.caught_up || least <= 0;
        }
        w.committed = w.committed || consumed != 0;
        w.rewound = w.rewound || consumed < 0;
        w.caught_up = w.caught_up || lag[i].value == 0;
        if (consumed != 0 || lag[i].value == 0) {
            w.current_count = w.current_count == 0 || consumed < 0 ? 1 : 2;
            w.current[w.current_count - 1] = commit[i];
        }
    }
    return w;
}

static enum model_progress evaluate(const struct model_group *g, const struct model_offset *o,
                                    const struct window *w)
{
    /* A high watermark that was read after the committed offset cannot normally be below it. */
    if (model_known(o->end_offset) && o->committed > o->end_offset) {
        return o->ends_read_ms >= g->offsets_read_ms ? MODEL_BEYOND_END : MODEL_PROGRESS_UNKNOWN;
    }
    if (model_below_log_start(o) && !model_group_is_share(g)) {
        return MODEL_BELOW_START;
    }
    if (o->lag == 0) {
        return MODEL_KEEPS_UP;
    }
    if (w->rewound) {
        return MODEL_REWOUND;
    }
    if (o->member < 0 && !w->committed && g->members_state == MODEL_READ &&
        !model_group_is_rebalancing(g)) {
        return MODEL_STOPPED;
    }
    if (w->caught_up) {
        return MODEL_KEEPS_UP;
    }
    if (!w->long_enough) {
        return MODEL_PROGRESS_UNKNOWN;
    }
    if (w->committed) {
        return w->lag_grew ? MODEL_FALLS_BEHIND : MODEL_KEEPS_UP;
    }
    if (model_at_open_transaction(o)) {
        return MODEL_BLOCKED;
    }
    /* Without access to the log, one unread record cannot be told from a transaction marker. */
    bool unreadable = model_backlog_of(o)->record_ms == MODEL_DENIED;
    return o->lag == 1 && unreadable ? MODEL_PROGRESS_UNKNOWN : MODEL_STALLED;
}

void group_progress_update(const struct model_group *g, struct model_offset *o,
                           const struct time_series *commits, const struct time_series *lags)
{
    ASSERT(commits->count == lags->count && lags->count > 0);
    struct window w = summarize(commits, lags);
    const struct time_series steps = {.points = w.current, .count = w.current_count};
    /* A rate of 0 would be wrong for a consumer whose first commit is still to come. */
    bool measurable = w.current_count == 2 && (w.committed || o->lag == 0);
    o->progress = evaluate(g, o, &w);
    o->rate_milli = measurable      ? time_series_rate_milli(&steps, WINDOW_MS)
                    : w.long_enough ? time_series_rate_milli(commits, WINDOW_MS)
                                    : MODEL_UNKNOWN;
}
