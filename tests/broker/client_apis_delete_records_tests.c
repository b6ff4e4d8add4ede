/* Tests DeleteRecords and time-based retention on a single broker. */
#include "tests/broker/single_broker_fixture.h"

#include "common/wire/kafka_error.h"
#include "common/wire/messages/delete_records.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/find_coordinator.h"
#include "common/wire/messages/produce.h"

static void produce(struct raw_conn *c, int count)
{
    struct arena arena = {0};
    for (int i = 0; i < count; i++) {
        const struct produce_response *out =
            raw_conn_call(c, WIRE_PRODUCE, 9, new_produce_request(&arena, -1, 300), &arena);
        assert_int_equal(out->responses.items[0].partition_responses.items[0].error_code, 0);
    }
    arena_free(&arena);
}

static void expect_delete(struct raw_conn *c, const char *topic, int32_t partition, int64_t offset,
                          int16_t error, int64_t low_watermark)
{
    struct arena arena = {0};
    for (int16_t version = 0; version <= 2; version++) {
        struct delete_records_request *r = request_new(WIRE_DELETE_RECORDS, &arena);
        r->timeout_ms = 1000;
        r->topics.count = 1;
        r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
        r->topics.items[0].name = wire_str(topic);
        r->topics.items[0].partitions.count = 1;
        r->topics.items[0].partitions.items =
            arena_array(&arena, 1, sizeof *r->topics.items[0].partitions.items);
        r->topics.items[0].partitions.items[0].partition_index = partition;
        r->topics.items[0].partitions.items[0].offset = offset;
        const struct delete_records_response *out =
            raw_conn_call(c, WIRE_DELETE_RECORDS, version, r, &arena);
        const struct delete_records_response_partition *p =
            &out->topics.items[0].partitions.items[0];
        assert_int_equal(p->partition_index, partition);
        assert_int_equal(p->error_code, error);
        assert_int_equal(p->low_watermark, low_watermark);
    }
    arena_free(&arena);
}

static int16_t fetch_error(struct raw_conn *c, int64_t offset)
{
    struct arena arena = {0};
    const struct fetch_response *out =
        raw_conn_call(c, WIRE_FETCH, 12, new_fetch_request(&arena, offset, 0, 0), &arena);
    int16_t error = out->responses.items[0].partitions.items[0].error_code;
    arena_free(&arena);
    return error;
}

void test_delete_records(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(61, NULL);
    struct raw_conn *c = raw_conn_new(b);
    produce(c, 10);
    expect_delete(c, "t", 0, 4, 0, 4);
    assert_int_equal(fetch_error(c, 3), KAFKA_OFFSET_OUT_OF_RANGE);
    assert_int_equal(fetch_error(c, 4), 0);
    expect_delete(c, "t", 0, 2, 0, 4); /* The log start offset never moves backwards. */
    expect_delete(c, "t", 0, 11, KAFKA_OFFSET_OUT_OF_RANGE, -1);
    expect_delete(c, "t", 0, -2, KAFKA_OFFSET_OUT_OF_RANGE, -1);
    assert_int_equal(fetch_error(c, 4), 0);
    expect_delete(c, "t", 0, -1, 0, 10);
    assert_int_equal(fetch_error(c, 9), KAFKA_OFFSET_OUT_OF_RANGE);
    produce(c, 1);
    assert_int_equal(fetch_error(c, 10), 0);
    expect_delete(c, "t", 1, 0, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, -1);
    expect_delete(c, "nowhere", 0, 0, KAFKA_UNKNOWN_TOPIC_OR_PARTITION, -1);
    raw_conn_create_topic(c, "keyed", "compact");
    expect_delete(c, "keyed", 0, 0, KAFKA_POLICY_VIOLATION, -1);
    raw_conn_create_topic(c, "both", "compact,delete");
    expect_delete(c, "both", 0, 0, 0, 0);
    raw_conn_create_topic(c, "neither", "");
    expect_delete(c, "neither", 0, 0, 0, 0);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Clients cannot delete records from __consumer_offsets. */
void test_delete_records_of_offsets_topic(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(62, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct find_coordinator_request *r = request_new(WIRE_FIND_COORDINATOR, &arena);
    r->key = wire_str("g");
    (void)raw_conn_call(c, WIRE_FIND_COORDINATOR, 3, r, &arena);
    one_broker_run(b, 2000);
    expect_delete(c, "__consumer_offsets", 0, 0, KAFKA_INVALID_TOPIC_EXCEPTION, -1);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Retention runs every log.retention.check.interval.ms. The first check comes after one interval or
 * 30 seconds, whichever is shorter. */
void test_retention_check(void **state)
{
    (void)state;
    static const char *const often[] = {"log.retention.ms=1000",
                                        "log.retention.check.interval.ms=2000", NULL};
    static const char *const seldom[] = {"log.retention.ms=1000",
                                         "log.retention.check.interval.ms=100000", NULL};
    struct one_broker *b = one_broker_new(63, often);
    struct raw_conn *c = raw_conn_new(b);
    produce(c, 1);
    one_broker_run(b, 5000);
    assert_int_equal(fetch_error(c, 0), KAFKA_OFFSET_OUT_OF_RANGE);
    raw_conn_free(c);
    one_broker_free(b);
    b = one_broker_new(64, seldom);
    one_broker_run(b, 35000);
    c = raw_conn_new(b);
    produce(c, 1);
    one_broker_run(b, 60000);
    assert_int_equal(fetch_error(c, 0), 0);
    one_broker_run(b, 60000);
    assert_int_equal(fetch_error(c, 0), KAFKA_OFFSET_OUT_OF_RANGE);
    raw_conn_free(c);
    one_broker_free(b);
}
