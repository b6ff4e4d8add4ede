/* Outbound connections. Host names are resolved on libuv's thread pool, and their addresses are
 * tried concurrently, each shortly after the previous one (RFC 8305). The first to connect is used.
 * Every step runs from the event loop, so even an immediate failure is reported asynchronously.
 *
 * Connections to one host share a lookup. A lookup that has started cannot be cancelled, and the
 * name of a stopped container can take seconds to fail, so retries would otherwise occupy all of
 * the pool's threads and delay the connections to running hosts.
 *
 * Every connection asks the resolver, so a changed address takes effect at once. If the resolver is
 * slow or fails, the connection uses the host's previous addresses (RFC 8767). */
#include <netinet/in.h>
#include <unistd.h>

#include "common/base/hash.h"
#include "common/base/stagger.h"
#include "common/jvm/jvm_options.h"
#include "common/net/net_internal.h"

enum {
    LOOKUP_WAIT_MS = 50, /* After this long, the previous addresses are used. */
    /* With some modules in nsswitch.conf, a timeout is reported as an unknown name. */
    LOOKUP_TIMEOUT_MIN_MS = 1000,
    HOST_REFRESH_MS = 30000,
    HOST_RETRY_MS = 5000,
    HOSTS_MAX = 4096
};

struct net_host {
    UT_hash_handle hh;
    uv_getaddrinfo_t req;
    struct net *net;
    bool is_resolving;
    int64_t asked_ms;           /* the loop's time at the start of the latest lookup */
    struct addrinfo *addresses; /* from the latest successful lookup, or NULL */
    struct list connectors;     /* struct net_connector, while is_resolving */
    char name[];
};

/* The attempt to connect to one address. */
struct attempt {
    struct net_conn *conn;
    struct net_addr address;
    struct net_socket *socket; /* NULL unless the attempt is in progress */
    struct net_deadline timeout;
};

/* The latest address that connected although it was not its host's first. Later connections start
 * with it, so that they do not wait for the same silent addresses (RFC 8305, section 4). */
static _Thread_local struct net_addr preferred_address;

struct net_connector {
    struct net_conn *conn;
    struct attempt *attempts;
    size_t attempt_count;
    size_t attempt_capacity;
    size_t next_attempt;
    size_t running_count;
    struct net_host *lookup; /* NULL unless a lookup is in progress */
    struct list node;        /* in lookup->connectors */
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
    c->connector->conn = c;
    c->connector->port = port;
    memcpy(c->connector->host, host, size);
    net_schedule(c);
    return c;
}

static void stop_attempt(struct attempt *a)
{
    net_deadline_clear(a->conn->net, &a->timeout);
    if (a->socket != NULL) {
        RELEASE_AND_NULL(net_socket_close, a->socket);
    }
}

static void reset_attempts(struct net_connector *d)
{
    for (size_t i = 0; i < d->next_attempt; i++) {
        stop_attempt(&d->attempts[i]);
    }
    d->attempt_count = d->next_attempt = d->running_count = 0;
    d->reason_rank = 0;
}

void net_connector_free(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    if (d == NULL) {
        return;
    }
    if (d->lookup != NULL) {
        list_remove(&d->node);
    }
    reset_attempts(d);
    mem_free(d->attempts);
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

static void fail_attempt(struct attempt *a, int errnum)
{
    record_failure(a->conn->connector, errnum);
    stop_attempt(a);
    a->conn->connector->running_count--;
    net_connector_try_next(a->conn);
}

static void on_attempt_timeout(struct net_deadline *deadline)
{
    fail_attempt(CONTAINER_OF(deadline, struct attempt, timeout), ETIMEDOUT);
}

static void on_writable(uv_poll_t *poll, int status, int events)
{
    struct net_socket *s = poll->data;
    struct attempt *a = s->owner;
    struct net_conn *c = a->conn;
    int errnum = 0;
    socklen_t size = sizeof errnum;
    (void)status, (void)events; /* SO_ERROR has the precise reason. */
    ASSERT(c->state == NET_CONNECTING);
    if (getsockopt(s->fd, SOL_SOCKET, SO_ERROR, &errnum, &size) != 0) {
        errnum = errno;
    } else if (errnum == 0 && is_self_connection(s->fd)) {
        errnum = ECONNREFUSED;
    }
    if (errnum != 0) {
        fail_attempt(a, errnum);
        return;
    }
    if (a != c->connector->attempts) {
        preferred_address = a->address;
    }
    net_socket_poll(s, 0, NULL); /* The connection polls with a callback of its own. */
    s->owner = c;
    c->socket = s;
    a->socket = NULL;
    net_connector_free(c);
    net_deadline_set(c->net, &c->deadline, NET_LAYERS_MS);
    c->state = NET_HANDSHAKING;
    net_layers_open(c);
}

/* Starts connecting to one address. Returns false on an immediate failure. */
static bool start_attempt(struct net_conn *c, struct attempt *a)
{
    int fd = net_sys_socket(a->address.storage.ss_family);
    if (fd < 0) {
        record_failure(c->connector, errno);
        return false;
    }
    net_socket_options(fd);
    net_sys_set_user_timeout(fd, NET_UNACKED_MS);
    int rc = connect(fd, (const struct sockaddr *)&a->address.storage, a->address.size);
    if (rc != 0 && errno != EINPROGRESS) {
        record_failure(c->connector, errno);
        close(fd);
        return false;
    }
    a->socket = net_socket_new(c->net, fd, a);
    if (a->socket == NULL) {
        record_failure(c->connector, errno);
        return false;
    }
    /* Even if connect() succeeded immediately, the poll callback completes the connection. */
    c->state = NET_CONNECTING;
    c->connector->running_count++;
    net_deadline_set(c->net, &a->timeout, NET_CONNECT_MS);
    net_socket_poll(a->socket, UV_WRITABLE, on_writable);
    return true;
}

void net_connector_try_next(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    bool started = false;
    while (!started && d->next_attempt < d->attempt_count) {
        started = start_attempt(c, &d->attempts[d->next_attempt++]);
    }
    if (d->next_attempt < d->attempt_count) {
        net_deadline_set(c->net, &c->deadline, stagger_delay_ms(d->attempt_count));
    } else if (d->running_count == 0) {
        fail_connect(c, d->reason, d->why);
    }
}

static void add_address(struct net_connector *d, const struct net_addr *address)
{
    struct attempt *a = MEM_PUSH(d->attempts, d->attempt_count, d->attempt_capacity);
    *a = (struct attempt){.conn = d->conn, .address = *address, .timeout.fire = on_attempt_timeout};
    if (memcmp(&address->storage, &preferred_address.storage, address->size) == 0) {
        a->address = d->attempts[0].address;
        d->attempts[0].address = *address;
    }
}

void net_connector_try_host(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    net_deadline_clear(c->net, &c->deadline);
    reset_attempts(d);
    for (const struct addrinfo *list = d->lookup->addresses; list != NULL; list = list->ai_next) {
        struct net_addr a = {.size = list->ai_addrlen};
        memcpy(&a.storage, list->ai_addr, a.size);
        if (list->ai_family == AF_INET6) {
            ((struct sockaddr_in6 *)&a.storage)->sin6_port = htons(d->port);
        } else {
            ((struct sockaddr_in *)&a.storage)->sin_port = htons(d->port);
        }
        add_address(d, &a);
    }
    d->lookup = d->lookup->is_resolving ? d->lookup : NULL;
    net_connector_try_next(c);
}

static void free_host(struct net_host *host)
{
    HASH_DEL(host->net->hosts, host);
    uv_freeaddrinfo(host->addresses);
    mem_free(host);
}

void net_hosts_free(struct net *net)
{
    HASH_FOREACH(host, net->hosts) {
        if (host->is_resolving) {
            (void)uv_cancel((uv_req_t *)&host->req);
        } else {
            free_host(host);
        }
    }
}

static void on_resolved(uv_getaddrinfo_t *req, int status, struct addrinfo *list)
{
    struct net_host *host = CONTAINER_OF(req, struct net_host, req);
    struct net *net = host->net;
    /* The address of a deleted name may be given to another machine. */
    bool is_deleted = (status == UV_EAI_NONAME || status == UV_EAI_NODATA) &&
                      (int64_t)uv_now(net->loop) - host->asked_ms < LOOKUP_TIMEOUT_MIN_MS;
    if (status == 0 || is_deleted) {
        uv_freeaddrinfo(host->addresses);
        host->addresses = list;
    }
    host->is_resolving = false;
    net->lookup_count--;
    /* Attempts on the previous addresses start again, because the host may have moved. The owner of
     * a failed connection may close others that wait here. */
    LIST_DRAIN(d, &host->connectors, struct net_connector, node) {
        if (host->addresses != NULL) {
            net_connector_try_host(d->conn);
        } else {
            d->lookup = NULL;
            fail_connect(d->conn, ERR_UNREACHABLE,
                         status != 0 ? uv_strerror(status) : "the host name has no address");
        }
    }
    if (net->closing || HASH_COUNT(net->hosts) > HOSTS_MAX) {
        free_host(host);
    }
    net_release(net);
}

/* Starts a lookup, unless one is in progress. Returns NULL with a libuv error in *rc. */
static struct net_host *look_up(struct net *net, const char *name, int *rc)
{
    size_t size = strlen(name);
    struct net_host *host = HASH_GET(net->hosts, name, size);
    if (host == NULL) {
        if (HASH_COUNT(net->hosts) >= HOSTS_MAX && !net->hosts->is_resolving) {
            free_host(net->hosts); /* the oldest */
        }
        host = mem_zalloc(sizeof *host + size + 1);
        host->net = net;
        memcpy(host->name, name, size + 1);
        list_init(&host->connectors);
        HASH_ADD_KEYPTR(hh, net->hosts, host->name, (unsigned)size, host);
    }
    if (!host->is_resolving) {
        struct addrinfo hints = {.ai_family = jvm_is_ipv4_only() ? AF_INET : AF_UNSPEC,
                                 .ai_socktype = SOCK_STREAM};
        *rc = uv_getaddrinfo(net->loop, &host->req, on_resolved, name, NULL, &hints);
        if (*rc != 0) {
            free_host(host);
            return NULL;
        }
        host->is_resolving = true;
        host->asked_ms = (int64_t)uv_now(net->loop);
        net->lookup_count++;
        net->refs++;
    }
    return host;
}

void net_refresh_host(struct net *net, const char *host)
{
    const struct net_host *known = HASH_GET(net->hosts, host, strlen(host));
    bool is_due = known == NULL || (int64_t)uv_now(net->loop) - known->asked_ms >=
                                       (known->addresses != NULL ? HOST_REFRESH_MS : HOST_RETRY_MS);
    struct net_addr numeric;
    int rc = 0; /* A connection to the host will report the error. */
    if (is_due && host[0] != '\0' && !net_addr_parse(host, 0, &numeric)) {
        look_up(net, host, &rc);
    }
}

bool net_is_resolving(const struct net *net)
{
    return net->lookup_count > 0;
}

void net_connector_start(struct net_conn *c)
{
    struct net_connector *d = c->connector;
    struct net_addr numeric;
    int rc = 0;
    ASSERT(c->state == NET_CONNECT_QUEUED && d != NULL);
    if (net_addr_parse(d->host, d->port, &numeric)) {
        add_address(d, &numeric);
        net_connector_try_next(c);
        return;
    }
    d->lookup = look_up(c->net, d->host, &rc);
    if (d->lookup == NULL) {
        fail_connect(c, ERR_UNREACHABLE, uv_strerror(rc));
        return;
    }
    list_push(&d->lookup->connectors, &d->node);
    c->state = NET_RESOLVING;
    if (d->lookup->addresses != NULL) {
        int64_t wait_ms = d->lookup->asked_ms + LOOKUP_WAIT_MS - (int64_t)uv_now(c->net->loop);
        net_deadline_set(c->net, &c->deadline, wait_ms > 0 ? wait_ms : 0);
    }
}
