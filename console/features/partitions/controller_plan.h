/* Asks the controller for its plan of a goal, with an AlterSelfHealing request that only validates.
 * An action asks once, before its preview. */
#pragma once

#include "console/client/admin/private_apis.h"
#include "console/core/engine/action_ops.h"
#include "console/core/prediction/planning.h"

/* The controller first needs the sizes from every broker, and may have to fence one. */
enum { CONTROLLER_PLAN_TIMEOUT_MS = 15000 };

/* The spec->data of a kind whose work the controller can run. The kind sets `trigger`. */
struct controller_plan {
    enum healing_trigger trigger;
    int64_t asked_ms; /* The time of the first query, or 0. */
    bool is_pending;
    /* NULL if the controller gave none: it is late, or has refused. */
    const struct alter_self_healing_response_preview *preview;
    const char *refusal; /* Why the controller would reject the goal, or NULL. */
};

/* A query operation that fills in spec->data, and leaves q->data alone. */
void controller_plan_query(struct action_query *q, const struct action_spec *spec,
                           const struct model *m);
/* Gives the spec that query and its data, if the cluster may have self-healing. */
void controller_plan_resolve(struct action_spec *spec, const struct model *m,
                             enum healing_trigger trigger);
/* Like planning_outcomes(), for from->preview. The replica lists belong to the spec. */
struct planning_outcome *controller_plan_outcomes(const struct controller_plan *from,
                                                  const struct planning *input,
                                                  const struct model *m, struct arena *arena);
/* Adds the source of the plan and the controller's totals to the preview. `from` may be NULL. */
void controller_plan_describe(struct action_plan *plan, const struct controller_plan *from);
