/* The HTTP server gets its socket before the handshake, so its limits on clients and its deadlines
 * cover handshakes too. A relay outlives that socket only while the end of a response is unread. */
#include "broker/os/metrics_tls.h"

#include <unistd.h>

#include "broker/os/os_internal.h"

enum { RECORD_BYTES = 16 << 10, RECORDS_PER_RUN = 16, ACCEPT_RETRY_MS = 100 };

struct relay_buffer {
    size_t start;
    size_t end;
    bool has_ended;
    char data[RECORD_BYTES];
};

struct relay {
    struct list node;
    struct sockaddr_storage peer;
    struct net_layer *layer;
    struct pollfd client; /* The encrypted socket. */
    struct pollfd server; /* Our end of the socket pair. */
    int plaintext_fd;     /* The HTTP server's end, or -1 once that number has been reused. */
    int64_t deadline_ms;
    bool is_open;
    bool has_certificate;
    struct relay_buffer request;
    struct relay_buffer response;
};

void metrics_tls_init(struct metrics_tls *tls)
{
    list_init(&tls->relays);
}

static void close_relay(struct metrics_tls *tls, struct relay *relay)
{
    relay->layer->ops->free(relay->layer);
    close(relay->client.fd);
    close(relay->server.fd);
    list_remove(&relay->node);
    tls->relay_count--;
    explicit_bzero(&relay->request, sizeof relay->request); /* It may hold a password. */
    mem_free(relay);
}

void metrics_tls_close(struct metrics_tls *tls)
{
    LIST_FOREACH(node, &tls->relays) {
        close_relay(tls, CONTAINER_OF(node, struct relay, node));
    }
    close(tls->listen_fd);
}

static bool server_has_closed(const struct relay *relay)
{
    struct pollfd server = {.fd = relay->server.fd};
    return poll(&server, 1, 0) > 0;
}

/* The HTTP server has fewer connections than there are relays, so it has finished with some. */
static void close_oldest_finished(struct metrics_tls *tls)
{
    LIST_FOREACH_ENTRY(relay, &tls->relays, struct relay, node) {
        if (server_has_closed(relay)) {
            close_relay(tls, relay);
            return;
        }
    }
}

static void accept_client(struct metrics_tls *tls, struct os_tls_context *context, int64_t now_ms)
{
    struct sockaddr_storage peer;
    socklen_t peer_size = sizeof peer;
    int pair[2];
    int fd =
        accept4(tls->listen_fd, (struct sockaddr *)&peer, &peer_size, SOCK_CLOEXEC | SOCK_NONBLOCK);
    if (fd < 0) {
        tls->accept_at_ms = errno == EAGAIN || errno == ECONNABORTED ? 0 : now_ms + ACCEPT_RETRY_MS;
        return;
    }
    if (tls->relay_count == METRICS_TLS_RELAYS_MAX) {
        close_oldest_finished(tls);
    }
    if (tls->relay_count == METRICS_TLS_RELAYS_MAX ||
        socketpair(AF_UNIX, SOCK_STREAM | SOCK_CLOEXEC | SOCK_NONBLOCK, 0, pair) != 0) {
        close(fd);
        return;
    }
    LIST_FOREACH_ENTRY(earlier, &tls->relays, struct relay, node) {
        earlier->plaintext_fd = earlier->plaintext_fd == pair[1] ? -1 : earlier->plaintext_fd;
    }
    struct relay *relay = mem_zalloc(sizeof *relay);
    relay->peer = peer;
    relay->layer = os_tls_server_layer(context);
    relay->client.fd = fd;
    relay->server.fd = pair[0];
    relay->plaintext_fd = pair[1];
    relay->deadline_ms = now_ms + tls->lifetime_ms;
    list_push(&tls->relays, &relay->node);
    tls->relay_count++;
    tls->accepted(tls->ctx, pair[1], (const struct sockaddr *)&peer, peer_size);
}

/* This function and the next two return false if the relay is to be closed. */
static bool advance_handshake(const struct metrics_tls *tls, struct relay *relay)
{
    if (server_has_closed(relay)) {
        return false;
    }
    enum err reason = ERR_NONE;
    struct err_text why = {""};
    enum net_step step = relay->layer->ops->open(relay->layer, relay->client.fd, &reason, &why);
    if (step == NET_STEP_OPEN) {
        LOCAL_BYTES(subject);
        relay->is_open = true;
        relay->has_certificate = net_tls_peer_subject(relay->layer, &subject);
    } else if (step != NET_STEP_FAILED) {
        relay->client.events = step == NET_STEP_READ ? POLLIN : POLLOUT;
        relay->server.events = POLLRDHUP;
    } else if (reason != ERR_CLOSED) {
        tls->handshake_failed(tls->ctx, (const struct sockaddr *)&relay->peer, why.text);
    }
    return step != NET_STEP_FAILED;
}

static bool relay_request(struct relay *relay)
{
    struct relay_buffer *buffer = &relay->request;
    struct err_text why = {""};
    for (int i = 0; i < RECORDS_PER_RUN && !buffer->has_ended; i++) {
        if (buffer->start == buffer->end) {
            ssize_t size = relay->layer->ops->read(relay->layer, buffer->data, RECORD_BYTES, &why);
            if (size < 0) {
                relay->client.events |= POLLIN;
                return errno == EAGAIN;
            }
            buffer->start = 0;
            buffer->end = (size_t)size;
        }
        ssize_t sent = buffer->end == 0 ? 0
                                        : send(relay->server.fd, buffer->data + buffer->start,
                                               buffer->end - buffer->start, MSG_NOSIGNAL);
        if (sent < 0 && errno == EAGAIN) {
            break;
        }
        if (sent <= 0) {
            buffer->has_ended = true;
            shutdown(relay->server.fd, SHUT_WR);
        } else {
            buffer->start += (size_t)sent;
        }
    }
    relay->server.events |= buffer->has_ended ? 0 : POLLOUT;
    return true;
}

static bool relay_response(struct relay *relay)
{
    struct relay_buffer *buffer = &relay->response;
    struct err_text why = {""};
    for (int i = 0; i < RECORDS_PER_RUN; i++) {
        if (buffer->start == buffer->end) {
            ssize_t size = read(relay->server.fd, buffer->data, RECORD_BYTES);
            if (size <= 0) {
                relay->server.events |= POLLIN;
                return size < 0 && errno == EAGAIN;
            }
            buffer->start = 0;
            buffer->end = (size_t)size;
        }
        ssize_t sent = relay->layer->ops->write(relay->layer, buffer->data + buffer->start,
                                                buffer->end - buffer->start, &why);
        if (sent <= 0) {
            relay->client.events |= POLLOUT;
            return sent < 0 && errno == EAGAIN;
        }
        buffer->start += (size_t)sent;
    }
    relay->client.events |= POLLOUT;
    return true;
}

static bool advance_relay(const struct metrics_tls *tls, struct relay *relay)
{
    relay->client.events = relay->server.events = 0;
    if (!relay->is_open && !advance_handshake(tls, relay)) {
        return false;
    }
    return !relay->is_open || (relay_request(relay) && relay_response(relay));
}

int metrics_tls_run(struct metrics_tls *tls, struct os_tls_context *context, int64_t now_ms,
                    struct pollfd fds[METRICS_TLS_POLL_FDS])
{
    int count = 0;
    if (now_ms >= tls->accept_at_ms) {
        accept_client(tls, context, now_ms);
    }
    if (now_ms >= tls->accept_at_ms) {
        fds[count++] = (struct pollfd){.fd = tls->listen_fd, .events = POLLIN};
    }
    LIST_FOREACH_ENTRY(relay, &tls->relays, struct relay, node) {
        if (now_ms > relay->deadline_ms || !advance_relay(tls, relay)) {
            close_relay(tls, relay);
            continue;
        }
        /* poll() would report a closed socket again and again, even without requested events. */
        if (relay->client.events != 0) {
            fds[count++] = relay->client;
        }
        if (relay->server.events != 0) {
            fds[count++] = relay->server;
        }
    }
    return count;
}

bool metrics_tls_has_certificate(const struct metrics_tls *tls, int fd)
{
    const struct relay *relay =
        LIST_FIND(r, &tls->relays, struct relay, node, r->plaintext_fd == fd);
    return relay != NULL && relay->has_certificate;
}
