/* Changes a topic's replication factor. */
#include "console/core/engine/replica_loss.h"
#include "console/core/engine/selection.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/rebalance.h"

static enum err set_factor(struct action_spec *spec, const char *word, struct err_text *text)
{
    return action_parse_number(word, "a replication factor", 1, ACTION_MAX_REPLICAS, spec->data,
                               text);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    if (spec->marks == NULL) {
        replica_loss_poll_topic(scope, spec->topic);
    }
    FOR_EACH(mark, spec->marks, spec->mark_count) {
        replica_loss_poll_topic(scope, mark->topic);
    }
}

static bool plan_selection(struct action_plan *plan, const struct action_spec *spec,
                           const struct model *m, struct err_text *text)
{
    LOCAL_ARENA(scratch);
    int factor = *(const int32_t *)spec->data;
    struct selection s;
    bool exists = selection_resolve(spec, m, &scratch, &s, text);
    if (!exists || rebalance_reuse(plan, m)) {
        return exists;
    }
    int *factors = arena_array(&scratch, (size_t)m->topic_count, sizeof *factors);
    FOR_EACH(t, s.topics, s.topic_count) {
        factors[*t - m->topics] = factor;
    }
    text_add(plan->title, "Set the replication factor of %s to %d",
             selection_describe_topics(&s, TEXT_BUFFER), factor);
    rebalance_plan(
        plan, m,
        (struct rebalance_goal){PLACEMENT_REPLICATION_FACTOR, MODEL_NO_BROKER, .factors = factors},
        false);
    return true;
}

static bool plan_replicas(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
    if (spec->marks != NULL) {
        return plan_selection(plan, spec, m, text);
    }
    int factor = *(const int32_t *)spec->data;
    const struct model_topic *t = action_find_topic(plan, spec, m, text);
    if (t == NULL || rebalance_reuse(plan, m)) {
        return t != NULL;
    }
    text_add(plan->title, "Set the replication factor of topic %s to %d", TEXT_SAFE(spec->topic),
             factor);
    rebalance_plan(plan, m,
                   (struct rebalance_goal){PLACEMENT_REPLICATION_FACTOR, MODEL_NO_BROKER, t,
                                           .replication_factor = factor},
                   false);
    return true;
}

const struct action_ops action_topic_replicas = {
    .name = "topic-replicas",
    .sharing = SHARES_PLAN,
    .data_size = sizeof(int32_t),
    .arguments = {action_spec_set_topic, set_factor},
    .reads.poll_scope = poll_scope,
    .plan = plan_replicas,
    REBALANCE_OPS,
};
