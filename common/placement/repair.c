/* Repairs the spread over racks, and relieves full disks. Neither moves a replica of a dead broker,
 * which may be in maintenance: only PLACEMENT_VACATE decides that. */
#include "common/placement/planner.h"

/* Returns the broker whose replica should leave the partition's most crowded rack, or NONE. */
static int choose_crowded(const struct planner *p, const struct item *it)
{
    struct score best = NO_SCORE;
    int chosen = NONE;
    for (int i = 0; i < it->count; i++) {
        int b = it->brokers[i];
        int others = in_rack(p, it, b, b);
        struct score score = {
            {others, !planner_will_be_in_sync(it, b), p->nodes[b].load[measure_of(it)], i}};
        if (others > 0 && b == it->original[i] && !planner_is_lost(p, it, i) &&
            is_better(&score, &best)) {
            best = score;
            chosen = b;
        }
    }
    return chosen;
}

static bool shares_rack(const struct planner *p, const struct item *it)
{
    /* planner_place() reports a pinned partition as blocked only if it has a better rack. */
    return (it->obstacle == PLACEMENT_CAUSE_NONE || it->obstacle == PLACEMENT_CAUSE_PINNED) &&
           choose_crowded(p, it) != NONE;
}

void planner_repair_racks(struct planner *p)
{
    planner_select(p, shares_rack, planner_largest_first);
    for (int i = 0; i < p->order_count; i++) {
        struct item *it = p->order[i];
        enum placement_cause cause = PLACEMENT_CAUSE_NONE;
        while (cause == PLACEMENT_CAUSE_NONE && (it->stuck_on = choose_crowded(p, it)) != NONE) {
            int from = it->stuck_on;
            cause = planner_place(p, it, from, LIMIT_THRESHOLD, in_rack(p, it, from, from) - 1);
        }
        /* Without a usable broker in a better rack, the spread is as good as it can be. */
        it->cause = cause > PLACEMENT_CAUSE_RACK ? cause : PLACEMENT_CAUSE_NONE;
    }
}

/* Returns the directory that a move of the replica at position `at` would relieve, or NULL. */
static struct disk *find_full_disk(const struct planner *p, const struct item *it, int at)
{
    struct disk *disk = planner_disk_of(p, it, at);
    bool helps = it->brokers[at] == it->original[at] && it->partition->size_bytes > 0;
    return disk != NULL && disk->excess_bytes > 0 && helps ? disk : NULL;
}

/* Adds the partition's replicas to the movable bytes of the full disks. Returns true if any is. */
static bool count_movable(const struct planner *p, const struct item *it)
{
    bool found = false;
    for (int i = 0; i < it->count; i++) {
        struct disk *disk = find_full_disk(p, it, i);
        if (disk != NULL) {
            disk->movable_bytes += (double)it->partition->size_bytes;
            found = true;
        }
    }
    return found;
}

DEFINE_ORDER(most_space_first, struct item *, COMPARE((*b)->space_bytes, (*a)->space_bytes),
             planner_largest_first(a, b))

static void relieve_disk(struct planner *p, struct item *it, int at, struct disk *disk)
{
    int from = it->brokers[at];
    double bytes = (double)it->partition->size_bytes;
    disk->movable_bytes -= bytes;
    /* A replica that is far larger than necessary stays while the smaller ones may suffice. */
    if (bytes > 2 * disk->excess_bytes && disk->movable_bytes >= disk->excess_bytes) {
        disk->has_passed_over = true;
        return;
    }
    enum placement_cause cause =
        it->obstacle != PLACEMENT_CAUSE_NONE
            ? it->obstacle
            : planner_place(p, it, from, LIMIT_HYSTERESIS, in_rack(p, it, from, from));
    disk->cause = MAX(disk->cause, cause);
    disk->excess_bytes -= cause == PLACEMENT_CAUSE_NONE ? bytes : 0;
}

void planner_relieve_disks(struct planner *p)
{
    planner_select(p, count_movable, most_space_first);
    /* The way back, from small to large, takes the replicas that are needed after all. */
    for (int i = 0; i < 2 * p->order_count; i++) {
        bool returns = i >= p->order_count;
        struct item *it = p->order[returns ? 2 * p->order_count - 1 - i : i];
        for (int k = 0; k < it->count; k++) {
            struct disk *disk = find_full_disk(p, it, k);
            if (disk != NULL && (!returns || disk->has_passed_over)) {
                relieve_disk(p, it, k, disk);
            }
        }
    }
}
