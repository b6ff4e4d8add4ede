/* CPU quotas. The file formats are those of Linux 6.1 (cgroup-v2.rst and sched-bwc.rst). */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/os/os_internal.h"

/* Returns how many of 16 cores are usable in the cgroup tree that a shell command creates. */
static int cores_with(const char *setup)
{
    char root[] = "/tmp/barnabas-cgroup-XXXXXX";
    char text[512];
    assert_non_null(mkdtemp(root));
    snprintf(text, sizeof text, "cd %s && mkdir -p a/b cpu && %s", root, setup);
    assert_int_equal(system(text), 0);
    snprintf(text, sizeof text, "%s/self", root);
    int cores = os_limit_cores_by_cgroup(16, text, root);
    snprintf(text, sizeof text, "rm -r %s", root);
    assert_int_equal(system(text), 0);
    return cores;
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

int main(void)
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_quota_limits_the_cores)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
