/* How long a shell command observes the cluster before it prints. Each function that returns a time
 * is a once_duration, or a part of one.
 *
 * With the brokers' recent samples, the first poll already knows what a console that had been
 * watching would. A command then waits for a group only if it was asked to, or if its broker has
 * just lost that memory. */
#pragma once

#include "console/core/app/options.h"

/* Returns the time needed to reach the live screen's conclusions about the quorum and about
 * `group` (NULL for all groups), or 0 if `m` already has them. With `needs_verdicts` or --sample,
 * that includes groups about which the live screen is undecided too. */
int64_t once_sampling_ms(const struct options *o, const struct model *m, const char *group,
                         bool needs_verdicts);
/* Returns true if the group's status rests on the brokers' recent samples. */
bool sampling_is_backfilled(const struct model *m, const struct model_group *g);
/* Returns the time needed to tell whether the quorum is lost and which links work, or 0 if `m`
 * already shows it. */
int64_t once_quorum_wait_ms(const struct options *o, const struct model *m);
/* Returns the time needed to tell whether a broker is slow, or 0 if `m` already shows it. With
 * `measures_all`, even a broker that has answered the first poll in time is observed further. */
int64_t once_broker_sampling_ms(const struct options *o, const struct model *m, bool measures_all);
/* Returns the time that the command's view needs. */
int64_t sampling_listing_ms(const struct options *o, const struct model *m);
/* Prints a hint if the sample was too short to give each group a status. */
void sampling_explain_undecided_groups(const struct options *o, const struct model *m);
