/* Plans by local search. The changes that the goal requires are made greedily. Sweeps over the
 * partitions then apply improvements until none is left. Each one lowers the variance of a measure
 * without raising that of a more important measure, so the search ends.
 *
 * The early sweeps only move from above the mean to below it, which keeps the number of moves low.
 * Brokers are identified by their index in the snapshot throughout. */
#include "console/actions/kinds/placement.h"

#include <limits.h>
#include <stdlib.h>
#include <string.h>

#include "console/model/dir_contents.h"
#include "console/actions/engine/broker_load.h"

enum {
    TOLERANCE_DIVISOR = 20, /* A difference under 1/20 of the mean load is not worth a copy. */
    SMALL_DIVISOR = 16,     /* A partition under 1/16 of the mean size is balanced by count. */
    SWAP_CANDIDATES = 32,
    NONE = -1
};

enum measure { BYTES, REPLICAS, LEADERS, MEASURE_COUNT };

struct node {
    int rack;
    bool usable; /* The broker is alive, and is neither cordoned nor being drained. */
    bool responsive;
    bool may_lead;
    int64_t load[MEASURE_COUNT];
};

struct topic {
    int *replicas; /* The counts per broker. */
    int *leaders;
    double share; /* The mean number of replicas per usable broker. */
    struct item *items;
    int item_count;
};

/* A partition and its planned assignment. */
struct item {
    const struct model_partition *partition;
    struct topic *topic;
    int64_t bytes; /* 0 for a small partition. */
    int *original;
    int original_count;
    int *brokers;
    int count;
    int leader;
    bool fixed;
    const char *skip_reason;
};

struct planner {
    const struct model *m;
    struct placement_goal goal;
    int subject; /* The broker that the goal names, or NONE. */
    struct arena scratch;
    struct node *nodes;
    struct topic *topics;
    struct item *items;
    struct item **order;
    int item_count;
    double mean[MEASURE_COUNT];
};

const char *placement_obstacle(const struct model_partition *p)
{
    return model_is_reassigning(p)        ? "a reassignment is in progress"
           : p->leader == MODEL_NO_BROKER ? "the partition is offline"
                                          : NULL;
}

static int index_of(const struct model *m, int32_t id)
{
    const struct model_broker *b = model_find_broker(m, id);
    return b == NULL ? NONE : (int)(b - m->brokers);
}

static int position(const int *brokers, int count, int broker)
{
    for (int i = 0; i < count; i++) {
        if (brokers[i] == broker) {
            return i;
        }
    }
    return NONE;
}

static bool has_replica(const struct item *it, int broker)
{
    return position(it->brokers, it->count, broker) != NONE;
}

static bool had_replica(const struct item *it, int broker)
{
    return position(it->original, it->original_count, broker) != NONE;
}

static bool is_changed(const struct item *it)
{
    return it->count != it->original_count ||
           memcmp(it->brokers, it->original, (size_t)it->count * sizeof *it->brokers) != 0;
}

/* Returns true if the replica is in the ISR, or is new and so will be when the copy ends. */
static bool will_be_in_sync(const struct item *it, int broker)
{
    int at = position(it->original, it->original_count, broker);
    return at == NONE || it->partition->replicas[at].in_sync;
}

static void count_replica(struct planner *p, const struct item *it, int broker, int sign)
{
    it->topic->replicas[broker] += sign;
    p->nodes[broker].load[BYTES] += sign * it->bytes;
    p->nodes[broker].load[REPLICAS] += sign;
}

static void move_replica(struct planner *p, struct item *it, int from, int to)
{
    int at = position(it->brokers, it->count, from);
    int home = position(it->original, it->original_count, to);
    /* A replica that returns to its broker also returns to its position in the list. */
    if (home != NONE) {
        it->brokers[at] = it->brokers[home];
        at = home;
    }
    it->brokers[at] = to;
    count_replica(p, it, from, -1);
    count_replica(p, it, to, 1);
}

/* Returns true if the goal moves replicas off the broker. */
static bool is_excluded(const struct planner *p, int broker)
{
    return p->goal.kind == PLACEMENT_TOPICS
               ? !p->goal.brokers[broker]
               : p->goal.kind == PLACEMENT_DRAIN && broker == p->subject;
}

static bool is_in_scope(const struct planner *p, const struct item *it)
{
    return p->goal.kind != PLACEMENT_TOPICS || p->goal.topics[it->topic - p->topics];
}

static void load_brokers(struct planner *p)
{
    const struct model_broker *b = p->m->brokers;
    p->nodes = arena_array(&p->scratch, (size_t)p->m->broker_count + 1, sizeof *p->nodes);
    for (int i = 0; i < p->m->broker_count; i++) {
        struct node *n = &p->nodes[i];
        bool cordoned = p->goal.kind != PLACEMENT_LEADERS && model_broker_is_cordoned(&b[i]);
        n->usable = b[i].alive && !cordoned && !is_excluded(p, i);
        n->responsive = b[i].unresponsive_since_ms == 0;
        /* A broker that has replicas but leads none may have been evacuated for maintenance. */
        bool evacuated = b[i].replicas > 0 && b[i].leaders == 0;
        n->may_lead = n->usable && n->responsive &&
                      (!evacuated || i == p->subject || p->goal.kind == PLACEMENT_LEADERS);
        n->rack = i;
        for (int k = 0; k < i && b[i].rack != NULL; k++) {
            if (b[k].rack != NULL && strcmp(b[k].rack, b[i].rack) == 0) {
                n->rack = p->nodes[k].rack;
            }
        }
    }
}

static void load_partition(struct planner *p, struct item *it, const struct model_partition *from)
{
    /* The limit keeps the sums in range, whatever sizes the brokers report. */
    int64_t limit = INT64_MAX / 8 / p->item_count / (from->replica_count + 1);
    int64_t bytes = broker_load_partition_bytes(from);
    size_t count = (size_t)from->replica_count;
    size_t spare = from->topic == p->goal.topic ? (size_t)p->m->broker_count : 1;
    it->partition = from;
    it->bytes = bytes < 0 ? 0 : bytes < limit ? bytes : limit;
    it->original = arena_array(&p->scratch, 2 * count + spare, sizeof *it->original);
    it->brokers = it->original + count;
    it->leader = NONE;
    for (int i = 0; i < from->replica_count; i++) {
        int broker = index_of(p->m, from->replicas[i].broker);
        if (broker != NONE && !has_replica(it, broker)) {
            it->original[it->original_count++] = broker;
            it->brokers[it->count++] = broker;
        }
    }
    it->fixed = placement_obstacle(from) != NULL || count == 0 || it->count < from->replica_count;
}

static int compare_largest_first(const void *a, const void *b)
{
    const struct item *x = *(struct item *const *)a;
    const struct item *y = *(struct item *const *)b;
    return x->bytes != y->bytes ? (x->bytes > y->bytes ? -1 : 1) : (x > y) - (x < y);
}

static void load_partitions(struct planner *p)
{
    const struct model *m = p->m;
    int64_t total_bytes = 0;
    for (int i = 0; i < m->topic_count; i++) {
        p->item_count += m->topics[i].partition_count;
    }
    p->topics = arena_array(&p->scratch, (size_t)m->topic_count + 1, sizeof *p->topics);
    p->items = arena_array(&p->scratch, (size_t)p->item_count + 1, sizeof *p->items);
    p->order = arena_array(&p->scratch, (size_t)p->item_count + 1, sizeof(struct item *));
    struct item *it = p->items;
    for (int i = 0; i < m->topic_count; i++) {
        struct topic *t = &p->topics[i];
        t->replicas = arena_array(&p->scratch, 2 * (size_t)m->broker_count + 1, sizeof(int));
        t->leaders = t->replicas + m->broker_count;
        t->items = it;
        t->item_count = m->topics[i].partition_count;
        for (int k = 0; k < t->item_count; k++, it++) {
            it->topic = t;
            load_partition(p, it, &m->topics[i].partitions[k]);
            total_bytes += it->bytes;
        }
    }
    for (int i = 0; i < p->item_count; i++) {
        it = p->order[i] = &p->items[i];
        it->bytes = it->bytes < total_bytes / p->item_count / SMALL_DIVISOR ? 0 : it->bytes;
        for (int k = 0; k < it->count; k++) {
            count_replica(p, it, it->brokers[k], 1);
        }
    }
    /* Large partitions are the hardest to fit, but a new broker must not get only those. */
    if (p->goal.kind != PLACEMENT_SPREAD) {
        qsort(p->order, (size_t)p->item_count, sizeof(struct item *), compare_largest_first);
    }
}

static void compute_means(struct planner *p)
{
    int64_t totals[MEASURE_COUNT] = {[LEADERS] = p->item_count};
    int usable = 0;
    for (int b = 0; b < p->m->broker_count; b++) {
        usable += p->nodes[b].usable;
        totals[BYTES] += p->nodes[b].load[BYTES];
        totals[REPLICAS] += p->nodes[b].load[REPLICAS];
    }
    for (int i = 0; i < MEASURE_COUNT && usable > 0; i++) {
        p->mean[i] = (double)totals[i] / usable;
    }
    for (int i = 0; i < p->m->topic_count && usable > 0; i++) {
        for (int b = 0; b < p->m->broker_count; b++) {
            p->topics[i].share += p->topics[i].replicas[b];
        }
        p->topics[i].share /= usable;
    }
}

/* Counts the partition's replicas in the rack of `broker`, except the replica on `ignored`. */
static int in_rack(const struct planner *p, const struct item *it, int broker, int ignored)
{
    int count = 0;
    for (int i = 0; i < it->count; i++) {
        count += it->brokers[i] != ignored &&
                 (p->goal.kind != PLACEMENT_TOPICS || !is_excluded(p, it->brokers[i])) &&
                 p->nodes[it->brokers[i]].rack == p->nodes[broker].rack;
    }
    return count;
}

static enum measure measure_of(const struct item *it)
{
    return it->bytes > 0 ? BYTES : REPLICAS;
}

/* The merit of a candidate. Keys are compared in order, and higher is better. */
struct score {
    int64_t keys[5];
};
static const struct score no_score = {{INT64_MIN}};

/* Replaces *best and returns true if `candidate` is better. */
static bool keep_best(struct score *best, struct score candidate)
{
    size_t i = 0;
    while (i + 1 < sizeof best->keys / sizeof *best->keys && best->keys[i] == candidate.keys[i]) {
        i++;
    }
    bool better = candidate.keys[i] > best->keys[i];
    *best = better ? candidate : *best;
    return better;
}

/* Returns the best broker for a replica that replaces the one on `replaced`, or NONE. */
static int choose_destination(const struct planner *p, const struct item *it, int replaced)
{
    struct score best = no_score;
    int chosen = NONE;
    for (int b = 0; b < p->m->broker_count; b++) {
        const struct node *n = &p->nodes[b];
        if (n->usable && !has_replica(it, b) &&
            keep_best(&best, (struct score){{n->responsive, -in_rack(p, it, b, replaced),
                                             -it->topic->replicas[b], -n->load[measure_of(it)]}})) {
            chosen = b;
        }
    }
    return chosen;
}

static void remove_least_needed(struct planner *p, struct item *it)
{
    struct score best = no_score;
    int at = 0;
    for (int i = 0; i < it->count; i++) {
        int b = it->brokers[i];
        if (p->m->brokers[b].id != it->partition->leader &&
            keep_best(&best,
                      (struct score){{!will_be_in_sync(it, b), i > 0, in_rack(p, it, b, b),
                                      it->topic->replicas[b], p->nodes[b].load[measure_of(it)]}})) {
            at = i;
        }
    }
    count_replica(p, it, it->brokers[at], -1);
    it->count--;
    memmove(it->brokers + at, it->brokers + at + 1, (size_t)(it->count - at) * sizeof *it->brokers);
}

/* Makes the change that the goal requires of the partition, if any. Returns the reason why that is
 * impossible, or NULL. */
static const char *make_required_change(struct planner *p, struct item *it)
{
    int wanted = p->goal.replication_factor;
    int leaving = 0;
    for (int i = 0; i < it->count && is_in_scope(p, it); i++) {
        leaving += is_excluded(p, it->brokers[i]);
    }
    bool drains = leaving > 0;
    bool resizes = it->partition->topic == p->goal.topic &&
                   (it->count != wanted || model_is_reassigning(it->partition));
    if (!drains && !resizes) {
        return NULL;
    }
    if (it->fixed) {
        const char *obstacle = placement_obstacle(it->partition);
        return obstacle != NULL ? obstacle : "the replica list is invalid";
    }
    int available = 0;
    for (int b = 0; b < p->m->broker_count; b++) {
        available += p->nodes[b].usable && !has_replica(it, b);
    }
    if (available < (drains ? leaving : wanted - it->count)) {
        return drains ? "every live broker already has a replica" : "not enough live brokers";
    }
    for (int i = 0; i < it->count && drains; i++) {
        if (is_excluded(p, it->brokers[i])) {
            move_replica(p, it, it->brokers[i], choose_destination(p, it, it->brokers[i]));
        }
    }
    while (resizes && it->count > wanted) {
        remove_least_needed(p, it);
    }
    while (resizes && it->count < wanted) {
        int to = choose_destination(p, it, NONE);
        it->brokers[it->count++] = to;
        count_replica(p, it, to, 1);
    }
    return NULL;
}

static bool may_leave(const struct planner *p, const struct item *it, int from)
{
    bool any = p->goal.kind == PLACEMENT_SPREAD || p->goal.kind == PLACEMENT_BYTES ||
               (p->goal.kind == PLACEMENT_TOPICS && is_in_scope(p, it));
    return !it->fixed && (any || !had_replica(it, from));
}

static bool may_arrive(const struct planner *p, const struct item *it, int from, int to)
{
    return p->nodes[to].usable && p->nodes[to].responsive && !has_replica(it, to) &&
           (p->goal.kind != PLACEMENT_SPREAD || to == p->subject || had_replica(it, to)) &&
           in_rack(p, it, to, from) <= in_rack(p, it, from, from);
}

/* Returns true if shifting `amount` narrows the gap between two brokers enough to justify a copy.
 * The margins keep growing logs from producing a new plan each time. */
static bool narrows_gap(const struct planner *p, enum measure measure, int from, int to,
                        int64_t amount)
{
    int64_t gap = p->nodes[from].load[measure] - p->nodes[to].load[measure];
    return amount > 0 && 3 * amount <= 2 * gap &&
           (double)gap > p->mean[measure] / TOLERANCE_DIVISOR;
}

/* The conditions under which one sweep moves a replica or a leadership. */
struct rule {
    int topic_gap;   /* The source must have at least this many more of the topic. */
    bool evens_load; /* The move must even out the brokers' totals. */
    /* If not 0, both brokers must be at least this fraction of the move away from the mean: that of
     * the totals if `evens_load` is set, and otherwise that of the topic. */
    double from_mean;
};

/* Tests the rule's distance from the mean for the source (sign 1) or the destination (sign -1). */
static bool is_off_mean(const struct planner *p, const struct item *it, struct rule rule,
                        int broker, int sign)
{
    enum measure measure = measure_of(it);
    double excess = rule.evens_load ? ((double)p->nodes[broker].load[measure] - p->mean[measure]) /
                                          (double)(it->bytes > 0 ? it->bytes : 1)
                                    : it->topic->replicas[broker] - it->topic->share;
    /* Rounding up its share of every small topic would make a new broker the fullest. */
    if (!rule.evens_load && sign < 0 && broker == p->subject) {
        return excess <= -1;
    }
    return rule.from_mean <= 0 || sign * excess >= rule.from_mean;
}

static bool improve_replicas(struct planner *p, struct item *it, struct rule rule)
{
    enum measure measure = measure_of(it);
    bool spreads = p->goal.kind == PLACEMENT_SPREAD;
    int destinations = spreads ? it->original_count + 1 : p->m->broker_count;
    struct score best = no_score;
    int source = NONE;
    int destination = NONE;
    for (int i = 0; i < it->count && (measure == BYTES || p->goal.kind != PLACEMENT_BYTES); i++) {
        int from = it->brokers[i];
        if (!may_leave(p, it, from) || !is_off_mean(p, it, rule, from, 1)) {
            continue;
        }
        for (int k = 0; k < destinations; k++) {
            int to = !spreads ? k : k == 0 ? p->subject : it->original[k - 1];
            int topic_gap = it->topic->replicas[from] - it->topic->replicas[to];
            if (topic_gap < rule.topic_gap ||
                (rule.evens_load &&
                 !narrows_gap(p, measure, from, to, measure == BYTES ? it->bytes : 1)) ||
                !is_off_mean(p, it, rule, to, -1) || !may_arrive(p, it, from, to)) {
                continue;
            }
            struct score score = {{in_rack(p, it, from, from) - in_rack(p, it, to, from), topic_gap,
                                   p->nodes[from].load[measure] - p->nodes[to].load[measure]}};
            if (keep_best(&best, score)) {
                source = from;
                destination = to;
            }
        }
    }
    if (source != NONE) {
        move_replica(p, it, source, destination);
    }
    return source != NONE;
}

/* Exchanges the planned replica on broker `a` for a larger or smaller one of the same topic. This
 * evens out bytes when partitions differ in size, and adds no move. */
static bool swap_replica(struct planner *p, struct item *it, int a)
{
    const struct topic *t = it->topic;
    for (int i = 1; i < t->item_count && i <= SWAP_CANDIDATES; i++) {
        struct item *other = &t->items[(it - t->items + i) % t->item_count];
        int64_t amount = it->bytes - other->bytes;
        for (int k = 0; k < other->count; k++) {
            int b = other->brokers[k];
            if ((narrows_gap(p, BYTES, a, b, amount) || narrows_gap(p, BYTES, b, a, -amount)) &&
                may_leave(p, other, b) && may_arrive(p, it, a, b) && may_arrive(p, other, b, a)) {
                move_replica(p, it, a, b);
                move_replica(p, other, b, a);
                return true;
            }
        }
    }
    return false;
}

static bool swap_replicas(struct planner *p)
{
    bool improved = false;
    for (int i = 0; i < p->item_count; i++) {
        struct item *it = p->order[i];
        for (int k = 0; k < it->count; k++) {
            improved |= !had_replica(it, it->brokers[k]) && swap_replica(p, it, it->brokers[k]);
        }
    }
    return improved;
}

/* Sweeps the partitions with each rule in turn, until no rule finds an improvement. */
static void search(struct planner *p, const struct rule *rules, size_t count,
                   bool (*improve)(struct planner *p, struct item *it, struct rule rule))
{
    for (size_t turn = 0, idle = 0; idle < count; turn++) {
        idle++;
        for (int i = 0; i < p->item_count; i++) {
            idle = improve(p, p->order[i], rules[turn % count]) ? 0 : idle;
        }
    }
}

static void balance_replicas(struct planner *p)
{
    static const struct rule topics_first[] = {{2, false, 1},  {2, false, 0.001}, {2, false, 0},
                                               {2, true, 0.5}, {1, true, 0.5},    {1, true, 0}};
    static const struct rule bytes_first[] = {
        {2, true, 0.5}, {1, true, 0.5}, {1, true, 0}, {INT_MIN, true, 0}};
    if (p->goal.kind == PLACEMENT_BYTES) {
        search(p, bytes_first, sizeof bytes_first / sizeof *bytes_first, improve_replicas);
        return;
    }
    do {
        search(p, topics_first, sizeof topics_first / sizeof *topics_first, improve_replicas);
    } while (swap_replicas(p));
}

static bool may_lead(const struct planner *p, const struct item *it, int broker)
{
    bool restores = p->goal.kind == PLACEMENT_LEADERS && p->subject != NONE;
    return p->nodes[broker].may_lead && will_be_in_sync(it, broker) &&
           (!restores || broker == p->subject || p->m->brokers[broker].id == it->partition->leader);
}

static void set_leader(struct planner *p, struct item *it, int broker)
{
    if (it->leader != NONE) {
        it->topic->leaders[it->leader]--;
        p->nodes[it->leader].load[LEADERS]--;
    }
    it->leader = broker;
    it->topic->leaders[broker]++;
    p->nodes[broker].load[LEADERS]++;
}

static bool improve_leader(struct planner *p, struct item *it, struct rule rule)
{
    struct score best = no_score;
    int chosen = NONE;
    for (int i = 0; i < it->count && !it->fixed; i++) {
        int to = it->brokers[i];
        int64_t high = p->nodes[it->leader].load[LEADERS];
        int64_t low = p->nodes[to].load[LEADERS];
        int topic_gap = it->topic->leaders[it->leader] - it->topic->leaders[to];
        bool off_mean = rule.from_mean <= 0 || ((double)high - p->mean[LEADERS] >= rule.from_mean &&
                                                p->mean[LEADERS] - (double)low >= rule.from_mean);
        if (topic_gap >= rule.topic_gap && high - low >= (rule.evens_load ? 2 : 1) && off_mean &&
            may_lead(p, it, to) && keep_best(&best, (struct score){{topic_gap, -low}})) {
            chosen = to;
        }
    }
    if (chosen != NONE) {
        set_leader(p, it, chosen);
    }
    return chosen != NONE;
}

static void balance_leaders(struct planner *p)
{
    static const struct rule rules[] = {
        {2, true, 0.5}, {1, true, 0.5}, {1, true, 0}, {INT_MIN, true, 0}, {2, false, 0}};
    for (int i = 0; i < p->item_count; i++) {
        struct item *it = &p->items[i];
        if (it->count == 0) {
            continue;
        }
        int first = 0;
        while (first < it->count && !may_lead(p, it, it->brokers[first])) {
            first++;
        }
        /* A plan that copies data changes only the leaders of the partitions that it moves. A
         * preferred leader that is briefly unavailable keeps its other partitions. */
        bool selected = p->goal.kind == PLACEMENT_LEADERS ? first == 0 : is_changed(it);
        it->fixed = it->fixed || !selected || first == it->count;
        set_leader(p, it, it->brokers[it->fixed ? 0 : first]);
    }
    search(p, rules, sizeof rules / sizeof *rules, improve_leader);
}

static int count_racks(const struct planner *p, const int *brokers, int count)
{
    int racks = 0;
    for (int i = 0; i < count; i++) {
        int first = 0;
        while (p->nodes[brokers[first]].rack != p->nodes[brokers[i]].rack) {
            first++;
        }
        racks += first == i;
    }
    return racks;
}

static bool loses_rack(const struct planner *p, const struct item *it)
{
    return it->count == it->original_count &&
           count_racks(p, it->brokers, it->count) < count_racks(p, it->original, it->count);
}

static struct placement collect_changes(const struct planner *p, struct arena *arena)
{
    struct placement out = {.changes =
                                arena_array(arena, (size_t)p->item_count + 1, sizeof *out.changes)};
    for (int i = 0; i < p->item_count; i++) {
        struct item *it = &p->items[i];
        int32_t leader = it->partition->leader;
        out.fewer_racks += loses_rack(p, it);
        if (!it->fixed && it->leader != NONE) {
            int at = position(it->brokers, it->count, it->leader);
            memmove(it->brokers + 1, it->brokers, (size_t)at * sizeof *it->brokers);
            it->brokers[0] = it->leader;
            leader = p->m->brokers[it->leader].id;
        }
        if (is_changed(it) || leader != it->partition->leader || it->skip_reason != NULL ||
            (p->goal.kind == PLACEMENT_TOPICS && is_in_scope(p, it) &&
             !model_is_reassigning(it->partition))) {
            int32_t *ids = arena_array(arena, (size_t)it->count + 1, sizeof *ids);
            for (int k = 0; k < it->count; k++) {
                ids[k] = p->m->brokers[it->brokers[k]].id;
            }
            out.changes[out.count++] =
                (struct placement_change){it->partition, ids, it->count, leader, it->skip_reason};
        }
    }
    return out;
}

struct placement placement_plan(const struct model *m, struct placement_goal goal,
                                struct arena *arena)
{
    struct planner p = {.m = m, .goal = goal, .subject = index_of(m, goal.broker)};
    load_brokers(&p);
    load_partitions(&p);
    for (int i = 0; i < p.item_count; i++) {
        p.order[i]->skip_reason = make_required_change(&p, p.order[i]);
    }
    compute_means(&p);
    if (goal.kind != PLACEMENT_LEADERS) {
        balance_replicas(&p);
    }
    if (goal.kind != PLACEMENT_REPLICATION_FACTOR) {
        balance_leaders(&p);
    }
    struct placement out = collect_changes(&p, arena);
    arena_free(&p.scratch);
    return out;
}
