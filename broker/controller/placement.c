/* Replica placement for new partitions. The criteria, in order of priority:
 * 1. A rack gets a second replica only when every rack has one.
 * 2. Active brokers come before fenced ones, and the leader is always active.
 * 3. Leaders and replicas are spread evenly within the topic.
 * 4. They are also spread evenly over all topics created since this controller became active.
 * 5. Remaining ties are broken randomly.
 *
 * The second replica rotates for each leader, so a failed broker's leadership is spread over all
 * the other brokers. */
#include <inttypes.h>
#include <string.h>

#include "broker/controller/controller_internal.h"

struct seat {
    int32_t id;
    int32_t rack; /* identifies the rack by the index of its first broker */
    bool active;
    bool taken;    /* already chosen for the current partition */
    int32_t leads; /* This count and the next cover only the current topic. */
    int32_t holds;
    int32_t second;      /* the index of the second replica when this broker was last the leader */
    struct share *share; /* NULL if the broker is not active */
};

struct placer {
    struct controller *controller;
    struct seat *seats; /* sorted by broker id */
    const char **racks; /* the rack name of each candidate, or "" if it has none */
    int32_t *in_rack;   /* the current partition's replica count in each rack */
    int32_t count;
    int32_t active_count;
    int32_t first; /* a random start index, which breaks ties */
};

static struct share *share_of(struct controller *controller, int32_t broker_id)
{
    struct share *share = NULL;
    HASH_FIND(hh, controller->shares, &broker_id, sizeof broker_id, share);
    return share;
}

/* A new or returning broker starts at the lowest counts of the others, so that it does not receive
 * all new partitions. */
static struct share *share_begin(struct controller *controller, int32_t broker_id)
{
    struct share *share = mem_zalloc(sizeof *share);
    share->broker_id = broker_id;
    bool any = false;
    struct share *other = NULL;
    struct share *next = NULL;
    HASH_ITER(hh, controller->shares, other, next)
    {
        share->leads = any && share->leads < other->leads ? share->leads : other->leads;
        share->holds = any && share->holds < other->holds ? share->holds : other->holds;
        any = true;
    }
    HASH_ADD(hh, controller->shares, broker_id, sizeof share->broker_id, share);
    return share;
}

static void share_end(struct controller *controller, struct share *share)
{
    HASH_DEL(controller->shares, share);
    mem_free(share);
}

void shares_end(struct controller *controller)
{
    struct share *share = NULL;
    struct share *next = NULL;
    HASH_ITER(hh, controller->shares, share, next)
    {
        share_end(controller, share);
    }
}

static bool all_dirs_cordoned(const struct image_broker *broker)
{
    return broker->log_dir_count > 0 && broker->cordoned_log_dir_count >= broker->log_dir_count;
}

static bool count_usable(void *ctx, const struct image_broker *broker)
{
    *(int32_t *)ctx += !all_dirs_cordoned(broker);
    return true;
}

static bool seat(void *ctx, const struct image_broker *broker)
{
    struct placer *placer = ctx;
    struct share *share = share_of(placer->controller, broker->id);
    bool usable = !all_dirs_cordoned(broker);
    bool active = usable && !broker->fenced && !broker->in_controlled_shutdown;
    if (!active && share != NULL) {
        share_end(placer->controller, share);
    } else if (active && share == NULL) {
        share = share_begin(placer->controller, broker->id);
    }
    if (!usable) {
        return true;
    }
    int32_t place = placer->count++;
    int32_t rack = 0;
    placer->racks[place] = broker->rack == NULL ? "" : broker->rack;
    while (strcmp(placer->racks[rack], placer->racks[place]) != 0) {
        rack++;
    }
    placer->seats[place] = (struct seat){
        .id = broker->id, .rack = rack, .active = active, .share = active ? share : NULL};
    placer->active_count += active;
    return true;
}

static struct seat *seat_of(const struct placer *placer, int32_t id)
{
    int32_t low = 0;
    int32_t high = placer->count;
    while (low < high) {
        int32_t middle = low + (high - low) / 2;
        if (placer->seats[middle].id < id) {
            low = middle + 1;
        } else {
            high = middle;
        }
    }
    return low < placer->count && placer->seats[low].id == id ? &placer->seats[low] : NULL;
}

/* Counts the replicas and preferred leaders of the topic's existing partitions. */
static void count_present(const struct placer *placer, const struct image_topic *topic)
{
    for (int32_t p = 0; topic != NULL && p < topic->partition_count; p++) {
        struct image_ids replicas = topic->partitions[p]->replicas;
        for (int32_t i = 0; i < replicas.count; i++) {
            struct seat *holder = seat_of(placer, replicas.ids[i]);
            if (holder != NULL) {
                holder->holds++;
                holder->leads += i == 0;
            }
        }
    }
}

/* Three-way comparison: negative if a < b, zero if they are equal, positive if a > b. */
#define COMPARE(a, b) (((a) > (b)) - ((a) < (b)))

static int compare_leaders(const struct seat *a, const struct seat *b)
{
    int order = COMPARE(a->leads, b->leads);
    order = order != 0 ? order : COMPARE(a->holds, b->holds);
    order = order != 0 ? order : COMPARE(a->share->leads, b->share->leads);
    return order != 0 ? order : COMPARE(a->share->holds, b->share->holds);
}

/* Returns how far the candidate is after index `last` in round-robin order. */
static int32_t distance(const struct placer *placer, const struct seat *seat, int32_t last)
{
    int32_t place = (int32_t)(seat - placer->seats);
    return (place - last - 1 + placer->count) % placer->count;
}

static int compare_followers(const struct placer *placer, const struct seat *a,
                             const struct seat *b, int32_t last)
{
    int order = COMPARE(placer->in_rack[a->rack], placer->in_rack[b->rack]);
    order = order != 0 ? order : COMPARE(b->active, a->active);
    order = order != 0 ? order : COMPARE(a->holds, b->holds);
    if (order == 0 && a->active) {
        order = COMPARE(a->share->holds, b->share->holds);
    }
    return order != 0 ? order : COMPARE(distance(placer, a, last), distance(placer, b, last));
}

static struct seat *take(struct placer *placer, const struct seat *leader, int32_t last)
{
    struct seat *best = NULL;
    for (int32_t i = 0; i < placer->count; i++) {
        struct seat *seat = &placer->seats[(placer->first + i) % placer->count];
        if (seat->taken || (leader == NULL && !seat->active)) {
            continue;
        }
        if (best == NULL || (leader == NULL ? compare_leaders(seat, best)
                                            : compare_followers(placer, seat, best, last)) < 0) {
            best = seat;
        }
    }
    ASSERT(best != NULL);
    best->taken = true;
    best->holds++;
    placer->in_rack[best->rack]++;
    if (best->active) {
        best->share->holds++;
    }
    return best;
}

static void place_one(struct placer *placer, int32_t *replicas, int32_t count)
{
    ASSERT(count > 0 && count <= placer->count && placer->active_count > 0);
    memset(placer->in_rack, 0, (size_t)placer->count * sizeof *placer->in_rack);
    for (int32_t i = 0; i < placer->count; i++) {
        placer->seats[i].taken = false;
    }
    struct seat *leader = take(placer, NULL, 0);
    leader->leads++;
    leader->share->leads++;
    replicas[0] = leader->id;
    int32_t last = leader->second;
    for (int32_t i = 1; i < count; i++) {
        const struct seat *follower = take(placer, leader, last);
        last = (int32_t)(follower - placer->seats);
        leader->second = i == 1 ? last : leader->second;
        replicas[i] = follower->id;
    }
}

bool placement_make(struct controller *controller, const struct image_topic *topic,
                    int32_t partition_count, int32_t replication_factor, struct arena *arena,
                    struct placement *out, struct err_text *text)
{
    ASSERT(partition_count > 0 && replication_factor > 0);
    int32_t usable = 0;
    image_each_broker(controller->image, count_usable, &usable);
    if (replication_factor > usable) {
        err_set(text,
                "%" PRId32 " replica(s) per partition were requested, but only %" PRId32
                " broker(s) can host them; lower the replication factor or add brokers",
                replication_factor, usable);
        return false;
    }
    struct placer placer = {.controller = controller};
    placer.seats = arena_array(arena, (size_t)usable, sizeof *placer.seats);
    placer.racks = arena_array(arena, (size_t)usable, sizeof *placer.racks);
    placer.in_rack = arena_array(arena, (size_t)usable, sizeof *placer.in_rack);
    image_each_broker(controller->image, seat, &placer);
    if (placer.active_count == 0) {
        err_set(text, "every broker is fenced or in controlled shutdown");
        return false;
    }
    count_present(&placer, topic);
    for (int32_t i = 0; i < usable; i++) {
        placer.seats[i].second = (int32_t)(env_random(controller->env) % (uint64_t)usable);
    }
    out->partition_count = partition_count;
    out->replication_factor = replication_factor;
    out->replicas = arena_array(arena, (size_t)partition_count * (size_t)replication_factor,
                                sizeof *out->replicas);
    for (int32_t i = 0; i < partition_count; i++) {
        placer.first = (int32_t)(env_random(controller->env) % (uint64_t)usable);
        place_one(&placer, &out->replicas[(size_t)i * (size_t)replication_factor],
                  replication_factor);
    }
    return true;
}
