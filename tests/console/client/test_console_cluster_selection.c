/* Tests how console.ini and the command line select a cluster. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <cmocka.h>

#include "console/client/config/cluster_context.h"
#include "tests/support/test_main.h"

static char folder[64];
static struct target options;
static struct context context;
static struct err_text why;

static int setup(void **state)
{
    (void)state;
    memset(&options, 0, sizeof options);
    why.text[0] = '\0';
    snprintf(folder, sizeof folder, "/tmp/barnabas-context-XXXXXX");
    assert_non_null(mkdtemp(folder));
    setenv("XDG_CONFIG_HOME", folder, 1);
    return 0;
}

static int teardown(void **state)
{
    char command[128];
    (void)state;
    context_free(&context);
    context = (struct context){.name = ""};
    snprintf(command, sizeof command, "rm -r %s", folder);
    return system(command);
}

static void write_file(const char *text)
{
    char path[128];
    snprintf(path, sizeof path, "%s/barnabas", folder);
    mkdir(path, 0700);
    snprintf(path, sizeof path, "%s/barnabas/console.ini", folder);
    FILE *out = fopen(path, "we");
    assert_non_null(out);
    fputs(text, out);
    fclose(out);
}

static enum err apply(const char *name, const char *bootstrap)
{
    memset(&options, 0, sizeof options);
    options.context = name;
    options.bootstrap = bootstrap;
    context_free(&context);
    return context_apply(&options, &context, &why);
}

static void test_without_a_file(void **state)
{
    (void)state;
    assert_int_equal(apply(NULL, NULL), ERR_NONE);
    assert_string_equal(options.bootstrap, "127.0.0.1:9092");
    assert_int_equal(apply(NULL, "a:1"), ERR_NONE);
    assert_string_equal(options.bootstrap, "a:1");
    assert_int_equal(apply("prod", NULL), ERR_NOT_FOUND);
    assert_non_null(strstr(why.text, "no context prod in"));
    assert_false(options.is_protected || options.read_only);
}

#define TWO                                                                                        \
    "[prod]\nbootstrap.servers = a:9092,b:9092\nprotected = true\n"                                \
    "[test]\nbootstrap.servers = c:9092\nread.only = true\n"

static void test_contexts(void **state)
{
    (void)state;
    write_file(TWO);
    assert_int_equal(apply("prod", NULL), ERR_NONE);
    assert_string_equal(options.bootstrap, "a:9092,b:9092");
    assert_string_equal(options.context, "prod");
    assert_true(options.is_protected);
    assert_false(options.read_only);
    assert_int_equal(apply("test", NULL), ERR_NONE);
    assert_string_equal(options.bootstrap, "c:9092");
    assert_true(options.read_only);
    assert_false(options.is_protected);
    /* Overriding the bootstrap address on the command line must not clear protected=true. */
    assert_int_equal(apply("prod", "x:1"), ERR_NONE);
    assert_string_equal(options.bootstrap, "x:1");
    assert_true(options.is_protected);
    /* If console.ini defines two clusters and no [default], the console uses neither and connects
     * to localhost. */
    assert_int_equal(apply(NULL, NULL), ERR_NONE);
    assert_string_equal(options.bootstrap, "127.0.0.1:9092");
    assert_false(options.is_protected);
    assert_int_equal(apply("other", NULL), ERR_NOT_FOUND);
    assert_non_null(strstr(why.text, "available contexts: prod, test"));
    write_file(TWO "[default]\nbootstrap.servers = d:9092\n");
    assert_int_equal(apply(NULL, NULL), ERR_NONE);
    assert_string_equal(options.bootstrap, "d:9092");
    assert_false(options.is_protected);
    write_file("[only]\nbootstrap.servers = e:9092\nprotected = true\n");
    assert_int_equal(apply(NULL, NULL), ERR_NONE);
    assert_string_equal(options.bootstrap, "e:9092");
    assert_string_equal(options.context, "only");
    assert_true(options.is_protected);
}

/* A typo in console.ini must be an error, or a misspelled protected=true would be silently
 * ignored. */
static void test_invalid_file_is_reported(void **state)
{
    (void)state;
    static const struct {
        const char *file;
        const char *message;
    } cases[] = {
        {"[a]\nbootstrap.servers = x:1\nprotected = yes\n",
         "console.ini:3: protected: 'yes' is neither true"},
        {"[a]\nbootstrap.servers = x:1\nprotect = true\n",
         "console.ini:3: unknown setting 'protect': did you mean "
         "'protected'?"},
        {"protected = true\n", "console.ini:1: protected must be inside a [name] section"},
        {"[a]\nprotected = true\n", "section [a] does not set bootstrap.servers"},
        {TWO "[Default]\nbootstrap.servers = x:1\n", "write the section's name as [default]"},
    };
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        write_file(cases[i].file);
        assert_int_not_equal(apply(NULL, NULL), ERR_NONE);
        assert_non_null(strstr(why.text, cases[i].message));
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(test_without_a_file, setup, teardown),
        cmocka_unit_test_setup_teardown(test_contexts, setup, teardown),
        cmocka_unit_test_setup_teardown(test_invalid_file_is_reported, setup, teardown),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
