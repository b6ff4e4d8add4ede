/* The entry point of a file of C tests.
 *
 * The test files of a module are linked into one program, because linking is much of the time of a
 * build. The program runs the file that it is called by: the build makes a symbolic link for each
 * file, such as tests/broker/test_produce for test_produce.c. Each file still has a process of its
 * own. */
#pragma once

#include <stdbool.h>

struct test_file {
    const char *path;
    int (*run)(int argc, char **argv);
    struct test_file *next;
};

/* Used by TEST_MAIN. The file must outlive the program. */
void test_main_register(struct test_file *file);

/* True if BARNABAS_QUICK is set, which tests/run.sh does for the quick suite. */
bool test_main_is_quick(void);

/* Replaces "int main(int argc, char **argv)". */
#define TEST_MAIN()                                                                                \
    static int run_test_file(int argc, char **argv);                                               \
    __attribute__((constructor)) static void register_test_file(void)                              \
    {                                                                                              \
        static struct test_file this_file = {.path = __FILE__, .run = run_test_file};              \
        test_main_register(&this_file);                                                            \
    }                                                                                              \
    static int run_test_file(__attribute__((unused)) int argc, __attribute__((unused)) char **argv)

/* Wraps an entry of a cmocka table that the quick suite leaves out, because it computes for more
 * than about a fifth of a second: SLOW_TEST(cmocka_unit_test(test_random_faults)). */
#define SLOW_TEST(...)                                                                             \
    (test_main_is_quick() ? (struct CMUnitTest){0} : (struct CMUnitTest)__VA_ARGS__)
