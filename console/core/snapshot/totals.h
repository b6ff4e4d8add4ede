/* Lags and sizes that combine several partitions. Each inherits from its parts whether it is a
 * lower bound and how old it is; see value_add(). They are computed from a snapshot, so they are
 * the same in a recording. throughput.h has the rates. */
#pragma once

#include "console/core/snapshot/field_value.h"

struct model_group;
struct model_offset;
struct model_partition;
struct model_topic;

/* Returns the offsets in the log of a partition for which the group has no commit, or MODEL_NONE
 * if it has one. The consumer's auto.offset.reset decides how many of them it must read. */
int64_t totals_unread_records(const struct model_offset *o);
/* Returns the partition's part of a total lag. Records without a commit make it "at least 0". */
struct field_value totals_offset_lag(const struct model_offset *o);
/* Returns the offsets in the partitions of `t` for which the group has neither a commit nor a
 * member, or MODEL_UNKNOWN if one was not read. `t` may be NULL. */
int64_t totals_unassigned_records(const struct model_group *g, const struct model_topic *t);
struct field_value totals_group_lag(const struct model_group *g);
struct field_value totals_group_unread(const struct model_group *g);
/* Returns the largest follower lag in `count` partitions, or MODEL_NONE without followers. */
struct field_value totals_follower_lag(const struct model_partition *partitions, int count);
/* Returns the size of all replicas, in bytes. */
struct field_value totals_topic_size(const struct model *m, const struct model_topic *t);

/* Returns the largest follower lag in a partition. It returns 0 only if every
 * follower is known to be caught up. The result may be unavailable; check it with model_known(). */
int64_t model_worst_lag(const struct model_partition *p);
/* Returns the group's total lag over all partitions. It returns 0 only if every partition is known
 * to have no lag. The result may be unavailable; check it with model_known(). */
int64_t model_group_lag(const struct model_group *g);
/* Returns the part of that `lag` which is older than the group's commit interval, or the same
 * sentinel. A group that reads 100 records a second and commits every 5 s has a lag that swings
 * between 0 and 500, and a backlog of 0. Trends show the backlog. */
int64_t totals_group_backlog(const struct model_group *g, int64_t lag);
/* Returns the longest time for which a record waits for the commit of a healthy consumer. */
int64_t totals_usual_wait_ms(const struct model_group *g, const struct model_offset *o);
