#include "console/features/restart/restart_plan.h"

#include "console/core/health/condition_causes.h"
#include "console/core/health/voters.h"
#include "console/core/prediction/outage_report.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"

const char *restart_node_role(const struct restart_node *node)
{
    return node->is_broker ? "broker" : "controller";
}

const char *restart_step_name(enum restart_step step)
{
    static const char *const names[RESTART_STEP_COUNT] = {
        [RESTART_PENDING] = "pending",       [RESTART_EVACUATING] = "evacuating",
        [RESTART_RESTARTING] = "restarting", [RESTART_FAILED] = "failed",
        [RESTART_REJOINING] = "rejoining",   [RESTART_DONE] = "done"};
    return names[step];
}

static void add_node(struct restart_plan *plan, const struct model *m, int32_t id)
{
    const struct model_broker *b = model_find_broker(m, id);
    const struct model_voter *v = model_find_voter(m, id);
    struct restart_node *node = &plan->nodes[plan->node_count++];
    *node = (struct restart_node){.id = id, .is_broker = b != NULL};
    node->host = arena_strdup_or_null(&plan->arena, b != NULL ? b->host : v->host);
    node->port = b != NULL ? b->port : v->port;
    node->rack = arena_strdup_or_null(&plan->arena, b != NULL ? b->rack : NULL);
}

static int compare_racks(const struct restart_node *a, const struct restart_node *b)
{
    return a->is_broker != b->is_broker ? b->is_broker - a->is_broker
                                        : strcmp(text_or(a->rack, ""), text_or(b->rack, ""));
}

DEFINE_ORDER(by_rack, struct restart_node, compare_racks(a, b), COMPARE(a->id, b->id));

static void move_to_end(struct restart_plan *plan, int index)
{
    struct restart_node node = plan->nodes[index];
    memmove(&plan->nodes[index], &plan->nodes[index + 1],
            (size_t)(plan->node_count - index - 1) * sizeof node);
    plan->nodes[plan->node_count - 1] = node;
}

/* The active controller fails over only once, and to a node that has been restarted already. */
static void sort_nodes(struct restart_plan *plan, int32_t active_controller)
{
    ARRAY_SORT(plan->nodes, plan->node_count, by_rack);
    int at = FIND_INDEX(i, plan->node_count, plan->nodes[i].id == active_controller);
    if (at < 0) {
        return;
    }
    const struct restart_node active = plan->nodes[at];
    int first = 0;
    int peers = 0;
    for (int i = 0; i < plan->node_count; i++) {
        first += compare_racks(&plan->nodes[i], &active) < 0;
        peers += compare_racks(&plan->nodes[i], &active) == 0;
    }
    for (int i = 0; i < peers; i++) {
        move_to_end(plan, first);
    }
    move_to_end(plan, plan->node_count - peers + at - first);
}

static bool has_replica_on_node(const struct restart_plan *plan, const struct model_partition *p)
{
    return ARRAY_ANY(node, plan->nodes, plan->node_count, model_find_replica(p, node->id) != NULL);
}

static void add_acks_one_topics(struct restart_plan *plan, const struct model *m)
{
    plan->acks_one_topics =
        arena_array(&plan->arena, (size_t)m->topic_count + 1, sizeof *plan->acks_one_topics);
    FOR_EACH(t, m->topics, m->topic_count) {
        if (t->has_acks_one_at_risk &&
            ARRAY_ANY(p, t->partitions, t->partition_count, has_replica_on_node(plan, p))) {
            char remedy[TEXT_MAX] = "";
            acks_one_advise(t, remedy);
            plan->acks_one_topics[plan->acks_one_topic_count++] = (struct restart_topic){
                arena_strdup(&plan->arena, t->name), arena_strdup(&plan->arena, remedy)};
        }
    }
}

enum err restart_plan_select(struct restart_plan *plan, const struct model *m, const char *rack,
                             const char *ids, struct err_text *text)
{
    struct outage selected;
    const char *unread = model_freshness_of(m, 1u << MODEL_CLUSTER | 1u << MODEL_QUORUM).why;
    if (unread != NULL) {
        err_set(text, "cannot list the brokers and controllers: %.300s", TEXT_SAFE(unread));
        return ERR_UNREACHABLE;
    }
    RETURN_IF_ERROR(outage_select(m, rack, ids, &plan->arena, &selected, text));
    bool is_all = rack == NULL && ids == NULL;
    plan->cluster_id = arena_strdup_or_null(&plan->arena, text_or(m->cluster_id, ""));
    plan->nodes = arena_array(&plan->arena, (size_t)(m->broker_count + m->quorum.node_count) + 1,
                              sizeof *plan->nodes);
    for (int i = 0; i < m->broker_count; i++) {
        if (is_all || outage_includes(&selected, m->brokers[i].id)) {
            add_node(plan, m, m->brokers[i].id);
        }
    }
    FOR_EACH(v, m->quorum.nodes, m->quorum.node_count) {
        if (v->voter && model_find_broker(m, v->node) == NULL &&
            (is_all || outage_includes(&selected, v->node))) {
            add_node(plan, m, v->node);
        }
    }
    sort_nodes(plan, m->quorum.leader);
    add_acks_one_topics(plan, m);
    return ERR_NONE;
}

static bool is_up(const struct restart_node *node, const struct model *m)
{
    const struct model_voter *v = model_find_voter(m, node->id);
    return node->is_broker ? model_broker_responds(m, node->id)
                           : v != NULL && model_voter_is_active(m, v);
}

static bool is_node(const struct model *m, int32_t id)
{
    return model_find_broker(m, id) != NULL || model_find_voter(m, id) != NULL;
}

/* Nothing shows whether the other run's command has restarted a node that is up, so it is restarted
 * again. A broker that only this console cannot reach must pass the same checks as one that is up.
 */
bool restart_plan_take_over(struct restart_plan *plan, const struct model *m,
                            const struct planned_outage *mark, bool has_next_nodes)
{
    int32_t count = 0;
    const int32_t *ids =
        planned_outage_split_nodes(&plan->arena, has_next_nodes ? mark->next_nodes : "", &count);
    if (!is_node(m, mark->node)) {
        return false;
    }
    plan->cluster_id = arena_strdup(&plan->arena, text_or(m->cluster_id, ""));
    plan->nodes = arena_array(&plan->arena, (size_t)count + 1, sizeof *plan->nodes);
    add_node(plan, m, mark->node);
    struct restart_node *first = plan->nodes;
    first->has_stopped = !model_broker_is_alive(m, first->id) && !is_up(first, m);
    first->step = first->has_stopped ? RESTART_FAILED : RESTART_EVACUATING;
    first->was_taken_over = first->is_broker && !mark->keeps_evacuation;
    FOR_EACH(id, ids, count) {
        if (is_node(m, *id) && !ARRAY_ANY(node, plan->nodes, plan->node_count, node->id == *id)) {
            add_node(plan, m, *id);
        }
    }
    add_acks_one_topics(plan, m);
    return true;
}

const char *restart_plan_list_next(const struct restart_plan *plan, const struct restart_node *node,
                                   struct arena *arena)
{
    int32_t *ids = arena_array(arena, (size_t)plan->node_count, sizeof *ids);
    int32_t count = 0;
    FOR_EACH(other, plan->nodes, plan->node_count) {
        if (other != node && other->step != RESTART_DONE) {
            ids[count++] = other->id;
        }
    }
    return planned_outage_join_nodes(arena, ids, count);
}

void restart_plan_free(struct restart_plan *plan)
{
    arena_free(&plan->arena);
}

struct restart_node *restart_plan_next(const struct restart_plan *plan, int32_t active_controller)
{
    struct restart_node *next = NULL;
    FOR_EACH_MUTABLE(node, plan->nodes, plan->node_count) {
        if (node->step == RESTART_PENDING) {
            next = next == NULL || next->id == active_controller ? node : next;
        } else if (node->step != RESTART_DONE) {
            return node;
        }
    }
    return next;
}

int restart_plan_count_done(const struct restart_plan *plan)
{
    return ARRAY_SUM(int, node, plan->nodes, plan->node_count, node->step == RESTART_DONE);
}

static const char *absence_text(const struct restart_node *node, const struct model *m,
                                char out[TEXT_MAX])
{
    const struct model_broker *b = model_find_broker(m, node->id);
    return b == NULL ? "down" : broker_absence_text(b, out);
}

/* Returns true if the partition has all its replicas, so that waiting cannot improve it. */
static bool is_at_full_strength(const struct model *m, const struct model_partition *p)
{
    return ARRAY_ALL(replica, p->replicas, p->replica_count,
                     replica->in_sync && model_broker_responds(m, replica->broker));
}

/* The impact of restarting a node, by whether waiting can reduce it. */
struct split_impact {
    struct model_impact lasting;
    struct model_impact temporary;
};

static struct split_impact split_impact(struct outage o)
{
    struct split_impact split = {0};
    const struct model *m = o.model;
    int voters = model_count_voters(m).all;
    split.lasting.loses_quorum = o.loses_quorum && o.voters_left == voters - 1;
    split.temporary.loses_quorum = o.loses_quorum && !split.lasting.loses_quorum;
    o.loses_quorum = false; /* Otherwise it would hide the partitions' own lack of replicas. */
    FOR_EACH_PARTITION(p, m) {
        struct outage_partition predicted = outage_predict(&o, p);
        bool lasts = predicted.effect != OUTAGE_NONE && is_at_full_strength(m, p);
        outage_count(lasts ? &split.lasting : &split.temporary, predicted);
    }
    return split;
}

static void add_effect(char effects[TEXT_MAX], int64_t count, const char *effect)
{
    if (count > 0) {
        text_add(effects, "%s%s partition%s would %s", effects[0] == '\0' ? "" : " and ",
                 TEXT_COUNT(count), text_plural(count), effect);
    }
}

bool restart_causes_outage(const struct restart_node *node, const struct model *m,
                           char why[TEXT_MAX])
{
    struct outage o = outage_of(m, &node->id, 1);
    struct model_impact lasting = split_impact(o).lasting;
    char effects[TEXT_MAX] = "";
    if (lasting.loses_quorum) {
        text_add(effects, "the metadata quorum would lose its majority");
    } else if (!o.loses_quorum && o.controller_link != NULL) {
        text_add(effects, OUTAGE_FENCING_TEXT);
    }
    add_effect(effects, lasting.offline, "go offline");
    add_effect(effects, lasting.unwritable, "fall below min.insync.replicas");
    if (effects[0] != '\0') {
        outage_add_link_cause(&o, &lasting, effects);
    }
    text_add(why, "%s", effects);
    return effects[0] != '\0';
}

struct outage_conflict restart_find_conflict(const struct restart_plan *plan,
                                             const struct restart_node *node, const struct model *m)
{
    if (plan->allows_outage) {
        return (struct outage_conflict){0};
    }
    AUTO_FREE int32_t *own = mem_array((size_t)plan->node_count + 1, sizeof *own);
    for (int i = 0; i < plan->node_count; i++) {
        own[i] = plan->nodes[i].id;
    }
    return outage_conflict_find(m, node->id, (struct outage_marks){true, own, plan->node_count});
}

static bool has_lasting_mark(const struct restart_plan *plan, const struct restart_node *node,
                             const struct model *m, char why[TEXT_MAX])
{
    const struct planned_outage *mark = planned_outage_find(m, node->id);
    struct outage_conflict conflict = restart_find_conflict(plan, node, m);
    if (mark != NULL && planned_outage_is_abandoned(mark)) {
        text_add(why, "%s, whose console is silent; ", planned_outage_text(m, mark, TEXT_BUFFER));
        planned_outage_advise(mark, why);
    } else if (outage_conflict_is_lasting(conflict)) {
        outage_conflict_explain(m, conflict, why);
        text_add(why, "; or accept the outage with --allow-outage");
    } else if (!plan->allows_outage && planned_outages_of(m)->is_denied) {
        text_add(why, "%s; allow that, or pass --allow-outage", planned_outages_of(m)->error);
    } else {
        return false;
    }
    return true;
}

bool restart_is_refused(const struct restart_plan *plan, const struct restart_node *node,
                        const struct model *m, char why[TEXT_MAX])
{
    struct outage o = outage_of(m, &node->id, 1);
    struct split_impact split = split_impact(o);
    const char *doubt = outage_find_doubt(&o, &split.temporary);
    if (has_lasting_mark(plan, node, m, why)) {
        return true;
    }
    if (!is_up(node, m)) {
        text_add(why,
                 "it is %s; see `barnabas cluster check`, or choose the other nodes with --broker",
                 absence_text(node, m, TEXT_BUFFER));
        return true;
    }
    if (doubt != NULL) {
        text_add(why, "cannot tell whether it is safe to stop: %s", doubt);
        return true;
    }
    if (model_quorum_is_lost(m)) {
        text_add(why, "there is no controller to elect new leaders");
        return true;
    }
    if (!plan->allows_outage && restart_causes_outage(node, m, why)) {
        text_add(why,
                 ", although no replica is missing; see `barnabas cluster what-if --broker %d`, or "
                 "accept "
                 "that with --allow-outage",
                 (int)node->id);
        return true;
    }
    if (!plan->allows_outage && outage_prevents_rejoin(m, node->id, why)) {
        text_add(why, "; correct that, or accept it with --allow-outage");
        return true;
    }
    return false;
}

/* Names the first other broker that is down or out of sync, which is what the wait depends on. */
static void add_cause(const struct model *m, int32_t restarting, char why[TEXT_MAX])
{
    for (int i = 0; i < m->broker_count; i++) {
        int32_t id = m->brokers[i].id;
        bool responds = model_broker_responds(m, id);
        if (id != restarting && (!responds || restart_count_lagging(m, id) > 0)) {
            text_add(why, "; broker %d is %s", (int)id,
                     responds ? "out of sync" : broker_absence_text(&m->brokers[i], TEXT_BUFFER));
            return;
        }
    }
}

bool restart_must_wait(const struct restart_plan *plan, const struct restart_node *node,
                       const struct model *m, char why[TEXT_MAX])
{
    struct outage_conflict conflict = restart_find_conflict(plan, node, m);
    if (conflict.exists) {
        outage_conflict_explain(m, conflict, why);
        return true;
    }
    struct outage o = outage_of(m, &node->id, 1);
    struct model_impact impact =
        plan->allows_outage ? split_impact(o).temporary : outage_impact(&o);
    o.controller_link = plan->allows_outage && !impact.loses_quorum ? NULL : o.controller_link;
    struct outage_verdict verdict = outage_judge(&o, &impact);
    if (verdict.safety != OUTAGE_SAFE) {
        text_add(why, "%s", verdict.why);
        add_cause(m, node->id, why);
        return true;
    }
    /* Someone else may be restarting that node. */
    FOR_EACH(other, plan->nodes, plan->node_count) {
        if (!is_up(other, m)) {
            text_add(why, "%s %d is %s", restart_node_role(other), (int)other->id,
                     absence_text(other, m, TEXT_BUFFER));
            return true;
        }
    }
    return false;
}

int restart_count_lagging(const struct model *m, int32_t broker)
{
    int count = 0;
    FOR_EACH_PARTITION(p, m) {
        const struct model_replica *r = model_find_replica(p, broker);
        count += r != NULL && p->leader != MODEL_NO_BROKER && model_replica_is_missing(r);
    }
    return count;
}

static bool has_caught_up(const struct model *m, const struct model_voter *v, int64_t fetch_ms)
{
    return v->node == m->quorum.leader ||
           (model_voter_is_dependable(m, v) &&
            (model_known(v->last_caught_ms) ? v->last_caught_ms > fetch_ms : v->lag == 0));
}

bool restart_is_rejoining(const struct restart_node *node, const struct model *m, int64_t fetch_ms,
                          char why[TEXT_MAX])
{
    const char *unread = model_freshness_of(m, 1u << MODEL_CLUSTER | 1u << MODEL_QUORUM).why;
    const struct model_voter *v = model_find_voter(m, node->id);
    int lagging = restart_count_lagging(m, node->id);
    if (unread != NULL) {
        text_add(why, "%s", unread);
    } else if (!is_up(node, m)) {
        text_add(why, "the cluster does not list it as up");
    } else if (lagging > 0) {
        text_add(why, "%s of its replicas %s out of sync", TEXT_COUNT(lagging),
                 lagging == 1 ? "is" : "are");
    } else if (v != NULL && !has_caught_up(m, v, fetch_ms)) {
        text_add(why, "it has not caught up with the metadata quorum");
    } else {
        return false;
    }
    return true;
}
