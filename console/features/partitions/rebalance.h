/* The plan of a bulk reassignment, shared by the kinds that let placement.h choose the replicas. */
#pragma once

#include "common/placement/placement.h"
#include "console/core/engine/selection.h"
#include "console/features/partitions/controller_plan.h"
#include "console/features/partitions/partition_replay.h"

/* A placement_goal in terms of the snapshot. */
struct rebalance_goal {
    enum placement_kind kind;
    int32_t broker; /* The id of a broker in the snapshot, or MODEL_NO_BROKER. */
    const struct model_topic *topic;
    int replication_factor;
    /* Instead of those two, a factor or 0 for each topic of the snapshot. The plan then takes over
     * the reassignments in progress that lead to it. */
    const int *factors;
    const bool *topics; /* For PLACEMENT_TOPICS, a flag for each topic of the snapshot. */
    struct action_brokers brokers;           /* Their destinations, or several for `broker`. */
    const struct selection *selection;       /* Instead of `topics`, the partitions to place. */
    const struct controller_plan *delegated; /* NULL unless the controller is to run the moves. */
};

/* Copies plan->previewed, which may be NULL, to `plan` and returns true if all its reassignments
 * are still valid. Partition sizes change constantly, so a new plan would never match the preview.
 */
bool rebalance_reuse(struct action_plan *plan, const struct model *m);
/* Plans `goal`. If `refused`, plan->notice already says why the plan cannot run. */
void rebalance_plan(struct action_plan *plan, const struct model *m, struct rebalance_goal goal,
                    bool refused);
/* Returns true if the controller is to choose and run the moves of `spec`. */
bool rebalance_is_delegated(const struct action_spec *spec, const struct model *m);
/* Like rebalance_plan(), for HEALING_DRAIN, HEALING_FILL or HEALING_REBALANCE. The plan is an
 * intent if the controller is to run it. */
void rebalance_plan_goal(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, enum healing_trigger trigger, bool refused);
/* Lists the moves of from->preview, for a request that only hands them to the controller. */
void rebalance_forecast(struct action_plan *plan, const struct model *m,
                        const struct controller_plan *from);
/* Completes a plan whose rows are set: adds its totals and warnings, and decides if it can run. */
void rebalance_review(struct action_plan *plan, const struct model *m, bool refused);
/* Returns true, and sets plan->notice, if the broker cannot take over replicas or leaders. */
bool rebalance_refuses_broker(struct action_plan *plan, const struct model_broker *b);

void rebalance_format_row(const struct action_row *r, char out[TEXT_MAX]);
void rebalance_done(const struct action *a, char headline[TEXT_MAX]);
bool rebalance_verify(const struct action *a, const struct model *m, char now[TEXT_MAX]);

#define REBALANCE_PLAN_OPS                                                                         \
    .preview.row = rebalance_format_row, .preview.confirm_hint = "y: start",                       \
    .verify = rebalance_verify, .outcome.state_label = "partitions",                               \
    .outcome.done = rebalance_done, .outcome.failed = "Reassignment failed", PARTITION_REPLAY_OPS
#define REBALANCE_OPS .reads.needs.parts = 1u << MODEL_LOG_DIRS, REBALANCE_PLAN_OPS
