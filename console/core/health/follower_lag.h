/* Finds what the slow replicas of a cluster have in common: a follower, a leader or a link. */
#pragma once

#include "console/core/health/condition_causes.h"

/* A follower of one partition that either is slow, or keeps up with current writes. */
struct follower_sample {
    int32_t leader;
    int32_t follower;
    bool is_slow;
};

enum lag_source {
    LAG_NONE,
    LAG_FOLLOWER, /* One follower lags behind several leaders. */
    LAG_LEADER,   /* Several followers lag behind one leader. */
    LAG_BROKER,   /* One broker lags as a follower, and its own followers lag too. */
    LAG_SEVERAL,  /* No one broker takes part in all the lag. */
    /* From here on, the lag is between two brokers. A broker is ruled out if it replicates well
     * with a third one in the same role. */
    LAG_LINK,
    LAG_LINK_OR_FOLLOWER,
    LAG_LINK_OR_LEADER,
    LAG_LINK_OR_EITHER
};

struct lag_verdict {
    enum lag_source source;
    int32_t leader; /* Each is MODEL_NO_BROKER if the source involves no single one. */
    int32_t follower;
};

/* The result depends only on the samples. */
struct lag_verdict follower_lag_judge(const struct follower_sample *samples, size_t count);
/* Replaces the remedy with one for the source of the lag, if `m` has slow replicas. */
void follower_lag_advise(const struct model *m, struct model_cause *cause);
/* Sets `is_slow` of every working link. */
void follower_lag_flag_links(struct model *draft);
