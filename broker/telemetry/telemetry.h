/* The client instances that send metrics to this broker (KIP-714), with their latest values.
 * Event-loop thread only.
 *
 * An instance is identified by its memory account and its id, so one principal cannot affect
 * another's. It is forgotten three intervals, and at least a minute, after its last request.
 * Beyond the memory limits below, requests still succeed, but points are dropped and counted.
 *
 * Source: Kafka's ClientMetricsManager and ClientMetricsInstance. */
#pragma once

#include "broker/env/env.h"
#include "broker/telemetry/payload.h"
#include "broker/telemetry/subscription.h"

struct telemetry;

/* The sender of a request. The strings are copied where they are kept. */
struct telemetry_client {
    struct memory_account *account;
    struct uuid instance_id;
    const char *user;
    const char *client_id;
    const struct env_peer *peer;
    const struct telemetry_subscription *subscription; /* The current one. */
};

struct telemetry_push {
    int32_t subscription_id;
    bool terminating;
    /* The Kafka error of the codec, the size or the payload, which the other checks precede. */
    enum kafka_error error;
    const struct telemetry_payload *payload;
};

struct telemetry *telemetry_new(struct env *env);
void telemetry_free(struct telemetry *telemetry); /* Accepts NULL. */

/* Records a GetTelemetrySubscriptions request. Returns 0, or THROTTLING_QUOTA_EXCEEDED. */
enum kafka_error telemetry_on_get(struct telemetry *telemetry,
                                  const struct telemetry_client *client);
/* Records a PushTelemetry request, and replaces the instance's points if it returns 0. Otherwise
 * returns INVALID_REQUEST after a terminating push, THROTTLING_QUOTA_EXCEEDED,
 * UNKNOWN_SUBSCRIPTION_ID or push->error. */
enum kafka_error telemetry_on_push(struct telemetry *telemetry,
                                   const struct telemetry_client *client,
                                   const struct telemetry_push *push);

struct telemetry_totals {
    int64_t instances;
    int64_t pushes;
    int64_t rejected_pushes;
    int64_t dropped_points;
};

struct telemetry_totals telemetry_totals(const struct telemetry *telemetry);

/* An instance's latest values. Deltas have been added up. */
struct telemetry_values {
    struct uuid instance_id;
    const char *user;
    const char *host;
    const char *client_id;
    struct telemetry_point *points;
    size_t count;
};

/* Iterate over the instances, which may change between two calls. There is one position. The result
 * is valid until the callback returns to the event loop, and is NULL at the end. */
void telemetry_scan_begin(struct telemetry *telemetry);
const struct telemetry_values *telemetry_scan_next(struct telemetry *telemetry);
