/* Tests the decisions of a mirror: the batches that it appends, and whether the source continues
 * the copy. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "common/wire/mirror.h"
#include "common/wire/record_iterator.h"
#include "console/features/mirror/copy/continuity.h"
#include "console/features/mirror/copy/translate.h"
#include "tests/support/test_main.h"

enum { PRODUCER_A = 1, PRODUCER_B = 2 };

/* Appends the batch that a word such as "d0-4" describes. The kinds are:
 *   d  plain records            o  the same offsets with other values
 *   a  records of producer A    A  its marker
 *   b  records of producer B    B  its marker
 *   e  an empty batch of producer A, as compaction leaves it */
static void append_word(struct bytes *out, char kind, int64_t first, int64_t last,
                        enum batch_codec codec)
{
    struct batch_builder b;
    batch_builder_init(&b);
    b.base_offset = first;
    b.leader_epoch = 7;
    b.codec = isupper(kind) ? BATCH_NONE : codec;
    if (kind != 'd' && kind != 'o') {
        b.flags = (uint16_t)(BATCH_TRANSACTIONAL | (isupper(kind) ? BATCH_CONTROL : 0));
        b.producer_id = tolower(kind) == 'b' ? PRODUCER_B : PRODUCER_A;
        b.producer_epoch = 0;
        b.base_sequence = 0;
    }
    for (int64_t offset = first; offset <= last; offset++) {
        char value[32];
        int size = snprintf(value, sizeof value, "%c%" PRId64, kind == 'o' ? 'o' : 'v', offset);
        struct record_header header = {wire_str("h"), {NULL, -1}};
        batch_builder_add(&b, 1000 + offset, (struct wire_bytes){(const uint8_t *)"\0\0\0\0", 4},
                          (struct wire_bytes){(const uint8_t *)value, size}, &header, 1);
    }
    size_t start = out->size;
    assert_int_equal(batch_build(&b, out, NULL), ERR_NONE);
    batch_builder_free(&b);
    if (kind == 'e') {
        struct batch header;
        assert_int_equal(batch_parse(out->data + start, out->size - start, &header, NULL),
                         ERR_NONE);
        header.attributes &= (uint16_t)~BATCH_CODEC_MASK;
        header.records_count = 0;
        header.size = BATCH_HEADER_BYTES;
        out->size = start + BATCH_HEADER_BYTES;
        batch_write_header(out->data + start, &header);
    }
}

static struct wire_records build_log(struct bytes *out, const char *words, enum batch_codec codec)
{
    for (const char *at = words; *at != '\0';) {
        char *end;
        int64_t first = strtoll(at + 1, &end, 10);
        int64_t last = *end == '-' ? strtoll(end + 1, &end, 10) : first;
        append_word(out, *at, first, last, codec);
        at = end + (*end == ' ');
    }
    return (struct wire_records){out->data, (int32_t)out->size, NULL};
}

static void check_records(const uint8_t *data, const struct batch *batch)
{
    struct record_iterator walk;
    int64_t offset = batch->base_offset;
    assert_int_equal(record_iterator_init(&walk, data, batch->size, 1 << 20, NULL), ERR_NONE);
    for (struct record record; record_iterator_next(&walk, &record); offset++) {
        char value[32];
        struct record_header header;
        assert_int_equal(record.value.size, snprintf(value, sizeof value, "v%" PRId64, offset));
        assert_memory_equal(record.value.data, value, strlen(value));
        assert_int_equal(record.offset, offset);
        assert_int_equal(record.timestamp, 1000 + offset);
        assert_true(record_next_header(&record, &header) && header.value.size == -1);
    }
    assert_int_equal(walk.in.error, ERR_NONE);
    assert_int_equal(offset, batch_next_offset(batch));
    assert_int_equal(batch->max_timestamp, 1000 + offset - 1);
    record_iterator_free(&walk);
}

/* Checks an append, and describes it: d for records, m for a marker, and p for a placeholder. */
static void describe_append(const struct bytes *in, enum batch_codec codec, struct bytes *out)
{
    struct batch batch;
    bytes_printf(out, "%s", "");
    for (size_t at = 0; at < in->size; at += batch.size) {
        assert_int_equal(batch_parse(in->data + at, in->size - at, &batch, NULL), ERR_NONE);
        assert_true(batch_crc_ok(in->data + at, &batch));
        assert_true(batch.producer_id == -1 && !(batch.attributes & BATCH_TRANSACTIONAL));
        int kind = mirror_is_marker(in->data + at, &batch) ? 'm'
                   : batch.records_count == 0              ? 'p'
                                                           : 'd';
        if (kind == 'd') {
            assert_int_equal(batch_codec(&batch), codec);
            check_records(in->data + at, &batch);
        }
        bytes_printf(out, "%s%c%" PRId64 "-%" PRId64, at > 0 ? " " : "", kind, batch.base_offset,
                     batch_last_offset(&batch));
    }
}

static void batches_keep_their_offsets_and_gaps_are_filled(UNUSED void **state)
{
    static const struct {
        const char *source;
        int64_t from;
        int64_t aborted_a; /* The first offset of producer A's aborted transaction, or -1. */
        int64_t stable_end;
        const char *append;
    } cases[] = {
        {"d0-4 d5-9", 0, -1, 10, "d0-4 d5-9"},
        {"a0-4 A5", 0, -1, 6, "d0-4 m5-5"},
        {"b0-4 B5 a6-7 A8 d12-13", 0, 6, 14, "d0-4 m5-8 p9-11 d12-13"},
        /* Only the transaction up to the next marker is aborted. */
        {"a0-1 b2-3 a4 A5 a6-7 B8 A9", 0, 0, 10, "m0-1 d2-3 m4-5 d6-7 m8-9"},
        {"a6-7 A8", 6, 2, 9, "m6-8"},
        /* A compacted range after a marker stays hidden from the clients that deliver markers. */
        {"A3 e4-5 d9", 0, -1, 10, "m0-3 p4-8 d9-9"},
        {"d0 e1-5", 0, -1, 6, "d0-0 p1-5"},
        /* After DeleteRecords, the source's first batch has deleted records. */
        {"d100-109 d110", 105, -1, 111, "d105-109 d110-110"},
        {"a100-109 A110", 105, 100, 111, "m105-110"},
        {"d0-4 d5-9", 5, -1, 10, "d5-9"},
        {"d0-4 a5-9", 0, -1, 5, "d0-4"},
        {"", 3, -1, 3, ""},
        {"d0 d5000000000", 0, -1, 5000000001, "d0-0 p1-2147483646"},
        {"d2147483646-2147483648", 0, -1, 2147483649, "p0-2147483645"},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
            LOCAL_BYTES(source);
            LOCAL_BYTES(append);
            LOCAL_BYTES(text);
            struct fetch_response_aborted_transaction aborted = {PRODUCER_A, c->aborted_a};
            struct fetch_response_partition in = {
                .last_stable_offset = c->stable_end,
                .aborted_transactions = {&aborted, c->aborted_a >= 0},
                .records = build_log(&source, c->source, codec)};
            struct translation result;
            assert_int_equal(translate_batches(&in, c->from, &append, &result, NULL), ERR_NONE);
            describe_append(&append, codec, &text);
            assert_string_equal((const char *)text.data, c->append);
            const char *last = strrchr(c->append, '-');
            assert_int_equal(result.next_offset,
                             last != NULL ? strtoll(last + 1, NULL, 10) + 1 : c->from);
        }
    }
}

static void a_bad_batch_ends_the_append_and_is_named_when_it_comes_first(UNUSED void **state)
{
    LOCAL_BYTES(source);
    LOCAL_BYTES(append);
    struct translation result;
    struct err_text text;
    struct fetch_response_partition in = {.last_stable_offset = 10,
                                          .records = build_log(&source, "d0-4 d5-9", BATCH_LZ4)};
    in.records.size--;
    assert_int_equal(translate_batches(&in, 0, &append, &result, &text), ERR_NONE);
    assert_true(result.next_offset == 5 && result.leader_epoch == 7);

    in.records.size++;
    source.data[source.size - 1] ^= 1;
    assert_int_equal(translate_batches(&in, 0, &append, &result, &text), ERR_NONE);
    assert_int_equal(result.next_offset, 5);
    assert_int_equal(translate_batches(&in, 5, &append, &result, &text), ERR_CORRUPT);
    assert_non_null(strstr(text.text, "offset 5 cannot be copied: it does not match its checksum"));

    enum { MAGIC_AT = 16 };
    source.data[MAGIC_AT] = 1;
    assert_int_equal(translate_batches(&in, 0, &append, &result, &text), ERR_UNSUPPORTED);
    assert_non_null(strstr(text.text, "message format v0 or v1"));
}

static void the_last_record_or_marker_is_compared(UNUSED void **state)
{
    static const struct {
        const char *copied; /* The source when it was copied. */
        const char *source;
        enum continuity expected;
    } cases[] = {
        {"d0-9", "d0-9 d10", CONTINUITY_SAME},
        {"d0-9", "d5-12", CONTINUITY_SAME}, /* Some services form their batches anew. */
        {"d0-9", "o0-9", CONTINUITY_DIFFERENT},
        {"d0-9", "A9", CONTINUITY_DIFFERENT},
        {"d0-9", "d12", CONTINUITY_ABSENT},
        {"a0-9", "e0-9", CONTINUITY_ABSENT},
        {"d0-9", "d0-8", CONTINUITY_NO_BATCH},
        {"a0-8 A9", "A9", CONTINUITY_SAME},
        {"a0-8 A9", "d9", CONTINUITY_DIFFERENT},
        {"a0-8 A9", "a9-10", CONTINUITY_DIFFERENT},
        {"a0-8 A9", "d10", CONTINUITY_ABSENT},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        LOCAL_BYTES(copied);
        LOCAL_BYTES(copy);
        LOCAL_BYTES(source);
        struct translation result;
        struct fingerprint fingerprint;
        struct fetch_response_partition in = {.last_stable_offset = 10,
                                              .records = build_log(&copied, c->copied, BATCH_GZIP)};
        assert_int_equal(translate_batches(&in, 0, &copy, &result, NULL), ERR_NONE);
        assert_true(continuity_take_fingerprint(
            (struct wire_records){copy.data, (int32_t)copy.size, NULL}, 10, &fingerprint));
        assert_int_equal(fingerprint.offset, 9);
        if (continuity_compare(&fingerprint, build_log(&source, c->source, BATCH_ZSTD)) !=
            c->expected) {
            fail_msg("copied %s, and the source has %s", c->copied, c->source);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(batches_keep_their_offsets_and_gaps_are_filled),
        cmocka_unit_test(a_bad_batch_ends_the_append_and_is_named_when_it_comes_first),
        cmocka_unit_test(the_last_record_or_marker_is_compared)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
