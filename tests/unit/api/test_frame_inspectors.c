/* The checks that network threads run on frames. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/api/frame_inspectors.h"
#include "broker/log/write/frame_summary.h"
#include "common/wire/batch.h"
#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"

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

static bool is_summarized(enum batch_codec codec, int32_t value_bytes)
{
    struct bytes batch = {0};
    size_t size = add_batch(&batch, codec, value_bytes);
    struct produce_request_partition partition = {
        .records = {.data = batch.data, .size = (int32_t)size}};
    struct produce_request_topic topic = {.name = wire_str("t"), .partition_data = {&partition, 1}};
    struct produce_request request = {.topic_data = {&topic, 1}};
    struct wire_out out = {.bytes = bytes_for_buf(0)};
    wire_put_request_header(&out, &(struct wire_request_header){WIRE_PRODUCE, 7, 1, wire_str("c")});
    assert_int_equal(wire_encode(&wire_produce_request, 7, &request, &out), ERR_NONE);
    struct buf *frame = buf_from_bytes(&out.bytes);
    inspect_produce_request(&env, frame, 0);
    assert_non_null(frame->annotation);
    bool found = frame_summary_find(frame, frame->size - size) != NULL;
    buf_unref(frame);
    bytes_free(&batch);
    return found;
}

static void test_work_is_proportional_to_the_request(void **state)
{
    (void)state;
    assert_true(is_summarized(BATCH_NONE, 1000000));
    assert_false(is_summarized(BATCH_LZ4, 1000000));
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
    const struct verified_range *range = frame_summary_find(frame, frame->size - batches.size);
    assert_int_equal(range != NULL ? range->size : 0, valid_bytes);
    buf_unref(frame);
    bytes_free(&batches);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_work_is_proportional_to_the_request),
        cmocka_unit_test(test_verified_range_ends_before_a_corrupt_batch)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
