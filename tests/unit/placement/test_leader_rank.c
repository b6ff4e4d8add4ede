/* Checks the rank of every combination of facts about a leader candidate. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "common/placement/leader_rank.h"
#include "tests/support/test_main.h"

static void test_the_most_serious_drawback_decides(void **state)
{
    (void)state;
    enum { DRAWBACKS = 7 };
    struct leader_candidate c;
    const struct {
        bool *fact;
        bool drawback;
        enum leader_rank rank;
    } mildest_first[DRAWBACKS] = {
        {&c.is_slow, true, LEADER_SLOW},
        {&c.is_lagging, true, LEADER_LAGGING},
        {&c.is_evacuated, true, LEADER_EVACUATED},
        {&c.has_broken_link, true, LEADER_BROKEN_LINK},
        {&c.has_failing_disk, true, LEADER_FAILING_DISK},
        {&c.is_unresponsive, true, LEADER_UNRESPONSIVE},
        {&c.is_eligible, false, LEADER_INELIGIBLE},
    };
    for (unsigned set = 0; set < 1u << DRAWBACKS; set++) {
        enum leader_rank expected = LEADER_HEALTHY;
        for (int i = 0; i < DRAWBACKS; i++) {
            bool applies = (set & 1u << i) != 0;
            *mildest_first[i].fact = applies == mildest_first[i].drawback;
            assert_true(mildest_first[i].rank > expected);
            expected = applies ? mildest_first[i].rank : expected;
        }
        assert_int_equal(leader_rank_of(c), expected);
        assert_non_null(leader_rank_text(expected));
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_the_most_serious_drawback_decides)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
