/* Builds the planner's working state from its input. */
#include <math.h>

#include "common/placement/planner.h"

enum {
    SMALL_DIVISOR = 16, /* A partition under 1/16 of the mean size is balanced by count. */
    LARGE_TOPIC = 24    /* A topic with this many partitions has its own counts per broker. */
};

DEFINE_ORDER(compare_ids, struct node, COMPARE(a->broker->id, b->broker->id))

static int index_of(const struct planner *p, int32_t id)
{
    struct node key = {.broker = &(struct placement_broker){.id = id}};
    const struct node *n = bsearch(&key, p->nodes, (size_t)p->node_count, sizeof key, compare_ids);
    return n == NULL ? NONE : (int)(n - p->nodes);
}

/* Returns the bytes that the directory can take within the limit; negative if it is beyond it. */
static double spare_bytes(const struct placement_cluster *c, const struct disk_account *account,
                          enum limit limit)
{
    int free_percent = c->reserve_percent;
    if (c->threshold_percent > 0 && limit != LIMIT_RESERVE) {
        free_percent = MAX(free_percent, 100 - c->threshold_percent);
        free_percent += limit == LIMIT_HYSTERESIS ? PLACEMENT_HYSTERESIS_PERCENT : 0;
    }
    return disk_account_spare_bytes(account, DISK_WORK_REASSIGNMENT, free_percent);
}

/* Returns the first directory on the same disk, which stands for all of them. */
static int first_on_disk(const struct placement_broker *b, int dir)
{
    int first = 0;
    while (first < dir && !disk_account_is_shared(&b->dirs[first].account, &b->dirs[dir].account)) {
        first++;
    }
    return first;
}

static void load_dirs(struct planner *p, struct node *n)
{
    const struct placement_broker *b = n->broker;
    n->disks = arena_array(&p->scratch, (size_t)b->dir_count + 1, sizeof *n->disks);
    n->open_dirs = b->dir_count == 0;
    for (enum limit limit = 0; limit < LIMIT_COUNT; limit++) {
        n->room_bytes[limit] = HUGE_VAL;
    }
    for (int i = 0; i < b->dir_count; i++) {
        const struct placement_dir *d = &b->dirs[i];
        n->open_dirs +=
            !d->cordoned &&
            !ARRAY_ANY(other, b->dirs, i,
                       !other->cordoned && disk_account_is_shared(&other->account, &d->account));
        for (enum limit limit = 0; limit < LIMIT_COUNT && !d->cordoned; limit++) {
            n->room_bytes[limit] =
                MIN(n->room_bytes[limit], spare_bytes(p->cluster, &d->account, limit));
        }
        /* Only the data that is already on a disk is a reason to relieve it. */
        struct disk_account stored = d->account;
        stored.promised_bytes = stored.reassigned_bytes = stored.reserved_bytes = 0;
        if (b->alive && first_on_disk(b, i) == i &&
            (d->relieving || spare_bytes(p->cluster, &stored, LIMIT_THRESHOLD) < 0)) {
            n->disks[i].excess_bytes = -spare_bytes(p->cluster, &stored, LIMIT_HYSTERESIS);
        }
    }
}

static void load_brokers(struct planner *p)
{
    enum placement_kind kind = p->goal.kind;
    for (int i = 0; i < p->node_count; i++) {
        p->nodes[i].broker = &p->cluster->brokers[i];
    }
    ARRAY_SORT(p->nodes, p->node_count, compare_ids);
    for (int i = 0; i < p->node_count; i++) {
        struct node *n = &p->nodes[i];
        const struct placement_broker *b = n->broker;
        load_dirs(p, n);
        n->named = position(p->goal.brokers, p->goal.broker_count, b->id) != NONE;
        n->excluded = kind == PLACEMENT_TOPICS ? !n->named : kind == PLACEMENT_VACATE && n->named;
        bool cordoned = kind != PLACEMENT_LEADERS && (b->cordoned || n->open_dirs == 0);
        bool at_risk = kind == PLACEMENT_SURVIVE && (n->named || b->slow);
        n->usable = b->alive && !cordoned && !n->excluded && !at_risk;
        p->usable_count += n->usable;
        n->rack = i;
        for (int k = 0; k < n->rack && b->rack != NULL; k++) {
            const char *rack = p->nodes[k].broker->rack;
            n->rack = rack != NULL && strcmp(rack, b->rack) == 0 ? k : i;
        }
    }
}

struct disk *planner_disk_of(const struct planner *p, const struct item *it, int at)
{
    const struct node *n = &p->nodes[it->original[at]];
    const struct placement_replica *r = &it->partition->replicas[at];
    int dir = r->dir < 0 && n->broker->dir_count == 1 && r->in_sync ? 0 : r->dir;
    return dir < 0 || dir >= n->broker->dir_count || r->lost
               ? NULL
               : &n->disks[first_on_disk(n->broker, dir)];
}

static void expect_departure(struct planner *p, const struct item *it, int at, bool frees_space)
{
    struct disk *disk = planner_disk_of(p, it, at);
    planner_count_replica(p, it, it->original[at], -1);
    if (disk != NULL && frees_space) {
        disk->excess_bytes -= (double)MAX(it->partition->size_bytes, 0);
    }
}

static bool is_offline(const struct placement_partition *partition)
{
    return partition->leader < 0 || partition->cannot_be_copied;
}

/* Returns true if the reassignment may wait for a broker that never returns. */
static bool is_stalled(const struct planner *p, const struct placement_partition *partition)
{
    bool stalled = is_offline(partition);
    FOR_EACH(r, partition->replicas, partition->replica_count) {
        int broker = index_of(p, r->broker);
        stalled |= r->adding && (r->lost || broker == NONE || !p->nodes[broker].broker->alive);
    }
    return stalled;
}

static void load_partition(struct planner *p, struct item *it)
{
    const struct placement_partition *from = it->partition;
    bool grows = from->selected && p->goal.kind != PLACEMENT_TOPICS;
    int factor = MAX(p->goal.replication_factor, from->replication_factor);
    int spare = grows ? MIN(MAX(factor, from->min_isr), p->node_count) : 0;
    it->original = arena_array(
        &p->scratch, (size_t)2 * (size_t)from->replica_count + (size_t)MAX(spare, 1), sizeof(int));
    it->brokers = it->original + from->replica_count;
    it->leader = it->stuck_on = NONE;
    /* The limit keeps the sums in range, whatever sizes the brokers report. */
    it->bytes = from->size_bytes < p->small_bytes
                    ? 0
                    : MIN(from->size_bytes, INT64_MAX / 8 / p->item_count);
    it->space_bytes = (from->size_bytes < 0 ? p->mean_size_bytes : (double)from->size_bytes) +
                      (double)MAX(from->bytes_per_second, 0) * PLACEMENT_GROWTH_SECONDS;
    bool reassigning = false;
    FOR_EACH(r, from->replicas, from->replica_count) {
        int broker = index_of(p, r->broker);
        reassigning |= r->adding || r->removing;
        if (broker == NONE || has_replica(it, broker)) {
            continue;
        }
        it->original[it->original_count++] = broker;
        it->brokers[it->count++] = broker;
        it->live_replica_count += r->in_sync && !r->lost && p->nodes[broker].broker->alive;
        planner_count_replica(p, it, broker, 1);
        if (r->adding) {
            p->nodes[broker].started_bytes += it->space_bytes;
            p->nodes[broker].incoming_bytes += it->space_bytes;
        } else if (r->removing) {
            expect_departure(p, it, it->count - 1, !is_stalled(p, from));
        }
    }
    bool invalid = it->count == 0 || it->count < from->replica_count;
    it->obstacle = reassigning        ? PLACEMENT_CAUSE_REASSIGNING
                   : is_offline(from) ? PLACEMENT_CAUSE_OFFLINE
                   : invalid          ? PLACEMENT_CAUSE_INVALID
                   : from->pinned     ? PLACEMENT_CAUSE_PINNED
                                      : PLACEMENT_CAUSE_NONE;
}

static void load_topics(struct planner *p)
{
    const struct placement_partition *partitions = p->cluster->partitions;
    for (int first = 0, end = 0; first < p->item_count; first = end) {
        while (end < p->item_count && partitions[end].topic == partitions[first].topic) {
            end++;
        }
        struct topic *t = arena_alloc(&p->scratch, sizeof *t);
        t->items = &p->items[first];
        t->item_count = end - first;
        if (t->item_count >= LARGE_TOPIC) {
            t->counts = arena_array(&p->scratch, 2 * (size_t)p->node_count + 1, sizeof(int));
        }
        for (int i = first; i < end; i++) {
            p->items[i] = (struct item){.partition = &partitions[i], .topic = t};
            load_partition(p, &p->items[i]);
        }
    }
}

static void load_earlier_change(struct planner *p, const struct placement_change *change)
{
    struct item *it = &p->items[change->partition];
    it->obstacle = PLACEMENT_CAUSE_REASSIGNING;
    for (int i = 0; i < it->count; i++) {
        if (position(change->replicas, change->replica_count, it->partition->replicas[i].broker) ==
            NONE) {
            expect_departure(p, it, i, true);
        }
    }
    for (int i = 0; i < change->replica_count; i++) {
        int broker = index_of(p, change->replicas[i]);
        if (!had_replica(it, broker)) {
            planner_count_replica(p, it, broker, 1);
            p->nodes[broker].started_bytes += it->space_bytes;
        }
    }
}

void planner_load(struct planner *p)
{
    p->node_count = p->cluster->broker_count;
    p->item_count = p->cluster->partition_count;
    p->nodes = arena_array(&p->scratch, (size_t)p->node_count + 1, sizeof *p->nodes);
    p->rack_counts = arena_array(&p->scratch, (size_t)p->node_count + 1, sizeof(int));
    p->shared_counts = arena_array(&p->scratch, 2 * (size_t)p->node_count + 1, sizeof(int));
    p->items = arena_array(&p->scratch, (size_t)p->item_count + 1, sizeof *p->items);
    p->order = arena_array(&p->scratch, (size_t)p->item_count + 1, sizeof(struct item *));
    int known = 0;
    for (int i = 0; i < p->item_count; i++) {
        known += p->cluster->partitions[i].size_bytes >= 0;
        p->mean_size_bytes += (double)MAX(p->cluster->partitions[i].size_bytes, 0);
    }
    p->mean_size_bytes /= MAX(known, 1);
    p->small_bytes = (int64_t)(p->mean_size_bytes / SMALL_DIVISOR);
    load_brokers(p);
    load_topics(p);
    for (int i = 0; i < p->goal.earlier_count; i++) {
        for (int k = 0; k < p->goal.earlier[i].count; k++) {
            load_earlier_change(p, &p->goal.earlier[i].changes[k]);
        }
    }
}
