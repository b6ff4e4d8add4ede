/* Tests the memory of requests, responses and connections, and the deadline for unfinished
 * requests, in simulated time. Kafka has no shares, so the expected values are our own. */
#include "broker/coordinator/runtime/coordinator.h"
#include "broker/memory/budget.h"
#include "common/wire/messages/alter_client_quotas.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

/* The Produce requests of one principal get 375,000 bytes of this budget. */
static const char *const BUDGET[] = {"queued.max.request.bytes=1600000", NULL};

static void send_bytes(struct raw_conn *c, const void *data, size_t size)
{
    struct buf *buf = buf_copy(data, size);
    struct env_send_part piece = {.bytes = {buf, buf->data, buf->size}};
    env_send(sim_node_env(c->server->client), c->conn, &piece, 1);
}

static int64_t used_bytes(struct one_broker *b, enum memory_use use)
{
    return memory_budget_usage(sim_node_env(b->node), use).bytes;
}

/* Opens a connection that sends the size and the first `sent` bytes of a Produce request. */
static struct raw_conn *begin_produce(struct one_broker *b, uint32_t size, size_t sent)
{
    struct raw_conn *c = raw_conn_new(b);
    uint8_t *start = mem_zalloc(4 + sent);
    wire_store_be(start, size, 4);
    send_bytes(c, start, 4 + sent);
    mem_free(start);
    one_broker_run(b, 50);
    return c;
}

static void a_trickling_request_ends_at_the_deadline(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(1, BUDGET);
    for (uint32_t size = 1000; size <= 100000; size *= 100) {
        struct raw_conn *c = begin_produce(b, size, 2);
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

static void announced_requests_delay_no_other_request(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(4, BUDGET);
    struct arena arena = {0};
    struct raw_conn *announced[10];
    for (int i = 0; i < 10; i++) {
        announced[i] = begin_produce(b, i < 5 ? 690000 : 90000, 2);
    }
    assert_in_range(used_bytes(b, MEMORY_PRODUCE_REQUESTS), 1, 375000 / 2);
    struct raw_conn *producer = raw_conn_new(b);
    raw_conn_send(producer, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 150000));
    one_broker_run(b, 500);
    assert_int_equal(producer->received, 1);
    assert_int_equal(memory_budget_usage(sim_node_env(b->node), MEMORY_PRODUCE_REQUESTS).refusals,
                     0);
    for (int i = 0; i < 10; i++) {
        raw_conn_free(announced[i]);
    }
    assert_int_equal(used_bytes(b, MEMORY_PRODUCE_REQUESTS), 0);
    raw_conn_free(producer);
    arena_free(&arena);
    one_broker_free(b);
}

static void stalled_requests_delay_only_their_own_queue_and_only_briefly(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(2, BUDGET);
    struct arena arena = {0};
    struct raw_conn *waiting = raw_conn_new(b);
    struct raw_conn *other = raw_conn_new(b);
    struct raw_conn *bob = raw_conn_new_as(b, 9092, "bob");
    struct raw_conn *overdraft = begin_produce(b, 690000, 300000);
    struct raw_conn *stalled = begin_produce(b, 370000, 300000);
    assert_int_equal(used_bytes(b, MEMORY_OVERDRAFTS), 690000);
    /* This request is larger than the whole pool, and must still be served eventually. */
    raw_conn_send(waiting, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 900000));
    one_broker_run(b, 300);
    struct fetch_request *fetch = new_fetch_request(&arena, 0, 0, 0);
    fetch->rack_id = fetch->cluster_id = wire_str(arena_printf(&arena, "%32000s", ""));
    fetch->topics.items[0].topic = fetch->rack_id;
    raw_conn_send(other, WIRE_FETCH, 12, fetch);
    raw_conn_send(other, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 20000));
    raw_conn_send(bob, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 250000));
    one_broker_run(b, 1000);
    assert_int_equal(other->received, 2);
    assert_int_equal(bob->received - bob->consumed, 1);
    assert_int_equal(waiting->received, 0);
    one_broker_run(b, 4000);
    assert_true(overdraft->closed);
    assert_int_equal(waiting->received, 1);
    raw_conn_free(overdraft);
    raw_conn_free(stalled);
    raw_conn_free(waiting);
    raw_conn_free(other);
    raw_conn_free(bob);
    arena_free(&arena);
    one_broker_free(b);
}

static void a_slow_overdraft_delays_other_principals_only_briefly(void **state)
{
    (void)state;
    static const uint8_t part[25000];
    struct one_broker *b = one_broker_new(8, BUDGET);
    struct arena arena = {0};
    struct raw_conn *bob = raw_conn_new_as(b, 9092, "bob");
    struct raw_conn *slow = begin_produce(b, 1000000, 400000);
    for (int second = 0; second < 10 && !slow->closed; second++) {
        if (second == 5) {
            raw_conn_send(bob, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 900000));
        }
        send_bytes(slow, part, sizeof part);
        one_broker_run(b, 1000);
        assert_true(second >= 5 || !slow->closed);
    }
    one_broker_run(b, 500);
    assert_true(slow->closed);
    assert_int_equal(bob->received - bob->consumed, 1);
    raw_conn_free(slow);
    raw_conn_free(bob);
    arena_free(&arena);
    one_broker_free(b);
}

static void a_throttled_overdraft_does_not_delay_other_principals(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(9, BUDGET);
    struct arena arena = {0};
    struct raw_conn *bob = raw_conn_new_as(b, 9092, "bob");
    struct raw_conn *alice = raw_conn_new_as(b, 9092, "alice");
    struct raw_conn *throttled = raw_conn_new_as(b, 9092, "alice");
    struct alter_client_quotas_request_entity entity = {wire_str("user"), wire_str("alice")};
    struct alter_client_quotas_request_op op = {wire_str("producer_byte_rate"), 100, false};
    struct alter_client_quotas_request_entry entry = {{&entity, 1}, {&op, 1}};
    raw_conn_call(bob, WIRE_ALTER_CLIENT_QUOTAS, 1,
                  &(struct alter_client_quotas_request){.entries = {&entry, 1}}, &arena);
    raw_conn_call(alice, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 20000), &arena);
    raw_conn_send(throttled, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 900000));
    one_broker_run(b, 1000);
    raw_conn_send(bob, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 900000));
    one_broker_run(b, 2000);
    assert_int_equal(bob->received - bob->consumed, 1);
    assert_int_equal(throttled->received - throttled->consumed, 0);
    assert_false(throttled->closed);
    raw_conn_free(throttled);
    raw_conn_free(alice);
    raw_conn_free(bob);
    arena_free(&arena);
    one_broker_free(b);
}

static void half_read_requests_do_not_deadlock(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(5, BUDGET);
    struct arena arena = {0};
    struct raw_conn *producers[8];
    for (int i = 0; i < 8; i++) {
        producers[i] = raw_conn_new(b);
    }
    for (int i = 0; i < 16; i++) {
        raw_conn_send(producers[i % 8], WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 300000));
    }
    for (int ms = 0; ms < 3000; ms++) {
        one_broker_run(b, 1);
        assert_true(used_bytes(b, MEMORY_PRODUCE_REQUESTS) < 380000);
        assert_true(used_bytes(b, MEMORY_OVERDRAFTS) < 310000);
    }
    for (int i = 0; i < 8; i++) {
        assert_int_equal(producers[i]->received, 2);
        raw_conn_free(producers[i]);
    }
    for (int use = 0; use <= MEMORY_CONNECTIONS; use++) {
        assert_int_equal(used_bytes(b, (enum memory_use)use), 0);
    }
    arena_free(&arena);
    one_broker_free(b);
}

/* Sends a long poll without a session, whose state occupies about 940 bytes per partition. */
static struct raw_conn *send_long_poll(struct one_broker *b, const char *user, int count,
                                       struct arena *arena)
{
    struct raw_conn *c = raw_conn_new_as(b, 9092, user);
    struct fetch_request *fetch = new_fetch_request(arena, 0, 60000, 1);
    ALLOC_ITEMS(arena, fetch->topics.items[0].partitions, count);
    for (int i = 0; i < count; i++) {
        fetch->topics.items[0].partitions.items[i] =
            (struct fetch_request_partition){.partition = i,
                                             .current_leader_epoch = -1,
                                             .last_fetched_epoch = -1,
                                             .high_watermark = INT64_MAX};
    }
    raw_conn_send(c, WIRE_FETCH, 12, fetch);
    one_broker_run(b, 200);
    return c;
}

static void only_the_principal_beyond_its_backlog_share_is_disconnected(void **state)
{
    (void)state;
    struct one_broker *b =
        one_broker_new(6, (const char *[]){BUDGET[0], "max.request.entries=100000", NULL});
    struct arena arena = {0};
    struct raw_conn *bob = send_long_poll(b, "bob", 5000, &arena);
    struct raw_conn *alice[10];
    int closed = 0;
    for (int i = 0; i < 10; i++) {
        alice[i] = send_long_poll(b, "alice", 5000, &arena);
    }
    /* Beyond half of the share, the requests first wait for the earlier ones to end. */
    for (int i = 0; i < 10; i++) {
        assert_false(alice[i]->closed);
    }
    one_broker_run(b, 20000);
    assert_false(bob->closed);
    raw_conn_free(bob);
    assert_in_range(used_bytes(b, MEMORY_DELAYED_REQUESTS), 10 << 20, 16 << 20);
    for (int i = 0; i < 10; i++) {
        closed += alice[i]->closed;
        raw_conn_free(alice[i]);
    }
    assert_in_range(closed, 1, 7);
    /* One backlog alone may exceed the share of 16 MiB, but no Fetch the whole 32 MiB. */
    for (int count = 30000; count <= 60000; count *= 2) {
        struct raw_conn *large = send_long_poll(b, "alice", count, &arena);
        one_broker_run(b, 1500);
        assert_int_equal(large->closed, count == 60000);
        raw_conn_free(large);
    }
    arena_free(&arena);
    one_broker_free(b);
}

static void an_address_beyond_its_share_cannot_connect(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(7, NULL);
    struct env *env = sim_node_env(b->node);
    struct memory_charge charge = {0};
    struct memory_account *account =
        memory_account_of(env, "User:ANONYMOUS", sim_node_host(b->client));
    memory_charge_set(&charge, account, MEMORY_CONNECTIONS,
                      memory_budget_usage(env, MEMORY_CONNECTIONS).share_bytes - 5000);
    struct raw_conn *first = raw_conn_new(b);
    one_broker_run(b, 100);
    struct raw_conn *second = raw_conn_new(b);
    one_broker_run(b, 100);
    assert_false(first->closed);
    assert_true(second->closed);
    raw_conn_free(first);
    raw_conn_free(second);
    memory_charge_release(&charge);
    memory_account_unref(account);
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

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_trickling_request_ends_at_the_deadline),
        cmocka_unit_test(announced_requests_delay_no_other_request),
        cmocka_unit_test(stalled_requests_delay_only_their_own_queue_and_only_briefly),
        cmocka_unit_test(a_slow_overdraft_delays_other_principals_only_briefly),
        cmocka_unit_test(a_throttled_overdraft_does_not_delay_other_principals),
        cmocka_unit_test(half_read_requests_do_not_deadlock),
        SLOW_TEST(cmocka_unit_test(only_the_principal_beyond_its_backlog_share_is_disconnected)),
        cmocka_unit_test(an_address_beyond_its_share_cannot_connect),
        cmocka_unit_test(unwritten_batches_count_towards_the_budget),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
