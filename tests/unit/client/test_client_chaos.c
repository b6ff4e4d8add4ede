/* A seeded random test in which brokers accept, refuse, hang, respond, send garbage and disconnect.
 * Every request must complete exactly once within its timeout, and requests must succeed after the
 * faults stop. */
#include <string.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/find_coordinator.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"
#include "tests/unit/client/cluster_fixture.h"

enum { SEEDS = 300, STEPS = 150, LIMIT_MS = 3000, SLACK_MS = 1 };

struct chaos {
    struct cluster_fixture *fx;
    struct rng rng;
    struct completion results[STEPS];
    int64_t sent_ms[STEPS];
    int request_count;
};

static struct fake_conn *random_open_conn(struct chaos *c)
{
    struct fake_conn *open[MAX_CONNS];
    size_t count = 0;
    for (int i = 0; i < c->fx->conn_count; i++) {
        if (c->fx->conns[i].open) {
            open[count++] = &c->fx->conns[i];
        }
    }
    return count > 0 ? open[rng_below(&c->rng, count)] : NULL;
}

/* Releases closed connections, so that their slots can be reused. */
static void forget_closed(struct cluster_fixture *fx)
{
    for (int i = 0; i < fx->conn_count; i++) {
        struct fake_conn *conn = &fx->conns[i];
        for (int k = 0; !conn->open && k < conn->sent_count; k++) {
            buf_unref(conn->sent[k]);
        }
        conn->sent_count = conn->open ? conn->sent_count : 0;
    }
    while (fx->conn_count > 0 && !fx->conns[fx->conn_count - 1].open) {
        memset(&fx->conns[--fx->conn_count], 0, sizeof fx->conns[0]);
    }
}

static void send_random_request(struct chaos *c)
{
    static const char *const groups[] = {"g", "h", "i"};
    struct cluster_target target = cluster_any();
    switch (rng_below(&c->rng, 3)) {
    case 0:
        target = cluster_broker((int32_t)rng_below(&c->rng, 4));
        break;
    case 1:
        target = cluster_coordinator(groups[rng_below(&c->rng, 3)]);
        break;
    default:
        break;
    }
    c->sent_ms[c->request_count] = c->fx->now_ms;
    fixture_send(c->fx, target, &c->results[c->request_count++], LIMIT_MS);
}

static struct buf *valid_response(struct chaos *c, const struct fake_request *q)
{
    struct describe_cluster_response d = describe_response("c");
    struct find_coordinator_response f;
    struct find_coordinator_response_coordinator one = {
        .host = wire_str("b2"), .node_id = 2, .port = 9092, .error_message = WIRE_STR_NULL};
    switch (q->header.api_key) {
    case WIRE_API_VERSIONS:
        return fake_response(q, &c->fx->versions.response);
    case WIRE_METADATA:
        return fake_response(q, &c->fx->metadata);
    case WIRE_FIND_COORDINATOR:
        wire_defaults(&wire_find_coordinator_response, &f);
        f.coordinators.items = &one;
        f.coordinators.count = 1;
        return fake_response(q, &f);
    default:
        return fake_response(q, &d);
    }
}

/* Acts as a healthy broker: accepts the connection or responds to its oldest request. */
static void serve_normally(struct chaos *c, struct fake_conn *conn)
{
    if (!conn->connected) {
        conn->connected = true;
        cluster_link_connected(conn->link, c->fx->now_ms);
        fixture_settle(c->fx);
    } else if (conn->sent_count > 0) {
        struct fake_request q = fake_read(conn->sent[0]);
        memmove(conn->sent, conn->sent + 1, sizeof conn->sent[0] * (size_t)--conn->sent_count);
        struct buf *frame = valid_response(c, &q);
        fake_drop(&q);
        cluster_link_frame(conn->link, frame, c->fx->now_ms);
        fixture_settle(c->fx);
    }
}

static void inject_fault(struct chaos *c, struct fake_conn *conn)
{
    uint8_t junk[24];
    for (size_t i = 0; i < sizeof junk; i++) {
        junk[i] = (uint8_t)rng_below(&c->rng, 4);
    }
    if (conn->connected && rng_below(&c->rng, 2) == 0) {
        size_t size = rng_below(&c->rng, sizeof junk + 1);
        cluster_link_frame(conn->link, buf_copy(junk, size), c->fx->now_ms);
    } else {
        conn->open = false;
        cluster_link_closed(conn->link, ERR_CLOSED, "gone", c->fx->now_ms);
    }
    fixture_settle(c->fx);
}

static void step(struct chaos *c)
{
    struct fake_conn *conn = random_open_conn(c);
    uint64_t choice = rng_below(&c->rng, 100);
    if (choice < 35) {
        send_random_request(c);
    } else if (choice < 45) {
        cluster_forget_coordinator(c->fx->cluster, "g");
    } else if (choice < 55) {
        fixture_set_brokers(c->fx, (int)rng_below(&c->rng, 4));
    } else if (choice < 65) {
        fixture_run_until(c->fx, c->fx->now_ms + (int64_t)rng_below(&c->rng, 1500));
    } else if (conn != NULL && choice < 90) {
        serve_normally(c, conn);
    } else if (conn != NULL) {
        inject_fault(c, conn);
    }
    fixture_settle(c->fx);
    forget_closed(c->fx);
    for (int i = 0; i < c->request_count; i++) {
        assert_true(c->results[i].count <= 1);
        if (c->results[i].count == 0) {
            assert_true(c->fx->now_ms < c->sent_ms[i] + LIMIT_MS + SLACK_MS);
        }
    }
}

static void verify_recovery(struct chaos *c)
{
    struct completion t = {0}, u = {0}, v = {0};
    fixture_run_until(c->fx, c->fx->now_ms + 3 * LIMIT_MS);
    fixture_set_brokers(c->fx, 3);
    for (int i = 0; i < c->request_count; i++) {
        assert_int_equal(c->results[i].count, 1);
    }
    fixture_send(c->fx, cluster_any(), &t, 60000);
    fixture_send(c->fx, cluster_broker(3), &u, 60000);
    fixture_send(c->fx, cluster_coordinator("g"), &v, 60000);
    for (int i = 0; i < 200 && (t.count == 0 || u.count == 0 || v.count == 0); i++) {
        for (int k = 0; k < c->fx->conn_count; k++) {
            if (c->fx->conns[k].open) {
                serve_normally(c, &c->fx->conns[k]);
            }
        }
        fixture_run_until(c->fx, c->fx->now_ms + 100);
        forget_closed(c->fx);
    }
    assert_completed(&t, ERR_NONE, "");
    assert_completed(&u, ERR_NONE, "");
    assert_completed(&v, ERR_NONE, "");
}

static void every_request_completes_once_under_faults(void **state)
{
    (void)state;
    static struct chaos c;
    for (uint64_t seed = 1; seed <= SEEDS; seed++) {
        memset(&c, 0, sizeof c);
        c.fx = fixture_new("a:1,b:2");
        rng_seed(&c.rng, seed);
        fixture_set_brokers(c.fx, 3);
        for (int i = 0; i < STEPS; i++) {
            step(&c);
        }
        verify_recovery(&c);
        fixture_free(c.fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_request_completes_once_under_faults),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
