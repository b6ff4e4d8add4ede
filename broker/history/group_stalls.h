/* Finds the periods in which records waited for a group, from its coordinator's samples.
 *
 * A partition waits while its offset stays and it has records to read. Lag alone does not prove
 * that: a consumer at offset 100 of a log that ends at 101 may have only a transaction marker left.
 * So the lag must be over a few records, or the log must have grown. A wait is a stall once it has
 * lasted for two minutes and for twice the partition's commit interval.
 *
 * Without consumers it is a stall only after a run of ten minutes. Otherwise every short job and
 * every group that somebody has tried out would have one. */
#pragma once

#include "broker/history/activity_store.h"

enum { GROUP_WAITS_MAX = 4 };

struct partition_wait {
    struct uuid topic_id;
    int32_t partition;
    bool has_records;
    bool is_inherited; /* It began before this coordinator's first sample. */
    int64_t offset;
    int64_t peak_lag;
    int64_t since_ms;
    int64_t rebalance_count; /* The group's, at since_ms. */
    int32_t limit_ms;
    int32_t attended_ms; /* The part of the wait in which the group had consumers. */
};

/* Starts zeroed. */
struct group_stalls {
    struct activity_record_stall *items; /* Oldest first; only the last can be ongoing. */
    int32_t count;
    /* The rest describes the last sample, and is not stored. */
    int32_t wait_count;
    struct partition_wait waits[GROUP_WAITS_MAX];
    int64_t generation;
    int64_t sampled_ms;
    int64_t rebalance_count;
    int64_t run_began_ms; /* The first and the last sample of the latest time with consumers. */
    int64_t attended_ms;
};

/* Returns true if the sample follows the last one closely enough to be compared with it. */
bool group_stalls_is_continued(const struct group_stalls *self,
                               const struct activity_group_sample *sample, int64_t now_ms);
void group_stalls_add_sample(struct group_stalls *self, const struct activity_group_sample *sample,
                             bool has_advanced, int64_t now_ms);
/* Returns false also if the samples have ended, as when another broker has become coordinator. */
bool group_stalls_is_ongoing(const struct group_stalls *self, int64_t now_ms);
/* Appends a stall. At ACTIVITY_STALLS_MAX, it replaces the least important one. */
void group_stalls_push(struct group_stalls *self, struct activity_record_stall stall);
/* Drops the stalls that ended before `from_ms`. */
void group_stalls_expire(struct group_stalls *self, int64_t from_ms);
