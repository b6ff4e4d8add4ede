/* Tests which lagging followers a leader reports to the controller. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "broker/replica/state/slow_followers.h"
#include "tests/support/test_main.h"

static void test_only_recent_and_lasting_lag_is_reported(UNUSED void **state)
{
    struct slow_followers slow = {0};
    int32_t ids[SLOW_FOLLOWERS_MAX];
    slow_followers_note(&slow, 4, 1000, 5000);
    assert_int_equal(slow_followers_list(&slow, 6000, ids), 0);
    slow_followers_note(&slow, 4, 1000, 7000);
    assert_int_equal(slow_followers_list(&slow, 16999, ids), 1);
    assert_int_equal(ids[0], 4);
    slow_followers_note(&slow, 4, 1000, 17000);
    assert_int_equal(slow_followers_list(&slow, 17000, ids), 0);
    for (int32_t id = 0; id < 100; id++) {
        slow_followers_note(&slow, id, 3000, 30000);
    }
    assert_int_equal(slow_followers_list(&slow, 30000, ids), SLOW_FOLLOWERS_MAX);
    assert_int_equal(slow_followers_list(&slow, 40000, ids), 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_recent_and_lasting_lag_is_reported)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
