/* The AlterSelfHealing requests of an action, which precede its rows in ACTION_PHASE_HEALING. If
 * the plan is an intent, the action then sends no rows, and follows the controller's work instead.
 */
#pragma once

#include "console/core/engine/action_ops.h"

struct model_goal;

enum {
    /* How long the cluster may be silent, as in a failover or a restart. */
    INTENT_SILENCE_MS = 300000,
    INTENT_BLOCKED_MS = 60000 /* How long a goal may be blocked before the action ends. */
};

/* Returns true, and makes the plan pending, until `m` shows whether the cluster stores intents. */
bool intent_awaits_controller(struct action_plan *plan, const struct model *m);
/* Appends a request, and makes the plan possible. If the spec has several brokers, each request
 * names all of them, so that the controller never acts on only some. */
void intent_add_request(struct action_plan *plan, struct action_healing request);
/* Adds a request that sets or clears the maintenance marks of the spec's brokers, if the cluster
 * needs one. */
void intent_set_maintenance(struct action_plan *plan, const struct model *m,
                            const struct action_spec *spec, bool is_set);
/* Describes a request, as in "Cancel the drain of broker 4", and returns `out`. */
char *intent_request_text(const struct action_healing *request, const struct action_spec *spec,
                          char out[TEXT_MAX]);

/* Returns the rate with which a request keeps the goal's limit: 0 if that is the default. */
int64_t intent_own_rate(const struct model *m, const struct model_goal *g);

/* Sends a->plan.healing. */
void intent_send(struct admin_request *r, const struct action *a);
/* Replaces batch_advance() in ACTION_PHASE_HEALING. `m` must be newer than the last response. */
enum batch_step intent_advance(struct action *a, const struct model *m, char why[TEXT_MAX]);
/* Says that the stored intent outlives the console, and how to cancel it. Returns `out`. */
char *intent_advice(const struct action *a, char out[TEXT_MAX]);
