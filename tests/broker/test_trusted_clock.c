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
    /* A letter is the first of a state, and a digit is an offset. "--" is a silent node. */
    static const struct {
        const char *nodes;
        enum clock_vote vote;
        int days;
    } cases[] = {
        {"", NONE, 0},
        {"T0", NONE, 0},
        {"J8", NONE, 0},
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
        {"J8J8--", NONE, 0}, /* The silent node may have the right time. */
        {"S8S8--", MAJORITY, 8},
        {"T0J0--", MAJORITY, 0},
        {"T0J0S8", MAJORITY, 0},
        {"T0S1S2", SPLIT, 0},
        {"T0T0S8S8", SPLIT, 0},
        {"J1J2J8J8", NONE, 0},
        {"T0T0J8J8J8", MAJORITY, 0},
        {"T0T0S8J8J8", MAJORITY, 0},
    };
    FOR_EACH(c, cases, ARRAY_LENGTH(cases)) {
        size_t count = strcspn(c->nodes, "-") / 2;
        bool is_complete = strchr(c->nodes, '-') == NULL;
        for (size_t first = 0; first < MAX(count, 1); first++) {
            struct clock_report reports[5];
            for (size_t i = 0; i < count; i++) {
                const char *node = c->nodes + 2 * ((first + i) % count);
                reports[i] = (struct clock_report){
                    .state = (enum clock_state)strcspn("STJD", (char[]){node[0], 0}),
                    .offset_ms = (node[1] - '0') * DAY_MS};
            }
            struct clock_comparison result = trusted_clock_compare(reports, count, is_complete);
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
        struct clock_facts facts = {.wall_offset_ms = c->wall_days * DAY_MS,
                                    .peers = {c->vote, c->majority_days * DAY_MS},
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
        struct trusted_clock clock = {TRUSTED, NOW_MS, NOW_MS, false, true, NOW_MS};
        struct clock_facts facts = {.wall_offset_ms = env.wall_ms, .peers = {c->vote, NOW_MS}};
        clock = trusted_clock_judge(clock, &facts);
        env.trusted_clock = &clock;
        assert_int_equal(env_expiry_ms(&env), NOW_MS + c->expiry_days * DAY_MS);
        assert_int_equal(env_retention_start_ms(&env), NOW_MS + c->retention_start_days * DAY_MS);
        assert_int_equal(env_timestamp_ms(&env), NOW_MS);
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
        cmocka_unit_test(test_a_jump_is_ignored_at_once_but_sleep_counts),
        cmocka_unit_test(test_only_quick_steps_add_up)};
    return cmocka_run_group_tests(tests, NULL, NULL);
}
