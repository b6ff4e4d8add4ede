/* Tests when compaction starts. Source: Apache Kafka 4.3.1, LogCleaner and LogCleanerManager;
 * KIP-354. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

/* The time within which a due compaction must finish: the default log.cleaner.backoff.ms (15 s)
 * plus 1 s. This is too short to rely on the periodic offset checkpoint, which runs every 60 s. */
enum { ONE_BACKOFF_MS = 16000 };

/* Appends one batch, `age_ms` old, and rolls the segment. */
static void add_segment(struct log_fixture *fx, const char *keys, int64_t age_ms)
{
    assert_int_equal(put_at(fx, keys, env_wall_ms(fx->env) - age_ms), 0);
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    write_queue_roll(fx->log, log_end(fx->log));
    write_queue_schedule(fx->log);
}

/* Opens a log in which only max.compaction.lag.ms can trigger compaction. */
static struct log_fixture *open_with_lags(int64_t min_lag_ms, int64_t max_lag_ms)
{
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.min_cleanable_dirty_ratio = 1;
    fx->config.min_compaction_lag_ms = min_lag_ms;
    fx->config.max_compaction_lag_ms = max_lag_ms;
    log_configure(fx->log, &fx->config);
    return fx;
}

static void test_compacts_within_one_backoff_of_the_max_lag(void **state)
{
    (void)state;
    struct log_fixture *fx = open_with_lags(0, 20000);
    add_segment(fx, "aa", 0);
    assert_true(fixture_run(fx, 19000));
    assert_string_equal(describe_log(fx), "a0 a1");
    assert_true(fixture_run(fx, ONE_BACKOFF_MS));
    assert_string_equal(describe_log(fx), "a1");
    fixture_free(fx);
}

/* A segment older than max.compaction.lag.ms must trigger a compaction of the log, even if that
 * segment cannot be compacted yet because it follows a recent one. Kafka does the same
 * (LogCleanerManager.maxCompactionDelay). */
static void test_uncleanable_segment_makes_the_log_overdue(void **state)
{
    (void)state;
    struct log_fixture *fx = open_with_lags(100000, HOUR_MS);
    add_segment(fx, "aa", 200000);
    add_segment(fx, "bb", 0);
    add_segment(fx, "cc", 2 * HOUR_MS);
    assert_true(fixture_run(fx, ONE_BACKOFF_MS));
    assert_string_equal(describe_log(fx), "a1 b2 b3 c4 c5");
    fixture_free(fx);
}

/* Two dirty logs must both be compacted within one backoff period. As in Kafka's
 * LogCleaner.CleanerThread.doWork, the cleaner pauses only if it found nothing to compact. */
static void test_no_backoff_between_logs(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    struct log *first = fx->log;
    add_segment(fx, "aa", 0);
    fx->completed = false;
    fx->log = log_open(fx->dir, "second", 0, &fx->topic_id, &fx->config, ENV_WORKER_APPEND,
                       ENV_WORKER_COMMIT, first->owner.events, fixture_on_opened, fx);
    assert_true(fixture_wait(fx));
    add_segment(fx, "bb", 0);
    assert_true(fixture_run(fx, ONE_BACKOFF_MS));
    assert_int_equal(first->entry->first_dirty_offset, 2);
    assert_string_equal(describe_log(fx), "b1");
    fixture_crash(fx, SIM_KILL);
    log_free(first);
    fixture_free(fx);
}

static void test_always_dirty_log_starves_no_other(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    struct log *first = fx->log;
    add_segment(fx, "abcdefgh", 0);
    assert_true(fixture_run(fx, ONE_BACKOFF_MS));
    add_segment(fx, "a", 0);
    fx->completed = false;
    fx->log = log_open(fx->dir, "second", 0, &fx->topic_id, &fx->config, ENV_WORKER_APPEND,
                       ENV_WORKER_COMMIT, first->owner.events, fixture_on_opened, fx);
    assert_true(fixture_wait(fx));
    add_segment(fx, "bb", 0);
    for (int ms = 0; ms < 2 * ONE_BACKOFF_MS; ms++) {
        fx->log->entry->first_dirty_offset = 0; /* The log never gets cleaner. */
        assert_true(fixture_run(fx, 1));
        if (first->entry->first_dirty_offset == 9) {
            break;
        }
    }
    assert_int_equal(first->entry->first_dirty_offset, 9);
    assert_in_range(fx->dir->cleaner.started, 5, 11);
    fixture_crash(fx, SIM_KILL);
    log_free(first);
    fixture_free(fx);
}

enum { DIRTY_LOGS = 4, BYTES_PER_SECOND = 100 };

static void set_cleaners(struct log_fixture *fx, int threads)
{
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.threads = threads;
    cleaner.backoff_ms = 10;
    cleaner.io_max_bytes_per_second = BYTES_PER_SECOND;
    log_dir_configure_cleaner(fx->dir, &cleaner);
}

/* Compacts several logs, and changes the number of threads once the first has begun. Returns the
 * simulated milliseconds that this took. */
static int compact_logs(int threads, int later_threads)
{
    struct log_fixture *fx = open_keyed_log(true);
    struct log *first = fx->log;
    struct log *logs[DIRTY_LOGS];
    for (int i = 0; i < DIRTY_LOGS; i++) {
        fx->completed = false;
        logs[i] = fx->log =
            log_open(fx->dir, "dirty", i, &fx->topic_id, &fx->config, ENV_WORKER_APPEND,
                     ENV_WORKER_COMMIT, first->owner.events, fixture_on_opened, fx);
        assert_true(fixture_wait(fx));
        add_segment(fx, "aa", 0);
    }
    assert_true(fixture_run(fx, 1000));
    set_cleaners(fx, threads);
    int most = 0;
    int ms = 0;
    for (; !ARRAY_ALL(log, logs, DIRTY_LOGS, (*log)->entry->first_dirty_offset == 2); ms++) {
        assert_true(ms < 60000 && fixture_run(fx, 1));
        int count = 0;
        int64_t bytes = 0;
        LIST_FOREACH_ENTRY(cleaning, &fx->dir->cleaner.compactions, struct log_cleaning, node) {
            count++;
            bytes += cleaning->map_bytes;
        }
        assert_true(bytes <= fx->dir->cleaner.config.dedupe_buffer_bytes);
        if (most == 0 && count > 0) {
            set_cleaners(fx, later_threads);
        }
        most = MAX(most, count);
    }
    assert_int_equal(most, MAX(threads, later_threads));
    for (int i = 0; i < DIRTY_LOGS; i++) {
        fx->log = logs[i];
        assert_string_equal(describe_log(fx), "a1");
    }
    fx->log = first;
    fixture_crash(fx, SIM_KILL);
    for (int i = 0; i < DIRTY_LOGS; i++) {
        log_free(logs[i]);
    }
    fixture_free(fx);
    return ms;
}

static void test_cleaners_share_the_buffer_and_the_io_limit(void **state)
{
    (void)state;
    int alone_ms = compact_logs(1, 1);
    assert_true(compact_logs(4, 4) > alone_ms * 3 / 4);
    compact_logs(1, 3);
    compact_logs(2, 1);
}

/* Compaction removes every record from the first segment. After a power loss, recovery must not
 * mistake the missing offsets for lost data. */
static void test_power_loss_at_every_operation(void **state)
{
    (void)state;
    bool finished = false;
    for (uint64_t op = 1; !finished; op++) {
        struct log_fixture *fx = open_keyed_log(true);
        log_dir_configure_offset_checkpoints(fx->dir, HOUR_MS, HOUR_MS);
        fx->config.segment_bytes = 100; /* Too small for the cleaner to merge two segments. */
        log_configure(fx->log, &fx->config);
        add_segment(fx, "a", 0);
        add_segment(fx, "ab", 0);
        fixture_crash_at(fx, op, SIM_POWER);
        finished = fixture_run(fx, ONE_BACKOFF_MS);
        if (finished) {
            assert_int_equal(fx->log->entry->first_dirty_offset, 3);
            fixture_crash(fx, SIM_POWER);
        }
        int64_t checkpointed = fx->log->entry->checkpointed_recovery_point;
        fixture_restart(fx);
        assert_true(fixture_open(fx));
        log_set_high_watermark(fx->log, log_end(fx->log));
        assert_non_null(strstr(describe_log(fx), "a1 b2"));
        /* Other files can explain the gap too, so recovery alone does not prove the order. */
        assert_true(strstr(describe_log(fx), "a0") != NULL || checkpointed == 3);
        fixture_free(fx);
    }
}

static int count_stalled_after(struct log_fixture *fx, int64_t duration_ms)
{
    backlog_survey(fx->dir);
    assert_true(fixture_run(fx, duration_ms));
    return backlog_survey(fx->dir)->stalled_count;
}

static void test_backlog_stalls_only_when_it_has_been_due_for_hours(void **state)
{
    (void)state;
    static char keys[50000];
    memset(keys, 'a', sizeof keys - 1);
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.min_compaction_lag_ms = 4 * HOUR_MS;
    log_configure(fx->log, &fx->config);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(put(fx, keys), 0); /* The high watermark stays at 0. */
    }
    assert_int_equal(count_stalled_after(fx, HOUR_MS / 2), 0);
    assert_int_equal(count_stalled_after(fx, 3 * HOUR_MS), 0);
    assert_int_equal(count_stalled_after(fx, HOUR_MS), 0);
    assert_true(backlog_survey(fx->dir)->dirty_bytes > 1 << 20);
    assert_int_equal(count_stalled_after(fx, 2 * HOUR_MS), 0);
    assert_int_equal(count_stalled_after(fx, ONE_BACKOFF_MS), 1);
    assert_string_equal(backlog_survey(fx->dir)->largest_stalled.cause, "they are not replicated");

    /* A compaction ends the stall, even if the log is due again at once. */
    log_set_high_watermark(fx->log, log_end(fx->log));
    fx->config.min_compaction_lag_ms = 0;
    log_configure(fx->log, &fx->config);
    for (int i = 0; i < 3; i++) {
        assert_int_equal(put(fx, keys), 0);
    }
    assert_int_equal(count_stalled_after(fx, 2 * ONE_BACKOFF_MS), 0);
    assert_true(backlog_survey(fx->dir)->dirty_bytes > 1 << 20);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_compacts_within_one_backoff_of_the_max_lag),
        cmocka_unit_test(test_uncleanable_segment_makes_the_log_overdue),
        cmocka_unit_test(test_no_backoff_between_logs),
        cmocka_unit_test(test_always_dirty_log_starves_no_other),
        cmocka_unit_test(test_cleaners_share_the_buffer_and_the_io_limit),
        cmocka_unit_test(test_backlog_stalls_only_when_it_has_been_due_for_hours),
        cmocka_unit_test(test_power_loss_at_every_operation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
