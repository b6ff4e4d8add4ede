/* Measures the node's series (common/base/series.h), which fill the chart of a console that starts
 * after an incident. They are only in memory. Event-loop thread only. */
#pragma once

#include "broker/metrics/histogram.h"
#include "common/base/series.h"

struct api_context;
struct describe_history_response;
struct request;

/* A zeroed struct has no measurements. */
struct node_series {
    bool is_started;
    struct series series;             /* On the monotonic clock. */
    int64_t totals[SERIES_KINDS];     /* The counters behind the rates, at series.ended_ms. */
    struct histogram older_latencies; /* The state at the start of the latency's window. */
    struct histogram newer_latencies; /* The start of the next window. */
    int64_t newer_latencies_ms;
    int64_t under_replicated;
    int64_t counted_version; /* The api_statistics.topics_version of that count. */
};

/* Takes a measurement if one is due. Call it several times a second. */
void node_series_sample(struct api_context *api);
/* Adds the series, at most 75 KiB in the request's arena, to `response`. */
void node_series_describe(struct request *request, struct describe_history_response *response);
