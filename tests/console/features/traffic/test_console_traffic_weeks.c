/* Runs generated weeks through the brokers' real stores and the console's real rules. A healthy
 * week must raise no report, and a console that opens after a fault must name it in its first
 * frame.
 *
 * The rules were tuned on the seeds below 6,000, and are judged on those from 70,000 on. The
 * variables FIRST_SEED and SEED_COUNT select others, and the program prints what it finds. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <cmocka.h>

#include "console/base/time_format.h"
#include "console/core/health/health_conditions.h"
#include "console/core/text/causes.h"
#include "tests/console/features/traffic/traffic_simulation.h"
#include "tests/support/test_main.h"

/* Where the eight days before the test are. */
enum history { HISTORY_STORED, HISTORY_TIMESTAMPS, HISTORY_NONE, HISTORY_KINDS };

static uint64_t number_or(const char *variable, uint64_t otherwise)
{
    const char *text = getenv(variable); /* NOLINT(concurrency-mt-unsafe): there is one thread. */
    return text != nullptr ? strtoull(text, nullptr, 10) : otherwise;
}

static uint64_t first_seed()
{
    return number_or("FIRST_SEED", 70000);
}

static void run_history(struct sim *sim, enum history history)
{
    sim->has_incidents = true;
    if (history == HISTORY_STORED) {
        sim_start_recording(sim);
    }
    sim_run(sim, history == HISTORY_NONE ? 0 : 8 * USUAL_DAY_MS);
    if (history != HISTORY_STORED) {
        sim->down_until_ms = 0;
        sim_start_recording(sim);
    }
}

/* Healthy weeks. */

static struct {
    const struct model *open_console;
    int poll_count;
    int alarm_count; /* Of the current week. */
} watch;

static void expect_no_report(const struct sim *sim, const struct model *m)
{
    const char *causes = sim_format_causes(m, TEXT_BUFFER);
    watch.poll_count++;
    if (causes[0] != '\0' && watch.alarm_count++ == 0) {
        print_message("seed %d, pattern %d, at %s: %s", (int)(sim->seed / PATTERN_COUNT),
                      (int)sim->pattern, time_format_utc(m->taken_ms, TEXT_BUFFER), causes);
    }
}

static void poll_both_consoles(struct sim *sim, int64_t now_ms)
{
    const struct model *opened = sim_poll(sim, nullptr, now_ms);
    expect_no_report(sim, opened);
    model_unref(opened);
    watch.open_console = sim_poll(sim, watch.open_console, now_ms);
    expect_no_report(sim, watch.open_console);
}

/* Polling in every minute would take too long. A pause is at its longest just before it ends. So
 * that leaves the first minutes of a long pause, and the rates that have tripled within a week. */
static bool deserves_poll(const struct sim *sim)
{
    int64_t now_ms = sim->now_ms;
    int64_t week_ago_ms = now_ms - USUAL_WEEK_MS;
    int64_t least = INT64_MAX;
    for (int64_t ms = now_ms - USUAL_MIN_SURGE_MS; ms < now_ms; ms += USUAL_MINUTE_MS) {
        least = MIN(least, sim_count_records(sim, ms, ms + USUAL_MINUTE_MS));
    }
    bool has_stopped = least == 0 && sim_count_records(sim, now_ms - (6 * USUAL_MINUTE_MS),
                                                       now_ms - (5 * USUAL_MINUTE_MS)) > 0;
    bool has_risen = least >= 20 && sim_count_records(sim, 0, week_ago_ms) > 0 &&
                     least * 20 > sim_count_records(sim, week_ago_ms - (USUAL_HOUR_MS / 2),
                                                    week_ago_ms + (USUAL_HOUR_MS / 2));
    return has_stopped || has_risen || now_ms % USUAL_HOUR_MS == 0;
}

static bool raises_report(uint64_t seed, enum pattern pattern)
{
    struct sim sim = sim_new(seed, pattern);
    run_history(&sim, (enum history)((seed + pattern) % HISTORY_KINDS));
    watch.alarm_count = 0;
    sim.before_write = poll_both_consoles;
    for (int64_t end_ms = sim.now_ms + USUAL_WEEK_MS; sim.now_ms < end_ms;) {
        sim_run(&sim, USUAL_MINUTE_MS);
        if (deserves_poll(&sim)) {
            poll_both_consoles(&sim, sim.now_ms);
        }
    }
    RELEASE_AND_NULL(model_unref, watch.open_console);
    sim_free(&sim);
    return watch.alarm_count > 0;
}

static void test_a_healthy_week_raises_no_report(UNUSED void **state)
{
    uint64_t count = number_or("SEED_COUNT", HISTORY_KINDS);
    int failed = 0;
    for (uint64_t seed = first_seed(); seed < first_seed() + count; seed++) {
        for (enum pattern pattern = 0; pattern < PATTERN_COUNT; pattern++) {
            failed += raises_report(seed, pattern);
        }
    }
    print_message("%d of %d healthy weeks raised a report, in %d polls\n", failed,
                  (int)count * PATTERN_COUNT, watch.poll_count);
    assert_int_equal(failed, 0);
}

static void test_weeks_that_once_raised_a_report(UNUSED void **state)
{
    static const struct {
        uint64_t seed;
        enum pattern pattern;
    } weeks[] = {
        {300, PATTERN_OFFICE_HOURS}, /* These open earlier than a week before. */
        {315, PATTERN_OFFICE_HOURS}, {345, PATTERN_OFFICE_HOURS},
        {305, PATTERN_NIGHTLY_JOB}, /* These run longer than a week before. */
        {347, PATTERN_NIGHTLY_JOB},  {347, PATTERN_NIGHTLY_EXTRA},
        {318, PATTERN_HOURLY_EXTRA}, /* Its runs last three minutes. */
        {330, PATTERN_ON_AND_OFF},   /* These pause for over 20 minutes. */
        {336, PATTERN_ON_AND_OFF},   {420, PATTERN_ON_AND_OFF},
        {432, PATTERN_ON_AND_OFF},
    };
    assert_int_equal(
        ARRAY_SUM(int, week, weeks, ARRAY_LENGTH(weeks), raises_report(week->seed, week->pattern)),
        0);
}

/* Faults. Each starts at sim->now_ms, and returns the client that its report must name. */

static const char *usual_client_of(const struct sim *sim)
{
    static char client_id[TEXT_MAX];
    return text_format(client_id, "gate-%c", 'a' + (sim->release % 26));
}

static const char *stop_writer(struct sim *sim)
{
    sim->factor = 0;
    return usual_client_of(sim);
}

static const char *move_writer(struct sim *sim)
{
    sim->topic = SIM_UNREAD;
    sim->silent_until_ms = sim->now_ms + (int64_t)sim_between(sim, 0, 40'000);
    return usual_client_of(sim);
}

static const char *multiply_rate(struct sim *sim)
{
    sim->factor = sim_between(sim, 12, 100);
    sim->client_id = rng_below(&sim->rng, 2) == 0 ? "crawler" : nullptr;
    return text_or(sim->client_id, usual_client_of(sim));
}

static bool names_fault(const struct model *m, const char *key, const char *client_id,
                        int64_t fault_ms)
{
    AUTO_FREE struct model_cause *causes = mem_array(MODEL_MAX_CAUSES, sizeof *causes);
    int count = model_causes(m, causes);
    int reports = ARRAY_SUM(int, c, causes, count, c->topic != nullptr);
    const struct model_cause *named = ARRAY_FIND(c, causes, count, c->topic != nullptr);
    /* A console that opens late dates a surge by intervals of ten minutes. */
    int64_t tolerance_ms =
        (m->taken_ms - fault_ms > 15 * USUAL_MINUTE_MS ? 10 : 1) * USUAL_MINUTE_MS;
    return reports == 1 && named != nullptr &&
           str_equal(health_condition_of(named->reason)->key, key) &&
           str_equal(named->client_id, client_id) &&
           strstr(model_cause_text(named, TEXT_BUFFER), client_id) != nullptr &&
           llabs(named->since_ms - fault_ms) <= tolerance_ms;
}

/* The console opens from five minutes to three hours after the fault. */
static bool is_named_in_first_frame(uint64_t seed, const char *key,
                                    const char *(*stage)(struct sim *sim))
{
    struct sim sim = sim_new(seed, (enum pattern)(seed / 2 % 2));
    run_history(&sim, (enum history)(seed % 2));
    sim.has_incidents = false;
    sim.down_until_ms = MIN(sim.down_until_ms, sim.now_ms);
    sim_run(&sim, (int64_t)sim_between(&sim, 2, 120) * USUAL_MINUTE_MS);
    int64_t fault_ms = sim.now_ms;
    const char *client_id = stage(&sim);
    sim_run(&sim, (seed / 4 % 2 == 0 ? 5 : (int64_t)sim_between(&sim, 5, 180)) * USUAL_MINUTE_MS);
    const struct model *m = sim_poll(&sim, nullptr, sim.now_ms);
    bool is_named = names_fault(m, key, client_id, fault_ms);
    if (!is_named) {
        print_message("seed %d: no %s at %s after %d minutes, but: %s\n", (int)seed, key,
                      time_format_utc(fault_ms, TEXT_BUFFER),
                      (int)((sim.now_ms - fault_ms) / USUAL_MINUTE_MS),
                      sim_format_causes(m, TEXT_BUFFER));
    }
    model_unref(m);
    sim_free(&sim);
    return is_named;
}

static void expect_named(const char *key, const char *(*stage)(struct sim *sim))
{
    int count = (int)number_or("SEED_COUNT", test_main_is_quick() ? 2 : 100);
    int named = 0;
    for (int i = 0; i < count; i++) {
        named += is_named_in_first_frame(first_seed() + (uint64_t)i, key, stage);
    }
    print_message("%s: named in %d of %d seeds\n", key, named, count);
    assert_true(named * 100 >= count * 95);
}

static void test_a_dead_writer_is_named(UNUSED void **state)
{
    expect_named("topic_quiet", stop_writer);
}

static void test_a_moved_writer_is_named(UNUSED void **state)
{
    expect_named("writer_moved", move_writer);
}

static void test_a_surge_is_named(UNUSED void **state)
{
    expect_named("rate_surge", multiply_rate);
}

TEST_MAIN()
{
    if (argc > 1) {
        cmocka_set_test_filter(argv[1]);
    }
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_a_healthy_week_raises_no_report)),
        SLOW_TEST(cmocka_unit_test(test_weeks_that_once_raised_a_report)),
        cmocka_unit_test(test_a_dead_writer_is_named),
        cmocka_unit_test(test_a_moved_writer_is_named), cmocka_unit_test(test_a_surge_is_named)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
