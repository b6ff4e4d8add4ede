/* Tests flush.messages and flush.ms, including changes at run time. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static void fill(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(fixture_append(fx, 2, 100, i % FIXTURE_PRODUCERS), 0);
    }
}

static void configure(struct log_fixture *fx, int64_t flush_messages, int64_t flush_ms)
{
    fx->config.flush_messages = flush_messages;
    fx->config.flush_ms = flush_ms;
    log_configure(fx->log, &fx->config);
}

static void durable_after(struct log_fixture *fx, int64_t for_ms, int64_t durable)
{
    assert_true(fixture_run(fx, for_ms));
    assert_int_equal(log_durable_end(fx->log), durable);
}

/* The log is synced once flush.messages records are unsynced. Each batch in this test holds two
 * records. */
static void test_flush_messages(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    fx->config.flush_messages = INT64_MAX;
    assert_true(fixture_open(fx));
    fill(fx, 3);
    durable_after(fx, 100000, 0);
    configure(fx, 8, INT64_MAX);
    durable_after(fx, 100000, 0);
    fill(fx, 1); /* The fourth two-record batch reaches flush.messages=8 and triggers a sync. */
    durable_after(fx, 50, 8);
    fill(fx, 3);
    durable_after(fx, 100000, 8);
    configure(fx, 1, INT64_MAX); /* Setting flush.messages=1 also syncs the earlier records. */
    durable_after(fx, 50, 14);
    fill(fx, 1);
    durable_after(fx, 50, 16);
    sim_disk_latency(fx->node, SIM_SYNC, (struct sim_latency){200000, 200000, 0, 0});
    fill(fx, 1);
    durable_after(fx, 100, 16);
    /* Disable flushing during an fsync. That fsync completes, but no new one starts. */
    configure(fx, INT64_MAX, INT64_MAX);
    fill(fx, 1);
    durable_after(fx, 1000, 18);
    assert_true(fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
}

/* flush.ms counts from the oldest record that is not synced. */
static void test_flush_ms(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    fx->config.segment_bytes = 1 << 20;
    fx->config.flush_messages = INT64_MAX;
    fx->config.flush_ms = 500;
    assert_true(fixture_open(fx));
    fill(fx, 1);
    durable_after(fx, 300, 0);
    fill(fx, 1);
    durable_after(fx, 180, 0);
    durable_after(fx, 60, 4);
    /* Raise, lower and disable flush.ms while its timer is running. */
    fill(fx, 1);
    durable_after(fx, 300, 4);
    configure(fx, INT64_MAX, 1000);
    durable_after(fx, 600, 4);
    durable_after(fx, 150, 6);
    fill(fx, 1);
    durable_after(fx, 300, 6);
    configure(fx, INT64_MAX, 200);
    durable_after(fx, 50, 8);
    fill(fx, 1);
    durable_after(fx, 100, 8);
    configure(fx, INT64_MAX, INT64_MAX);
    durable_after(fx, 100000, 8);
    /* The unsynced records are already older than flush.ms=500, so they are synced immediately. */
    configure(fx, INT64_MAX, 500);
    durable_after(fx, 50, 10);
    /* Records written during an fsync get their own flush.ms deadline. A commit makes two. */
    sim_disk_latency(fx->node, SIM_SYNC, (struct sim_latency){200000, 200000, 0, 0});
    fill(fx, 1);
    durable_after(fx, 700, 10);
    fill(fx, 1);
    durable_after(fx, 250, 12);
    durable_after(fx, 500, 12);
    durable_after(fx, 250, 14);
    assert_true(fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
}

/* A roll syncs the old segment, so the flush.ms timer restarts with the next append. */
static void test_flush_ms_after_a_roll(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    fx->config.segment_ms = 1;
    fx->config.flush_messages = INT64_MAX;
    fx->config.flush_ms = 500;
    assert_true(fixture_open(fx));
    fill(fx, 1);
    assert_true(fixture_run(fx, 200));
    /* The retention check rolls the active segment, because segment.ms has passed. */
    log_apply_retention(fx->log, log_end(fx->log));
    durable_after(fx, 100, 2);
    durable_after(fx, 150, 2);
    fill(fx, 1);
    durable_after(fx, 400, 2);
    durable_after(fx, 150, 4);
    fixture_free(fx);
}

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    (void)ctx;
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
}

/* Closing a single log must fsync its segments and its partition directory, even though other logs
 * stay open. The next recovery point checkpoint will declare that data durable. */
static void closed_among_many(uint64_t seed)
{
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    struct log *others[4];
    struct log_fixture *fx = fixture_new(seed);
    fx->config.flush_messages = INT64_MAX;
    assert_true(fixture_open(fx));
    for (int i = 0; i < 4; i++) {
        others[i] = log_open(fx->dir, "other", i, &id, &fx->config, ENV_WORKER_APPEND,
                             ENV_WORKER_COMMIT, &events, on_opened, NULL);
    }
    for (int i = 0; i < 20; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
        /* After the first append, wait for leader-epoch-checkpoint to be written. */
        assert_true(i > 0 || fixture_run(fx, 1000));
    }
    assert_true(fixture_close_log(fx));
    log_free(fx->log);
    fx->log = NULL;
    fx->ready = false;
    assert_true(fixture_run(fx, 70000));
    fixture_crash(fx, SIM_POWER);
    for (int i = 0; i < 4; i++) {
        log_free(others[i]);
    }
    fixture_restart(fx);
    if (!fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
    assert_int_equal(log_end(fx->log), 40);
    fixture_free(fx);
}

static void test_closed_among_many(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        closed_among_many(seed);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_flush_messages),
        cmocka_unit_test(test_flush_ms),
        cmocka_unit_test(test_flush_ms_after_a_roll),
        cmocka_unit_test(test_closed_among_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
