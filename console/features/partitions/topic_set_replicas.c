/* Changes a topic's replication factor. */
#include "console/core/engine/replica_loss.h"
#include "console/features/partitions/kinds.h"
#include "console/features/partitions/rebalance.h"

static enum err set_factor(struct action_spec *spec, const char *word, struct err_text *text)
{
    return action_parse_number(word, "a replication factor", 1, ACTION_MAX_REPLICAS, spec->data,
                               text);
}

static void poll_scope(const struct action_spec *spec, struct poll_scope *scope)
{
    replica_loss_poll_topic(scope, spec->topic);
}

static bool plan_replicas(struct action_plan *plan, const struct action_spec *spec,
                          const struct model *m, struct err_text *text)
{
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
    .data_size = sizeof(int32_t),
    .arguments = {action_spec_set_topic, set_factor},
    .reads.poll_scope = poll_scope,
    .plan = plan_replicas,
    REBALANCE_OPS,
};
