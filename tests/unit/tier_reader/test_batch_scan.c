/* The check of downloaded batches, with every single-bit error and every division into blocks. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "broker/tier/reader/batch_scan.h"
#include "tests/support/test_main.h"

enum { BATCHES = 5, RECORDS = 2, START_OFFSET = 1000, EPOCH = 3 };

struct sample {
    struct bytes bytes;
    size_t batch_bytes;
    struct remote_segment segment;
};

/* `stride` is the distance between base offsets, which leaves gaps if it exceeds RECORDS. */
static struct sample sample_new(int64_t stride)
{
    static const struct epoch_entry epoch = {EPOCH, START_OFFSET};
    struct sample sample = {0};
    for (int i = 0; i < BATCHES; i++) {
        struct batch_builder builder;
        batch_builder_init(&builder);
        builder.base_offset = START_OFFSET + i * stride;
        builder.leader_epoch = EPOCH;
        for (int k = 0; k < RECORDS; k++) {
            batch_builder_add(&builder, 1, (struct wire_bytes){NULL, -1},
                              (struct wire_bytes){NULL, -1}, NULL, 0);
        }
        assert_int_equal(batch_build(&builder, &sample.bytes, NULL), ERR_NONE);
        batch_builder_free(&builder);
    }
    sample.batch_bytes = sample.bytes.size / BATCHES;
    sample.segment = (struct remote_segment){.start_offset = START_OFFSET,
                                             .end_offset = START_OFFSET + BATCHES * stride - 1,
                                             .epochs = &epoch,
                                             .epoch_count = 1,
                                             .size_bytes = (int32_t)sample.bytes.size};
    return sample;
}

/* Scans `data` in blocks, and appends the batches that would be served to `served`. */
static enum err scan_blocks(const struct sample *sample, uint8_t *data, struct scan_cursor cursor,
                            size_t block_bytes, struct bytes *served)
{
    enum err error = ERR_NONE;
    for (size_t end = (size_t)cursor.position; error == ERR_NONE && end < sample->bytes.size;) {
        end = end + block_bytes < sample->bytes.size ? end + block_bytes : sample->bytes.size;
        struct batch_scan scan = {.segment = &sample->segment,
                                  .max_batch_bytes = 1 << 20,
                                  .timestamp_ms = -1,
                                  .cursor = cursor};
        uint8_t *block = data + cursor.position;
        error = batch_scan_run(&scan, block, end - (size_t)cursor.position, NULL);
        bytes_append(served, block + scan.batches_at, scan.batches_bytes);
        cursor = scan.cursor;
    }
    assert_true(error != ERR_NONE || cursor.position == sample->segment.size_bytes);
    return error;
}

static void test_blocks_may_end_anywhere(void **state)
{
    (void)state;
    for (int64_t stride = RECORDS; stride <= RECORDS + 1; stride++) {
        struct sample sample = sample_new(stride);
        struct scan_cursor cursor = scan_cursor_at_start(&sample.segment, START_OFFSET);
        for (size_t block_bytes = 1; block_bytes <= sample.bytes.size; block_bytes++) {
            struct bytes served = {0};
            assert_int_equal(scan_blocks(&sample, sample.bytes.data, cursor, block_bytes, &served),
                             ERR_NONE);
            assert_int_equal(served.size, sample.bytes.size);
            assert_memory_equal(served.data, sample.bytes.data, served.size);
            bytes_free(&served);
        }
        bytes_free(&sample.bytes);
    }
}

static void check_flip(const struct sample *sample, size_t bit, size_t wanted, bool uses_index)
{
    uint8_t *data = mem_dup(sample->bytes.data, sample->bytes.size);
    struct scan_cursor cursor =
        scan_cursor_at_start(&sample->segment, START_OFFSET + (int64_t)wanted * RECORDS);
    struct bytes served = {0};
    size_t from = wanted * sample->batch_bytes;
    if (uses_index) {
        cursor.position = (int32_t)(from - sample->batch_bytes);
        cursor.indexed_end_offset = cursor.offset;
    }
    data[bit / 8] ^= (uint8_t)(1 << bit % 8);
    enum err error = scan_blocks(sample, data, cursor, 100, &served);
    assert_true(error != ERR_NONE || served.size == sample->bytes.size - from);
    if (served.size > 0) {
        assert_memory_equal(served.data, sample->bytes.data + from, served.size);
    }
    if (bit / 8 < from && bit / 8 % sample->batch_bytes >= BATCH_HEADER_BYTES) {
        assert_int_equal(error, ERR_NONE); /* A client can skip damaged records. */
    }
    bytes_free(&served);
    mem_free(data);
}

static void test_damage_never_changes_or_skips_a_batch(void **state)
{
    (void)state;
    struct sample sample = sample_new(RECORDS);
    for (size_t bit = 0; bit < 8 * sample.bytes.size; bit++) {
        for (size_t wanted = 0; wanted < BATCHES; wanted++) {
            check_flip(&sample, bit, wanted, false);
            check_flip(&sample, bit, wanted, wanted > 0);
        }
    }
    bytes_free(&sample.bytes);
}

static void test_wrong_index_is_noticed(void **state)
{
    (void)state;
    struct sample sample = sample_new(RECORDS);
    struct scan_cursor cursor = scan_cursor_at_start(&sample.segment, START_OFFSET + RECORDS);
    struct bytes served = {0};
    cursor.indexed_end_offset = cursor.offset;
    for (cursor.position = 1; cursor.position < sample.segment.size_bytes; cursor.position++) {
        assert_int_equal(scan_blocks(&sample, sample.bytes.data, cursor, 100, &served), ERR_STALE);
        assert_int_equal(served.size, 0);
    }
    bytes_free(&sample.bytes);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_blocks_may_end_anywhere),
                                       cmocka_unit_test(test_damage_never_changes_or_skips_a_batch),
                                       cmocka_unit_test(test_wrong_index_is_noticed)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
