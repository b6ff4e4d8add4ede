#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/base64.h"
#include "tests/support/test_main.h"

static size_t decode(const char *text, uint8_t *to, size_t capacity)
{
    return base64_decode((struct slice){.data = (const uint8_t *)text, .size = strlen(text)}, to,
                         capacity);
}

/* Source: RFC 4648, section 10. */
static void matches_the_vectors_of_the_rfc(UNUSED void **state)
{
    static const char *const texts[] = {"Zg==", "Zm8=", "Zm9v", "Zm9vYg==", "Zm9vYmE=", "Zm9vYmFy"};
    for (size_t size = 1; size <= ARRAY_LENGTH(texts); size++) {
        LOCAL_BYTES(text);
        base64_append(&text, "foobar", size);
        assert_string_equal((const char *)text.data, texts[size - 1]);
        assert_int_equal(text.size, strlen(texts[size - 1]));
        AUTO_FREE uint8_t *data = mem_alloc(size);
        assert_int_equal(decode(texts[size - 1], data, size), size);
        assert_memory_equal(data, "foobar", size);
        assert_int_equal(decode(texts[size - 1], data, size - 1), 0);
    }
}

static void appends_to_what_is_there(UNUSED void **state)
{
    LOCAL_BYTES(out);
    base64_append(&out, nullptr, 0);
    base64_append(&out, "\xfb\xff", 2);
    base64_append_url_safe(&out, "\xfb\xff", 2);
    assert_string_equal((const char *)out.data, "+/8=-_8");
    assert_true(base64_append_decoded(&out, "Zm8="));
    assert_false(base64_append_decoded(&out, "Zm8"));
    assert_int_equal(out.size, 9);
    assert_memory_equal(out.data, "+/8=-_8fo", 9);
}

static void ignores_spare_bits_and_refuses_other_text(UNUSED void **state)
{
    uint8_t data[8];
    assert_int_equal(decode("Zh==", data, sizeof data), 1);
    assert_int_equal(data[0], 'f');
    static const char *const wrong[] = {"",     "Zg",   "Z===",     "====",    "Zg=g",
                                        "Z g=", "-_8=", "Zg==Zg==", "Zm9\xe9", "Zm9\xe9Zm9v"};
    FOR_EACH(text, wrong, ARRAY_LENGTH(wrong)) {
        assert_int_equal(decode(*text, data, sizeof data), 0);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(matches_the_vectors_of_the_rfc),
        cmocka_unit_test(appends_to_what_is_there),
        cmocka_unit_test(ignores_spare_bits_and_refuses_other_text),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
