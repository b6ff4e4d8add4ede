/* Moves leaderships back to a broker. The controller does that if the broker is still a preferred
 * replica (evacuation.c). An evacuation that has reordered replicas is undone instead. If the
 * change journal lacks it, as when another operator evacuated the broker, the broker gets an even
 * share of leaders. */
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/intent.h"
#include "console/core/snapshot/healing.h"
#include "console/features/brokers/evacuation.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/partitions.h"

/* The journal does not know if the evacuation was ended from another machine. */
static bool is_still_reordered(const struct action_row *row, const struct model *m)
{
    const struct model_partition *p = model_find_partition(m, row->topic, row->partition);
    return p != NULL && !action_brokers_equal(row->replicas, row->to_replicas) &&
           action_has_target_replicas(p, row->to_replicas);
}

/* Returns true if the broker is the preferred replica of less than half of its share. A reordering
 * leaves it first only where no other replica could lead. */
static bool lacks_preferred_partitions(const struct model *m, int32_t broker)
{
    double share = 0;
    int count = 0;
    FOR_EACH_PARTITION(p, m) {
        if (p->replica_count > 1 && model_find_replica(p, broker) != NULL) {
            share += 1.0 / p->replica_count;
            count += p->replicas[0].broker == broker;
        }
    }
    return count < share / 2;
}

/* Returns false, and leaves `spec` as it is, unless the journal has a reordering to undo. */
static bool select_undo(struct action_spec *spec, const struct model *m)
{
    struct change_entry *entry = change_journal_find_in_effect(
        spec->journal, text_or(m->cluster_id, ""), "evacuate", spec->broker);
    struct action_spec undo = {0};
    struct err_text text;
    if (entry == NULL ||
        !ARRAY_ANY(row, entry->rows, entry->row_count, is_still_reordered(row, m)) ||
        action_spec_replay(&undo, entry, true, &text) != ERR_NONE) {
        change_entry_free(entry);
        return false;
    }
    action_spec_free(spec);
    *spec = undo;
    /* The undo also ends a maintenance that the evacuation has not begun itself. */
    entry->has_healing = true;
    entry->healing.operation = HEALING_BEGIN_MAINTENANCE;
    return true;
}

static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    if (!select_undo(spec, m) &&
        (model_evacuation_of(m, spec->broker) != EVACUATION_NONE ||
         (evacuation_is_possible(spec, m) && !lacks_preferred_partitions(m, spec->broker)))) {
        evacuation_select(spec, HEALING_RETURN_LEADERS);
    }
    return ERR_NONE;
}

static bool plan_share(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    const struct model_broker *b = action_find_broker(spec, m, text);
    if (b == NULL || rebalance_reuse(plan, m)) {
        return b != NULL;
    }
    text_add(plan->title, "Restore an even share of leaders to broker %d", (int)b->id);
    if (intent_awaits_controller(plan, m)) {
        return true;
    }
    PLAN_DETAIL(plan, "note",
                "No active evacuation of broker %d is recorded on this machine, so its earlier "
                "leaderships are not known. To even out all brokers, use: cluster balance-leaders",
                (int)b->id);
    bool unavailable = rebalance_refuses_broker(plan, b);
    if (!unavailable && b->out_of_sync > 0) {
        text_add(plan->notice, "Cannot restore broker %d until all its replicas are in sync.",
                 (int)b->id);
    }
    rebalance_plan(plan, m, (struct rebalance_goal){.kind = PLACEMENT_LEADERS, .broker = b->id},
                   unavailable || b->out_of_sync > 0);
    if (plan->possible || plan->already_applied) {
        intent_set_maintenance(plan, m, b->id, false);
    }
    return true;
}

const struct action_ops action_restore = {
    .name = "balance-leaders",
    .arguments = {action_spec_set_broker},
    .resolve = resolve,
    .repeats_resolve = true,
    .plan = plan_share,
    REBALANCE_OPS,
};
