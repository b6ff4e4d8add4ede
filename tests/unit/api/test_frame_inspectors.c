/* The checks that network threads run on frames. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/api/frame_inspectors.h"
#include "broker/log/append/frame_summary.h"
#include "common/wire/batch.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"
#include "tests/support/test_main.h"

static const struct env env;

/* Appends a batch with one record of zeros, and returns the batch's size. */
static size_t add_batch(struct bytes *out, enum batch_codec codec, int32_t value_bytes)
{
    uint8_t *zeros = mem_zalloc((size_t)value_bytes);
    size_t before = out->size;
    struct batch_builder builder;
    batch_builder_init(&builder);
    builder.codec = codec;
    batch_builder_add(&builder, 5, (struct wire_bytes){NULL, -1},
                      (struct wire_bytes){zeros, value_bytes}, NULL, 0);
    assert_int_equal(batch_build(&builder, out, NULL), ERR_NONE);
    batch_builder_free(&builder);
    mem_free(zeros);
    return out->size - before;
}

/* Returns a Produce request that ends with a batch of `*batch_bytes`. */
static struct buf *produce_frame(enum batch_codec codec, int32_t value_bytes, size_t *batch_bytes)
{
    LOCAL_BYTES(batch);
    size_t size = *batch_bytes = add_batch(&batch, codec, value_bytes);
    struct produce_request_partition partition = {
        .records = {.data = batch.data, .size = (int32_t)size}};
    struct produce_request_topic topic = {.name = wire_str("t"), .partition_data = {&partition, 1}};
    struct produce_request request = {.topic_data = {&topic, 1}};
    struct wire_out out = {.bytes = bytes_for_buf(0)};
    wire_put_request_header(&out, &(struct wire_request_header){WIRE_PRODUCE, 7, 1, wire_str("c")});
    assert_int_equal(wire_encode(&wire_produce_request, 7, &request, &out), ERR_NONE);
    return buf_from_bytes(&out.bytes);
}

static bool is_summarized(enum batch_codec codec, int32_t value_bytes, int inspections)
{
    size_t size;
    struct buf *frame = produce_frame(codec, value_bytes, &size);
    inspect_request(&env, frame, inspections);
    assert_non_null(frame->annotation);
    bool found = frame_summary_find(decoded_frame_of(frame), frame->size - size) != NULL;
    buf_unref(frame);
    return found;
}

static void test_work_is_proportional_to_the_request(UNUSED void **state)
{
    assert_true(is_summarized(BATCH_NONE, 1000000, INSPECT_BATCHES));
    assert_false(is_summarized(BATCH_LZ4, 1000000, INSPECT_BATCHES));
}

static void test_small_batches_are_validated_once_authorized(UNUSED void **state)
{
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        assert_true(is_summarized(codec, 5000, INSPECT_BATCHES));
        assert_false(is_summarized(codec, 5000, 0));
    }
}

static void test_a_decoded_body_replaces_only_the_same_message(UNUSED void **state)
{
    size_t size;
    struct buf *frame = produce_frame(BATCH_NONE, 10, &size);
    inspect_request(&env, frame, 0);
    LOCAL_ARENA(arena);
    const struct decoded_frame *decoded = decoded_frame_take(frame, &arena);
    assert_null(decoded_frame_of(frame));
    struct wire_in in = wire_in_of(frame->data, frame->size);
    assert_null(decoded_frame_read(decoded, &wire_produce_request, 7, &in));
    assert_int_equal(wire_get_request_header(&in, &(struct wire_request_header){0}), ERR_NONE);
    assert_null(decoded_frame_read(decoded, &wire_produce_request, 8, &in));
    assert_null(decoded_frame_read(decoded, &wire_fetch_request, 7, &in));
    const struct produce_request *body = decoded_frame_read(decoded, &wire_produce_request, 7, &in);
    assert_true(body != NULL && wire_str_is(body->topic_data.items[0].name, "t"));
    assert_int_equal(wire_in_left(&in), 0);
    buf_unref(frame);
}

static void test_a_truncated_request_is_left_to_the_event_loop(UNUSED void **state)
{
    size_t size;
    struct buf *whole = produce_frame(BATCH_NONE, 10, &size);
    for (size = 0; size < whole->size; size++) {
        struct buf *frame = buf_copy(whole->data, size);
        inspect_request(&env, frame, INSPECT_BATCHES);
        const struct decoded_frame *decoded = decoded_frame_of(frame);
        assert_true(decoded == NULL || decoded->body == NULL);
        buf_unref(frame);
    }
    buf_unref(whole);
}

static void test_verified_range_ends_before_a_corrupt_batch(void **state)
{
    (void)state;
    struct bytes batches = {0};
    size_t valid_bytes = add_batch(&batches, BATCH_NONE, 3000);
    valid_bytes += add_batch(&batches, BATCH_LZ4, 3000);
    add_batch(&batches, BATCH_NONE, 10);
    batches.data[batches.size - 2] ^= 1;
    add_batch(&batches, BATCH_NONE, 10);
    struct fetch_response_partition partition;
    wire_struct_defaults(&wire_struct_fetch_response_partition, &partition);
    partition.records = (struct wire_records){.data = batches.data, .size = (int32_t)batches.size};
    struct fetch_response_response topic = {.topic = wire_str("t"), .partitions = {&partition, 1}};
    struct fetch_response response = {.responses = {&topic, 1}};
    struct wire_out out = {.bytes = bytes_for_buf(0)};
    wire_put_response_header(&out, WIRE_FETCH, 11, 1);
    assert_int_equal(wire_encode(&wire_fetch_response, 11, &response, &out), ERR_NONE);
    struct buf *frame = buf_from_bytes(&out.bytes);
    inspect_fetch_response(&env, frame, 11);
    const struct verified_range *range =
        frame_summary_find(decoded_frame_of(frame), frame->size - batches.size);
    assert_int_equal(range != NULL ? range->size : 0, valid_bytes);
    buf_unref(frame);
    bytes_free(&batches);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_work_is_proportional_to_the_request),
        cmocka_unit_test(test_small_batches_are_validated_once_authorized),
        cmocka_unit_test(test_a_decoded_body_replaces_only_the_same_message),
        cmocka_unit_test(test_a_truncated_request_is_left_to_the_event_loop),
        cmocka_unit_test(test_verified_range_ends_before_a_corrupt_batch)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
