/* Moves leaderships back to a broker. The controller does that if the broker is still a preferred
 * replica (evacuation.c). An evacuation that has reordered replicas is undone instead. If the
 * change journal lacks it, as when another operator evacuated the broker, the broker gets an even
 * share of leaders. */
#include "console/core/change_journal/change_journal.h"
#include "console/core/engine/intent.h"
#include "console/core/engine/selection.h"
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
    if (entry == NULL || entry->brokers.count != spec->mark_count ||
        !ARRAY_ALL(id, entry->brokers.ids, entry->brokers.count, selection_has_broker(spec, *id)) ||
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
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    bool suits_controller =
        ARRAY_ANY(id, brokers.ids, brokers.count, model_evacuation_of(m, *id) != EVACUATION_NONE) ||
        (evacuation_is_possible(spec, m) &&
         !ARRAY_ANY(id, brokers.ids, brokers.count, lacks_preferred_partitions(m, *id)));
    if (!select_undo(spec, m) && suits_controller) {
        evacuation_select(spec, HEALING_RETURN_LEADERS);
    }
    return ERR_NONE;
}

static bool refuses_broker(struct action_plan *plan, const struct model_broker *b)
{
    if (rebalance_refuses_broker(plan, b)) {
        return true;
    }
    if (b->out_of_sync > 0) {
        text_add(plan->notice, "Cannot restore broker %d until all its replicas are in sync.",
                 (int)b->id);
    }
    return b->out_of_sync > 0;
}

static bool plan_share(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    if (!selection_check_brokers(spec, m, text)) {
        return false;
    }
    if (rebalance_reuse(plan, m)) {
        return true;
    }
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    const char *names = selection_describe_brokers(spec, TEXT_BUFFER);
    text_add(plan->title, "Restore an even share of leaders to %s", names);
    if (intent_awaits_controller(plan, m)) {
        return true;
    }
    PLAN_DETAIL(plan, "note",
                "No active evacuation of %s is recorded on this machine, so %s earlier "
                "leaderships are not known. To even out all brokers, use: cluster balance-leaders",
                names, brokers.count > 1 ? "their" : "its");
    bool is_refused =
        ARRAY_ANY(id, brokers.ids, brokers.count, refuses_broker(plan, model_find_broker(m, *id)));
    rebalance_plan(plan, m,
                   (struct rebalance_goal){PLACEMENT_LEADERS, spec->broker, .brokers = brokers},
                   is_refused);
    if (plan->possible || plan->already_applied) {
        intent_set_maintenance(plan, m, spec, false);
    }
    return true;
}

const struct action_ops action_restore = {
    .name = "balance-leaders",
    .arguments = {selection_parse_brokers},
    .resolve = resolve,
    .repeats_resolve = true,
    .plan = plan_share,
    REBALANCE_OPS,
};
