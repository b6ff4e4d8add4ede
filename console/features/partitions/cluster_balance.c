/* Evens out leaders or disk usage across the brokers. */
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/rebalance.h"

static bool plan_leaders(struct action_plan *plan, const struct action_spec *spec,
                         const struct model *m, UNUSED struct err_text *text)
{
    if (!rebalance_reuse(plan, m)) {
        text_add(plan->title, "Balance the brokers by leaders");
        rebalance_plan(plan, m,
                       (struct rebalance_goal){.kind = PLACEMENT_LEADERS, .broker = spec->broker},
                       false);
    }
    return true;
}

static enum err parse_measure(struct action_spec *spec, const char *word, struct err_text *text)
{
    if (str_equal(word, "traffic")) {
        action_spec_set_kind(spec, &action_balance_traffic);
    } else if (!str_equal(word, "count")) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s: expected count or traffic", word);
    }
    return ERR_NONE;
}

const struct action_ops action_balance_leaders = {
    .name = "balance-leaders", .arguments = {parse_measure}, .plan = plan_leaders, REBALANCE_OPS};

/* Returns true, and explains why in plan->notice, if a live broker has not reported its disk usage.
 * Balancing cannot proceed then, because that broker would appear to be empty. */
static bool await_sizes(struct action_plan *plan, const struct model *m)
{
    FOR_EACH(b, m->brokers, m->broker_count) {
        if (b->alive && !model_known(b->size_bytes) && m->parts[MODEL_LOG_DIRS].is_unsupported) {
            text_add(plan->notice, "Cannot balance: the cluster does not report the sizes of its "
                                   "replicas (DescribeLogDirs).");
            return true;
        }
        if (b->alive && !model_known(b->size_bytes)) {
            plan->pending = b->size_bytes != MODEL_DENIED;
            text_add(plan->notice,
                     plan->pending ? "Waiting for broker %d to report its replica sizes."
                                   : "Cannot balance: not authorized to describe the log "
                                     "directories of broker %d.",
                     (int)b->id);
            return true;
        }
    }
    return false;
}

static bool plan_bytes(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, UNUSED struct err_text *text)
{
    if (!rebalance_reuse(plan, m)) {
        text_add(plan->title, "Balance the brokers by bytes");
        rebalance_plan(plan, m,
                       (struct rebalance_goal){.kind = PLACEMENT_BYTES,
                                               .broker = spec->broker,
                                               .delegated = rebalance_delegated_plan(spec, m)},
                       await_sizes(plan, m));
        rebalance_delegate(plan, spec, m, HEALING_REBALANCE);
    }
    return true;
}

static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    controller_plan_resolve(spec, m, HEALING_REBALANCE);
    return ERR_NONE;
}

const struct action_ops action_balance_bytes = {
    .name = "balance-bytes",
    .plan = plan_bytes,
    REBALANCE_OPS,
    .resolve = resolve,
};
