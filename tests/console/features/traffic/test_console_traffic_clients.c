/* Follows seeded clients through the broker's real tables to the first frame of a new console:
 * producers of expired records, consumers that jump back, and the healthy clients that resemble
 * them. Source: common/docs/console.md, "Unusual traffic". */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/model/derive.h"
#include "console/core/model/rate_and_lag_trends.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/groups/group_activity.h"
#include "console/core/text/causes.h"
#include "tests/console/features/traffic/broker_tables.h"
#include "tests/console/features/traffic/traffic_simulation.h"
#include "tests/support/test_main.h"

enum { FIRST_SEED = 70000 };

static int count_seeds()
{
    return test_main_is_quick() ? 10 : 100;
}

static void expect_text(const char *name, int seed, const char *causes, const char *expected)
{
    if (expected[0] == '\0' ? causes[0] != '\0' : strstr(causes, expected) == nullptr) {
        fail_msg("%s, seed %d: expected \"%s\", but got: %s", name, seed, expected, causes);
    }
}

/* Producers. */

static int64_t in_seconds(int64_t now_ms, UNUSED int batch)
{
    return now_ms / 1000;
}

static int64_t a_month_old(int64_t now_ms, UNUSED int batch)
{
    return now_ms - (30 * USUAL_DAY_MS);
}

static int64_t a_day_old(int64_t now_ms, UNUSED int batch)
{
    return now_ms - USUAL_DAY_MS;
}

static int64_t seconds_old(int64_t now_ms, UNUSED int batch)
{
    return now_ms - 5000;
}

static int64_t with_stragglers(int64_t now_ms, int batch)
{
    return batch < 3 ? a_month_old(now_ms, batch) : now_ms;
}

static int64_t without_timestamp(UNUSED int64_t now_ms, UNUSED int batch)
{
    return -1;
}

static const char EXPIRED[] = "records_expired payments gets expired records: from meter since ";

static const struct producer {
    const char *name;
    int64_t (*timestamp_of)(int64_t now_ms, int batch);
    struct topic_retention retention;
    const char *expected;
    int64_t ended_ms; /* How long before the console opens. */
    bool is_muted;
} producers[] = {
    {.name = "timestamps in seconds", in_seconds, {.retention_ms = USUAL_WEEK_MS}, EXPIRED},
    {.name = "a wrong clock", a_month_old, {.retention_ms = USUAL_WEEK_MS}, EXPIRED},
    {.name = "ended a moment ago",
     in_seconds,
     {.retention_ms = USUAL_WEEK_MS},
     EXPIRED,
     9 * USUAL_MINUTE_MS},
    {.name = "ended long ago",
     in_seconds,
     {.retention_ms = USUAL_WEEK_MS},
     "",
     11 * USUAL_MINUTE_MS},
    {.name = "muted", in_seconds, {.retention_ms = USUAL_WEEK_MS}, "", .is_muted = true},
    {.name = "late, but within the retention", a_day_old, {.retention_ms = USUAL_WEEK_MS}, ""},
    {.name = "a few stragglers", with_stragglers, {.retention_ms = USUAL_WEEK_MS}, ""},
    {.name = "no timestamps", without_timestamp, {.retention_ms = USUAL_WEEK_MS}, ""},
    {.name = "no retention", in_seconds, {.retention_ms = -1}, ""},
    {.name = "a compacted topic", a_month_old, {USUAL_WEEK_MS, .is_compacted = true}, ""},
    {.name = "LogAppendTime", in_seconds, {USUAL_WEEK_MS, .has_append_time = true}, ""},
    {.name = "a topic that is being emptied", seconds_old, {.retention_ms = 1000}, ""},
};

static void run_producer(const struct producer *p, int seed)
{
    struct sim sim = sim_new((uint64_t)seed, PATTERN_FLAT);
    struct broker_tables *tables = broker_tables_new();
    int64_t now_ms = sim.now_ms;
    int64_t gap_ms = (int64_t)sim_between(&sim, 500, 20'000);
    for (int batch = 0; now_ms < sim.now_ms + (2 * USUAL_MINUTE_MS); batch++) {
        now_ms += gap_ms;
        broker_tables_produce(tables, p->retention, p->timestamp_of(now_ms, batch), now_ms);
    }
    now_ms += p->ended_ms;
    struct reported_failure listed = broker_tables_find_failure(tables, now_ms);
    struct model *draft = sim_begin_poll(&sim, nullptr, now_ms);
    struct broker_status *status = broker_status_set(draft, draft->brokers);
    const struct model_client_failure failure = {.kind = CLIENT_FAILURE_EXPIRED_WRITE,
                                                 .client_id = "meter",
                                                 .object = "payments",
                                                 .count = listed.count,
                                                 .first_ms = listed.first_ms,
                                                 .last_ms = listed.last_ms};
    status->read_ms = now_ms;
    status->client_failures = arena_dup(&draft->arena, &failure, sizeof failure);
    status->client_failure_count = listed.count > 0;
    draft->topics[SIM_READ].muted = p->is_muted;
    model_freeze(draft);
    expect_text(p->name, seed, sim_format_causes(draft, TEXT_BUFFER), p->expected);
    model_unref(draft);
    broker_tables_free(tables);
}

static void test_only_lasting_expired_writes_are_reported(UNUSED void **state)
{
    FOR_EACH(p, producers, ARRAY_LENGTH(producers)) {
        for (int i = 0; i < count_seeds(); i++) {
            run_producer(p, FIRST_SEED + i);
        }
    }
}

/* Consumers. */

enum event {
    SEEKS, /* To an early offset, and commits only when it has passed its last commit. */
    RESTARTS_AND_SEEKS, /* Likewise. */
    SEEKS_IN_A_LOOP,
    SEEKS_AND_COMMITS,
    IS_RESET,
    REFETCHES_AND_HANGS, /* It fetches from its committed offset again. */
    HANGS_BESIDE_KCAT    /* Another program with its id and host reads from the beginning. */
};

static const char JUMPED[] = "group_behind group billing jumped back: "
                             "billing-1@h went back to offset ";

static const struct consumer {
    const char *name;
    enum event event;
    bool has_jumped;
} consumers[] = {
    {.name = "a seek", SEEKS, true},
    {.name = "a restart with a seek", RESTARTS_AND_SEEKS, true},
    {.name = "a seek in every poll", SEEKS_IN_A_LOOP, true},
    {.name = "a seek with automatic commits", SEEKS_AND_COMMITS},
    {.name = "a reset", IS_RESET},
    {.name = "a stall", REFETCHES_AND_HANGS},
    {.name = "a stall beside kcat", HANGS_BESIDE_KCAT},
};

struct consumer_run {
    struct reported_fetches fetches;
    int64_t committed;
    int64_t commit_ms;
    int64_t commit_interval_ms;
    int64_t joined_ms;
    int64_t now_ms;
};

static struct consumer_run run_consumer(struct sim *sim, enum event event)
{
    enum { COMMITTED = 1'000'000, STEP_MS = 5000 };
    struct broker_tables *tables = broker_tables_new();
    struct consumer_run run = {.committed = COMMITTED,
                               .commit_ms = sim->now_ms,
                               .commit_interval_ms = STEP_MS * (int64_t)sim_between(sim, 1, 13),
                               .joined_ms = sim->now_ms - USUAL_DAY_MS,
                               .now_ms = sim->now_ms + 1000};
    (void)broker_tables_fetch(tables, 1, COMMITTED, COMMITTED + 50, sim->now_ms);
    int64_t target = event == REFETCHES_AND_HANGS ? COMMITTED : (int64_t)sim_between(sim, 0, 5000);
    int64_t position = target;
    int64_t connection = event == RESTARTS_AND_SEEKS || event == HANGS_BESIDE_KCAT ? 2 : 1;
    run.joined_ms = event == RESTARTS_AND_SEEKS ? run.now_ms : run.joined_ms;
    run.committed = event == IS_RESET ? target : run.committed;
    int64_t end_ms = run.now_ms + (int64_t)sim_between(sim, 100'000, 900'000);
    for (; run.now_ms < end_ms; run.now_ms += STEP_MS) {
        position = event == SEEKS_IN_A_LOOP ? target : position;
        run.fetches = broker_tables_fetch(tables, connection, position, position + 500, run.now_ms);
        position += 500;
        if ((event == SEEKS_AND_COMMITS || event == IS_RESET) &&
            run.now_ms - run.commit_ms >= run.commit_interval_ms) {
            run.committed = position;
            run.commit_ms = run.now_ms + 1;
        }
    }
    broker_tables_free(tables);
    return run;
}

static const struct model *open_console(const struct sim *sim, const struct consumer_run *run)
{
    struct model *m = sim_begin_poll(sim, nullptr, run->now_ms);
    struct arena *arena = &m->arena;
    const struct reported_fetches *f = &run->fetches;
    const struct client_partition partition = {
        "payments", .has_read = true, .next_offset = f->next_offset,
        .jump = {f->to_offset, f->first_ms, f->last_ms, f->is_new_connection}};
    const struct model_client client = {.user = "app",
                                        .host = "h",
                                        .client_id = "billing-1",
                                        .partitions =
                                            arena_dup(arena, &partition, sizeof partition),
                                        .partition_count = 1};
    const struct rebalance_trigger joined = {
        .kind = TRIGGER_JOINED, run->joined_ms, "m", "billing-1", "/h", ""};
    const struct group_activity activity = {
        true, .triggers = arena_dup(arena, &joined, sizeof joined), .trigger_count = 1};
    m->clients->items = arena_dup(arena, &client, sizeof client);
    m->clients->count = 1;
    m->groups->activity = arena_dup(arena, &activity, sizeof activity);
    m->topics[SIM_READ].partitions->high_watermark = 2'000'000;
    m->groups->offsets->committed = run->committed;
    m->groups->offsets->commit_ms = run->commit_ms;
    m->groups->offsets->commit_interval_ms = (int32_t)run->commit_interval_ms;
    struct trends *trends = trends_new();
    model_derive(m);
    trends_update(trends, m);
    model_freeze(m);
    trends_free(trends);
    return m;
}

static void expect_jump(const struct consumer *c, int seed)
{
    struct sim sim = sim_new((uint64_t)seed, PATTERN_FLAT);
    struct consumer_run run = run_consumer(&sim, c->event);
    const struct model *m = open_console(&sim, &run);
    const char *causes = sim_format_causes(m, TEXT_BUFFER);
    if (c->has_jumped) {
        expect_text(c->name, seed, causes, JUMPED);
        expect_text(
            c->name, seed, causes,
            TEXT_FORMAT("position %lld, committed 1000000;", (long long)run.fetches.next_offset));
        assert_string_equal(model_describe_symptoms(m, TEXT_BUFFER), "applications: 1 re-reading");
        assert_true(strstr(causes, "skip") == nullptr && strstr(causes, "stall") == nullptr);
    } else if (strstr(causes, "jumped") != nullptr) {
        fail_msg("%s, seed %d: %s", c->name, seed, causes);
    }
    model_unref(m);
}

static void test_only_a_member_that_reads_below_its_commit_has_jumped_back(UNUSED void **state)
{
    FOR_EACH(c, consumers, ARRAY_LENGTH(consumers)) {
        for (int i = 0; i < count_seeds(); i++) {
            expect_jump(c, FIRST_SEED + i);
        }
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_only_lasting_expired_writes_are_reported),
        cmocka_unit_test(test_only_a_member_that_reads_below_its_commit_has_jumped_back)};
    return cmocka_run_group_tests(tests, nullptr, nullptr);
}
