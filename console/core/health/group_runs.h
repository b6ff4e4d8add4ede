/* The runs of a group whose consumers come and go, such as a periodic job or a crash loop. A run
 * lasts from a member's join to its departure. Members whose times overlap belong to one run. */
#pragma once

#include "console/core/snapshot/model.h"

/* The members in a crash loop depart sooner than this after they join, unless they are killed. */
enum { GROUP_SHORT_MEMBERSHIP_MS = 45000 };

/* Times are on the console's clock. Each field is 0 if there are too few runs. */
struct group_runs {
    int count;
    int64_t ended_ms;         /* The last departure. */
    int64_t pause_ms;         /* Between the last two runs. */
    int64_t earlier_pause_ms; /* Between the two runs before that pause. */
};

/* Returns the finished runs that began at or after `since_ms`, as far as the group's triggers
 * reach. */
struct group_runs group_runs_since(const struct model_group *g, int64_t since_ms);
/* Returns how many members, one after another, have had the chance to read a record that has waited
 * since `since_ms`, and have departed. */
int group_runs_count_attempts(const struct model_group *g, int64_t since_ms);
/* Returns when a member last left after a long membership, as in a deployment, or 0. */
int64_t group_runs_last_long_ms(const struct model_group *g);
/* Returns the time by which a crash loop would have made another attempt, after its last departure
 * or after `active_ms` if that is later. */
int64_t group_runs_overdue_ms(const struct model_group *g, int64_t active_ms);
/* Returns true if the last departure ended a short membership, and is recent. */
bool group_runs_may_be_crash_loop(const struct model_group *g);
/* Returns the pause between the runs of a periodic job, or 0 unless its last two pauses agree. */
int64_t group_runs_usual_pause_ms(const struct model_group *g);
