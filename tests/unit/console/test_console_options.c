/* Tests command-line parsing and the layout of --help. */
#include <stdlib.h>
#include <string.h>

#include "console/app/help_text.h"
#include "console/model/units.h"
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
        {"drain 1 --partitions 3", "--partitions applies only to: topic create"},
        {"topic create t 1 --partitions 3",
         "topic create: the number of partitions is given twice"},
        {"group lst", "usage: group list|describe|delete|mute|unmute ..."},
        {"help nonsense", "unknown command nonsense; see --help"},
        {"-c", "--context needs a value: NAME"},
        {"--password-file", "--password-file needs a value: FILE"},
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
    assert_int_equal(parse("help"), ERR_NONE);
    help_print(&options, stream);
    int count = 0;
    for (const struct command *c = commands_table(&count); count-- > 0; c++) {
        char line[200];
        if (commands_in_shell(c)) {
            snprintf(line, sizeof line, "%s --help", c->name);
            assert_int_equal(parse(line), ERR_NONE);
            help_print(&options, stream);
        }
        if (c->example != NULL) {
            snprintf(line, sizeof line, "%s %s", c->name, c->example);
            assert_int_equal(parse(line), ERR_NONE);
        }
    }
    fclose(stream);
    assert_non_null(strstr(help, "--bootstrap-server"));
    for (const char *line = help; *line != '\0'; line = strchr(line, '\n') + 1) {
        assert_in_range(strcspn(line, "\n"), 0, 80);
    }
    free(help);
}

static void test_units(void **state)
{
    (void)state;
    /* -1 means that the text is rejected. */
    static const struct {
        const char *text;
        int64_t ms;
        int64_t bytes;
    } cases[] = {
        {"7d", 604800000, -1},
        {"1h30m", 5400000, -1},
        {"1.1s", 1100, -1},
        {"6M", -1, 6291456},
        {"10GiB", -1, 10737418240},
        {"1.5 mb", -1, 1500000},
        {"20", -1, -1},
        {"", -1, -1},
        {"-1d", -1, -1},
        {"1e3s", -1, -1},
        {"1h30", -1, -1},
        {"99999999999TB", -1, -1},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        int64_t n = 0;
        assert_int_equal(text_parse_duration(cases[i].text, &n) ? n : -1, cases[i].ms);
        assert_int_equal(text_parse_size(cases[i].text, &n) ? n : -1, cases[i].bytes);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_negative_numbers_are_operands),
        cmocka_unit_test(test_errors_name_the_option),
        cmocka_unit_test(test_help_fits_80_columns),
        cmocka_unit_test(test_units),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
