/* Applies the TLS settings to the node's listeners, and identifies clients by their certificates.
 */
#pragma once

#include "common/base/prelude.h"

struct env;
struct socket_server;
struct broker_settings;
struct channel_config;
struct conn;
struct node_listener;

/* Loads the certificates at startup. */
enum err listener_tls_load_all(struct socket_server *server, struct err_text *text);
/* Reads the stores again. A listener whose new stores are unusable keeps the previous ones. */
void listener_tls_reload_all(struct socket_server *server);
/* Checks the TLS settings and files without starting a node. Blocks while it reads the files. */
enum err listener_tls_check_all(struct env *env, const struct broker_settings *settings,
                                struct err_text *text);
/* Checks only ssl.principal.mapping.rules, on any thread. */
enum err listener_tls_check_rules(const struct channel_config *listener, struct err_text *text);
void listener_tls_init(struct node_listener *listener);
void listener_tls_free(struct node_listener *listener);
/* Sets the principal of a connection that has completed its handshake. Returns false, and logs the
 * reason, if the connection must be closed. */
bool listener_tls_authenticate(struct conn *conn);
/* Logs a rate-limited warning about a failed handshake. */
void listener_tls_log_failure(const struct conn *conn, const char *why);
