/* Iterates over the loaded groups and their committed offsets, for metrics. Anything may be created
 * or deleted between two steps, and no group or offset is visited twice. Only one scan can be in
 * progress; it may be abandoned at any time. */
#pragma once

#include "common/base/prelude.h"

struct groups;

enum group_scan_step { GROUP_SCAN_END, GROUP_SCAN_SKIPPED, GROUP_SCAN_GROUP, GROUP_SCAN_OFFSET };

/* The caller zeroes this struct to begin, and frees `topic_name` afterwards. The pointers are valid
 * during the current event-loop callback. */
struct group_scan {
    /* These fields are set by GROUP_SCAN_GROUP. `type` and `state` are as in ListGroups. */
    const char *group_id;
    const char *type;
    const char *state;
    int32_t member_count;
    int64_t rebalance_count;
    int32_t offsets_partition; /* Its partition of __consumer_offsets. */
    /* These fields are set by GROUP_SCAN_OFFSET, for the last group. Offsets are sorted by topic.
     */
    const struct image_topic *topic;
    int32_t partition;
    int64_t offset;
    bool is_mirrored; /* A mirror has committed it, and the topic is still a mirror topic. */
    /* The position of the scan. */
    int32_t next_shard;
    struct bytes topic_name;
};

enum group_scan_step group_scan_next(struct groups *groups, struct group_scan *scan);
/* Returns the refused writes of all groups since the broker started. */
int64_t group_scan_refused_writes(const struct groups *groups);
