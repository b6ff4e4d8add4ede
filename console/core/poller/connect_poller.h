/* Polls the Kafka Connect clusters of a context beside the Kafka poller, which never waits for it.
 * Event-loop thread only.
 *
 * Happy path: a cluster's poll lists its connectors with one request. It then reads the password
 * settings of new plug-ins, the detail that the scope names, and the topics of some connectors.
 * Failure modes: a cluster that fails keeps its earlier connectors, marked with their age. */
#pragma once

#include "console/client/rest_client.h"
#include "console/core/poller/poller.h"

struct connect_poller;

/* `changed` runs when a cluster's first result for a scope, or a change that the scope shows, is
 * ready. `settings` must outlive the poller, and `request_ms` limits each request. */
struct connect_poller *connect_poller_new(struct uv_loop_s *loop, const struct settings *settings,
                                          int64_t request_ms, void (*changed)(void *ctx),
                                          void *ctx);
/* Cancels all requests. Accepts NULL. */
void connect_poller_free(struct connect_poller *p);
/* Starts a poll of each cluster that is due. */
void connect_poller_start(struct connect_poller *p, const struct poll_scope *scope);
/* Returns true until each cluster's first poll for the scope has ended. Accepts NULL. */
bool connect_poller_is_loading(const struct connect_poller *p);
/* Copies the latest results into `draft`. With `is_final`, a cluster that has yet to respond counts
 * as unavailable. */
void connect_poller_apply(const struct connect_poller *p, struct model *draft, bool is_final);

/* Returns the UNMASKED cause of a failure. Unlike r->message, it quotes any secret intact. */
const char *connect_parse_error(struct arena *arena, const struct rest_response *r);
