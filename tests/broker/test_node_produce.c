/* Produce at a broker that is alone: what is refused, with which error (Kafka: ProduceRequest,
 * UnifiedLog.analyzeAndValidateRecords, LogValidator), and in which order a producer's batches are
 * taken. */
#include "broker/server/server_internal.h"
#include "common/base/crc32c.h"
#include "common/base/mem.h"
#include "common/wire/kafka_error.h"
#include "tests/broker/one_broker.h"

struct asked {
    const char *topic;
    int16_t version;
    uint16_t flags;
    enum batch_codec codec;
    int64_t producer_id; /* 0 none */
    int32_t sequence;
    int64_t timestamp;
    int records;
    const char *keys; /* a letter for each record, '-' for none; NULL: none has one */
    int copies;       /* of the batch, one after the other */
    int patch_at;
    int patch_size;
    int64_t patch;
    bool crc_stays;
};

static void patch(uint8_t *data, size_t size, const struct asked *a)
{
    for (int i = 0; i < a->patch_size; i++) {
        data[a->patch_at + i] = (uint8_t)((uint64_t)a->patch >> (8 * (a->patch_size - 1 - i)));
    }
    uint32_t crc = crc32c(data + BATCH_CRC_START, size - BATCH_CRC_START);
    for (int i = 0; i < 4 && !a->crc_stays; i++) {
        data[17 + i] = (uint8_t)(crc >> (24 - 8 * i));
    }
}

static struct produce_request *build(struct arena *arena, struct asked a)
{
    struct produce_request *r = produce_of(arena, -1, 10);
    struct batch_builder b;
    struct bytes one = {0};
    struct bytes all = {0};
    batch_builder_init(&b);
    b.flags = a.flags;
    b.codec = a.codec;
    if (a.producer_id > 0) {
        b.producer_id = a.producer_id;
        b.producer_epoch = 0;
        b.base_sequence = a.sequence;
    }
    for (int i = 0; i < (a.records > 0 ? a.records : 1); i++) {
        struct wire_bytes key = {NULL, -1};
        if (a.keys != NULL && a.keys[i] != '-') {
            key = (struct wire_bytes){(const uint8_t *)&a.keys[i], 1};
        }
        batch_builder_add(&b, a.timestamp > 0 ? a.timestamp : 1000, key,
                          (struct wire_bytes){(const uint8_t *)"value", 5}, NULL, 0);
    }
    assert_int_equal(batch_build(&b, &one, NULL), ERR_NONE);
    patch(one.data, one.size, &a);
    for (int i = 0; i < (a.copies > 0 ? a.copies : 1); i++) {
        bytes_append(&all, one.data, one.size);
    }
    r->topic_data.items[0].name = wire_str(a.topic != NULL ? a.topic : "t");
    struct wire_records *records = &r->topic_data.items[0].partition_data.items[0].records;
    records->data = arena_dup(arena, all.data, all.size);
    records->size = (int32_t)all.size;
    bytes_free(&one);
    bytes_free(&all);
    batch_builder_free(&b);
    return r;
}

static int16_t ask(struct line *l, struct asked a)
{
    struct arena arena = {0};
    const struct produce_response *out =
        line_ask(l, WIRE_PRODUCE, a.version > 0 ? a.version : 9, build(&arena, a), &arena);
    int16_t error = out->responses.items[0].partition_responses.items[0].error_code;
    arena_free(&arena);
    return error;
}

static void test_refused_batches(void **state)
{
    (void)state;
    struct desk *d = desk_new(3, NULL);
    struct line *l = line_new(d);
    const struct {
        struct asked asked;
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
        {{.flags = BATCH_TRANSACTIONAL}, KAFKA_INVALID_TXN_STATE},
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
        int16_t error = ask(l, rows[i].asked);
        if (error != rows[i].error) {
            fail_msg("row %zu: %s, not %s", i, kafka_error_name(error),
                     kafka_error_name(rows[i].error));
        }
    }
    line_free(l);
    desk_free(d);
}

/* The first of two batches on their way finds no topic, the second does. Were the second taken, the
 * first, repeated, would be out of order for ever. */
static void test_refused_come_first(void **state)
{
    (void)state;
    static const char *const no_auto[] = {"auto.create.topics.enable=false", NULL};
    struct desk *d = desk_new(4, no_auto);
    struct line *l = line_new(d);
    struct asked first = {.topic = "late", .producer_id = 5, .sequence = 0, .records = 3};
    struct asked second = {.topic = "late", .producer_id = 5, .sequence = 3, .records = 2};
    struct asked other = {.topic = "late", .producer_id = 6, .sequence = 10};
    assert_int_equal(ask(l, first), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    line_create(l, "late", "delete");
    assert_int_equal(ask(l, other), 0); /* nothing of it was refused: a log may have forgotten it */
    assert_int_equal(ask(l, second), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(ask(l, second), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    assert_int_equal(ask(l, first), 0);
    assert_int_equal(ask(l, second), 0);
    assert_int_equal(ask(l, first), 0); /* repeats */
    assert_int_equal(ask(l, second), 0);
    line_free(l);
    desk_free(d);
}

/* Or it was repeated elsewhere, and came back with the log: who repeats it no more is not to wait
 * for it. */
static void test_refused_and_taken_elsewhere(void **state)
{
    (void)state;
    static const char *const no_auto[] = {"auto.create.topics.enable=false", NULL};
    struct desk *d = desk_new(6, no_auto);
    struct line *l = line_new(d);
    struct arena arena = {0};
    struct asked first = {.topic = "late", .producer_id = 5, .sequence = 0, .records = 3};
    struct asked second = {.topic = "late", .producer_id = 5, .sequence = 3, .records = 2};
    assert_int_equal(ask(l, first), KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    line_create(l, "late", "delete");
    const struct image_topic *topic = image_topic_by_name(d->broker->image, "late");
    struct replica *replica = replicas_find(d->broker->replicas, &topic->id, 0);
    const struct wire_records *records =
        &build(&arena, first)->topic_data.items[0].partition_data.items[0].records;
    struct buf *buf = buf_copy(records->data, (size_t)records->size);
    struct log_append_result result;
    log_append_as_leader(replica_log(replica), buf, 0, buf->size, replica_leader_epoch(replica),
                         &result);
    assert_int_equal(result.error, 0);
    assert_int_equal(ask(l, second), 0);
    buf_unref(buf);
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

/* KIP-467: a producer fails those records, and says of the others that they were in their company.
 */
static void test_keyless_are_named(void **state)
{
    (void)state;
    struct desk *d = desk_new(5, NULL);
    struct line *l = line_new(d);
    struct arena arena = {0};
    line_create(l, "keys", "compact");
    for (int i = 0; i < 2; i++) {
        struct asked a = {.topic = "keys",
                          .records = 5,
                          .keys = "a-bc-",
                          .codec = i == 0 ? BATCH_NONE : BATCH_ZSTD};
        const struct produce_response *out = line_ask(l, WIRE_PRODUCE, 9, build(&arena, a), &arena);
        const struct produce_response_partition_response *p =
            &out->responses.items[0].partition_responses.items[0];
        assert_int_equal(p->error_code, KAFKA_INVALID_RECORD);
        assert_int_equal(p->record_errors.count, 2);
        assert_int_equal(p->record_errors.items[0].batch_index, 1);
        assert_int_equal(p->record_errors.items[1].batch_index, 4);
        assert_true(wire_str_is(p->record_errors.items[1].batch_index_error_message,
                                "a record of a compacted topic must have a key"));
    }
    struct asked many = {.topic = "keys", .records = 50000, .codec = BATCH_ZSTD};
    const struct produce_response *out = line_ask(l, WIRE_PRODUCE, 9, build(&arena, many), &arena);
    assert_int_equal(out->responses.items[0].partition_responses.items[0].record_errors.count, 100);
    assert_int_equal(ask(l, (struct asked){.topic = "keys", .version = 7}), KAFKA_INVALID_RECORD);
    assert_int_equal(ask(l, (struct asked){.topic = "keys", .records = 2, .keys = "ab"}), 0);
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

/* A request that needs several validation jobs is appended completely and in order. */
static void test_many_large_batches(void **state)
{
    (void)state;
    enum { COPIES = 100, PLAIN_BYTES = 1 << 20 };
    struct desk *d = desk_new(7, NULL);
    struct line *l = line_new(d);
    struct arena arena = {0};
    line_create(l, "keys", "compact");
    struct produce_request *r = build(&arena, (struct asked){.topic = "keys"});
    struct batch_builder b;
    struct bytes batch = {0};
    batch_builder_init(&b);
    b.codec = BATCH_ZSTD;
    uint8_t *value = mem_zalloc(PLAIN_BYTES);
    batch_builder_add(&b, 1000, (struct wire_bytes){(const uint8_t *)"k", 1},
                      (struct wire_bytes){value, PLAIN_BYTES}, NULL, 0);
    assert_int_equal(batch_build(&b, &batch, NULL), ERR_NONE);
    batch_builder_free(&b);
    mem_free(value);
    __typeof__(&r->topic_data.items[0]) topic = &r->topic_data.items[0];
    topic->partition_data.items = arena_array(&arena, COPIES, sizeof *topic->partition_data.items);
    topic->partition_data.count = COPIES;
    for (int i = 0; i < COPIES; i++) {
        topic->partition_data.items[i].records.data = batch.data;
        topic->partition_data.items[i].records.size = (int32_t)batch.size;
    }
    const struct produce_response *out = line_ask(l, WIRE_PRODUCE, 9, r, &arena);
    const struct produce_response_partition_response *p =
        out->responses.items[0].partition_responses.items;
    for (int i = 0; i < COPIES; i++) {
        assert_int_equal(p[i].error_code, 0);
        assert_int_equal(p[i].base_offset, i);
    }
    bytes_free(&batch);
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

static const struct asked large_batch = {.records = 50000, .codec = BATCH_LZ4};

static int64_t receive_base_offset(struct line *l, int32_t id, struct arena *arena)
{
    const struct produce_response *out = line_take(l, WIRE_PRODUCE, 9, id, arena);
    return out->responses.items[0].partition_responses.items[0].base_offset;
}

/* The small batch could be validated at once, while the large one before it is on a worker. */
static void test_small_batch_does_not_overtake(void **state)
{
    (void)state;
    struct desk *d = desk_new(8, NULL);
    struct line *l = line_new(d);
    struct arena arena = {0};
    int32_t first = line_send(l, WIRE_PRODUCE, 9, build(&arena, large_batch));
    int32_t second = line_send(l, WIRE_PRODUCE, 9, build(&arena, (struct asked){0}));
    assert_int_equal(receive_base_offset(l, first, &arena), 0);
    assert_int_equal(receive_base_offset(l, second, &arena), large_batch.records);
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

static bool is_validating(void *ctx)
{
    const struct desk *d = ctx;
    return !list_empty(&d->broker->api.validations);
}

/* The sanitizers report a job that uses its cancelled request or is never freed. */
static void test_stop_and_crash_during_validation(void **state)
{
    (void)state;
    for (int crash = 0; crash <= 1; crash++) {
        struct desk *d = desk_new(9, NULL);
        struct line *l = line_new(d);
        struct arena arena = {0};
        line_send(l, WIRE_PRODUCE, 9, build(&arena, large_batch));
        assert_true(sim_run_until(d->sim, is_validating, d, 1000, 0));
        if (!crash) {
            broker_stop(d->broker);
            broker_stop(d->broker); /* skips controlled shutdown */
            desk_run(d, 5000);
            assert_true(d->stopped);
        }
        arena_free(&arena);
        line_free(l);
        desk_free(d);
    }
}

/* Apache Kafka 4.4.0 applies the broker's compression.type to topics that do not set their own. */
static void test_broker_compression_type(void **state)
{
    (void)state;
    static const char *const settings[] = {"compression.type=zstd", NULL};
    struct desk *d = desk_new(10, settings);
    struct line *l = line_new(d);
    struct arena arena = {0};
    struct batch stored;
    assert_int_equal(ask(l, (struct asked){.records = 100, .codec = BATCH_GZIP}), 0);
    const struct fetch_response *out =
        line_ask(l, WIRE_FETCH, 12, fetch_of(&arena, 0, 0, 0), &arena);
    struct wire_records records = out->responses.items[0].partitions.items[0].records;
    assert_int_equal(batch_parse(records.data, (size_t)records.size, &stored, NULL), ERR_NONE);
    assert_int_equal(batch_codec(&stored), BATCH_ZSTD);
    assert_int_equal(stored.records_count, 100);
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

/* KIP-360: who has an id and wants another names it with its epoch. */
static void test_new_producer_ids(void **state)
{
    (void)state;
    struct desk *d = desk_new(6, NULL);
    struct line *l = line_new(d);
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
            line_ask(l, WIRE_INIT_PRODUCER_ID, 5, r, &arena);
        bool refused = rows[i].error != KAFKA_NONE;
        assert_int_equal(out->error_code, rows[i].error);
        assert_int_equal(out->producer_id, refused ? -1 : last + 1);
        assert_int_equal(out->producer_epoch, refused ? -1 : 0);
        last = refused ? last : out->producer_id;
    }
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

static void test_producers_are_described(void **state)
{
    (void)state;
    struct desk *d = desk_new(7, NULL);
    struct line *l = line_new(d);
    struct arena arena = {0};
    int32_t partitions[] = {0, 0, 5};
    assert_int_equal(ask(l, (struct asked){0}), 0); /* of nobody */
    assert_int_equal(ask(l, (struct asked){.producer_id = 8, .records = 3, .timestamp = 2000}), 0);
    assert_int_equal(ask(l, (struct asked){.producer_id = 8, .sequence = 3, .records = 2}), 0);
    assert_int_equal(ask(l, (struct asked){.producer_id = 9}), 0);
    struct describe_producers_request *r = request_new(WIRE_DESCRIBE_PRODUCERS, &arena);
    r->topics.items = arena_array(&arena, 2, sizeof *r->topics.items);
    r->topics.count = 2;
    for (int i = 0; i < 2; i++) {
        r->topics.items[i].name = wire_str(i == 0 ? "t" : "absent");
        r->topics.items[i].partition_indexes.items = partitions;
        r->topics.items[i].partition_indexes.count = i == 0 ? 3 : 1;
    }
    const struct describe_producers_response *out =
        line_ask(l, WIRE_DESCRIBE_PRODUCERS, 0, r, &arena);
    const struct describe_producers_response_partition *p = out->topics.items[0].partitions.items;
    assert_int_equal(p[0].error_code, KAFKA_NONE);
    assert_int_equal(p[0].active_producers.count, 2);
    assert_int_equal(p[0].active_producers.items[0].producer_id, 8);
    assert_int_equal(p[0].active_producers.items[0].producer_epoch, 0);
    assert_int_equal(p[0].active_producers.items[0].last_sequence, 4);
    assert_int_equal(p[0].active_producers.items[0].last_timestamp, 1000);
    assert_int_equal(p[0].active_producers.items[0].coordinator_epoch, -1);
    assert_int_equal(p[0].active_producers.items[0].current_txn_start_offset, -1);
    assert_int_equal(p[0].active_producers.items[1].producer_id, 9);
    assert_int_equal(p[1].active_producers.count, 0); /* named twice */
    assert_int_equal(p[2].error_code, KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    assert_int_equal(out->topics.items[1].partitions.items[0].error_code,
                     KAFKA_UNKNOWN_TOPIC_OR_PARTITION);
    arena_free(&arena);
    line_free(l);
    desk_free(d);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_refused_batches),
        cmocka_unit_test(test_refused_come_first),
        cmocka_unit_test(test_refused_and_taken_elsewhere),
        cmocka_unit_test(test_keyless_are_named),
        cmocka_unit_test(test_many_large_batches),
        cmocka_unit_test(test_small_batch_does_not_overtake),
        cmocka_unit_test(test_stop_and_crash_during_validation),
        cmocka_unit_test(test_broker_compression_type),
        cmocka_unit_test(test_new_producer_ids),
        cmocka_unit_test(test_producers_are_described),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
