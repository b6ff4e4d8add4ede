/* Counts requests for the metrics endpoint. These functions do nothing if it is disabled.
 * Source: Kafka's RequestMetrics and BrokerTopicMetrics. */
#pragma once

#include "broker/metrics/failure_table.h"
#include "broker/api/api.h"

/* Notes that the handler has returned without a response. */
void request_metrics_delayed(struct request *request);
/* Counts a finished request and records its duration. */
void request_metrics_complete(struct request *request);
/* If the event loop is being profiled, these include a connection's request in the profile. Call
 * the first before its handler, and the second when its response of `response_bytes` is sent. */
void request_metrics_begin_profile(struct request *request);
void request_metrics_end_profile(const struct request *request, int64_t response_bytes);
/* Records how long the response has waited for the earlier ones of its connection. */
void request_metrics_sent(const struct request *request);
/* Counts the error codes in the request's response, and sets request->last_error. */
void request_metrics_errors(struct request *request, const void *response);
/* Does the same with the COUNTED_ERRORS results of wire_count_errors(). */
void request_metrics_add_errors(const struct request *request, const int64_t *counts);
/* These count one partition of a response. `error` is its Kafka error code. They also tell the
 * profile of a full event loop (broker/metrics/loop_profile.h) which topic a request was for, so
 * every path that answers Produce or Fetch must call them. */
void request_metrics_produced(const struct request *request, const struct uuid *topic_id,
                              enum kafka_error error);
void request_metrics_fetched(const struct request *request, const struct uuid *topic_id,
                             enum kafka_error error, int64_t bytes);
/* Adds a failure of the request's client to the failure table, whether or not the endpoint is
 * enabled. This function fills in the client. */
void request_metrics_failure(const struct request *request, struct client_failure failure);
/* Does the same for a partition of a Produce request, unless `error` is routine. */
void request_metrics_write_failure(const struct request *request, const struct uuid *topic_id,
                                   enum kafka_error error, const char *message);
