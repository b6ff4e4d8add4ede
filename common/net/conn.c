/* The lifecycle and the input path of a connection.
 *
 * One read fills the rest of the current frame's buffer and then the shared scratch buffer. Many
 * small frames therefore need one system call, and large frames are not copied again. Bytes that
 * cannot be delivered yet, because the connection is paused or has reached its frame budget, wait
 * in `leftover` and are processed first.
 *
 * The owner may close the connection in any callback, so the state is checked after each one.
 * Closed connections are freed in the next loop iteration (net.dead). */
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/uio.h>
#include <unistd.h>

#include "common/net/net_internal.h"

static void on_deadline(struct net_deadline *deadline);

/* Makes the socket readable only once `bytes` have arrived, so that a large frame does not wake the
 * loop for each packet. The deadline lets the owner see the progress of a slow sender. */
static void set_low_water(struct net_conn *c, int bytes)
{
    if (bytes == c->low_water_bytes) {
        return;
    }
    c->low_water_bytes = bytes;
    setsockopt(c->socket->fd, SOL_SOCKET, SO_RCVLOWAT, &bytes, sizeof bytes);
    if (bytes > 1) {
        net_deadline_set(c->net, &c->low_water_deadline, NET_LOW_WATER_MS);
    } else {
        net_deadline_clear(c->net, &c->low_water_deadline);
    }
}

static void on_low_water_deadline(struct net_deadline *deadline)
{
    set_low_water(CONTAINER_OF(deadline, struct net_conn, low_water_deadline), 1);
}

/* Returns the input that is worth waiting for after the socket has been emptied. */
static int awaited_bytes(const struct net_conn *c)
{
    const struct buf *frame = c->framer.frame;
    /* OpenSSL may already hold an unknown part of the rest. */
    if (frame == NULL || frame->capacity < c->framer.frame_size || c->stream != NULL) {
        return 1;
    }
    size_t missing = c->framer.frame_size - frame->size;
    return missing < NET_LOW_WATER_MIN_BYTES ? 1 : (int)MIN(missing, NET_ROUND_IN_BYTES);
}

struct net_conn *net_conn_new(struct net *net, uint32_t max_frame_bytes,
                              const struct net_conn_events *events, void *ctx)
{
    ASSERT(max_frame_bytes > 0 && events->frame != NULL && events->closed != NULL);
    struct net_conn *c =
        MEM_NEW(struct net_conn, .net = net, .events = events, .ctx = ctx,
                .state = NET_CONNECT_QUEUED, .deadline.fire = on_deadline, .low_water_bytes = 1,
                .low_water_deadline.fire = on_low_water_deadline);
    framer_init(&c->framer, max_frame_bytes);
    list_init(&c->ready);
    list_push(&net->conns, &c->node);
    return c;
}

void net_socket_options(int fd)
{
    int on = 1;
    int idle_s = 60;
    int interval_s = 15;
    int probes = 4;
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
}

void net_conn_destroy(struct net_conn *c)
{
    ASSERT(c->state != NET_DEAD);
    c->state = NET_DEAD;
    list_remove(&c->ready);
    list_remove(&c->node);
    list_push(&c->net->dead, &c->node);
    net_deadline_clear(c->net, &c->deadline);
    net_deadline_clear(c->net, &c->low_water_deadline);
    net_connector_free(c);
    net_output_drop(c);
    framer_free(&c->framer);
    bytes_free(&c->leftover);
    net_layers_free(c);
    if (c->socket != NULL) {
        RELEASE_AND_NULL(net_socket_close, c->socket);
    }
}

void net_conn_fail(struct net_conn *c, enum err reason, const char *why)
{
    ASSERT(reason != ERR_NONE);
    bool notify = !c->closed_by_owner;
    if (notify && c->events->dequeued != NULL) {
        c->events->dequeued(c->ctx, c->queued);
    }
    c->net->notified = true;
    net_conn_destroy(c);
    if (notify) {
        c->events->closed(c->ctx, c, reason, why);
    }
}

static void end_input(struct net_conn *c, enum err reason, const char *why)
{
    if (c->events->input_ended == NULL) {
        net_conn_fail(c, reason, why);
        return;
    }
    c->input_ended = true;
    c->net->notified = true;
    framer_free(&c->framer);
    c->events->input_ended(c->ctx, c, reason, why);
}

static void fail_errno(struct net_conn *c, int errnum)
{
    enum err reason = err_from_errno(errnum);
    char why[128];
    snprintf(why, sizeof why, "connection lost: %s", strerror(errnum));
    net_conn_fail(c, reason, why);
}

/* Tries the host's next address, or handles a timeout of the TLS or SOCKS handshake or a graceful
 * close (sending the remaining output, then waiting for the peer to close). */
static void on_deadline(struct net_deadline *deadline)
{
    struct net_conn *c = CONTAINER_OF(deadline, struct net_conn, deadline);
    if (c->state == NET_RESOLVING) {
        net_connector_try_host(c);
    } else if (c->state == NET_CONNECTING) {
        net_connector_try_next(c);
    } else if (c->state == NET_HANDSHAKING) {
        net_layers_on_timeout(c);
    } else {
        ASSERT(c->closed_by_owner);
        net_conn_destroy(c);
    }
}

void net_close(struct net_conn *c, bool flush_first)
{
    ASSERT(c->state != NET_DEAD && !c->closed_by_owner);
    if (!flush_first) {
        net_conn_destroy(c);
        return;
    }
    c->closed_by_owner = true;
    c->paused = false;
    framer_free(&c->framer);
    bytes_free(&c->leftover);
    if (c->state == NET_OPEN) {
        net_deadline_set(c->net, &c->deadline, NET_FLUSH_MS);
        net_schedule(c);
    }
}

void net_write_and_close(struct net_conn *c)
{
    ASSERT(c->state != NET_DEAD && !c->closed_by_owner);
    c->closed_by_owner = true;
    if (c->state == NET_OPEN) {
        net_output_flush(c);
    }
    if (c->state != NET_DEAD) {
        net_conn_destroy(c);
    }
}

void net_conn_half_close(struct net_conn *c)
{
    ASSERT(c->state == NET_OPEN && !c->closed_by_owner);
    c->awaits_half_close = true;
    net_schedule(c);
}

/* TLS sends no close_notify alert here. A peer that never reads would close its socket with unread
 * input, and its kernel would then discard the output that it has not sent yet.
 *
 * shutdown() fails only if the peer has reset the connection, which the next read reports. */
static void half_close_if_sent(struct net_conn *c)
{
    if (c->awaits_half_close && c->state == NET_OPEN && c->out_count == 0) {
        c->awaits_half_close = false;
        shutdown(c->socket->fd, SHUT_WR);
    }
}

void net_conn_reset_on_close(struct net_conn *c)
{
    ASSERT(c->state == NET_OPEN);
    struct linger none = {.l_onoff = 1, .l_linger = 0};
    setsockopt(c->socket->fd, SOL_SOCKET, SO_LINGER, &none, sizeof none);
}

static bool is_reading(const struct net_conn *c)
{
    return c->state == NET_OPEN && !c->paused && !c->closed_by_owner && !c->input_ended;
}

void net_conn_reset_when_idle(struct net_conn *c)
{
    ASSERT(c->state == NET_OPEN && !c->closed_by_owner);
    c->awaits_reset = true;
    net_schedule(c);
}

/* The socket is examined last, so that little time remains for further input to arrive. */
static void reset_if_idle(struct net_conn *c)
{
    uint8_t next = 0;
    if (c->awaits_reset && is_reading(c) && c->framer.frame == NULL && !net_has_buffered_input(c) &&
        recv(c->socket->fd, &next, sizeof next, MSG_PEEK) < 0) {
        net_conn_reset_on_close(c);
        net_conn_fail(c, ERR_CLOSED, "the connection was reset by this side");
    }
}

static void deliver(struct net_conn *c, struct buf *frame, int *frames)
{
    *frames -= 1;
    c->events->frame(c->ctx, c, frame);
}

/* Splits `data` into frames and delivers up to `*frames` of them. Returns the bytes consumed. */
static size_t parse_frames(struct net_conn *c, const uint8_t *data, size_t size, int *frames)
{
    size_t at = 0;
    while (at != size && *frames > 0 && is_reading(c)) {
        struct buf *frame = NULL;
        struct err_text text;
        size_t used = 0;
        enum err e = framer_push(&c->framer, data + at, size - at, &used, &frame, &text);
        if (e != ERR_NONE) {
            end_input(c, e, text.text);
            return size;
        }
        ASSERT(used > 0 && used <= size - at);
        at += used;
        if (frame != NULL) {
            deliver(c, frame, frames);
        }
    }
    if (c->framer.frame != NULL && is_reading(c) && c->events->partial_frame != NULL &&
        c->events->partial_frame(c->ctx, c, c->framer.frame, c->framer.frame_size)) {
        framer_allocate_all(&c->framer);
    }
    return at;
}

/* Delivers up to *frames frames from input that was read earlier but not yet parsed. Returns true
 * if all of that input was consumed. */
static bool parse_leftover(struct net_conn *c, int *frames)
{
    if (c->leftover.size == 0) {
        return true;
    }
    struct bytes left = c->leftover;
    c->leftover = (struct bytes){0};
    size_t used = parse_frames(c, left.data, left.size, frames);
    if (used < left.size && c->state == NET_OPEN && !c->closed_by_owner) {
        ASSERT(c->leftover.size == 0);
        memmove(left.data, left.data + used, left.size - used);
        left.size -= used;
        c->leftover = left;
        return false;
    }
    bytes_free(&left);
    return true;
}

/* Processes the bytes from one socket read. `body` bytes were read directly into the incomplete
 * frame. The `more` bytes that follow were read into the shared scratch buffer. */
static void process_read(struct net_conn *c, size_t body, size_t more, int *frames)
{
    struct buf *frame = NULL;
    struct err_text text;
    enum err e = framer_advance(&c->framer, body, &frame, &text);
    if (e != ERR_NONE) {
        end_input(c, e, text.text);
        return;
    }
    if (frame != NULL) {
        deliver(c, frame, frames);
    }
    size_t used = parse_frames(c, c->net->scratch, more, frames);
    if (used < more && c->state == NET_OPEN && !c->closed_by_owner) {
        bytes_append(&c->leftover, c->net->scratch + used, more - used);
    }
}

/* Discards the input of a closing connection. Otherwise the peer could block on a write and never
 * read the remaining output. */
static void discard_input(struct net_conn *c)
{
    size_t budget = NET_ROUND_IN_BYTES;
    while (budget >= NET_SCRATCH_BYTES) {
        ssize_t n = read(c->socket->fd, c->net->scratch, NET_SCRATCH_BYTES);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0 && errno == EAGAIN) {
            break;
        }
        if (n <= 0) {
            c->input_ended = true;
            if (n < 0 || c->state == NET_LINGER) {
                net_conn_destroy(c);
                return;
            }
            break;
        }
        budget -= (size_t)n;
    }
    net_conn_watch(c);
}

/* A large frame is usually followed by another. Only its start is then read into the scratch
 * buffer, so that the rest needs no copying. */
static size_t scratch_bytes(const struct net_conn *c)
{
    return c->framer.frame_size > NET_SCRATCH_BYTES ? NET_PEEK_BYTES : NET_SCRATCH_BYTES;
}

static void read_input(struct net_conn *c)
{
    int frames = NET_ROUND_FRAMES;
    size_t budget = NET_ROUND_IN_BYTES;
    c->net->notified = true;
    bool may_read = parse_leftover(c, &frames);
    while (may_read && frames > 0 && budget > 0 && is_reading(c)) {
        uint8_t *at = NULL;
        size_t space = 0;
        framer_space(&c->framer, &at, &space);
        ASSERT(space > 0);
        size_t body = space < NET_ROUND_IN_BYTES ? space : NET_ROUND_IN_BYTES;
        size_t more = body == space ? scratch_bytes(c) : 0;
        struct iovec iov[2] = {{at, body}, {c->net->scratch, more}};
        struct err_text why;
        why.text[0] = '\0';
        ssize_t n = net_receive(c, iov, more > 0 ? 2 : 1, &why);
        if (n < 0 && errno == EINTR) {
            continue;
        }
        if (n < 0 && errno == EAGAIN) {
            break;
        }
        if (n < 0 && why.text[0] != '\0') {
            net_conn_fail(c, ERR_ACCESS, why.text);
            return;
        }
        if (n < 0) {
            fail_errno(c, errno);
            return;
        }
        if (n == 0) {
            end_input(c, ERR_CLOSED, "peer closed the connection");
            break;
        }
        size_t got = (size_t)n;
        process_read(c, got < body ? got : body, got > body ? got - body : 0, &frames);
        budget -= got < budget ? got : budget;
        /* On plain TCP, a short read means that the socket has no more data. TLS returns one record
         * at a time, so reading continues to the end of the frame. */
        may_read = c->stream != NULL ? c->framer.frame != NULL || net_has_buffered_input(c)
                                     : got == body + more;
    }
    if (c->state == NET_DEAD) {
        return;
    }
    set_low_water(c, may_read ? 1 : awaited_bytes(c));
    if (net_has_buffered_input(c) && is_reading(c)) {
        net_schedule(c);
    }
    net_conn_watch(c);
    reset_if_idle(c);
}

/* Handles a socket error, after which libuv stops polling. Data that arrived before the error is
 * still delivered, unless the connection is paused or closing. */
static void handle_socket_error(struct net_conn *c)
{
    c->socket->events = 0;
    if (is_reading(c)) {
        net_schedule(c);
        return;
    }
    int errnum = 0;
    socklen_t size = sizeof errnum;
    getsockopt(c->socket->fd, SOL_SOCKET, SO_ERROR, &errnum, &size);
    fail_errno(c, errnum != 0 ? errnum : ECONNRESET);
}

static void on_socket(uv_poll_t *poll, int status, int events)
{
    struct net_socket *s = poll->data;
    struct net_conn *c = s->owner;
    ASSERT(c != NULL && c->socket == s);
    if (c->state == NET_HANDSHAKING) {
        s->events = status < 0 ? 0 : s->events; /* libuv stops polling after a socket error */
        net_layers_open(c);
        return;
    }
    if (c->paused && !c->blocked && status < 0) {
        s->events = 0; /* The error is reported after the pause, behind the remaining input. */
        return;
    }
    if (status < 0) {
        handle_socket_error(c);
        return;
    }
    if (events & UV_WRITABLE) {
        c->blocked = false;
        net_schedule(c);
    }
    if (events & UV_READABLE) {
        if (c->closed_by_owner) {
            discard_input(c);
        } else if (c->paused) {
            net_socket_poll(s, s->events & ~UV_READABLE, on_socket);
        } else {
            read_input(c);
        }
    }
}

void net_conn_watch(struct net_conn *c)
{
    ASSERT(c->state != NET_DEAD);
    if (c->socket == NULL) {
        return;
    }
    int events = 0;
    if (c->state == NET_HANDSHAKING) {
        events = c->paused ? 0 : c->layers.events;
    } else {
        bool wants_input =
            is_reading(c) || ((c->closed_by_owner || c->state == NET_LINGER) && !c->input_ended);
        events = (wants_input ? UV_READABLE : 0) | (c->blocked ? UV_WRITABLE : 0);
        /* Most pauses end before more input arrives, so polling stops only when it does arrive.
         * That saves the system calls which remove and add the socket. */
        events |= c->paused ? c->socket->events & UV_READABLE : 0;
    }
    net_socket_poll(c->socket, events, on_socket);
}

void net_conn_opened(struct net_conn *c)
{
    ASSERT(c->socket != NULL);
    c->state = NET_OPEN;
    net_deadline_clear(c->net, &c->deadline);
    if (c->closed_by_owner) {
        net_deadline_set(c->net, &c->deadline, NET_FLUSH_MS);
    }
    net_conn_watch(c);
    net_schedule(c);
    if (!c->closed_by_owner && c->events->connected != NULL) {
        c->events->connected(c->ctx, c);
    }
}

/* Half-closes the socket after all output is sent, and waits for the peer to close. After a full
 * close, late input would trigger a TCP reset that discards data the peer has not read. */
static void linger(struct net_conn *c)
{
    net_layers_free(c);
    if (c->net->draining || c->input_ended || shutdown(c->socket->fd, SHUT_WR) != 0) {
        net_conn_destroy(c);
        return;
    }
    c->state = NET_LINGER;
    net_deadline_set(c->net, &c->deadline, NET_LINGER_MS);
    net_conn_watch(c);
}

void net_conn_detach(struct net_conn *c, void (*detached)(void *ctx, struct net_conn *conn))
{
    c->detached = detached;
    net_schedule(c);
}

static void detach(struct net_conn *c)
{
    set_low_water(c, 1);
    list_remove(&c->ready);
    list_remove(&c->node);
    c->detached_fd = c->socket->fd;
    c->socket->fd = -1;
    RELEASE_AND_NULL(net_socket_close, c->socket);
}

bool net_conn_try_detach(struct net_conn *c)
{
    if (!is_reading(c) || c->framer.frame != NULL || c->out_count > 0) {
        return false;
    }
    detach(c);
    return true;
}

void net_conn_attach(struct net *net, struct net_conn *c, const struct net_conn_events *events,
                     void *ctx)
{
    ASSERT(c->state == NET_OPEN && c->socket == NULL && !net->draining);
    c->net = net;
    c->events = events;
    c->ctx = ctx;
    c->detached = NULL;
    c->paused = false;
    list_push(&net->conns, &c->node);
    int fd = c->detached_fd;
    c->socket = net_socket_adopt(net, fd, c);
    if (c->socket == NULL) {
        fail_errno(c, errno);
        close(fd); /* The TLS session uses the descriptor until it has been freed. */
        return;
    }
    net_schedule(c);
}

void net_conn_run(struct net_conn *c)
{
    if (c->state == NET_CONNECT_QUEUED) {
        net_connector_start(c);
        return;
    }
    if (c->state != NET_OPEN) {
        return;
    }
    if (c->out_count > 0 && !c->blocked && c->wait == NULL) {
        net_output_flush(c);
    }
    half_close_if_sent(c);
    if (c->state == NET_OPEN && c->closed_by_owner && c->out_count == 0) {
        linger(c);
        return;
    }
    /* Attaching ends a pause, which would let a frame grow that its owner has no memory for. */
    if (c->state == NET_OPEN && c->detached != NULL && c->out_count == 0 &&
        !(c->paused && c->framer.frame != NULL)) {
        detach(c);
        c->net->notified = true;
        c->detached(c->ctx, c);
        return;
    }
    if (c->state == NET_OPEN && is_reading(c) &&
        (net_has_buffered_input(c) || c->socket->events == 0 || c->awaits_reset)) {
        read_input(c);
    } else if (c->state == NET_OPEN) {
        net_conn_watch(c);
    }
}

void net_conn_pause(struct net_conn *c, bool paused)
{
    ASSERT(c->state != NET_DEAD && !c->closed_by_owner);
    if (c->paused == paused) {
        return;
    }
    c->paused = paused;
    if (c->state == NET_OPEN) {
        net_schedule(c);
    } else if (c->state == NET_HANDSHAKING) {
        net_conn_watch(c);
    }
}

void net_conn_set_max_frame(struct net_conn *c, uint32_t max_frame_bytes)
{
    c->framer.max_frame_bytes = max_frame_bytes;
}
