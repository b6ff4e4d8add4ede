/* Protocol layers, such as SOCKS and TLS, between the socket of a connection and its
 * Kafka frames.
 *
 * After the socket connects, the layers perform their handshakes in the order in which they were
 * added. The `connected` event follows the last handshake. No operation blocks. */
#pragma once

#include <sys/types.h>

#include "common/base/prelude.h"

struct net_conn;
struct net_layer;

enum net_step { NET_STEP_OPEN, NET_STEP_READ, NET_STEP_WRITE, NET_STEP_FAILED };

struct net_layer_ops {
    const char *name; /* "TLS handshake" or "SOCKS proxy", for timeout messages */
    /* Advances the handshake until it completes, fails (setting `reason` and `why`), or must wait
     * for the socket to become readable or writable. */
    enum net_step (*open)(struct net_layer *l, int fd, enum err *reason, struct err_text *why);
    /* Read and write application data through TLS, like read(2) and write(2). A protocol error sets
     * errno to EPROTO and fills in `why`. After EAGAIN, the next write must pass the same data.
     * `read`, `write` and `pending` are NULL for SOCKS, which only performs a handshake. */
    ssize_t (*read)(struct net_layer *l, void *to, size_t size, struct err_text *why);
    ssize_t (*write)(struct net_layer *l, const void *from, size_t size, struct err_text *why);
    /* Returns true if decrypted input is buffered, which polling the socket would not report. */
    bool (*pending)(const struct net_layer *l);
    /* Ends the TLS or SOCKS session without blocking and frees it. The socket is still open. */
    void (*free)(struct net_layer *l);
};

struct net_layer {
    const struct net_layer_ops *ops;
};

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

/* A connection layer for SOCKS 5 proxies without authentication (RFC 1928), such as `ssh -D`. The
 * socket connects to the proxy, which resolves the target's host name. */

/* Creates the SOCKS handshake that asks the proxy to connect to `host` (an IP address or a name of
 * up to 255 bytes) and `port`. Pass the result to net_conn_layer. */
struct net_layer *net_socks_layer(const char *host, uint16_t port);
