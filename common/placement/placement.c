/* Runs the steps of a goal, and turns the working state into a plan. */
#include "common/placement/placement.h"

#include "common/placement/planner.h"

static const struct {
    void (*make_required_changes)(struct planner *p);
    enum limit limit; /* The furthest that it fills a disk, except to restore a copy. */
    bool balances_replicas;
    bool balances_leaders;
} kinds[] = {
    [PLACEMENT_VACATE] = {planner_vacate, LIMIT_THRESHOLD, true, true},
    [PLACEMENT_RACKS] = {planner_repair_racks, LIMIT_THRESHOLD, false, true},
    [PLACEMENT_DISKS] = {planner_relieve_disks, LIMIT_HYSTERESIS, false, true},
    [PLACEMENT_FILL] = {NULL, LIMIT_HYSTERESIS, true, true},
    [PLACEMENT_BYTES] = {NULL, LIMIT_HYSTERESIS, true, true},
    [PLACEMENT_LEADERS] = {NULL, LIMIT_HYSTERESIS, false, true},
    [PLACEMENT_TOPICS] = {planner_vacate, LIMIT_THRESHOLD, true, true},
    [PLACEMENT_REPLICATION_FACTOR] = {planner_resize, LIMIT_THRESHOLD, true, false},
    [PLACEMENT_SURVIVE] = {planner_survive, LIMIT_THRESHOLD, false, false},
};

const char *placement_cause_text(enum placement_cause cause)
{
    static const char *const texts[] = {
        [PLACEMENT_CAUSE_NONE] = "nothing prevents the move",
        [PLACEMENT_CAUSE_REASSIGNING] = "a reassignment is in progress",
        [PLACEMENT_CAUSE_OFFLINE] = "the partition is offline",
        [PLACEMENT_CAUSE_PINNED] = "an operator cancelled or redirected the move",
        [PLACEMENT_CAUSE_INVALID] = "the replica list is invalid",
        [PLACEMENT_CAUSE_NO_BROKER] = "every live broker already has a replica",
        [PLACEMENT_CAUSE_RACK] = "every move would worsen the spread over racks",
        [PLACEMENT_CAUSE_NO_SPACE] = "not enough free disk space",
        [PLACEMENT_CAUSE_NO_DATA] = "the disk is full of data other than replicas",
    };
    return texts[cause];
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

static bool restores_replica(const struct planner *p, const struct item *it, int at)
{
    return kinds[p->goal.kind].make_required_changes == planner_vacate &&
           planner_is_lost(p, it, at);
}

/* Returns true, and claims the space, if the new replicas fit whichever directories they get. */
static bool claim_space(struct planner *p, const struct item *it)
{
    for (int i = 0; i < it->count; i++) {
        const struct node *n = &p->nodes[it->brokers[i]];
        enum limit limit = restores_replica(p, it, i) ? LIMIT_RESERVE : kinds[p->goal.kind].limit;
        if (n->open_dirs > 1 && !had_replica(it, it->brokers[i]) &&
            n->started_bytes + it->space_bytes > n->room_bytes[limit]) {
            return false;
        }
    }
    for (int i = 0; i < it->count; i++) {
        p->nodes[it->brokers[i]].started_bytes +=
            had_replica(it, it->brokers[i]) ? 0 : it->space_bytes;
    }
    return true;
}

static struct placement_change describe_change(struct planner *p, const struct item *it,
                                               struct arena *arena)
{
    int32_t *ids = arena_array(arena, (size_t)it->count, sizeof *ids);
    struct placement_change change = {.partition = (int)(it - p->items),
                                      .replicas = ids,
                                      .leader = it->partition->leader,
                                      .deferred = !claim_space(p, it)};
    if (it->elects) {
        ids[change.replica_count++] = change.leader = p->nodes[it->leader].broker->id;
    }
    for (int i = 0; i < it->count; i++) {
        if (!it->elects || it->brokers[i] != it->leader) {
            ids[change.replica_count++] = p->nodes[it->brokers[i]].broker->id;
        }
    }
    for (int i = 0; i < it->original_count; i++) {
        change.restores_replica |= !has_replica(it, it->original[i]) && restores_replica(p, it, i);
    }
    return change;
}

static bool needs_change(const struct planner *p, const struct item *it)
{
    return planner_is_changed(it) ||
           (it->elects && (it->leader != it->brokers[0] ||
                           p->nodes[it->leader].broker->id != it->partition->leader));
}

DEFINE_ORDER(most_urgent_first, struct item *, (*a)->live_replica_count - (*b)->live_replica_count,
             COMPARE(*a, *b))

static bool is_blocked(UNUSED const struct planner *p, const struct item *it)
{
    return it->cause != PLACEMENT_CAUSE_NONE;
}

static void collect_blocked_broker(const struct planner *p, const struct node *n,
                                   struct placement *out)
{
    const struct placement_broker *b = n->broker;
    if (n->is_underfilled) {
        out->blocked[out->blocked_count++] =
            (struct placement_blocked){NONE, b->id, .cause = PLACEMENT_CAUSE_NO_SPACE};
    }
    for (int i = 0; i < b->dir_count && p->goal.kind == PLACEMENT_DISKS; i++) {
        const struct disk *disk = &n->disks[i];
        double margin = (double)b->dirs[i].account.total_bytes * PLACEMENT_HYSTERESIS_PERCENT / 100;
        if (disk->excess_bytes > 0 && disk->excess_bytes > margin) {
            out->blocked[out->blocked_count++] = (struct placement_blocked){
                NONE, b->id,
                .cause =
                    disk->cause == PLACEMENT_CAUSE_NONE ? PLACEMENT_CAUSE_NO_DATA : disk->cause};
        }
    }
}

static void collect_blocked(struct planner *p, struct placement *out, struct arena *arena)
{
    planner_select(p, is_blocked, most_urgent_first);
    size_t capacity = (size_t)p->order_count + 1;
    for (int b = 0; b < p->node_count; b++) {
        capacity += (size_t)p->nodes[b].broker->dir_count + 1;
    }
    out->blocked = arena_array(arena, capacity, sizeof *out->blocked);
    for (int i = 0; i < p->order_count; i++) {
        const struct item *it = p->order[i];
        int destination = planner_find_cancellable(p, it);
        int node = destination != NONE ? destination : it->stuck_on;
        out->blocked[out->blocked_count++] = (struct placement_blocked){
            (int)(it - p->items), node == NONE ? NONE : p->nodes[node].broker->id, it->cause,
            destination != NONE};
    }
    for (int b = 0; b < p->node_count; b++) {
        collect_blocked_broker(p, &p->nodes[b], out);
    }
}

struct placement placement_plan(const struct placement_cluster *cluster, struct placement_goal goal,
                                struct arena *arena)
{
    struct planner p = {.cluster = cluster, .goal = goal};
    planner_load(&p);
    if (kinds[goal.kind].make_required_changes != NULL) {
        kinds[goal.kind].make_required_changes(&p);
    }
    if (kinds[goal.kind].balances_replicas) {
        planner_balance_replicas(&p);
    }
    if (kinds[goal.kind].balances_leaders) {
        planner_balance_leaders(&p);
    }
    planner_select(&p, needs_change, most_urgent_first);
    struct placement out = {.changes =
                                arena_array(arena, (size_t)p.order_count + 1, sizeof *out.changes)};
    for (int i = 0; i < p.order_count; i++) {
        out.fewer_racks += loses_rack(&p, p.order[i]);
        out.changes[out.count++] = describe_change(&p, p.order[i], arena);
    }
    collect_blocked(&p, &out, arena);
    arena_free(&p.scratch);
    return out;
}
