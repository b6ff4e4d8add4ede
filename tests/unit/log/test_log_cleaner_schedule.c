/* Tests when compaction starts. Source: Apache Kafka 4.3.1, LogCleaner and LogCleanerManager;
 * KIP-354. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/unit/log/rules.h"

/* The default log.cleaner.backoff.ms and time for the work. Periodic checkpoints take 60 s. */
enum { ONE_BACKOFF_MS = 16000 };

/* Appends one batch, `age_ms` old, and rolls the segment. */
static void add_segment(struct rig *r, const char *keys, int64_t age_ms)
{
    assert_int_equal(put_at(r, keys, env_wall_ms(r->env) - age_ms), 0);
    assert_true(rig_wait_durable(r));
    log_note_high_watermark(r->log, log_end(r->log));
    queue_roll(r->log, log_end(r->log));
    queue_flush_soon(r->log);
}

/* Opens a log in which only max.compaction.lag.ms can trigger compaction. */
static struct rig *open_with_lags(int64_t min_lag_ms, int64_t max_lag_ms)
{
    struct rig *r = rules_rig(true);
    r->config.min_cleanable_dirty_ratio = 1;
    r->config.min_compaction_lag_ms = min_lag_ms;
    r->config.max_compaction_lag_ms = max_lag_ms;
    log_configure(r->log, &r->config);
    return r;
}

static void test_compacts_within_one_backoff_of_the_max_lag(void **state)
{
    (void)state;
    struct rig *r = open_with_lags(0, 20000);
    add_segment(r, "aa", 0);
    assert_true(rig_run(r, 19000));
    assert_string_equal(holds(r), "a0 a1");
    assert_true(rig_run(r, ONE_BACKOFF_MS));
    assert_string_equal(holds(r), "a1");
    rig_free(r);
}

/* LogCleanerManager.maxCompactionDelay considers every dirty segment but the active one. */
static void test_uncleanable_segment_makes_the_log_overdue(void **state)
{
    (void)state;
    struct rig *r = open_with_lags(100000, HOUR_MS);
    add_segment(r, "aa", 200000);
    add_segment(r, "bb", 0);
    add_segment(r, "cc", 2 * HOUR_MS);
    assert_true(rig_run(r, ONE_BACKOFF_MS));
    assert_string_equal(holds(r), "a1 b2 b3 c4 c5");
    rig_free(r);
}

/* LogCleaner.CleanerThread.doWork pauses only if it found nothing to compact. */
static void test_no_backoff_between_logs(void **state)
{
    (void)state;
    struct rig *r = rules_rig(true);
    struct log *first = r->log;
    add_segment(r, "aa", 0);
    r->answered = false;
    r->log = log_open(r->dir, "second", 0, &r->topic_id, &r->config, ENV_WORKER_APPEND,
                      ENV_WORKER_COMMIT, &first->owner.events, first->opening.done, r);
    assert_true(rig_wait_answer(r));
    add_segment(r, "bb", 0);
    assert_true(rig_run(r, ONE_BACKOFF_MS));
    assert_int_equal(first->entry->cleaned, 2);
    assert_string_equal(holds(r), "b1");
    rig_crash(r, SIM_KILL);
    log_free(first);
    rig_free(r);
}

/* Compaction empties the first segment. Recovery must not take that gap for lost data. */
static void test_power_loss_at_every_operation(void **state)
{
    (void)state;
    bool finished = false;
    for (uint64_t op = 1; !finished; op++) {
        struct rig *r = rules_rig(true);
        log_dir_configure_checkpoints(r->dir, HOUR_MS, HOUR_MS);
        r->config.segment_bytes = 100; /* segments are not merged */
        log_configure(r->log, &r->config);
        add_segment(r, "a", 0);
        add_segment(r, "ab", 0);
        rig_crash_at(r, op, SIM_POWER);
        finished = rig_run(r, ONE_BACKOFF_MS);
        if (finished) {
            assert_int_equal(r->log->entry->cleaned, 3);
            rig_crash(r, SIM_POWER);
        }
        rig_restart(r);
        assert_true(rig_open(r));
        log_note_high_watermark(r->log, log_end(r->log));
        assert_non_null(strstr(holds(r), "a1 b2"));
        rig_free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_compacts_within_one_backoff_of_the_max_lag),
        cmocka_unit_test(test_uncleanable_segment_makes_the_log_overdue),
        cmocka_unit_test(test_no_backoff_between_logs),
        cmocka_unit_test(test_power_loss_at_every_operation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
