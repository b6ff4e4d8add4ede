/* Moves the replicas of a selection of partitions to some brokers, or cancels their reassignments.
 * The planner chooses the assignments, and each partition keeps its replication factor. */
#include "console/core/engine/selection.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/rebalance.h"

static bool plan_cancellation(struct action_plan *plan, const struct action_spec *spec,
                              const struct model *m, struct err_text *text)
{
    struct selection s;
    if (!selection_resolve(spec, m, &plan->arena, &s, text)) {
        return false;
    }
    text_add(plan->title, "Cancel the reassignments of %s", selection_describe(&s, TEXT_BUFFER));
    plan->phases = 1u << ACTION_PHASE_REPLICAS;
    plan->rows = arena_array(&plan->arena, (size_t)s.partition_count + 1, sizeof *plan->rows);
    FOR_EACH(p, s.partitions, s.partition_count) {
        if (model_is_reassigning(*p)) {
            action_add_partition(plan, *p)->replicas = action_target_replicas(plan, *p);
        }
    }
    plan->batch_rows = plan->change_count = plan->row_count;
    plan->volatile_rows = true; /* Reassignments finish all the time. */
    plan->irreversible = "the copied data is discarded; reassign again";
    plan->possible = plan->change_count > 0;
    if (!plan->possible) {
        PLAN_NOTHING_TO_DO(plan, "none of the partitions is being reassigned.");
    }
    return true;
}

/* Returns true, and sets the notice, if the brokers cannot hold the replicas. */
static bool refuses_brokers(struct action_plan *plan, const struct model *m,
                            const struct selection *s, struct action_brokers brokers)
{
    FOR_EACH(id, brokers.ids, brokers.count) {
        const struct model_broker *b = model_find_broker(m, *id);
        if (b == nullptr) {
            text_add(plan->notice, "Cannot reassign: broker %d does not exist.", (int)*id);
        }
        if (b == nullptr || rebalance_refuses_broker(plan, b)) {
            return true;
        }
    }
    FOR_EACH(p, s->partitions, s->partition_count) {
        int factor = action_target_replicas(plan, *p).count;
        if (factor > brokers.count) {
            text_add(plan->notice,
                     "Cannot reassign: %s-%d has %d replicas, so list at least %d brokers.",
                     TEXT_SAFE((*p)->topic->name), (int)(*p)->partition, factor, factor);
            return true;
        }
    }
    return false;
}

static bool plan_moves(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    LOCAL_ARENA(scratch);
    struct action_brokers brokers = *(const struct action_brokers *)spec->data;
    struct selection s;
    if (!selection_resolve(spec, m, &scratch, &s, text)) {
        return false;
    }
    if (rebalance_reuse(plan, m)) {
        return true;
    }
    text_add(plan->title, "Place the replicas of %s on brokers ",
             selection_describe(&s, TEXT_BUFFER));
    action_brokers_list(plan->title, brokers);
    if (!refuses_brokers(plan, m, &s, brokers)) {
        struct rebalance_goal goal = {PLACEMENT_TOPICS, MODEL_NO_BROKER, .brokers = brokers,
                                      .selection = &s};
        rebalance_plan(plan, m, goal, false);
    }
    return true;
}

const struct action_ops action_reassign_selection = {
    .name = "move-selection",
    .sharing = SHARES_PLAN,
    .plan = plan_moves,
    REBALANCE_OPS,
};

const struct action_ops action_cancel_selection = {
    .name = "cancel-selection",
    .sharing = SHARES_PLAN,
    .plan = plan_cancellation,
    REBALANCE_PLAN_OPS,
};
