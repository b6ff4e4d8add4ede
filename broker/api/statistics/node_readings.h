/* The node's counters in each of the last ten seconds. A console that has just started subtracts
 * them from the current ones, in place of polling twice. Event-loop thread only. */
#pragma once

#include "broker/metrics/histogram.h"

struct api_context;
struct describe_statistics_response_broker;
struct request;

enum { NODE_READINGS = 10 };

/* The cumulative counters that the broker section has too. */
struct node_reading {
    int64_t at_ms; /* Monotonic. */
    int64_t bytes_in;
    int64_t bytes_out; /* Without the console's own fetches. */
    int64_t replication_bytes_in;
    int64_t replication_bytes_out;
    struct histogram produce_latency;
    struct histogram request_latency;
    struct histogram loop_latency;
    struct histogram sync_latency; /* Of all log directories. */
    struct dir_reading *dirs;      /* Owned. */
    int dir_count;
};

/* A zeroed struct has no readings. */
struct node_readings {
    struct node_reading ring[NODE_READINGS];
    int64_t count; /* Since the start. */
};

/* Takes a reading if one is due. Call it several times a second. */
void node_readings_take(struct api_context *api);
void node_readings_free(struct node_readings *readings);
/* Fills in the current latencies and, with `has_earlier`, the earlier readings. The log directories
 * must already be in `out`. */
void node_readings_describe(struct request *request, bool has_earlier,
                            struct describe_statistics_response_broker *out);
