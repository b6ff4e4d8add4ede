/* Tests the client APIs of a single broker over the wire protocol. main() also runs the cases in
 * the other test_client_apis files. */
#include "tests/broker/single_broker_fixture.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/api_versions.h"
#include "common/wire/messages/describe_configs.h"
#include "common/wire/messages/describe_log_dirs.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/metadata.h"
#include "common/wire/messages/produce.h"
#include "tests/support/test_main.h"

static void test_metadata(void **state)
{
    (void)state;
    static const char *const no_auto[] = {"auto.create.topics.enable=false", NULL};
    struct one_broker *b = one_broker_new(4, no_auto);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct metadata_request *r = request_new(WIRE_METADATA, &arena);
    r->topics.count = -1;
    struct metadata_response *out = raw_conn_call(c, WIRE_METADATA, 13, r, &arena);
    /* Expect the fixture's topic "t" and __consumer_offsets. */
    assert_int_equal(out->topics.count, 2);
    assert_int_equal(out->brokers.count, 1);
    assert_int_equal(out->controller_id, 1);
    r->topics.count = 0;
    out = raw_conn_call(c, WIRE_METADATA, 13, r, &arena);
    assert_int_equal(out->topics.count, 0);
    out = raw_conn_call(c, WIRE_METADATA, 0, r, &arena);
    assert_int_equal(out->topics.count, 2);
    /* Request topics by id and by duplicate, invalid and unknown names. No topic is created. */
    r->topics.count = 6;
    r->topics.items = arena_array(&arena, 6, sizeof *r->topics.items);
    r->topics.items[0].topic_id = b->topic_id;
    r->topics.items[0].name = WIRE_STR_NULL;
    r->topics.items[1].topic_id = uuid_from_number(9);
    /* The Java client sends an empty name with a topic id. */
    r->topics.items[1].name = wire_str("");
    r->topics.items[2].name = wire_str("t");
    r->topics.items[3].name = wire_str("a b");
    r->topics.items[4].name = wire_str("absent");
    r->topics.items[5].name = wire_str("t");
    out = raw_conn_call(c, WIRE_METADATA, 12, r, &arena);
    assert_int_equal(out->topics.count, 4);
    assert_true(wire_str_is(out->topics.items[0].name, "t"));
    assert_int_equal(out->topics.items[1].error_code, KAFKA_UNKNOWN_TOPIC_ID);
    assert_int_equal(out->topics.items[1].name.size, -1);
    assert_int_equal(out->topics.items[2].error_code, KAFKA_INVALID_TOPIC_EXCEPTION);
    assert_int_equal(out->topics.items[3].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(out->topics.items[3].topic_authorized_operations, INT32_MIN);
    /* Versions 10 and 11 do not support lookup by topic id and return INVALID_REQUEST. */
    out = raw_conn_call(c, WIRE_METADATA, 10, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, KAFKA_INVALID_REQUEST);
    assert_int_equal(out->topics.items[0].name.size, 0);
    one_broker_run(b, 1000);
    r->topics.count = -1;
    out = raw_conn_call(c, WIRE_METADATA, 13, r, &arena);
    assert_int_equal(out->topics.count, 2);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_auto_create(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(5, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct metadata_request *r = request_new(WIRE_METADATA, &arena);
    r->topics.count = 1;
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.items[0].name = wire_str("fresh");
    r->allow_auto_topic_creation = false;
    struct metadata_response *out = raw_conn_call(c, WIRE_METADATA, 9, r, &arena);
    one_broker_run(b, 500);
    out = raw_conn_call(c, WIRE_METADATA, 9, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    r->allow_auto_topic_creation = true;
    raw_conn_call(c, WIRE_METADATA, 9, r, &arena);
    one_broker_run(b, 500);
    out = raw_conn_call(c, WIRE_METADATA, 9, r, &arena);
    assert_int_equal(out->topics.items[0].error_code, 0);
    assert_int_equal(out->topics.items[0].partitions.count, 1);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Checks that a setting's documentation says whether it is ignored or unsupported. */
static void check_documentation(const struct describe_configs_response_result *result)
{
    int flagged_count = 0;
    for (int32_t i = 0; i < result->configs.count; i++) {
        struct wire_str doc = result->configs.items[i].documentation;
        char text[512];
        snprintf(text, sizeof text, "%.*s", (int)doc.size, doc.data);
        bool flagged =
            strstr(text, "Barnabas ignores") != NULL || strstr(text, "only the default") != NULL;
        flagged_count += flagged;
        assert_false(flagged && wire_str_is(result->configs.items[i].name, "retention.ms"));
        assert_true(flagged || !wire_str_is(result->configs.items[i].name, "preallocate"));
        assert_true(flagged || !wire_str_is(result->configs.items[i].name, "ssl.provider"));
        assert_false(flagged && wire_str_is(result->configs.items[i].name, "log.cleaner.enable"));
    }
    assert_true(flagged_count > 0 && flagged_count < result->configs.count);
}

static void test_describe_configs(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(6, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct describe_configs_request *r = request_new(WIRE_DESCRIBE_CONFIGS, &arena);
    char *name = arena_alloc(&arena, 32768);
    memset(name, '9', 32767);
    struct wire_str names[] = {wire_str(name), wire_str("1"), wire_str("1"), wire_str("t"),
                               wire_str("t")};
    r->include_documentation = true;
    r->resources.count = 5;
    r->resources.items = arena_array(&arena, 5, sizeof *r->resources.items);
    for (int i = 0; i < 5; i++) {
        r->resources.items[i].resource_type = i < 3 ? 4 : 2;
        r->resources.items[i].resource_name = names[i];
        r->resources.items[i].configuration_keys.count = -1;
    }
    struct describe_configs_response *out = raw_conn_call(c, WIRE_DESCRIBE_CONFIGS, 4, r, &arena);
    assert_int_equal(out->results.items[0].error_code, KAFKA_INVALID_REQUEST);
    assert_int_equal(out->results.items[1].error_code, 0);
    assert_true(out->results.items[1].configs.count > 50);
    assert_int_equal(out->results.items[1].error_message.size, -1);
    assert_int_equal(out->results.items[2].error_code, KAFKA_INVALID_REQUEST);
    assert_int_equal(out->results.items[3].error_code, 0);
    assert_true(out->results.items[3].configs.count > 10);
    assert_int_equal(out->results.items[4].configs.count, 0);
    check_documentation(&out->results.items[1]);
    check_documentation(&out->results.items[3]);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_describe_log_dirs(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(9, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct describe_log_dirs_request *r = request_new(WIRE_DESCRIBE_LOG_DIRS, &arena);
    int32_t partitions[] = {0, 0, 7, -1};
    raw_conn_call(c, WIRE_PRODUCE, 9, new_produce_request(&arena, 1, 500), &arena);
    r->topics.count = 2;
    r->topics.items = arena_array(&arena, 2, sizeof *r->topics.items);
    r->topics.items[0].topic = wire_str("t");
    r->topics.items[0].partitions.items = partitions;
    r->topics.items[0].partitions.count = 4;
    r->topics.items[1].topic = wire_str("absent");
    r->topics.items[1].partitions.items = partitions;
    r->topics.items[1].partitions.count = 4;
    const struct describe_log_dirs_response *out =
        raw_conn_call(c, WIRE_DESCRIBE_LOG_DIRS, 4, r, &arena);
    assert_int_equal(out->results.count, 1);
    assert_int_equal(out->results.items[0].topics.count, 1);
    assert_int_equal(out->results.items[0].topics.items[0].partitions.count, 1);
    assert_true(out->results.items[0].topics.items[0].partitions.items[0].partition_size > 500);
    r->topics.count = -1;
    out = raw_conn_call(c, WIRE_DESCRIBE_LOG_DIRS, 4, r, &arena);
    assert_int_equal(out->results.items[0].topics.count, 2);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Tests Produce with an invalid acks value, with a slow disk, and with acks=0. */
static void test_produce(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(10, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct produce_request *r = new_produce_request(&arena, 5, 10);
    const struct produce_response *out = raw_conn_call(c, WIRE_PRODUCE, 9, r, &arena);
    assert_int_equal(out->responses.items[0].partition_responses.items[0].error_code,
                     KAFKA_INVALID_REQUIRED_ACKS);
    sim_disk_latency(b->node, SIM_SYNC, (struct sim_latency){.min_us = 2000000, .max_us = 2000000});
    for (int16_t acks = -1; acks <= 1; acks = (int16_t)(acks + 2)) {
        /* Each fsync now takes 2 s. Produce must succeed despite a shorter timeout_ms, because that
         * timeout covers only the wait for followers. */
        r = new_produce_request(&arena, acks, 10);
        r->timeout_ms = acks < 0 ? 100 : 0;
        out = raw_conn_call(c, WIRE_PRODUCE, 9, r, &arena);
        const struct produce_response_partition_response *p =
            &out->responses.items[0].partition_responses.items[0];
        assert_int_equal(p->error_code, KAFKA_NONE);
        assert_int_equal(p->base_offset, acks < 0 ? 0 : 1);
    }
    /* A request with acks=0 gets no response, so the next response is for ApiVersions. */
    raw_conn_send(c, WIRE_PRODUCE, 9, new_produce_request(&arena, 0, 10));
    raw_conn_call(c, WIRE_API_VERSIONS, 3, request_new(WIRE_API_VERSIONS, &arena), &arena);
    assert_false(c->closed);
    r = new_produce_request(&arena, 0, 10);
    r->topic_data.items[0].name = wire_str("absent");
    raw_conn_send(c, WIRE_PRODUCE, 9, r);
    one_broker_run(b, 100);
    assert_true(c->closed); /* With acks=0, the broker signals an error by disconnecting. */
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* An ApiVersions request that is too new gets a v0 response with the supported range (KIP-511). */
static void test_unknown_api_and_version(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(7, NULL);
    struct raw_conn *c = raw_conn_new(b);
    static const uint8_t frame[] = {0, 0, 0, 14, 0, 18, 0, 99, 0, 0, 0, 7, 0, 1, 'x', 1, 2, 3};
    struct buf *buf = buf_copy(frame, sizeof frame);
    struct env_send_part piece = {.bytes = slice_of(buf, 0, buf->size)};
    struct arena arena = {0};
    env_send(sim_node_env(b->client), c->conn, &piece, 1);
    buf_unref(buf);
    struct api_versions_response *out = raw_conn_receive(c, WIRE_API_VERSIONS, 0, 7, &arena);
    assert_int_equal(out->error_code, KAFKA_UNSUPPORTED_VERSION);
    assert_int_equal(out->api_keys.count, 1);
    assert_int_equal(out->api_keys.items[0].api_key, WIRE_API_VERSIONS);
    /* An unknown API key closes the connection. */
    static const uint8_t unknown_api[] = {0, 0, 0, 10, 3, 18, 0, 1, 0, 0, 0, 7, 0, 0};
    buf = buf_copy(unknown_api, sizeof unknown_api);
    piece = (struct env_send_part){.bytes = slice_of(buf, 0, buf->size)};
    env_send(sim_node_env(b->client), c->conn, &piece, 1);
    buf_unref(buf);
    one_broker_run(b, 100);
    assert_true(c->closed);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* The schema of InitProducerId describes version 6, but its row in api_versions.txt ends at 5.
 * Kafka 4.4.0 closes the connection too. */
static void test_version_that_only_the_schema_has(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(7, NULL);
    for (int16_t version = 5; version <= 6; version++) {
        WIRE_MESSAGE(init_producer_id_request, request);
        LOCAL_WIRE_OUT(out);
        wire_put_i32(&out, 0);
        wire_put_request_header(
            &out, &(struct wire_request_header){WIRE_INIT_PRODUCER_ID, version, 7, wire_str("x")});
        assert_int_equal(wire_encode(&wire_init_producer_id_request, 5, &request, &out), ERR_NONE);
        if (version == 6) {
            wire_put_i16(&out, 0); /* Two more booleans, which are 0 like the count of tags. */
        }
        wire_patch_i32(&out, 0, (int32_t)out.bytes.size - 4);
        struct raw_conn *c = raw_conn_new(b);
        struct buf *buf = buf_copy(out.bytes.data, out.bytes.size);
        struct env_send_part piece = {.bytes = slice_of(buf, 0, buf->size)};
        env_send(sim_node_env(b->client), c->conn, &piece, 1);
        buf_unref(buf);
        one_broker_run(b, 100);
        assert_int_equal(c->closed, version == 6);
        raw_conn_free(c);
    }
    one_broker_free(b);
}

/* The broker shuts down cleanly while a fetch is delayed. */
static void test_stop_with_delayed_fetch(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(8, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    raw_conn_send(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 30000, 1));
    one_broker_run(b, 100);
    broker_stop(b->broker);
    one_broker_run(b, 5000);
    assert_true(b->stopped);
    assert_true(c->closed);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_metadata),
        cmocka_unit_test(test_auto_create),
        cmocka_unit_test(test_describe_configs),
        cmocka_unit_test(test_unknown_api_and_version),
        cmocka_unit_test(test_version_that_only_the_schema_has),
        cmocka_unit_test(test_describe_log_dirs),
        cmocka_unit_test(test_produce),
        cmocka_unit_test(test_stop_with_delayed_fetch),
        cmocka_unit_test(test_fetch_waits),
        cmocka_unit_test(test_fetch_limits),
        cmocka_unit_test(test_fetch_limit_overrides_min_bytes),
        cmocka_unit_test(test_fetch_with_unknown_topic),
        cmocka_unit_test(test_fetch_errors),
        cmocka_unit_test(test_fetch_slow_read),
        cmocka_unit_test(test_oversized_array),
        cmocka_unit_test(test_idle_connections),
        cmocka_unit_test(test_disconnect_with_delayed_requests),
        cmocka_unit_test(test_list_offsets),
        cmocka_unit_test(test_topic_pages),
        cmocka_unit_test(test_authorized_operations),
        cmocka_unit_test(test_delete_records),
        cmocka_unit_test(test_retention_check),
        cmocka_unit_test(test_delete_records_of_offsets_topic),
        cmocka_unit_test(test_configs_precedence),
        cmocka_unit_test(test_configs_of_several_topics),
        cmocka_unit_test(test_configs_validation),
        SLOW_TEST(cmocka_unit_test(test_configs_of_groups_are_bounded)),
        cmocka_unit_test(test_configs_canonical),
        cmocka_unit_test(test_configs_stored_unsupported),
        cmocka_unit_test(test_configs_of_tiered_topics),
        cmocka_unit_test(test_configs_take_effect),
        cmocka_unit_test(test_configs_of_lists),
        cmocka_unit_test(test_legacy_alter_configs),
        cmocka_unit_test(test_configs_of_loggers),
        cmocka_unit_test(test_configs_are_listed),
        cmocka_unit_test(test_configs_of_new_topics),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
