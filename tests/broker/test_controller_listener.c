/* Tests the controller listener: Envelope requests that brokers forward for clients (KIP-590), and
 * controller endpoints in DescribeCluster (KIP-919). */
#include "broker/api/api.h"
#include "broker/rpc/quorum_client.h"
#include "broker/server/server_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/describe_cluster.h"
#include "common/wire/messages/describe_quorum.h"
#include "common/wire/messages/envelope.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/vote.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

static const char *const two_listeners[] = {
    "listeners=PLAINTEXT://10.0.0.1:9092,CONTROLLER://10.0.0.1:9093",
    "controller.listener.names=CONTROLLER", NULL};

static const uint8_t anonymous[] = {0,   0,   5,   'U', 's', 'e', 'r', 10, 'A', 'N',
                                    'O', 'N', 'Y', 'M', 'O', 'U', 'S', 0,  0};
static const uint8_t loopback[] = {127, 0, 0, 1};

struct envelope {
    struct wire_out out;
    struct envelope_request request;
};

/* Encodes a client request and wraps it in an Envelope request. */
static void build_envelope(struct envelope *envelope, int16_t key, int16_t version,
                           const void *body)
{
    struct wire_request_header header = {.api_key = key,
                                         .api_version = version,
                                         .correlation_id = 4711,
                                         .client_id = wire_str("somebody")};
    *envelope = (struct envelope){0};
    wire_put_request_header(&envelope->out, &header);
    assert_int_equal(wire_encode(wire_api_of(key)->request, version, body, &envelope->out),
                     ERR_NONE);
    envelope->request.request_data =
        (struct wire_bytes){envelope->out.bytes.data, (int32_t)envelope->out.bytes.size};
    envelope->request.request_principal = (struct wire_bytes){anonymous, sizeof anonymous};
    envelope->request.client_host_address = (struct wire_bytes){loopback, sizeof loopback};
}

static struct create_topics_request *new_create_request(struct arena *arena, const char *name)
{
    struct create_topics_request *request = request_new(WIRE_CREATE_TOPICS, arena);
    request->topics.count = 1;
    request->topics.items = arena_array(arena, 1, sizeof *request->topics.items);
    request->topics.items[0].name = wire_str(name);
    request->topics.items[0].num_partitions = 2;
    request->topics.items[0].replication_factor = 1;
    request->timeout_ms = 1000;
    return request;
}

static void test_envelope_is_executed(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(21, two_listeners);
    struct raw_conn *c = raw_conn_new_at(b, 9093);
    struct arena arena = {0};
    /* Test CreateTopics v4 and v7, because only v7 uses the flexible request header. */
    for (int16_t version = 4; version <= 7; version += 3) {
        struct envelope envelope;
        const char *name = version == 4 ? "old" : "new";
        build_envelope(&envelope, WIRE_CREATE_TOPICS, version, new_create_request(&arena, name));
        struct envelope_response *out =
            raw_conn_call(c, WIRE_ENVELOPE, 0, &envelope.request, &arena);
        assert_int_equal(out->error_code, KAFKA_NONE);
        struct wire_in in = wire_in_of(out->response_data.data, (size_t)out->response_data.size);
        int32_t correlation_id = 0;
        assert_int_equal(
            wire_get_response_header(&in, WIRE_CREATE_TOPICS, version, &correlation_id), ERR_NONE);
        assert_int_equal(correlation_id, 4711);
        struct create_topics_response created;
        assert_int_equal(wire_decode(&wire_create_topics_response, version, &in, &created, &arena),
                         ERR_NONE);
        assert_int_equal(created.topics.count, 1);
        assert_int_equal(created.topics.items[0].error_code, KAFKA_NONE);
        assert_true(wire_str_is(created.topics.items[0].name, name));
        wire_out_free(&envelope.out);
    }
    struct raw_conn *client = raw_conn_new(b);
    struct metadata_request *request = request_new(WIRE_METADATA, &arena);
    request->topics.count = -1;
    struct metadata_response *metadata = raw_conn_call(client, WIRE_METADATA, 12, request, &arena);
    /* Expect the fixture's topic "t", __consumer_offsets and the two topics created above. */
    assert_int_equal(metadata->topics.count, 4);
    raw_conn_free(client);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Seed 68005968: a controller that had started without its disk told a client, through a broker
 * that had not noticed yet, that a topic does not exist. */
static void test_envelope_with_diverged_metadata(void **state)
{
    (void)state;
    LOCAL_ARENA(arena);
    struct one_broker *b = one_broker_new(21, two_listeners);
    struct one_broker *other = one_broker_new(22, two_listeners);
    struct raw_conn *c = raw_conn_new_at(b, 9093);
    struct envelope envelope;
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "new"));

    envelope.request.commit_mark = quorum_commit_mark_field(other->broker->quorum, &arena);
    struct envelope_response *out = raw_conn_call(c, WIRE_ENVELOPE, 0, &envelope.request, &arena);
    assert_int_equal(out->error_code, KAFKA_NOT_CONTROLLER);
    assert_null(image_topic_by_name(b->broker->image, "new"));

    envelope.request.commit_mark = quorum_commit_mark_field(b->broker->quorum, &arena);
    out = raw_conn_call(c, WIRE_ENVELOPE, 0, &envelope.request, &arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    wire_out_free(&envelope.out);
    raw_conn_free(c);
    one_broker_free(other);
    one_broker_free(b);
}

/* The controller accepts an Envelope for every API that brokers forward. */
static void test_all_forwarded_apis_are_accepted(void **state)
{
    (void)state;
    static const int16_t not_forwarded[] = {WIRE_FETCH,
                                            WIRE_API_VERSIONS,
                                            WIRE_SASL_HANDSHAKE,
                                            WIRE_SASL_AUTHENTICATE,
                                            WIRE_DESCRIBE_USER_SCRAM_CREDENTIALS,
                                            WIRE_DESCRIBE_ACLS,
                                            WIRE_DESCRIBE_DELEGATION_TOKEN,
                                            WIRE_DESCRIBE_CONFIGS,
                                            WIRE_DESCRIBE_CLUSTER};
    struct one_broker *b = one_broker_new(25, two_listeners);
    struct raw_conn *c = raw_conn_new_at(b, 9093);
    struct arena arena = {0};
    int count = 0;
    const struct api_row *rows = api_table(&count);
    for (int i = 0; i < count; i++) {
        bool by_brokers = false;
        for (size_t k = 0; k < sizeof not_forwarded / sizeof not_forwarded[0]; k++) {
            by_brokers = by_brokers || rows[i].key == not_forwarded[k];
        }
        if (by_brokers || (rows[i].listeners | API_IN_ENVELOPE) != API_FORWARDED) {
            continue;
        }
        struct envelope envelope;
        build_envelope(&envelope, rows[i].key, wire_message_max(wire_api_of(rows[i].key)->request),
                       request_new(rows[i].key, &arena));
        struct envelope_response *out =
            raw_conn_call(c, WIRE_ENVELOPE, 0, &envelope.request, &arena);
        assert_int_equal(out->error_code, KAFKA_NONE);
        wire_out_free(&envelope.out);
    }
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_describe_quorum(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(22, two_listeners);
    struct raw_conn *c = raw_conn_new_at(b, 9093);
    struct arena arena = {0};
    struct describe_quorum_request *request = request_new(WIRE_DESCRIBE_QUORUM, &arena);
    struct envelope envelope;
    build_envelope(&envelope, WIRE_DESCRIBE_QUORUM, 2, request);
    struct envelope_response *out = raw_conn_call(c, WIRE_ENVELOPE, 0, &envelope.request, &arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    struct wire_in in = wire_in_of(out->response_data.data, (size_t)out->response_data.size);
    int32_t correlation_id = 0;
    struct describe_quorum_response quorum;
    assert_int_equal(wire_get_response_header(&in, WIRE_DESCRIBE_QUORUM, 2, &correlation_id),
                     ERR_NONE);
    assert_int_equal(wire_decode(&wire_describe_quorum_response, 2, &in, &quorum, &arena),
                     ERR_NONE);
    assert_int_equal(quorum.topics.items[0].partitions.items[0].leader_id, 1);
    wire_out_free(&envelope.out);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Sends the Envelope and expects a top-level `error` with no embedded response. */
static void expect_rejected(struct raw_conn *c, struct envelope *envelope, int16_t error)
{
    struct arena arena = {0};
    struct envelope_response *out = raw_conn_call(c, WIRE_ENVELOPE, 0, &envelope->request, &arena);
    assert_int_equal(out->error_code, error);
    assert_int_equal(out->response_data.size, -1);
    wire_out_free(&envelope->out);
    arena_free(&arena);
}

static void test_invalid_envelopes(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(23, two_listeners);
    struct raw_conn *c = raw_conn_new_at(b, 9093);
    struct arena arena = {0};
    struct envelope envelope;
    static const int16_t not_forwarded[] = {
        WIRE_FETCH,    WIRE_PRODUCE, WIRE_BROKER_HEARTBEAT,    WIRE_ENVELOPE,
        WIRE_METADATA, WIRE_VOTE,    WIRE_SHARE_GROUP_DESCRIBE};
    for (size_t i = 0; i < sizeof not_forwarded / sizeof not_forwarded[0]; i++) {
        const struct wire_message *message = wire_api_of(not_forwarded[i])->request;
        build_envelope(&envelope, not_forwarded[i], wire_message_max(message),
                       request_new(not_forwarded[i], &arena));
        expect_rejected(c, &envelope, KAFKA_INVALID_REQUEST);
    }
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    envelope.out.bytes.data[0] = 99; /* Unknown API key. */
    expect_rejected(c, &envelope, KAFKA_INVALID_REQUEST);
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    envelope.out.bytes.data[3] = 99; /* Unsupported API version. */
    expect_rejected(c, &envelope, KAFKA_UNSUPPORTED_VERSION);
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    envelope.request.request_data.size -= 9;
    expect_rejected(c, &envelope, KAFKA_INVALID_REQUEST);
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    envelope.request.request_data.size = 0;
    expect_rejected(c, &envelope, KAFKA_INVALID_REQUEST);
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    envelope.request.client_host_address.size = 3;
    expect_rejected(c, &envelope, KAFKA_INVALID_REQUEST);
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    envelope.request.request_principal.size = 7;
    expect_rejected(c, &envelope, KAFKA_PRINCIPAL_DESERIALIZATION_FAILURE);
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    envelope.request.request_principal.size = -1;
    expect_rejected(c, &envelope, KAFKA_PRINCIPAL_DESERIALIZATION_FAILURE);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* An Envelope request on a client listener closes the connection. */
static void test_envelope_on_client_listener(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(24, two_listeners);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct envelope envelope;
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, new_create_request(&arena, "a"));
    raw_conn_send(c, WIRE_ENVELOPE, 0, &envelope.request);
    one_broker_run(b, 100);
    assert_true(c->closed);
    wire_out_free(&envelope.out);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* DescribeCluster returns the endpoint that the controller registered (KIP-919). */
static void test_describe_controller_endpoints(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(25, two_listeners);
    one_broker_run(b, 2000);
    struct raw_conn *c = raw_conn_new_at(b, 9093);
    struct arena arena = {0};
    struct describe_cluster_request *request = request_new(WIRE_DESCRIBE_CLUSTER, &arena);
    request->endpoint_type = 2;
    struct describe_cluster_response *out =
        raw_conn_call(c, WIRE_DESCRIBE_CLUSTER, 2, request, &arena);
    assert_int_equal(out->error_code, KAFKA_NONE);
    assert_int_equal(out->controller_id, 1);
    assert_int_equal(out->brokers.count, 1);
    assert_int_equal(out->brokers.items[0].broker_id, 1);
    assert_true(wire_str_is(out->brokers.items[0].host, "10.0.0.1"));
    assert_int_equal(out->brokers.items[0].port, 9093);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_envelope_decode_limit(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(23, two_listeners);
    struct raw_conn *c = raw_conn_new_at(b, 9093);
    struct arena arena = {0};
    struct envelope envelope;
    struct create_topics_request *request = new_create_request(&arena, "a");
    __typeof__(&request->topics.items[0].configs) configs = &request->topics.items[0].configs;
    configs->count = API_DECODED_MAX_BYTES / sizeof *configs->items + 1;
    configs->items = arena_array(&arena, (size_t)configs->count, sizeof *configs->items);
    build_envelope(&envelope, WIRE_CREATE_TOPICS, 7, request);
    expect_rejected(c, &envelope, KAFKA_INVALID_REQUEST);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void note_encoding_failure(void *ctx, const struct logger_record *record)
{
    *(bool *)ctx |= strstr(record->message, "the request cannot be encoded") != NULL;
}

static void test_quorum_request_that_cannot_be_encoded(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(1, NULL);
    bool is_logged = false;
    *b->broker->env->logger =
        (struct logger){.level = LOGGER_INFO, .sink = note_encoding_failure, .ctx = &is_logged};
    struct quorum_transport transport = quorum_client_sender(b->broker->peers);
    struct vote_request request = {.topics.count = -1};
    transport.send(transport.ctx, &(struct quorum_outbound_request){.token = UINT64_MAX,
                                                                    .to = 2,
                                                                    .host = "10.0.0.2",
                                                                    .port = 9093,
                                                                    .api_key = WIRE_VOTE,
                                                                    .body = &request,
                                                                    .timeout_ms = 1000});
    one_broker_run(b, 100);
    assert_true(is_logged);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_envelope_is_executed),
        cmocka_unit_test(test_envelope_with_diverged_metadata),
        cmocka_unit_test(test_all_forwarded_apis_are_accepted),
        cmocka_unit_test(test_describe_quorum),
        cmocka_unit_test(test_invalid_envelopes),
        SLOW_TEST(cmocka_unit_test(test_envelope_decode_limit)),
        cmocka_unit_test(test_envelope_on_client_listener),
        cmocka_unit_test(test_describe_controller_endpoints),
        cmocka_unit_test(test_quorum_request_that_cannot_be_encoded),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
