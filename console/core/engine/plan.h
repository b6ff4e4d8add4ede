/* Builds an action's plan from a snapshot: the kind's plan(), and then the reviews that every plan
 * gets. It also compares two plans. */
#pragma once

#include "console/core/engine/action.h"

/* Computes the changes that the action would make to cluster state `m` and stores them in `plan`,
 * whose arena the caller must free in any case. `previewed` is the plan that the operator saw, or
 * NULL. Returns false, with an error in `text`, if the action does not apply to this cluster. */
bool plan_build(const struct action *a, struct action_plan *plan, const struct model *m,
                const struct action_plan *previewed, struct err_text *text);
/* Returns true if a confirmation of one plan also holds for the other. */
bool plan_equal(const struct action_plan *a, const struct action_plan *b);
/* Returns true if the plan on screen differs from the one built from the latest snapshot. Two
 * impossible plans differ only if their notices do. */
bool plan_is_outdated(const struct action_plan *shown, const struct action_plan *now);
