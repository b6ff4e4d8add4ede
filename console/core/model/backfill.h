/* Turns the brokers' recent samples into the polls that a console would have made before its first
 * one. They pass through the same rules as real polls, so the first snapshot has the rates, trends
 * and statuses of a console that had been watching.
 *
 * An object's past begins where its broker's memory does, such as at a change of leader. The rules
 * take that for the start of their observation, so a short memory gives an unknown status. */
#pragma once

#include "console/core/model/recent_samples.h"

enum { BACKFILL_MAX_STEPS = 120 };

/* The times of the earlier polls, oldest first. */
struct backfill {
    const struct recent_samples *samples;
    int step_count;
    int64_t at_ms[BACKFILL_MAX_STEPS];
    /* The steps that add to the sparklines, and the clock after each step. */
    bool is_tick[BACKFILL_MAX_STEPS];
    struct sparkline_clock clocks[BACKFILL_MAX_STEPS];
    int64_t resumed_ms; /* The end of the last long pause of a broker, or 0. */
};

/* One value for each step, or MODEL_UNKNOWN. */
struct step_values {
    int64_t at[BACKFILL_MAX_STEPS];
};

/* Chooses fewer steps in a large cluster. `samples` must be sorted, and must outlive `b`. */
void backfill_init(struct backfill *b, const struct model *m, const struct recent_samples *samples);
void backfill_clear_values(const struct backfill *b, struct step_values *values);
/* Adds the known values of `part` to `sum`. */
void backfill_add_values(const struct backfill *b, struct step_values *sum,
                         const struct step_values *part);
void backfill_sparkline(const struct backfill *b, struct sparkline *s,
                        const struct step_values *values);

/* A partition as an earlier poll would have seen it, but without its followers. */
struct past_partition {
    struct model_partition partition;
    struct model_replica leader;
};

/* Returns false if the leader does not remember the time between this step and the next. */
bool backfill_partition(const struct backfill *b, const struct model_partition *p,
                        const struct past_object *past, int step, struct past_partition *out);

/* Fills in the commit histories and the recent lags of `g`, and stores its earlier sums of lags.
 * Returns the group as of the last step, in `arena`, or NULL if no step has evaluated it. */
const struct model_group *backfill_group(const struct backfill *b, struct model *draft,
                                         struct model_group *g, struct arena *arena,
                                         struct step_values *lags);

/* Feeds the earlier syncs and follower lags to the brokers' slowness. */
void backfill_brokers(const struct backfill *b, struct model *draft);
