/* Moves all replicas off a broker. */
#include "console/actions/kinds/kinds.h"
#include "console/actions/kinds/rebalance.h"

static bool plan_drain(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    const struct model_broker *b = action_find_broker(spec, m, text);
    if (b == NULL || rebalance_reuse(plan, m)) {
        return b != NULL;
    }
    text_add(plan->title, "Drain broker %d of all replicas", (int)b->id);
    rebalance_plan(plan, m,
                   (struct rebalance_goal){.kind = PLACEMENT_VACATE,
                                           .broker = b->id,
                                           .is_delegated = rebalance_is_delegated(spec, m)},
                   false);
    rebalance_delegate(plan, spec, m, HEALING_DRAIN);
    if (plan->already_applied && rebalance_is_delegated(spec, m)) {
        text_add(plan->notice, " Broker %d is drained, and can be switched off.", (int)b->id);
    }
    action_warn_hidden_topics(plan, m);
    return true;
}

ACTION_KIND(action_drain) = {.name = "drain",
                             .arguments = {action_spec_set_broker},
                             .plan = plan_drain,
                             .empties_broker = true,
                             REBALANCE_OPS};
