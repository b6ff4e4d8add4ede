/* What the simulator expects of brokers when damaged remote segments overlap. Source: the invariant
 * about deleted, cut and changed objects in tests/sim/faults/object_damage.h. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "tests/sim/checkers/remote_loss.h"
#include "tests/support/test_main.h"

/* The damaged segment has the offsets 0 to 23, and no intact segment has any of them. The leader
 * has none locally. If evident_offset is 18, a silently damaged segment has the offsets 0 to 17. */
static const struct loss_case {
    const char *name;
    int64_t evident_offset;
    int64_t leader_reports[2];
    int64_t follower_reports[2];
    int64_t follower_has[2];
    enum remote_loss expected;
    bool is_silent;
} cases[] = {
    {"nobody reports", 0, {0}, {0}, {0}, LOSS_UNREPORTED, false},
    {"the leader reports", 0, {0, 24}, {0}, {0}, LOSS_REPORTED, false},
    {"the leader reports too little", 0, {18, 24}, {0}, {0}, LOSS_UNREPORTED, false},
    {"only a follower reports", 0, {0}, {0, 24}, {0}, LOSS_UNREPORTED, false},
    {"a follower has the records", 0, {0, 24}, {0}, {0, 24}, LOSS_REPAIRABLE, false},
    {"a follower has read a flipped bit", -1, {0}, {0, 24}, {0}, LOSS_REPORTED, true},
    {"nobody has read a flipped bit", -1, {0}, {0}, {0, 24}, LOSS_UNREPORTED, true},
    {"overlap: nobody reports", 18, {0}, {0}, {0}, LOSS_UNREPORTED, false},
    {"overlap: the leader reports the rest", 18, {18, 24}, {0}, {0}, LOSS_REPORTED, false},
    {"overlap: the leader omits the rest", 18, {0, 18}, {0}, {0}, LOSS_UNREPORTED, false},
    {"overlap: a follower has the rest", 18, {0, 24}, {0}, {18, 24}, LOSS_REPAIRABLE, false},
    {"overlap: a follower relies on it", 18, {18, 24}, {0}, {0, 18}, LOSS_REPORTED, false},
    {"overlap: a follower has read it", 18, {18, 24}, {0, 18}, {0, 18}, LOSS_REPAIRABLE, false},
};

static void test_losses(UNUSED void **state)
{
    int failures = 0;
    FOR_EACH(row, cases, sizeof cases / sizeof *cases) {
        struct log_damage reports[] = {
            {.first_offset = row->leader_reports[0], .next_offset = row->leader_reports[1]},
            {.first_offset = row->follower_reports[0], .next_offset = row->follower_reports[1]}};
        struct loss_replica replicas[] = {
            {.is_leader = true, .reports = &reports[0], .report_count = 1},
            {.upload_start = row->follower_has[0],
             .upload_end = row->follower_has[1],
             .reports = &reports[1],
             .report_count = 1}};
        struct loss_facts facts = {.is_silent = row->is_silent,
                                   .first_offset = 0,
                                   .evident_offset = row->evident_offset,
                                   .replicas = replicas,
                                   .replica_count = 2};
        enum remote_loss loss = remote_loss_judge(&facts);
        if (loss != row->expected) {
            print_error("%s: the result is %d, not %d\n", row->name, (int)loss, (int)row->expected);
            failures++;
        }
    }
    assert_int_equal(failures, 0);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_losses)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
