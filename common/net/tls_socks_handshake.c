/* Runs the handshakes of a connection's layers, on the event loop or on another thread.
 *
 * While a step is in progress, the socket is not polled and the loop does not touch the layer. If
 * the connection closes meanwhile, the step takes over the layer and the descriptor, so that the
 * descriptor's number cannot be reused while another thread still reads from it. */
#include "common/net/tls_socks_handshake.h"

#include <sys/uio.h>
#include <unistd.h>

#include "common/net/net_internal.h"

struct net_handshake_step {
    struct net_conn *_Atomic conn; /* NULL once the connection has been closed */
    struct net_layer *layer;
    int fd;
    enum net_step result;
    enum err reason;
    struct err_text why;
};

void net_conn_layer(struct net_conn *c, struct net_layer *layer)
{
    ASSERT(c->state == NET_CONNECT_QUEUED || c->state == NET_OPEN);
    ASSERT(c->stream == NULL && c->layers.count < NET_MAX_LAYERS);
    c->layers.items[c->layers.count++] = layer;
    c->stream = layer->ops->read != NULL ? layer : NULL;
    if (c->state == NET_OPEN) {
        /* The connection was just accepted, and the client sends first. */
        c->state = NET_HANDSHAKING;
        c->layers.events = UV_READABLE;
        net_deadline_set(c->net, &c->deadline, NET_LAYERS_MS);
    }
}

void net_conn_offload_handshake(struct net_conn *c,
                                void (*submit)(void *ctx, struct net_handshake_step *step),
                                void *ctx)
{
    c->layers.submit = submit;
    c->layers.submit_ctx = ctx;
}

void net_layers_free(struct net_conn *c)
{
    struct net_handshake_step *step = c->layers.step;
    if (step != NULL) {
        step->conn = NULL;
        c->socket->fd = -1;
    }
    for (int i = c->layers.count - 1; i >= 0; i--) {
        struct net_layer *layer = c->layers.items[i];
        if (step == NULL || step->layer != layer) {
            layer->ops->free(layer);
        }
    }
    c->layers = (struct net_layers){0};
    c->stream = NULL;
}

void net_handshake_step_run(struct net_handshake_step *step)
{
    if (step->conn != NULL) {
        step->result = step->layer->ops->open(step->layer, step->fd, &step->reason, &step->why);
    }
}

static void apply_step(struct net_conn *c, const struct net_handshake_step *step)
{
    c->layers.step = NULL;
    if (step->result == NET_STEP_FAILED) {
        net_conn_fail(c, step->reason, step->why.text);
    } else if (step->result == NET_STEP_OPEN) {
        c->layers.open_count++;
        net_layers_open(c);
    } else {
        c->layers.events = step->result == NET_STEP_READ ? UV_READABLE : UV_WRITABLE;
        net_conn_watch(c);
    }
}

void net_handshake_step_finish(struct net_handshake_step *step)
{
    struct net_conn *c = step->conn;
    if (c != NULL) {
        apply_step(c, step);
    } else {
        step->layer->ops->free(step->layer);
        close(step->fd);
    }
    mem_free(step);
}

void net_layers_open(struct net_conn *c)
{
    ASSERT(c->state == NET_HANDSHAKING && c->socket != NULL && c->layers.step == NULL);
    if (c->layers.open_count == c->layers.count) {
        net_conn_opened(c);
        return;
    }
    struct net_handshake_step *step =
        MEM_NEW(struct net_handshake_step, .conn = c,
                .layer = c->layers.items[c->layers.open_count], .fd = c->socket->fd);
    c->layers.step = step;
    if (c->layers.submit == NULL) {
        net_handshake_step_run(step);
        net_handshake_step_finish(step);
        return;
    }
    c->layers.events = 0;
    net_conn_watch(c);
    c->layers.submit(c->layers.submit_ctx, step);
}

void net_layers_on_timeout(struct net_conn *c)
{
    char why[160];
    snprintf(why, sizeof why, "%s: no response within %d s",
             c->layers.items[c->layers.open_count]->ops->name, NET_LAYERS_MS / 1000);
    net_conn_fail(c, ERR_TIMEOUT, why);
}

bool net_has_buffered_input(const struct net_conn *c)
{
    return c->leftover.size > 0 || (c->stream != NULL && c->stream->ops->pending(c->stream));
}

ssize_t net_receive(struct net_conn *c, struct iovec *iov, int count, struct err_text *why)
{
    if (c->stream == NULL) {
        /* recvmsg is cheaper than readv, which passes through the kernel's file layer. */
        struct msghdr msg = {.msg_iov = iov, .msg_iovlen = (uint16_t)count};
        return recvmsg(c->socket->fd, &msg, 0);
    }
    return c->stream->ops->read(c->stream, iov[0].iov_base, iov[0].iov_len, why);
}
