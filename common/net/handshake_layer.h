/* Protocol layers, such as SOCKS and TLS, between the socket of a connection and its
 * Kafka frames.
 *
 * After the socket connects, the layers perform their handshakes in the order in which they were
 * added. The `connected` event follows the last handshake. No operation blocks. */
#pragma once

#include <sys/types.h>

#include "common/base/prelude.h"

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
