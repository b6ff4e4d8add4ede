/* Tests command-line parsing and the layout of --help. */
#include <stdlib.h>
#include <string.h>

#include "console/app/options.h"
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>
#include <cmocka.h>

static struct options options;
static struct err_text error;

static enum err parse(const char *arguments)
{
    static char line[256]; /* The parsed options point into this buffer. */
    char *argv[16] = {NULL};
    char *rest = NULL;
    int argc = 0;
    snprintf(line, sizeof line, "barnabas %s", arguments);
    for (char *w = strtok_r(line, " ", &rest); w != NULL; w = strtok_r(NULL, " ", &rest)) {
        argv[argc++] = w;
    }
    return options_parse(argc, argv, &options, &error);
}

static void test_negative_numbers_are_operands(void **state)
{
    (void)state;
    assert_int_equal(parse("reset-offsets -bhost:1 readers -20 --dry-run orders --timeout=2"),
                     ERR_NONE);
    assert_string_equal(options.target.bootstrap, "host:1");
    assert_string_equal(options.words[1], "-20");
    assert_string_equal(options.words[2], "orders");
    assert_true(options.dry_run);
    assert_int_equal(options.timeout_ms, 2000);
    assert_int_equal(parse("--once messages orders:0 -5 -c prod"), ERR_NONE);
    assert_string_equal(options.words[1], "-5");
    assert_string_equal(options.target.context, "prod");
}

static void test_errors_name_the_option(void **state)
{
    (void)state;
    static const char *const cases[][2] = {
        {"--nonsense", "unknown option --nonsense; see --help"},
        {"-x", "unknown option -x; see --help"},
        {"-", "unknown option -; see --help"},
        {"--check=yes", "--check takes no value"},
        {"-c", "--context needs a value: NAME"},
        {"--mock", "--mock needs a value: FILE"},
        {"--timeout -1", "--timeout -1: expected a number of seconds from 0.1 to 3600"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(parse(cases[i][0]), ERR_INVALID);
        assert_string_equal(error.text, cases[i][1]);
    }
}

static void test_help_fits_80_columns(void **state)
{
    (void)state;
    char *help = NULL;
    size_t size = 0;
    FILE *stream = open_memstream(&help, &size);
    options_help(stream);
    fclose(stream);
    assert_non_null(strstr(help, "--bootstrap-server"));
    for (const char *line = help; *line != '\0'; line = strchr(line, '\n') + 1) {
        assert_in_range(strcspn(line, "\n"), 0, 80);
    }
    free(help);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_negative_numbers_are_operands),
        cmocka_unit_test(test_errors_name_the_option),
        cmocka_unit_test(test_help_fits_80_columns),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
