/* Finds the mark of a run whose console has died, so that another operator can continue or end the
 * run. A mark holds no command: each operator supplies their own. */
#pragma once

#include "console/features/restart/outage_hold.h"

/* Waits until the node's mark counts as abandoned, which a console that has just died does not at
 * once, and reports that wait on stderr. Sets *out to a snapshot that shows the mark; the caller
 * releases it with model_unref().
 *
 * Sets `text`, and returns ERR_NOT_FOUND if the node has no mark, ERR_BUSY if its console renews
 * it, or ERR_UNREACHABLE if the marks cannot be read within `timeout_ms`. */
enum err abandoned_outage_await(const struct target *target, int64_t timeout_ms, int32_t node,
                                const struct model **out, struct err_text *text);
/* Replaces the node's abandoned mark with that of `hold`. Returns false, and appends the reason, if
 * that has not succeeded within a minute, as when another operator was faster. */
bool abandoned_outage_take_over(const struct target *target, int64_t request_ms,
                                struct outage_hold *hold, char why[TEXT_MAX]);
/* Removes an abandoned mark, or one of a run that this user has given up, in the name of its run.
 * Returns false, and appends the reason, if it may remain. */
bool abandoned_outage_remove(const struct target *target, int64_t request_ms, const struct model *m,
                             const struct planned_outage *mark, char why[TEXT_MAX]);
