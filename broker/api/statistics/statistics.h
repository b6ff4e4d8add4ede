/* The state that DescribeStatistics keeps between requests. None of it belongs to one client. */
#ifndef BROKER_API_STATISTICS_STATISTICS_H
#define BROKER_API_STATISTICS_STATISTICS_H

#include "broker/env/env.h"
#include "broker/metadata/image.h"
#include "broker/metrics/histogram.h"

struct api_context;

/* A periodic timer that measures how late the event loop runs it. It stops when no client has asked
 * for the broker section for a while, so that an idle node is not woken. */
struct loop_probe {
    struct env_timer timer;
    int64_t due_ms;
    int64_t stop_ms;
    struct histogram delays;
    int64_t stalled_ms;
};

/* The server sets the first two fields, and zeroes the rest. */
struct api_statistics {
    int64_t incarnation;
    int64_t started_ms; /* Monotonic. */
    int64_t topics_version;
    int64_t brokers_version;
    int64_t configs_version;
    int64_t security_version;
    struct loop_probe probe;
};

/* Records a change of the committed metadata. */
void api_statistics_apply(struct api_context *api, const struct image_delta *delta);
/* Cancels the timer. Call this after closing all connections. */
void api_statistics_stop(struct api_context *api);

#endif
