/* A partition survives if min ISR replicas are on other brokers. The planner chooses the moves that
 * make this true, and the other partitions at risk get advice. */
#include "console/core/prediction/outage_moves.h"

#include "console/core/prediction/outage_report.h"
#include "console/core/prediction/planning.h"
#include "console/core/snapshot/links.h"
#include "console/core/snapshot/shared_topics.h"

static int needed_replicas(const struct model_partition *p, int replica_count)
{
    int64_t min_isr = p->topic->min_insync;
    return model_known(min_isr) ? (int)MAX(MIN(min_isr, replica_count), 1) : 1;
}

bool outage_target_survives(const struct outage *o, const struct model_partition *p)
{
    int kept = ARRAY_SUM(int, r, p->replicas, p->replica_count, !r->removing);
    int outside = ARRAY_SUM(int, r, p->replicas, p->replica_count,
                            !r->removing && !outage_includes(o, r->broker));
    return outside == kept || outside >= needed_replicas(p, kept);
}

static const char *advise_blocked(const struct outage *o, enum placement_cause cause)
{
    if (cause != PLACEMENT_CAUSE_NO_BROKER) {
        return cause == PLACEMENT_CAUSE_NO_SPACE ? "add a broker, or free disk space"
                                                 : placement_cause_text(cause);
    }
    bool is_spared =
        ARRAY_ANY(b, o->model->brokers, o->model->broker_count, outage_spares(o, b->id));
    return is_spared ? "add a broker, or lower min.insync.replicas" : "add a broker";
}

static ptrdiff_t index_of(const struct planning *input, const struct model *m,
                          const struct model_partition *p)
{
    return input->first_of_topic[model_topic_index(m, p)] + (p - p->topic->partitions);
}

static void plan_moves(struct outage_report *r, const struct planning *input, struct arena *arena,
                       struct arena *scratch)
{
    const struct outage *o = &r->outage;
    struct placement_goal goal = {PLACEMENT_SURVIVE, o->nodes, .broker_count = o->node_count};
    struct placement plan = placement_plan(&input->cluster, goal, arena);
    const struct planning_outcome *outcomes = planning_outcomes(input, &plan, scratch);
    FOR_EACH_MUTABLE(risk, r->partitions, r->partition_count) {
        struct planning_outcome outcome = outcomes[index_of(input, o->model, risk->partition)];
        if (outcome.change != NULL) {
            risk->replicas = outcome.change->replicas;
            risk->replica_count = outcome.change->replica_count;
            r->move_count++;
        } else if (outcome.cause != PLACEMENT_CAUSE_NONE) {
            risk->advice = advise_blocked(o, outcome.cause);
        }
    }
}

/* Returns the advice for a partition whose assignment is good, or NULL if it is healthy too. */
static const char *advise_recovery(const struct outage *o, const struct model_partition *p,
                                   struct arena *arena)
{
    FOR_EACH(r, p->replicas, p->replica_count) {
        if (outage_includes(o, r->broker) || (r->in_sync && outage_spares(o, r->broker))) {
            continue;
        }
        return arena_printf(arena,
                            !outage_spares(o, r->broker) ? "start broker %d"
                            : r->offline                 ? "repair the disk of broker %d"
                                                         : "wait until broker %d is in sync",
                            (int)r->broker);
    }
    return NULL;
}

void outage_plan_moves(struct outage_report *r, struct arena *arena)
{
    const struct outage *o = &r->outage;
    LOCAL_ARENA(scratch);
    struct planning input = {0};
    struct outage with_quorum = *o;
    with_quorum.loses_quorum = false;
    FOR_EACH_MUTABLE(risk, r->partitions, r->partition_count) {
        const struct model_partition *p = risk->partition;
        if (outage_predict(&with_quorum, p).effect == OUTAGE_NONE) {
            continue;
        }
        if (model_is_reassigning(p)) {
            risk->advice = outage_target_survives(o, p)
                               ? "wait for its reassignment"
                               : "cancel its reassignment, which does not remove the risk";
        } else if (outage_target_survives(o, p)) {
            const struct model_link *link = risk->predicted.link;
            risk->advice = link == NULL
                               ? advise_recovery(o, p, arena)
                               : arena_printf(arena, "repair the link from broker %d to %d",
                                              (int)link->from, (int)link->to);
        } else {
            input = input.partitions == NULL ? planning_of(o->model, &scratch) : input;
            struct placement_partition *to_move = &input.partitions[index_of(&input, o->model, p)];
            to_move->selected = true;
            to_move->min_isr = needed_replicas(p, INT_MAX);
        }
    }
    if (input.partitions != NULL) {
        plan_moves(r, &input, arena, &scratch);
    }
}
