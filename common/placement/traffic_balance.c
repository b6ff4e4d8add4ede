/* An attempt tries to bring every broker under a limit, with the breakout method (Morris, AAAI
 * 1993): a move must lower the weighted sum of the excess loads, and the weight of a broker rises
 * while it stays over the limit. Such a broker eventually overloads another, which passes on other
 * partitions, so swaps and chains of moves need no code of their own.
 *
 * A bisection finds the lowest limit. Further attempts, which may move only the busiest partitions,
 * then look for a shorter plan that is nearly as good. */
#include "common/placement/traffic_balance.h"

enum { MAX_ROUNDS = 2000, RESET_ROUNDS = 100, PRECISION_DIVISOR = 200, SLACK_DIVISOR = 66 };

struct item {
    struct traffic_partition from;
    int index;
    int leader;
};

struct node {
    int64_t load;
    double weight;
};

struct search {
    struct item *items; /* The partitions with traffic, the busiest first. */
    int item_count;
    struct node *nodes;
    int node_count;
    int64_t limit;
    int64_t lower_bound;
    int64_t visits;
    unsigned short random[3];
};

static int busiest_first(const void *a, const void *b)
{
    const struct item *x = a;
    const struct item *y = b;
    return x->from.rate == y->from.rate  ? x->index - y->index
           : x->from.rate > y->from.rate ? -1
                                         : 1;
}

static struct search begin_search(const struct traffic_cluster *c, struct arena *arena)
{
    struct search s = {.items = arena_array(arena, (size_t)c->partition_count + 1, sizeof *s.items),
                       .nodes = arena_array(arena, (size_t)c->broker_count + 1, sizeof *s.nodes),
                       .node_count = c->broker_count};
    int64_t total = 0;
    FOR_EACH(p, c->partitions, c->partition_count) {
        if (p->rate > 0) {
            s.items[s.item_count++] = (struct item){*p, (int)(p - c->partitions), p->leader};
            s.nodes[p->leader].load += p->rate;
            total += p->rate;
        }
    }
    qsort(s.items, (size_t)s.item_count, sizeof *s.items, busiest_first);
    s.lower_bound = MAX(s.items[0].from.rate, total / MAX(c->broker_count, 1));
    return s;
}

static int64_t peak_of(const struct search *s)
{
    int64_t peak = 0;
    FOR_EACH(n, s->nodes, s->node_count) {
        peak = MAX(peak, n->load);
    }
    return peak;
}

static void move_leader(struct search *s, struct item *it, int to)
{
    s->nodes[it->leader].load -= it->from.rate;
    s->nodes[to].load += it->from.rate;
    it->leader = to;
}

/* Returns the weighted excess that `it` causes as a partition of `broker`. If there is none, the
 * result is the distance to the limit, negated. */
static double cost_on(const struct search *s, const struct item *it, int broker)
{
    const struct node *n = &s->nodes[broker];
    int64_t excess = n->load + (broker == it->leader ? 0 : it->from.rate) - s->limit;
    return excess <= 0 ? (double)excess : n->weight * (double)MIN(excess, it->from.rate);
}

static void move_to_cheapest(struct search *s, struct item *it)
{
    int best = it->leader;
    double lowest = cost_on(s, it, best);
    for (int i = -1; i < it->from.candidate_count; i++) {
        int broker = i < 0 ? it->from.leader : it->from.candidates[i];
        double cost = cost_on(s, it, broker);
        if (cost < lowest) {
            best = broker;
            lowest = cost;
        }
    }
    s->visits += it->from.candidate_count;
    move_leader(s, it, best);
}

/* Starts from the current leaders, and moves only the `movable` busiest partitions. */
static bool attempt(struct search *s, int64_t limit, int movable)
{
    int64_t max_visits = s->visits + TRAFFIC_ATTEMPT_VISITS;
    if (limit < s->lower_bound) {
        return false;
    }
    s->limit = limit;
    FOR_EACH_MUTABLE(it, s->items, s->item_count) {
        move_leader(s, it, it->from.leader);
    }
    FOR_EACH_MUTABLE(n, s->nodes, s->node_count) {
        n->weight = 1;
    }
    for (int round = 0; round < MAX_ROUNDS && s->visits < max_visits && peak_of(s) > limit;
         round++) {
        FOR_EACH_MUTABLE(it, s->items, movable) {
            /* Random omissions keep one partition from moving back and forth forever. */
            if (s->nodes[it->leader].load > limit &&
                (round == 0 || nrand48(s->random) >> 29 != 0)) {
                move_to_cheapest(s, it);
            }
        }
        FOR_EACH_MUTABLE(n, s->nodes, s->node_count) {
            /* A broker with a very high weight would never take part in a swap again. */
            n->weight = round % RESET_ROUNDS == 0 ? 1 : n->weight;
            n->weight *= n->load > limit ? 1 + erand48(s->random) * 0.4 : 1;
        }
        s->visits += movable + s->node_count;
    }
    return peak_of(s) <= limit;
}

/* Takes back the moves that later ones have made unnecessary, and counts the others. */
static int prune_moves(struct search *s)
{
    enum { PASSES = 3 };
    for (int pass = 0; pass < PASSES; pass++) {
        for (int i = s->item_count - 1; i >= 0; i--) {
            struct item *it = &s->items[i];
            if (cost_on(s, it, it->from.leader) <= 0) {
                move_leader(s, it, it->from.leader);
            }
        }
    }
    return ARRAY_SUM(int, it, s->items, s->item_count, it->leader != it->from.leader);
}

static void keep_plan(struct search *s, struct traffic_plan *plan)
{
    plan->move_count = prune_moves(s);
    plan->peak = peak_of(s);
    FOR_EACH(it, s->items, s->item_count) {
        plan->leaders[it->index] = it->leader;
    }
}

static void lower_peak(struct search *s, struct traffic_plan *plan)
{
    int64_t low = s->lower_bound;
    while (plan->peak - low > low / PRECISION_DIVISOR + 1) {
        int64_t limit = low + (plan->peak - low) / 2;
        if (attempt(s, limit, s->item_count)) {
            keep_plan(s, plan);
        } else {
            low = limit;
        }
    }
}

static void shorten_plan(struct search *s, struct traffic_plan *plan)
{
    int64_t limit = plan->peak + plan->peak / SLACK_DIVISOR;
    int failures = 0;
    for (int movable = s->item_count; movable > 0 && failures < 3; movable = movable * 3 / 4) {
        if (!attempt(s, limit, movable)) {
            failures++;
        } else if (prune_moves(s) < plan->move_count) {
            keep_plan(s, plan);
        }
    }
}

int64_t traffic_balance_worthwhile_limit(int64_t peak)
{
    return MIN(peak / (100 + TRAFFIC_TOLERANCE_PERCENT) * 100, peak - TRAFFIC_MIN_GAIN);
}

struct traffic_plan traffic_balance_plan(const struct traffic_cluster *cluster, struct arena *arena)
{
    LOCAL_ARENA(scratch);
    struct search s = begin_search(cluster, &scratch);
    struct traffic_plan plan = {
        .leaders = arena_array(arena, (size_t)cluster->partition_count + 1, sizeof *plan.leaders),
        .peak = peak_of(&s)};
    for (int i = 0; i < cluster->partition_count; i++) {
        plan.leaders[i] = cluster->partitions[i].leader;
    }
    if (attempt(&s, traffic_balance_worthwhile_limit(plan.peak), s.item_count)) {
        keep_plan(&s, &plan);
        lower_peak(&s, &plan);
        shorten_plan(&s, &plan);
    }
    plan.visits = s.visits;
    return plan;
}

bool traffic_balance_can_reach(const struct traffic_cluster *cluster, int64_t limit)
{
    LOCAL_ARENA(scratch);
    struct search s = begin_search(cluster, &scratch);
    return attempt(&s, limit, s.item_count);
}
