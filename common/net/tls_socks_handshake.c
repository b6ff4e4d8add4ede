#include <stdio.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/uio.h>

#include "common/base/assert.h"
#include "common/net/net_internal.h"

void net_conn_layer(struct net_conn *c, struct net_layer *layer)
{
    ASSERT(c->state == NET_CONNECT_QUEUED && c->layer_count < NET_MAX_LAYERS);
    ASSERT(c->stream == NULL);
    c->layers[c->layer_count++] = layer;
    c->stream = layer->ops->read != NULL ? layer : NULL;
}

void net_layers_free(struct net_conn *c)
{
    for (int i = c->layer_count - 1; i >= 0; i--) {
        c->layers[i]->ops->free(c->layers[i]);
    }
    c->layer_count = 0;
    c->stream = NULL;
}

void net_layers_open(struct net_conn *c)
{
    ASSERT(c->state == NET_HANDSHAKING && c->socket != NULL);
    while (c->layers_open < c->layer_count) {
        struct net_layer *layer = c->layers[c->layers_open];
        struct err_text why = {""};
        enum err reason = ERR_NONE;
        enum net_step step = layer->ops->open(layer, c->socket->fd, &reason, &why);
        if (step == NET_STEP_FAILED) {
            net_conn_fail(c, reason, why.text);
            return;
        }
        if (step != NET_STEP_OPEN) {
            c->layer_events = step == NET_STEP_READ ? UV_READABLE : UV_WRITABLE;
            net_conn_watch(c);
            return;
        }
        c->layers_open++;
    }
    net_conn_opened(c);
}

void net_layers_on_timeout(struct net_conn *c)
{
    char why[160];
    snprintf(why, sizeof why, "%s: no response within %d s", c->layers[c->layers_open]->ops->name,
             NET_LAYERS_MS / 1000);
    net_conn_fail(c, ERR_TIMEOUT, why);
}

bool net_has_buffered_input(const struct net_conn *c)
{
    return c->leftover.size > 0 || (c->stream != NULL && c->stream->ops->pending(c->stream));
}

ssize_t net_receive(struct net_conn *c, const struct iovec *iov, int count, struct err_text *why)
{
    if (c->stream == NULL) {
        return readv(c->socket->fd, iov, count);
    }
    return c->stream->ops->read(c->stream, iov[0].iov_base, iov[0].iov_len, why);
}
