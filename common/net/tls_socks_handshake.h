/* Runs the handshakes of a connection's layers, on the event loop or on another thread. */
#pragma once

#include "common/base/prelude.h"

struct net_conn;
struct net_layer;

/* Adds TLS or SOCKS to a connection, which takes ownership of `layer`. Call immediately after
 * net_connect or in the `accepted` callback, and add TLS last. An accepted connection with a layer
 * also receives the `connected` event. */
void net_conn_layer(struct net_conn *conn, struct net_layer *layer);

/* One call of a layer's `open` function, which another thread may execute. */
struct net_handshake_step;

/* Moves the connection's handshake off the event loop. Whenever the socket is ready, `submit` must
 * arrange for net_handshake_step_run on any thread, followed by net_handshake_step_finish on the
 * event loop, which frees the step. Both calls are required even if the connection has closed. */
void net_conn_offload_handshake(struct net_conn *conn,
                                void (*submit)(void *ctx, struct net_handshake_step *step),
                                void *ctx);
void net_handshake_step_run(struct net_handshake_step *step);
void net_handshake_step_finish(struct net_handshake_step *step);
