/* The steps that all goals share: the accounting of a move, and the choice of its destination. */
#include "common/placement/planner.h"

/* Small topics take turns with one array, so that memory does not grow as topics times brokers. */
const int *planner_topic_counts(struct planner *p, struct topic *t, enum measure measure)
{
    if (t->counts == NULL) {
        if (p->shared_by != NULL) {
            p->shared_by->counts = NULL;
        }
        p->shared_by = t;
        t->counts = memset(p->shared_counts, 0, 2 * (size_t)p->node_count * sizeof(int));
        for (const struct item *it = t->items; it < t->items + t->item_count; it++) {
            for (int i = 0; i < it->count; i++) {
                t->counts[it->brokers[i]]++;
            }
            if (it->leader != NONE) {
                t->counts[p->node_count + it->leader]++;
            }
        }
    }
    return measure == LEADERS ? t->counts + p->node_count : t->counts;
}

void planner_count_replica(struct planner *p, const struct item *it, int broker, int sign)
{
    struct node *n = &p->nodes[broker];
    if (it->topic->counts != NULL) {
        it->topic->counts[broker] += sign;
    }
    it->topic->replica_count += sign;
    n->load[BYTES] += sign * it->bytes;
    n->load[REPLICAS] += sign;
    n->incoming_bytes += had_replica(it, broker) ? 0 : sign * it->space_bytes;
}

void planner_move(struct planner *p, struct item *it, int from, int to)
{
    int at = from == NONE ? it->count++ : position(it->brokers, it->count, from);
    int home = position(it->original, it->original_count, to);
    /* A replica that returns to its broker also returns to its position in the list. */
    if (home != NONE) {
        it->brokers[at] = it->brokers[home];
        at = home;
    }
    it->brokers[at] = to;
    if (from != NONE) {
        planner_count_replica(p, it, from, -1);
    }
    planner_count_replica(p, it, to, 1);
}

bool planner_is_changed(const struct item *it)
{
    return it->count != it->original_count ||
           memcmp(it->brokers, it->original, (size_t)it->count * sizeof *it->brokers) != 0;
}

bool planner_will_be_in_sync(const struct item *it, int broker)
{
    int at = position(it->original, it->original_count, broker);
    return at == NONE || it->partition->replicas[at].in_sync;
}

bool planner_must_leave(const struct planner *p, const struct item *it, int at)
{
    return p->nodes[it->brokers[at]].excluded ||
           (p->goal.kind == PLACEMENT_VACATE && it->brokers[at] == it->original[at] &&
            it->partition->replicas[at].lost);
}

bool planner_is_lost(const struct planner *p, const struct item *it, int at)
{
    return it->partition->replicas[at].lost || !p->nodes[it->original[at]].broker->alive;
}

int planner_largest_first(const void *a, const void *b)
{
    const struct item *x = *(struct item *const *)a;
    const struct item *y = *(struct item *const *)b;
    return x->bytes != y->bytes ? (x->bytes > y->bytes ? -1 : 1) : (x > y) - (x < y);
}

void planner_select(struct planner *p, bool (*test)(const struct planner *p, const struct item *it),
                    int (*compare)(const void *a, const void *b))
{
    p->order_count = 0;
    for (int i = 0; i < p->item_count; i++) {
        if (test(p, &p->items[i])) {
            p->order[p->order_count++] = &p->items[i];
        }
    }
    if (compare != NULL) {
        qsort(p->order, (size_t)p->order_count, sizeof(struct item *), compare);
    }
}

/* Returns the reason why the broker cannot take a new replica. A higher cause is a nearer miss. */
static enum placement_cause check_destination(const struct planner *p, const struct item *it,
                                              int broker, enum limit limit, int max_in_rack)
{
    const struct node *n = &p->nodes[broker];
    if (!n->usable || has_replica(it, broker) || had_replica(it, broker)) {
        return PLACEMENT_CAUSE_NO_BROKER;
    }
    /* A broker without a rack may stand anywhere, so a copy to it repairs nothing for certain. */
    if (p->rack_counts[n->rack] > max_in_rack ||
        (p->goal.kind == PLACEMENT_RACKS && n->broker->rack == NULL)) {
        return PLACEMENT_CAUSE_RACK;
    }
    return it->partition->pinned                  ? PLACEMENT_CAUSE_PINNED
           : !has_room(n, it->space_bytes, limit) ? PLACEMENT_CAUSE_NO_SPACE
                                                  : PLACEMENT_CAUSE_NONE;
}

enum placement_cause planner_place(struct planner *p, struct item *it, int from, enum limit limit,
                                   int max_in_rack)
{
    const int *of_topic = planner_topic_counts(p, it->topic, REPLICAS);
    memset(p->rack_counts, 0, (size_t)p->node_count * sizeof *p->rack_counts);
    for (int i = 0; i < it->count; i++) {
        bool stays = it->brokers[i] != from && !planner_must_leave(p, it, i);
        p->rack_counts[p->nodes[it->brokers[i]].rack] += stays;
    }
    enum placement_cause nearest = PLACEMENT_CAUSE_NO_BROKER;
    struct score best = NO_SCORE;
    int chosen = NONE;
    for (int b = 0; b < p->node_count; b++) {
        const struct node *n = &p->nodes[b];
        /* These brokers can change neither the choice nor the cause. */
        if (!n->usable ||
            (nearest >= PLACEMENT_CAUSE_RACK && p->rack_counts[n->rack] > max_in_rack) ||
            (nearest == PLACEMENT_CAUSE_NO_SPACE && !has_room(n, it->space_bytes, limit))) {
            continue;
        }
        int headroom = has_room(n, it->space_bytes, LIMIT_HYSTERESIS)
                           ? 2
                           : has_room(n, it->space_bytes, LIMIT_THRESHOLD);
        struct score score = {{!n->broker->slow, -p->rack_counts[n->rack], headroom, -of_topic[b],
                               -n->load[measure_of(it)]}};
        if (!is_better(&score, &best)) {
            continue;
        }
        enum placement_cause cause = check_destination(p, it, b, limit, max_in_rack);
        nearest = MAX(nearest, cause);
        if (cause == PLACEMENT_CAUSE_NONE) {
            best = score;
            chosen = b;
        }
    }
    if (chosen == NONE) {
        return nearest;
    }
    planner_move(p, it, from, chosen);
    return PLACEMENT_CAUSE_NONE;
}
