/* Patterns in RE2 syntax. The expected results are those of RE2::FullMatch in RE2 2022-06-01. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "common/base/utf8.h"
#include "common/regex/regex.h"
#include "tests/support/rng.h"
#include "tests/support/test_main.h"

static void test_the_whole_text_must_match(void **state)
{
    (void)state;
    /* A pattern, a text that matches it, and one that does not. */
    static const char *const cases[][3] = {
        {"orders.*", "orders-eu", "my-orders"}, {"a|ab", "ab", "abc"},
        {"(^a.*)|(^b$)", "b", "b\n"},           {"[\\w-.]+", "a-b.c", "a/b"},
        {"[[:alpha:]]{2,}\\d?", "abc1", "a1"},  {"(?i)(?P<name>eu)+?", "EUeu", "e"},
        {"\\Qa.b\\E+", "a.bb", "axb"},          {"a{,2}", "a{,2}", "aa"},
        {"\\x61\\142\\pL", "abc", "ab1"},       {"", "", "a"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        struct regex *regex = regex_compile(cases[i][0], strlen(cases[i][0]), NULL, 0);
        assert_non_null(regex);
        assert_true(regex_matches(regex, cases[i][1], strlen(cases[i][1])));
        assert_false(regex_matches(regex, cases[i][2], strlen(cases[i][2])));
        regex_free(regex);
    }
}

static void test_nul_is_an_ordinary_character(void **state)
{
    (void)state;
    static const char *const patterns[] = {"a" UTF8_INTERNAL_NUL "+1", "a[" UTF8_INTERNAL_NUL "]1",
                                           "a\\Q" UTF8_INTERNAL_NUL "\\E1", "a\\x001", "a.1"};
    static const char text[] = "a" UTF8_INTERNAL_NUL "1";
    FOR_EACH(pattern, patterns, ARRAY_LENGTH(patterns)) {
        struct regex *regex = regex_compile(*pattern, strlen(*pattern), NULL, 0);
        assert_non_null(regex);
        assert_true(regex_matches(regex, text, strlen(text)));
        assert_false(regex_matches(regex, "a1", 2));
        regex_free(regex);
    }
}

static void test_invalid_and_nonlinear_patterns_are_rejected(void **state)
{
    (void)state;
    static const char *const patterns[] = {
        "(?=a)a", "(?<!a)b", "(a)\\1", "(?>a)", "a++",   "(?R)",    "(*ACCEPT)",    "a)(b",
        "(a",     "[a",      "[a-",    "a\\",   "[b-a]", "a{1001}", "(a{100}){100}"};
    for (size_t i = 0; i < sizeof patterns / sizeof *patterns; i++) {
        char error[200] = "";
        assert_null(regex_compile(patterns[i], strlen(patterns[i]), error, sizeof error));
        assert_string_not_equal(error, "");
    }
}

static void test_usual_patterns_have_a_prefix(UNUSED void **state)
{
    static const char *const cases[][2] = {
        {"orders-.*", "orders-"}, {"(^app\\.log\\..+$)", "app.log."},
        {"t1[0-9]", "t1"},        {"orders?", "order"},
        {"^orders$", "orders"},   {"a.*|b.*", ""},
        {"(eu-)?orders", ""},     {"(?i)orders", ""},
        {".*-orders", ""}};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        char prefix[REGEX_PREFIX_BYTES];
        regex_find_prefix(cases[i][0], strlen(cases[i][0]), prefix);
        assert_string_equal(prefix, cases[i][1]);
    }
}

/* Returns the number of texts that match. */
static int check_prefix_of(const char *pattern)
{
    static const char *const texts[] = {"",   "a",  "b",  "A",   ".",   "aa",  "ab",  "ba",
                                        "bb", "aB", "a.", "aab", "aba", "abb", "baa", "a.b"};
    char prefix[REGEX_PREFIX_BYTES];
    struct regex *regex = regex_compile(pattern, strlen(pattern), NULL, 0);
    regex_find_prefix(pattern, strlen(pattern), prefix);
    int count = 0;
    FOR_EACH(text, texts, regex != NULL && prefix[0] != '\0' ? ARRAY_LENGTH(texts) : 0) {
        bool matches = regex_matches(regex, *text, strlen(*text));
        if (matches && !starts_with(*text, prefix)) {
            fail_msg("%s matches \"%s\", which lacks the prefix %s", pattern, *text, prefix);
        }
        count += matches;
    }
    regex_free(regex);
    return count;
}

static void test_every_match_has_the_prefix(UNUSED void **state)
{
    static const char *const tokens[] = {"a",   "a",   "b",   "b",   "(",   "(",   ")",    ")",
                                         "^",   "$",   ".",   "*",   "?",   "+",   "|",    "{0}",
                                         "[b]", "[)]", "\\.", "\\)", "\\Q", "\\E", "(?i)", "(?:"};
    struct rng rng;
    rng_seed(&rng, 1);
    int matches = 0;
    for (int trial = 0; trial < (test_main_is_quick() ? 20000 : 300000); trial++) {
        LOCAL_BYTES(pattern);
        for (uint64_t count = 1 + rng_below(&rng, 7); count > 0; count--) {
            bytes_printf(&pattern, "%s", tokens[rng_below(&rng, ARRAY_LENGTH(tokens))]);
        }
        matches += check_prefix_of((const char *)pattern.data);
    }
    assert_true(matches > 500);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_the_whole_text_must_match),
        cmocka_unit_test(test_nul_is_an_ordinary_character),
        cmocka_unit_test(test_invalid_and_nonlinear_patterns_are_rejected),
        cmocka_unit_test(test_usual_patterns_have_a_prefix),
        cmocka_unit_test(test_every_match_has_the_prefix),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
