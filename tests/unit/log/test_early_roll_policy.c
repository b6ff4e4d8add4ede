/* When the cleaner rolls the active segment of a coordinator's log. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/log/state/segment_roll_retention_policy.h"
#include "tests/support/test_main.h"

static bool rolls_after(size_t rolled_count, int64_t min_bytes, int64_t rolled_bytes,
                        int64_t active_bytes)
{
    struct log_config config = {.early_roll_min_bytes = min_bytes};
    struct segment rolled = {.size = rolled_bytes};
    struct segment active = {.size = active_bytes};
    struct segment *segments[] = {&rolled, &active};
    struct log_view view = {.config = &config,
                            .segments = segments,
                            .segment_count = 2,
                            .size_bytes = rolled_bytes + active_bytes};
    return policy_should_roll_early(&view, rolled_count);
}

static bool rolls(int64_t min_bytes, int64_t rolled_bytes, int64_t active_bytes)
{
    return rolls_after(0, min_bytes, rolled_bytes, active_bytes);
}

static void test_small_segments_take_turns(void **state UNUSED)
{
    assert_true(rolls_after(1, 1000, 10, 1001));
    assert_false(rolls_after(2, 1000, 10, 1001));
    assert_false(rolls_after(2, 1000, 10, 7999));
    assert_true(rolls_after(49, 1000, 10, 8000));
    assert_false(rolls_after(49, 1000, 8000, 8000));
}

static void test_segment_exceeds_the_minimum_and_the_rest(void **state UNUSED)
{
    assert_false(rolls(0, 10, 5000));
    assert_false(rolls(1000, 10, 1000));
    assert_true(rolls(1000, 10, 1001));
    assert_false(rolls(1000, 5000, 5000));
    assert_true(rolls(1000, 5000, 5001));
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_segment_exceeds_the_minimum_and_the_rest),
        cmocka_unit_test(test_small_segments_take_turns)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
