/* Tests of the ApiVersions handshake and of version negotiation. */
#include <string.h>

#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/list_groups.h"
#include "common/wire/messages/metadata.h"
#include "tests/support/test_main.h"
#include "tests/unit/client/conn_fixture.h"

static void the_handshake_goes_first_at_our_highest_version(void **state)
{
    struct conn_fixture *r = *state;
    int16_t min, max;
    assert_int_equal(r->sent_count, 0);
    conn_start(r);
    assert_int_equal(r->sent_count, 1);
    assert_false(client_conn_ready(r->conn));
    assert_false(client_conn_range(r->conn, WIRE_METADATA, &min, &max));

    struct fake_request q = conn_take_request(r, WIRE_API_VERSIONS);
    assert_int_equal(q.header.api_version, 3);
    assert_true(wire_str_is(q.header.client_id, "me"));
    struct api_versions_request body;
    struct arena arena = {0};
    fake_decode(&q, &body, &arena);
    assert_true(wire_str_is(body.client_software_name, "barnabas"));
    assert_true(body.client_software_version.size > 0);
    arena_free(&arena);

    fake_versions_set(&r->versions, WIRE_METADATA, 2, 9);
    assert_int_equal(conn_deliver(r, fake_response(&q, &r->versions.response)), ERR_NONE);
    fake_drop(&q);
    assert_int_equal(r->ready, 1);
    assert_true(client_conn_ready(r->conn));
    assert_true(client_conn_range(r->conn, WIRE_METADATA, &min, &max));
    assert_int_equal(min, 2);
    assert_int_equal(max, 9);
    assert_int_equal(client_conn_next_deadline(r->conn), INT64_MAX);
}

/* Rejects ApiVersions v3 with a v0 response, and asserts that the client retries at `expected`. */
static void reject_then_expect(struct conn_fixture *r, struct api_versions_response *rejection,
                               int16_t expected)
{
    conn_start(r);
    rejection->error_code = KAFKA_UNSUPPORTED_VERSION;
    struct fake_request q = conn_take_request(r, WIRE_API_VERSIONS);
    assert_int_equal(
        conn_deliver(r, fake_response_at(WIRE_API_VERSIONS, 0, q.header.correlation_id, rejection)),
        ERR_NONE);
    fake_drop(&q);
    assert_int_equal(r->ready, 0);
    q = conn_take_request(r, WIRE_API_VERSIONS);
    assert_int_equal(q.header.api_version, expected);
    assert_int_equal(conn_deliver(r, fake_response(&q, &r->versions.response)), ERR_NONE);
    fake_drop(&q);
    assert_int_equal(r->ready, 1);
}

static void rejected_handshake_retries_at_version_0(void **state)
{
    struct api_versions_response rejection;
    wire_defaults(&wire_api_versions_response, &rejection);
    reject_then_expect(*state, &rejection, 0);
}

static void rejected_handshake_retries_at_broker_maximum(void **state)
{
    struct api_versions_response_api_key key = {WIRE_API_VERSIONS, 0, 2};
    struct api_versions_response rejection;
    wire_defaults(&wire_api_versions_response, &rejection);
    rejection.api_keys.items = &key;
    rejection.api_keys.count = 1;
    reject_then_expect(*state, &rejection, 2);
}

static void unusable_range_falls_back_to_version_0(void **state)
{
    struct api_versions_response_api_key key = {WIRE_API_VERSIONS, 0, 4};
    struct api_versions_response rejection;
    wire_defaults(&wire_api_versions_response, &rejection);
    rejection.api_keys.items = &key;
    rejection.api_keys.count = 1;
    reject_then_expect(*state, &rejection, 0);
}

static void rejection_of_version_0_fails_connection(void **state)
{
    struct conn_fixture *r = *state;
    struct api_versions_response rejection;
    wire_defaults(&wire_api_versions_response, &rejection);
    rejection.error_code = KAFKA_UNSUPPORTED_VERSION;
    conn_start(r);
    for (int i = 0; i < 2; i++) {
        struct fake_request q = conn_take_request(r, WIRE_API_VERSIONS);
        enum err e = conn_deliver(
            r, fake_response_at(WIRE_API_VERSIONS, 0, q.header.correlation_id, &rejection));
        assert_int_equal(e, i == 0 ? ERR_NONE : ERR_UNSUPPORTED);
        fake_drop(&q);
    }
    assert_string_equal(r->text.text, "b:9092: ApiVersions: UNSUPPORTED_VERSION");
    assert_false(client_conn_ready(r->conn));
}

static void malformed_handshake_fails_connection(void **state)
{
    struct conn_fixture *r = *state;
    conn_start(r);
    struct fake_request q = conn_take_request(r, WIRE_API_VERSIONS);
    struct buf *frame = fake_response(&q, &r->versions.response);
    frame->size -= 3;
    assert_int_equal(conn_deliver(r, frame), ERR_CORRUPT);
    assert_non_null(strstr(r->text.text, "b:9092: malformed response to ApiVersions"));
    fake_drop(&q);
    assert_int_equal(r->ready, 0);
}

static void a_handshake_has_one_time_limit_over_all_its_versions(void **state)
{
    struct conn_fixture *r = *state;
    struct api_versions_response rejection;
    wire_defaults(&wire_api_versions_response, &rejection);
    rejection.error_code = KAFKA_UNSUPPORTED_VERSION;
    conn_start(r);
    r->now_ms += 4000;
    struct fake_request q = conn_take_request(r, WIRE_API_VERSIONS);
    conn_deliver(r, fake_response_at(WIRE_API_VERSIONS, 0, q.header.correlation_id, &rejection));
    fake_drop(&q);
    assert_int_equal(client_conn_next_deadline(r->conn), 1000 + 5000);
    assert_int_equal(conn_tick(r, 5999), ERR_NONE);
    assert_int_equal(conn_tick(r, 6000), ERR_TIMEOUT);
    assert_non_null(strstr(r->text.text, "b:9092: no response to ApiVersions"));
}

static int16_t sent_version(struct conn_fixture *r, struct client_request *q, int16_t api_key)
{
    assert_int_equal(conn_send(r, q), ERR_NONE);
    struct fake_request seen = conn_take_request(r, api_key);
    int16_t version = seen.header.api_version;
    fake_drop(&seen);
    return version;
}

static void a_request_goes_at_the_highest_common_version(void **state)
{
    struct conn_fixture *r = *state;
    struct completion t = {0};
    struct metadata_request body;
    wire_defaults(&wire_metadata_request, &body);
    struct client_request q =
        client_request_of(WIRE_METADATA, &body, TIMEOUT_MS, record_completion, &t);
    fake_versions_set(&r->versions, WIRE_METADATA, 0, 9);
    fake_versions_set(&r->versions, WIRE_DESCRIBE_CLUSTER, 0, 100);
    fake_versions_set(&r->versions, WIRE_INIT_PRODUCER_ID, 0, 6);
    conn_handshake(r);
    assert_int_equal(sent_version(r, &q, WIRE_METADATA), 9); /* capped by the broker's range */
    q.max_version = 5;
    assert_int_equal(sent_version(r, &q, WIRE_METADATA), 5); /* capped by q.max_version */
    q.min_version = q.max_version = 7;
    assert_int_equal(sent_version(r, &q, WIRE_METADATA), 7); /* the only version allowed */
    struct client_request d = client_request_of(WIRE_DESCRIBE_CLUSTER, any_describe_cluster(),
                                                TIMEOUT_MS, record_completion, &t);
    /* The client must use the newest version that it supports. */
    assert_int_equal(sent_version(r, &d, WIRE_DESCRIBE_CLUSTER),
                     wire_message_max(&wire_describe_cluster_request));
    /* The schema describes version 6, but api_versions.txt does not list it. */
    WIRE_MESSAGE(init_producer_id_request, init);
    d = client_request_of(WIRE_INIT_PRODUCER_ID, &init, TIMEOUT_MS, record_completion, &t);
    assert_int_equal(sent_version(r, &d, WIRE_INIT_PRODUCER_ID), 5);
    assert_int_equal(t.count, 0);
}

static void request_without_common_version_is_not_sent(void **state)
{
    struct conn_fixture *r = *state;
    struct completion t = {0};
    struct client_request q = client_request_of(WIRE_DESCRIBE_CLUSTER, any_describe_cluster(),
                                                TIMEOUT_MS, record_completion, &t);
    fake_versions_set(&r->versions, WIRE_DESCRIBE_CLUSTER, 0, 1);
    fake_versions_set(&r->versions, WIRE_FIND_COORDINATOR, 7, 9);
    fake_versions_remove(&r->versions, WIRE_LIST_GROUPS);
    conn_handshake(r);
    q.min_version = 2;
    assert_int_equal(conn_send(r, &q), ERR_UNSUPPORTED);
    assert_string_equal(
        r->text.text,
        "b:9092: DescribeCluster: this broker supports versions 0 to 1, but 2 to 2 is required");
    struct list_groups_request groups;
    wire_defaults(&wire_list_groups_request, &groups);
    q = client_request_of(WIRE_LIST_GROUPS, &groups, TIMEOUT_MS, record_completion, &t);
    assert_int_equal(conn_send(r, &q), ERR_UNSUPPORTED);
    assert_string_equal(r->text.text, "b:9092: ListGroups: not supported by this broker");
    struct find_coordinator_request coordinator;
    wire_defaults(&wire_find_coordinator_request, &coordinator);
    q = client_request_of(WIRE_FIND_COORDINATOR, &coordinator, TIMEOUT_MS, record_completion, &t);
    assert_int_equal(conn_send(r, &q), ERR_UNSUPPORTED); /* the broker's versions are too new */
    assert_string_equal(
        r->text.text,
        "b:9092: FindCoordinator: this broker supports versions 7 to 9, but 0 to 6 is required");
    /* A request must also be rejected if it sets a field that the negotiated version lacks:
     * include_fenced_brokers needs DescribeCluster v2, and this broker supports only up to v1. */
    struct describe_cluster_request body = *any_describe_cluster();
    body.include_fenced_brokers = true;
    q = client_request_of(WIRE_DESCRIBE_CLUSTER, &body, TIMEOUT_MS, record_completion, &t);
    assert_int_equal(conn_send(r, &q), ERR_UNSUPPORTED);
    assert_non_null(strstr(r->text.text, "DescribeCluster version 1"));
    assert_int_equal(t.count, 0);
    assert_int_equal(r->sent_count, 0);
    assert_int_equal(client_conn_outstanding(r->conn), 0);
    conn_send_describe(r, &t, TIMEOUT_MS); /* the connection is still usable */
    assert_int_equal(conn_respond_describe(r, "c"), ERR_NONE);
    assert_string_equal(t.cluster, "c");
}

static const void *build_for_version(void *ctx, int16_t version)
{
    static struct describe_cluster_request body;
    struct completion *t = ctx;
    t->version = (int16_t)(version + 100);
    body = *any_describe_cluster();
    body.include_cluster_authorized_operations = version == 1;
    return &body;
}

static void a_body_can_be_made_once_the_version_is_known(void **state)
{
    struct conn_fixture *r = *state;
    struct completion t = {0};
    fake_versions_set(&r->versions, WIRE_DESCRIBE_CLUSTER, 0, 1);
    conn_handshake(r);
    struct client_request q =
        client_request_of(WIRE_DESCRIBE_CLUSTER, NULL, TIMEOUT_MS, record_completion, &t);
    q.build_body = build_for_version;
    assert_int_equal(conn_send(r, &q), ERR_NONE);
    assert_int_equal(t.version, 101);
    struct fake_request seen = conn_take_request(r, WIRE_DESCRIBE_CLUSTER);
    struct describe_cluster_request body;
    struct arena arena = {0};
    fake_decode(&seen, &body, &arena);
    assert_true(body.include_cluster_authorized_operations);
    fake_drop(&seen);
    arena_free(&arena);
}

#define TEST(f) cmocka_unit_test_setup_teardown(f, conn_setup, conn_teardown)

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        TEST(the_handshake_goes_first_at_our_highest_version),
        TEST(rejected_handshake_retries_at_version_0),
        TEST(rejected_handshake_retries_at_broker_maximum),
        TEST(unusable_range_falls_back_to_version_0),
        TEST(rejection_of_version_0_fails_connection),
        TEST(malformed_handshake_fails_connection),
        TEST(a_handshake_has_one_time_limit_over_all_its_versions),
        TEST(a_request_goes_at_the_highest_common_version),
        TEST(request_without_common_version_is_not_sent),
        TEST(a_body_can_be_made_once_the_version_is_known),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
