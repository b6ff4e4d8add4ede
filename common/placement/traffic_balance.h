/* Chooses leaders so that the busiest broker has as little traffic as possible, with few moves.
 *
 * The problem is makespan scheduling with restricted assignment, which is NP-hard, so the search is
 * a heuristic. It is deterministic and does no I/O. Each of its O(log n) attempts visits at most
 * about TRAFFIC_ATTEMPT_VISITS replicas. Brokers are indexes from 0, and rates are in bytes per
 * second. The sum of all rates must fit an int64_t. */
#pragma once

#include "common/base/prelude.h"

enum {
    /* Leaders move only if the busiest broker is this far above a reachable load. A plan ends much
     * closer than that, so the noise of the next measurement causes no further moves. */
    TRAFFIC_TOLERANCE_PERCENT = 8,
    TRAFFIC_MIN_GAIN = 1024, /* No smaller reduction is worth a move. */
    TRAFFIC_ATTEMPT_VISITS = 6000000
};

struct traffic_partition {
    int64_t rate;
    int leader;
    const int *candidates; /* The other brokers that may lead it. The earlier one wins a tie. */
    int candidate_count;
};

struct traffic_cluster {
    int broker_count;
    struct traffic_partition *partitions;
    int partition_count;
};

struct traffic_plan {
    int *leaders; /* For each partition. */
    int move_count;
    int64_t peak; /* The load of the busiest broker afterwards. */
    int64_t visits;
};

/* The result is allocated in `arena`. A partition without traffic never moves. */
struct traffic_plan traffic_balance_plan(const struct traffic_cluster *cluster,
                                         struct arena *arena);
/* Returns true if one attempt finds leaders with which no broker exceeds `limit`. */
bool traffic_balance_can_reach(const struct traffic_cluster *cluster, int64_t limit);
/* Returns the load that a plan must reach to be worth making, if the busiest broker has `peak`. */
int64_t traffic_balance_worthwhile_limit(int64_t peak);
