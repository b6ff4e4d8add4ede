/* Outbound connections. Host names are resolved on libuv's thread pool, and each address is tried
 * in order. Every step runs from the event loop, so even an immediate failure is reported
 * asynchronously. */
#include <errno.h>
#include <netinet/in.h>
#include <stdio.h>
#include <string.h>
#include <unistd.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/net/net_internal.h"

/* A pending DNS lookup. It may outlive its connection. */
struct lookup {
    uv_getaddrinfo_t req;
    struct net *net;
    struct net_conn *conn; /* NULL once the connection has been closed */
};

struct net_connector {
    struct net_addr numeric;
    struct addrinfo *list; /* the resolved addresses */
    struct addrinfo *next;
    struct lookup *lookup;
    uint16_t port;
    enum err reason; /* the error to report if every address of the host fails */
    /* The priority of the saved error: 2 for no response, 1 for connection refused, 0 for a local
     * error. The error with the highest priority is reported. */
    int reason_rank;
    char why[96];
    char host[];
};

struct net_conn *net_connect(struct net *net, const char *host, uint16_t port,
                             uint32_t max_frame_bytes, const struct net_conn_events *events,
                             void *ctx)
{
    ASSERT(!net->draining && !net->closing);
    struct net_conn *c = net_conn_new(net, max_frame_bytes, events, ctx);
    size_t size = strlen(host) + 1;
    c->connector = mem_zalloc(sizeof *c->connector + size);
    c->connector->port = port;
    memcpy(c->connector->host, host, size);
    net_schedule(c);
    return c;
}

void net_connector_free(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    if (d == NULL) {
        return;
    }
    if (d->lookup != NULL) {
        d->lookup->conn = NULL;
        uv_cancel((uv_req_t *)&d->lookup->req); /* has no effect if the DNS lookup has started */
    }
    if (d->list != NULL) {
        uv_freeaddrinfo(d->list);
    }
    mem_free(d);
    c->connector = NULL;
}

static void fail_connect(struct net_conn *c, enum err reason, const char *why)
{
    char name[256];
    char text[384];
    net_addr_name(c->connector->host, c->connector->port, name, sizeof name);
    snprintf(text, sizeof text, "connect to %s: %s", name, why);
    net_conn_fail(c, reason, text);
}

/* Records why connecting to one of a host's addresses failed, keeping the most significant error
 * for the caller. A timeout or unreachable host takes priority over a refused connection, because a
 * refusal would suggest that the process is dead when it may be alive. A refusal takes priority
 * over local errors, such as a missing IPv6 route. */
static void record_failure(struct net_connector *d, int errnum)
{
    int rank = errnum == ETIMEDOUT || errnum == EHOSTUNREACH ? 2 : errnum == ECONNREFUSED ? 1 : 0;
    if (rank < d->reason_rank) {
        return;
    }
    d->reason_rank = rank;
    d->reason = errnum == ETIMEDOUT ? ERR_TIMEOUT : err_from_errno(errnum);
    snprintf(d->why, sizeof d->why, "%s", strerror(errnum));
}

/* Detects a TCP self-connection, which can occur when connecting to an unused local port. */
static bool is_self_connection(int fd)
{
    struct sockaddr_storage local = {.ss_family = AF_UNSPEC};
    struct sockaddr_storage remote = {.ss_family = AF_UNSPEC};
    socklen_t local_size = sizeof local;
    socklen_t remote_size = sizeof remote;
    struct net_peer a;
    struct net_peer b;
    if (getsockname(fd, (struct sockaddr *)&local, &local_size) != 0 ||
        getpeername(fd, (struct sockaddr *)&remote, &remote_size) != 0) {
        return false;
    }
    net_addr_peer((const struct sockaddr *)&local, &a);
    net_addr_peer((const struct sockaddr *)&remote, &b);
    return a.port == b.port && strcmp(a.host, b.host) == 0;
}

static void drop_socket(struct net_conn *c)
{
    net_deadline_clear(c->net, &c->deadline);
    if (c->socket != NULL) {
        net_socket_close(c->socket);
        c->socket = NULL;
    }
}

/* Starts connecting to one address. Returns false on an immediate failure. */
static bool try_address(struct net_conn *c, const struct sockaddr *addr, socklen_t size)
{
    int fd = net_sys_socket(addr->sa_family);
    if (fd < 0) {
        record_failure(c->connector, errno);
        return false;
    }
    net_socket_options(fd);
    net_sys_set_user_timeout(fd, NET_UNACKED_MS);
    int rc = connect(fd, addr, size);
    if (rc != 0 && errno != EINPROGRESS) {
        record_failure(c->connector, errno);
        close(fd);
        return false;
    }
    c->socket = net_socket_new(c->net, fd, c);
    if (c->socket == NULL) {
        record_failure(c->connector, errno);
        return false;
    }
    /* Even if connect() succeeded immediately, the poll callback completes the connection. */
    c->state = NET_CONNECTING;
    net_deadline_set(c->net, &c->deadline, NET_CONNECT_MS);
    net_conn_watch(c);
    return true;
}

static void try_next(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    while (d->next != NULL) {
        struct addrinfo *a = d->next;
        d->next = a->ai_next;
        if (try_address(c, a->ai_addr, a->ai_addrlen)) {
            return;
        }
    }
    fail_connect(c, d->reason, d->why);
}

static void on_resolved(uv_getaddrinfo_t *req, int status, struct addrinfo *list)
{
    struct lookup *lookup = CONTAINER_OF(req, struct lookup, req);
    struct net *net = lookup->net;
    struct net_conn *c = lookup->conn;
    mem_free(lookup);
    if (c == NULL) {
        uv_freeaddrinfo(list);
        net_release(net);
        return;
    }
    ASSERT(c->state == NET_RESOLVING);
    c->connector->lookup = NULL;
    c->connector->list = list;
    c->connector->next = list;
    if (status != 0 || list == NULL) {
        fail_connect(c, ERR_UNREACHABLE,
                     status != 0 ? uv_strerror(status) : "the host name has no address");
    } else {
        try_next(c);
    }
    net_release(net);
}

static void resolve(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    struct addrinfo hints = {.ai_family = AF_UNSPEC, .ai_socktype = SOCK_STREAM};
    char port[8];
    snprintf(port, sizeof port, "%u", (unsigned)d->port);
    struct lookup *lookup = mem_zalloc(sizeof *lookup);
    lookup->net = c->net;
    lookup->conn = c;
    int rc = uv_getaddrinfo(c->net->loop, &lookup->req, on_resolved, d->host, port, &hints);
    if (rc != 0) {
        mem_free(lookup);
        fail_connect(c, ERR_UNREACHABLE, uv_strerror(rc));
        return;
    }
    c->net->refs++;
    d->lookup = lookup;
    c->state = NET_RESOLVING;
}

void net_connector_start(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    ASSERT(c->state == NET_CONNECT_QUEUED && d != NULL);
    if (!net_addr_parse(d->host, d->port, &d->numeric)) {
        resolve(c);
    } else if (!try_address(c, (const struct sockaddr *)&d->numeric.storage, d->numeric.size)) {
        fail_connect(c, d->reason, d->why);
    }
}

void net_connector_writable(struct net_conn *c, int status)
{
    ASSERT(c->state == NET_CONNECTING);
    int errnum = 0;
    socklen_t size = sizeof errnum;
    if (status != 0) {
        errnum = -status;
    } else if (getsockopt(c->socket->fd, SOL_SOCKET, SO_ERROR, &errnum, &size) != 0) {
        errnum = errno;
    } else if (errnum == 0 && is_self_connection(c->socket->fd)) {
        errnum = ECONNREFUSED;
    }
    if (errnum == 0) {
        net_connector_free(c);
        net_deadline_set(c->net, &c->deadline, NET_LAYERS_MS);
        c->state = NET_HANDSHAKING;
        net_layers_open(c);
        return;
    }
    record_failure(c->connector, errnum);
    drop_socket(c);
    try_next(c);
}
