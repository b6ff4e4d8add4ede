#include "console/core/prediction/outage_conflicts.h"

#include "common/placement/planned_outage.h"
#include "console/base/advice.h"
#include "console/core/health/voters.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/healing.h"

/* A broker in maintenance counts, because it may be stopped at any moment. Only a restart that
 * includes that broker ignores its maintenance. */
static bool is_marked(const struct model *m, const struct outage_marks *marks, int32_t node)
{
    return planned_outage_find(m, node) != NULL ||
           (marks->has_maintenance && model_is_in_maintenance(m, node) &&
            !ARRAY_CONTAINS(marks->own_nodes, marks->own_node_count, node));
}

static struct outage_conflict conclude(const struct model *m,
                                       const struct planned_outage_tally *tally, int64_t minimum,
                                       const struct model_partition *p)
{
    if (!planned_outage_conflicts(tally, (int32_t)minimum)) {
        return (struct outage_conflict){0};
    }
    return (struct outage_conflict){true, tally->marked_id,
                                    planned_outage_find(m, tally->marked_id), p};
}

static struct outage_conflict find_in_quorum(const struct model *m, int32_t node,
                                             const struct outage_marks *marks)
{
    struct planned_outage_tally tally = planned_outage_tally_of(node);
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (v->voter) {
            planned_outage_add(
                &tally, (struct planned_outage_member){v->node, model_voter_is_dependable(m, v),
                                                       is_marked(m, marks, v->node)});
        }
    }
    return conclude(m, &tally, model_count_voters(m).all / 2 + 1, NULL);
}

/* outage_find_doubt() reports a min.insync.replicas that is unknown. */
static struct outage_conflict find_in_partition(const struct model_partition *p,
                                                const struct model *m, int32_t node,
                                                const struct outage_marks *marks)
{
    struct planned_outage_tally tally = planned_outage_tally_of(node);
    FOR_EACH(r, p->replicas, p->replica_count) {
        planned_outage_add(&tally, (struct planned_outage_member){
                                       r->broker, r->in_sync && model_broker_responds(m, r->broker),
                                       is_marked(m, marks, r->broker)});
    }
    int64_t min_isr = model_known(p->topic->min_insync) ? p->topic->min_insync : 1;
    return conclude(m, &tally, MIN(min_isr, model_min_isr_cap(p)), p);
}

/* A node that the cluster can spare too, such as one in the marked node's rack, has no conflict.
 * `broker evacuate` needs no check, because it stops nothing. `quorum remove-voter` is refused if
 * the remaining voters need a marked one. With --allow-outage, a restart still waits while the
 * marked node is actually down. */
struct outage_conflict outage_conflict_find(const struct model *m, int32_t node,
                                            struct outage_marks marks)
{
    if (planned_outages_of(m)->count == 0 && model_healing_of(m)->mark_count == 0) {
        return (struct outage_conflict){0};
    }
    struct outage_conflict conflict = find_in_quorum(m, node, &marks);
    FOR_EACH_PARTITION(p, m) {
        if (conflict.exists) {
            return conflict;
        }
        if (model_find_replica(p, node) != NULL) {
            conflict = find_in_partition(p, m, node, &marks);
        }
    }
    return conflict;
}

const char *outage_conflict_find_doubt(const struct model *m)
{
    return m->awaits_healing || m->parts[MODEL_HEALING].state == MODEL_FAILED
               ? "the controller has not reported the marks of other restarts"
               : planned_outages_of(m)->error;
}

bool outage_conflict_is_lasting(struct outage_conflict conflict)
{
    return conflict.exists && (conflict.mark == NULL || planned_outage_is_abandoned(conflict.mark));
}

void outage_conflict_explain(const struct model *m, struct outage_conflict conflict,
                             char why[TEXT_MAX])
{
    int id = (int)conflict.marked_node;
    if (conflict.mark != NULL) {
        text_add(why, "%s", planned_outage_text(m, conflict.mark, TEXT_BUFFER));
    } else {
        text_add(why, "broker %d is in maintenance", id);
    }
    if (conflict.partition != NULL) {
        text_add(why, ", and without both, %.80s-%d would fall below min.insync.replicas",
                 conflict.partition->topic->name, (int)conflict.partition->partition);
    } else {
        text_add(why, ", and without both, the metadata quorum would lose its majority");
    }
    if (conflict.mark == NULL) {
        advice_add(why, "; after that maintenance, run: barnabas broker return-leaders %d", id);
    } else if (planned_outage_is_abandoned(conflict.mark)) {
        text_add(why, "; that console is silent; ");
        planned_outage_advise(conflict.mark, why);
    }
}
