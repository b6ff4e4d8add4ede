/* A client for one address of another node, built on common/client/conn.h. It connects on demand
 * and queues requests until the ApiVersions handshake completes.
 *
 * If the connection fails, all queued and in-flight requests complete with an error. The next
 * request reconnects, after a backoff of NODE_CLIENT_BACKOFF_MS. */
#pragma once

#include "broker/config/broker_config.h"
#include "broker/env/env.h"
#include "common/client/conn.h"

struct node_client;

enum { NODE_CLIENT_BACKOFF_MS = 50 };

/* Creates a client. `name`, such as "node 2 at 127.0.0.1:9093", prefixes its error messages. The
 * strings and `channel` are copied. */
struct node_client *node_client_new(struct env *env, const struct channel_config *channel,
                                    const char *name, const char *host, uint16_t port);
/* Drops pending requests without calling `done`. Accepts NULL. Must not be called from one of this
 * client's callbacks. */
void node_client_free(struct node_client *client);
/* Does the same as node_client_free(), but the client stays usable and keeps its credentials. */
void node_client_disconnect(struct node_client *client);
/* Makes a failed SASL login set *flag instead of logging a warning. The flag is borrowed. */
void node_client_flag_login_failures(struct node_client *client, bool *flag);
/* Selects a TLS context other than that of the channel's listener. The name is borrowed. */
void node_client_use_tls_context(struct node_client *client, const char *name);
/* Queues a request. Its body must stay valid until `done` runs, which is never within this call. */
void node_client_send(struct node_client *client, const struct client_request *request);
/* Cancels all requests that have this `ctx`; their `done` callbacks will not run. */
void node_client_cancel(struct node_client *client, const void *ctx);
bool node_client_is_ready(
    const struct node_client *client); /* True once the handshake has completed. */
/* Returns true if a request has failed because its connection was closed, even before the request
 * was sent. The end of a rotation closes every connection between nodes, so one such failure is no
 * warning. */
bool node_client_was_disconnected(const struct client_result *result);
/* Returns the current connection, or a zeroed handle. */
env_conn node_client_conn(const struct node_client *client);
/* Returns the number of in-flight requests, including cancelled ones. The peer responds in order,
 * so a new request waits behind all of them. */
uint32_t node_client_outstanding(const struct node_client *client);
/* Returns when more of an incomplete response last arrived, or INT64_MIN if none is incomplete. */
int64_t node_client_progress_ms(const struct node_client *client);
