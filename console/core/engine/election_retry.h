/* Keeps one refused election from stopping a plan that moves many leaders.
 *
 * A leader gives a handover up if its successor is behind for a few seconds. Such a row goes to the
 * end of the plan, and the other rows continue. Before its turn comes again, it is compared with a
 * newer snapshot. After ELECTION_MAX_ATTEMPTS refusals, the outcome lists it with the reason.
 *
 * An election that has timed out may have happened, and is treated alike. Repeating it overwrites
 * nothing, because it elects the first replica, and only while that is still the planned one. */
#pragma once

#include "console/core/engine/action.h"

enum { ELECTION_MAX_ATTEMPTS = 3, ELECTION_RETRY_PAUSE_MS = 2000 };

/* Returns true if the response's only errors are such refusals. Their rows have then left the
 * batch, whose other rows have succeeded. */
bool election_retry_postpone(struct action *a, const struct action_response *response);
/* Call between two batches. Ends the postponed rows that need or deserve no further attempt, and
 * moves them before the current batch. Returns false if the next batch must wait. */
bool election_retry_replan(struct action *a, const struct model *m);
