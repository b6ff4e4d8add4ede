/* The brokers that lag behind this one although they are in an ISR, or have left one for holding up
 * writes. Heartbeats report them, and the controller then prefers other leaders. Appends and
 * fetches supply the measurements, so the cost does not depend on the number of partitions. */
#pragma once

#include "common/base/prelude.h"

enum {
    SLOW_FOLLOWERS_MAX = 16, /* Further brokers are not reported. */
    SLOW_FOLLOWER_LAG_MS = 1000
};

/* Zero-initialise it. Times are from env_now_ms(). */
struct slow_followers {
    struct slow_follower {
        int32_t id;
        bool is_lasting; /* A single short pause is not reported. */
        int64_t since_ms;
        int64_t expires_ms;
    } items[SLOW_FOLLOWERS_MAX];
};

/* Notes that a replica on broker `id` lags by `lag_ms`, which is SLOW_FOLLOWER_LAG_MS or more. */
void slow_followers_note(struct slow_followers *slow, int32_t id, int64_t lag_ms, int64_t now_ms);
/* Stores the ids of the slow brokers, and returns their number. */
int32_t slow_followers_list(const struct slow_followers *slow, int64_t now_ms,
                            int32_t ids[SLOW_FOLLOWERS_MAX]);
