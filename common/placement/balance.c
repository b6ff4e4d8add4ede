/* Balances by local search: sweeps over the partitions apply improvements until none is left. Each
 * one lowers the variance of a measure without raising that of a more important measure, so the
 * search ends.
 *
 * The early sweeps only move from above the mean to below it, which keeps the number of moves low.
 * Destinations are kept sorted by load, so a sweep seldom looks at more than a few per replica. */
#include "common/placement/planner.h"

enum {
    TOLERANCE_DIVISOR = 20, /* A difference under 1/20 of the mean load is not worth a copy. */
    SWAP_CANDIDATES = 32,
    MAX_GROUPS = 8,
    /* A search starts no sweep after this much work, which takes about a second. Only hundreds of
     * thousands of partitions need more; their plan is then valid, but less even than possible. */
    MAX_WORK = 400000000,
    WORK_PER_PARTITION = 60, /* The unit is a look at one destination. */
    WORK_PER_SWAP = 8
};

/* The conditions under which one sweep moves a replica or a leadership. */
struct rule {
    int topic_gap;   /* The source must have at least this many more of the topic. */
    bool evens_load; /* The move must even out the brokers' totals. */
    /* If not 0, both brokers must be at least this fraction of the move away from the mean: that of
     * the totals if `evens_load` is set, and otherwise that of the topic. */
    double from_mean;
};

/* The destinations in one rack, least loaded first. The last group has all the remaining racks. */
struct group {
    int *brokers;
    int count;
};

struct search {
    struct planner *p;
    struct rule rule;
    int64_t work;
    double mean[MEASURE_COUNT];
    double least_space_bytes[LEADERS]; /* Of the partitions that are balanced by each measure. */
    struct group groups[LEADERS][MAX_GROUPS];
    int *group_of; /* For each broker. */
    bool spares_leaders; /* Only followers may move. */
};

struct candidate {
    struct score score;
    int from;
    int to;
};

/* Restores the order of the broker's groups, which are almost sorted, and drops full brokers. */
static void sort_groups(struct search *s, int broker)
{
    const struct node *nodes = s->p->nodes;
    for (enum measure m = BYTES; m < LEADERS; m++) {
        struct group *g = &s->groups[m][s->group_of[broker]];
        int count = g->count;
        g->count = 0;
        for (int i = 0; i < count; i++) {
            int b = g->brokers[i];
            if (b == broker && !has_room(&nodes[b], s->least_space_bytes[m], LIMIT_HYSTERESIS)) {
                continue;
            }
            int at = g->count++;
            for (; at > 0 && nodes[g->brokers[at - 1]].load[m] > nodes[b].load[m]; at--) {
                g->brokers[at] = g->brokers[at - 1];
            }
            g->brokers[at] = b;
        }
    }
}

static bool is_destination(const struct planner *p, const struct node *n)
{
    return n->usable && !n->broker->slow && (p->goal.kind != PLACEMENT_FILL || n->named);
}

static void group_destinations(struct search *s)
{
    struct planner *p = s->p;
    s->least_space_bytes[BYTES] = s->least_space_bytes[REPLICAS] = (double)INT64_MAX;
    for (int i = 0; i < p->order_count; i++) {
        double *least = &s->least_space_bytes[measure_of(p->order[i])];
        *least = MIN(*least, p->order[i]->space_bytes);
    }
    s->group_of = arena_array(&p->scratch, (size_t)p->node_count + 1, sizeof(int));
    for (int b = 0, racks = 0; b < p->node_count; b++) {
        const struct node *n = &p->nodes[b];
        bool has_own = n->broker->rack != NULL && racks < MAX_GROUPS - 1;
        s->group_of[b] = n->rack < b ? s->group_of[n->rack] : has_own ? racks++ : MAX_GROUPS - 1;
        for (enum measure m = BYTES; m < LEADERS && is_destination(p, n); m++) {
            struct group *g = &s->groups[m][s->group_of[b]];
            if (g->brokers == NULL) {
                g->brokers = arena_array(&p->scratch, (size_t)p->node_count, sizeof(int));
            }
            g->brokers[g->count++] = b;
        }
        sort_groups(s, b);
    }
}

static void move_replica(struct search *s, struct item *it, int from, int to)
{
    planner_move(s->p, it, from, to);
    sort_groups(s, from);
    sort_groups(s, to);
}

/* Returns true if the goal lets the balance add copies, and not only redirect the required ones. */
static bool may_add_replicas(const struct planner *p, const struct item *it)
{
    return p->goal.kind == PLACEMENT_FILL || p->goal.kind == PLACEMENT_BYTES ||
           (p->goal.kind == PLACEMENT_TOPICS && it->partition->selected);
}

static bool may_change(const struct planner *p, const struct item *it)
{
    return it->obstacle == PLACEMENT_CAUSE_NONE && it->cause == PLACEMENT_CAUSE_NONE &&
           (may_add_replicas(p, it) || planner_is_changed(it));
}

static bool may_leave(const struct planner *p, const struct item *it, int from)
{
    return !had_replica(it, from) || (may_add_replicas(p, it) && p->nodes[from].broker->alive);
}

static bool may_arrive(const struct planner *p, const struct item *it, int from, int to)
{
    const struct node *n = &p->nodes[to];
    bool accepts = had_replica(it, to)
                       ? n->usable && may_add_replicas(p, it)
                       : has_room(n, it->space_bytes, LIMIT_HYSTERESIS) && is_destination(p, n);
    return accepts && !has_replica(it, to) &&
           in_rack(p, it, to, from) <= in_rack(p, it, from, from);
}

/* Returns true if shifting `amount` narrows the gap between two brokers enough to justify a copy.
 * The margins keep growing logs from producing a new plan each time. */
static inline bool narrows_gap(const struct search *s, enum measure measure, int from, int to,
                               int64_t amount)
{
    int64_t gap = s->p->nodes[from].load[measure] - s->p->nodes[to].load[measure];
    return amount > 0 && 3 * amount <= 2 * gap &&
           (double)gap * TOLERANCE_DIVISOR > s->mean[measure];
}

/* Tests the rule's conditions on the totals. If they fail, they fail for any fuller destination. */
static inline bool suits_load(const struct search *s, const struct item *it, int from, int to)
{
    enum measure measure = measure_of(it);
    int64_t amount = MAX(it->bytes, 1);
    int64_t high = s->p->nodes[from].load[measure];
    int64_t low = s->p->nodes[to].load[measure];
    if (!s->rule.evens_load) {
        /* A fill must not widen a gap, or PLACEMENT_BYTES would move the replica back. */
        return s->p->goal.kind != PLACEMENT_FILL || amount < high - low;
    }
    double margin = s->rule.from_mean * (double)amount;
    return narrows_gap(s, measure, from, to, amount) &&
           (margin <= 0 ||
            MIN((double)high - s->mean[measure], s->mean[measure] - (double)low) >= margin);
}

/* Returns the most replicas of the topic that the rule allows on a destination. */
static int topic_limit(const struct search *s, const struct item *it, int on_source)
{
    int limit = on_source - s->rule.topic_gap;
    if (s->rule.evens_load) {
        return limit;
    }
    double share = (double)it->topic->replica_count / s->p->usable_count;
    /* Rounding up its share of every small topic would make a new broker the fullest. */
    double below = s->p->goal.kind == PLACEMENT_FILL ? 1 : s->rule.from_mean;
    if (share < below || (s->rule.from_mean > 0 && on_source - share < s->rule.from_mean)) {
        return NONE;
    }
    return below > 0 ? MIN(limit, (int)(share - below)) : limit;
}

/* A partition that is only just small may be balanced by bytes in the next plan. Returns true if
 * that could move it back. */
static bool may_bounce(const struct planner *p, const struct item *it, int from, int to)
{
    return it->bytes == 0 && it->partition->size_bytes > p->small_bytes / 2 &&
           p->nodes[to].load[BYTES] > p->nodes[from].load[BYTES];
}

/* A fill replaces followers, and then chooses which leaders must change. Returns the merit of that,
 * in halves of a replica of the topic. It only breaks ties if the source has no surplus. */
static int bonus_for_spared_leader(const struct planner *p, const struct item *it, int from,
                                   int on_source)
{
    if (p->goal.kind != PLACEMENT_FILL || from == it->original[0]) {
        return 0;
    }
    return (on_source - 1) * p->usable_count >= it->topic->replica_count ? 3 : 1;
}

/* Looks among the group's brokers for a better move than *best. */
static void search_group(struct search *s, struct item *it, int from, struct group g,
                         struct candidate *best)
{
    struct planner *p = s->p;
    enum measure measure = measure_of(it);
    const int *of_topic = planner_topic_counts(p, it->topic, REPLICAS);
    int limit = topic_limit(s, it, of_topic[from]);
    int spared_leader_bonus = bonus_for_spared_leader(p, it, from, of_topic[from]);
    for (int i = 0; i < g.count && limit >= 0; i++) {
        int to = g.brokers[i];
        s->work++;
        if (of_topic[to] > limit) {
            continue;
        }
        if (!suits_load(s, it, from, to)) {
            return;
        }
        if (!may_bounce(p, it, from, to) && may_arrive(p, it, from, to)) {
            struct score score = {{in_rack(p, it, from, from) - in_rack(p, it, to, from),
                                   2 * (of_topic[from] - of_topic[to]) + spared_leader_bonus,
                                   p->nodes[from].load[measure] - p->nodes[to].load[measure]}};
            if (is_better(&score, &best->score)) {
                *best = (struct candidate){score, from, to};
            }
            limit = of_topic[to] - 1;
        }
    }
}

static bool improve_replicas(struct search *s, struct item *it)
{
    struct planner *p = s->p;
    struct candidate best = {NO_SCORE, NONE, NONE};
    for (int i = 0; i < it->count; i++) {
        int from = it->brokers[i];
        if (!may_leave(p, it, from) || (s->spares_leaders && from == it->original[0])) {
            continue;
        }
        for (int k = 0; k < MAX_GROUPS; k++) {
            struct group g = s->groups[measure_of(it)][k];
            if (g.count > 0 && suits_load(s, it, from, g.brokers[0]) &&
                (k == MAX_GROUPS - 1 ||
                 in_rack(p, it, g.brokers[0], from) <= in_rack(p, it, from, from))) {
                search_group(s, it, from, g, &best);
            }
        }
        /* A fill may also undo a move, or take the replica from another broker instead. */
        for (int k = 0; k < it->count && p->goal.kind == PLACEMENT_FILL; k++) {
            if (it->brokers[k] != it->original[k]) {
                search_group(s, it, from, (struct group){&it->original[k], 1}, &best);
            }
        }
    }
    if (best.from != NONE) {
        move_replica(s, it, best.from, best.to);
    }
    return best.from != NONE;
}

/* Exchanges the planned replica on broker `a` for a larger or smaller one of the same topic. This
 * evens out bytes when partitions differ in size, and adds no move. */
static bool swap_replica(struct search *s, struct item *it, int a)
{
    const struct planner *p = s->p;
    const struct topic *t = it->topic;
    for (int i = 1; i < t->item_count && i <= SWAP_CANDIDATES; i++) {
        struct item *other = &t->items[((int)(it - t->items) + i) % t->item_count];
        int64_t amount = it->bytes - other->bytes;
        s->work += WORK_PER_SWAP;
        for (int k = 0; k < other->count; k++) {
            int b = other->brokers[k];
            if ((narrows_gap(s, BYTES, a, b, amount) || narrows_gap(s, BYTES, b, a, -amount)) &&
                may_leave(p, other, b) && may_arrive(p, it, a, b) && may_arrive(p, other, b, a) &&
                may_change(p, other)) {
                move_replica(s, it, a, b);
                move_replica(s, other, b, a);
                return true;
            }
        }
    }
    return false;
}

static bool swap_replicas(struct search *s)
{
    bool improved = false;
    for (int i = 0; i < s->p->order_count; i++) {
        struct item *it = s->p->order[i];
        for (int k = 0; k < it->count; k++) {
            improved |= !had_replica(it, it->brokers[k]) && swap_replica(s, it, it->brokers[k]);
        }
    }
    return improved;
}

/* Sweeps the partitions with each rule in turn, until no rule finds an improvement. */
static void sweep(struct search *s, const struct rule *rules, size_t count,
                  bool (*improve)(struct search *s, struct item *it))
{
    for (size_t turn = 0, idle = 0; idle < count && s->work < MAX_WORK; turn++) {
        s->work += (int64_t)s->p->order_count * WORK_PER_PARTITION;
        idle++;
        s->rule = rules[turn % count];
        for (int i = 0; i < s->p->order_count; i++) {
            idle = improve(s, s->p->order[i]) ? 0 : idle;
        }
    }
}

static struct search begin_search(struct planner *p)
{
    struct search s = {.p = p};
    for (enum measure m = BYTES; m < MEASURE_COUNT; m++) {
        for (int b = 0; b < p->node_count; b++) {
            s.mean[m] += (double)p->nodes[b].load[m];
        }
        s.mean[m] /= MAX(p->usable_count, 1);
    }
    return s;
}

/* Returns true if only a lack of space keeps a replica from a broker that is below its share. */
static bool is_underfilled(const struct search *s, int to)
{
    const struct planner *p = s->p;
    const struct node *n = &p->nodes[to];
    for (int i = 0; i < p->order_count; i++) {
        const struct item *it = p->order[i];
        enum measure m = measure_of(it);
        int64_t amount = MAX(it->bytes, 1);
        if (!has_room(n, it->space_bytes, LIMIT_HYSTERESIS) && !has_replica(it, to) &&
            (n->load[m] == 0 || (double)(n->load[m] + amount) <= s->mean[m]) &&
            ARRAY_ANY(from, it->brokers, it->count,
                      may_leave(p, it, *from) && narrows_gap(s, m, *from, to, amount) &&
                          in_rack(p, it, to, *from) <= in_rack(p, it, *from, *from))) {
            return true;
        }
    }
    return n->load[BYTES] == 0 && !has_room(n, p->mean_size_bytes, LIMIT_HYSTERESIS);
}

/* Each topic starts at another partition. Topics often have the same layout, so a fill that moved
 * the first partition of each would take all its leaders from one broker. */
static int64_t turn_in_topic(const struct item *it)
{
    uint32_t start = ((uint32_t)it->partition->topic * UINT32_C(2654435761)) >> 16;
    return (it - it->topic->items + start) % it->topic->item_count;
}

/* Interleaves the topics in proportion to their sizes. A fill ends when the broker has its share of
 * the bytes. If it took topic after topic, and the first ones gave it larger partitions than
 * average, the last topic would get far less than its share. */
static int interleave_topics(const void *a, const void *b)
{
    const struct item *x = *(struct item *const *)a;
    const struct item *y = *(struct item *const *)b;
    int64_t x_place = (2 * turn_in_topic(x) + 1) * y->topic->item_count;
    int64_t y_place = (2 * turn_in_topic(y) + 1) * x->topic->item_count;
    return x_place != y_place ? (x_place < y_place ? -1 : 1) : (x > y) - (x < y);
}

void planner_balance_replicas(struct planner *p)
{
    static const struct rule topics_first[] = {{2, false, 1},  {2, false, 0.001}, {2, false, 0},
                                               {2, true, 0.5}, {1, true, 0.5},    {1, true, 0}};
    static const struct rule bytes_first[] = {
        {2, true, 0.5}, {1, true, 0.5}, {1, true, 0}, {INT_MIN / 2, true, 0}};
    /* Moving large partitions evens out bytes soonest, but a new broker must not get only those. */
    planner_select(p, may_change,
                   p->goal.kind == PLACEMENT_BYTES  ? planner_largest_first
                   : p->goal.kind == PLACEMENT_FILL ? interleave_topics
                                                    : NULL);
    struct search s = begin_search(p);
    group_destinations(&s);
    if (p->goal.kind == PLACEMENT_BYTES) {
        sweep(&s, bytes_first, sizeof bytes_first / sizeof *bytes_first, improve_replicas);
        return;
    }
    /* A fill first takes what it can from followers. The controller plans again after each step,
     * when the new broker may have its leaders already. If only broker 3 then has a surplus, 3,1,2
     * must not become 4,1,2 while 1,3,2 could become 1,4,2. */
    if (p->goal.kind == PLACEMENT_FILL) {
        s.spares_leaders = true;
        sweep(&s, topics_first, 1, improve_replicas);
        s.spares_leaders = false;
    }
    do {
        sweep(&s, topics_first, sizeof topics_first / sizeof *topics_first, improve_replicas);
    } while (s.work < MAX_WORK && swap_replicas(&s));
    for (int b = 0; b < p->node_count && p->goal.kind == PLACEMENT_FILL; b++) {
        struct node *n = &p->nodes[b];
        n->is_underfilled = n->named && n->usable && is_underfilled(&s, b);
    }
}

static bool may_lead(const struct planner *p, const struct item *it, int broker)
{
    const struct node *n = &p->nodes[broker];
    bool restores = p->goal.kind == PLACEMENT_LEADERS && p->goal.broker_count > 0;
    bool has_drawback = ARRAY_ANY(r, it->partition->replicas, it->partition->replica_count,
                                  r->broker == n->broker->id && r->rank != LEADER_HEALTHY);
    return n->usable && !n->broker->slow && !n->broker->evacuated && !has_drawback &&
           planner_will_be_in_sync(it, broker) &&
           (!restores || n->named || n->broker->id == it->partition->leader);
}

/* A fill changes a leader only to give a filled broker its share, or if its replica leaves. */
static bool suits_fill(const struct search *s, const struct item *it, int to)
{
    const struct node *n = &s->p->nodes[to];
    if (s->p->goal.kind != PLACEMENT_FILL || to == it->original[0]) {
        return true;
    }
    double share = s->mean[LEADERS];
    bool has_surplus = (double)s->p->nodes[it->leader].load[LEADERS] >= share + 1;
    return s->rule.evens_load && (n->named ? (double)n->load[LEADERS] < share
                                           : has_surplus && !has_replica(it, it->original[0]));
}

static void count_leader(struct planner *p, const struct item *it, int sign)
{
    p->nodes[it->leader].load[LEADERS] += sign;
    if (it->topic->counts != NULL) {
        it->topic->counts[p->node_count + it->leader] += sign;
    }
}

static bool improve_leader(struct search *s, struct item *it)
{
    struct planner *p = s->p;
    struct rule rule = s->rule;
    struct candidate best = {NO_SCORE, it->leader, NONE};
    for (int i = 0; i < it->count; i++) {
        int to = it->brokers[i];
        int64_t high = p->nodes[it->leader].load[LEADERS];
        int64_t low = p->nodes[to].load[LEADERS];
        bool off_mean = rule.from_mean <= 0 || ((double)high - s->mean[LEADERS] >= rule.from_mean &&
                                                s->mean[LEADERS] - (double)low >= rule.from_mean);
        if (high - low < (rule.evens_load ? 2 : 1) || !off_mean) {
            continue;
        }
        const int *of_topic = planner_topic_counts(p, it->topic, LEADERS);
        int topic_gap = of_topic[it->leader] - of_topic[to];
        struct score score = {{topic_gap, -low}};
        if (topic_gap >= rule.topic_gap && may_lead(p, it, to) && suits_fill(s, it, to) &&
            is_better(&score, &best.score)) {
            best = (struct candidate){score, it->leader, to};
        }
    }
    if (best.to != NONE) {
        count_leader(p, it, -1);
        it->leader = best.to;
        count_leader(p, it, 1);
    }
    return best.to != NONE;
}

/* A repair that replaces only followers keeps the leader, which may be chosen for its traffic. */
static bool keeps_leader(const struct planner *p, const struct item *it)
{
    enum placement_kind kind = p->goal.kind;
    return (kind == PLACEMENT_VACATE || kind == PLACEMENT_RACKS || kind == PLACEMENT_DISKS) &&
           it->leader == it->original[0];
}

/* An evacuated broker stays the preferred replica, or its return would not restore its leaders. */
static bool awaits_return(const struct planner *p, const struct item *it)
{
    return it->original_count > 0 && it->brokers[0] == it->original[0] &&
           p->nodes[it->brokers[0]].broker->evacuated;
}

void planner_balance_leaders(struct planner *p)
{
    static const struct rule rules[] = {
        {2, true, 0.5}, {1, true, 0.5}, {1, true, 0}, {INT_MIN, true, 0}, {2, false, 0}};
    p->order_count = 0;
    FOR_EACH_MUTABLE(it, p->items, p->item_count) {
        if (it->count == 0) {
            continue;
        }
        int first = FIND_INDEX(i, it->count, may_lead(p, it, it->brokers[i]));
        /* A plan that copies data changes only the leaders of the partitions that it moves. A
         * preferred leader that is briefly unavailable keeps its other partitions. */
        bool selected = p->goal.kind == PLACEMENT_LEADERS ? first == 0 : planner_is_changed(it);
        it->elects =
            it->obstacle == PLACEMENT_CAUSE_NONE && selected && first >= 0 && !awaits_return(p, it);
        it->leader = it->brokers[it->elects ? first : 0];
        count_leader(p, it, 1);
        if (it->elects && !keeps_leader(p, it)) {
            p->order[p->order_count++] = it;
        }
    }
    struct search s = begin_search(p);
    sweep(&s, rules, sizeof rules / sizeof *rules, improve_leader);
}
