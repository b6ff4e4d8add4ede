/* Charges requests to their client's quotas and throttles the client (KIP-219). The response is
 * sent at once and states the throttle time. The broker also stops reading from the connection for
 * that long, in case the client ignores it. Unlike in Kafka, a request also waits for the
 * debt of the other connections that share its quota. Traffic between nodes is exempt. */
#pragma once

#include "broker/api/api.h"
#include "broker/metadata/security_entries.h"

/* Decides whether a decoded request may be dispatched. If so, charges a Produce request's size to
 * producer_byte_rate. If the quota is in debt, through any connection, throttles this connection
 * and returns false; the caller asks again afterwards. Either way, the scheduler then reports the
 * client's CPU time if request_percentage applies to it. */
bool throttling_admit(struct request *request);
/* The scheduler's quota callback. `ctx` is the struct api_context. */
void throttling_on_cpu_used(void *ctx, const char *user, const char *client_id, int64_t cpu_us);
/* Charges `tokens` (see client_quotas.h), and throttles the client if it is then over its quota. */
void throttling_charge(struct request *request, enum quota_kind kind, double tokens);
/* Returns how many record bytes a Fetch response may hold: 0 if the client is over its quota, and
 * INT32_MAX if it has none. */
int32_t throttling_fetch_allowance(struct request *request);
/* Charges created or deleted partitions to controller_mutation_rate (KIP-599). Returns false, and
 * charges nothing, if the operation must be rejected because the client is over its quota. */
bool throttling_admit_mutation(struct request *request, int32_t partitions);
/* Reports a throttled Produce request whose batch has waited too long. Pipelined requests wait in
 * the socket, each for many short delays, and only their timestamps (Unix time) show the sum. */
void throttling_check_batch_age(struct request *request, int64_t timestamp_ms);
/* Returns `response`, or a copy in the request's arena that states the throttle time. */
const void *throttling_finish(struct request *request, const void *response);
