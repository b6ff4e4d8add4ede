/* The choice between the journal and segment syncs, and the pace of checkpoints. The cloud disk has
 * the baseline of an Amazon EBS gp3 volume: 3,000 IOPS and 125 MiB/s, with 1 ms per request. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/log/journal/journal_policy.h"
#include "common/base/prelude.h"
#include "tests/support/test_main.h"

/* A steady load, whose rounds follow each other without a pause. */
struct phase {
    int duration_ms;
    int round_us;
    int logs;
    int log_kb;
    bool ends_in_journal;
};

static const struct {
    const char *name;
    int latency_us;
    struct phase phases[4];
} CASES[] = {
    {"cloud disk, 50 MB/s in small batches", 1000, {{5000, 3200, 10, 16, true}}},
    {"cloud disk, large batches", 1000, {{5000, 50000, 1, 500, false}}},
    {"slow disk, large batches", 50000, {{5000, 50000, 3, 200, true}}},
    {"medium batches at a low rate", 2500, {{5000, 5000, 1, 100, true}}},
    {"fast disk, one partition", 100, {{5000, 300, 1, 80, true}}},
    {"bulk data begins and ends", 100, {{20, 4000, 20, 100, false}, {2100, 200, 1, 16, true}}},
    {"bandwidth is the limit, until the demand falls",
     1000,
     {{2100, 32000, 120, 16, false}, {30000, 18000, 120, 16, false}, {2100, 2000, 2, 16, true}}},
    {"a stall", 1000, {{1100, 32000, 100, 16, true}, {1000, 3200, 10, 16, true}}},
    {"IOPS are the lower limit",
     1000,
     {{2100, 32000, 120, 16, false}, {1000, 40000, 120, 16, true}, {8000, 32000, 120, 16, true}}},
    {"a disk of 20 MB/s", 1000, {{2100, 10000, 1, 100, false}, {5000, 6000, 1, 100, false}}},
    {"the journal gets another try",
     1000,
     {{2100, 10000, 1, 100, false}, {62000, 2500, 1, 100, true}}},
    {"an old latency is not trusted", 50000, {{11000, 50000, 3, 200, false}}},
};

static void test_choice(void **state UNUSED)
{
    FOR_EACH(c, CASES, sizeof CASES / sizeof CASES[0]) {
        int64_t now_us = 5000000;
        struct journal_policy policy = journal_policy_next(
            (struct journal_policy){0}, (struct commit_totals){.latency_us = c->latency_us}, 5000);
        for (const struct phase *p = c->phases; p->duration_ms > 0; p++) {
            int64_t bytes = p->log_kb * INT64_C(1000);
            for (int64_t end_us = now_us + p->duration_ms * INT64_C(1000); now_us < end_us;) {
                bool is_journaled = bytes <= journal_policy_max_bytes(&policy, now_us / 1000);
                struct commit_totals round = {.rounds = 1,
                                              .commits = p->logs,
                                              .bytes = p->logs * bytes,
                                              .journal_us = is_journaled ? p->round_us : 0};
                now_us += p->round_us;
                policy = journal_policy_next(policy, round, now_us / 1000);
            }
            int64_t max_bytes = journal_policy_max_bytes(&policy, now_us / 1000);
            assert_true(max_bytes >= JOURNAL_TINY_BYTES);
            if ((bytes <= max_bytes) != p->ends_in_journal) {
                fail_msg("%s, phase %d: the limit is %lld bytes", c->name, (int)(p - c->phases),
                         (long long)max_bytes);
            }
        }
    }
}

static void test_steps_grow_only_when_behind(void **state UNUSED)
{
    const int64_t total = 32 << 20;
    int64_t first = journal_policy_step_cost(total, 0, 0);
    assert_in_range(first, 125000, 5 * 125000); /* 1 to 5 ms of the cloud disk */
    assert_in_range(first / journal_policy_write_cost(100), 3, 6 * 3);
    assert_int_equal(journal_policy_step_cost(total, total / 2, 10), first);
    assert_int_equal(journal_policy_step_cost(total, total / 2, 50), first);
    assert_in_range(journal_policy_step_cost(total, total / 2, 75), 2 * first, total / 4);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_choice),
        cmocka_unit_test(test_steps_grow_only_when_behind),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
