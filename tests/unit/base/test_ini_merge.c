/* The expected results are those of common/base/ini_merge.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "common/base/ini_merge.h"
#include "tests/support/test_main.h"

static void merges(void **state UNUSED)
{
    static const struct {
        const char *current, *before, *after, *merged, *overridden;
    } cases[] = {
        {"a = 1\n", "a = 1\n", "# new\na = 2\n", "# new\na = 2\n", ""},
        {"a = 5\nb = 1\n", "a = 1\nb = 1\n", "a = 1\nb = 2\n", "a = 5\nb = 2\n", ""},
        {"# mine\na = 5\n", "a = 1\n", "a = 2\n", "# mine\na = 2\n", ", a"},
        {"a = 1\nmine = 1", "a = 1\n", "a = 1\nb = 2\n", "a = 1\nmine = 1\nb = 2\n", ""},
        {"a = 1\n  more\nmine = 1\n", "a = 1\n  more\n", "", "mine = 1\n", ""},
        {"b = 1\n", "a = 1\nb = 1\n", "a = 1\nb = 2\n", "b = 2\n", ""},
        {"a.b = 1\nmine=1\n", "a.b = 1\n", "a = 2\na.b = 1\n", "a.b = 1\nmine=1\na = 2\n", ""},
    };
    FOR_EACH(one, cases, ARRAY_LENGTH(cases)) {
        LOCAL_BYTES(merged);
        LOCAL_BYTES(overridden);
        ini_merge(one->current, one->before, one->after, &merged, &overridden);
        assert_string_equal((const char *)merged.data, one->merged);
        assert_string_equal((const char *)overridden.data, one->overridden);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(merges)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
