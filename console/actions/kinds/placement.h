/* The planner: chooses replica assignments and preferred leaders. It is a pure, deterministic
 * function of a cluster snapshot.
 *
 * In order of priority, a plan keeps each partition on as many racks as before (KIP-36), evens out
 * each topic's replicas, evens out bytes, and evens out replica counts. It then evens out preferred
 * leaders, which copies nothing. Planning the same goal again on the result changes nothing. */
#ifndef CONSOLE_ACTIONS_KINDS_PLACEMENT_H
#define CONSOLE_ACTIONS_KINDS_PLACEMENT_H

#include "console/model/model.h"

enum placement_kind {
    PLACEMENT_DRAIN,  /* Moves the replicas of `broker`, and no others. */
    PLACEMENT_SPREAD, /* Copies replicas to `broker`, and to no other. */
    PLACEMENT_BYTES,  /* Evens out bytes, if necessary at the cost of a topic's balance. */
    /* Only reorders replicas. If `broker` is set, no other broker gains a leadership. */
    PLACEMENT_LEADERS,
    PLACEMENT_TOPICS, /* Spreads `topics` over `brokers`, and lists all their partitions. */
    PLACEMENT_REPLICATION_FACTOR /* Adds or removes replicas of `topic`, and keeps its leaders. */
};

struct placement_goal {
    enum placement_kind kind;
    int32_t broker; /* The id of a broker in the snapshot, or MODEL_NO_BROKER. */
    const struct model_topic *topic;
    int replication_factor;
    const bool *topics;  /* For PLACEMENT_TOPICS, a flag for each topic of the snapshot. */
    const bool *brokers; /* The same for each broker. */
};

struct placement_change {
    const struct model_partition *partition;
    const int32_t *replicas; /* The new assignment, preferred leader first. */
    int replica_count;
    int32_t leader;          /* The leader to elect, or the current leader. */
    const char *skip_reason; /* Why a change that the goal requires is impossible, or NULL. */
};

struct placement {
    struct placement_change *changes; /* In the order of the snapshot. */
    int count;
    int fewer_racks; /* The number of partitions that a drain has to leave on fewer racks. */
};

/* Plans `goal`. The result is allocated in `arena` and points into `m`. */
struct placement placement_plan(const struct model *m, struct placement_goal goal,
                                struct arena *arena);
/* Returns the reason why the partition cannot be reassigned now, or NULL. */
const char *placement_obstacle(const struct model_partition *p);

#endif
