/* Presents a snapshot to the planner (common/placement/placement.h). */
#pragma once

#include "common/placement/placement.h"
#include "console/core/snapshot/model.h"

struct planning {
    struct placement_cluster cluster;
    /* The arrays of `cluster`, in the order of the snapshot. The caller may adjust them. */
    struct placement_broker *brokers;
    struct placement_partition *partitions;
    int *first_of_topic; /* For each topic, the index of its first partition. */
};

/* The result is allocated in `arena` and points into `m`. No partition is selected. */
struct planning planning_of(const struct model *m, struct arena *arena);
/* Returns the disk space that a replica takes, or MODEL_UNKNOWN: the size of the leader's log, or
 * else of the largest replica. A new replica of a tiered partition starts small and then grows to
 * the local retention, so the largest one counts there. */
int64_t planning_partition_bytes(const struct model_partition *p);

/* What a plan does to one partition. */
struct planning_outcome {
    const struct placement_change *change; /* NULL if the partition stays as it is. */
    enum placement_cause cause;
    bool cancels;         /* Its reassignment is cancelled instead. */
    const char *obstacle; /* The text of `cause`, or that of the controller; or NULL. */
};

/* Returns an outcome for each partition of `input`, allocated in `arena`. */
struct planning_outcome *planning_outcomes(const struct planning *input,
                                           const struct placement *plan, struct arena *arena);
