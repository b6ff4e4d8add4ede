/* Tests the rules for trusting a wall clock with tables. Offsets are in days, and 0 is right. */
#include <setjmp.h>
#include <stdarg.h>

#include "broker/env/env.h"
#include "broker/env/trusted_clock.h"
#include "tests/support/test_main.h"

#include <cmocka.h>

#define DAY_MS INT64_C(86400000)
#define NOW_MS (20000 * DAY_MS)

#define STARTING  CLOCK_STARTING
#define TRUSTED   CLOCK_TRUSTED
#define JUMPED    CLOCK_JUMPED
#define DISAGREES CLOCK_DISAGREES
#define NONE      CLOCK_VOTE_NONE
#define MAJORITY  CLOCK_VOTE_MAJORITY
#define SPLIT     CLOCK_VOTE_SPLIT

static void test_comparisons(void **state)
{
    (void)state;
    /* A letter is the first of a state, and a digit is an offset. */
    static const struct {
        const char *nodes;
        enum clock_vote vote;
        int days;
    } cases[] = {
        {"", NONE, 0},
        {"T0", NONE, 0},
        {"J8", MAJORITY, 8},
        {"S0S0", MAJORITY, 0},
        {"T0J8", NONE, 0}, /* A jump puts no other node in doubt. */
        {"T0S8", SPLIT, 0},
        {"D0D8", SPLIT, 0},
        {"T0J0", MAJORITY, 0},
        {"J8J8", MAJORITY, 8},
        {"J8J9", NONE, 0},
        {"T0T0J8", MAJORITY, 0},
        {"T0S0S8", MAJORITY, 0},
        {"D0S0T8", MAJORITY, 0}, /* The first node to start has no privilege. */
        {"T0J8J8", NONE, 0},     /* One steady clock outweighs two that jumped. */
        {"S0J8J8", NONE, 0},
        {"S8J8J8", MAJORITY, 8},
        {"D3J8J8", NONE, 0},
        {"J3J8J8", NONE, 0},
        {"J8J8J8", MAJORITY, 8},
        {"T0J0S8", MAJORITY, 0},
        {"T0S1S2", SPLIT, 0},
        {"T0T0S8S8", SPLIT, 0},
        {"J1J2J8J8", NONE, 0},
        {"T0T0J8J8J8", MAJORITY, 0},
        {"T0T0S8J8J8", MAJORITY, 0},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        size_t count = strlen(c->nodes) / 2;
        for (size_t first = 0; first < MAX(count, 1); first++) {
            struct clock_report reports[5];
            for (size_t i = 0; i < count; i++) {
                const char *node = c->nodes + 2 * ((first + i) % count);
                reports[i] = (struct clock_report){
                    .state = (enum clock_state)strcspn("STJD", (char[]){node[0], 0}),
                    .offset_ms = (node[1] - '0') * DAY_MS};
            }
            struct clock_comparison result = trusted_clock_compare(reports, count);
            if (result.vote != c->vote || result.offset_ms != c->days * DAY_MS) {
                fail_msg("%s: vote %d for %" PRId64, c->nodes, result.vote, result.offset_ms);
            }
        }
    }
}

static void test_decisions(void **state)
{
    (void)state;
    enum { WAITED = 1, CONFIRMED = 2, LAGS = 4 /* The stored time is 30 days old. */ };
    static const struct {
        enum clock_state from;
        int wall_days;
        enum clock_vote vote;
        int majority_days;
        int flags;
        enum clock_state to;
        int trusted_days;
    } cases[] = {
        {STARTING, 0, NONE, 0, LAGS, STARTING, -30},
        {STARTING, 0, NONE, 0, LAGS | WAITED, TRUSTED, 0},
        {STARTING, 0, MAJORITY, 0, LAGS, TRUSTED, 0},
        {STARTING, 0, MAJORITY, -9, LAGS | WAITED, DISAGREES, -9},
        {STARTING, 0, SPLIT, 0, LAGS | WAITED, DISAGREES, -30},
        {STARTING, 8, NONE, 0, LAGS | WAITED, JUMPED, -30},
        {TRUSTED, 0, NONE, 0, WAITED, TRUSTED, 0},
        {TRUSTED, 8, NONE, 0, WAITED, JUMPED, 0},
        {TRUSTED, -8, NONE, 0, WAITED, JUMPED, 0},
        {TRUSTED, 8, MAJORITY, 0, 0, JUMPED, 0},
        {TRUSTED, 8, SPLIT, 0, 0, JUMPED, 0},
        {TRUSTED, 0, SPLIT, 0, 0, DISAGREES, 0},
        {TRUSTED, 0, MAJORITY, -8, 0, DISAGREES, -8},
        {JUMPED, 8, NONE, 0, WAITED, JUMPED, 0},
        {JUMPED, 0, NONE, 0, 0, TRUSTED, 0},
        {JUMPED, 0, NONE, 0, LAGS, STARTING, -30},
        {JUMPED, 8, MAJORITY, 8, 0, TRUSTED, 8},
        {JUMPED, 8, MAJORITY, 0, LAGS, JUMPED, 0},
        {JUMPED, 8, NONE, 0, CONFIRMED, TRUSTED, 8},
        {JUMPED, 8, MAJORITY, 0, CONFIRMED, JUMPED, 0},
        {DISAGREES, 0, NONE, 0, WAITED, DISAGREES, 0}, /* Silence settles nothing. */
        {DISAGREES, 8, NONE, 0, WAITED, JUMPED, 0},
        {DISAGREES, 8, MAJORITY, 8, 0, TRUSTED, 8},
        {DISAGREES, 0, NONE, 0, LAGS | CONFIRMED, TRUSTED, 0},
        {DISAGREES, 0, SPLIT, 0, LAGS | CONFIRMED, DISAGREES, 0},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        bool lags = (c->flags & LAGS) != 0;
        struct trusted_clock clock = {
            .state = c->from, .trusted_offset_ms = lags ? -30 * DAY_MS : 0, .is_lagging = lags};
        struct clock_facts facts = {
            .wall_offset_ms = c->wall_days * DAY_MS,
            .peers = {.vote = c->vote, .offset_ms = c->majority_days * DAY_MS},
            .has_waited = (c->flags & WAITED) != 0,
            .is_confirmed = (c->flags & CONFIRMED) != 0};
        clock = trusted_clock_judge(clock, &facts);
        if (clock.state != c->to || clock.trusted_offset_ms != c->trusted_days * DAY_MS) {
            fail_msg("case %td: state %d at %" PRId64, c - cases, clock.state,
                     clock.trusted_offset_ms);
        }
    }
}

static void test_times_after_a_start(void **state)
{
    (void)state;
    static const struct {
        enum clock_state stored;
        int wall_days; /* From the stored time, as are the results. */
        enum clock_state state;
        int timestamp_days;
    } cases[] = {{TRUSTED, 30, STARTING, 30},
                 {TRUSTED, -3650, JUMPED, 0},
                 {JUMPED, 3650, JUMPED, 3650},
                 {DISAGREES, 0, DISAGREES, 0}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct env env = {.now_ms = 5000, .wall_ms = NOW_MS + c->wall_days * DAY_MS};
        struct trusted_clock clock =
            trusted_clock_start(env.now_ms, env.wall_ms, c->stored, NOW_MS);
        env.trusted_clock = &clock;
        assert_int_equal(clock.state, c->state);
        assert_int_equal(env_expiry_ms(&env), MIN(NOW_MS, env.wall_ms));
        assert_int_equal(env_timestamp_ms(&env), NOW_MS + c->timestamp_days * DAY_MS);
    }
}

static void test_a_jump_is_ignored_at_once_but_sleep_counts(void **state)
{
    (void)state;
    struct trusted_clock clock = {.state = TRUSTED, .trusted_offset_ms = NOW_MS};
    struct env env = {.now_ms = 7, .wall_ms = NOW_MS + DAY_MS, .trusted_clock = &clock};
    assert_int_equal(env_expiry_ms(&env), NOW_MS + 7);
    assert_int_equal(env_timestamp_ms(&env), NOW_MS + 7);
    env.suspended_ms = DAY_MS;
    assert_int_equal(env_expiry_ms(&env), NOW_MS + DAY_MS);
}

static void test_times_in_doubt(void **state)
{
    (void)state;
    static const struct {
        int wall_days;
        enum clock_vote vote; /* A majority has the trusted time. */
        int expiry_days;
        int retention_start_days;
    } cases[] = {{8, NONE, 0, 8}, {-8, NONE, -8, 0}, {8, MAJORITY, 0, 0}, {-8, MAJORITY, 0, 0}};
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct env env = {.wall_ms = NOW_MS + c->wall_days * DAY_MS};
        struct trusted_clock clock = {.proven = {.is_known = true, .offset_ms = NOW_MS},
                                      .state = TRUSTED,
                                      .trusted_offset_ms = NOW_MS,
                                      .expected_offset_ms = NOW_MS,
                                      .has_majority = true,
                                      .wall_offset_ms = NOW_MS};
        struct clock_facts facts = {.wall_offset_ms = env.wall_ms,
                                    .peers = {.vote = c->vote, .offset_ms = NOW_MS}};
        clock = trusted_clock_judge(clock, &facts);
        env.trusted_clock = &clock;
        assert_int_equal(env_expiry_ms(&env), NOW_MS + c->expiry_days * DAY_MS);
        assert_int_equal(env_retention_start_ms(&env), NOW_MS + c->retention_start_days * DAY_MS);
        assert_int_equal(env_timestamp_ms(&env), NOW_MS);
    }
}

/* Seed 46 of --quorum: the node stamped data with a time that the others had not proven. */
static void test_a_new_node_shares_a_pending_leap(void **state)
{
    (void)state;
    for (int64_t leap_ms = -30 * (int64_t)DAY_MS; leap_ms <= 30 * (int64_t)DAY_MS;
         leap_ms += 60 * (int64_t)DAY_MS) {
        struct clock_facts facts = {.wall_offset_ms = NOW_MS,
                                    .delay_ms = DAY_MS,
                                    .peers = {.vote = CLOCK_VOTE_MAJORITY,
                                              .offset_ms = NOW_MS + leap_ms,
                                              .has_proven = true,
                                              .proven_offset_ms = NOW_MS}};
        struct trusted_clock clock =
            trusted_clock_judge(trusted_clock_start(0, NOW_MS, TRUSTED, 0), &facts);
        struct env env = {.wall_ms = NOW_MS, .trusted_clock = &clock};
        assert_int_equal(env_expiry_ms(&env), NOW_MS + MIN(leap_ms, 0));
        assert_int_equal(env_retention_start_ms(&env), NOW_MS + MAX(leap_ms, 0));
    }
}

/* Each step lets all clocks agree on an offset for some hours. Results are in hours too. */
static void test_leaps_must_hold_for_a_day(void **state)
{
    (void)state;
    enum { HOUR_MS = 3600000, START = 1, CONFIRM = 2, PEER = 4 /* A peer has proven the time. */ };
    static const struct {
        struct {
            int offset, duration, flags;
        } steps[3];
        int expiry, retention_start;
    } cases[] = {
        {{{720, 23, 0}}, 0, 720},
        {{{720, 24, 0}}, 720, 720},
        {{{720, 1, 0}, {0, 1, 0}}, 0, 0},
        {{{720, 23, 0}, {0, 1, 0}, {720, 23, 0}}, 0, 720},
        {{{720, 23, 0}, {48, 1, 0}}, 48, 48},
        {{{48, 23, 0}, {720, 2, 0}}, 48, 720}, /* The second leap has not held for a day. */
        {{{720, 0, CONFIRM}}, 720, 720},
        {{{720, 0, START | PEER}}, 720, 720},
        {{{-720, 23, 0}}, -720, 0},
        {{{-720, 24, 0}}, -720, -720},
        {{{-720, 23, 0}, {720, 23, 0}}, 0, 720},
        {{{1, 0, START}}, 1, 1},
        {{{1, 0, 0}}, 0, 1},
        {{{60, 23, START}}, 0, 60},
        {{{60, 12, START}, {61, 12, START}}, 61, 61},
        {{{16, 12, START}, {32, 13, START}}, 16, 32},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        struct trusted_clock clock = trusted_clock_start(0, NOW_MS, TRUSTED, NOW_MS);
        struct clock_facts facts = {
            .wall_offset_ms = NOW_MS, .delay_ms = DAY_MS, .has_waited = true};
        clock = trusted_clock_judge(clock, &facts);
        for (int i = 0; i < 3 && (i == 0 || c->steps[i].duration > 0); i++) {
            int flags = c->steps[i].flags;
            int64_t offset_ms = NOW_MS + c->steps[i].offset * (int64_t)HOUR_MS;
            if (flags & START) {
                struct proven_clock stored = clock.proven;
                clock = trusted_clock_start(0, offset_ms, TRUSTED, stored.offset_ms);
                clock.proven = stored;
            }
            facts.wall_offset_ms = offset_ms;
            facts.peers = (struct clock_comparison){MAJORITY, offset_ms, flags & PEER, offset_ms};
            facts.is_confirmed = flags & CONFIRM;
            for (int hour = 0; hour <= c->steps[i].duration; hour++) {
                facts.elapsed_ms = hour > 0 ? HOUR_MS : 0;
                clock = trusted_clock_judge(clock, &facts);
            }
        }
        struct env env = {.wall_ms = facts.wall_offset_ms, .trusted_clock = &clock};
        if (env_expiry_ms(&env) != NOW_MS + c->expiry * (int64_t)HOUR_MS ||
            env_retention_start_ms(&env) != NOW_MS + c->retention_start * (int64_t)HOUR_MS ||
            env_timestamp_ms(&env) != env.wall_ms) {
            fail_msg("case %td: expiry at %" PRId64 " h", c - cases,
                     (env_expiry_ms(&env) - NOW_MS) / HOUR_MS);
        }
    }
}

static enum clock_state step_often(int64_t interval_ms)
{
    struct trusted_clock clock = {.state = TRUSTED};
    for (int64_t i = 1; i <= 100; i++) {
        struct clock_facts facts = {.wall_offset_ms = i * 20000, .elapsed_ms = interval_ms};
        clock = trusted_clock_judge(clock, &facts);
    }
    return clock.state;
}

/* No peer has a proven time either, so a later time must hold for a day. */
static void test_a_new_node_proves_no_time_ahead_of_its_clock(void **state UNUSED)
{
    for (int64_t leap_ms = -365 * DAY_MS; leap_ms <= 365 * DAY_MS; leap_ms += 365 * DAY_MS) {
        struct clock_facts facts = {.wall_offset_ms = NOW_MS,
                                    .delay_ms = DAY_MS,
                                    .peers = {.vote = MAJORITY, .offset_ms = NOW_MS + leap_ms}};
        struct trusted_clock clock =
            trusted_clock_judge(trusted_clock_start(0, NOW_MS, TRUSTED, 0), &facts);
        struct env env = {.wall_ms = NOW_MS, .trusted_clock = &clock};
        assert_int_equal(env_expiry_ms(&env), NOW_MS + MIN(leap_ms, 0));
        facts.elapsed_ms = DAY_MS;
        clock = trusted_clock_judge(clock, &facts);
        assert_int_equal(env_expiry_ms(&env), NOW_MS + leap_ms);
    }
}

/* Seed 5004 of --tiering --clock-jumps: the other nodes had leapt back by five years, and so
 * reported no proven time. In a new cluster, it is this node's clock that is wrong. */
static void test_a_new_node_proves_no_time_behind_its_clock(void **state UNUSED)
{
    const int64_t majority_ms = NOW_MS - 5 * 365 * DAY_MS;
    struct clock_facts facts = {.wall_offset_ms = NOW_MS,
                                .delay_ms = DAY_MS,
                                .peers = {.vote = MAJORITY, .offset_ms = majority_ms}};
    struct trusted_clock clock = trusted_clock_start(0, NOW_MS, STARTING, 0);
    struct env env = {.wall_ms = NOW_MS, .trusted_clock = &clock};
    for (int i = 0; i < 2; i++) {
        clock = trusted_clock_judge(clock, &facts);
        assert_int_equal(env_expiry_ms(&env), majority_ms);
        assert_int_equal(env_retention_start_ms(&env), NOW_MS);
    }
    facts.peers = (struct clock_comparison){MAJORITY, majority_ms, true, majority_ms};
    clock = trusted_clock_judge(clock, &facts);
    assert_int_equal(env_retention_start_ms(&env), majority_ms);
}

static void test_only_quick_steps_add_up(void **state)
{
    (void)state;
    assert_int_equal(step_often(3600000), TRUSTED);
    assert_int_equal(step_often(1000), JUMPED);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_comparisons),
        cmocka_unit_test(test_decisions),
        cmocka_unit_test(test_times_after_a_start),
        cmocka_unit_test(test_times_in_doubt),
        cmocka_unit_test(test_leaps_must_hold_for_a_day),
        cmocka_unit_test(test_a_new_node_shares_a_pending_leap),
        cmocka_unit_test(test_a_jump_is_ignored_at_once_but_sleep_counts),
        cmocka_unit_test(test_a_new_node_proves_no_time_ahead_of_its_clock),
        cmocka_unit_test(test_a_new_node_proves_no_time_behind_its_clock),
        cmocka_unit_test(test_only_quick_steps_add_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
