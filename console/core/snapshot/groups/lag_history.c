#include "console/core/snapshot/groups/lag_history.h"

#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/totals.h"

void lag_history_append(struct model *draft)
{
    for (int i = 0, kept = 0; i < draft->group_count; i++) {
        struct model_group *g = &draft->groups[i];
        int64_t lag = value_unmarked(totals_group_lag(g));
        if (draft->group_count > LAG_HISTORY_MAX_GROUPS &&
            (lag <= 0 || ++kept > LAG_HISTORY_MAX_GROUPS)) {
            g->lag_history = NULL;
            continue;
        }
        if (g->lag_history == NULL) {
            g->lag_history = arena_alloc(&draft->arena, sizeof *g->lag_history);
        }
        struct lag_history *h = g->lag_history;
        if (h->count == MODEL_SPARK_POINTS) {
            ARRAY_REMOVE(h->lags, h->count, 0, 1);
        }
        bool is_known = model_known(lag) && !model_sample_is_stale(draft, g->offsets_read_ms);
        h->lags[h->count++] = is_known ? g->backlog : MODEL_UNKNOWN;
    }
}

void lag_history_fill(struct model *draft, struct model_group *g, const int64_t *lags, int count)
{
    ASSERT(count > 0 && count <= draft->spark_count);
    if (draft->group_count <= LAG_HISTORY_MAX_GROUPS) {
        g->lag_history = arena_alloc(&draft->arena, sizeof *g->lag_history);
        g->lag_history->count = draft->spark_count;
        for (int i = 0; i < draft->spark_count; i++) {
            g->lag_history->lags[i] = lags[MIN(i, count - 1)];
        }
    }
}
