/* Replica placement for new partitions. The criteria, in order of priority:
 * 1. A rack gets a second replica only when every rack has one.
 * 2. Active brokers come before fenced ones, and the leader is always active.
 * 3. Brokers with spare memory, and then with spare disk space, come before others. Only a restore
 *    is refused here, for lack of space.
 * 4. The leader has the best rank, so it is not in maintenance if another broker can lead.
 * 5. Leaders and replicas are spread evenly within the topic.
 * 6. They are also spread evenly over all topics created since this controller became active.
 * 7. Remaining ties are broken randomly.
 *
 * The second replica rotates for each leader, so a failed broker's leadership is spread over all
 * the other brokers. An evacuated broker then becomes the preferred replica of its share, which it
 * leads once its evacuation ends. */
#include "broker/controller/brokers/cordons.h"
#include "broker/controller/controller_internal.h"
#include "broker/controller/topics/capacity.h"
#include "common/base/quantity.h"

enum { EVEN_OUT_PASSES = 4, EVEN_OUT_PARTITIONS_PER_BROKER = 4 };
enum { PROMISE_DELAY_MS = 6000 }; /* Three default heartbeat intervals. */

/* The numbers of leaders and replicas that this controller has placed on a broker since it became
 * active. */
struct broker_load {
    int32_t broker_id;
    int64_t leader_count;
    int64_t replica_count;
    /* The space that the last restore has left, which applies until heartbeats show its promises.
     */
    double restore_spare_bytes;
    int64_t restore_reported_ms;
    UT_hash_handle hh;
};

struct candidate {
    int32_t id;
    int32_t rack; /* a numeric rack id: the index of the first candidate broker in the same rack */
    enum leader_rank rank;
    bool active;
    bool is_evacuated; /* The controller will hand its preferred partitions back to it. */
    bool taken;        /* true if the broker already has a replica of the partition being placed */
    /* The numbers of leaders and replicas that this broker has for the topic being placed. */
    int32_t leader_count;
    int32_t replica_count;
    /* The broker (an index into `candidates`) that became the second replica when this broker was
     * last chosen as leader. The next partition continues from there in round-robin order. */
    int32_t second;
    /* the broker's leader and replica counts across topics; NULL if the broker is not active */
    struct broker_load *load;
    int64_t spare_replicas; /* by its memory */
    double spare_bytes;
    double largest_bytes; /* of one new replica */
    double placed_bytes;
    bool is_overfilled;
};

struct placer {
    struct controller *controller;
    struct candidate *candidates; /* sorted by broker id */
    const char **racks;           /* the rack name of each candidate, or "" if it has none */
    int32_t *in_rack;             /* the current partition's replica count in each rack */
    int32_t count;
    int32_t active_count;
    struct restore_demand *demand;
    double partition_bytes; /* of the current partition */
};

static struct broker_load *find_load(struct controller *controller, int32_t broker_id)
{
    return HASH_GET(controller->loads, &broker_id, sizeof broker_id);
}

/* Starts tracking the load of a new or returning broker. Its leader and replica counts start at the
 * minimum over the other brokers, because starting at zero would give it all new partitions. */
static struct broker_load *add_load(struct controller *controller, int32_t broker_id)
{
    struct broker_load *load = mem_zalloc(sizeof *load);
    load->broker_id = broker_id;
    bool any = false;
    HASH_FOREACH(other, controller->loads) {
        load->leader_count = any && load->leader_count < other->leader_count ? load->leader_count
                                                                             : other->leader_count;
        load->replica_count = any && load->replica_count < other->replica_count
                                  ? load->replica_count
                                  : other->replica_count;
        any = true;
    }
    HASH_ADD(hh, controller->loads, broker_id, sizeof load->broker_id, load);
    return load;
}

static void remove_load(struct controller *controller, struct broker_load *load)
{
    HASH_DEL(controller->loads, load);
    mem_free(load);
}

void placement_reset(struct controller *controller)
{
    HASH_FOREACH(load, controller->loads) {
        remove_load(controller, load);
    }
}

static void add_candidate(struct placer *placer, const struct image_broker *broker)
{
    struct broker_load *load = find_load(placer->controller, broker->id);
    bool usable = !cordons_exclude_broker(placer->controller->image, broker);
    bool active = usable && !broker->fenced && !broker->in_controlled_shutdown;
    if (!active && load != NULL) {
        remove_load(placer->controller, load);
    } else if (active && load == NULL) {
        load = add_load(placer->controller, broker->id);
    }
    if (!usable) {
        return;
    }
    int32_t index = placer->count++;
    int32_t rack = 0;
    placer->racks[index] = broker->rack == NULL ? "" : broker->rack;
    while (strcmp(placer->racks[rack], placer->racks[index]) != 0) {
        rack++;
    }
    placer->candidates[index] = (struct candidate){
        .id = broker->id, .rack = rack, .active = active, .load = active ? load : NULL};
    placer->active_count += active;
    struct candidate *added = &placer->candidates[index];
    added->rank = election_rank(placer->controller, NULL, (struct image_ids){0}, broker->id);
    added->is_evacuated =
        evacuation_hands_off(evacuations_state_of(placer->controller->image, broker->id));
    added->spare_bytes = disk_usage_spare_bytes(
        disk_usage_of(&placer->controller->disk_usage, broker),
        placer->demand != NULL ? DISK_WORK_RESTORE : DISK_WORK_MOVE, &added->largest_bytes);
    if (active && placer->demand != NULL &&
        env_now_ms(placer->controller->env) < load->restore_reported_ms) {
        added->spare_bytes = MIN(added->spare_bytes, load->restore_spare_bytes);
    }
}

static void begin_partition(struct placer *placer, int32_t index)
{
    placer->partition_bytes =
        placer->demand != NULL ? (double)MAX(placer->demand->partition_bytes[index], 0) : 0;
}

static bool has_space(const struct placer *placer, const struct candidate *candidate)
{
    return placer->partition_bytes <
           MIN(candidate->largest_bytes, candidate->spare_bytes - candidate->placed_bytes);
}

/* A higher result is better. */
static int rate_resources(const struct placer *placer, const struct candidate *candidate)
{
    return 2 * (candidate->spare_replicas > 0) + has_space(placer, candidate);
}

static struct candidate *find_candidate(const struct placer *placer, int32_t id)
{
    int32_t low = BISECT(i, placer->count, placer->candidates[i].id < id);
    return low < placer->count && placer->candidates[low].id == id ? &placer->candidates[low]
                                                                   : NULL;
}

/* Counts the replicas and preferred leaders of the topic's existing partitions. */
static void count_existing(const struct placer *placer, const struct image_topic *topic)
{
    for (int32_t p = 0; topic != NULL && p < topic->partition_count; p++) {
        struct image_ids replicas = topic->partitions[p]->replicas;
        for (int32_t i = 0; i < replicas.count; i++) {
            struct candidate *holder = find_candidate(placer, replicas.ids[i]);
            if (holder != NULL) {
                holder->replica_count++;
                holder->leader_count += i == 0;
            }
        }
    }
}

static int compare_leaders(const struct placer *placer, const struct candidate *a,
                           const struct candidate *b)
{
    int order = COMPARE(rate_resources(placer, b), rate_resources(placer, a));
    order = order != 0 ? order : COMPARE(a->rank, b->rank);
    order = order != 0 ? order : COMPARE(a->leader_count, b->leader_count);
    order = order != 0 ? order : COMPARE(a->replica_count, b->replica_count);
    order = order != 0 ? order : COMPARE(a->load->leader_count, b->load->leader_count);
    return order != 0 ? order : COMPARE(a->load->replica_count, b->load->replica_count);
}

/* Returns how many brokers come between the one at index `last` and `candidate` in round-robin
 * order. */
static int32_t distance(const struct placer *placer, const struct candidate *candidate,
                        int32_t last)
{
    int32_t index = (int32_t)(candidate - placer->candidates);
    return (index - last - 1 + placer->count) % placer->count;
}

static int compare_followers(const struct placer *placer, const struct candidate *a,
                             const struct candidate *b, int32_t last)
{
    int order = COMPARE(placer->in_rack[a->rack], placer->in_rack[b->rack]);
    order = order != 0 ? order : COMPARE(b->active, a->active);
    order = order != 0 ? order : COMPARE(rate_resources(placer, b), rate_resources(placer, a));
    order = order != 0 ? order : COMPARE(a->replica_count, b->replica_count);
    if (order == 0 && a->active) {
        order = COMPARE(a->load->replica_count, b->load->replica_count);
    }
    return order != 0 ? order : COMPARE(distance(placer, a, last), distance(placer, b, last));
}

static void count_replica(const struct placer *placer, struct candidate *candidate)
{
    candidate->is_overfilled |= placer->partition_bytes > 0 && !has_space(placer, candidate);
    candidate->placed_bytes += placer->partition_bytes;
    candidate->replica_count++;
    candidate->spare_replicas--;
    if (candidate->active) {
        candidate->load->replica_count++;
    }
}

/* The search starts at a random broker, to break ties. */
static int32_t choose_leader(struct placer *placer)
{
    int32_t first = (int32_t)(env_random(placer->controller->env) % (uint64_t)placer->count);
    struct candidate *best = NULL;
    for (int32_t i = 0; i < placer->count; i++) {
        struct candidate *candidate = &placer->candidates[(first + i) % placer->count];
        if (candidate->active && (best == NULL || compare_leaders(placer, candidate, best) < 0)) {
            best = candidate;
        }
    }
    ASSERT(best != NULL);
    best->leader_count++;
    best->load->leader_count++;
    count_replica(placer, best);
    return best->id;
}

static struct candidate *choose_follower(struct placer *placer, int32_t last)
{
    struct candidate *best = NULL;
    FOR_EACH_MUTABLE(candidate, placer->candidates, placer->count) {
        if (!candidate->taken &&
            (best == NULL || compare_followers(placer, candidate, best, last) < 0)) {
            best = candidate;
        }
    }
    ASSERT(best != NULL);
    best->taken = true;
    placer->in_rack[best->rack]++;
    count_replica(placer, best);
    return best;
}

/* Makes replicas[0..count) the replicas of the current partition. */
static void mark_taken(struct placer *placer, const int32_t *replicas, int32_t count)
{
    memset(placer->in_rack, 0, (size_t)placer->count * sizeof *placer->in_rack);
    for (int32_t i = 0; i < placer->count; i++) {
        placer->candidates[i].taken = false;
    }
    for (int32_t i = 0; i < count; i++) {
        struct candidate *holder = find_candidate(placer, replicas[i]);
        holder->taken = true;
        placer->in_rack[holder->rack]++;
    }
}

/* Fills replicas[1..count) for the leader in replicas[0]. */
static void place_followers(struct placer *placer, int32_t *replicas, int32_t count)
{
    ASSERT(count > 0 && count <= placer->count && placer->active_count > 0);
    mark_taken(placer, replicas, 1);
    struct candidate *leader = find_candidate(placer, replicas[0]);
    int32_t last = leader->second;
    for (int32_t i = 1; i < count; i++) {
        const struct candidate *follower = choose_follower(placer, last);
        last = (int32_t)(follower - placer->candidates);
        leader->second = i == 1 ? last : leader->second;
        replicas[i] = follower->id;
    }
}

/* Returns the largest replica count of an active broker, or 0 if the counts are even. */
static int32_t find_surplus(const struct placer *placer)
{
    int32_t min = INT32_MAX;
    int32_t max = 0;
    FOR_EACH(candidate, placer->candidates, placer->count) {
        if (candidate->active) {
            min = MIN(min, candidate->replica_count);
            max = MAX(max, candidate->replica_count);
        }
    }
    return max - min > 1 ? max : 0;
}

/* Moves the followers of a partition from brokers that have `surplus` replicas to ones with fewer,
 * if that spreads the partition over racks as well. A difference of one is enough, because the
 * surplus may have to pass through a third broker. */
static void even_out(struct placer *placer, int32_t *replicas, int32_t count, int32_t surplus)
{
    mark_taken(placer, replicas, count);
    for (int32_t i = count - 1; i > 0; i--) {
        struct candidate *from = find_candidate(placer, replicas[i]);
        struct candidate *to = from;
        placer->in_rack[from->rack]--;
        for (int32_t k = 0; from->active && from->replica_count == surplus && k < placer->count;
             k++) {
            struct candidate *other = &placer->candidates[k];
            if (other->replica_count < to->replica_count && other->active && !other->taken &&
                other->spare_replicas > MIN(from->spare_replicas, 0) &&
                has_space(placer, other) >= has_space(placer, from) &&
                (placer->demand == NULL || has_space(placer, other)) &&
                placer->in_rack[other->rack] <= placer->in_rack[from->rack]) {
                to = other;
            }
        }
        placer->in_rack[to->rack]++;
        if (to != from) {
            from->taken = false;
            from->replica_count--;
            from->spare_replicas++;
            from->placed_bytes -= placer->partition_bytes;
            from->load->replica_count--;
            to->taken = true;
            count_replica(placer, to);
            replicas[i] = to->id;
        }
    }
}

/* Returns true if `to` should be a partition's preferred replica instead of `from`. If the topic is
 * equally even either way, the counts across topics decide. */
static bool evens_out_leaders(const struct candidate *from, const struct candidate *to)
{
    int32_t gap = from->leader_count - to->leader_count;
    return gap > 1 || (gap == 1 && from->active && to->active &&
                       from->load->leader_count - to->load->leader_count > 1);
}

/* Moves an evacuated follower to the front if it has less than its share of the preferred replicas.
 * The broker that was first stays a replica, so an election finds a leader that is not evacuated.
 */
static void prefer_evacuated(const struct placer *placer, int32_t *replicas, int32_t count)
{
    struct candidate *from = find_candidate(placer, replicas[0]);
    struct candidate *to = from;
    int32_t index = 0;
    for (int32_t i = 1; i < count; i++) {
        struct candidate *follower = find_candidate(placer, replicas[i]);
        if (follower->is_evacuated && evens_out_leaders(from, follower) &&
            (to == from || follower->leader_count < to->leader_count)) {
            to = follower;
            index = i;
        }
    }
    if (to == from) {
        return;
    }
    memmove(replicas + 1, replicas, (size_t)index * sizeof *replicas);
    replicas[0] = to->id;
    from->leader_count--;
    from->load->leader_count--;
    to->leader_count++;
    if (to->active) {
        to->load->leader_count++;
    }
}

static bool admit_restore(const struct placer *placer, struct err_text *text)
{
    const struct candidate *full =
        ARRAY_FIND(it, placer->candidates, placer->count, it->is_overfilled);
    if (full != NULL) {
        placer->demand->is_refused = true;
        return ERR_FAIL(
            text, false,
            "not enough free disk space: broker %" PRId32
            " needs %.0f MiB and can spare %.0f MiB, at most %.0f MiB on one disk. A restore does "
            "not displace held topics; purge them, free other space, or add disks",
            full->id, full->placed_bytes / (1 << 20), full->spare_bytes / (1 << 20),
            MIN(full->largest_bytes, full->spare_bytes) / (1 << 20));
    }
    FOR_EACH(it, placer->candidates, placer->count) {
        if (it->active && it->placed_bytes > 0 && !placer->demand->is_preview) {
            it->load->restore_spare_bytes = it->spare_bytes - it->placed_bytes;
            it->load->restore_reported_ms = env_now_ms(placer->controller->env) + PROMISE_DELAY_MS;
        }
    }
    return true;
}

static bool reject_replication_factor(int32_t replication_factor, int32_t usable,
                                      struct err_text *text)
{
    return ERR_FAIL(text, false,
                    "Unable to replicate the partition %" PRId32
                    " time(s): The target replication factor of %" PRId32
                    " cannot be reached because only %" PRId32
                    " broker(s) are registered and not cordoned; lower the replication factor, "
                    "add brokers, cancel a "
                    "drain or uncordon log directories",
                    replication_factor, replication_factor, usable);
}

bool placement_assign(struct controller *controller, const struct image_topic *topic,
                      int32_t partition_count, int32_t replication_factor,
                      struct restore_demand *demand, struct arena *arena, struct new_replicas *out,
                      struct err_text *text)
{
    ASSERT(partition_count > 0 && replication_factor > 0);
    int32_t usable = cordons_count_usable_brokers(controller->image);
    if (replication_factor > usable) {
        return reject_replication_factor(replication_factor, usable, text);
    }
    struct placer placer = {.controller = controller, .demand = demand};
    placer.candidates = arena_array(arena, (size_t)usable, sizeof *placer.candidates);
    placer.racks = arena_array(arena, (size_t)usable, sizeof *placer.racks);
    placer.in_rack = arena_array(arena, (size_t)usable, sizeof *placer.in_rack);
    FOR_EACH_BROKER(broker, controller->image) {
        add_candidate(&placer, broker);
    }
    if (placer.active_count == 0) {
        return ERR_FAIL(text, false, "every broker is fenced or in controlled shutdown");
    }
    count_existing(&placer, topic);
    for (int32_t i = 0; i < usable; i++) {
        placer.candidates[i].second = (int32_t)(env_random(controller->env) % (uint64_t)usable);
        placer.candidates[i].spare_replicas = capacity_spare_replicas(
            controller, image_broker(controller->image, placer.candidates[i].id), partition_count,
            replication_factor);
    }
    out->partition_count = partition_count;
    out->replication_factor = replication_factor;
    out->replicas = arena_array(arena, (size_t)partition_count * (size_t)replication_factor,
                                sizeof *out->replicas);
    /* All leaders are chosen first, so that the followers can even out the replica counts. */
    for (int32_t i = 0; i < partition_count; i++) {
        begin_partition(&placer, i);
        out->replicas[(size_t)i * (size_t)replication_factor] = choose_leader(&placer);
    }
    for (int32_t i = 0; i < partition_count; i++) {
        begin_partition(&placer, i);
        place_followers(&placer, &out->replicas[(size_t)i * (size_t)replication_factor],
                        replication_factor);
    }
    /* The last partitions may have been unable to use the brokers with the fewest replicas. The
     * steps are limited, because racks of different sizes allow no even result. */
    int32_t steps = EVEN_OUT_PASSES * MIN(partition_count, EVEN_OUT_PARTITIONS_PER_BROKER * usable);
    for (int32_t step = 0; step < steps; step++) {
        int32_t surplus = find_surplus(&placer);
        if (surplus == 0) {
            break;
        }
        size_t last = (size_t)(partition_count - 1 - step % partition_count);
        begin_partition(&placer, (int32_t)last);
        even_out(&placer, &out->replicas[last * (size_t)replication_factor], replication_factor,
                 surplus);
    }
    bool has_evacuated = ARRAY_ANY(it, placer.candidates, placer.count, it->is_evacuated);
    for (int32_t i = 0; i < partition_count && has_evacuated; i++) {
        prefer_evacuated(&placer, &out->replicas[(size_t)i * (size_t)replication_factor],
                         replication_factor);
    }
    return demand == NULL || admit_restore(&placer, text);
}
