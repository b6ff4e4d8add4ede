/* The mock's network layer, with one listener per broker.
 *
 * Happy path: a request is decoded and served from the in-memory cluster.
 * Failure modes: the faults in the JSON file are injected here. A malformed request closes the
 * connection. Delayed responses keep their order, and are dropped if the connection closes. */
#include "tests/console/mock/mock.h"

#include <string.h>
#include <uv.h>

#include "common/base/list.h"
#include "common/base/mem.h"
#include "common/net/net.h"
#include "common/wire/messages/describe_configs.h"
#include "console/base/clock.h"
#include "tests/console/mock/handlers.h"

enum { MAX_FRAME_BYTES = 16 << 20, MAX_API = 256 };

struct listener {
    struct mock *mock;
    struct net_listener *net;
    int32_t broker;
};

struct client {
    struct list link;
    struct listener *listener;
    struct net_conn *conn;
    struct list delayed; /* Responses waiting for an injected delay to expire. */
};

struct delayed_response {
    struct list link;
    uv_timer_t timer;
    struct client *client;
    struct buf *frame;
};

struct mock {
    uv_loop_t *loop;
    struct net *net;
    struct mock_cluster cluster;
    struct listener *listeners;
    int listener_count;
    struct list clients;
    int64_t counts[MAX_API]; /* In the order of wire_api_all(). */
};

static void on_closed_timer(uv_handle_t *handle)
{
    struct delayed_response *l = handle->data;
    mem_free(l);
}

static void free_delayed(struct delayed_response *l)
{
    list_remove(&l->link);
    buf_unref(l->frame);
    uv_close((uv_handle_t *)&l->timer, on_closed_timer);
}

static void send_frame(struct client *c, struct buf *frame)
{
    struct net_piece piece = {.bytes = slice_of(frame, 0, frame->size)};
    buf_unref(frame);
    net_send(c->conn, &piece, 1);
}

static void on_delay_expired(uv_timer_t *timer)
{
    struct delayed_response *l = timer->data;
    send_frame(l->client, buf_ref(l->frame));
    free_delayed(l);
}

/* Takes ownership of `frame` and sends it after the delay, but never before an earlier response. */
static void send_after(struct client *c, struct buf *frame, int64_t delay_ms)
{
    uint64_t wait_ms = (uint64_t)delay_ms;
    if (!list_empty(&c->delayed)) {
        uint64_t last_ms = uv_timer_get_due_in(
            &CONTAINER_OF(c->delayed.prev, struct delayed_response, link)->timer);
        wait_ms = wait_ms > last_ms ? wait_ms : last_ms;
    } else if (delay_ms == 0) {
        send_frame(c, frame);
        return;
    }
    struct delayed_response *l = mem_zalloc(sizeof *l);
    l->client = c;
    l->frame = frame;
    uv_timer_init(c->listener->mock->loop, &l->timer);
    l->timer.data = l;
    list_push(&c->delayed, &l->link);
    uv_timer_start(&l->timer, on_delay_expired, wait_ms, 0);
}

static struct mock_fault fault_of(const struct mock *m, int16_t api_key, int32_t broker,
                                  const void *request)
{
    const struct describe_configs_request *configs = request;
    bool is_broker_config = api_key == WIRE_DESCRIBE_CONFIGS && configs->resources.count > 0 &&
                            configs->resources.items[0].resource_type == 4;
    struct mock_fault sum = {0};
    for (int i = 0; i < m->cluster.fault_count; i++) {
        const struct mock_fault *f = &m->cluster.faults[i];
        if ((f->api_key < 0 || f->api_key == api_key) && (f->broker < 0 || f->broker == broker) &&
            (!f->broker_configs || is_broker_config)) {
            sum.delay_ms = f->delay_ms > sum.delay_ms ? f->delay_ms : sum.delay_ms;
            sum.error = f->error != 0 ? f->error : sum.error;
            sum.mute |= f->mute;
            sum.cut |= f->cut;
            sum.garbage |= f->garbage;
        }
    }
    return sum;
}

/* Encodes a length-prefixed response. Returns NULL if it cannot be encoded in the request's
 * version. */
static struct buf *encode_frame(const struct wire_request_header *h, const void *response,
                                bool garbage)
{
    struct wire_out out = {0};
    wire_put_i32(&out, 0);
    wire_put_response_header(&out, h->api_key, h->api_version, h->correlation_id);
    struct buf *frame = NULL;
    if (wire_encode(wire_api_of(h->api_key)->response, h->api_version, response, &out) ==
        ERR_NONE) {
        wire_patch_i32(&out, 0, (int32_t)(out.bytes.size - 4));
        if (garbage && out.bytes.size > 8) {
            memset(out.bytes.data + 8, 0xee, out.bytes.size - 8);
        }
        frame = buf_copy(out.bytes.data, out.bytes.size);
    }
    wire_out_free(&out);
    return frame;
}

static bool handle_request(struct client *c, struct wire_in *in,
                           const struct wire_request_header *h)
{
    struct mock *m = c->listener->mock;
    struct arena arena = {0};
    const struct wire_api *api = wire_api_of(h->api_key);
    struct mock_fault fault = {0};
    void *request = arena_alloc(&arena, wire_message_size(api->request));
    struct mock_call call = {&m->cluster, &arena, c->listener->broker, 0, request};
    struct buf *frame = NULL;
    m->cluster.now_ms = clock_ms();
    if (wire_decode(api->request, h->api_version, in, request, &arena) == ERR_NONE) {
        fault = fault_of(m, h->api_key, c->listener->broker, request);
        call.error = fault.error;
        const void *response = mock_dispatch(&call, h->api_key);
        frame = response == NULL ? NULL : encode_frame(h, response, fault.garbage);
    }
    arena_free(&arena);
    if (frame == NULL || fault.cut) {
        buf_unref(frame);
        return false;
    }
    if (fault.mute) {
        buf_unref(frame);
    } else {
        send_after(c, frame, fault.delay_ms);
    }
    return true;
}

static void client_free(struct client *c)
{
    LIST_FOREACH(node, &c->delayed) {
        free_delayed(CONTAINER_OF(node, struct delayed_response, link));
    }
    list_remove(&c->link);
    mem_free(c);
}

static void on_frame(void *ctx, struct net_conn *conn, struct buf *frame)
{
    struct client *c = ctx;
    struct wire_request_header h;
    struct wire_in in = wire_in_of(frame->data, frame->size);
    bool served = wire_get_request_header(&in, &h) == ERR_NONE && mock_serves(h.api_key);
    if (served) {
        c->listener->mock->counts[wire_api_of(h.api_key) - wire_api_all(&(size_t){0})]++;
        served = handle_request(c, &in, &h);
    }
    buf_unref(frame);
    if (!served) {
        net_close(conn, false);
        client_free(c);
    }
}

static void on_closed(void *ctx, struct net_conn *conn, enum err reason, const char *why)
{
    (void)conn;
    (void)reason;
    (void)why;
    client_free(ctx);
}

static void *on_accepted(void *ctx, struct net_conn *conn, const struct net_peer *peer)
{
    struct listener *listener = ctx;
    struct client *c = mem_zalloc(sizeof *c);
    (void)peer;
    c->listener = listener;
    c->conn = conn;
    list_init(&c->delayed);
    list_push(&listener->mock->clients, &c->link);
    return c;
}

static enum err listen_all(struct mock *m, uint16_t first_port, struct err_text *text)
{
    static const struct net_conn_events events = {.frame = on_frame, .closed = on_closed};
    m->listeners = mem_array((size_t)m->cluster.broker_count, sizeof *m->listeners);
    for (int i = 0; i < m->cluster.broker_count; i++) {
        struct mock_broker *b = &m->cluster.brokers[i];
        struct listener *l = &m->listeners[m->listener_count];
        struct net_service service = {.events = &events,
                                      .max_frame_bytes = MAX_FRAME_BYTES,
                                      .accepted = on_accepted,
                                      .ctx = l};
        uint16_t port = first_port == 0 ? 0 : (uint16_t)(first_port + i);
        b->port = port;
        if (b->dead) {
            continue;
        }
        l->mock = m;
        l->broker = b->id;
        enum err e = net_listen(m->net, "127.0.0.1", port, &service, &l->net, text);
        if (e != ERR_NONE) {
            return e;
        }
        b->port = net_listener_port(l->net);
        m->listener_count++;
    }
    if (m->listener_count == 0) {
        err_set(text, "all brokers in the mock file are marked dead; at least one must be alive");
        return ERR_INVALID;
    }
    return ERR_NONE;
}

enum err mock_start(struct uv_loop_s *loop, const char *path, uint16_t first_port,
                    struct mock **out, char bootstrap[MOCK_BOOTSTRAP_BYTES], struct err_text *text)
{
    struct mock *m = mem_zalloc(sizeof *m);
    m->loop = loop;
    list_init(&m->clients);
    enum err e = mock_cluster_read(&m->cluster, path, text);
    if (e != ERR_NONE) {
        mem_free(m);
        return e;
    }
    m->cluster.began_ms = m->cluster.now_ms = clock_ms();
    m->net = net_new(loop, NULL);
    e = listen_all(m, first_port, text);
    if (e != ERR_NONE) {
        mock_free(m);
        return e;
    }
    snprintf(bootstrap, MOCK_BOOTSTRAP_BYTES, "127.0.0.1:%u",
             (unsigned)net_listener_port(m->listeners[0].net));
    *out = m;
    return ERR_NONE;
}

void mock_free(struct mock *m)
{
    if (m == NULL) {
        return;
    }
    LIST_FOREACH(node, &m->clients) {
        client_free(CONTAINER_OF(node, struct client, link));
    }
    for (int i = 0; i < m->listener_count; i++) {
        net_unlisten(m->listeners[i].net);
    }
    net_free(m->net);
    mem_free(m->listeners);
    mock_cluster_free(&m->cluster);
    mem_free(m);
}

void mock_print_counts(const struct mock *m, FILE *to)
{
    for (int i = 0; i < MAX_API; i++) {
        if (m->counts[i] > 0) {
            fprintf(to, "%s %lld\n", wire_api_all(&(size_t){0})[i].name, (long long)m->counts[i]);
        }
    }
}
