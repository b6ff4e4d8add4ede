/* Tests flush.messages and flush.ms, including changes at run time. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/log/rig.h"

static void fill(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(rig_append(r, 2, 100, i % RIG_PRODUCERS), 0);
    }
}

static void configure(struct rig *r, int64_t flush_messages, int64_t flush_ms)
{
    r->config.flush_messages = flush_messages;
    r->config.flush_ms = flush_ms;
    log_configure(r->log, &r->config);
}

static void durable_after(struct rig *r, int64_t for_ms, int64_t durable)
{
    assert_true(rig_run(r, for_ms));
    assert_int_equal(log_durable_end(r->log), durable);
}

/* Each batch holds two records. */
static void test_flush_messages(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    r->config.flush_messages = INT64_MAX;
    assert_true(rig_open(r));
    fill(r, 3);
    durable_after(r, 100000, 0);
    configure(r, 8, INT64_MAX);
    durable_after(r, 100000, 0);
    fill(r, 1); /* This reaches flush.messages=8. */
    durable_after(r, 50, 8);
    fill(r, 3);
    durable_after(r, 100000, 8);
    configure(r, 1, INT64_MAX); /* This also flushes the pending records. */
    durable_after(r, 50, 14);
    fill(r, 1);
    durable_after(r, 50, 16);
    sim_disk_latency(r->node, SIM_SYNC, (struct sim_latency){200000, 200000, 0, 0});
    fill(r, 1);
    durable_after(r, 100, 16);
    configure(r, INT64_MAX, INT64_MAX); /* The running fsync completes; no new one starts. */
    fill(r, 1);
    durable_after(r, 1000, 18);
    assert_true(rig_check_exact(r) && rig_close(r));
    rig_free(r);
}

/* flush.ms counts from the oldest record that is not synced. */
static void test_flush_ms(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    r->config.segment_bytes = 1 << 20;
    r->config.flush_messages = INT64_MAX;
    r->config.flush_ms = 500;
    assert_true(rig_open(r));
    fill(r, 1);
    durable_after(r, 300, 0);
    fill(r, 1);
    durable_after(r, 180, 0);
    durable_after(r, 60, 4);
    /* Raise, lower and disable flush.ms while its timer is running. */
    fill(r, 1);
    durable_after(r, 300, 4);
    configure(r, INT64_MAX, 1000);
    durable_after(r, 600, 4);
    durable_after(r, 150, 6);
    fill(r, 1);
    durable_after(r, 300, 6);
    configure(r, INT64_MAX, 200);
    durable_after(r, 50, 8);
    fill(r, 1);
    durable_after(r, 100, 8);
    configure(r, INT64_MAX, INT64_MAX);
    durable_after(r, 100000, 8);
    configure(r, INT64_MAX, 500); /* The pending records are already overdue. */
    durable_after(r, 50, 10);
    /* Records written during an fsync get their own flush.ms deadline. */
    sim_disk_latency(r->node, SIM_SYNC, (struct sim_latency){400000, 400000, 0, 0});
    fill(r, 1);
    durable_after(r, 700, 10);
    fill(r, 1);
    durable_after(r, 250, 12);
    durable_after(r, 500, 12);
    durable_after(r, 250, 14);
    assert_true(rig_check_exact(r) && rig_close(r));
    rig_free(r);
}

/* A roll syncs the old segment, so the flush.ms timer restarts with the next append. */
static void test_flush_ms_after_a_roll(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    r->config.segment_ms = 1;
    r->config.flush_messages = INT64_MAX;
    r->config.flush_ms = 500;
    assert_true(rig_open(r));
    fill(r, 1);
    assert_true(rig_run(r, 200));
    log_tend(r->log, log_end(r->log)); /* Rolls, because segment.ms has passed. */
    durable_after(r, 100, 2);
    durable_after(r, 150, 2);
    fill(r, 1);
    durable_after(r, 400, 2);
    durable_after(r, 150, 4);
    rig_free(r);
}

static void on_opened(void *ctx, struct log *log, const struct log_opened *opened)
{
    (void)ctx;
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
}

/* Closing one log while the log directory stays open must sync its segments and their directory
 * entries, because the next recovery point checkpoint covers them. */
static void closed_among_many(uint64_t seed)
{
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    struct log *others[4];
    struct rig *r = rig_new(seed);
    r->config.flush_messages = INT64_MAX;
    assert_true(rig_open(r));
    for (int i = 0; i < 4; i++) {
        others[i] = log_open(r->dir, "other", i, &id, &r->config, ENV_WORKER_APPEND,
                             ENV_WORKER_COMMIT, &events, on_opened, NULL);
    }
    for (int i = 0; i < 20; i++) {
        assert_int_equal(rig_append(r, 2, 300, 0), 0);
        assert_true(i > 0 || rig_run(r, 1000)); /* Wait for the epoch checkpoint. */
    }
    assert_true(rig_close_log(r));
    log_free(r->log);
    r->log = NULL;
    r->ready = false;
    assert_true(rig_run(r, 70000));
    rig_crash(r, SIM_POWER);
    for (int i = 0; i < 4; i++) {
        log_free(others[i]);
    }
    rig_restart(r);
    if (!rig_open(r)) {
        fail_msg("%s", r->text.text);
    }
    assert_int_equal(log_end(r->log), 40);
    rig_free(r);
}

static void test_closed_among_many(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        closed_among_many(seed);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_flush_messages),
        cmocka_unit_test(test_flush_ms),
        cmocka_unit_test(test_flush_ms_after_a_roll),
        cmocka_unit_test(test_closed_among_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
