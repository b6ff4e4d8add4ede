/* Sums the partitions of a snapshot by leader, and by leader and follower. */
#pragma once

#include "console/core/snapshot/field_value.h"

/* Selects the partitions that `leader` leads and, unless it is MODEL_NO_BROKER, `follower`
 * follows. */
struct broker_pair {
    int32_t leader;
    int32_t follower;
};

/* From best to worst. A state describes the follower or, without one, the leader. */
enum pair_state {
    PAIR_OK,
    PAIR_COPYING,    /* A reassignment is adding replicas to the follower. */
    PAIR_OVERLOADED, /* Only of a leader. This and the later states are problems. */
    PAIR_SLOW_DISK,
    PAIR_SLOW,
    PAIR_OUT_OF_SYNC,
    PAIR_LINK_BROKEN,
    PAIR_UNRESPONSIVE,
    PAIR_DOWN
};

struct pair_totals {
    struct broker_pair pair;
    enum pair_state state;
    int64_t partitions;
    struct field_value bytes_in; /* Per second, from producers. */
    /* The rest covers the follower's replicas or, without a follower, those of all followers. */
    int64_t slow;
    int64_t out_of_sync;
    int64_t copying;
    /* The worst lag of one replica, without records in flight and replicas that are being added. */
    struct field_value lag_ms;
    struct field_value lag_records;
};

/* Returns the totals of every broker as a leader, each followed by those of its followers, in the
 * order of ids. Partitions without a leader are left out. The caller frees the array. This visits
 * every replica once. */
struct pair_totals *leader_map_build(const struct model *m, bool skips_internal, size_t *count);
/* Returns the totals of every broker as a follower of all leaders, in the order of the snapshot's
 * brokers and in `arena`. Only the counts of slow, missing and new replicas and the lags are set.
 * This skips idle topics, whose followers have no lag. */
struct pair_totals *leader_map_sum_followers(const struct model *m, struct arena *arena);
bool leader_map_selects(struct broker_pair pair, const struct model_partition *p);
const char *leader_map_state_name(enum pair_state state);
