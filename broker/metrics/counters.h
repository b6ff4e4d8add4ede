/* The counters that a node updates as it works. Gauges are not stored: a scrape computes them from
 * the modules' state. Event loop only.
 *
 * env.counters is NULL only in tests of a single module; the counters_add functions accept that. No
 * decision of the broker may depend on a counter. */
#pragma once

#include "broker/metadata/image.h"
#include "broker/metrics/heavy_hitters.h"
#include "broker/metrics/metric_table.h"
#include "broker/metrics/timing.h"

/* These adjacent metrics are counted for each topic as well as for the node. */
enum { TOPIC_COUNTERS = METRIC_REMOTE_BUILD_STATE_ERRORS - METRIC_MESSAGES_IN + 1 };
#define TOPIC_COUNTER_INDEX(metric) ((metric)-METRIC_MESSAGES_IN)

enum timed_event {
    TIMED_QUORUM_COMMIT,
    TIMED_QUORUM_ELECTION,
    TIMED_CONTROLLER_QUEUE,
    TIMED_CONTROLLER_PROCESSING,
    TIMED_EVENTS
};

/* The total is the sum of the three phases that precede it. metric_table.h defines them. */
enum request_phase {
    REQUEST_PHASE_QUEUE,
    REQUEST_PHASE_LOCAL,
    REQUEST_PHASE_REMOTE,
    REQUEST_PHASE_TOTAL,
    REQUEST_PHASE_RESPONSE_QUEUE,
    REQUEST_PHASES
};

enum {
    /* A request type is one of Kafka's API keys, a private API or one of the two kinds of Fetch. */
    REQUEST_TYPE_FIRST_PRIVATE = 106,
    REQUEST_TYPE_FETCH_CONSUMER = REQUEST_TYPE_FIRST_PRIVATE + 64,
    REQUEST_TYPE_FETCH_FOLLOWER,
    REQUEST_TYPES,
    COUNTED_VERSIONS = 32,
    COUNTED_ERRORS = 192,
    COUNTED_QUOTAS = 8
};

struct request_counters {
    int64_t by_version[COUNTED_VERSIONS];
    struct timing phases[REQUEST_PHASES];
    int64_t by_error[COUNTED_ERRORS]; /* Indexed by the Kafka error code plus 1. */
};

struct counters {
    /* metrics.listener is set. Otherwise the node omits what only a scrape reports, and what costs
     * more than an addition: topics, errors, quota use, phases, and the durations of Fetch
     * requests. */
    bool is_detailed;
    int64_t totals[METRICS];                          /* 0 for a metric that is not counted here. */
    int64_t throttled_ms[COUNTED_QUOTAS];             /* Indexed by enum quota_kind. */
    struct heavy_hitters quota_usage[COUNTED_QUOTAS]; /* Likewise. See quota_usage.h. */
    struct timing timings[TIMED_EVENTS];
    struct request_counters *requests[REQUEST_TYPES]; /* NULL until the type is first used. */
    struct topic_counters *topics;
    struct failure_entry *failures;    /* See failure_table.h. NULL until a client fails. */
    struct loop_profile *loop_profile; /* NULL unless the event loop may be full. */
    const struct image *image;
};

/* `image` is the node's committed metadata, and must outlive the counters. */
struct counters *counters_new(const struct image *image, bool is_detailed);
void counters_free(struct counters *counters); /* Accepts NULL. */

static inline bool counters_are_detailed(const struct counters *counters)
{
    return counters != NULL && counters->is_detailed;
}

static inline struct loop_profile *counters_loop_profile(const struct counters *counters)
{
    return counters != NULL ? counters->loop_profile : NULL;
}

static inline void counters_add(struct counters *counters, enum metric counter, int64_t amount)
{
    if (counters != NULL) {
        counters->totals[counter] += amount;
    }
}

static inline void counters_add_time(struct counters *counters, enum timed_event event,
                                     int64_t duration_us)
{
    if (counters_are_detailed(counters)) {
        timing_record(&counters->timings[event], duration_us);
    }
}

/* Adds to the node's total, and to the topic's if that topic exists. */
void counters_add_topic(struct counters *counters, const struct uuid *topic_id, enum metric counter,
                        int64_t amount);
/* Returns a topic's values by TOPIC_COUNTER_INDEX, or NULL if it has had no traffic. */
const int64_t *counters_of_topic(const struct counters *counters, const struct uuid *topic_id);
/* Frees the counters of the topics that `delta` deletes. `counters` may be NULL. */
void counters_remove_deleted(struct counters *counters, const struct image_delta *delta);
/* Returns the counters of a request type, which are created on first use. */
struct request_counters *counters_of_request(struct counters *counters, int type);
