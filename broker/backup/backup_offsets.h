/* Collects the committed offsets and the share groups' start offsets for the cluster's description,
 * and the log offsets that tell a restore whether it may use them. A round runs on the event loop.
 * Between rounds, one job may use the struct. */
#pragma once

#include "broker/backup/saved_groups.h"

struct image;
struct image_topic;
struct tier;

/* The steps of a round, in order. Each begins when all requests of the previous one have ended. */
enum offsets_step {
    OFFSETS_IDLE,
    OFFSETS_LOG_STARTS,
    OFFSETS_GROUPS,
    OFFSETS_SHARE_GROUPS, /* A share coordinator that is down must not delay the other groups. */
    OFFSETS_LOG_ENDS
};

/* Set the first two members, and zero the rest. */
struct backup_offsets {
    struct tier *tier;
    void (*done)(struct backup_offsets *offsets);
    enum offsets_step step;
    struct saved_groups groups;
    struct backup_cluster_range *ranges; /* Of the backed-up partitions, sorted. */
    size_t range_count;
    size_t range_capacity;
    size_t exposure_count;    /* The partitions whose exposure is known, */
    int64_t max_exposure_ms;  /* and the longest one. */
    int64_t started_ms;       /* Of the round, on the monotonic clock. */
    int64_t failing_since_ms; /* The same for the first of consecutive rounds with a problem. */
    struct err_text problem;  /* Why some offsets are not current, or "". */
};

/* Starts a round, whose requests are in backup.group_requests. Calls `done`, possibly at once. */
void backup_offsets_fetch(struct backup_offsets *offsets);
/* Adds the offsets of an earlier writer's description that the round has not found. */
void backup_offsets_adopt(struct backup_offsets *offsets, const struct image *image,
                          const struct backup_cluster *old);
/* Sets the groups, ranges and omission of `out`, which are valid until the next round. */
void backup_offsets_describe(struct backup_offsets *offsets, struct backup_cluster *out,
                             struct arena *arena);
void backup_offsets_free(struct backup_offsets *offsets);

/* Returns false for the topics that the cluster's description omits, such as the internal ones. */
bool backup_describes_topic(const struct image_topic *topic);
