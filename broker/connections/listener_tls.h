/* Applies the TLS settings to the node's listeners, and identifies clients by their certificates.
 */
#ifndef BROKER_CONNECTIONS_LISTENER_TLS_H
#define BROKER_CONNECTIONS_LISTENER_TLS_H

#include "broker/env/tls.h"

struct broker;
struct conn;
struct node_listener;

/* Loads the certificates at startup. Stops the node and returns false if they are unusable. */
bool listener_tls_load_all(struct broker *broker);
void listener_tls_init(struct node_listener *listener);
void listener_tls_free(struct node_listener *listener);
/* Sets the principal of a connection that has completed its handshake. Returns false, and logs the
 * reason, if the connection must be closed. */
bool listener_tls_authenticate(struct conn *conn);
/* Logs a rate-limited warning about a failed handshake. */
void listener_tls_log_failure(const struct conn *conn, const char *why);

#endif
