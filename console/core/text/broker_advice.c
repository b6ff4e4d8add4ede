#include "console/core/text/broker_advice.h"

#include "common/base/runbooks.h"
#include "console/base/advice.h"
#include "console/core/health/health.h"
#include "console/core/health/voters.h"
#include "console/core/snapshot/healing.h"
#include "console/core/snapshot/planned_outages.h"

/* What can be done about the replicas of a broker that is down. */
struct prospects {
    bool can_elect;                     /* An offline partition has a live replica. */
    bool can_move;                      /* A drain would move something. */
    const struct model_partition *lost; /* A partition without a live replica, or NULL. */
};

static void add_partition(struct prospects *out, const struct model *m,
                          const struct model_partition *p, int32_t broker, int live_brokers)
{
    const struct model_replica *own = model_find_replica(p, broker);
    int live_replicas =
        ARRAY_SUM(int, r, p->replicas, p->replica_count, model_broker_is_alive(m, r->broker));
    if (p->leader != MODEL_NO_BROKER) {
        out->can_move |= own != NULL && (live_replicas < live_brokers || model_is_reassigning(p));
    } else if (live_replicas > 0) {
        out->can_elect = true;
    } else if (own != NULL && out->lost == NULL) {
        out->lost = p;
    }
}

/* Advises new, empty replicas for a partition. An unclean election then brings it online. */
static void add_replacement(const struct model *m, const struct model_partition *p,
                            char out[TEXT_MAX])
{
    char ids[TEXT_MAX] = "";
    for (int i = 0, count = 0; i < m->broker_count && count < p->replica_count; i++) {
        const struct model_broker *b =
            &m->brokers[((size_t)p->partition + (size_t)i) % (size_t)m->broker_count];
        if (b->alive) {
            text_add(ids, "%s%d", count++ == 0 ? "" : ",", (int)b->id);
        }
    }
    advice_add(out,
               "; if its data is lost for good, start over with an empty log or its backup: "
               "barnabas partition "
               "reassign %s:%d %s",
               ADVICE_NAME(p->topic->name), (int)p->partition, ids);
}

/* Says what the cluster does about the broker. Returns true if no drain needs to be requested. */
static bool add_healing(const struct model *m, int32_t broker, char out[TEXT_MAX])
{
    const struct model_goal *drain = model_find_goal(m, HEALING_DRAIN, broker);
    const struct model_goal *g =
        drain != NULL ? drain : model_find_goal(m, HEALING_REBUILD, broker);
    if (g != NULL && g->state == HEALING_GOAL_RUNNING) {
        text_add(out, "; the cluster is recreating the replicas of broker %d", (int)broker);
        return true;
    }
    if (drain == NULL && model_is_in_maintenance(m, broker)) {
        text_add(out, "; broker %d is in maintenance, so it is not rebuilt", (int)broker);
    } else if (g != NULL && g->starts_in_ms > 0) {
        text_add(out, "; a rebuild %s in %s",
                 m->healing->modes[HEALING_REBUILD] == HEALING_MODE_AUTO ? "is due"
                                                                         : "will be proposed",
                 TEXT_AGE(g->starts_in_ms));
    }
    return false;
}

/* Only a static quorum has voters without a directory id, and it cannot lose one. */
static bool is_static_voter(const struct model *m, int32_t node)
{
    const struct model_voter *voter = model_find_voter(m, node);
    return voter != NULL && uuid_is_zero(&voter->directory_id);
}

/* Advises the same for every node that is down. One without replicas needs no successor. */
static void add_successor(const struct model *m, int32_t node, bool has_replicas,
                          char out[TEXT_MAX])
{
    int id = (int)node;
    advice_add(out, "; if node %d is gone for good, replace it (" RUNBOOK_DEAD_HOST ")", id);
    if (!has_replicas && !is_static_voter(m, node)) {
        advice_add(out, ", or run: barnabas broker retire %d --confirm %d%s", id, id,
                   model_voter_is_one_of_three(m, node) ? " --allow-two-voters" : "");
    }
}

void broker_advice_add_for_down(const struct model *m, const struct model_broker *b,
                                char out[TEXT_MAX])
{
    struct prospects prospects = {0};
    int id = (int)b->id;
    int live_brokers = ARRAY_SUM(int, other, m->brokers, m->broker_count, other->alive);
    if (live_brokers == 0 || model_quorum_is_lost(m)) {
        return;
    }
    FOR_EACH_PARTITION(p, m) {
        add_partition(&prospects, m, p, b->id, live_brokers);
    }
    if (prospects.can_elect) {
        advice_add(out,
                   "; if it is gone for good, review the loss: barnabas partition elect --unclean");
    } else if (!prospects.can_move && prospects.lost != NULL) {
        add_replacement(m, prospects.lost, out);
    } else {
        bool is_healing = prospects.can_move && add_healing(m, b->id, out);
        add_successor(m, b->id, b->replicas > 0, out);
        if (prospects.can_move && !is_healing) {
            advice_add(out, ", or move its replicas: barnabas broker drain %d", id);
        }
    }
}

void broker_advice_add_for_empty(const struct model_broker *b, char out[TEXT_MAX])
{
    int id = (int)b->id;
    if (!b->is_drained) {
        advice_add(out, "to use it (" RUNBOOK_EMPTY_BROKER "), run: barnabas broker fill %d; if ",
                   id);
    }
    advice_add(out, "it is drained%s stop it, then run: barnabas broker unregister %d --confirm %d",
               b->is_drained ? ";" : ",", id, id);
}

/* Without controller.quorum.auto.join.enable, such a node stays an observer. */
static bool runs_with_new_directory(const struct model *m, const struct model_voter *voter)
{
    return !uuid_is_zero(&voter->directory_id) &&
           ARRAY_ANY(v, m->quorum.nodes, m->quorum.node_count,
                     v->node == voter->node && !v->voter && model_voter_is_active(m, v));
}

void broker_advice_add_for_voter(const struct model *m, char out[TEXT_MAX])
{
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        int id = (int)v->node;
        if (!model_reason_of_voter(MODEL_REASON_VOTER_UNRESPONSIVE, m, v)) {
            continue;
        }
        const struct planned_outage *mark = planned_outage_find(m, v->node);
        if (mark != NULL && !planned_outage_is_abandoned(mark)) {
            text_format(out, "wait for the %s of node %d by %.100s", planned_outage_purpose(mark),
                        id, mark->owner);
            return;
        }
        if (runs_with_new_directory(m, v)) {
            out[0] = '\0';
            advice_add(
                out,
                "node %d runs with a new metadata directory, which is not a voter: barnabas "
                "quorum remove-voter %d --confirm %d; then run: barnabas quorum add-voter %d %s",
                id, id, id, id,
                v->endpoints != NULL ? ADVICE_NAME(v->endpoints) : "NAME://HOST:PORT");
            return;
        }
        const struct model_broker *broker = model_find_broker(m, v->node);
        add_successor(m, v->node, broker != NULL && broker->replicas > 0, out);
        return;
    }
}
