/* Tests which records are marked as different from their neighbours. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/features/records/scan/record_census.h"
#include "tests/support/test_main.h"

#define BYTES(text)                                                                                \
    {                                                                                              \
        (const uint8_t *)(text), sizeof(text) - 1                                                  \
    }
#define KEY    .key.raw = BYTES("k")
#define FRAMED BYTES("\0\0\0\0\7data")
#define GUID   BYTES("\1abcdefghijklmnop")

static struct record_header schema_header = {{"__value_schema_id", 17}, GUID};

/* clang-format off */
static const struct message samples[] = {
    ['j'] = {KEY, .value.raw = BYTES("{\"n\": 123456789012345678901234567890}")},
    ['c'] = {KEY, .value.raw = BYTES("{\"n\": ")},
    ['t'] = {KEY, .value.raw = BYTES("text")},
    ['e'] = {KEY, .value.raw = BYTES("")},
    ['b'] = {KEY, .value.raw = BYTES("\xff\2")},
    ['n'] = {KEY, .value.raw = {NULL, -1}},
    ['k'] = {.key.raw = {NULL, -1}, .value.raw = BYTES("{}")},
    ['l'] = {.key.raw = FRAMED, .value.raw = BYTES("{}")},
    ['L'] = {.key = {FRAMED, .decoded = BYTES("1")}, .value.raw = BYTES("{}")},
    ['s'] = {KEY, .value.raw = FRAMED},
    ['S'] = {KEY, .value = {FRAMED, .decoded = BYTES("{}")}},
    ['g'] = {KEY, .value.raw = GUID},
    ['h'] = {KEY, .value.raw = BYTES("\2"), .headers = &schema_header, .header_count = 1},
    ['m'] = {.is_marker = true},
};

/* Each letter is a sample. `marks` has a ^ below each record that is expected to get `text`. */
static const struct {
    const char *records;
    const char *marks;
    const char *text;
} cases[] = {
    {"jjjjj", "", ""},
    {"tjj", "^", "not JSON"},
    {"jt", "", ""},
    {"jjcj", "  ^", "not JSON"},
    {"jejj", " ^", "not JSON"},
    {"jmtmjm", "  ^", "not JSON"},
    {"tbjjjj", "^^", "not JSON"},
    {"ttjjj", "", ""},
    {"jtjtjtb", "      ^", "not text"},
    {"jbsjbstn", "       ^", "null value"},
    {"jnjnjn", "", ""},
    {"nnnnj", "", ""},
    {"jjkj", "  ^", "no key"},
    {"kkjk", "", ""},
    {"bbtb", "", ""},
    {"ttjt", "", ""},
    {"sjss", " ^", "no schema"},
    {"SSbS", "  ^", "no schema"},
    {"hhbh", "  ^", "no schema"},
    {"sgsshs", " ^  ^", "other schema framing"},
    {"sgsgsg", "", ""},
    {"SSsS", "  ^", "undecodable value"},
    {"ssss", "", ""},
    {"lljl", "", ""},
    {"LLjL", "  ^", "undecodable key"},
};
/* clang-format on */

static void test_marks(UNUSED void **state)
{
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct record_census census = {0};
        for (const char *at = c->records; *at != '\0'; at++) {
            record_census_add(&census, record_census_classify(&samples[(int)*at]));
        }
        for (size_t i = 0; c->records[i] != '\0'; i++) {
            const char *expected = i < strlen(c->marks) && c->marks[i] == '^' ? c->text : NULL;
            const char *mark =
                record_census_judge(&census, record_census_classify(&samples[(int)c->records[i]]));
            if (!str_equal(mark, expected)) {
                fail_msg("%s, record %zu: %s", c->records, i, text_or(mark, "no mark"));
            }
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_marks)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
