/* Tests of the connection pool: bootstrapping, reconnect backoff, disconnects and timeouts. */
#include <string.h>

#include "common/wire/kafka_error.h"
#include "common/client/cluster_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/client/cluster_fixture.h"

static void connects_only_on_demand(void **state)
{
    struct cluster_fixture *fx = *state;
    fixture_run_until(fx, fx->now_ms + 3600000);
    assert_int_equal(fx->conn_count, 0);
    assert_int_equal(cluster_next_deadline(fx->cluster), INT64_MAX);
    assert_false(cluster_unreachable(fx->cluster, NULL));
    assert_null(cluster_id(fx->cluster));
    assert_int_equal(cluster_controller_id(fx->cluster), -1);
}

static void a_request_to_any_goes_to_the_first_bootstrap_server(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    assert_int_equal(fx->conn_count, 1);
    fixture_accept(fx, "a:1");
    fixture_respond_describe(fx, "a:1", "c");
    assert_completed(&t, ERR_NONE, "");
    assert_string_equal(t.cluster, "c");
    fixture_send(fx, cluster_any(), &u, 5000); /* reuses the connection */
    fixture_respond_describe(fx, "a:1", "d");
    assert_string_equal(u.cluster, "d");
    assert_int_equal(fx->conn_count, 1);
}

static void bootstrap_servers_are_tried_in_order(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_disconnect(fx, "a:1", ERR_REFUSED, "connection refused");
    assert_int_equal(t.count, 0);
    assert_false(cluster_unreachable(fx->cluster, NULL));
    fixture_accept(fx, "b:2");
    fixture_respond_describe(fx, "b:2", "c");
    assert_completed(&t, ERR_NONE, "");
    assert_int_equal(fx->conn_count, 2);
}

static void failed_server_is_retried_after_another_connected(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_disconnect(fx, "a:1", ERR_REFUSED, "connection refused");
    fixture_accept(fx, "b:2");
    fixture_disconnect(fx, "b:2", ERR_CLOSED, "peer closed the connection");
    assert_completed(&t, ERR_CLOSED, "b:2: peer closed the connection");
    fixture_run_until(fx, fx->now_ms + 1000);
    fixture_send(fx, cluster_any(), &u, 5000);
    fixture_accept(fx, "a:1");
    fixture_respond_describe(fx, "a:1", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void unreachable_cluster_reports_every_address(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    struct err_text text;
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_send(fx, cluster_any(), &u, 5000);
    fixture_disconnect(fx, "a:1", ERR_REFUSED, "connection refused");
    fixture_disconnect(fx, "b:2", ERR_UNREACHABLE, "connect to b:2: no route to host");
    const char *why =
        "no broker is reachable: a:1: connection refused; connect to b:2: no route to host";
    assert_completed(&t, ERR_UNREACHABLE, why);
    assert_completed(&u, ERR_UNREACHABLE, why);
    assert_true(cluster_unreachable(fx->cluster, &text));
    assert_string_equal(text.text, why);

    /* The next request reconnects, and a successful handshake clears the unreachable state. */
    struct completion v = {0};
    fixture_send(fx, cluster_any(), &v, 5000);
    fixture_run_until(fx, fx->now_ms + 100);
    fixture_accept(fx, "a:1");
    assert_false(cluster_unreachable(fx->cluster, NULL));
    fixture_respond_describe(fx, "a:1", "c");
    assert_completed(&v, ERR_NONE, "");
}

static void single_server_error_has_no_prefix(void **state)
{
    (void)state;
    struct cluster_fixture *fx = fixture_new("127.0.0.1:9092");
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_disconnect(fx, "127.0.0.1:9092", ERR_REFUSED, "connection refused");
    assert_completed(&t, ERR_REFUSED, "");
    assert_string_equal(t.why, "127.0.0.1:9092: connection refused");
    fixture_free(fx);
}

static void a_server_that_hangs_does_not_hold_up_the_next(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_run_until(fx, fx->now_ms + 249); /* RFC 8305, section 5 */
    assert_int_equal(fx->conn_count, 1);
    fixture_run_until(fx, fx->now_ms + 1);
    assert_int_equal(fx->conn_count, 2);
    fixture_accept(fx, "b:2");
    fixture_respond_describe(fx, "b:2", "c");
    assert_completed(&t, ERR_NONE, "");
}

static void the_next_client_starts_at_the_server_that_responded(void **state)
{
    (void)state;
    struct client_address preferred = {0};
    for (int client = 0; client < 2; client++) {
        struct cluster_fixture *fx = fixture_new("a:1,a:2,a:3,a:4,a:5,a:6,a:7,a:8,a:9,b:2");
        struct completion t = {0};
        fx->cluster->options.preferred = &preferred;
        fixture_send(fx, cluster_any(), &t, 5000);
        fixture_run_until(fx, fx->now_ms + (client == 0 ? 2000 : 0));
        assert_int_equal(fx->conn_count, client == 0 ? 10 : 1);
        fixture_accept(fx, "b:2");
        fixture_respond_describe(fx, "b:2", "c");
        assert_completed(&t, ERR_NONE, "");
        fixture_free(fx);
    }
}

static void connecting_has_a_time_limit(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 60000);
    fixture_run_until(fx, fx->now_ms + 10000);
    assert_false(fixture_is_open(fx, "a:1"));
    assert_int_equal(t.count, 0);
    fixture_run_until(fx, fx->now_ms + 1000);
    assert_completed(&t, ERR_TIMEOUT,
                     "a:1: no connection within 10000 ms; b:2: no connection within");
}

static void request_times_out_while_connecting(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 700);
    fixture_run_until(fx, fx->now_ms + 699);
    assert_int_equal(t.count, 0);
    fixture_run_until(fx, fx->now_ms + 1);
    assert_completed(&t, ERR_TIMEOUT,
                     "DescribeCluster: no broker is reachable: a:1: no response yet");
}

/* A request may be reported as not_sent only if the connection was never established. The error
 * code cannot decide this, because an established connection can also fail with EHOSTUNREACH (see
 * tcp(7)). */
static void not_sent_does_not_depend_on_the_error(void **state)
{
    (void)state;
    static const enum err errors[] = {ERR_UNREACHABLE, ERR_REFUSED, ERR_TIMEOUT, ERR_CLOSED};
    for (size_t i = 0; i < sizeof errors / sizeof *errors; i++) {
        for (int connected = 0; connected <= 1; connected++) {
            struct cluster_fixture *fx = fixture_new("a:1");
            struct completion t = {0};
            fixture_send(fx, cluster_any(), &t, 5000);
            if (connected) {
                fixture_accept(fx, "a:1");
            }
            fixture_disconnect(fx, "a:1", errors[i], "lost");
            assert_completed(&t, errors[i], "lost");
            assert_int_equal(t.not_sent, !connected);
            fixture_free(fx);
        }
    }
}

static void timeout_covers_connect_and_response(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    int64_t start_ms = fx->now_ms;
    fixture_send(fx, cluster_any(), &t, 900);
    fixture_run_until(fx, start_ms + 600);
    fixture_accept(fx, "a:1");
    fixture_run_until(fx, start_ms + 899);
    assert_int_equal(t.count, 0);
    fixture_run_until(fx, start_ms + 900);
    assert_completed(&t, ERR_TIMEOUT, "a:1: no response to DescribeCluster within 300 ms");
    assert_true(fixture_is_open(fx, "a:1"));
    /* A broker that stays silent after a timeout is disconnected. */
    fixture_send(fx, cluster_any(), &u, 5000);
    fixture_run_until(fx, start_ms + 600 + CLIENT_SILENCE_TIMEOUT_MS);
    assert_completed(&u, ERR_TIMEOUT,
                     "a:1: request timed out and no data was received for 3000 ms");
    assert_false(fixture_is_open(fx, "a:1"));
}

static void any_selects_the_least_loaded_broker(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion first = {0}, of_one = {0}, hanging = {0}, next = {0};
    fixture_set_brokers(fx, 1);
    fixture_send(fx, cluster_any(), &first, 5000);
    fixture_accept(fx, "a:1");
    fixture_respond_describe(fx, "a:1", "c");
    fixture_send(fx, cluster_broker(1), &of_one, 5000);
    fixture_respond_metadata(fx, "a:1");
    fixture_accept(fx, "b1:9092");
    fixture_respond_describe(fx, "b1:9092", "c");
    assert_completed(&of_one, ERR_NONE, "");
    fixture_send(fx, cluster_any(), &hanging, 5000);
    assert_true(fixture_is_idle(fx, "b1:9092"));
    fixture_send(fx, cluster_any(), &next, 5000);
    fixture_respond_describe(fx, "b1:9092", "d");
    assert_completed(&next, ERR_NONE, "");
    assert_int_equal(hanging.count, 0);
    fixture_respond_describe(fx, "a:1", "e");
    assert_completed(&hanging, ERR_NONE, "");
}

static void backoff_grows_and_resets_on_success(void **state)
{
    (void)state;
    struct cluster_fixture *fx = fixture_new("a:1");
    const int64_t backoffs_ms[] = {0, 100, 200, 400, 800, 1600, 2000, 2000};
    const int attempts = (int)(sizeof backoffs_ms / sizeof backoffs_ms[0]);
    int64_t failed_ms = fx->now_ms;
    for (int i = 0; i < attempts; i++) {
        struct completion t = {0};
        fixture_send(fx, cluster_any(), &t, 10000);
        fixture_run_until(fx, failed_ms + backoffs_ms[i]);
        assert_int_equal(fx->conn_count, i + 1);
        assert_int_equal(fx->conns[i].opened_ms, failed_ms + backoffs_ms[i]);
        fixture_run_until(fx, fx->now_ms + 7); /* the connection attempt takes 7 ms */
        fixture_disconnect(fx, "a:1", ERR_REFUSED, "connection refused");
        failed_ms = fx->now_ms;
        assert_completed(&t, ERR_REFUSED, "a:1: connection refused");
    }
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 10000);
    fixture_run_until(fx, failed_ms + 2000);
    fixture_accept(fx, "a:1");
    fixture_disconnect(fx, "a:1", ERR_CLOSED, "peer closed the connection");
    assert_completed(&t, ERR_CLOSED, "a:1: peer closed the connection");
    failed_ms = fx->now_ms;
    struct completion u = {0};
    fixture_send(fx, cluster_any(), &u, 10000);
    fixture_run_until(fx, failed_ms + 100);
    assert_true(fixture_is_open(fx, "a:1"));
    fixture_free(fx);
}

static void failed_handshake_tries_the_next_server(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    struct fake_conn *conn = fixture_conn(fx, "a:1");
    conn->connected = true;
    cluster_link_connected(conn->link, fx->now_ms);
    fixture_deliver(fx, "a:1", buf_copy("\0\0\0\0HTTP", 8));
    assert_false(fixture_is_open(fx, "a:1"));
    fixture_disconnect(fx, "b:2", ERR_REFUSED, "connection refused");
    assert_completed(&t, ERR_REFUSED,
                     "a:1: ApiVersions: UNKNOWN_ERROR_CODE; b:2: connection refused");
}

static void a_disconnect_fails_all_outstanding_with_the_reason(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion results[3] = {0};
    for (int i = 0; i < 3; i++) {
        fixture_send(fx, cluster_any(), &results[i], 5000);
    }
    fixture_accept(fx, "a:1");
    fixture_respond_describe(fx, "a:1", "c");
    fixture_disconnect(fx, "a:1", ERR_IO, "connection lost: Connection reset by peer");
    assert_completed(&results[0], ERR_NONE, "");
    assert_completed(&results[1], ERR_IO, "a:1: connection lost: Connection reset by peer");
    assert_completed(&results[2], ERR_IO, "a:1: connection lost: Connection reset by peer");
    assert_int_equal(fx->conn_count, 1); /* no reconnect without a pending request */
    assert_false(cluster_unreachable(fx->cluster, NULL));
}

static void malformed_response_closes_the_connection(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_deliver(fx, "a:1", buf_copy("\0\0\0\x63xx", 6));
    assert_completed(&t, ERR_CORRUPT, "a:1: response has correlation id 99, expected 1");
    assert_false(fixture_is_open(fx, "a:1"));
}

static void an_unsupported_request_fails_alone(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {0}, u = {0};
    fake_versions_set(&fx->versions, WIRE_DESCRIBE_CLUSTER, 0, 1);
    struct client_request q = client_request_of(WIRE_DESCRIBE_CLUSTER, any_describe_cluster(), 5000,
                                                record_completion, &t);
    q.min_version = 2;
    cluster_send(fx->cluster, cluster_any(), &q, fx->now_ms);
    fixture_send(fx, cluster_any(), &u, 5000);
    fixture_accept(fx, "a:1");
    assert_completed(&t, ERR_UNSUPPORTED,
                     "a:1: DescribeCluster: this broker supports versions 0 to 1");
    fixture_respond_describe(fx, "a:1", "c");
    assert_completed(&u, ERR_NONE, "");
}

static void resend(struct completion *t)
{
    struct cluster_fixture *fx = t->ctx;
    struct client_request q = client_request_of(WIRE_DESCRIBE_CLUSTER, any_describe_cluster(), 5000,
                                                record_completion, t);
    if (t->count < 3) {
        cluster_send(fx->cluster, cluster_any(), &q, fx->now_ms);
    }
}

static void callback_may_send_a_request(void **state)
{
    struct cluster_fixture *fx = *state;
    struct completion t = {.then = resend, .ctx = fx};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_disconnect(fx, "a:1", ERR_REFUSED, "connection refused");
    fixture_disconnect(fx, "b:2", ERR_REFUSED, "connection refused");
    assert_int_equal(t.count, 1);
    fixture_run_until(fx, fx->now_ms + 100);
    fixture_accept(fx, "a:1");
    fixture_respond_describe(fx, "a:1", "c");
    assert_int_equal(t.count, 2);
    fixture_disconnect(fx, "a:1", ERR_CLOSED, "gone");
    assert_int_equal(t.count, 3);
    assert_int_equal(t.error, ERR_CLOSED);
}

static void free_closes_connections_without_callbacks(void **state)
{
    (void)state;
    struct cluster_fixture *fx = fixture_new("a:1,b:2");
    struct completion t = {0}, u = {0}, v = {0};
    fixture_send(fx, cluster_any(), &t, 5000);
    fixture_accept(fx, "a:1");
    fixture_send(fx, cluster_broker(1), &u, 5000);
    fixture_send(fx, cluster_coordinator("g"), &v, 5000);
    fixture_free(fx); /* also asserts that the client closed every connection */
    assert_int_equal(t.count + u.count + v.count, 0);
}

static void bootstrap_lists_are_validated(void **state)
{
    (void)state;
    static const struct {
        const char *list;
        const char *address; /* the expected address, or NULL if parsing must fail with `why` */
        const char *why;
    } rows[] = {
        {"h", "h:9092", NULL},
        {"h:1", "h:1", NULL},
        {" h:1 , h:1", "h:1", NULL},
        {"[::1]:7", "::1:7", NULL},
        {"[::1]", "::1:9092", NULL},
        {"", NULL, "the address is empty"},
        {"h:1,,g:2", NULL, "the address is empty"},
        {"h:", NULL, "the port must be a number from 1 to 65535"},
        {"h:0", NULL, "the port must be a number from 1 to 65535"},
        {"h:65536", NULL, "the port must be a number from 1 to 65535"},
        {"h:9x", NULL, "bootstrap server 'h:9x': the port must be"},
        {"h:-1", NULL, "the port must be a number from 1 to 65535"},
        {":9092", NULL, "there is no host"},
        {"::1", NULL, "an IPv6 address in brackets"},
        {"[::1", NULL, "an IPv6 address in brackets"},
        {"[::1]9092", NULL, "the port must be"},
        {"h:1234567890123456789", NULL, "bootstrap server 'h:1234567890123456789'"},
    };
    struct cluster_options options = cluster_options_default();
    static const struct cluster_transport none;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct err_text text;
        struct cluster *c = NULL;
        if (rows[i].address == NULL) {
            enum err e = cluster_new(rows[i].list, &options, &none, NULL, &c, &text);
            assert_int_equal(e, ERR_INVALID);
            assert_non_null(strstr(text.text, rows[i].why));
            continue;
        }
        struct cluster_fixture *fx = fixture_new(rows[i].list);
        struct completion t = {0};
        fixture_send(fx, cluster_any(), &t, 100);
        assert_int_equal(fx->conn_count, 1);
        assert_string_equal(fx->conns[0].name, rows[i].address);
        fixture_free(fx);
    }
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, fixture_setup, fixture_teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_next_client_starts_at_the_server_that_responded),
        cmocka_unit_test(not_sent_does_not_depend_on_the_error),
        TEST(connects_only_on_demand),
        TEST(a_request_to_any_goes_to_the_first_bootstrap_server),
        TEST(bootstrap_servers_are_tried_in_order),
        TEST(failed_server_is_retried_after_another_connected),
        TEST(unreachable_cluster_reports_every_address),
        cmocka_unit_test(single_server_error_has_no_prefix),
        TEST(a_server_that_hangs_does_not_hold_up_the_next),
        TEST(connecting_has_a_time_limit),
        TEST(request_times_out_while_connecting),
        TEST(timeout_covers_connect_and_response),
        TEST(any_selects_the_least_loaded_broker),
        cmocka_unit_test(backoff_grows_and_resets_on_success),
        TEST(failed_handshake_tries_the_next_server),
        TEST(a_disconnect_fails_all_outstanding_with_the_reason),
        TEST(malformed_response_closes_the_connection),
        TEST(an_unsupported_request_fails_alone),
        TEST(callback_may_send_a_request),
        cmocka_unit_test(free_closes_connections_without_callbacks),
        cmocka_unit_test(bootstrap_lists_are_validated),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
