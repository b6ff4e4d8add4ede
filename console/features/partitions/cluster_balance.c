/* Evens out leaders or disk usage across the brokers. */
#include "console/core/app/options.h"
#include "console/features/partitions/commands.h"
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

struct leader_balance {
    const char *measure; /* NULL for count. */
};

static const struct parameter parameters[] = {
    {PARAMETER_ARGUMENT, .value = "[count|traffic]", STORED_IN(struct leader_balance, measure)},
    {"by", 0, "count|traffic",
     "even out the number of leaders (the default), or their bytes per second, which are first "
     "measured for 10 s",
     STORED_IN(struct leader_balance, measure), .at_prompt = true, .position = 500},
    {.name = nullptr},
};

enum err cluster_balance_prepare(struct options *o, struct err_text *text)
{
    const struct leader_balance *given = o->own;
    err_set(text, "the measure is given twice; use either the argument or --by");
    return given->measure != NULL && o->word_count > 0 ? ERR_INVALID : ERR_NONE;
}

static enum err parse_measure(struct action_spec *spec, struct err_text *text)
{
    const char *measure = text_or(((const struct leader_balance *)spec->data)->measure, "count");
    if (str_equal(measure, "traffic")) {
        action_spec_set_kind(spec, &action_balance_traffic);
    } else if (!str_equal(measure, "count")) {
        return ERR_FAIL(text, ERR_INVALID, "%.300s: expected count or traffic", measure);
    }
    return ERR_NONE;
}

const struct action_ops action_balance_leaders = {.name = "balance-leaders",
                                                  .sharing = SHARES_PLAN,
                                                  .parameters = parameters,
                                                  .parse = parse_measure,
                                                  .plan = plan_leaders,
                                                  REBALANCE_OPS};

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
        rebalance_plan_goal(plan, spec, m, HEALING_REBALANCE, await_sizes(plan, m));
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
    .sharing = SHARES_PLAN,
    .plan = plan_bytes,
    REBALANCE_OPS,
    .resolve = resolve,
};
