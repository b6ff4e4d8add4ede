/* The table of a handover's decisions. Broker 2 is the successor, and broker 3 a third replica. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/replica/leader/handover_judge.h"
#include "tests/support/test_main.h"

enum progress { READY, LATE, SLOW, SLOW_WITH_TARGET, HOPELESS };

enum {
    PAUSED = 1,
    EXPIRED = 2,
    ISR_CHANGING = 4,
    UNSTORED = 8,
    WAITING = 16,
    EITHER_MAY_LEAD = 32,
    NEITHER_MAY_LEAD = 64,
    REASSIGNS = 128
};

#define VERDICT(step, outcome, id)                                                                 \
    {                                                                                              \
        HANDOVER_STEP_##step, HANDOVER_##outcome, id                                               \
    }

static const struct {
    enum progress successor;
    enum progress third;
    int32_t min_isr;
    unsigned flags;
    struct handover_verdict expected;
} cases[] = {
    {READY, READY, 2, WAITING, VERDICT(PAUSE, READY, -1)},
    {READY, READY, 2, PAUSED, VERDICT(COMMIT, READY, -1)},
    {READY, READY, 2, PAUSED | EXPIRED, VERDICT(COMMIT, READY, -1)},
    {READY, READY, 2, PAUSED | WAITING, VERDICT(WAIT, SLOW_LEADER, -1)},
    {READY, READY, 2, NEITHER_MAY_LEAD, VERDICT(ABORT, NO_SUCCESSOR, -1)},
    {LATE, LATE, 2, UNSTORED | EXPIRED, VERDICT(ABORT, SLOW_LEADER, -1)},
    {READY, READY, 2, ISR_CHANGING, VERDICT(WAIT, SILENT_CONTROLLER, -1)},
    {READY, SLOW, 2, ISR_CHANGING | EXPIRED, VERDICT(ABORT, SILENT_CONTROLLER, -1)},
    {LATE, READY, 2, 0, VERDICT(WAIT, SLOW_SUCCESSOR, 2)},
    {SLOW_WITH_TARGET, READY, 2, 0, VERDICT(WAIT, SLOW_SUCCESSOR, 2)},
    {SLOW, READY, 2, PAUSED | EXPIRED, VERDICT(ABORT, SLOW_SUCCESSOR, 2)},
    {HOPELESS, READY, 2, 0, VERDICT(ABORT, SLOW_SUCCESSOR, 2)},
    {SLOW, SLOW, 1, 0, VERDICT(WAIT, SLOW_SUCCESSOR, 2)},
    {HOPELESS, LATE, 2, EITHER_MAY_LEAD, VERDICT(WAIT, SLOW_SUCCESSOR, 3)},
    {HOPELESS, READY, 2, EITHER_MAY_LEAD, VERDICT(SHRINK, SLOW_FOLLOWER, 2)},
    {READY, LATE, 2, PAUSED, VERDICT(WAIT, SLOW_FOLLOWER, 3)},
    {READY, SLOW, 2, 0, VERDICT(SHRINK, SLOW_FOLLOWER, 3)},
    {READY, SLOW, 2, PAUSED, VERDICT(SHRINK, SLOW_FOLLOWER, 3)},
    {READY, SLOW, 2, REASSIGNS, VERDICT(SHRINK, SLOW_FOLLOWER, 3)},
    {READY, SLOW, 2, REASSIGNS | EITHER_MAY_LEAD, VERDICT(WAIT, SLOW_FOLLOWER, 3)},
    {READY, SLOW, 3, 0, VERDICT(WAIT, SLOW_FOLLOWER, 3)},
    {READY, SLOW, 3, EXPIRED, VERDICT(ABORT, SLOW_FOLLOWER, 3)},
    {READY, READY, 4, 0, VERDICT(PAUSE, READY, -1)},
    {READY, READY, 4, WAITING | EXPIRED, VERDICT(ABORT, BELOW_MIN_ISR, -1)},
};

static struct handover_follower follower_of(int32_t id, enum progress progress, bool is_candidate)
{
    static const int64_t lags_ms[] = {1000, 1, 1001, 1001, INT64_MAX};
    return (struct handover_follower){
        id, is_candidate, progress == READY || progress == SLOW_WITH_TARGET, lags_ms[progress]};
}

static void test_verdicts(void **state)
{
    (void)state;
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        unsigned flags = cases[i].flags;
        struct handover_follower followers[] = {
            follower_of(2, cases[i].successor, !(flags & NEITHER_MAY_LEAD)),
            follower_of(3, cases[i].third, flags & EITHER_MAY_LEAD)};
        struct handover_facts facts = {.followers = followers,
                                       .follower_count = 2,
                                       .min_isr = cases[i].min_isr,
                                       .keeps_only_candidates = flags & REASSIGNS,
                                       .is_paused = flags & PAUSED,
                                       .elapsed_ms = flags & EXPIRED ? 2000 : 1999,
                                       .is_isr_changing = flags & ISR_CHANGING,
                                       .leader_has_target = !(flags & UNSTORED),
                                       .has_waiting_appends = flags & WAITING,
                                       .awaits_high_watermark = flags & WAITING};
        struct handover_verdict got = handover_judge(&facts);
        if (memcmp(&got, &cases[i].expected, sizeof got) != 0) {
            fail_msg("case %zu: step %d, outcome %d, follower %d", i, got.step, got.outcome,
                     got.follower_id);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {cmocka_unit_test(test_verdicts)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
