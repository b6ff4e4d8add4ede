/* A Kafka client for workloads: runs common/client over the simulated network, owns request memory
 * and caches partition leaders. */
#pragma once

#include "broker/env/env.h"
#include "common/base/arena.h"
#include "common/client/cluster.h"
#include "common/wire/kafka_error.h"
#include "common/wire/wire.h"

struct sim_client;

struct sim_client *sim_client_new(struct env *env, const char *bootstrap, const char *client_id);
/* Frees the client. In-flight requests are dropped without calling `done`. */
void sim_client_free(struct sim_client *c);

/* One request and its memory. Both are freed after `done` returns. */
struct call {
    struct list node;
    struct sim_client *client;
    struct arena arena; /* Holds the strings and arrays of the request body. */
    struct client_request request;
    void *body; /* The request body, initialized to the schema's defaults. */
    void (*done)(struct call *call, const struct client_result *result);
    void *ctx;
    void *extra;     /* Additional per-request state for the callback. */
    int64_t sent_us; /* Virtual time at which the request was sent. */
};

/* Creates a request whose API version is at most `max_version`. */
struct call *call_new(struct sim_client *c, int16_t api_key, int16_t max_version,
                      void (*done)(struct call *call, const struct client_result *result),
                      void *ctx);
void call_send(struct call *call, struct cluster_target target, int64_t timeout_ms, int64_t now_us);

/* Frees a request that was never sent. */
void call_drop(struct call *call);

enum { ROUTE_PARTITIONS_MAX = 8 };

struct route {
    char name[64];
    struct uuid id;
    int32_t partitions;
    int32_t leaders[ROUTE_PARTITIONS_MAX]; /* -1 if the partition has no leader. */
    int32_t epochs[ROUTE_PARTITIONS_MAX];
};

/* Returns the topic's cached partition leaders, or NULL after scheduling a metadata refresh.
 * Metadata with an older leader epoch is ignored (KIP-320). */
const struct route *sim_client_route(struct sim_client *c, const char *topic);
/* Schedules a metadata refresh. */
void sim_client_refresh_metadata(struct sim_client *c);
void sim_client_forget_coordinator(struct sim_client *c, const char *group);
