/* Moves all replicas off a broker, or off several at once. If two were drained in turn, the first
 * drain would copy replicas to the second broker. */
#include "console/client/admin/private_apis.h"
#include "console/core/engine/selection.h"
#include "console/core/snapshot/freshness.h"
#include "console/features/brokers/kinds.h"
#include "console/features/partitions/partitions.h"
#include "console/features/topics/topics.h"

static bool plan_drain(struct action_plan *plan, const struct action_spec *spec,
                       const struct model *m, struct err_text *text)
{
    if (!selection_check_brokers(spec, m, text)) {
        return false;
    }
    if (rebalance_reuse(plan, m)) {
        return true;
    }
    struct action_brokers brokers = SELECTED_BROKERS(spec);
    text_add(plan->title, "Drain %s of all replicas",
             selection_describe_brokers(spec, TEXT_BUFFER));
    /* The controller sees every topic, but this console's plan would leave the broker with data. */
    const int32_t *hidden = ARRAY_FIND(id, brokers.ids, brokers.count,
                                       model_has_hidden_replicas(m, model_find_broker(m, *id)));
    bool is_partial = !rebalance_is_delegated(spec, m) && hidden != NULL;
    if (is_partial) {
        text_add(plan->notice,
                 "Cannot drain broker %d: ACLs hide some of its partitions from this user. Allow "
                 "Describe on all topics, or move the visible ones with `barnabas partition "
                 "reassign`.",
                 (int)*hidden);
    }
    rebalance_plan_goal(plan, spec, m, HEALING_DRAIN, is_partial);
    if (!held_topics_warn_stranded(spec, plan->notice) && plan->already_applied &&
        rebalance_is_delegated(spec, m)) {
        text_add(plan->notice,
                 brokers.count > 1 ? " Brokers %s are drained, and can be switched off."
                                   : " Broker %s is drained, and can be switched off.",
                 selection_spell_brokers(spec, TEXT_BUFFER));
    }
    if (!is_partial) {
        action_warn_hidden_topics(plan, m);
    }
    return true;
}

static void query(struct action_query *q, const struct action_spec *spec, const struct model *m)
{
    controller_plan_query(q, spec, m);
    /* A cluster that reports self-healing to this user also answers ListDeletedTopics. */
    if (m->healing != NULL || m->awaits_healing) {
        held_topics_query(q, spec, m);
    } else {
        q->data = arena_alloc(&q->arena, sizeof(struct list_deleted_topics_response));
    }
}

static enum err resolve(struct action_spec *spec, const struct model *m,
                        UNUSED struct err_text *text)
{
    controller_plan_resolve(spec, m, HEALING_DRAIN);
    if (spec->query != NULL) {
        spec->query = query;
    }
    return ERR_NONE;
}

const struct action_ops action_drain = {
    .name = "drain",
    .sharing = SHARES_PLAN,
    .plan = plan_drain,
    .replay.empties_broker = true,
    REBALANCE_OPS,
    .arguments = {selection_parse_brokers},
    .resolve = resolve,
};
