/* The planner: chooses replica assignments and preferred leaders for the controller and for the
 * console. It is a pure, deterministic function of plain arrays, and may run on any thread.
 *
 * Free space is a hard limit. Within it, the priorities are the replication factor, the spread over
 * racks (KIP-36), the balance of replicas and bytes, and the balance of preferred leaders. The
 * changes of a plan are safe in any order, and so is any subset of them. No goal undoes another, so
 * repeated planning comes to rest. */
#pragma once

#include "common/base/disk_account.h"
#include "common/placement/leader_rank.h"

enum {
    /* A disk is relieved to this far below the threshold, and balancing fills none further. */
    PLACEMENT_HYSTERESIS_PERCENT = 5,
    /* A new replica needs space for its size and for this many seconds of writes. */
    PLACEMENT_GROWTH_SECONDS = 60
};

/* An online log directory. */
struct placement_dir {
    struct disk_account account;
    bool cordoned;  /* The broker creates no replica here (KIP-1066). */
    bool relieving; /* An earlier plan began to relieve it; continue below the threshold. */
};

struct placement_broker {
    int32_t id;
    const char *rack; /* If NULL, the broker shares a rack with no other. */
    bool alive;
    bool cordoned;  /* It may not receive replicas: cordoned, being drained, or in maintenance. */
    bool slow;      /* It receives only the replicas that no other broker can take. */
    bool evacuated; /* It stays the preferred leader of its partitions, but gets no more. */
    const struct placement_dir *dirs; /* Without any, the broker's space sets no limit. */
    int dir_count;
};

struct placement_replica {
    int32_t broker;
    int16_t dir; /* An index into the broker's `dirs`, or -1 if unknown. */
    bool in_sync;
    bool eligible; /* It is an eligible leader replica (KIP-966). */
    bool adding;   /* A reassignment in progress adds or removes the replica. */
    bool removing;
    bool lost; /* Its log directory has failed, and PLACEMENT_VACATE is to replace it. */
    enum leader_rank rank; /* Only a LEADER_HEALTHY replica becomes the preferred leader. */
};

struct placement_partition {
    int topic;      /* Any number that identifies the topic. Its partitions must be adjacent. */
    int32_t leader; /* Negative if the partition is offline. */
    /* The size of one replica. If negative (unknown), the mean of the known sizes is reserved. */
    int64_t size_bytes;
    int64_t bytes_per_second;                 /* The write rate; 0 or less if unknown. */
    const struct placement_replica *replicas; /* In assignment order. */
    int replica_count;
    /* No new replica could copy from the leader, so the partition counts as offline. A cancellation
     * copies nothing, so it is still possible. */
    bool cannot_be_copied;
    bool pinned;            /* Leave it alone. Offline and reassigning partitions always are. */
    bool selected;          /* For the goals that apply to selected partitions. */
    int min_isr;            /* Only for PLACEMENT_SURVIVE. */
    int replication_factor; /* If positive, it replaces that of the goal. */
};

struct placement_cluster {
    /* In any order, with distinct ids. Include the unregistered brokers that still have replicas.
     */
    const struct placement_broker *brokers;
    int broker_count;
    const struct placement_partition *partitions;
    int partition_count;
    /* No move takes a disk above this usage, except to restore a lost copy. 0 for no threshold. */
    int threshold_percent;
    int reserve_percent; /* The part of each disk that every move leaves free. */
};

enum placement_kind {
    /* Replaces the replicas on `brokers` and the `lost` replicas, and copies no others. */
    PLACEMENT_VACATE,
    PLACEMENT_RACKS, /* Spreads each partition evenly over the racks that have a usable broker. */
    PLACEMENT_DISKS, /* Moves replicas from directories above the threshold to other brokers. */
    PLACEMENT_FILL,  /* Copies an even share of replicas to `brokers`, and to no others. */
    PLACEMENT_BYTES, /* Rebalances: evens out bytes, if necessary at the cost of a topic's balance.
                      */
    /* Only reorders replicas. If there are `brokers`, no other broker gains a leadership. */
    PLACEMENT_LEADERS,
    PLACEMENT_TOPICS, /* Spreads the selected partitions over `brokers`. */
    /* Adds or removes replicas of the selected partitions, and keeps their leaders. */
    PLACEMENT_REPLICATION_FACTOR,
    /* Gives each selected partition `min_isr` live replicas outside `brokers`. */
    PLACEMENT_SURVIVE
};

struct placement_goal {
    enum placement_kind kind;
    const int32_t *brokers; /* Ids. Those that the cluster lacks are ignored. */
    int broker_count;
    int replication_factor;
    /* Plans for the same cluster that will run too. Their changes count as in progress. */
    const struct placement *earlier;
    int earlier_count;
};

/* Why a change that the goal requires is impossible. */
enum placement_cause {
    PLACEMENT_CAUSE_NONE,
    PLACEMENT_CAUSE_REASSIGNING,
    PLACEMENT_CAUSE_OFFLINE,
    PLACEMENT_CAUSE_INVALID, /* The replica list is empty, or has an unknown or repeated broker. */
    PLACEMENT_CAUSE_NO_BROKER, /* Every broker that may receive replicas already has one. */
    PLACEMENT_CAUSE_RACK,      /* Every destination would worsen the spread over racks. */
    PLACEMENT_CAUSE_PINNED,
    PLACEMENT_CAUSE_NO_SPACE,
    PLACEMENT_CAUSE_NO_DATA /* The disk is full of data other than replicas of known size. */
};

struct placement_change {
    int partition;           /* An index into the cluster's partitions. */
    const int32_t *replicas; /* The new assignment, preferred leader first. */
    int replica_count;
    int32_t leader;        /* The leader to elect, or the current leader. */
    bool restores_replica; /* It replaces a replica on a dead broker or in a failed directory. */
    /* Do not start this change, but plan again when the others are complete. A broker chooses the
     * directory of a new replica itself, and this one would not fit if all went to the fullest. */
    bool deferred;
};

struct placement_blocked {
    int partition;  /* An index; -1 for a disk left above the threshold or too full to fill. */
    int32_t broker; /* The broker that the replica or the data should leave, or -1. */
    enum placement_cause cause;
    /* PLACEMENT_VACATE: the reassignment in progress adds `broker`, and can be cancelled safely. A
     * drain cancels it. A rebuild does not overrule an operator. */
    bool can_cancel;
};

struct placement {
    /* At most one per partition: fewest live copies first, then in the order of the cluster. */
    struct placement_change *changes;
    int count;
    /* A partition is in both lists if only some of its replicas can be vacated or spread. */
    struct placement_blocked *blocked;
    int blocked_count;
    int fewer_racks; /* The number of changes that have to leave a partition on fewer racks. */
};

/* Plans `goal`. The result is allocated in `arena` and does not point into the arguments. No sizes
 * and no replica lists make it fail. */
struct placement placement_plan(const struct placement_cluster *cluster, struct placement_goal goal,
                                struct arena *arena);
/* Returns a static phrase for messages, such as "the partition is offline". */
const char *placement_cause_text(enum placement_cause cause);
