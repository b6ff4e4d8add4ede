/* Implements env's networking on top of common/net, and updates the clock before each event.
 *
 * A connection handle is a table index plus a generation, which is incremented when the connection
 * closes. A call with a stale handle has no effect. */
#include "broker/os/os.h"
#include "broker/os/os_internal.h"
#include "common/base/crc32c.h"
#include "common/base/uninitialized.h"

_Static_assert((int)NET_QUEUE_HIGH == (int)ENV_QUEUE_HIGH,
               "net and env must use the same output queue threshold");

enum { SEND_BATCH = 16 };

struct os_listener {
    struct os *os;
    struct env_listener *listener;
    struct net_listener *net;
};

static struct os_conn *slot_alloc(struct os *os, uint32_t max_frame_bytes)
{
    if (os->free_slot == 0) {
        ASSERT(os->slot_count < UINT32_MAX - 1);
        *MEM_PUSH(os->slots, os->slot_count, os->slot_capacity) = (struct os_slot){.generation = 1};
        os->free_slot = (uint32_t)os->slot_count;
    }
    uint32_t index = os->free_slot - 1;
    struct os_slot *slot = &os->slots[index];
    ASSERT(slot->conn == NULL && slot->generation != 0);
    os->free_slot = slot->next_free;
    slot->next_free = 0;
    os->env.conn_count++;
    slot->conn = mem_zalloc(sizeof *slot->conn);
    slot->conn->os = os;
    slot->conn->highest_max_frame_bytes = slot->conn->max_frame_bytes = max_frame_bytes;
    slot->conn->handle = (env_conn){.index = index, .generation = slot->generation};
    return slot->conn;
}

/* Invalidates the handle, and closes the part of the connection that a network thread owns. */
static void slot_release(struct os *os, struct os_conn *conn, bool flush_first)
{
    if (conn->offloaded != NULL) {
        offloaded_close(conn->offloaded, flush_first);
    }
    struct os_slot *slot = &os->slots[conn->handle.index];
    ASSERT(slot->conn == conn && slot->generation == conn->handle.generation);
    ASSERT(os->env.conn_count > 0);
    os->env.conn_count--;
    slot->conn = NULL;
    slot->generation = slot->generation == UINT32_MAX ? 1 : slot->generation + 1;
    slot->next_free = os->free_slot;
    os->free_slot = conn->handle.index + 1;
    net_tls_chain_free(conn->peer_chain);
    mem_free(conn);
}

struct os_conn *os_conn_find(const struct os *os, env_conn handle)
{
    if (handle.index >= os->slot_count) {
        return NULL;
    }
    const struct os_slot *slot = &os->slots[handle.index];
    return slot->generation == handle.generation ? slot->conn : NULL;
}

void os_conns_invalidate(struct os *os)
{
    for (size_t i = 0; i < os->slot_count; i++) {
        if (os->slots[i].conn != NULL) {
            slot_release(os, os->slots[i].conn, true);
        }
    }
}

/* After os_stop(), network events are no longer delivered. */

static void on_connected(void *ctx, struct net_conn *net)
{
    struct os_conn *conn = ctx;
    ASSERT(conn->net == net);
    os_update_clock(conn->os);
    conn->peer_chain = conn->tls != NULL ? net_tls_peer_chain(conn->tls) : NULL;
    /* The revocation lists may have been reloaded during the handshake. */
    if (!os_tls_close_if_revoked(conn) && conn->events->connected != NULL && !conn->os->stopping) {
        conn->events->connected(conn->ctx, conn->handle);
    }
}

static void on_frame(void *ctx, struct net_conn *net, struct buf *frame)
{
    struct os_conn *conn = ctx;
    ASSERT(conn->net == net);
    if (conn->os->stopping) {
        buf_unref(frame);
        return;
    }
    os_update_clock(conn->os);
    os_conn_offload_if_busy(conn);
    conn->events->frame(conn->ctx, conn->handle, frame);
}

static bool on_partial_frame(void *ctx, struct net_conn *net, const struct buf *received,
                             uint32_t size)
{
    struct os_conn *conn = ctx;
    ASSERT(conn->net == net);
    if (conn->events->partial_frame == NULL || conn->os->stopping) {
        return false;
    }
    os_update_clock(conn->os);
    struct env_partial_frame progress = env_partial_frame_of(received, size);
    return conn->events->partial_frame(conn->ctx, conn->handle, &progress);
}

void os_conn_notify_drained(const struct os_conn *conn)
{
    os_update_clock(conn->os);
    if (conn->events->drained != NULL && !conn->os->stopping) {
        conn->events->drained(conn->ctx, conn->handle);
    }
}

static void on_drained(void *ctx, struct net_conn *net UNUSED)
{
    os_conn_notify_drained(ctx);
}

static void on_closed(void *ctx, struct net_conn *net, enum err reason, const char *why)
{
    struct os_conn closed = *(struct os_conn *)ctx;
    ASSERT(closed.net == net);
    slot_release(closed.os, ctx, false);
    if (!closed.os->stopping) {
        os_update_clock(closed.os);
        closed.events->closed(closed.ctx, closed.handle, reason, why);
    }
}

static const struct net_conn_events net_events = {.connected = on_connected,
                                                  .frame = on_frame,
                                                  .partial_frame = on_partial_frame,
                                                  .drained = on_drained,
                                                  .closed = on_closed};

bool os_conn_attach(struct os_conn *conn, struct net_conn *net)
{
    struct os *os = conn->os;
    env_conn handle = conn->handle;
    conn->offloaded = NULL;
    conn->net = net;
    net_conn_attach(os->net, net, &net_events, conn);
    if (os_conn_find(os, handle) == NULL) {
        return false;
    }
    net_conn_set_max_frame(net, conn->max_frame_bytes);
    net_conn_pause(net, conn->paused);
    return true;
}

static bool can_accept(void *ctx)
{
    const struct os_listener *l = ctx;
    const struct env_listener *listener = l->listener;
    return l->os->stopping || listener->can_accept == NULL ||
           listener->can_accept(listener->listener_ctx);
}

static void *on_accepted(void *ctx, struct net_conn *net, const struct net_peer *peer)
{
    const struct os_listener *l = ctx;
    const struct env_listener *listener = l->listener;
    if (l->os->stopping) {
        net_close(net, false);
        return NULL;
    }
    struct os_conn *conn = slot_alloc(l->os, listener->max_frame_bytes);
    env_conn handle = conn->handle;
    conn->net = net;
    conn->events = listener->events;
    struct env_peer from = {.port = peer->port};
    _Static_assert(sizeof from.host == sizeof peer->host,
                   "net and env must use the same address buffer size");
    memcpy(from.host, peer->host, sizeof from.host);
    conn->address_hash = crc32c(peer->host, strlen(peer->host));
    os_update_clock(l->os);
    /* Save this pointer, because the `accepted` callback may free the listener. */
    struct os *os = l->os;
    void *owner = listener->accepted(listener->listener_ctx, handle, &from);
    if (os_conn_find(os, handle) == NULL) {
        return NULL; /* The callback closed the connection. */
    }
    conn->ctx = owner;
    return conn;
}

enum err os_listen(struct env *env, struct env_listener *listener, const char *host, uint16_t port,
                   struct err_text *text)
{
    struct os *os = (struct os *)env;
    if (os->stopping) {
        err_set(text, "listen on %s:%u: the process is stopping", host, (unsigned)port);
        return ERR_CANCELLED;
    }
    struct os_listener *l = MEM_NEW(struct os_listener, .os = os, .listener = listener);
    struct net_service service = {.events = &net_events,
                                  .max_frame_bytes = listener->max_frame_bytes,
                                  .accepted = on_accepted,
                                  .can_accept = can_accept,
                                  .ctx = l};
    enum err e = net_listen(os->net, host, port, &service, &l->net, text);
    if (e != ERR_NONE) {
        mem_free(l);
        return e;
    }
    listener->bound_port = net_listener_port(l->net);
    listener->impl = l;
    return ERR_NONE;
}

void os_unlisten(struct env *env UNUSED, struct env_listener *listener)
{
    struct os_listener *l = listener->impl;
    if (l == NULL) {
        return;
    }
    ASSERT(l->listener == listener);
    net_unlisten(l->net);
    mem_free(l);
    listener->impl = NULL;
}

env_conn os_connect(struct env *env, const char *host, uint16_t port, uint32_t max_frame_bytes,
                    const struct env_conn_events *events, void *ctx)
{
    struct os *os = (struct os *)env;
    if (os->stopping) {
        return (env_conn){0, 0};
    }
    struct os_conn *conn = slot_alloc(os, max_frame_bytes);
    conn->events = events;
    conn->ctx = ctx;
    conn->net = net_connect(os->net, host, port, max_frame_bytes, &net_events, conn);
    return conn->handle;
}

void os_refresh_host(struct os *os, const char *host)
{
    net_refresh_host(os->net, host);
}

bool os_is_resolving(const struct os *os)
{
    return net_is_resolving(os->net);
}

void os_send(struct env *env, env_conn handle, const struct env_send_part *pieces, int count)
{
    struct os *os = (struct os *)env;
    const struct os_conn *conn = os_conn_find(os, handle);
    if (conn == NULL) {
        for (int i = 0; i < count; i++) {
            if (pieces[i].file != NULL) {
                env_file_unref(pieces[i].file);
            } else {
                slice_unref(pieces[i].bytes);
            }
        }
        return;
    }
    if (conn->net == NULL) {
        offloaded_send(conn->offloaded, pieces, count);
        return;
    }
    int i = 0;
    while (i < count) {
        UNINITIALIZED struct net_piece batch[SEND_BATCH];
        int n = 0;
        for (; i < count && n < SEND_BATCH; i++) {
            batch[n++] = os_net_piece(&pieces[i]);
        }
        net_send(conn->net, batch, n);
    }
}

size_t os_conn_queued(const struct env *env, env_conn handle)
{
    const struct os_conn *conn = os_conn_find((const struct os *)env, handle);
    if (conn == NULL) {
        return 0;
    }
    return conn->net != NULL ? net_conn_queued(conn->net) : offloaded_queued(conn->offloaded);
}

void os_conn_pause(struct env *env, env_conn handle, bool paused)
{
    struct os_conn *conn = os_conn_find((const struct os *)env, handle);
    if (conn == NULL) {
        return;
    }
    conn->paused = paused;
    if (conn->offloaded != NULL) {
        offloaded_pause(conn->offloaded, paused);
    } else {
        net_conn_pause(conn->net, paused);
    }
}

void os_conn_set_max_frame(struct env *env, env_conn handle, uint32_t max_frame_bytes)
{
    struct os_conn *conn = os_conn_find((const struct os *)env, handle);
    if (conn == NULL) {
        return;
    }
    conn->max_frame_bytes = max_frame_bytes;
    conn->highest_max_frame_bytes = MAX(conn->highest_max_frame_bytes, max_frame_bytes);
    if (conn->net != NULL) {
        net_conn_set_max_frame(conn->net, max_frame_bytes);
    }
}

void os_close(struct env *env, env_conn handle, bool flush_first)
{
    struct os *os = (struct os *)env;
    struct os_conn *conn = os_conn_find(os, handle);
    if (conn == NULL) {
        return;
    }
    struct net_conn *net = conn->net;
    slot_release(os, conn, flush_first);
    if (net != NULL) {
        net_close(net, flush_first);
    }
}

static void call_with_net(struct env *env, env_conn handle, void (*function)(struct net_conn *net))
{
    const struct os_conn *conn = os_conn_find((const struct os *)env, handle);
    if (conn != NULL && conn->net != NULL) {
        function(conn->net);
    } else if (conn != NULL) {
        offloaded_call(conn->offloaded, function);
    }
}

void os_half_close(struct env *env, env_conn handle)
{
    call_with_net(env, handle, net_conn_half_close);
}

void os_reset(struct env *env, env_conn handle)
{
    call_with_net(env, handle, net_conn_reset_on_close);
    os_close(env, handle, false);
}

void os_reset_when_idle(struct env *env, env_conn handle)
{
    call_with_net(env, handle, net_conn_reset_when_idle);
}
