/* Moves all replicas off a broker. */
#include "console/actions/kinds/held_topics.h"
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
    if (!held_topics_warn_stranded(spec, plan->notice) && plan->already_applied &&
        rebalance_is_delegated(spec, m)) {
        text_add(plan->notice, " Broker %d is drained, and can be switched off.", (int)b->id);
    }
    action_warn_hidden_topics(plan, m);
    return true;
}

#define DRAIN .name = "drain", .plan = plan_drain, .empties_broker = true, REBALANCE_OPS

/* A cluster that reports self-healing to this user also answers ListDeletedTopics. */
static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    static const struct action_ops with_held_topics = {DRAIN, .query = held_topics_query};
    if (m->healing != NULL) {
        action_spec_set_kind(spec, &with_held_topics);
    }
    return ERR_NONE;
}

ACTION_KIND(action_drain) = {DRAIN, .arguments = {action_spec_set_broker}, .resolve = resolve};
