/* Tests batch validation and ordering in Produce on a single broker. The expected errors follow
 * Kafka's ProduceRequest, UnifiedLog.analyzeAndValidateRecords and LogValidator. */
#include "broker/server/server_internal.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/create_topics.h"
#include "common/wire/messages/describe_producers.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/init_producer_id.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/single_broker_fixture.h"
#include "tests/support/test_main.h"

struct batch_spec {
    const char *topic;
    int16_t version;
    uint16_t flags;
    enum batch_codec codec;
    int64_t producer_id; /* 0 means that the producer is not idempotent. */
    int32_t sequence;
    int64_t timestamp;
    int records;
    /* One key character per record, '-' for a null key. NULL makes all keys null. */
    const char *keys;
    int copies; /* Number of times that the batch is repeated in the request. */
    int patch_at;
    int patch_size;
    int64_t patch;
    bool crc_stays;
};

static void patch(uint8_t *data, size_t size, const struct batch_spec *spec)
{
    for (int i = 0; i < spec->patch_size; i++) {
        data[spec->patch_at + i] =
            (uint8_t)((uint64_t)spec->patch >> (8 * (spec->patch_size - 1 - i)));
    }
    uint32_t crc = crc32c(data + BATCH_CRC_START, size - BATCH_CRC_START);
    for (int i = 0; i < 4 && !spec->crc_stays; i++) {
        data[17 + i] = (uint8_t)(crc >> (24 - 8 * i));
    }
}

static struct produce_request *build(struct arena *arena, struct batch_spec spec)
{
    struct produce_request *r = new_produce_request(arena, -1, 10);
    struct batch_builder builder;
    struct bytes one = {0};
    struct bytes all = {0};
    batch_builder_init(&builder);
    builder.flags = spec.flags;
    builder.codec = spec.codec;
    if (spec.producer_id > 0) {
        builder.producer_id = spec.producer_id;
        builder.producer_epoch = 0;
        builder.base_sequence = spec.sequence;
    }
    for (int i = 0; i < (spec.records > 0 ? spec.records : 1); i++) {
        struct wire_bytes key = {NULL, -1};
        if (spec.keys != NULL && spec.keys[i] != '-') {
            key = (struct wire_bytes){(const uint8_t *)&spec.keys[i], 1};
        }
        batch_builder_add(&builder, spec.timestamp > 0 ? spec.timestamp : 1000, key,
                          (struct wire_bytes){(const uint8_t *)"value", 5}, NULL, 0);
    }
    assert_int_equal(batch_build(&builder, &one, NULL), ERR_NONE);
    patch(one.data, one.size, &spec);
    for (int i = 0; i < (spec.copies > 0 ? spec.copies : 1); i++) {
        bytes_append(&all, one.data, one.size);
    }
    r->topic_data.items[0].name = wire_str(spec.topic != NULL ? spec.topic : "t");
    struct wire_records *records = &r->topic_data.items[0].partition_data.items[0].records;
    records->data = arena_dup(arena, all.data, all.size);
    records->size = (int32_t)all.size;
    bytes_free(&one);
    bytes_free(&all);
    batch_builder_free(&builder);
    return r;
}

static int16_t produce(struct raw_conn *c, struct batch_spec spec)
{
    struct arena arena = {0};
    const struct produce_response *out = raw_conn_call(
        c, WIRE_PRODUCE, spec.version > 0 ? spec.version : 9, build(&arena, spec), &arena);
    int16_t error = out->responses.items[0].partition_responses.items[0].error_code;
    arena_free(&arena);
    return error;
}

static void test_batch_validation(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(3, NULL);
    struct raw_conn *c = raw_conn_new(b);
    const struct {
        struct batch_spec spec;
        int16_t error;
    } rows[] = {
        {{0}, 0},
        {{.copies = 2}, KAFKA_INVALID_RECORD},
        {{.patch_at = 16, .patch_size = 1, .patch = 1}, KAFKA_INVALID_RECORD},
        {{.patch_at = 16, .patch_size = 1, .patch = 3}, KAFKA_CORRUPT_MESSAGE},
        {{.patch_at = 60, .patch_size = 1, .patch = 9, .crc_stays = true}, KAFKA_CORRUPT_MESSAGE},
        {{.patch_at = 70, .patch_size = 1, .patch = 9, .crc_stays = true}, KAFKA_CORRUPT_MESSAGE},
        {{.patch_at = 0, .patch_size = 8, .patch = 7, .crc_stays = true}, KAFKA_INVALID_RECORD},
        {{.patch_at = 23, .patch_size = 4, .patch = 1}, KAFKA_INVALID_RECORD},
        {{.patch_at = 57, .patch_size = 4, .patch = 2}, KAFKA_INVALID_RECORD},
        {{.patch_at = 57, .patch_size = 4, .patch = 0}, KAFKA_INVALID_RECORD},
        {{.flags = BATCH_CONTROL}, KAFKA_INVALID_RECORD},
        {{.flags = BATCH_TRANSACTIONAL}, KAFKA_TRANSACTIONAL_ID_AUTHORIZATION_FAILED},
        {{.patch_at = 21, .patch_size = 2, .patch = BATCH_LOG_APPEND_TIME}, 0},
        {{.patch_at = 21, .patch_size = 2, .patch = 5}, KAFKA_UNSUPPORTED_COMPRESSION_TYPE},
        {{.codec = BATCH_ZSTD, .version = 6}, KAFKA_UNSUPPORTED_COMPRESSION_TYPE},
        {{.codec = BATCH_ZSTD, .version = 7}, 0},
        {{.codec = BATCH_GZIP, .version = 3}, 0},
        {{.producer_id = 5, .sequence = -1}, KAFKA_INVALID_RECORD},
        {{.timestamp = INT64_C(9000000000000)}, KAFKA_INVALID_TIMESTAMP},
        {{.records = 60000}, 0},
        {{.records = 100000}, KAFKA_MESSAGE_TOO_LARGE},
        {{.topic = "t/t"}, KAFKA_UNKNOWN_TOPIC_OR_PARTITION},
        {{.topic = "__consumer_offsets"}, KAFKA_INVALID_TOPIC_EXCEPTION},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        int16_t error = produce(c, rows[i].spec);
        if (error != rows[i].error) {
            fail_msg("test case %zu: Produce returned %s, expected %s", i, kafka_error_name(error),
                     kafka_error_name(rows[i].error));
        }
    }
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_recompression_is_limited_by_the_broker(void **state)
{
    (void)state;
    static const char *const overrides[] = {"socket.request.max.bytes=8000",
                                            "message.max.bytes=4000",
                                            "compression.type=uncompressed", NULL};
    struct one_broker *b = one_broker_new(5, overrides);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct create_topics_request *create = request_new(WIRE_CREATE_TOPICS, &arena);
    __typeof__(*create->topics.items) topic = {
        .name = wire_str("large"), .num_partitions = 1, .replication_factor = 1};
    __typeof__(*topic.configs.items) config = {.name = wire_str("max.message.bytes"),
                                               .value = wire_str("50000")};
    topic.configs.items = &config;
    topic.configs.count = 1;
    create->topics.items = &topic;
    create->topics.count = 1;
    (void)raw_conn_call(c, WIRE_CREATE_TOPICS, 7, create, &arena);
    one_broker_run(b, 1000);
    struct batch_spec spec = {.topic = "large", .codec = BATCH_GZIP, .records = 500};
    assert_int_equal(produce(c, spec), KAFKA_NONE);
    spec.records = 1000;
    assert_int_equal(produce(c, spec), KAFKA_MESSAGE_TOO_LARGE);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_new_producer_needs_memory(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(6, NULL);
    struct raw_conn *c = raw_conn_new(b);
    assert_int_equal(produce(c, (struct batch_spec){.producer_id = 5}), KAFKA_NONE);
    struct memory_account *account =
        memory_account_of(b->broker->env, "User:ANONYMOUS", "10.0.0.2");
    assert_true(memory_account_bytes(account, MEMORY_PRODUCER_STATE) > 0);
    struct memory_charge others = {0};
    memory_charge_set(&others, account, MEMORY_GROUPS, INT64_C(1) << 45);
    assert_int_equal(produce(c, (struct batch_spec){.producer_id = 6}),
                     KAFKA_THROTTLING_QUOTA_EXCEEDED);
    assert_int_equal(produce(c, (struct batch_spec){.producer_id = 5, .sequence = 1}), KAFKA_NONE);
    assert_int_equal(produce(c, (struct batch_spec){0}), KAFKA_NONE);
    memory_charge_release(&others);
    assert_int_equal(produce(c, (struct batch_spec){.producer_id = 6}), KAFKA_NONE);
    memory_account_unref(account);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_principal_recovers_from_producer_leak(void **state)
{
    (void)state;
    static const char *const settings[] = {"client.memory.max.bytes.per.principal=262144",
                                           "log.retention.ms=-1", "connections.max.idle.ms=3600000",
                                           NULL};
    struct one_broker *b = one_broker_new(6, settings);
    struct raw_conn *c = raw_conn_new(b);
    struct batch_spec leaked = {.producer_id = 1};
    while (produce(c, leaked) == KAFKA_NONE) {
        leaked.producer_id++;
    }
    one_broker_run(b, 14 * INT64_C(60000));
    assert_int_equal(produce(c, leaked), KAFKA_THROTTLING_QUOTA_EXCEEDED);
    one_broker_run(b, 11 * INT64_C(60000));
    assert_int_equal(produce(c, leaked), KAFKA_NONE);
    /* Like an expired producer, an evicted one continues with any sequence number. */
    assert_int_equal(produce(c, (struct batch_spec){.producer_id = 1, .sequence = 7}), KAFKA_NONE);
    raw_conn_free(c);
    one_broker_free(b);
}

/* An idempotent producer's first batch fails because the topic does not exist yet, and its second
 * arrives after the topic is created. The second must be rejected too, or the retry of the first
 * would be out of sequence forever. */
static void test_rejected_batch_is_not_overtaken(void **state)
{
    (void)state;
    static const char *const no_auto[] = {"auto.create.topics.enable=false", NULL};
    struct one_broker *b = one_broker_new(4, no_auto);
    struct raw_conn *c = raw_conn_new(b);
    struct batch_spec first = {.topic = "late", .producer_id = 5, .sequence = 0, .records = 3};
    struct batch_spec second = {.topic = "late", .producer_id = 5, .sequence = 3, .records = 2};
    struct batch_spec other = {.topic = "late", .producer_id = 6, .sequence = 10};
    assert_int_equal(produce(c, first), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    raw_conn_create_topic(c, "late", "delete");
    /* A producer with no rejected batch may start at any sequence number. */
    assert_int_equal(produce(c, other), 0);
    assert_int_equal(produce(c, second), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(produce(c, first), 0);
    assert_int_equal(produce(c, second), 0);
    assert_int_equal(produce(c, first), 0); /* Duplicates are acknowledged. */
    assert_int_equal(produce(c, second), 0);
    raw_conn_free(c);
    one_broker_free(b);
}

/* After the broker rejects an idempotent producer's first batch, it also rejects the later ones to
 * keep them in order. It must accept them again once the first batch is in the log, even if it
 * arrived by replication. */
static void test_rejected_batch_arrives_by_replication(void **state)
{
    (void)state;
    static const char *const no_auto[] = {"auto.create.topics.enable=false", NULL};
    struct one_broker *b = one_broker_new(6, no_auto);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct batch_spec first = {.topic = "late", .producer_id = 5, .sequence = 0, .records = 3};
    struct batch_spec second = {.topic = "late", .producer_id = 5, .sequence = 3, .records = 2};
    assert_int_equal(produce(c, first), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    raw_conn_create_topic(c, "late", "delete");
    const struct image_topic *topic = image_topic_by_name(b->broker->image, "late");
    struct replica *replica = replicas_find(b->broker->replicas, &topic->id, 0);
    const struct wire_records *records =
        &build(&arena, first)->topic_data.items[0].partition_data.items[0].records;
    struct buf *buf = buf_copy(records->data, (size_t)records->size);
    struct log_append_result result;
    log_append_as_leader(replica_log(replica), buf, 0, buf->size, replica_leader_epoch(replica),
                         &result);
    assert_int_equal(result.error, 0);
    assert_int_equal(produce(c, second), 0);
    buf_unref(buf);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* The response identifies each record without a key in a batch for a compacted topic (KIP-467). */
static void test_record_errors_for_null_keys(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(5, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    raw_conn_create_topic(c, "keys", "compact");
    for (int i = 0; i < 2; i++) {
        struct batch_spec spec = {.topic = "keys",
                                  .records = 5,
                                  .keys = "a-bc-",
                                  .codec = i == 0 ? BATCH_NONE : BATCH_ZSTD};
        const struct produce_response *out =
            raw_conn_call(c, WIRE_PRODUCE, 9, build(&arena, spec), &arena);
        const struct produce_response_partition_response *p =
            &out->responses.items[0].partition_responses.items[0];
        assert_int_equal(p->error_code, KAFKA_INVALID_RECORD);
        assert_int_equal(p->record_errors.count, 2);
        assert_int_equal(p->record_errors.items[0].batch_index, 1);
        assert_int_equal(p->record_errors.items[1].batch_index, 4);
        assert_true(wire_str_is(p->record_errors.items[1].batch_index_error_message,
                                "a record of a compacted topic must have a key"));
    }
    struct batch_spec many = {.topic = "keys", .records = 50000, .codec = BATCH_ZSTD};
    const struct produce_response *out =
        raw_conn_call(c, WIRE_PRODUCE, 9, build(&arena, many), &arena);
    assert_int_equal(out->responses.items[0].partition_responses.items[0].record_errors.count, 100);
    assert_int_equal(produce(c, (struct batch_spec){.topic = "keys", .version = 7}),
                     KAFKA_INVALID_RECORD);
    assert_int_equal(produce(c, (struct batch_spec){.topic = "keys", .records = 2, .keys = "ab"}),
                     0);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* A Produce request that is too large to validate in one worker-thread job must still be appended
 * completely and in order. */
static void test_many_large_batches(void **state)
{
    (void)state;
    enum { COPIES = 100, PLAIN_BYTES = 1 << 20 };
    struct one_broker *b = one_broker_new(7, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    raw_conn_create_topic(c, "keys", "compact");
    struct produce_request *r = build(&arena, (struct batch_spec){.topic = "keys"});
    struct batch_builder builder;
    struct bytes batch = {0};
    batch_builder_init(&builder);
    builder.codec = BATCH_ZSTD;
    uint8_t *value = mem_zalloc(PLAIN_BYTES);
    batch_builder_add(&builder, 1000, (struct wire_bytes){(const uint8_t *)"k", 1},
                      (struct wire_bytes){value, PLAIN_BYTES}, NULL, 0);
    assert_int_equal(batch_build(&builder, &batch, NULL), ERR_NONE);
    batch_builder_free(&builder);
    mem_free(value);
    __typeof__(&r->topic_data.items[0]) topic = &r->topic_data.items[0];
    topic->partition_data.items = arena_array(&arena, COPIES, sizeof *topic->partition_data.items);
    topic->partition_data.count = COPIES;
    for (int i = 0; i < COPIES; i++) {
        topic->partition_data.items[i].records.data = batch.data;
        topic->partition_data.items[i].records.size = (int32_t)batch.size;
    }
    const struct produce_response *out = raw_conn_call(c, WIRE_PRODUCE, 9, r, &arena);
    const struct produce_response_partition_response *p =
        out->responses.items[0].partition_responses.items;
    for (int i = 0; i < COPIES; i++) {
        assert_int_equal(p[i].error_code, 0);
        assert_int_equal(p[i].base_offset, i);
    }
    bytes_free(&batch);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static const struct batch_spec large_batch = {.records = 50000, .codec = BATCH_ZSTD};

static int64_t receive_base_offset(struct raw_conn *c, int32_t id, struct arena *arena)
{
    const struct produce_response *out = raw_conn_receive(c, WIRE_PRODUCE, 9, id, arena);
    return out->responses.items[0].partition_responses.items[0].base_offset;
}

/* A large batch is validated on a worker thread. A small batch sent after it needs no worker, but
 * must still be appended second. */
static void test_small_batch_does_not_overtake(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(8, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    int32_t first = raw_conn_send(c, WIRE_PRODUCE, 9, build(&arena, large_batch));
    int32_t second = raw_conn_send(c, WIRE_PRODUCE, 9, build(&arena, (struct batch_spec){0}));
    assert_int_equal(receive_base_offset(c, first, &arena), 0);
    assert_int_equal(receive_base_offset(c, second, &arena), large_batch.records);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static bool is_validating(void *ctx)
{
    const struct one_broker *b = ctx;
    return !list_empty(&b->broker->api.validations);
}

/* Stops or crashes the broker while a worker thread is validating a batch. The test relies on the
 * sanitizers to detect a use-after-free or a leak. */
static void test_stop_and_crash_during_validation(void **state)
{
    (void)state;
    for (int crash = 0; crash <= 1; crash++) {
        struct one_broker *b = one_broker_new(9, NULL);
        struct raw_conn *c = raw_conn_new(b);
        struct arena arena = {0};
        raw_conn_send(c, WIRE_PRODUCE, 9, build(&arena, large_batch));
        assert_true(sim_run_until(b->sim, is_validating, b, 1000, 0));
        if (!crash) {
            broker_stop(b->broker);
            broker_stop(b->broker); /* A second stop request skips controlled shutdown. */
            one_broker_run(b, 5000);
            assert_true(b->stopped);
        }
        arena_free(&arena);
        raw_conn_free(c);
        one_broker_free(b);
    }
}

/* Apache Kafka 4.4.0 applies the broker's compression.type to topics that do not set their own. */
static void test_broker_compression_type(void **state)
{
    (void)state;
    static const char *const settings[] = {"compression.type=zstd", NULL};
    struct one_broker *b = one_broker_new(10, settings);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    struct batch stored;
    assert_int_equal(produce(c, (struct batch_spec){.records = 100, .codec = BATCH_GZIP}), 0);
    const struct fetch_response *out =
        raw_conn_call(c, WIRE_FETCH, 12, new_fetch_request(&arena, 0, 0, 0), &arena);
    struct wire_records records = out->responses.items[0].partitions.items[0].records;
    assert_int_equal(batch_parse(records.data, (size_t)records.size, &stored, NULL), ERR_NONE);
    assert_int_equal(batch_codec(&stored), BATCH_ZSTD);
    assert_int_equal(stored.records_count, 100);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* InitProducerId must carry both the previous producer id and its epoch, or neither (KIP-360). */
static void test_new_producer_ids(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(6, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    const struct {
        int64_t id;
        int16_t epoch;
        int16_t error;
    } rows[] = {{-1, -1, KAFKA_NONE},
                {7, 3, KAFKA_NONE},
                {7, -1, KAFKA_INVALID_REQUEST},
                {-1, 3, KAFKA_INVALID_REQUEST}};
    int64_t last = -1;
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct init_producer_id_request *r = request_new(WIRE_INIT_PRODUCER_ID, &arena);
        r->transactional_id = WIRE_STR_NULL;
        r->producer_id = rows[i].id;
        r->producer_epoch = rows[i].epoch;
        const struct init_producer_id_response *out =
            raw_conn_call(c, WIRE_INIT_PRODUCER_ID, 5, r, &arena);
        bool rejected = rows[i].error != KAFKA_NONE;
        assert_int_equal(out->error_code, rows[i].error);
        assert_int_equal(out->producer_id, rejected ? -1 : last + 1);
        assert_int_equal(out->producer_epoch, rejected ? -1 : 0);
        last = rejected ? last : out->producer_id;
    }
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

static void test_producers_are_described(void **state)
{
    (void)state;
    struct one_broker *b = one_broker_new(7, NULL);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    enum { PRODUCERS = 300 }; /* They take several steps. */
    int32_t partitions[] = {0, 0, 5};
    /* This batch has no producer id, so it must not add an entry to DescribeProducers. */
    assert_int_equal(produce(c, (struct batch_spec){0}), 0);
    assert_int_equal(
        produce(c, (struct batch_spec){.producer_id = 8, .records = 3, .timestamp = 2000}), 0);
    assert_int_equal(produce(c, (struct batch_spec){.producer_id = 8, .sequence = 3, .records = 2}),
                     0);
    for (int64_t id = 9; id < 8 + PRODUCERS; id++) {
        assert_int_equal(produce(c, (struct batch_spec){.producer_id = id}), 0);
    }
    struct describe_producers_request *r = request_new(WIRE_DESCRIBE_PRODUCERS, &arena);
    r->topics.items = arena_array(&arena, 2, sizeof *r->topics.items);
    r->topics.count = 2;
    for (int i = 0; i < 2; i++) {
        r->topics.items[i].name = wire_str(i == 0 ? "t" : "absent");
        r->topics.items[i].partition_indexes.items = partitions;
        r->topics.items[i].partition_indexes.count = i == 0 ? 3 : 1;
    }
    const struct describe_producers_response *out =
        raw_conn_call(c, WIRE_DESCRIBE_PRODUCERS, 0, r, &arena);
    const struct describe_producers_response_partition *p = out->topics.items[0].partitions.items;
    assert_int_equal(p[0].error_code, KAFKA_NONE);
    assert_int_equal(p[0].active_producers.count, PRODUCERS);
    assert_int_equal(p[0].active_producers.items[0].producer_id, 8);
    assert_int_equal(p[0].active_producers.items[0].producer_epoch, 0);
    assert_int_equal(p[0].active_producers.items[0].last_sequence, 4);
    assert_int_equal(p[0].active_producers.items[0].last_timestamp, 1000);
    assert_int_equal(p[0].active_producers.items[0].coordinator_epoch, -1);
    assert_int_equal(p[0].active_producers.items[0].current_txn_start_offset, -1);
    assert_int_equal(p[0].active_producers.items[PRODUCERS - 1].producer_id, 7 + PRODUCERS);
    /* A duplicate partition is described only once. */
    assert_int_equal(p[1].active_producers.count, 0);
    assert_int_equal(p[2].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(out->topics.items[1].partitions.items[0].error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

/* Kafka 4.3.1's integration tests use these settings, and Kafka 4.4.0 accepts them. */
static void test_producers_expire_at_their_own_interval(void **state)
{
    (void)state;
    static const char *const settings[] = {"producer.id.expiration.ms=5000",
                                           "producer.id.expiration.check.interval.ms=500",
                                           "group.min.session.timeout.ms=0", NULL};
    struct one_broker *b = one_broker_new(7, settings);
    struct raw_conn *c = raw_conn_new(b);
    struct arena arena = {0};
    int64_t now_ms = env_now_ms(sim_node_env(b->node));
    assert_int_equal(produce(c, (struct batch_spec){.producer_id = 8, .timestamp = now_ms}), 0);
    struct describe_producers_request *r = request_new(WIRE_DESCRIBE_PRODUCERS, &arena);
    r->topics.items = arena_array(&arena, 1, sizeof *r->topics.items);
    r->topics.count = 1;
    r->topics.items[0].name = wire_str("t");
    r->topics.items[0].partition_indexes.items = &(int32_t){0};
    r->topics.items[0].partition_indexes.count = 1;
    for (int expected = 1; expected >= 0; expected--) {
        one_broker_run(b, 3000);
        const struct describe_producers_response *out =
            raw_conn_call(c, WIRE_DESCRIBE_PRODUCERS, 0, r, &arena);
        assert_int_equal(out->topics.items[0].partitions.items[0].active_producers.count, expected);
    }
    arena_free(&arena);
    raw_conn_free(c);
    one_broker_free(b);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_batch_validation),
        cmocka_unit_test(test_recompression_is_limited_by_the_broker),
        cmocka_unit_test(test_new_producer_needs_memory),
        cmocka_unit_test(test_principal_recovers_from_producer_leak),
        cmocka_unit_test(test_rejected_batch_is_not_overtaken),
        cmocka_unit_test(test_rejected_batch_arrives_by_replication),
        cmocka_unit_test(test_record_errors_for_null_keys),
        cmocka_unit_test(test_many_large_batches),
        cmocka_unit_test(test_small_batch_does_not_overtake),
        cmocka_unit_test(test_stop_and_crash_during_validation),
        cmocka_unit_test(test_broker_compression_type),
        cmocka_unit_test(test_new_producer_ids),
        cmocka_unit_test(test_producers_are_described),
        cmocka_unit_test(test_producers_expire_at_their_own_interval),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
