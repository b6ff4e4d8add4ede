/* The state of a replica as the metrics endpoint and DescribeStatistics report it. */
#pragma once

#include "broker/metrics/change_table.h"
#include "broker/metrics/sample_log.h"

struct replica;
struct replica_manager;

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

/* The leader's view of a follower. */
struct follower_statistics {
    int32_t broker_id;
    bool is_in_sync;
    int64_t end_offset; /* -1 until the follower has fetched in this leader epoch. */
    int64_t lag;        /* Until then, the offsets that were appended in this epoch. */
    /* If `lag` is positive, the monotonic time since which the follower has not caught up. */
    int64_t behind_since_ms;
    /* As in struct lag_record, with the current second in bit 0. */
    uint16_t slow_seconds;
    int32_t slow_lag_ms;
};

int64_t replicas_count(const struct replica_manager *manager);
/* Returns true if leaders answer acks=1 after the commit, unless their topic chooses otherwise. */
bool replicas_commit_acks_one(const struct replica_manager *manager);
struct follower_statistics replica_follower_statistics(const struct replica *replica,
                                                       int32_t index);

/* Returns the ids of the brokers that lag behind this one (state/slow_followers.h), in `arena`. */
int32_t *replicas_list_slow_followers(const struct replica_manager *manager, struct arena *arena,
                                      int32_t *count);

/* What producers have written to a replica, and consumers have read from it, since its creation. */
struct replica_traffic {
    int64_t bytes_in;
    int64_t records_in;
    int64_t bytes_out;
    int64_t records_out;
};

const struct replica_traffic *replica_traffic(const struct replica *replica);
void replica_count_consumed(struct replica *replica, int64_t bytes, int64_t records);

/* The recent values of a leader, since its leader epoch began. */
struct replica_samples {
    struct wire_bytes high_watermark;
    struct wire_bytes bytes_in;
    struct wire_bytes bytes_out;
};

struct replica_samples replica_samples(const struct replica *replica,
                                       const struct sample_query *query);

/* Returns the table of all replicas. A replica is marked, at the latest in the next iteration of
 * the event loop, when its role, offsets, size, directory, damage, traffic or followers change. */
struct change_table *replicas_changes(struct replica_manager *manager);
/* Returns true if the replica remains in that table only until its log is deleted. */
bool replica_is_deleted(const struct replica *replica);

/* Returns about how many logs replicas_close() has yet to close, in constant time. */
int32_t replicas_count_unclosed(const struct replica_manager *manager);
