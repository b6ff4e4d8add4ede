/* Moves replicas to a new broker until it has an even share. */
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/storage/dir_contents.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/partitions.h"

static bool plan_fill(struct action_plan *plan, const struct action_spec *spec,
                      const struct model *m, struct err_text *text)
{
    const struct model_broker *b = action_find_broker(spec, m, text);
    if (b == NULL || rebalance_reuse(plan, m)) {
        return b != NULL;
    }
    bool cordoned = model_find_goal(m, HEALING_DRAIN, b->id) != NULL
                        ? !rebalance_is_delegated(spec, m)
                        : model_broker_is_cordoned(b);
    if (cordoned) {
        text_add(plan->notice, "Cannot reassign: broker %d is cordoned.", (int)b->id);
    }
    text_add(plan->title, "Move an even share of replicas to broker %d", (int)b->id);
    rebalance_plan_goal(plan, spec, m, HEALING_FILL, cordoned || rebalance_refuses_broker(plan, b));
    return true;
}

static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    controller_plan_resolve(spec, m, HEALING_FILL);
    return ERR_NONE;
}

const struct action_ops action_spread = {
    .name = "spread",
    .sharing = SHARES_PLAN,
    .plan = plan_fill,
    REBALANCE_OPS,
    .arguments = {action_spec_set_broker},
    .resolve = resolve,
};
