/* Tests of a connection that waits out a broker's throttle. Source: KIP-219. */
#include "tests/support/test_main.h"
#include "tests/unit/client/conn_fixture.h"

static void respond_with_throttle(struct conn_fixture *r, int32_t throttle_ms)
{
    struct fake_request q = conn_take_request(r, WIRE_DESCRIBE_CLUSTER);
    struct describe_cluster_response response = describe_response("c");
    response.throttle_time_ms = throttle_ms;
    assert_int_equal(conn_deliver(r, fake_response(&q, &response)), ERR_NONE);
    fake_drop(&q);
}

static void timeouts_start_after_the_throttle(void **state)
{
    struct conn_fixture *r = *state;
    struct completion first = {0};
    struct completion in_flight = {0};
    struct completion later = {0};
    client_conn_wait_out_throttles(r->conn);
    conn_handshake(r);
    conn_send_describe(r, &first, TIMEOUT_MS);
    conn_send_describe(r, &in_flight, TIMEOUT_MS);
    respond_with_throttle(r, 9000);
    assert_int_equal(client_conn_throttled_until(r->conn), 10000);
    assert_int_equal(conn_tick(r, 5000), ERR_NONE);
    conn_send_describe(r, &later, TIMEOUT_MS);
    assert_int_equal(client_conn_next_deadline(r->conn), 10000 + TIMEOUT_MS);
    assert_int_equal(conn_tick(r, 10500), ERR_NONE);
    assert_int_equal(conn_respond_describe(r, "c"), ERR_NONE);
    assert_completed(&in_flight, ERR_NONE, "");

    assert_int_equal(conn_tick(r, 10000 + TIMEOUT_MS), ERR_NONE);
    assert_completed(&later, ERR_TIMEOUT, "no response to DescribeCluster");
    assert_int_equal(conn_tick(r, 10500 + CLIENT_SILENCE_TIMEOUT_MS), ERR_TIMEOUT);
}

static void a_throttle_has_a_limit(void **state)
{
    struct conn_fixture *r = *state;
    struct completion first = {0};
    struct completion second = {0};
    client_conn_wait_out_throttles(r->conn);
    conn_handshake(r);
    conn_send_describe(r, &first, TIMEOUT_MS);
    respond_with_throttle(r, INT32_MAX);
    conn_send_describe(r, &second, TIMEOUT_MS);
    assert_int_equal(client_conn_next_deadline(r->conn),
                     r->now_ms + CLIENT_MAX_THROTTLE_MS + TIMEOUT_MS);
}

/* The nodes' own timeouts detect failures, and must not depend on a peer's quotas. */
static void other_connections_keep_their_timeouts(void **state)
{
    struct conn_fixture *r = *state;
    struct completion first = {0};
    struct completion second = {0};
    conn_handshake(r);
    conn_send_describe(r, &first, TIMEOUT_MS);
    respond_with_throttle(r, 9000);
    conn_send_describe(r, &second, TIMEOUT_MS);
    assert_int_equal(client_conn_next_deadline(r->conn), r->now_ms + TIMEOUT_MS);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, conn_setup, conn_teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(timeouts_start_after_the_throttle),
        TEST(a_throttle_has_a_limit),
        TEST(other_connections_keep_their_timeouts),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
