/* Moves leaderships back to a broker by undoing its evacuation. If the change journal has none, as
 * when another operator evacuated the broker, the broker gets an even share of leaders instead. */
#include "console/actions/change_journal/change_journal.h"
#include "console/actions/engine/intent.h"
#include "console/actions/kinds/kinds.h"
#include "console/actions/kinds/placement/rebalance.h"

static enum err resolve(struct action_spec *spec, const struct model *m, struct err_text *text)
{
    const char *cluster_id = text_or(m->cluster_id, "");
    struct change_entry *entry =
        change_journal_find_in_effect(spec->journal, cluster_id, "evacuate", spec->broker);
    if (entry == NULL || entry->row_count == 0) {
        change_entry_free(entry);
        return ERR_NONE;
    }
    action_spec_free(spec);
    enum err e = action_spec_replay(spec, entry, true, text);
    if (e != ERR_NONE) {
        change_entry_free(entry);
    }
    spec->ends_maintenance = true;
    return e;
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

ACTION_KIND(action_restore) = {.name = "balance-leaders",
                               .arguments = {action_spec_set_broker},
                               .resolve = resolve,
                               .plan = plan_share,
                               REBALANCE_OPS};
