/* TCP client and server connections that carry Kafka frames on a libuv event loop.
 *
 * All functions must be called on the thread that runs the loop. The module manages its own sockets
 * through uv_poll_t, so that it can read frames directly into their buffers, gather output in one
 * sendmsg, and send file ranges with sendfile.
 *
 * Callbacks run only from the event loop, never from within a call to this module. Output is
 * written just before the loop blocks, which batches the responses of one iteration. Input is
 * limited per connection and iteration, so that one peer cannot starve the others. */
#pragma once

#include "common/base/logger.h"

struct sockaddr;
struct uv_loop_s;
struct net;
struct net_conn;
struct net_listener;

struct net_peer {
    char host[64]; /* numeric IP address; an IPv4-mapped address is shown as IPv4 */
    uint16_t port;
};

void net_addr_peer(const struct sockaddr *from, struct net_peer *out);

struct net_conn_events {
    /* An outbound connection was established. A failed attempt is reported through `closed`. */
    void (*connected)(void *ctx, struct net_conn *conn);
    /* Delivers one frame without its length prefix. The receiver owns the reference. */
    void (*frame)(void *ctx, struct net_conn *conn, struct buf *frame);
    /* Optional. Called after each read that leaves a frame of `size` bytes incomplete. `received`
     * is valid during the call. Returning true allocates the whole frame at once. */
    bool (*partial_frame)(void *ctx, struct net_conn *conn, const struct buf *received,
                          uint32_t size);
    /* Called when the send queue becomes empty after having exceeded NET_QUEUE_HIGH bytes, so that
     * the owner can stop applying backpressure. May be NULL. */
    void (*drained)(void *ctx, struct net_conn *conn);
    /* Optional. Reports output that was written, or discarded because the connection failed. It
     * must not call this module. */
    void (*dequeued)(void *ctx, size_t bytes);
    /* Optional. If set, it replaces `closed` for the end of the input and for an invalid frame. The
     * connection then stays open for the responses to earlier frames. */
    void (*input_ended)(void *ctx, struct net_conn *conn, enum err reason, const char *why);
    /* Called when the connection ends because of the peer, an error or an invalid frame. `why` is
     * the error message. This is the last event, and `conn` must not be used again, even in this
     * callback.
     *
     * A failed connection attempt reports ERR_REFUSED only if one of the host's addresses refused
     * the connection and none timed out. */
    void (*closed)(void *ctx, struct net_conn *conn, enum err reason, const char *why);
};

enum { NET_QUEUE_HIGH = 1 << 20 };

/* Identifies a connection that is waiting for file data to be loaded into the page cache before
 * sendfile. net_prefetch_done resumes the connection and frees this handle. */
struct net_wait;
/* Returns the loop on which net_prefetch_done must be called. Any thread may call this. */
struct uv_loop_s *net_wait_loop(const struct net_wait *wait);
/* Makes net_prefetch_done fail the connection instead. The thread that holds `wait` calls this. */
void net_wait_set_error(struct net_wait *wait, enum err reason, const char *why);

/* A unit of output: either bytes in memory, or `size` bytes of file `fd` from offset `at`. */
struct net_piece {
    struct slice bytes; /* the in-memory data; ignored for a file range (`release` is set) */
    int fd;
    uint32_t size;
    int64_t at;
    void (*release)(void *owner); /* called when the file range has been sent or discarded */
    void *owner;
    /* An optional callback that runs before a file range is sent, because sendfile would block the
     * event loop on data that is not in the page cache. It returns true if it has started a
     * prefetch, and must then call net_prefetch_done later. It runs again for the unsent bytes
     * after the peer has been slow to read. */
    bool (*prefetch)(void *owner, int64_t at, size_t size, struct net_wait *wait);
    /* An optional callback that runs before and after each attempt to send from the file. It must
     * keep errno. */
    void (*around_read)(void *owner, bool is_before);
};

size_t net_piece_size(const struct net_piece *p);
void net_piece_free(struct net_piece *p);

/* Creates the network layer. Ignores SIGPIPE for the whole process, because sendfile has no flag to
 * suppress it. Accept failures are logged at most once a minute. */
struct net *net_new(struct uv_loop_s *loop, const struct logger *logger);
/* Stops listening and closes every connection, allowing `limit_ms` for queued output to be sent.
 * Connection pointers become invalid; listeners stay valid until net_unlisten. Call at most once,
 * and not from a callback. net_listen and net_connect are not allowed afterwards. */
void net_drain(struct net *net, int64_t limit_ms);
/* Returns true once all connections have finished closing. */
bool net_drained(const struct net *net);
/* Closes all listeners and connections immediately, without callbacks. Must not be called from a
 * callback. Memory is released asynchronously, so run the loop until it has no handles before
 * uv_loop_close. */
void net_free(struct net *net);

struct net_service {
    const struct net_conn_events *events;
    uint32_t max_frame_bytes;
    /* Called for each accepted connection. Returns the context pointer to pass to that connection's
     * event callbacks. It may reject the connection with net_close. */
    void *(*accepted)(void *ctx, struct net_conn *conn, const struct net_peer *peer);
    /* Returns false to leave new connections waiting in the backlog. NULL accepts all
     * connections. */
    bool (*can_accept)(void *ctx);
    void *ctx;
};

/* Binds and listens synchronously. `host` is an IP address, a name (resolved with a blocking call,
 * preferring IPv4), or "", "0.0.0.0" or "::" for all IPv4 and IPv6 interfaces; see also
 * jvm_is_ipv4_only(). Port 0 selects an ephemeral port.
 * Errors include ERR_IN_USE, ERR_ACCESS and ERR_UNREACHABLE, with the message "listen on HOST:PORT:
 * ...". */
enum err net_listen(struct net *net, const char *host, uint16_t port,
                    const struct net_service *service, struct net_listener **out,
                    struct err_text *text);
/* Like net_listen, but returns a non-blocking socket, which the caller accepts from and closes. */
enum err net_listen_socket(const char *host, uint16_t port, int *out, struct err_text *text);
uint16_t net_listener_port(const struct net_listener *listener);
/* Closes and frees the listener. Accepted connections stay open. */
void net_unlisten(struct net_listener *listener);

/* Starts an outbound connection. The result always arrives later, through `connected` or `closed`.
 * The addresses of the host are tried concurrently, each for up to four seconds (RFC 8305).
 * Output may be queued immediately.
 *
 * The connection fails if sent data stays unacknowledged for four seconds, because after a network
 * outage reconnecting is faster than waiting for TCP retransmission. */
struct net_conn *net_connect(struct net *net, const char *host, uint16_t port,
                             uint32_t max_frame_bytes, const struct net_conn_events *events,
                             void *ctx);
/* Looks up a host in the background, unless that was done recently, so that net_connect has
 * addresses to fall back on when the name server is slow or down. */
void net_refresh_host(struct net *net, const char *host);
/* Returns true during a lookup. The loop cannot be closed until that has ended. */
bool net_is_resolving(const struct net *net);

/* Appends `count` buffers or file ranges to the connection's send queue, and takes ownership of one
 * reference to each. If a file is shorter than its range, the connection fails with
 * ERR_TRUNCATED. */
void net_send(struct net_conn *conn, const struct net_piece *pieces, int count);
/* Reports that a prefetch has finished, and resumes output if the connection is still open. Call
 * once for each `wait`, but not from within the prefetch callback. */
void net_prefetch_done(struct net_wait *wait);
/* Returns the number of queued bytes that have not been written to the socket. */
size_t net_conn_queued(const struct net_conn *conn);
/* Pauses or resumes reading from the connection. While it is paused, no frames are delivered and a
 * handshake does not advance. */
void net_conn_pause(struct net_conn *conn, bool paused);
/* Changes the size limit for frames whose length prefix has not been parsed yet. */
void net_conn_set_max_frame(struct net_conn *conn, uint32_t max_frame_bytes);
/* Ends the output of an established connection once the queued part has been sent (shutdown with
 * SHUT_WR). Input continues. Nothing may be sent afterwards. */
void net_conn_half_close(struct net_conn *conn);
/* Makes the closing of an established connection send a TCP reset. */
void net_conn_reset_on_close(struct net_conn *conn);
/* Resets a half-closed connection as soon as all the input that has arrived has been delivered, and
 * then calls `closed`. */
void net_conn_reset_when_idle(struct net_conn *conn);
/* Closes the connection. No further events are delivered and `conn` must not be used again. With
 * `flush_first`, queued output is sent before a graceful shutdown, provided that the peer accepts
 * some data every five seconds. */
void net_close(struct net_conn *conn, bool flush_first);
/* Writes as much queued output as the socket accepts at once, and closes the connection. */
void net_write_and_close(struct net_conn *conn);

/* Removes the connection from its loop as soon as it is established, has no queued output, and is
 * not paused within a frame. `detached` is then its last event on this loop, and must arrange for
 * net_conn_attach. */
void net_conn_detach(struct net_conn *conn, void (*detached)(void *ctx, struct net_conn *conn));
/* Removes the connection from its loop at once, if it is reading, is between two frames and has no
 * queued output. Otherwise returns false. Must not be called from an event of this module. */
bool net_conn_try_detach(struct net_conn *conn);
/* Continues a detached connection, unpaused, on the loop of `net`, which may be on another thread.
 * On failure, `closed` is called before this function returns. */
void net_conn_attach(struct net *net, struct net_conn *conn, const struct net_conn_events *events,
                     void *ctx);
