/* Tests what is usual with tables of facts, and when each report ends with a simulated cluster.
 * Source: common/docs/console.md, "Unusual traffic". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/model/change_events.h"
#include "console/core/snapshot/draft.h"
#include "console/core/snapshot/timeline.h"
#include "console/core/text/causes.h"
#include "console/features/traffic/suspects.h"
#include "tests/console/features/traffic/traffic_simulation.h"
#include "tests/console/fixtures/past_fixture.h"
#include "tests/support/test_main.h"

constexpr int64_t MINUTE = USUAL_MINUTE_MS;
constexpr int64_t HOUR = USUAL_HOUR_MS;
constexpr int64_t TUESDAY_MS = INT64_C(1'767'700'800'000); /* 2026-01-06, 12:00 UTC. */
constexpr int64_t FRIDAY_MS = TUESDAY_MS + (3 * USUAL_DAY_MS);

/* A letter stands for a window, today's first. */
static struct write_window window_of(char letter)
{
    switch (letter) {
    case 's': /* Steady: ten records a second. */
        return (struct write_window){true, false, 1000, 10'000};
    case 'b': /* A burst in every five minutes. */
        return (struct write_window){true, false, 5 * MINUTE, 10'000};
    case 'l': /* A record in every 20 seconds. */
        return (struct write_window){true, false, 20'000, 50};
    case 'o': /* An outage. */
        return (struct write_window){true, false, 30 * MINUTE, 8000};
    case 'e': /* The writes end. */
        return (struct write_window){true, false, 10 * HOUR, 4000};
    case 'i': /* Idle. */
        return (struct write_window){true, true, HOUR, 0};
    default:
        return (struct write_window){};
    }
}

static const struct {
    const char *name;
    const char *windows;
    int64_t silent_ms;
    enum traffic_change expected;
    int64_t last_write_ms;
    int64_t restart_ms;
    int64_t long_pause_ms;
} silences[] = {
    {.name = "a short pause", "ssssssss", 20'000, TRAFFIC_USUAL},
    {.name = "a deployment", "ssssssss", 100'000, TRAFFIC_PAUSED},
    {.name = "a dead writer", "ssssssss", 2 * MINUTE, TRAFFIC_QUIET},
    {.name = "the next morning", "ssssssss", 23 * HOUR, TRAFFIC_QUIET},
    {.name = "a day later", "ssssssss", 24 * HOUR, TRAFFIC_USUAL},
    {.name = "slow deployments", "ssssssss", 4 * MINUTE, TRAFFIC_PAUSED, .restart_ms = 3 * MINUTE},
    {.name = "a Monday", "siisssss", 2 * MINUTE, TRAFFIC_QUIET},
    {.name = "an outage yesterday", "sossssss", 2 * MINUTE, TRAFFIC_QUIET},
    {.name = "a weekly maintenance", "ssssssso", HOUR, TRAFFIC_USUAL},
    {.name = "a Friday evening", "ssssssse", 10 * HOUR, TRAFFIC_USUAL},
    {.name = "a job that once ended by now", "sssessss", HOUR, TRAFFIC_USUAL},
    {.name = "a weekly job", "siiiiiis", HOUR, TRAFFIC_USUAL},
    {.name = "a holiday", "osssssss", HOUR, TRAFFIC_USUAL},
    {.name = "between bursts", "bbbbbbbb", 14 * MINUTE, TRAFFIC_USUAL},
    {.name = "three missing bursts", "bbbbbbbb", 15 * MINUTE, TRAFFIC_QUIET},
    {.name = "random bursts",
     "bbbbbbbb",
     30 * MINUTE,
     TRAFFIC_PAUSED,
     .long_pause_ms = 18 * MINUTE},
    {.name = "a longer gap yesterday", "bobbbbbb", HOUR, TRAFFIC_PAUSED},
    {.name = "nightly pauses", "ssssssss", 2 * MINUTE, TRAFFIC_QUIET, .long_pause_ms = 18 * MINUTE},
    {.name = "chance", "llllllll", 6 * MINUTE, TRAFFIC_PAUSED},
    {.name = "more than chance", "llllllll", 7 * MINUTE, TRAFFIC_QUIET},
    {.name = "no earlier day", "s???????", HOUR, TRAFFIC_USUAL},
    {.name = "a gap today", "?sssssss", HOUR, TRAFFIC_USUAL},
    {.name = "one earlier day", "ss??????", 2 * MINUTE, TRAFFIC_QUIET},
    {.name = "two days that differ", "ssi?????", HOUR, TRAFFIC_USUAL},
    {.name = "the first Friday", "sssss???", HOUR, TRAFFIC_PAUSED, FRIDAY_MS},
    {.name = "the second Friday", "ssssssss", HOUR, TRAFFIC_QUIET, FRIDAY_MS},
};

static void test_silences(UNUSED void **state)
{
    FOR_EACH(row, silences, ARRAY_LENGTH(silences)) {
        int64_t last_ms = row->last_write_ms != 0 ? row->last_write_ms : TUESDAY_MS;
        struct silence_evidence evidence = {last_ms, .restart_ms = row->restart_ms,
                                            .long_pause_ms = row->long_pause_ms};
        for (int i = 0; i < USUAL_WINDOWS; i++) {
            evidence.windows[i] = window_of(row->windows[i]);
        }
        struct usual_silence usual = usual_learn_silence(&evidence);
        enum traffic_change change =
            usual_judge_silence(&usual, last_ms, row->silent_ms, last_ms + row->silent_ms);
        if (change != row->expected) {
            fail_msg("%s: %d instead of %d", row->name, (int)change, (int)row->expected);
        }
    }
}

/* Hours of the past, which otherwise has one record a second. */
struct hours {
    int ago; /* The newest of them began this many hours before the surge. */
    int count;
    int64_t rate; /* Records per second, or MODEL_UNKNOWN. */
};

static const struct {
    const char *name;
    int64_t rate;
    int64_t minutes;
    bool expected;
    struct hours past[2];
    int64_t before_milli;
} surges[] = {
    {.name = "five times the rate", 5, 60, false},
    {.name = "six times the rate", 6, 3, true},
    {.name = "a day later", 50, 24 * 60, false},
    {.name = "six days of history", 50, 3, false, {{145, 48, MODEL_UNKNOWN}}},
    {.name = "a gap on another day", 50, 3, true, {{40, 12, MODEL_UNKNOWN}}},
    {.name = "a Monday morning", 50, 60, false, {{72, 100, 40}}},
    {.name = "an early start", 50, 3, false, {{72, 96, 40}}},
    {.name = "a job that runs longer", 50, 240, false, {{167, 2, 40}}},
    {.name = "a job that does not end", 50, 600, true, {{167, 2, 40}}},
    {.name = "a holiday last week", 50, 60, false, {{1, 130, 40}}},
    {.name = "a weekly job", 50, 30, false, {{170, 1, 30}}},
    {.name = "one incident in the week", 50, 3, true, {{60, 1, 30}}},
    {.name = "a usual burst", 50, 20, false, {{60, 1, 10}, {110, 1, 10}}},
    {.name = "far more than a burst", 50, 40, true, {{60, 1, 10}, {110, 1, 10}}},
    {.name = "an hourly job", 12, 5, false, .before_milli = 100},
};

static void test_surges(UNUSED void **state)
{
    enum { HOURS = 192 };
    FOR_EACH(row, surges, ARRAY_LENGTH(surges)) {
        struct rate_evidence e = {.now_ms = TUESDAY_MS + (row->minutes * MINUTE),
                                  .since_ms = TUESDAY_MS,
                                  .before_milli = row->before_milli != 0 ? row->before_milli : 1000,
                                  .start_ms = TUESDAY_MS - (HOURS * HOUR),
                                  .interval_ms = HOUR,
                                  .record_count = HOURS};
        for (int i = 0; i < HOURS; i++) {
            const struct hours *h = ARRAY_FIND(
                it, row->past, 2, HOURS - i >= it->ago && HOURS - i < it->ago + it->count);
            e.records[i] = h == nullptr ? 3600 : model_known(h->rate) ? h->rate * 3600 : h->rate;
        }
        struct usual_rate usual = usual_learn_rate(&e);
        const struct surge surge = {e.since_ms, row->rate * 1000, row->rate * row->minutes * 60};
        if (usual_is_surge(&usual, &surge, false, e.now_ms) != row->expected) {
            fail_msg("%s: the limits are %lld/1000 per second and %lld records", row->name,
                     (long long)usual.surge_milli, (long long)usual.burst_records);
        }
    }
}

/* The times are seconds before now. The writer has a record a second, unless `to_records` is set.
 */
static const struct {
    const char *name;
    bool expected;
    int64_t from[2];
    int64_t to[2];
    enum traffic_change change;
    int64_t steady_since;
    int64_t to_records;
} moves[] = {
    {.name = "a misspelled topic", true, {90'000, 180}, {170, 0}},
    {.name = "a rolling deployment", true, {90'000, 180}, {800, 0}},
    {.name = "too early to tell", false, {90'000, 90}, {80, 0}, TRAFFIC_PAUSED},
    {.name = "just after an upgrade", true, {200, 180}, {170, 0}, TRAFFIC_QUIET},
    {.name = "on the first Friday", true, {9000, 180}, {170, 0}, TRAFFIC_PAUSED},
    {.name = "a nightly job's report", false, {200'000, 180}, {170, 0}, .steady_since = 5000},
    {.name = "its first recorded run", false, {9000, 180}, {170, 0}, .steady_since = 9000},
    {.name = "a job beside a steady writer", false, {9000, 180}, {170, 0}},
    {.name = "an archive beside the topic", false, {900, 180}, {900, 0}, TRAFFIC_QUIET},
    {.name = "one last message", false, {9000, 180}, {170, 169}, TRAFFIC_QUIET},
    {.name = "a heartbeat", false, {90'000, 180}, {170, 0}, .to_records = 3},
    {.name = "an hour later", false, {9000, 4000}, {170, 0}, TRAFFIC_QUIET},
    {.name = "the writer has stopped", false, {9000, 4000}, {3990, 700}, TRAFFIC_QUIET},
    {.name = "a day later", false, {200'000, 90'000}, {89'990, 0}},
};

static struct write_span span_of(const int64_t ago[2], int64_t records)
{
    return (struct write_span){TUESDAY_MS - (ago[0] * 1000), TUESDAY_MS - (ago[1] * 1000),
                               records != 0 ? records : ago[0] - ago[1]};
}

static void test_moves(UNUSED void **state)
{
    FOR_EACH(row, moves, ARRAY_LENGTH(moves)) {
        const struct move_evidence evidence = {
            TUESDAY_MS, span_of(row->from, 0), span_of(row->to, row->to_records), row->change,
            TUESDAY_MS - (row->steady_since != 0 ? row->steady_since * 1000 : USUAL_WEEK_MS)};
        if (usual_is_move(&evidence) != row->expected) {
            fail_msg("%s", row->name);
        }
    }
}

static void test_a_job_that_ran_when_recording_began_has_not_moved(UNUSED void **state)
{
    for (int days = 0; days <= 2; days++) {
        struct sim sim = sim_new(2, PATTERN_NIGHTLY_JOB);
        sim_run(&sim, days * USUAL_DAY_MS);
        while (sim_rate_at(&sim, sim.now_ms - MINUTE) > 0 || sim_rate_at(&sim, sim.now_ms) == 0) {
            sim_run(&sim, MINUTE);
        }
        sim_start_recording(&sim);
        while (sim_rate_at(&sim, sim.now_ms - (5 * MINUTE)) > 0 ||
               sim_rate_at(&sim, sim.now_ms) > 0) {
            sim_run(&sim, MINUTE);
        }
        const struct model *m = sim_poll(&sim, nullptr, sim.now_ms);
        assert_true(sim.logs[SIM_UNREAD].count > 0);
        assert_string_equal(sim_format_causes(m, TEXT_BUFFER), "");
        model_unref(m);
        sim_free(&sim);
    }
}

static void test_a_drained_broker_that_is_down_causes_no_surge(UNUSED void **state)
{
    struct sim sim = sim_new(1, PATTERN_FLAT);
    sim.rate = 10;
    sim_start_recording(&sim);
    sim_run(&sim, HOUR);
    sim.leader = 1;
    sim_run(&sim, USUAL_WEEK_MS + (6 * HOUR));
    sim.leader = 0;
    sim_run(&sim, HOUR);
    sim.down_until_ms = INT64_MAX;
    struct model *draft = sim_begin_poll(&sim, nullptr, sim.now_ms);
    draft->topics[SIM_READ].partitions->replica_count = 1;
    const struct model *m = sim_finish_poll(&sim, draft);
    assert_null(traffic_of(&m->topics[SIM_READ]));
    model_unref(m);
    sim_free(&sim);
}

/* In the first week, only its past can show that a busy topic has no surge. */
static void test_an_old_silence_is_examined_before_a_steady_rate(UNUSED void **state)
{
    struct sim sim = sim_new(1, PATTERN_FLAT);
    sim_start_recording(&sim);
    sim_run(&sim, 3 * HOUR);
    sim.topic = SIM_UNREAD;
    sim_run(&sim, HOUR);
    struct model *draft = sim_begin_poll(&sim, nullptr, sim.now_ms);
    past_fixture_read(draft, sim.stores, SIM_BROKERS, sim.now_ms, (const char *[]){nullptr});
    struct model_topic *suspects[SIM_TOPICS];
    assert_int_equal(suspects_list(draft, suspects, SIM_TOPICS), SIM_TOPICS);
    assert_ptr_equal(suspects[0], &draft->topics[SIM_READ]);
    model_unref(sim_finish_poll(&sim, draft));
    sim_free(&sim);
}

/* What ends a report. These tests share a week, and each leaves the producer as it found it. */

static struct sim week;

static int run_week(UNUSED void **state)
{
    week = sim_new(1, PATTERN_FLAT);
    week.rate = 10;
    sim_start_recording(&week);
    sim_run(&week, 8 * USUAL_DAY_MS);
    return 0;
}

static int free_week(UNUSED void **state)
{
    sim_free(&week);
    return 0;
}

static const struct model *expect_headline(struct model *draft, const char *expected)
{
    const struct model *m = sim_finish_poll(&week, draft);
    assert_string_equal(model_describe_symptoms(m, TEXT_BUFFER), expected);
    return m;
}

static struct model *begin_poll(const struct model *previous)
{
    return sim_begin_poll(&week, previous, week.now_ms);
}

static const struct model *expect_after(const struct model *m, int minutes, const char *expected)
{
    sim_run(&week, minutes * MINUTE);
    return expect_headline(begin_poll(m), expected);
}

static void test_a_surge_keeps_its_start_until_it_ends(UNUSED void **state)
{
    int64_t began_ms = week.now_ms;
    week.factor = 20;
    const struct model *m = expect_after(nullptr, 2, "");
    for (int i = 0; i < 20; i++) {
        m = expect_after(m, 3, "applications: 1 surging");
        assert_int_equal(traffic_of(&m->topics[SIM_READ])->since_ms, began_ms);
    }
    week.factor = 1;
    m = expect_after(m, 2, "");
    week.factor = 20;
    week.client_id = "barnabas"; /* An operator replays records with `topic copy`. */
    sim_run(&week, 5 * MINUTE);
    m = expect_after(m, 5, "");
    week.factor = 1;
    week.client_id = nullptr;
    model_unref(expect_after(m, 200, ""));
    assert_int_equal(week.probe_count, 0); /* The stored week is enough. */
}

static void test_a_move_ends_with_a_reader_and_becomes_a_silence(UNUSED void **state)
{
    week.topic = SIM_UNREAD;
    const struct model *m = expect_after(nullptr, 3, "applications: 1 writing unread");
    struct model *draft = begin_poll(m);
    draft->groups->subscriptions = arena_alloc(&draft->arena, sizeof *draft->groups->subscriptions);
    draft->groups->subscriptions[draft->groups->subscription_count++].topic = "paymnets";
    model_unref(expect_headline(draft, "applications: 1 gone quiet"));
    draft = begin_poll(nullptr);
    draft->topics[SIM_READ].muted = true;
    model_unref(expect_headline(draft, ""));
    draft = begin_poll(nullptr);
    draft->security.restricted = true; /* A hidden group may read it. */
    model_unref(expect_headline(draft, "applications: 1 gone quiet"));
    week.topic = SIM_READ;
    m = expect_after(nullptr, 1, "");
    model_unref(expect_after(m, 200, ""));
}

/* Releases `before`, and returns the snapshot that follows it after some minutes. */
static const struct model *expect_event(const struct model *before, int minutes, const char *what)
{
    sim_run(&week, minutes * MINUTE);
    const struct model *after = sim_poll(&week, model_ref(before), week.now_ms);
    struct model *draft = model_copy(after);
    events_compare(before, draft);
    const struct model_event *e = timeline_next(draft, &(struct timeline_cursor){});
    assert_string_equal(e != nullptr ? TEXT_FORMAT("%s %s", e->object, e->what) : "", what);
    model_unref(draft);
    model_unref(before);
    return after;
}

static void test_a_silence_needs_a_reader_and_a_writable_topic(UNUSED void **state)
{
    week.factor = 0;
    const struct model *m = expect_after(nullptr, 1, "");
    assert_int_equal(traffic_of(&m->topics[SIM_READ])->change, TRAFFIC_PAUSED);
    m = expect_event(m, 2, "topic payments has gone quiet");
    m = expect_event(m, 0, "");
    model_unref(expect_after(m, 0, "applications: 1 gone quiet"));
    struct model *draft = begin_poll(nullptr);
    draft->groups->member_count = 0;
    draft->groups->offsets->member = -1;
    model_unref(expect_headline(draft, ""));
    draft = begin_poll(nullptr);
    draft->topics[SIM_READ].internal = true;
    model_unref(expect_headline(draft, ""));
    draft = begin_poll(nullptr);
    draft->topics[SIM_READ].min_insync = 2;
    draft->topics[SIM_READ].partitions->replicas[1].in_sync = false;
    m = sim_finish_poll(&week, draft);
    assert_null(traffic_of(&m->topics[SIM_READ]));
    m = expect_after(m, 1, ""); /* The producer gets the time for a restart again. */
    m = expect_after(m, 2, "applications: 1 gone quiet");
    week.down_until_ms = INT64_MAX; /* The broker that is down may have had the last writes. */
    m = expect_after(m, 1, "");
    week.down_until_ms = 0;
    m = expect_after(m, 20 * 60, "applications: 1 gone quiet");
    m = expect_event(m, 4 * 60, "topic payments is no longer reported for its traffic");
    model_unref(expect_after(m, 0, ""));
}

static const struct model *poll_for(struct sim *sim, const struct model *m, int minutes)
{
    for (int i = 0; i < minutes; i++) {
        sim_run(sim, MINUTE);
        m = sim_poll(sim, m, sim->now_ms);
    }
    return m;
}

static void test_a_lookup_that_fails_is_repeated(UNUSED void **state)
{
    for (int factor = 0; factor <= 30; factor += 30) {
        struct sim sim = sim_new(1, PATTERN_FLAT);
        sim.rate = 5;
        sim_run(&sim, 8 * USUAL_DAY_MS);
        sim_start_recording(&sim);
        sim_run(&sim, 20 * MINUTE);
        sim.factor = factor;
        sim.loses_probes = true;
        const struct model *m = poll_for(&sim, nullptr, 5);
        assert_string_equal(model_describe_symptoms(m, TEXT_BUFFER), "");
        sim.loses_probes = false;
        m = poll_for(&sim, m, 3);
        assert_string_equal(model_describe_symptoms(m, TEXT_BUFFER),
                            factor == 0 ? "applications: 1 gone quiet" : "applications: 1 surging");
        int probe_count = sim.probe_count;
        model_unref(poll_for(&sim, m, 3));
        assert_int_equal(sim.probe_count, probe_count);
        sim_free(&sim);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_silences),
        cmocka_unit_test(test_surges),
        cmocka_unit_test(test_moves),
        cmocka_unit_test(test_a_job_that_ran_when_recording_began_has_not_moved),
        cmocka_unit_test(test_a_drained_broker_that_is_down_causes_no_surge),
        cmocka_unit_test(test_an_old_silence_is_examined_before_a_steady_rate),
        cmocka_unit_test(test_a_lookup_that_fails_is_repeated),
        cmocka_unit_test(test_a_surge_keeps_its_start_until_it_ends),
        cmocka_unit_test(test_a_move_ends_with_a_reader_and_becomes_a_silence),
        cmocka_unit_test(test_a_silence_needs_a_reader_and_a_writable_topic)};
    return cmocka_run_group_tests(tests, run_week, free_week);
}
