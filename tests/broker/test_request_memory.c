/* Tests queued.max.request.bytes and the deadline for unfinished requests, in simulated time. */
#include "tests/broker/single_broker_fixture.h"

/* Produce requests get 700,000 bytes of this budget, and small requests 100,000. */
static const char *const BUDGET[] = {"queued.max.request.bytes=1600000", NULL};

static void send_bytes(struct raw_conn *c, const void *data, size_t size)
{
    struct buf *buf = buf_copy(data, size);
    struct env_send_part piece = {.bytes = {buf, buf->data, buf->size}};
    env_send(sim_node_env(c->server->client), c->conn, &piece, 1);
}

/* Opens a connection that sends only the size and the API key of a Produce request. */
static struct raw_conn *begin_produce(struct one_broker *b, uint32_t size)
{
    struct raw_conn *c = raw_conn_new(b);
    const uint8_t start[6] = {0, (uint8_t)(size >> 16), (uint8_t)(size >> 8), (uint8_t)size};
    send_bytes(c, start, sizeof start);
    one_broker_run(b, 50);
    return c;
}

static void a_trickling_request_ends_at_the_deadline(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(1, BUDGET);
    for (uint32_t size = 1000; size <= 100000; size *= 100) {
        struct raw_conn *c = begin_produce(b, size);
        for (int second = 0; second < 30; second++) {
            assert_false(c->closed);
            send_bytes(c, "", 1);
            one_broker_run(b, 1000);
        }
        assert_true(c->closed);
        raw_conn_free(c);
    }
    one_broker_free(b);
}

static void a_stalled_request_delays_only_its_pool_and_only_briefly(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(2, BUDGET);
    struct arena arena = {0};
    struct raw_conn *stalled = begin_produce(b, 690000);
    struct raw_conn *waiting = raw_conn_new(b);
    struct raw_conn *other = raw_conn_new(b);
    /* This request is larger than the whole pool, and must still be served eventually. */
    raw_conn_send(waiting, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 900000));
    one_broker_run(b, 300);
    struct fetch_request *fetch = new_fetch_request(&arena, 0, 0, 0);
    fetch->rack_id = fetch->cluster_id = wire_str(arena_printf(&arena, "%30000s", ""));
    raw_conn_send(other, WIRE_FETCH, 12, fetch);
    raw_conn_send(other, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 20000));
    one_broker_run(b, 1000);
    assert_int_equal(other->received, 2);
    assert_int_equal(waiting->received, 0);
    one_broker_run(b, 2000);
    assert_true(stalled->closed);
    assert_int_equal(waiting->received, 1);
    raw_conn_free(stalled);
    raw_conn_free(waiting);
    raw_conn_free(other);
    arena_free(&arena);
    one_broker_free(b);
}

/* An acks=0 request finishes at once, but its batch stays in memory until it has been written. */
static void unwritten_batches_count_towards_the_budget(void **state)
{
    (void)state;
    for (size_t size = 10000; size <= 100000; size *= 10) {
        struct one_broker *b = one_broker_new(3, BUDGET);
        struct arena arena = {0};
        struct raw_conn *producer = raw_conn_new(b);
        struct raw_conn *other = raw_conn_new(b);
        const void *versions = request_new(WIRE_API_VERSIONS, &arena);
        sim_disk_stall(b->node, 4000000);
        for (int i = 0; i < 20; i++) {
            raw_conn_send(producer, WIRE_PRODUCE, 9, new_produce_request(&arena, 0, size));
        }
        int32_t id = raw_conn_send(producer, WIRE_API_VERSIONS, 0, versions);
        one_broker_run(b, 3000);
        raw_conn_call(other, WIRE_API_VERSIONS, 0, versions, &arena);
        raw_conn_call(other, WIRE_API_VERSIONS, 0, versions, &arena);
        assert_int_equal(producer->received, 0);
        raw_conn_receive(producer, WIRE_API_VERSIONS, 0, id, &arena);
        const struct produce_response *last =
            raw_conn_call(producer, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, size), &arena);
        assert_int_equal(last->responses.items[0].partition_responses.items[0].base_offset, 20);
        raw_conn_free(producer);
        raw_conn_free(other);
        arena_free(&arena);
        one_broker_free(b);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trickling_request_ends_at_the_deadline),
        cmocka_unit_test(a_stalled_request_delays_only_its_pool_and_only_briefly),
        cmocka_unit_test(unwritten_batches_count_towards_the_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
