/* The ways in which an action ends. action.c chooses one. Each function enters ACTION_OUTCOME, and
 * sets the result, the headline and the advice. */
#pragma once

#include "console/core/engine/action.h"

void outcome_done(struct action *a);
/* The action has sent nothing. */
void outcome_not_sent(struct action *a, const char *why, const char *advice);
/* The action's first request could not be sent. */
void outcome_unreachable(struct action *a, const struct action_response *response);
/* The cluster has refused the action's only request, or some of its rows. */
void outcome_refused(struct action *a, const struct action_response *response, const char *why);
/* The action ends early. The headline says how many of its changes were applied. */
void outcome_stopped(struct action *a, const char *why);
/* The kind has given up a step; see admin_request_give_up(). */
void outcome_given_up(struct action *a, const struct action_response *response);
/* The cluster may have applied the last request. `done` is the number of its rows that are known to
 * have succeeded. */
void outcome_unknown(struct action *a, const char *why, int done);

/* Writes the response's error code and message, fit to show, and returns `out`. */
char *outcome_format_error(const struct action *a, const struct action_response *response,
                           char out[TEXT_MAX]);
