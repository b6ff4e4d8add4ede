/* The planner's working state, private to this module. Brokers are identified by their index in
 * `nodes`. Disk space is a double, so that no reported size can overflow a sum. */
#pragma once

#include "common/placement/placement.h"

enum { NONE = -1 };

enum measure { BYTES, REPLICAS, LEADERS, MEASURE_COUNT };

/* How far a move may fill a disk. */
enum limit { LIMIT_HYSTERESIS, LIMIT_THRESHOLD, LIMIT_RESERVE, LIMIT_COUNT };

struct disk {
    double excess_bytes;  /* What must still leave the directory to relieve it. */
    double movable_bytes; /* The replicas that have not been considered for that yet. */
    bool has_passed_over; /* A replica was considered, but was larger than necessary. */
    enum placement_cause cause;
};

struct node {
    const struct placement_broker *broker;
    int rack;            /* The index of the first broker in the rack. */
    bool named;          /* The goal lists the broker. */
    bool excluded;       /* The goal moves replicas off the broker. */
    bool usable;         /* The broker is alive, and is neither cordoned nor excluded. */
    bool is_underfilled; /* A fill would move more to the broker if it had the space. */
    int64_t load[MEASURE_COUNT];
    int open_dirs;                  /* The disks that may get a new replica. */
    double room_bytes[LIMIT_COUNT]; /* In the fullest of them. */
    double started_bytes;           /* The space for moves in progress. */
    double incoming_bytes;          /* The same, plus the space for planned moves. */
    struct disk *disks;
};

struct topic {
    int *counts; /* See planner_topic_counts(). NULL for a small topic that is not in use. */
    struct item *items;
    int item_count;
    int replica_count;
};

/* A partition and its planned assignment. */
struct item {
    const struct placement_partition *partition;
    struct topic *topic;
    int64_t bytes;      /* Its weight in the balance: 0 for a small partition. */
    double space_bytes; /* What a new replica needs. */
    int *original;
    int *brokers;
    int original_count;
    int count;
    int leader;
    int live_replica_count;
    enum placement_cause obstacle; /* Why the partition must stay as it is. */
    enum placement_cause cause;    /* Why a required change was not made. */
    int stuck_on;                  /* The broker that a replica could not leave, or NONE. */
    bool elects;                   /* `leader` is to become the preferred leader. */
};

struct planner {
    const struct placement_cluster *cluster;
    struct placement_goal goal;
    struct arena scratch;
    struct node *nodes; /* Sorted by id. */
    int node_count;
    int usable_count;
    struct item *items; /* In the order of the cluster. */
    int item_count;
    struct item **order; /* The partitions that the current step works on. */
    int order_count;
    double mean_size_bytes;
    int64_t small_bytes; /* A smaller partition is balanced by count. */
    int *shared_counts;
    struct topic *shared_by;
    int *rack_counts; /* Scratch for planner_place(). */
};

/* The merit of a candidate. Keys are compared in order, and higher is better. */
struct score {
    int64_t keys[5];
};
#define NO_SCORE ((struct score){{INT64_MIN}})

static inline bool is_better(const struct score *a, const struct score *b)
{
    size_t i = 0;
    while (i + 1 < sizeof a->keys / sizeof *a->keys && a->keys[i] == b->keys[i]) {
        i++;
    }
    return a->keys[i] > b->keys[i];
}

static inline int position(const int *brokers, int count, int broker)
{
    for (int i = 0; i < count; i++) {
        if (brokers[i] == broker) {
            return i;
        }
    }
    return NONE;
}

static inline bool has_replica(const struct item *it, int broker)
{
    return position(it->brokers, it->count, broker) != NONE;
}

static inline bool had_replica(const struct item *it, int broker)
{
    return position(it->original, it->original_count, broker) != NONE;
}

static inline enum measure measure_of(const struct item *it)
{
    return it->bytes > 0 ? BYTES : REPLICAS;
}

/* Space that a move frees is never counted, because that move may be the last to complete. */
static inline bool has_room(const struct node *n, double bytes, enum limit limit)
{
    return bytes <= n->room_bytes[limit] &&
           n->incoming_bytes + bytes <= n->room_bytes[limit] * n->open_dirs;
}

/* Counts the partition's replicas in the rack of `broker`, except the replica on `ignored`. */
static inline int in_rack(const struct planner *p, const struct item *it, int broker, int ignored)
{
    int count = 0;
    for (int i = 0; i < it->count; i++) {
        count +=
            it->brokers[i] != ignored && p->nodes[it->brokers[i]].rack == p->nodes[broker].rack;
    }
    return count;
}

/* load.c: builds the state from p->cluster and p->goal. */
void planner_load(struct planner *p);
/* Returns the directory of the replica at position `at` of the original list, or NULL. */
struct disk *planner_disk_of(const struct planner *p, const struct item *it, int at);

/* planner.c */
/* Returns the topic's REPLICAS or LEADERS per broker, valid until a call for another topic. */
const int *planner_topic_counts(struct planner *p, struct topic *t, enum measure measure);
void planner_count_replica(struct planner *p, const struct item *it, int broker, int sign);
/* Moves a replica, or adds one if `from` is NONE. */
void planner_move(struct planner *p, struct item *it, int from, int to);
bool planner_is_changed(const struct item *it);
/* Returns true if the replica is in the ISR, or is new and so will be when the copy ends. */
bool planner_will_be_in_sync(const struct item *it, int broker);
/* Returns true if the goal requires the replica at position `at` to leave its broker. */
bool planner_must_leave(const struct planner *p, const struct item *it, int at);
/* Returns true if the original replica at position `at` is on a dead broker or a failed disk. */
bool planner_is_lost(const struct planner *p, const struct item *it, int at);
/* Sets p->order to the partitions that pass `test`, sorted by `compare` unless that is NULL. */
void planner_select(struct planner *p, bool (*test)(const struct planner *p, const struct item *it),
                    int (*compare)(const void *a, const void *b));
int planner_largest_first(const void *a, const void *b);
/* Moves the replica on `from`, or adds one if that is NONE, to the best broker whose rack has at
 * most `max_in_rack` other replicas. Returns the reason if there is none. */
enum placement_cause planner_place(struct planner *p, struct item *it, int from, enum limit limit,
                                   int max_in_rack);

/* required.c: the changes that a goal requires. */
void planner_vacate(struct planner *p);
/* Returns a broker to vacate that the partition's reassignment adds, or NONE if there is none or
 * if cancelling the reassignment is unsafe. */
int planner_find_cancellable(const struct planner *p, const struct item *it);
void planner_resize(struct planner *p);
void planner_survive(struct planner *p);

/* repair.c */
void planner_repair_racks(struct planner *p);
void planner_relieve_disks(struct planner *p);

/* balance.c */
void planner_balance_replicas(struct planner *p);
void planner_balance_leaders(struct planner *p);
