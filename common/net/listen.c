/* Listening sockets.
 *
 * When the process runs out of file descriptors, accept fails but the socket stays readable, so
 * polling would spin. The listener pauses briefly instead, and clients wait in the backlog until
 * other connections close. */
#include <netinet/in.h>
#include <unistd.h>

#include "common/jvm/jvm_options.h"
#include "common/net/net_internal.h"

struct net_listener {
    struct list node; /* entry in net.listeners */
    struct net *net;
    struct net_service service;
    struct net_socket *socket;
    struct net_deadline retry;
    uint16_t port;
    char name[256];
};

static void on_acceptable(uv_poll_t *poll, int status, int events);

static void resume_accepting(struct net_deadline *deadline)
{
    struct net_listener *l = CONTAINER_OF(deadline, struct net_listener, retry);
    net_socket_poll(l->socket, UV_READABLE, on_acceptable);
}

static void warn_accept_failed(struct net_listener *l, int errnum)
{
    struct net *net = l->net;
    int64_t now = (int64_t)uv_now(net->loop);
    if (!net->warned || now - net->warned_ms >= NET_WARNING_INTERVAL_MS) {
        net->warned = true;
        net->warned_ms = now;
        logger_warn(
            net->logger,
            "listener %s: cannot accept a connection: %s. New connections wait until others close. "
            "If this persists, raise the open file limit (LimitNOFILE= in the systemd unit)",
            l->name, strerror(errnum));
    }
}

static void pause_accepting(struct net_listener *l)
{
    net_socket_poll(l->socket, 0, NULL);
    net_deadline_set(l->net, &l->retry, NET_ACCEPT_RETRY_MS);
}

/* True for accept errors that affect only one incoming connection. */
static bool is_transient_error(int errnum)
{
    switch (errnum) {
    case EINTR:
    case ECONNABORTED:
    case EPROTO:
    case ENETDOWN:
    case ENOPROTOOPT:
    case EHOSTDOWN:
#ifdef ENONET
    case ENONET:
#endif
    case EHOSTUNREACH:
    case ENETUNREACH:
    case EPERM: /* rejected by a firewall rule */
        return true;
    default:
        return false;
    }
}

static void accept_connection(struct net_listener *l, int fd, const struct sockaddr *from)
{
    struct net_peer peer;
    net_addr_peer(from, &peer);
    net_socket_options(fd);
    struct net_conn *c = net_conn_new(l->net, l->service.max_frame_bytes, l->service.events, NULL);
    c->socket = net_socket_new(l->net, fd, c);
    if (c->socket == NULL) {
        net_conn_destroy(c);
        return;
    }
    c->state = NET_OPEN;
    c->ctx = l->service.accepted(l->service.ctx, c, &peer);
    if (c->state != NET_DEAD) {
        net_conn_watch(c);
    }
}

static void on_acceptable(uv_poll_t *poll, UNUSED int status, UNUSED int events)
{
    struct net_socket *s = poll->data;
    /* s->owner becomes NULL if a callback closes the listener. */
    for (int i = 0; i < NET_ROUND_ACCEPTS && s->owner != NULL; i++) {
        struct net_listener *l = s->owner;
        struct sockaddr_storage from = {.ss_family = AF_UNSPEC};
        socklen_t size = sizeof from;
        if (l->service.can_accept != NULL && !l->service.can_accept(l->service.ctx)) {
            pause_accepting(l);
            return;
        }
        int fd = net_sys_accept(s->fd, (struct sockaddr *)&from, &size);
        if (fd >= 0) {
            accept_connection(l, fd, (const struct sockaddr *)&from);
        } else if (errno == EAGAIN) {
            return;
        } else if (!is_transient_error(errno)) {
            warn_accept_failed(l, errno);
            pause_accepting(l);
            return;
        }
    }
}

/* Returns a bound, listening socket, or -1 with errno set. */
static int open_socket(const struct sockaddr *addr, socklen_t size)
{
    int fd = net_sys_socket(addr->sa_family);
    if (fd < 0) {
        return -1;
    }
    int one = 1;
    setsockopt(fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (addr->sa_family == AF_INET6) {
        setsockopt(fd, IPPROTO_IPV6, IPV6_V6ONLY, &(int){0}, sizeof(int));
    }
    if (bind(fd, addr, size) != 0 || listen(fd, NET_BACKLOG) != 0) {
        int errnum = errno;
        close(fd);
        errno = errnum;
        return -1;
    }
    return fd;
}

/* Like the JVM, serves both address families, unless the host or a sandbox has no IPv6. */
static int open_any(uint16_t port)
{
    struct net_addr addr;
    net_addr_parse("::", port, &addr);
    bool tries_ipv6 = !jvm_is_ipv4_only();
    int fd = tries_ipv6 ? open_socket((const struct sockaddr *)&addr.storage, addr.size) : -1;
    if (!tries_ipv6 || (fd < 0 && errno != EADDRINUSE)) {
        net_addr_parse("0.0.0.0", port, &addr);
        fd = open_socket((const struct sockaddr *)&addr.storage, addr.size);
    }
    return fd;
}

/* Binds to the first usable address of a host name, preferring IPv4 as the JVM does. */
static enum err open_name(const char *host, uint16_t port, int *out, struct err_text *text)
{
    struct addrinfo hints = {.ai_family = jvm_is_ipv4_only() ? AF_INET : AF_UNSPEC,
                             .ai_socktype = SOCK_STREAM,
                             .ai_flags = AI_PASSIVE};
    struct addrinfo *list = NULL;
    char digits[8];
    snprintf(digits, sizeof digits, "%u", (unsigned)port);
    int rc = getaddrinfo(host, digits, &hints, &list);
    if (rc != 0) {
        err_set(text, "%s", rc == EAI_SYSTEM ? strerror(errno) : gai_strerror(rc));
        return ERR_UNREACHABLE;
    }
    int fd = -1;
    int errnum = 0;
    for (int pass = 0; pass < 2 && fd < 0; pass++) {
        for (struct addrinfo *a = list; a != NULL && fd < 0; a = a->ai_next) {
            if ((a->ai_family == AF_INET) == (pass == 0)) {
                fd = open_socket(a->ai_addr, a->ai_addrlen);
                errnum = fd < 0 && errnum == 0 ? errno : errnum;
            }
        }
    }
    freeaddrinfo(list);
    *out = fd;
    if (fd < 0) {
        err_set(text, "%s", strerror(errnum));
        return err_from_errno(errnum);
    }
    return ERR_NONE;
}

enum err net_listen_socket(const char *host, uint16_t port, int *out, struct err_text *text)
{
    struct net_addr addr;
    if (strchr(host, ':') != NULL && jvm_is_ipv4_only()) {
        return ERR_FAIL(text, ERR_INVALID,
                        "-Djava.net.preferIPv4Stack=true turns IPv6 off: use an IPv4 address, or "
                        "remove the option from KAFKA_OPTS");
    }
    if (host[0] == '\0' || strcmp(host, "0.0.0.0") == 0) {
        *out = open_any(port);
    } else if (net_addr_parse(host, port, &addr)) {
        *out = open_socket((const struct sockaddr *)&addr.storage, addr.size);
    } else {
        return open_name(host, port, out, text);
    }
    if (*out < 0) {
        err_set(text, "%s", strerror(errno));
        return err_from_errno(errno);
    }
    return ERR_NONE;
}

enum err net_listen(struct net *net, const char *host, uint16_t port,
                    const struct net_service *service, struct net_listener **out,
                    struct err_text *text)
{
    ASSERT(!net->draining);
    ASSERT(service->events != NULL && service->accepted != NULL && service->max_frame_bytes > 0);
    char name[256];
    net_addr_name(host, port, name, sizeof name);
    int fd = -1;
    enum err e = net_listen_socket(host, port, &fd, text);
    if (e != ERR_NONE) {
        err_wrap(text, "listen on %s", name);
        return e;
    }
    struct net_listener *l = mem_zalloc(sizeof *l);
    l->socket = net_socket_new(net, fd, l);
    if (l->socket == NULL) {
        err_set(text, "listen on %s: %s", name, strerror(errno));
        e = err_from_errno(errno);
        mem_free(l);
        return e;
    }
    struct sockaddr_storage bound = {.ss_family = AF_UNSPEC};
    socklen_t size = sizeof bound;
    getsockname(fd, (struct sockaddr *)&bound, &size);
    struct net_peer self;
    net_addr_peer((const struct sockaddr *)&bound, &self);
    l->port = self.port;
    net_addr_name(host, l->port, l->name, sizeof l->name);
    l->net = net;
    l->service = *service;
    l->retry.fire = resume_accepting;
    list_push(&net->listeners, &l->node);
    net_socket_poll(l->socket, UV_READABLE, on_acceptable);
    *out = l;
    return ERR_NONE;
}

uint16_t net_listener_port(const struct net_listener *listener)
{
    return listener->port;
}

static void stop_listener(struct net_listener *l)
{
    net_deadline_clear(l->net, &l->retry);
    if (l->socket != NULL) {
        RELEASE_AND_NULL(net_socket_close, l->socket);
    }
}

void net_listeners_stop(struct net *net)
{
    LIST_FOREACH(node, &net->listeners) {
        stop_listener(CONTAINER_OF(node, struct net_listener, node));
    }
}

void net_listeners_free(struct net *net)
{
    LIST_FOREACH(node, &net->listeners) {
        net_unlisten(CONTAINER_OF(node, struct net_listener, node));
    }
}

void net_unlisten(struct net_listener *listener)
{
    stop_listener(listener);
    list_remove(&listener->node);
    mem_free(listener);
}
