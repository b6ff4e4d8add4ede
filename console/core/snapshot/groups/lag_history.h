/* The recent backlogs of a group (totals_group_backlog), for its graph. Recordings omit them. */
#pragma once

#include "console/core/snapshot/model.h"

/* In a cluster with more groups, only so many of those with lag have a lag history. */
enum { LAG_HISTORY_MAX_GROUPS = 1000 };

struct lag_history {
    /* At the last `count` times of the snapshot's spark_ms, oldest first. A stale lag is unknown.
     */
    int64_t lags[MODEL_SPARK_POINTS];
    int count;
};

/* Appends each group's lag. Call it whenever draft->spark_ms gets another time. */
void lag_history_append(struct model *draft);
/* Sets a group's lags for the snapshot's first `count` times. Later ones get the last lag. */
void lag_history_fill(struct model *draft, struct model_group *g, const int64_t *lags, int count);
