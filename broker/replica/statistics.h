/* The state of a replica as the metrics endpoint reports it. */
#ifndef BROKER_REPLICA_STATISTICS_H
#define BROKER_REPLICA_STATISTICS_H

#include "broker/replica/replica.h"

struct replica_statistics {
    bool is_offline;
    bool is_leader;
    int32_t min_isr;      /* min.insync.replicas, capped at the replication factor. */
    int64_t follower_lag; /* On a leader, the slowest follower's distance from the log end. */
};

struct replica_statistics replica_statistics(const struct replica *replica);

#endif
