/* Tests of the four compression codecs: round trips, output of other libraries, corrupt input and
 * decompression bombs. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdbool.h>
#include <string.h>

#include <cmocka.h>
#include <zlib.h>
#include <zstd.h>

#include "common/base/mem.h"
#include "common/wire/decompress.h"
#include "tests/support/rng.h"
#include "common/wire/compress.h"
#include "tests/support/test_main.h"
#include "tests/unit/wire/hex.h"

static const char *const codec_names[] = {"plain", "gzip", "snappy", "lz4", "zstd"};

/* Generates a repeating pattern in which each byte is random with probability `noise` / 256. */
static struct bytes make_plain(size_t size, unsigned noise)
{
    struct rng rng;
    struct bytes plain = {0};
    rng_seed(&rng, size + noise);
    if (size > 0) {
        bytes_extend(&plain, size);
    }
    for (size_t i = 0; i < size; i++) {
        bool is_random = rng_below(&rng, 256) < noise;
        plain.data[i] = is_random ? (uint8_t)rng_below(&rng, 256) : (uint8_t)("barnabas"[i % 8]);
    }
    return plain;
}

static struct bytes compress_bytes(enum batch_codec codec, const struct bytes *plain)
{
    struct bytes out = {0};
    assert_int_equal(batch_compress(codec, plain->data, plain->size, &out, NULL), ERR_NONE);
    return out;
}

static void test_round_trips(void **state)
{
    (void)state;
    static const size_t sizes[] = {1,     2,     100,   32767,  32768,   32769,
                                   65535, 65536, 65537, 200000, 1 << 20, (4 << 20) + 5};
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        for (size_t i = 0; i < sizeof sizes / sizeof sizes[0] * 2; i++) {
            struct bytes plain = make_plain(sizes[i / 2], i % 2 == 0 ? 4 : 256);
            struct bytes compressed = compress_bytes(codec, &plain);
            struct bytes back = {0};
            bytes_append(&back, "front", 5); /* existing output does not count toward the limit */
            assert_int_equal(
                batch_decompress(codec, compressed.data, compressed.size, plain.size, &back, NULL),
                ERR_NONE);
            assert_int_equal(back.size, 5 + plain.size);
            assert_memory_equal(back.data, "front", 5);
            assert_memory_equal(back.data + 5, plain.data, plain.size);

            struct bytes less = {0};
            struct err_text text = {""};
            assert_int_equal(batch_decompress(codec, compressed.data, compressed.size,
                                              plain.size - 1, &less, &text),
                             ERR_TOO_LARGE);
            assert_non_null(strstr(text.text, codec_names[codec]));
            bytes_free(&less);
            bytes_free(&back);
            bytes_free(&compressed);
            bytes_free(&plain);
        }
    }
}

static void test_empty_input(void **state)
{
    (void)state;
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct bytes out = {0};
        struct bytes back = {0};
        assert_int_equal(batch_compress(codec, "", 0, &out, NULL), ERR_NONE);
        assert_int_equal(batch_decompress(codec, out.size > 0 ? (const void *)out.data : "",
                                          out.size, 0, &back, NULL),
                         ERR_NONE);
        assert_int_equal(back.size, 0);
        bytes_free(&back);
        bytes_free(&out);
    }
}

static void test_no_limit(void **state)
{
    (void)state;
    struct bytes plain = make_plain(100000, 8);
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct bytes compressed = compress_bytes(codec, &plain);
        struct bytes back = {0};
        assert_int_equal(
            batch_decompress(codec, compressed.data, compressed.size, SIZE_MAX, &back, NULL),
            ERR_NONE);
        assert_int_equal(back.size, plain.size);
        bytes_free(&back);
        bytes_free(&compressed);
    }
    bytes_free(&plain);
}

/* The vectors come from Python's gzip and from the snappy, lz4 and zstd format specifications. */
static void test_reads_foreign_streams(void **state)
{
    (void)state;
    static const struct {
        enum batch_codec codec;
        const char *hex;
        const char *plain;
    } rows[] = {
        {BATCH_GZIP, "1f8b08000000000002ff cb48cdc9c90700 86a61036 05000000", "hello"},
        /* two concatenated gzip members */
        {BATCH_GZIP,
         "1f8b08000000000002ff cb48cdc9c90700 86a61036 05000000"
         "1f8b08000000000002ff cb48cdc9c90700 86a61036 05000000",
         "hellohello"},
        /* a stored (uncompressed) deflate block */
        {BATCH_GZIP, "1f8b0800000000000003 01 0500 faff 68656c6c6f 86a61036 05000000", "hello"},
        /* snappy without xerial framing, as librdkafka writes it: one 5-byte literal */
        {BATCH_SNAPPY, "05 10 68656c6c6f", "hello"},
        /* a snappy back-reference: the literal "ab", then 6 bytes copied from 2 bytes back */
        {BATCH_SNAPPY, "08 04 6162 09 02", "abababab"},
        /* snappy with the Java client's xerial framing: two blocks, the second one empty */
        {BATCH_SNAPPY, "82534e4150505900 00000001 00000001 00000007 05 10 68656c6c6f 00000001 00",
         "hello"},
        {BATCH_SNAPPY, "82534e4150505900 00000001 00000001", ""},
        /* an lz4 frame with independent 64 KiB blocks that holds one uncompressed block */
        {BATCH_LZ4, "04224d18 60 40 82 05000080 68656c6c6f 00000000", "hello"},
        /* lz4 with linked blocks */
        {BATCH_LZ4, "04224d18 40 40 c0 05000080 68656c6c6f 00000000", "hello"},
        /* zstd: a 5-byte single-segment frame with a raw block, then one with an RLE block */
        {BATCH_ZSTD, "28b52ffd 20 05 290000 68656c6c6f", "hello"},
        {BATCH_ZSTD, "28b52ffd 20 05 2b0000 61", "aaaaa"},
        /* two concatenated zstd frames */
        {BATCH_ZSTD, "28b52ffd 20 05 290000 68656c6c6f 28b52ffd 20 05 2b0000 61", "helloaaaaa"},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes compressed = hex_bytes(rows[i].hex);
        struct bytes back = {0};
        struct err_text text = {""};
        enum err error =
            batch_decompress(rows[i].codec, compressed.data, compressed.size, 100, &back, &text);
        if (error != ERR_NONE || back.size != strlen(rows[i].plain) ||
            (back.size > 0 && memcmp(back.data, rows[i].plain, back.size) != 0)) {
            fail_msg("%s: %s", rows[i].hex, text.text);
        }
        bytes_free(&back);
        bytes_free(&compressed);
    }
}

/* Kafka's Java client needs the xerial header for snappy, and independent blocks for lz4. */
static void test_writes_what_java_reads(void **state)
{
    (void)state;
    struct bytes plain = make_plain(200000, 4);
    struct bytes compressed = compress_bytes(BATCH_SNAPPY, &plain);
    hex_assert(compressed.data, 16, "82534e4150505900 00000001 00000001");
    bytes_free(&compressed);
    compressed = compress_bytes(BATCH_LZ4, &plain);
    hex_assert(compressed.data, 7, "04224d18 60 40 82");
    bytes_free(&compressed);
    bytes_free(&plain);
}

static void test_corrupt_input(void **state)
{
    (void)state;
    struct bytes plain = make_plain(70000, 16);
    struct rng rng;
    rng_seed(&rng, 7);
    for (enum batch_codec codec = BATCH_GZIP; codec <= BATCH_ZSTD; codec++) {
        struct bytes compressed = compress_bytes(codec, &plain);
        for (size_t i = 0; i < 400; i++) {
            size_t size = i < 200 ? rng_below(&rng, compressed.size) : compressed.size;
            uint8_t *corrupted = mem_alloc(size + 1);
            memcpy(corrupted, compressed.data, size);
            if (i >= 200) {
                corrupted[rng_below(&rng, size)] ^= (uint8_t)(1 + rng_below(&rng, 255));
            }
            struct bytes out = {0};
            struct err_text text = {""};
            enum err error = batch_decompress(codec, corrupted, size, 100000, &out, &text);
            assert_true(error == ERR_NONE || error == ERR_CORRUPT || error == ERR_TOO_LARGE);
            assert_true((error == ERR_NONE) == (text.text[0] == '\0'));
            assert_true(out.size <= 100001);
            if (i < 200) { /* truncated input must never yield the full output */
                assert_true(error != ERR_NONE || out.size < plain.size);
            }
            bytes_free(&out);
            mem_free(corrupted);
        }
        bytes_free(&compressed);
    }
    bytes_free(&plain);
}

static void test_trailing_bytes(void **state)
{
    (void)state;
    struct bytes plain = make_plain(1000, 16);
    for (enum batch_codec codec = BATCH_GZIP; codec <= BATCH_ZSTD; codec++) {
        struct bytes compressed = compress_bytes(codec, &plain);
        bytes_append(&compressed, "\xff\xff\xff\xff\xff", 5);
        struct bytes out = {0};
        assert_int_equal(
            batch_decompress(codec, compressed.data, compressed.size, 100000, &out, NULL),
            ERR_CORRUPT);
        bytes_free(&out);
        bytes_free(&compressed);
    }
    bytes_free(&plain);
}

/* Highly compressed data, 64 MiB of one byte, must not be decompressed or allocated far beyond the
 * limit. */
static void test_bombs(void **state)
{
    (void)state;
    struct bytes plain = {0};
    memset(bytes_extend(&plain, 64 << 20), 'x', 64 << 20);
    for (enum batch_codec codec = BATCH_GZIP; codec <= BATCH_ZSTD; codec++) {
        struct bytes compressed = compress_bytes(codec, &plain);
        struct bytes out = {0};
        assert_int_equal(
            batch_decompress(codec, compressed.data, compressed.size, 1 << 20, &out, NULL),
            ERR_TOO_LARGE);
        assert_true(out.size <= (1 << 20) + 1);
        assert_true(out.capacity <= 4 << 20);
        bytes_free(&out);
        bytes_free(&compressed);
    }
    bytes_free(&plain);
}

/* The check against snappy decompression bombs must accept the highest valid compression ratio,
 * which is a one-byte literal followed only by 64-byte back-references. */
static void test_the_densest_snappy_block(void **state)
{
    (void)state;
    enum { COPIES = 1000, PLAIN = 1 + 64 * COPIES };
    struct bytes compressed = hex_bytes("81f403 00 61"); /* length 64001, then the literal "a" */
    for (int i = 0; i < COPIES; i++) {
        bytes_append(&compressed, "\xfe\x01\x00", 3);
    }
    struct bytes out = {0};
    assert_int_equal(
        batch_decompress(BATCH_SNAPPY, compressed.data, compressed.size, PLAIN, &out, NULL),
        ERR_NONE);
    assert_int_equal(out.size, PLAIN);
    bytes_free(&out);
    /* Change the declared length to 128001 bytes, more than this input could expand to. The block
     * must be rejected before any output is allocated. */
    memcpy(compressed.data, "\x81\xe8\x07", 3);
    assert_int_equal(
        batch_decompress(BATCH_SNAPPY, compressed.data, compressed.size, 1 << 20, &out, NULL),
        ERR_CORRUPT);
    assert_int_equal(out.capacity, 0);
    bytes_free(&compressed);
}

/* A failed decompression leaves the output buffer at its previous size. */
static void test_failure_appends_nothing(void **state)
{
    (void)state;
    struct bytes plain = make_plain(200000, 64);
    for (enum batch_codec codec = BATCH_NONE; codec <= BATCH_ZSTD; codec++) {
        struct bytes compressed = compress_bytes(codec, &plain);
        struct bytes out = {0};
        bytes_append(&out, "front", 5);
        assert_int_equal(
            batch_decompress(codec, compressed.data, compressed.size, 150000, &out, NULL),
            ERR_TOO_LARGE);
        assert_int_equal(out.size, 5);
        if (codec != BATCH_NONE) {
            assert_int_equal(
                batch_decompress(codec, compressed.data, compressed.size - 1, 1 << 20, &out, NULL),
                ERR_CORRUPT);
            assert_int_equal(out.size, 5);
        }
        bytes_free(&out);
        bytes_free(&compressed);
    }
    bytes_free(&plain);
}

/* A false declared length must not cause a large allocation. */
static void test_declared_lengths(void **state)
{
    (void)state;
    static const struct {
        enum batch_codec codec;
        const char *hex;
        enum err error;
    } rows[] = {
        {BATCH_SNAPPY, "ffffffff0f 10 68656c6c6f", ERR_TOO_LARGE},
        {BATCH_SNAPPY, "8080808004 10 68656c6c6f", ERR_CORRUPT}, /* falsely declares 1 GiB */
        {BATCH_SNAPPY, "82534e4150505900 00000001 00000001 7fffffff 00", ERR_CORRUPT},
        {BATCH_SNAPPY, "82534e4150505900 00000001 00000001 000000", ERR_CORRUPT},
        {BATCH_SNAPPY, "", ERR_CORRUPT},
        /* zstd frames that declare 1 GiB of content and a 2 GiB window */
        {BATCH_ZSTD, "28b52ffd a0 00000040 290000 68656c6c6f", ERR_CORRUPT},
        {BATCH_ZSTD, "28b52ffd 00 a8 290000 68656c6c6f", ERR_CORRUPT},
        /* an lz4 block that exceeds the maximum block size */
        {BATCH_LZ4, "04224d18 60 40 82 ffffff7f 00", ERR_CORRUPT},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct bytes compressed = hex_bytes(rows[i].hex);
        struct bytes out = {0};
        assert_int_equal(batch_decompress(rows[i].codec,
                                          compressed.size > 0 ? (const void *)compressed.data : "",
                                          compressed.size, (size_t)2 << 30, &out, NULL),
                         rows[i].error);
        assert_true(out.capacity <= 1 << 20);
        bytes_free(&out);
        bytes_free(&compressed);
    }
}

static void test_unknown_codecs(void **state)
{
    (void)state;
    struct bytes out = {0};
    struct err_text text = {""};
    assert_int_equal(batch_decompress((enum batch_codec)5, "x", 1, 10, &out, &text),
                     ERR_UNSUPPORTED);
    assert_string_equal(text.text, "compression codec 5 is not known");
    assert_int_equal(batch_compress((enum batch_codec)7, "x", 1, &out, &text), ERR_UNSUPPORTED);
    assert_string_equal(text.text, "compression codec 7 is not known");
    assert_int_equal(out.size, 0);
}

static struct bytes compress_with_window(const struct bytes *plain, int window_log)
{
    struct bytes out = {0};
    size_t capacity = ZSTD_compressBound(plain->size);
    ZSTD_CCtx *zstd = ZSTD_createCCtx();
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_contentSizeFlag, 0);
    ZSTD_CCtx_setParameter(zstd, ZSTD_c_windowLog, window_log);
    uint8_t *to = bytes_extend(&out, capacity);
    out.size = ZSTD_compress2(zstd, to, capacity, plain->data, plain->size);
    assert_false(ZSTD_isError(out.size));
    ZSTD_freeCCtx(zstd);
    return out;
}

static enum err check_zstd(const struct bytes *compressed)
{
    struct bytes out = {0};
    enum err error =
        batch_decompress(BATCH_ZSTD, compressed->data, compressed->size, SIZE_MAX, &out, NULL);
    bytes_free(&out);
    return error;
}

/* A frame must declare a window that covers its matches (RFC 8878, 3.1.1.1.2). A consumer with a
 * new libzstd 1.5.4 context reports an error for this one, so the broker must always reject it. */
static void test_zstd_result_does_not_depend_on_earlier_batches(void **state)
{
    (void)state;
    enum { REPEATED_BYTES = 1000, GAP_BYTES = 900000, WINDOW_AT = 5 };
    struct bytes plain = make_plain(REPEATED_BYTES, 256);
    memset(bytes_extend(&plain, GAP_BYTES), 0, GAP_BYTES);
    uint8_t *repetition = bytes_extend(&plain, REPEATED_BYTES);
    memcpy(repetition, plain.data, REPEATED_BYTES);
    struct bytes narrow = compress_with_window(&plain, 17);
    struct bytes wide = compress_with_window(&plain, 20);
    struct bytes malformed = compress_with_window(&plain, 20);
    malformed.data[WINDOW_AT] = narrow.data[WINDOW_AT];
    struct bytes two_frames = compress_with_window(&plain, 17);
    bytes_append(&two_frames, wide.data, wide.size);

    struct bytes *earlier[] = {&narrow, &wide, &two_frames};
    for (size_t i = 0; i < sizeof earlier / sizeof earlier[0]; i++) {
        assert_int_equal(check_zstd(earlier[i]), ERR_NONE);
        assert_int_equal(check_zstd(&malformed), ERR_CORRUPT);
        bytes_free(earlier[i]);
    }
    bytes_free(&malformed);
    bytes_free(&plain);
}

static void test_spare_zstd_contexts_stay_within_their_limit(void **state)
{
    (void)state;
    enum { LIMIT_BYTES = 4 << 20, AT_ONCE = 8 };
    decompressor_set_spare_limit(LIMIT_BYTES);
    struct bytes plain = make_plain(2 << 20, 0);
    for (int round = 0; round < 4; round++) {
        struct bytes frame = compress_with_window(&plain, 20 - round / 2);
        struct decompressor *all[AT_ONCE];
        struct bytes out = {0};
        for (int i = 0; i < AT_ONCE; i++) {
            all[i] = decompressor_new(BATCH_ZSTD, frame.data, frame.size, SIZE_MAX);
            assert_int_equal(decompressor_read(all[i], &out, NULL), ERR_NONE);
        }
        if (round == 1) { /* All the spares of the first round are in use. */
            assert_int_equal(decompressor_spare_bytes(), 0);
        }
        for (int i = 0; i < AT_ONCE; i++) {
            decompressor_free(all[i]);
        }
        assert_in_range(decompressor_spare_bytes(), LIMIT_BYTES / 2, LIMIT_BYTES);
        bytes_free(&out);
        bytes_free(&frame);
    }
    bytes_free(&plain);
}

static enum err inflate_bytes(const struct bytes *compressed, const struct bytes *expected)
{
    LOCAL_BYTES(back);
    enum err e =
        batch_decompress(BATCH_GZIP, compressed->data, compressed->size, SIZE_MAX, &back, NULL);
    if (e == ERR_NONE) {
        assert_int_equal(back.size, expected->size);
        assert_true(back.size == 0 || memcmp(back.data, expected->data, back.size) == 0);
    }
    return e;
}

static void test_zlib_reads_the_fast_gzip(UNUSED void **state)
{
    static const size_t sizes[] = {0, 1, 300, 32767, 32768, 32769, 65536, 300000};
    for (size_t i = 0; i < 2 * ARRAY_LENGTH(sizes); i++) {
        struct bytes plain = make_plain(sizes[i / 2], i % 2 == 0 ? 4 : 256);
        LOCAL_BYTES(compressed);
        struct compressor *c =
            compressor_new(BATCH_GZIP, COMPRESSION_FAST_GZIP_LEVEL, plain.size, &compressed);
        compressor_write(c, plain.data, plain.size);
        compressor_finish(c);
        assert_int_equal(inflate_bytes(&compressed, &plain), ERR_NONE);
        assert_true(compressed.size < (i % 2 == 0 ? plain.size / 5 : plain.size * 101 / 100) + 200);
        bytes_free(&plain);
    }
}

/* The second of two members has a CRC of its header, which Java checks. */
static void test_every_gzip_checksum_is_checked(UNUSED void **state)
{
    enum { HEADER_BYTES = 10, TRAILER_BYTES = 8, FLAGS_AT = 3, HAS_HEADER_CRC = 2 };
    struct bytes plain = make_plain(1000, 16);
    struct bytes member = compress_bytes(BATCH_GZIP, &plain);
    LOCAL_BYTES(both);
    LOCAL_BYTES(twice);
    bytes_append(&both, member.data, member.size);
    member.data[FLAGS_AT] |= HAS_HEADER_CRC;
    uLong header_crc = crc32(0, member.data, HEADER_BYTES);
    bytes_append(&both, member.data, HEADER_BYTES);
    bytes_append(&both, (uint8_t[]){(uint8_t)header_crc, (uint8_t)(header_crc >> 8)}, 2);
    bytes_append(&both, member.data + HEADER_BYTES, member.size - HEADER_BYTES);
    bytes_append(&twice, plain.data, plain.size);
    bytes_append(&twice, plain.data, plain.size);
    assert_int_equal(inflate_bytes(&both, &twice), ERR_NONE);
    for (size_t i = 0; i < TRAILER_BYTES; i++) {
        size_t places[] = {member.size - 1 - i, member.size + HEADER_BYTES + i % 2,
                           both.size - 1 - i};
        FOR_EACH(at, places, ARRAY_LENGTH(places)) {
            both.data[*at] ^= 1;
            assert_int_equal(inflate_bytes(&both, &twice), ERR_CORRUPT);
            both.data[*at] ^= 1;
        }
    }
    bytes_free(&member);
    bytes_free(&plain);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_round_trips)),
        cmocka_unit_test(test_empty_input),
        cmocka_unit_test(test_no_limit),
        cmocka_unit_test(test_reads_foreign_streams),
        cmocka_unit_test(test_writes_what_java_reads),
        SLOW_TEST(cmocka_unit_test(test_corrupt_input)),
        cmocka_unit_test(test_trailing_bytes),
        SLOW_TEST(cmocka_unit_test(test_bombs)),
        cmocka_unit_test(test_the_densest_snappy_block),
        cmocka_unit_test(test_failure_appends_nothing),
        cmocka_unit_test(test_declared_lengths),
        cmocka_unit_test(test_unknown_codecs),
        cmocka_unit_test(test_zstd_result_does_not_depend_on_earlier_batches),
        cmocka_unit_test(test_spare_zstd_contexts_stay_within_their_limit),
        cmocka_unit_test(test_zlib_reads_the_fast_gzip),
        cmocka_unit_test(test_every_gzip_checksum_is_checked),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
