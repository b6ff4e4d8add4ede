/* Lists where the groups that are in use stand in their partitions, for the activity store. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"

struct groups;

struct read_position {
    const struct image_topic *topic; /* Valid during the current callback. */
    int32_t partition;
    int32_t commit_interval_ms;
    int64_t offset;     /* -1 in a share group, whose share coordinator has it. */
    int64_t unmoved_ms; /* Likewise. */
};

struct group_positions {
    const char *group_id;
    bool is_share_group;
    int64_t owner;      /* A memory_tenant_id(). */
    int64_t generation; /* Differs after each load of the group. */
    int32_t member_count;
    int64_t loaded_run_ms; /* For how long the log shows members without a break, or 0. */
    int64_t rebalance_count;
    int64_t offset_count; /* All that it has committed, which the listing may have examined. */
    struct {
        struct read_position *items; /* Sorted by topic; none if the group is idle. */
        int32_t count;
    } partitions;
};

struct group_positions_scan {
    /* The caller zeroes this to begin, and ends listing.scan to abandon the scan. */
    struct coordinator_listing listing;
    /* Returns true for a group that counts even without members and recent commits. */
    bool (*is_followed)(void *ctx, const char *group_id);
    void *ctx;
};

/* Describes the next group, in `arena`, or returns false at the end. A group that has members
 * counts with the topics that they subscribe to, and any other with those that it has committed in
 * the last day. An offset that a former deployment has left behind therefore does not look stuck.
 */
bool group_positions_next(struct groups *groups, struct group_positions_scan *scan,
                          struct arena *arena, struct group_positions *out);
