/* Compares the parser of records' JSON with Jansson, and the digits of numbers with libc's. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>
#include <math.h>

#include "console/features/records/formats/json_input.h"
#include "console/features/records/formats/json_tree.h"
#include "console/features/records/formats/message.h"
#include "console/features/records/formats/real_digits.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

static int count_trials()
{
    return test_main_is_quick() ? 10'000 : 200'000;
}

static void expect_problem(const char *json, const char *expected)
{
    LOCAL_ARENA(arena);
    struct err_text error;
    assert_null(json_tree_parse(message_text_bytes(json), &arena, &error));
    assert_string_equal(error.text, expected);
}

static void test_a_mistake_has_a_cause_and_a_position(UNUSED void **state)
{
    expect_problem("", "it is empty");
    expect_problem("{\"a\":1,}", "expected a name in double quotes at byte 8");
    expect_problem("{\"a\" 1}", "expected a colon at byte 6");
    expect_problem("[1,]", "expected a value at byte 4");
    expect_problem("[01]", "expected a comma or ] at byte 3");
    expect_problem("[1.]", "expected a digit at byte 4");
    expect_problem("{\"a\":\"b", "a string lacks its closing quote at the end");
    expect_problem("\"C:\\dir\"", "a backslash must begin an escape such as \\n or \\\\ at byte 5");
    expect_problem("\"\xe9t\xe9\"", "the text is not UTF-8 at byte 2");
    expect_problem("\"\\ud83d\"", "half of a UTF-16 surrogate pair is missing at byte 8");
    expect_problem("1 2", "other text follows the value at byte 3");
}

static void test_nesting_is_limited(UNUSED void **state)
{
    char text[2 * (JSON_TREE_MAX_DEPTH + 1)];
    memset(text, '[', sizeof text / 2);
    memset(text + sizeof text / 2, ']', sizeof text / 2);
    assert_true(json_input_check((struct wire_bytes){(uint8_t *)text + 1, sizeof text - 2}, NULL));
    assert_false(json_input_check((struct wire_bytes){(uint8_t *)text, sizeof text}, NULL));
}

/* Replaces the offsets in a tree of json_input_parse() with the numbers, as doubles. */
static json_t *with_doubles(const struct json_input *in, json_t *value)
{
    if (json_is_integer(value)) {
        return json_real(strtod(json_input_digits(in, value), nullptr));
    }
    JSON_FOR_EACH(item, value) {
        json_array_set_new(value, item_index, with_doubles(in, item));
    }
    JSON_FOR_EACH_KEY(key, value) {
        json_object_set_new(value, key, with_doubles(in, json_object_get(value, key)));
    }
    return json_incref(value);
}

static void edit_randomly(struct rng *rng, struct bytes *text)
{
    static const char *const pieces[] = {
        "{",    "}",       "[",       "]",       ",",       ":",    "\"",       "\\",
        " ",    "\n",      "\t",      "\f",      "0",       "7",    "-",        "+",
        ".",    "e",       "E",       "u",       "null",    "true", "\"a\":1,", "\\u",
        "\\/",  "\\u0000", "\\ud83d", "\\uDE00", "\\u07Ff", "\x7f", "\xc3",     "\xed\xa0\x80",
        "\x80", "\xc0\x80"};
    const char *piece = pieces[rng_below(rng, ARRAY_LENGTH(pieces))];
    size_t at = rng_below(rng, text->size + 1);
    size_t removed = rng_below(rng, 3);
    removed = MIN(removed, text->size - at);
    struct bytes edited = {};
    bytes_append(&edited, text->data, at);
    bytes_append_text(&edited, rng_below(rng, 4) == 0 ? "" : piece);
    bytes_append(&edited, text->data + at + removed, text->size - at - removed);
    bytes_free(text);
    *text = edited;
}

static void test_jansson_agrees_on_edited_documents(UNUSED void **state)
{
    enum {
        FLAGS = JSON_DECODE_ANY | JSON_ALLOW_NUL | JSON_REJECT_DUPLICATES | JSON_DECODE_INT_AS_REAL
    };
    static const char *const documents[] = {
        "{\"a\":[1,-0.5,2e+3,{}],\"b\\n\":{\"a\":null,\"c\":[[],true,false]}}",
        " [\"caf\xc3\xa9 \xe2\x82\xac \xf0\x9f\x98\x80\", \"\\u00e9\\u20AC\\ud83d\\ude00\"] ",
        "\"\\\"\\\\\\/\\b\\f\\n\\r\\t\\u0000\\u007f\\u0080\\u0800\\uffff\"", "-1234567.890E-12"};
    struct rng rng;
    rng_seed(&rng, 1);
    int accepted = 0;
    for (int trial = 0; trial < count_trials(); trial++) {
        LOCAL_ARENA(arena);
        LOCAL_BYTES(text);
        bytes_append_text(&text, documents[trial % (int)ARRAY_LENGTH(documents)]);
        for (uint64_t edits = rng_below(&rng, 3); edits > 0; edits--) {
            edit_randomly(&rng, &text);
        }
        json_error_t error;
        json_auto_t *expected = json_loadb((const char *)text.data, text.size, FLAGS, &error);
        if (expected == nullptr && json_error_code(&error) == json_error_numeric_overflow) {
            continue; /* Only Jansson has a largest number. */
        }
        struct json_input in = {.arena = &arena};
        json_auto_t *parsed = json_input_parse(&in, bytes_view(&text));
        json_auto_t *actual = parsed != nullptr ? with_doubles(&in, parsed) : nullptr;
        if (expected == nullptr ? parsed != nullptr : !json_equal(expected, actual)) {
            fail_msg("the parsers disagree on %.*s", (int)text.size, (const char *)text.data);
        }
        accepted += parsed != nullptr;
    }
    assert_in_range(accepted, count_trials() / 3, count_trials() * 2 / 3);
}

static void expect_digits_of_libc(double value, bool is_single)
{
    char expected[REAL_DIGITS_TEXT_BYTES];
    char actual[REAL_DIGITS_TEXT_BYTES];
    value = is_single ? (double)(float)value : value;
    for (int digits = is_single ? 6 : 15; digits <= 17; digits++) {
        assert_true(snprintf(expected, sizeof expected, "%.*g", digits, value) > 0);
        if ((is_single ? (double)strtof(expected, nullptr) : strtod(expected, nullptr)) == value) {
            break;
        }
    }
    size_t size = real_digits_format(value, is_single, actual);
    assert_string_equal(actual, expected);
    assert_int_equal(size, strlen(expected));
}

static void expect_digits_around(double value)
{
    for (int sign = -1; sign <= 1; sign += 2) {
        expect_digits_of_libc(sign * value, false);
        expect_digits_of_libc(nextafter(value, sign * (double)INFINITY), false);
        expect_digits_of_libc(sign * value, true);
        expect_digits_of_libc((double)nextafterf((float)value, (float)sign * INFINITY), true);
    }
}

static void test_digits_are_those_of_libc(UNUSED void **state)
{
    expect_digits_around(0);
    for (int exponent = -20; exponent <= 60; exponent++) {
        expect_digits_around(ldexp(1, exponent));
        expect_digits_around(pow(10, floor(exponent / 3.0)));
    }
    struct rng rng;
    rng_seed(&rng, 1);
    for (int trial = 0; trial < count_trials() / 16; trial++) {
        uint64_t dropped_bits = rng_below(&rng, 64);
        double significand = (double)(rng_next(&rng) >> dropped_bits);
        expect_digits_around(ldexp(significand, -(int)rng_below(&rng, 70)));
        expect_digits_around(significand / pow(10, (double)rng_below(&rng, 20)));
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_a_mistake_has_a_cause_and_a_position),
        cmocka_unit_test(test_nesting_is_limited),
        cmocka_unit_test(test_jansson_agrees_on_edited_documents),
        cmocka_unit_test(test_digits_are_those_of_libc),
    };
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
