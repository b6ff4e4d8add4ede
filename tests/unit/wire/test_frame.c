#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/mem.h"
#include "tests/support/rng.h"
#include "common/wire/frame.h"
#include "tests/support/test_main.h"
#include "tests/unit/wire/hex.h"

enum { MAX_FRAME = 100 << 20 };

/* Feeds the framer at most `step` bytes at a time. Returns the next frame, or NULL at the end of
 * the input. */
static struct buf *next_frame(struct framer *f, const uint8_t **at, const uint8_t *end, size_t step)
{
    struct buf *frame = NULL;
    while (frame == NULL && *at < end) {
        size_t chunk_size = (size_t)(end - *at) < step ? (size_t)(end - *at) : step;
        size_t used;
        assert_int_equal(framer_push(f, *at, chunk_size, &used, &frame, NULL), ERR_NONE);
        assert_true(used > 0 && used <= chunk_size);
        *at += used;
    }
    return frame;
}

static void test_frames_in_any_pieces(void **state)
{
    (void)state;
    struct bytes stream = hex_bytes("00000003 010203 00000000 00000001 ff 00000002 09");
    for (size_t step = 1; step <= stream.size; step++) {
        struct framer f;
        framer_init(&f, MAX_FRAME);
        const uint8_t *at = stream.data;
        const uint8_t *end = at + stream.size;
        static const char *const want[] = {"010203", "", "ff"};
        for (size_t i = 0; i < 3; i++) {
            struct buf *frame = next_frame(&f, &at, end, step);
            assert_non_null(frame);
            hex_assert(frame->data, frame->size, want[i]);
            buf_unref(frame);
        }
        assert_null(next_frame(&f, &at, end, step)); /* the last frame is incomplete */
        framer_free(&f);
    }
    bytes_free(&stream);
}

static void test_invalid_lengths(void **state)
{
    (void)state;
    static const struct {
        const char *hex;
        enum err error;
        const char *message;
    } rows[] = {
        {"80000000", ERR_INVALID, "-2147483648"},
        {"ffffffff", ERR_INVALID, "-1"},
        {"00000401", ERR_TOO_LARGE, "1025 bytes exceeds the limit of 1024"},
        {"7fffffff", ERR_TOO_LARGE, "2147483647"},
        {"15030300", ERR_UNSUPPORTED, "received TLS data on a plaintext connection"},
        {"16030102", ERR_UNSUPPORTED, "received TLS data"},
        {"50524f58", ERR_TOO_LARGE, "received a PROXY protocol header"},
        {"0d0a0d0a", ERR_TOO_LARGE, "received a PROXY protocol header"},
        {"47455420", ERR_TOO_LARGE, "received an HTTP request"},
        {"00000400", ERR_NONE, ""},
    };
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        struct framer f;
        framer_init(&f, 1024);
        struct bytes bytes = hex_bytes(rows[i].hex);
        struct err_text text = {""};
        struct buf *frame;
        size_t used;
        assert_int_equal(framer_push(&f, bytes.data, bytes.size, &used, &frame, &text),
                         rows[i].error);
        assert_null(frame);
        assert_non_null(strstr(text.text, rows[i].message));
        bytes_free(&bytes);
        framer_free(&f);
    }
}

/* The buffer grows with the received data, not with the declared frame length. */
static void test_buffer_grows_with_input(void **state)
{
    (void)state;
    struct framer f;
    framer_init(&f, MAX_FRAME);
    struct bytes head = hex_bytes("06400000"); /* a length prefix that declares 100 MiB */
    size_t used;
    struct buf *frame;
    assert_int_equal(framer_push(&f, head.data, head.size, &used, &frame, NULL), ERR_NONE);
    size_t got = 0;
    static uint8_t chunk[50000];
    while (got < 5000000) {
        assert_int_equal(framer_push(&f, chunk, sizeof chunk, &used, &frame, NULL), ERR_NONE);
        assert_int_equal(used, sizeof chunk);
        got += used;
        assert_true(f.frame->capacity <= 2 * got + 65536);
    }
    bytes_free(&head);
    framer_free(&f);
}

/* Reads randomly sized chunks directly into the frame buffer, which grows several times. */
static void test_reads_in_place(void **state)
{
    (void)state;
    enum { SIZE = 1000003 };
    struct rng rng;
    rng_seed(&rng, 3);
    uint8_t *body = mem_alloc(SIZE);
    for (size_t i = 0; i < SIZE; i++) {
        body[i] = (uint8_t)rng_next(&rng);
    }
    struct framer f;
    framer_init(&f, MAX_FRAME);
    struct bytes head = hex_bytes("000f4243");
    size_t used;
    struct buf *frame = NULL;
    assert_int_equal(framer_push(&f, head.data, head.size, &used, &frame, NULL), ERR_NONE);
    size_t got = 0;
    while (frame == NULL) {
        uint8_t *at;
        size_t space;
        framer_space(&f, &at, &space);
        assert_true(space > 0);
        assert_true(at >= f.frame->data && at + space <= f.frame->data + f.frame->capacity);
        size_t step = 1 + (size_t)rng_below(&rng, space);
        assert_true(got + step <= SIZE); /* the framer must not ask for bytes past the frame */
        memcpy(at, body + got, step);
        got += step;
        assert_int_equal(framer_advance(&f, step, &frame, NULL), ERR_NONE);
    }
    assert_int_equal(got, SIZE);
    assert_int_equal(frame->size, SIZE);
    assert_memory_equal(frame->data, body, SIZE);
    buf_unref(frame);
    bytes_free(&head);
    framer_free(&f);
    mem_free(body);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_frames_in_any_pieces),
        cmocka_unit_test(test_invalid_lengths),
        cmocka_unit_test(test_buffer_grows_with_input),
        cmocka_unit_test(test_reads_in_place),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
