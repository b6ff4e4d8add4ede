#include "tests/unit/client/cluster_fixture.h"

#include <stdio.h>
#include <string.h>

#include "common/base/mem.h"
#include "common/wire/messages/describe_cluster.h"

static void *transport_connect(void *ctx, const char *host, uint16_t port,
                               struct cluster_link *link)
{
    struct cluster_fixture *fx = ctx;
    assert_true(fx->conn_count < MAX_CONNS);
    struct fake_conn *conn = &fx->conns[fx->conn_count++];
    conn->fixture = fx;
    conn->link = link;
    conn->opened_ms = fx->now_ms;
    conn->open = true;
    snprintf(conn->name, sizeof conn->name, "%s:%u", host, (unsigned)port);
    assert_ptr_equal(cluster_link_ctx(link), fx);
    return conn;
}

static void transport_send(void *ctx, void *handle, struct buf *frame)
{
    struct fake_conn *conn = handle;
    assert_ptr_equal(conn->fixture, ctx);
    assert_true(conn->open && conn->connected && conn->sent_count < FRAMES_WAITING);
    conn->sent[conn->sent_count++] = frame;
}

static void transport_close(void *ctx, void *handle)
{
    struct fake_conn *conn = handle;
    assert_ptr_equal(conn->fixture, ctx);
    assert_true(conn->open);
    conn->open = false;
}

static const struct cluster_transport transport = {transport_connect, transport_send,
                                                   transport_close};

struct cluster_fixture *fixture_new_sasl(const char *bootstrap, client_sasl_create *create_sasl,
                                         void *sasl_ctx)
{
    struct cluster_fixture *fx = mem_zalloc(sizeof *fx);
    struct err_text text;
    struct cluster_options options = cluster_options_default();
    options.client_id = "test-client";
    options.create_sasl = create_sasl;
    options.sasl_ctx = sasl_ctx;
    fx->now_ms = 100000;
    fake_versions_init(&fx->versions);
    assert_int_equal(cluster_new(bootstrap, &options, &transport, fx, &fx->cluster, &text),
                     ERR_NONE);
    return fx;
}

struct cluster_fixture *fixture_new(const char *bootstrap)
{
    return fixture_new_sasl(bootstrap, NULL, NULL);
}

void fixture_free(struct cluster_fixture *fx)
{
    cluster_free(fx->cluster);
    for (int i = 0; i < fx->conn_count; i++) {
        assert_false(fx->conns[i].open);
        for (int k = 0; k < fx->conns[i].sent_count; k++) {
            buf_unref(fx->conns[i].sent[k]);
        }
    }
    mem_free(fx);
}

int fixture_setup(void **state)
{
    *state = fixture_new("a:1,b:2");
    return 0;
}

int fixture_teardown(void **state)
{
    fixture_free(*state);
    return 0;
}

void fixture_run_until(struct cluster_fixture *fx, int64_t to_ms)
{
    assert_true(to_ms >= fx->now_ms);
    int64_t due;
    int spins = 0;
    while ((due = cluster_next_deadline(fx->cluster)) <= to_ms) {
        spins = due > fx->now_ms ? 0 : spins + 1;
        assert_true(spins < 100); /* fails if the client would busy-loop on a past deadline */
        fx->now_ms = due > fx->now_ms ? due : fx->now_ms;
        cluster_tick(fx->cluster, fx->now_ms);
    }
    fx->now_ms = to_ms;
}

void fixture_settle(struct cluster_fixture *fx)
{
    fixture_run_until(fx, fx->now_ms);
}

void fixture_set_brokers(struct cluster_fixture *fx, int count)
{
    static char hosts[4][16];
    assert_true(count <= 4);
    wire_defaults(&wire_metadata_response, &fx->metadata);
    for (int i = 0; i < count; i++) {
        snprintf(hosts[i], sizeof hosts[i], "b%d", i + 1);
        fx->brokers[i] = (struct metadata_response_broker){
            .node_id = i + 1, .host = wire_str(hosts[i]), .port = 9092, .rack = WIRE_STR_NULL};
    }
    fx->metadata.brokers.items = fx->brokers;
    fx->metadata.brokers.count = count;
    fx->metadata.cluster_id = wire_str("cluster-1");
    fx->metadata.controller_id = 1;
}

static struct fake_conn *find(struct cluster_fixture *fx, const char *name)
{
    struct fake_conn *found = NULL;
    for (int i = 0; i < fx->conn_count; i++) {
        if (fx->conns[i].open && strcmp(fx->conns[i].name, name) == 0) {
            assert_null(found); /* there is at most one connection per address */
            found = &fx->conns[i];
        }
    }
    return found;
}

bool fixture_is_open(struct cluster_fixture *fx, const char *name)
{
    return find(fx, name) != NULL;
}

struct fake_conn *fixture_conn(struct cluster_fixture *fx, const char *name)
{
    struct fake_conn *conn = find(fx, name);
    if (conn == NULL) {
        fail_msg("no connection to %s", name);
    }
    return conn;
}

struct fake_request fixture_take_request(struct cluster_fixture *fx, const char *name,
                                         int16_t api_key)
{
    struct fake_conn *conn = fixture_conn(fx, name);
    if (conn->sent_count == 0) {
        fail_msg("no request was sent to %s", name);
    }
    struct fake_request r = fake_read(conn->sent[0]);
    memmove(conn->sent, conn->sent + 1, sizeof conn->sent[0] * (size_t)--conn->sent_count);
    assert_int_equal(r.header.api_key, api_key);
    assert_true(wire_str_is(r.header.client_id, "test-client"));
    return r;
}

bool fixture_is_idle(struct cluster_fixture *fx, const char *name)
{
    return fixture_conn(fx, name)->sent_count == 0;
}

void fixture_deliver(struct cluster_fixture *fx, const char *name, struct buf *frame)
{
    cluster_link_frame(fixture_conn(fx, name)->link, frame, fx->now_ms);
    fixture_settle(fx);
}

void fixture_respond(struct cluster_fixture *fx, const char *name, int16_t api_key,
                     const void *response)
{
    struct fake_request r = fixture_take_request(fx, name, api_key);
    struct buf *frame = fake_response(&r, response);
    fake_drop(&r);
    fixture_deliver(fx, name, frame);
}

void fixture_accept(struct cluster_fixture *fx, const char *name)
{
    struct fake_conn *conn = fixture_conn(fx, name);
    assert_false(conn->connected);
    conn->connected = true;
    cluster_link_connected(conn->link, fx->now_ms);
    fixture_settle(fx);
    fixture_respond(fx, name, WIRE_API_VERSIONS, &fx->versions.response);
}

void fixture_disconnect(struct cluster_fixture *fx, const char *name, enum err reason,
                        const char *why)
{
    struct fake_conn *conn = fixture_conn(fx, name);
    conn->open = false;
    cluster_link_closed(conn->link, reason, why, fx->now_ms);
    fixture_settle(fx);
}

void fixture_respond_metadata(struct cluster_fixture *fx, const char *name)
{
    fixture_respond(fx, name, WIRE_METADATA, &fx->metadata);
}

void fixture_respond_describe(struct cluster_fixture *fx, const char *name, const char *cluster)
{
    struct describe_cluster_response r = describe_response(cluster);
    fixture_respond(fx, name, WIRE_DESCRIBE_CLUSTER, &r);
}

void fixture_send(struct cluster_fixture *fx, struct cluster_target target, struct completion *t,
                  int64_t timeout_ms)
{
    t->describes = true;
    struct client_request q = client_request_of(WIRE_DESCRIBE_CLUSTER, any_describe_cluster(),
                                                timeout_ms, record_completion, t);
    callbacks_forbidden = true;
    cluster_send(fx->cluster, target, &q, fx->now_ms);
    callbacks_forbidden = false;
    fixture_settle(fx);
}
