/* Decides from a series of measurements whether a broker, its disk or its replication is slow. The
 * verdicts are stored in the broker's status, from which broker_is_slow() reads them. */
#pragma once

#include "console/core/snapshot/broker_status.h"

enum { SLOW_FOLLOWER_MS = 1000 }; /* The time lag from which a follower is slow. */

/* What a leader remembers of a follower in its ISR. */
struct past_follower_lag {
    const char *topic;
    int32_t partition;
    int32_t follower;
    int64_t read_ms;
    uint16_t slow_seconds; /* Bit N is set if the follower was slow N seconds before read_ms. */
    int32_t lag_ms;        /* The largest. */
};

/* Adds the measurements of followers that the polls before the first one would have made. */
void broker_add_past_lags(struct model *draft, const struct past_follower_lag *lags, int count);

/* These add a measurement taken at `now_ms`. `dir` must be owned by the snapshot. */
void broker_add_response_time(struct model *draft, struct model_broker *b, int64_t response_us,
                              int64_t now_ms);
void broker_add_sync_time(struct model *draft, struct model_broker *b, const char *dir,
                          int64_t sync_ms, int64_t now_ms);
/* Measures the lag of in-sync followers, estimates the traffic of brokers that do not report it,
 * and discards outdated measurements. `previous` is the previous snapshot, or NULL. */
void broker_status_update(struct model *draft, const struct model *previous);

/* Returns true if a broker that the console could not ask may still have a controller. */
bool broker_may_hide_controller(const struct model *m);
/* Returns true if a few more polls would show whether the broker is slow. */
bool broker_needs_samples(const struct model *m, const struct model_broker *b);
/* Returns true if an in-sync follower is behind, and more polls would show whether it is slow. */
bool broker_followers_need_samples(const struct model *m);
/* Returns true if the broker has answered slowly, and has been observed too briefly for a verdict.
 */
bool broker_is_suspect(const struct model *m, const struct model_broker *b);
