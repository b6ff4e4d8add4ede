/* Private declarations of the net module. */
#pragma once

#include <netdb.h>
#include <sys/socket.h>
#include <uv.h>

#include "common/base/list.h"
#include "common/base/min_heap.h"
#include "common/net/handshake_layer.h"
#include "common/net/net.h"
#include "common/wire/frame.h"

struct net_handshake_step;

enum {
    /* Limits on the work done for one socket per event-loop iteration, so that a busy socket cannot
     * starve the others. */
    NET_ROUND_IN_BYTES = 1024 * 1024,
    NET_ROUND_FRAMES = 64,
    NET_ROUND_OUT_BYTES = 1024 * 1024,
    NET_PREFETCH_BYTES = 1024 * 1024, /* bytes loaded into the page cache ahead of sendfile */
    NET_PREFETCH_VALID_MS = 10,       /* after this long, those bytes may have been evicted */
    NET_ROUND_ACCEPTS = 16,
    NET_BACKLOG = 4096,
    /* A larger frame never arrives whole in the scratch buffer, so `partial_frame` can delay it. */
    NET_SCRATCH_BYTES = FRAME_FIRST_BYTES,
    NET_PEEK_BYTES = 512, /* the part of the scratch buffer that is used after a large frame */
    NET_LOW_WATER_MIN_BYTES = 128 * 1024,
    NET_LOW_WATER_MS = 100,
    NET_STAGING_BYTES = 128 * 1024,
    /* The TCP connect timeout. It covers the kernel's SYN attempts at 0, 1 and 3 s; after that,
     * starting a new connection is faster than waiting for the next retransmission. */
    NET_CONNECT_MS = 4 * 1000,
    NET_LAYERS_MS = 8 * 1000,  /* timeout for the SOCKS and TLS handshakes together */
    NET_UNACKED_MS = 4 * 1000, /* timeout for unacknowledged data (TCP_USER_TIMEOUT) */
    NET_FLUSH_MS = 5 * 1000,   /* a graceful close is aborted if sending stalls this long */
    NET_LINGER_MS = 2 * 1000,  /* how long to wait for the peer after a half-close */
    NET_ACCEPT_RETRY_MS = 100,
    NET_WARNING_INTERVAL_MS = 60 * 1000,
    NET_MAX_LAYERS = 2 /* a connection can use both SOCKS and TLS */
};

struct net_deadline {
    struct heap_node node;
    void (*fire)(struct net_deadline *deadline);
};

struct net {
    uv_loop_t *loop;
    const struct logger *logger;
    uv_prepare_t prepare; /* performs the connections' pending I/O before the loop blocks */
    uv_idle_t idle;       /* keeps the loop from blocking while a connection has pending I/O */
    uv_timer_t timer;     /* fires at the earliest deadline */
    struct heap deadlines;
    struct list ready;
    struct list conns;
    struct list listeners;
    struct net_host *hosts; /* by name (connect.c) */
    size_t lookup_count;    /* DNS lookups in progress */
    struct list dead;       /* closed connections, freed in the next loop iteration */
    size_t refs;            /* active libuv handles and requests; the struct is freed at zero */
    int64_t warned_ms;
    bool warned;
    bool notified; /* an owner has received an event since on_prepare began */
    bool draining;
    bool closing;
    uint8_t scratch[NET_SCRATCH_BYTES];
    uint8_t *staging; /* NET_STAGING_BYTES of output about to be encrypted; allocated on demand */
};

/* A polled socket. It outlives its owner until libuv has closed the handle. */
struct net_socket {
    uv_poll_t poll;
    struct net *net;
    int fd;
    int events; /* the events currently polled for */
    void *owner;
};

enum net_state {
    NET_CONNECT_QUEUED, /* connecting will start in the next event-loop iteration */
    NET_RESOLVING,      /* waiting for the DNS lookup */
    NET_CONNECTING,     /* waiting for the TCP connection to be established */
    NET_HANDSHAKING,    /* TCP is connected; the SOCKS or TLS handshake is running */
    NET_OPEN,
    NET_LINGER, /* half-closed; waiting for the peer to close */
    NET_DEAD
};

struct net_connector;

/* The SOCKS and TLS sessions of a connection, and the progress of their handshakes. */
struct net_layers {
    struct net_layer *items[NET_MAX_LAYERS]; /* in handshake order */
    int count;
    int open_count;
    int events; /* poll events that the current handshake is waiting for */
    void (*submit)(void *ctx, struct net_handshake_step *step); /* NULL: run steps on the loop */
    void *submit_ctx;
    struct net_handshake_step *step; /* the step in progress, which uses the socket and a layer */
};

struct net_conn {
    struct list node;  /* entry in net.conns, or in net.dead once closed */
    struct list ready; /* entry in net.ready, the list of connections with pending I/O */
    struct net *net;
    const struct net_conn_events *events;
    void *ctx;
    struct net_socket *socket;       /* NULL until TCP is connected */
    struct net_connector *connector; /* DNS and connect state; NULL once connected */
    struct net_layers layers;
    struct net_layer *stream; /* the TLS session for reads and writes, or NULL for plain TCP */
    enum net_state state;
    bool closed_by_owner; /* net_close was called; output is flushed without callbacks */
    bool paused;
    bool input_ended; /* EOF or a read error was seen */
    bool awaits_half_close; /* net_conn_half_close was called, and output is still queued */
    bool awaits_reset;      /* net_conn_reset_when_idle was called */
    bool was_high;
    bool blocked;           /* output is waiting for the socket to become writable */
    bool prefetch_finished; /* nothing has been sent since net_prefetch_done */
    struct framer framer;
    struct bytes leftover; /* input that has been read but not yet split into frames */
    struct net_piece *out; /* ring buffer of queued output */
    uint32_t out_first;
    uint32_t out_count;
    uint32_t out_capacity; /* number of slots in `out`: 0 or a power of two */
    size_t queued;
    struct net_wait *wait;    /* set while sending waits for file data to reach the page cache */
    int64_t prefetched_until; /* the file being sent is in the page cache up to this position */
    uint64_t prefetched_ms;   /* the loop's time when that was last confirmed */
    struct net_deadline deadline;
    int low_water_bytes; /* the socket's SO_RCVLOWAT */
    struct net_deadline low_water_deadline;
    void (*detached)(void *ctx, struct net_conn *conn); /* set while waiting to detach */
    int detached_fd;
};

struct net_wait {
    uv_loop_t *loop;
    struct net_conn *conn; /* NULL once the connection has been closed */
    enum err error;
    char *why; /* NULL unless `error` is set */
};

/* Schedules the connection to be serviced before the event loop next blocks. */
void net_schedule(struct net_conn *c);
void net_deadline_set(struct net *net, struct net_deadline *deadline, int64_t after_ms);
void net_deadline_clear(struct net *net, struct net_deadline *deadline);
void net_release(struct net *net); /* drops one reference; the last one frees `net` */
/* Takes ownership of `fd` and registers it with libuv. On failure, closes `fd` and returns NULL
 * with errno set. */
struct net_socket *net_socket_new(struct net *net, int fd, void *owner);
/* Like net_socket_new, but leaves `fd` open on failure. */
struct net_socket *net_socket_adopt(struct net *net, int fd, void *owner);
/* Polls for `events`, a mask of UV_READABLE and UV_WRITABLE. A mask of 0 stops polling. */
void net_socket_poll(struct net_socket *s, int events, uv_poll_cb ready);
void net_socket_close(struct net_socket *s);

struct net_addr {
    struct sockaddr_storage storage;
    socklen_t size;
};
/* Converts an IPv4 or IPv6 literal and a port into *out. Returns false for a host name. */
bool net_addr_parse(const char *host, uint16_t port, struct net_addr *out);
/* Formats "HOST:PORT", or "[HOST]:PORT" for IPv6, into `out` and returns it. */
const char *net_addr_name(const char *host, uint16_t port, char *out, size_t size);

struct net_conn *net_conn_new(struct net *net, uint32_t max_frame_bytes,
                              const struct net_conn_events *events, void *ctx);
/* Performs the pending work of a scheduled connection: connecting, sending or reading. */
void net_conn_run(struct net_conn *c);
void net_conn_watch(struct net_conn *c);  /* updates which socket events are polled for */
void net_conn_opened(struct net_conn *c); /* called once TCP, SOCKS and TLS are established */
/* Closes the connection and notifies the owner, unless the owner has already closed it. Call only
 * from an event-loop callback. */
void net_conn_fail(struct net_conn *c, enum err reason, const char *why);
void net_conn_destroy(struct net_conn *c);
void net_socket_options(int fd);

void net_layers_open(struct net_conn *c); /* starts or resumes the SOCKS or TLS handshake */
void net_layers_on_timeout(struct net_conn *c);
void net_layers_free(struct net_conn *c);
/* Returns true if the connection has unprocessed input in memory. Polling the socket would not
 * report that input. */
bool net_has_buffered_input(const struct net_conn *c);
/* Reads from the connection like readv. On a TLS connection, only iov[0] is filled. */
ssize_t net_receive(struct net_conn *c, struct iovec *iov, int count, struct err_text *why);

/* System call wrappers, from syscalls_linux.c or, in a console-only build, syscalls_posix.c. New
 * sockets are non-blocking and close-on-exec. */
int net_sys_socket(int family);
int net_sys_accept(int fd, struct sockaddr *from, socklen_t *size);
/* Makes the connection fail if sent data stays unacknowledged for `unacked_ms`. */
void net_sys_set_user_timeout(int fd, unsigned unacked_ms);
/* While a socket is corked, the kernel sends only full TCP segments. This is only a hint. */
void net_sys_cork(int fd, bool corked);
/* Calls sendmsg. `more` tells the kernel that further data follows immediately (MSG_MORE). */
ssize_t net_sys_send(int fd, const struct msghdr *msg, bool more);
ssize_t net_sys_send_range(int fd, int file, int64_t at, size_t size);

void net_output_flush(struct net_conn *c);
void net_output_drop(struct net_conn *c);

void net_connector_start(struct net_conn *c);
/* Starts the attempt on the host's next address. Fails the connection if all attempts have failed.
 */
void net_connector_try_next(struct net_conn *c);
/* Connects to the addresses from the host's latest successful lookup. */
void net_connector_try_host(struct net_conn *c);
void net_connector_free(struct net_conn *c);
/* Frees the hosts. One whose lookup cannot be cancelled is freed when that ends. */
void net_hosts_free(struct net *net);

void net_listeners_stop(struct net *net); /* closes the listening sockets */
void net_listeners_free(struct net *net);
