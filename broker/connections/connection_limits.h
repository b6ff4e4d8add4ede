/* Limits the number of connections per node, listener and address (KIP-402; Kafka's
 * ConnectionQuotas). As in Kafka, broker and controller listeners are counted separately. */
#pragma once

#include "broker/env/env.h"

struct node_listener;

/* Returns true for a controller listener, and for the inter-broker listener if clients have
 * another one. Such a listener may use the connections and memory that are reserved for nodes. */
bool listener_is_reserved_for_nodes(const struct node_listener *listener);

/* Returns false, and logs a rate-limited warning, if new connections must wait in the backlog. */
bool connection_limits_can_accept(struct node_listener *listener);
/* Returns the name of the limit that a new connection from `peer` would exceed, or NULL. */
const char *connection_limits_check_address(const struct node_listener *listener,
                                            const struct env_peer *peer);
/* Counts a connection that has opened (`change` is 1) or closed (-1). */
void connection_limits_count(struct node_listener *listener, const struct env_peer *peer,
                             int change);
/* Counts a new connection. Returns the milliseconds that it must wait before it is read, or -1 if
 * it must be closed. In that case, *limit names the quota that was reached. */
int32_t connection_rate_admit(struct node_listener *listener, const struct env_peer *peer,
                              const char **limit);

/* Counts a failed TLS handshake or SASL login. Returns WARN, or DEBUG if the listener has had many.
 */
enum logger_level listener_auth_failure_level(struct node_listener *listener);
/* Does the same for a request that is rejected by closing its connection. */
enum logger_level listener_rejection_level(struct node_listener *listener);

struct conn;

/* Returns true if the connection may use the memory that is reserved for other nodes. That takes
 * ClusterAction on the cluster or, without an authorizer, a listener that is reserved for nodes. */
bool conn_is_from_node(const struct conn *conn);

/* Returns the memory that is charged for one connection. */
int64_t connection_limits_bytes(const struct node_listener *listener);
/* Returns false, and logs why, if a connection that has just authenticated must be closed because
 * its principal has too many. */
bool connection_limits_admit_principal(struct conn *conn);

/* Resolves the host names in max.connections.per.ip.overrides. As in Kafka's ConnectionQuotas, a
 * name is resolved once for each value of the setting. Event-loop thread only. */

#define ADDRESS_LIMITS_SETTING "max.connections.per.ip.overrides"

struct host_limits;

struct host_limits *host_limits_new(struct env *env);
/* Starts a lookup if the setting's `value` has changed. Returns false while new connections should
 * wait for it, which is for at most two seconds. */
bool host_limits_update(struct host_limits *limits, const char *value);
/* Returns the limits of the names that have been resolved, as "ADDRESS:COUNT,...". */
const char *host_limits_resolved(const struct host_limits *limits);
/* Returns true if no lookup is running. Otherwise calls `stopped` when it has ended. */
bool host_limits_stop(struct host_limits *limits, void (*stopped)(void *ctx), void *ctx);
/* This function and the previous one accept NULL. */
void host_limits_free(struct host_limits *limits);
