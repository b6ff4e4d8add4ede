/* Keeps the throttled-replica lists in step with the batches of a running reassignment. */
#pragma once

#include "common/base/prelude.h"

struct action;
struct model;

/* The functions below maintain the throttle of an action that copies data. */

/* Updates a->throttle.rate from snapshot `m`. */
void throttle_observe(struct action *a, const struct model *m);
/* Returns true if the next poll should read the brokers' configs. */
bool throttle_wants_rates(const struct action *a);
/* Returns true if the action must wait for rates that were read at or after `since_ms`. */
bool throttle_awaits_rates(const struct action *a, const struct model *m, int64_t since_ms);
/* Asks a running action to change the rate; 0 removes it. Returns false if no copy is running. */
bool throttle_request_rate(struct action *a, int64_t rate);
/* Call after each step of a running action. If the throttle must change first, this suspends the
 * action's state and makes a->throttle.update its next request. `m` is NULL if no snapshot shows
 * which partitions are moving now. */
void throttle_reconcile(struct action *a, const struct model *m);
/* Does the same for an update that the caller has built. */
void throttle_begin_update(struct action *a);
/* Ends that request and restores the state. `error` is NULL if the request succeeded. */
void throttle_end_update(struct action *a, const char *error, int64_t now_ms);
