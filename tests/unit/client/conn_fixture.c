#include "tests/unit/client/conn_fixture.h"

#include <string.h>

#include "common/base/mem.h"
#include "common/wire/messages/describe_cluster.h"

static void on_send(void *ctx, struct buf *frame)
{
    struct conn_fixture *r = ctx;
    assert_true(r->sent_count < 16);
    r->sent[r->sent_count++] = frame;
}

static void on_ready(void *ctx)
{
    assert_false(callbacks_forbidden);
    ((struct conn_fixture *)ctx)->ready++;
}

static const struct client_conn_events events = {.send = on_send, .ready = on_ready};

int conn_setup(void **state)
{
    struct conn_fixture *r = mem_zalloc(sizeof *r);
    fake_versions_init(&r->versions);
    r->now_ms = 1000;
    r->conn = client_conn_new("b:9092", "me", &events, r);
    *state = r;
    return 0;
}

int conn_teardown(void **state)
{
    struct conn_fixture *r = *state;
    client_conn_free(r->conn);
    for (int i = 0; i < r->sent_count; i++) {
        buf_unref(r->sent[i]);
    }
    mem_free(r);
    return 0;
}

struct fake_request conn_take_request(struct conn_fixture *r, int16_t api_key)
{
    assert_true(r->sent_count > 0);
    struct fake_request request = fake_read(r->sent[0]);
    memmove(r->sent, r->sent + 1, sizeof r->sent[0] * (size_t)--r->sent_count);
    assert_int_equal(request.header.api_key, api_key);
    return request;
}

enum err conn_deliver(struct conn_fixture *r, struct buf *frame)
{
    return client_conn_frame(r->conn, frame, r->now_ms, &r->text);
}

enum err conn_tick(struct conn_fixture *r, int64_t to_ms)
{
    r->now_ms = to_ms;
    return client_conn_tick(r->conn, r->now_ms, &r->text);
}

void conn_start(struct conn_fixture *r)
{
    callbacks_forbidden = true;
    client_conn_start(r->conn, r->now_ms, 5000);
    callbacks_forbidden = false;
}

void conn_handshake(struct conn_fixture *r)
{
    conn_start(r);
    struct fake_request q = conn_take_request(r, WIRE_API_VERSIONS);
    assert_int_equal(conn_deliver(r, fake_response(&q, &r->versions.response)), ERR_NONE);
    fake_drop(&q);
    assert_int_equal(r->ready, 1);
}

enum err conn_send(struct conn_fixture *r, const struct client_request *request)
{
    callbacks_forbidden = true;
    enum err e = client_conn_send(r->conn, request, r->now_ms, &r->text);
    callbacks_forbidden = false;
    return e;
}

void conn_send_describe(struct conn_fixture *r, struct completion *t, int64_t timeout_ms)
{
    t->describes = true;
    struct client_request q = client_request_of(WIRE_DESCRIBE_CLUSTER, any_describe_cluster(),
                                                timeout_ms, record_completion, t);
    assert_int_equal(conn_send(r, &q), ERR_NONE);
}

enum err conn_respond_describe(struct conn_fixture *r, const char *cluster)
{
    struct fake_request q = conn_take_request(r, WIRE_DESCRIBE_CLUSTER);
    struct describe_cluster_response response = describe_response(cluster);
    enum err e = conn_deliver(r, fake_response(&q, &response));
    fake_drop(&q);
    return e;
}

void conn_renew(struct conn_fixture *r)
{
    client_conn_free(r->conn);
    r->conn = client_conn_new("b:9092", NULL, &events, r);
    r->ready = 0;
}
