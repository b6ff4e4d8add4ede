/* CPU and memory limits. The file formats are those of Linux 6.1 (cgroup-v2.rst and sched-bwc.rst).
 */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/os/os_internal.h"
#include "tests/support/test_main.h"

struct usable {
    int cores;
    int64_t bytes;
};

/* Returns what is usable of 16 cores and 9000 bytes in the cgroup tree that a command creates. */
static struct usable usable_with(const char *setup)
{
    char root[] = "/tmp/barnabas-cgroup-XXXXXX";
    char text[512];
    assert_non_null(mkdtemp(root));
    snprintf(text, sizeof text, "cd %s && mkdir -p a/b cpu memory && %s", root, setup);
    assert_int_equal(system(text), 0);
    snprintf(text, sizeof text, "%s/self", root);
    struct usable usable = {os_limit_cores_by_cgroup(16, text, root),
                            os_limit_memory_by_cgroup(9000, text, root)};
    snprintf(text, sizeof text, "rm -r %s", root);
    assert_int_equal(system(text), 0);
    return usable;
}

static int cores_with(const char *setup)
{
    return usable_with(setup).cores;
}

static void test_the_lowest_memory_limit_applies(void **state)
{
    (void)state;
    assert_int_equal(usable_with("echo 0::/a >self; echo max >a/memory.max").bytes, 9000);
    assert_int_equal(
        usable_with("echo 0::/a/b >self; echo 500 >a/b/memory.max; echo 400 >a/memory.max").bytes,
        400);
    assert_int_equal(
        usable_with("echo 9:memory:/c >self; echo 300 >memory/memory.limit_in_bytes").bytes, 300);
}

static void test_quota_limits_the_cores(void **state)
{
    (void)state;
    assert_int_equal(cores_with("true"), 16);
    assert_int_equal(cores_with("echo 0::/a >self; echo max 100000 >a/cpu.max"), 16);
    assert_int_equal(cores_with("echo 0::/ >self; echo 150000 100000 >cpu.max"), 2);
    assert_int_equal(cores_with("echo 0::/a/b >self; echo 800000 100000 >a/b/cpu.max; "
                                "echo 300000 100000 >a/cpu.max"),
                     3);
    assert_int_equal(cores_with("echo 4:cpu,cpuacct:/container >self; cd cpu; "
                                "echo 50000 >cpu.cfs_quota_us; echo 100000 >cpu.cfs_period_us"),
                     1);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_quota_limits_the_cores),
                                       cmocka_unit_test(test_the_lowest_memory_limit_applies)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
