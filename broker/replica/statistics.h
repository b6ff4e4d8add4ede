/* The state of a replica as the metrics endpoint reports it. */
#ifndef BROKER_REPLICA_STATISTICS_H
#define BROKER_REPLICA_STATISTICS_H

#include "broker/replica/replica.h"

struct replica_statistics {
    bool is_offline;
    bool is_leader;
    bool compaction_waits; /* The leader holds expired tombstones or markers for a follower. */
    int32_t min_isr;       /* min.insync.replicas, capped at the replication factor. */
    int64_t follower_lag;  /* On a leader, the slowest follower's distance from the log end. */
    /* On a follower, the first of the committed offsets that it keeps although the leader lacks
     * them, or -1. They end at its high watermark. */
    int64_t conflict_offset;
    bool is_recovering; /* The replica is the elected leader, but still compares or copies logs. */
};

struct replica_statistics replica_statistics(const struct replica *replica);

#endif
