/* Makes the changes that a goal requires, greedily. Large partitions go first, because they are the
 * hardest to fit. */
#include "common/placement/planner.h"

/* Takes back the changes to a partition that cannot reach its goal. */
static void revert_if_blocked(struct planner *p, struct item *it)
{
    while (it->cause != PLACEMENT_CAUSE_NONE && it->count > it->original_count) {
        planner_count_replica(p, it, it->brokers[--it->count], -1);
    }
    for (int i = 0; it->cause != PLACEMENT_CAUSE_NONE && i < it->count; i++) {
        planner_move(p, it, it->brokers[i], it->original[i]);
    }
}

static bool has_leaving_replica(const struct planner *p, const struct item *it)
{
    bool leaves = FIND_INDEX(i, it->count, planner_must_leave(p, it, i)) >= 0;
    return leaves && (p->goal.kind != PLACEMENT_TOPICS || it->partition->selected);
}

/* Replaces one lost replica, or one intact replica, of those that must leave. Returns false if none
 * is left or it cannot be replaced. */
static bool replace_one(struct planner *p, struct item *it, bool lost)
{
    for (int i = 0; i < it->count && it->cause == PLACEMENT_CAUSE_NONE; i++) {
        if (planner_must_leave(p, it, i) && planner_is_lost(p, it, i) == lost) {
            enum limit limit = lost ? LIMIT_RESERVE : LIMIT_THRESHOLD;
            it->stuck_on = it->brokers[i];
            it->cause = it->obstacle != PLACEMENT_CAUSE_NONE
                            ? it->obstacle
                            : planner_place(p, it, it->brokers[i], limit, INT_MAX);
            return it->cause == PLACEMENT_CAUSE_NONE;
        }
    }
    return false;
}

void planner_vacate(struct planner *p)
{
    planner_select(p, has_leaving_replica, planner_largest_first);
    /* If space is short, every partition gets a second copy before any gets a third. */
    bool unfinished = true;
    for (int copies = 1; unfinished; copies++) {
        unfinished = false;
        for (int i = 0; i < p->order_count; i++) {
            unfinished |=
                p->order[i]->live_replica_count > copies || replace_one(p, p->order[i], true);
        }
    }
    for (int i = 0; i < p->order_count; i++) {
        while (replace_one(p, p->order[i], false)) {
        }
        if (p->goal.kind == PLACEMENT_TOPICS) {
            revert_if_blocked(p, p->order[i]);
        }
    }
}

/* A cancellation deletes all new replicas. It must keep the leader, and may delete a complete copy
 * only if every original replica is in sync. */
int planner_find_cancellable(const struct planner *p, const struct item *it)
{
    if (p->goal.kind != PLACEMENT_VACATE || it->original_count != it->partition->replica_count) {
        return NONE;
    }
    int destination = NONE;
    bool keeps_leader = false;
    bool deletes_replica = false;
    bool has_lagging_original = false;
    for (int i = 0; i < it->original_count; i++) {
        const struct placement_replica *r = &it->partition->replicas[i];
        if (r->adding) {
            destination = p->nodes[it->original[i]].excluded ? it->original[i] : destination;
            deletes_replica |= r->in_sync || r->eligible;
        } else {
            keeps_leader |= r->broker == it->partition->leader;
            has_lagging_original |= !r->in_sync;
        }
    }
    return keeps_leader && !(deletes_replica && has_lagging_original) ? destination : NONE;
}

static void remove_least_needed(struct planner *p, struct item *it)
{
    const int *of_topic = planner_topic_counts(p, it->topic, REPLICAS);
    struct score best = NO_SCORE;
    int at = 0;
    for (int i = 0; i < it->count; i++) {
        int b = it->brokers[i];
        struct score score = {{!planner_will_be_in_sync(it, b), i > 0, in_rack(p, it, b, b),
                               of_topic[b], p->nodes[b].load[measure_of(it)]}};
        if (p->nodes[b].broker->id != it->partition->leader && is_better(&score, &best)) {
            best = score;
            at = i;
        }
    }
    planner_count_replica(p, it, it->brokers[at], -1);
    ARRAY_REMOVE(it->brokers, it->count, at, 1);
}

static bool is_selected(UNUSED const struct planner *p, const struct item *it)
{
    return it->partition->selected;
}

void planner_resize(struct planner *p)
{
    planner_select(p, is_selected, planner_largest_first);
    for (int i = 0; i < p->order_count; i++) {
        struct item *it = p->order[i];
        int own = it->partition->replication_factor;
        int wanted = own > 0 ? own : MAX(p->goal.replication_factor, 1);
        if (it->count != wanted || it->obstacle == PLACEMENT_CAUSE_REASSIGNING) {
            it->cause = it->obstacle;
        }
        while (it->cause == PLACEMENT_CAUSE_NONE && it->count > wanted) {
            remove_least_needed(p, it);
        }
        while (it->cause == PLACEMENT_CAUSE_NONE && it->count < wanted) {
            it->cause = planner_place(p, it, NONE, LIMIT_THRESHOLD, INT_MAX);
        }
        revert_if_blocked(p, it);
    }
}

/* Moves replicas off the named brokers until enough are elsewhere. The last one stays, and the
 * replication factor grows instead: to move it would only shift the risk to another rack. */
static void add_survivors(struct planner *p, struct item *it)
{
    while (it->cause == PLACEMENT_CAUSE_NONE) {
        int survivors = 0;
        int at_risk = 0;
        int from = NONE;
        for (int i = 0; i < it->count; i++) {
            const struct node *n = &p->nodes[it->brokers[i]];
            survivors += !n->named && n->broker->alive && !n->broker->slow;
            at_risk += n->named;
            from = n->named && at_risk > 1 ? it->brokers[i] : from;
        }
        if (survivors >= MAX(MIN(it->partition->min_isr, it->count), 1)) {
            return;
        }
        it->cause = it->obstacle != PLACEMENT_CAUSE_NONE
                        ? it->obstacle
                        : planner_place(p, it, from, LIMIT_THRESHOLD, INT_MAX);
    }
}

void planner_survive(struct planner *p)
{
    planner_select(p, is_selected, NULL);
    for (int i = 0; i < p->order_count; i++) {
        add_survivors(p, p->order[i]);
        revert_if_blocked(p, p->order[i]);
    }
}
