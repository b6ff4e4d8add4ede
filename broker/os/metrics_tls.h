/* TLS for the metrics endpoint. libmicrohttpd's own TLS is another library, which would not follow
 * the ssl.* settings. Each connection is therefore decrypted here, and relayed to the HTTP server
 * through a socket pair. Only the HTTP thread calls these functions. */
#pragma once

#include <poll.h>
#include <sys/socket.h>

#include "common/base/list.h"

struct os_tls_context;

enum { METRICS_TLS_RELAYS_MAX = 40, METRICS_TLS_POLL_FDS = 1 + 2 * METRICS_TLS_RELAYS_MAX };

struct metrics_tls {
    /* The owner sets these fields, zeroes the rest, and calls metrics_tls_init(). */
    int listen_fd;
    int64_t lifetime_ms; /* A connection is closed this long after it was accepted. */
    /* Takes over the plaintext socket of a new connection. Closing it ends the connection. */
    void (*accepted)(void *ctx, int fd, const struct sockaddr *peer, socklen_t peer_size);
    void (*handshake_failed)(void *ctx, const struct sockaddr *peer, const char *why);
    void *ctx;

    struct list relays; /* Oldest first. */
    int relay_count;
    int64_t accept_at_ms;
};

void metrics_tls_init(struct metrics_tls *tls);
/* Closes the listening socket and the connections. */
void metrics_tls_close(struct metrics_tls *tls);
/* Accepts at most one connection, and moves the data of all. It does not block. Stores what to
 * wait for in `fds`, and returns the number of entries. */
int metrics_tls_run(struct metrics_tls *tls, struct os_tls_context *context, int64_t now_ms,
                    struct pollfd fds[METRICS_TLS_POLL_FDS]);
/* Returns true if the client of a plaintext socket has presented a trusted certificate. */
bool metrics_tls_has_certificate(const struct metrics_tls *tls, int fd);
