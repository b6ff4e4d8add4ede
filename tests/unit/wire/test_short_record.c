/* Tests that the record iterator's fast paths agree with its general parser. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/wire/offset_set.h"

#include "common/wire/record_iterator.h"
#include "tests/support/test_main.h"

static void build(struct batch_builder *builder, struct bytes *out, struct batch *batch)
{
    assert_int_equal(batch_build(builder, out, NULL), ERR_NONE);
    assert_int_equal(batch_parse(out->data, out->size, batch, NULL), ERR_NONE);
    batch_builder_free(builder);
}

/* Reads the first record, with record_iterator_next_head if `head_only`. Returns false on an error.
 * *rest_bytes receives the size of the record's tail or headers. */
static bool read_first(const uint8_t *data, const struct batch *batch, bool head_only,
                       struct record *out, int32_t *rest_bytes)
{
    struct record_iterator walk;
    *out = (struct record){0};
    record_iterator_stream(&walk, data, batch, (struct record_stream_options){.keys = true});
    bool ok = head_only ? record_iterator_next_head(&walk, out, rest_bytes)
                        : record_iterator_next(&walk, out);
    if (ok && !head_only) {
        *rest_bytes = (int32_t)wire_in_left(&out->headers);
    }
    record_iterator_free(&walk);
    return ok;
}

/* Only the general parser reads a batch's last record, and padding hands it to the fast one. */
static void compare_parsers(const uint8_t *data, const struct batch *batch, bool head_only)
{
    struct batch padded = *batch;
    struct record general;
    struct record fast;
    int32_t general_rest = 0;
    int32_t fast_rest = 0;
    padded.size += 32;
    bool ok = read_first(data, batch, head_only, &general, &general_rest);
    assert_int_equal(read_first(data, &padded, head_only, &fast, &fast_rest), ok);
    if (ok) {
        assert_true(fast.offset == general.offset && fast.timestamp == general.timestamp);
        assert_true(fast.key.data == general.key.data && fast.key.size == general.key.size);
        assert_true(fast.value.data == general.value.data && fast.value.size == general.value.size);
        assert_true(fast.header_count == general.header_count && fast_rest == general_rest);
    }
}

static void test_every_changed_byte(void **state)
{
    (void)state;
    const struct record_header headers[] = {{{"h", 1}, {(const uint8_t *)"x", 1}},
                                            {{"", 0}, {NULL, -1}}};
    for (int shape = 0; shape < 27; shape++) {
        struct batch_builder builder;
        struct bytes bytes = {0};
        struct batch batch;
        batch_builder_init(&builder);
        batch_builder_add(&builder, 1000, (struct wire_bytes){(const uint8_t *)"k", shape % 3 - 1},
                          (struct wire_bytes){(const uint8_t *)"v", shape / 3 % 3 - 1}, headers,
                          shape / 9);
        build(&builder, &bytes, &batch);
        memset(bytes_extend(&bytes, 32), 0, 32);
        batch.last_offset_delta = 5;
        /* The length stays, because a longer record would extend into the padding. */
        for (size_t at = BATCH_HEADER_BYTES + 1; at < batch.size; at++) {
            for (int i = 0; i < 256; i++) {
                bytes.data[at]++;
                compare_parsers(bytes.data, &batch, false);
                compare_parsers(bytes.data, &batch, true);
            }
        }
        bytes_free(&bytes);
    }
}

/* The records span several windows of the decompressor, and some have long timestamp deltas. */
static void test_skipping_loses_no_other_record(void **state)
{
    (void)state;
    enum { RECORDS = 3000, BASE = 70 };
    static const uint8_t value[200];
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct batch_builder builder;
        struct bytes bytes = {0};
        struct batch batch;
        struct offset_set set;
        offset_set_init(&set, BASE + 3, BASE + RECORDS, SIZE_MAX);
        batch_builder_init(&builder);
        builder.codec = codec;
        builder.base_offset = BASE;
        for (int32_t i = 0; i < RECORDS; i++) {
            batch_builder_add(&builder, i % 101 == 100 ? 1 << 30 : i,
                              (struct wire_bytes){(const uint8_t *)&i, sizeof i},
                              (struct wire_bytes){value, i % 200}, NULL, 0);
            if (i % 7 != 0) {
                offset_set_add(&set, BASE + i);
            }
        }
        build(&builder, &bytes, &batch);
        struct record_iterator walk;
        struct record record;
        int32_t members = 0;
        int32_t others = 0;
        int32_t tail_bytes = 0;
        record_iterator_stream(&walk, bytes.data, &batch,
                               (struct record_stream_options){.keys = true});
        while (record_iterator_next_head(&walk, &record, &tail_bytes)) {
            int32_t index = (int32_t)(record.offset - BASE);
            assert_memory_equal(record.key.data, &index, sizeof index);
            *(offset_set_contains(&set, record.offset) ? &members : &others) += 1;
            record_iterator_skip_offsets(&walk, &set);
        }
        assert_int_equal(walk.in.error, ERR_NONE);
        assert_int_equal(others, RECORDS - offset_set_count(&set, 0, INT64_MAX));
        assert_in_range(members, 1, RECORDS / 20);
        record_iterator_free(&walk);
        offset_set_free(&set);
        bytes_free(&bytes);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_every_changed_byte),
        cmocka_unit_test(test_skipping_loses_no_other_record),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
