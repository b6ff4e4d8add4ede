/* Tests the evaluation of jq expressions on records, through the worker process. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

#include "console/base/text_format.h"
#include "console/client/config/client_config.h"
#include "console/features/records/scan/jq_filter.h"
#include "tests/support/test_main.h"

/* `expected` is "match", "no match", the projection or the error, followed by any warning. */
static void assert_next(struct jq_filter *f, const char *expected)
{
    struct jq_result result;
    char text[TEXT_MAX] = "";
    do {
        jq_filter_next(f, &result);
    } while (result.outcome == JQ_PENDING);
    if (result.outcome == JQ_PROJECTION) {
        text_add(text, "%.*s", (int)result.projection.size, (const char *)result.projection.data);
    } else {
        text_add(text, "%s",
                 result.outcome == JQ_MATCH      ? "match"
                 : result.outcome == JQ_NO_MATCH ? "no match"
                                                 : result.reason.text);
    }
    if (result.is_inexact) {
        text_add(text, " (%s)", result.reason.text);
    }
    assert_string_equal(text, expected);
}

/* `cases` is an expression, then pairs of a value and its result, then NULL. */
static void assert_results(const struct settings *settings, const char *const cases[])
{
    struct jq_filter *f = jq_filter_new(cases[0], "orders", settings);
    for (int i = 1; cases[i] != NULL; i += 2) {
        jq_filter_submit(f, &(struct message){.key.raw = message_text_bytes(NULL),
                                              .value.raw = message_text_bytes(cases[i])});
    }
    for (int i = 1; cases[i] != NULL; i += 2) {
        assert_next(f, cases[i + 1]);
    }
    jq_filter_free(f);
}

#define EXPECT(...) assert_results(NULL, (const char *const[]){__VA_ARGS__, NULL})

static void test_input_object(void **state)
{
    (void)state;
    struct record_header headers[] = {message_parse_header("a=1"), message_parse_header("b=\x01"),
                                      message_parse_header("a"), message_parse_header("a=3")};
    struct message m = {.partition = 2,
                        .offset = INT64_MAX,
                        .timestamp_ms = -1,
                        .status = MESSAGE_ABORTED,
                        .key.raw = message_text_bytes("007"),
                        .value = {.raw = message_text_bytes("\x02"),
                                  .decoded = message_text_bytes("1"),
                                  .schema_id = 1},
                        .headers = headers,
                        .header_count = 4};
    struct jq_filter *f = jq_filter_new("[.]", "orders", NULL);
    jq_filter_submit(f, &m);
    assert_next(f, "[{\"topic\":\"orders\",\"partition\":2,\"offset\":9223372036854775807,"
                   "\"timestamp\":null,\"transaction\":\"aborted\","
                   "\"headers\":{\"a\":[\"1\",null,\"3\"],\"b\":\"0x01\"},\"key\":\"007\","
                   "\"value\":1,\"decoded\":{\"key\":\"text\",\"value\":\"schema\"}}]");
    jq_filter_free(f);
    EXPECT("[.value, .decoded.value, .key]", "[1]", "[[1],\"json\",null]", "[WARN] 1",
           "[\"[WARN] 1\",\"text\",null]", "", "[\"\",\"text\",null]", "\xff",
           "[\"0xff\",\"hex\",null]");
}

static void test_filters_projections_and_errors(void **state)
{
    (void)state;
    EXPECT("select(.value[] > 1)", "[1]", "no match", "[2,3]", "match", "text",
           "Cannot iterate over string (\"text\")", "[2]", "match");
    EXPECT(".value[]", "[1,\"a\\nb\",null]", "1\n\"a\\nb\"\nnull", "[]", "no match");
    EXPECT(
        ".value.a?", "[\"\\ud83d\"]",
        "cannot parse the value: Invalid \\uXXXX\\uXXXX surrogate pair escape at line 1, column 9");
    EXPECT("1, error({a: 1})", "", "{\"a\":1}");
}

static void test_wide_numbers_are_compared_and_copied_exactly(void **state)
{
    (void)state;
    EXPECT("select(.value[0] == 9007199254740993)", "[9007199254740992]", "no match",
           "[9007199254740993]", "match", "[9007199254740993.0]", "match", "[9007199254740994]",
           "no match");
    EXPECT(".value | map(. < -1234567890123456789)",
           "[-1234567890123456788,-1234567890123456789,-1234567890123456790,5]",
           "[false,false,true,false]");
    EXPECT(".value | sort", "[9223372036854775807,9223372036854775805,9223372036854775806,1e400]",
           "[9223372036854775805,9223372036854775806,9223372036854775807,1e400]",
           "[0.10000000000000000001,0.1,0.09999999999999999999,0,1e-400,100000000000000000000]",
           "[0,1e-400,0.09999999999999999999,0.1,0.10000000000000000001,100000000000000000000]");
    EXPECT(".value | {id, total: (.n * 2), s}",
           "{\"s\":\"\\\"12345678901234567890\",\"id\":1234567890123456789,\"n\":1.5}",
           "{\"id\":1234567890123456789,\"total\":3,\"s\":\"\\\"12345678901234567890\"}");
}

static void test_rounding_is_reported(void **state)
{
    (void)state;
    EXPECT("select(.value[0] % 10 == 3)", "[13]", "match", "[9007199254740993]",
           "no match (jq rounds 9007199254740993)", "[14]", "no match");
    EXPECT("\"id \\(.value[0])\"", "[-9007199254740993]",
           "\"id -9007199254740992\" (jq rounds -9007199254740993)");
    EXPECT(".value | tonumber", "12", "12", "9007199254740993",
           "9007199254740992 (jq rounds 9007199254740993)");
    EXPECT("select(.value[0] == (9007199254740992, 9007199254740993))", "[1]", "no match",
           "[9007199254740993]", "match (jq rounds 9007199254740993)");
}

static void test_the_environment_is_out_of_reach(void **state)
{
    (void)state;
    static const char *const invalid[][2] = {
        {"$ENV.PATH", "$ENV is not available"},
        {"\"a\\($ENV.PATH)\"", "$ENV is not available"},
        {"", "it is empty"},
        {"nothing", "nothing/0 is not defined"},
        {"import \"a\" as a; .", "syntax error, unexpected import"}};
    struct err_text error;
    for (size_t i = 0; i < sizeof invalid / sizeof *invalid; i++) {
        assert_false(jq_filter_check(invalid[i][0], &error));
        assert_non_null(strstr(error.text, invalid[i][1]));
    }
    EXPECT("1 as $ENVELOPE | [$ENVELOPE, \"\\\"$ENV\"] # comment", "", "[1,\"\\\"$ENV\"]");
    EXPECT("[(try input catch .), (try halt catch .), (try env catch .)] | debug | stderr", "",
           "[\"input is not available\",\"halt is not available\",\"env is not available\"]");
}

/* `work` is finite and small; only the lowered limit stops it. */
static void assert_limit(const char *name, const char *value, const char *work, const char *error)
{
    char expression[TEXT_MAX] = "";
    struct settings *settings = client_config_new();
    assert_int_equal(settings_set(settings, name, value, SETTING_FROM_FILE, "test", NULL),
                     ERR_NONE);
    if (strcmp(name, "jq.cpu.ms") != 0) {
        /* On a slow or emulated processor, the default limit on CPU time would be reached first. */
        assert_int_equal(
            settings_set(settings, "jq.cpu.ms", "60000", SETTING_FROM_FILE, "test", NULL),
            ERR_NONE);
    }
    text_add(expression, "if .value == \"work\" then %s else 1 end", work);
    assert_results(settings,
                   (const char *const[]){expression, "", "1", "work", error, "", "1", NULL});
    client_config_free(settings);
}

static void test_a_limit_fails_only_its_record(void **state)
{
    (void)state;
    assert_limit("jq.cpu.ms", "50", "reduce range(3000000) as $i (0; . + $i)",
                 "the expression exceeded its limit on CPU time; raise jq.cpu.ms in console.ini");
    assert_limit("jq.memory.mib", "8", "[range(300000) | [.]] | length",
                 "the expression exceeded its 8 MiB of memory; raise jq.memory.mib in console.ini");
    assert_limit("jq.output.mib", "1", "(\"x\" * 1000) as $text | range(1100) | $text",
                 "the expression exceeded its 1 MiB of output; raise jq.output.mib in console.ini");
}

/* The worker ends while it holds the results of earlier records, some of which it has sent. */
static void test_results_outlive_their_worker(UNUSED void **state)
{
    enum { COUNT = 3000, FAILING_EVERY = 1100 };
    struct settings *settings = client_config_new();
    assert_int_equal(settings_set(settings, "jq.output.mib", "1", SETTING_FROM_FILE, "test", NULL),
                     ERR_NONE);
    struct jq_filter *f = jq_filter_new(
        "if .offset % 1100 == 1099 then \"x\" * 1100000 else [.offset, .value] end", "", settings);
    const char *value = "a value that makes a thousand results exceed the worker's outbox";
    for (int i = 0; i < COUNT; i++) {
        jq_filter_submit(f, &(struct message){.offset = i, .value.raw = message_text_bytes(value)});
    }
    for (int i = 0; i < COUNT; i++) {
        assert_next(f, i % FAILING_EVERY != FAILING_EVERY - 1
                           ? TEXT_FORMAT("[%d,\"%s\"]", i, value)
                           : "the expression exceeded its 1 MiB of output; raise jq.output.mib "
                             "in console.ini");
    }
    jq_filter_free(f);
    client_config_free(settings);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_input_object),
        cmocka_unit_test(test_filters_projections_and_errors),
        SLOW_TEST(cmocka_unit_test(test_wide_numbers_are_compared_and_copied_exactly)),
        cmocka_unit_test(test_rounding_is_reported),
        cmocka_unit_test(test_the_environment_is_out_of_reach),
        SLOW_TEST(cmocka_unit_test(test_a_limit_fails_only_its_record)),
        cmocka_unit_test(test_results_outlive_their_worker),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
