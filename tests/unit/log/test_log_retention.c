/* Tests segment rolling and retention. Each test cites the Apache Kafka 4.3.1 code that it
 * follows. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

/* Time-based rolling compares record timestamps (LogSegment.timeWaitedForRoll), less a random
 * jitter (LogConfig.randomSegmentJitter). Old timestamps alone do not cause a roll. */
static void test_roll_by_time(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    int64_t past = env_wall_ms(fx->env) - INT64_C(1000) * HOUR_MS;
    assert_int_equal(put_at(fx, "a", past), 0);
    assert_int_equal(put_at(fx, "b", past + HOUR_MS), 0);
    assert_true(fixture_wait_durable(fx));
    log_apply_retention(fx->log, 2);
    assert_int_equal(put_at(fx, "c", past), 0);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(segment_count(fx), 1);
    assert_int_equal(put_at(fx, "d", past + HOUR_MS + 1), 0);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(segment_count(fx), 2);
    assert_true(fixture_run(fx, HOUR_MS - 1000));
    log_apply_retention(fx->log, 4);
    assert_true(fixture_run(fx, 2000));
    assert_int_equal(put_at(fx, "e", past), 0);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(segment_count(fx), 2);
    log_apply_retention(fx->log, 5);
    assert_int_equal(put_at(fx, "f", past), 0);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(segment_count(fx), 3);
    fx->config.segment_jitter_ms = HOUR_MS / 2;
    log_configure(fx->log, &fx->config);
    bool early = false;
    bool late = false;
    for (int i = 4; i < 30; i++) {
        /* With segment.ms of one hour and up to 30 minutes of jitter, a segment must never roll
         * after 30 minutes, and must sometimes roll after 45. */
        assert_int_equal(put_at(fx, "g", past + (int64_t)i * 10 * HOUR_MS), 0);
        assert_true(fixture_wait_durable(fx));
        size_t before = segment_count(fx);
        assert_int_equal(put_at(fx, "h", past + (int64_t)i * 10 * HOUR_MS + HOUR_MS / 2), 0);
        assert_true(fixture_wait_durable(fx));
        assert_int_equal(segment_count(fx), before);
        assert_int_equal(put_at(fx, "i", past + (int64_t)i * 10 * HOUR_MS + HOUR_MS * 3 / 4), 0);
        assert_true(fixture_wait_durable(fx));
        early = early || segment_count(fx) > before;
        late = late || segment_count(fx) == before;
    }
    assert_true(early && late);
    fixture_free(fx);
}

/* Records without timestamps expire by their write time, even after a restart
 * (LogSegment.largestTimestamp). */
static void test_records_without_time(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    fx->config.segment_ms = INT64_C(1000) * HOUR_MS;
    fx->config.retention_ms = 10 * (int64_t)HOUR_MS;
    log_configure(fx->log, &fx->config);
    assert_int_equal(put_at(fx, "a", -1), 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 8 * (int64_t)HOUR_MS));
    assert_int_equal(put_at(fx, "b", -1), 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 8 * (int64_t)HOUR_MS));
    log_apply_retention(fx->log, 2);
    assert_int_equal(log_start(fx->log), 0);
    assert_true(fixture_close(fx) && fixture_run(fx, HOUR_MS) && fixture_open(fx));
    log_apply_retention(fx->log, 2);
    assert_true(fixture_run(fx, 100));
    assert_int_equal(log_start(fx->log), 0);
    assert_true(fixture_run(fx, HOUR_MS + 1000));
    log_apply_retention(fx->log, 2);
    assert_true(fixture_run(fx, 100));
    assert_int_equal(log_start(fx->log), 2);
    fixture_free(fx);
}

/* Runs the log for that many hours, with a clean restart and a retention check after each. */
static void restart_hourly(struct log_fixture *fx, int hours)
{
    assert_true(fixture_wait_durable(fx));
    for (int i = 0; i < hours; i++) {
        assert_true(fixture_run(fx, HOUR_MS) && fixture_close(fx) && fixture_open(fx));
        log_apply_retention(fx->log, log_end(fx->log));
        assert_true(fixture_run(fx, 100));
    }
}

static struct log_fixture *open_log_with_limits(int64_t segment_hours, int64_t retention_hours)
{
    struct log_fixture *fx = open_keyed_log(false);
    fx->config.segment_ms = segment_hours * HOUR_MS;
    fx->config.retention_ms = retention_hours * HOUR_MS;
    fx->config.timestamp_after_max_ms = HOUR_MS;
    log_configure(fx->log, &fx->config);
    return fx;
}

/* The next three tests follow the periods in broker/env/trusted_clock.c. Release 0.12.0 counted
 * these periods from the last clean start. */
static void test_idle_segment_rolls_despite_restarts(UNUSED void **state)
{
    struct log_fixture *fx = open_log_with_limits(3, 1000);
    assert_int_equal(put_at(fx, "a", env_wall_ms(fx->env)), 0);
    restart_hourly(fx, 2);
    assert_int_equal(log_active_segment(fx->log)->base_offset, 0);
    restart_hourly(fx, 1);
    assert_int_equal(log_active_segment(fx->log)->base_offset, 1);
    fixture_free(fx);
}

static void check_first_segment_expires_despite_restarts(int64_t timestamp_ms)
{
    struct log_fixture *fx = open_log_with_limits(1000, 3);
    assert_int_equal(put_at(fx, "a", timestamp_ms), 0);
    for (int i = 0; i < 2; i++) {
        assert_true(fixture_wait_durable(fx));
        log_roll(fx->log);
        assert_int_equal(put_at(fx, "b", env_wall_ms(fx->env)), 0);
    }
    restart_hourly(fx, 2);
    assert_int_equal(log_start(fx->log), 0);
    assert_int_equal(put_at(fx, "c", env_wall_ms(fx->env)), 0);
    restart_hourly(fx, 2);
    assert_int_equal(log_start(fx->log), 2);
    fixture_free(fx);
}

static void test_records_without_time_expire_despite_restarts(UNUSED void **state)
{
    check_first_segment_expires_despite_restarts(-1);
}

static void test_misdated_records_expire_despite_restarts(UNUSED void **state)
{
    check_first_segment_expires_despite_restarts(INT64_C(1) << 50);
}

/* Retention must continue past a segment that compaction has emptied, unless it is the last one. As
 * in Kafka's LocalLog.deletableSegments, a segment is taken to end at the next segment's base
 * offset. */
static void test_retention_of_compacted(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    int64_t old = env_wall_ms(fx->env);
    int64_t late = old + 20 * (int64_t)HOUR_MS;
    fx->config.cleanup_delete = true;
    /* With this size each segment holds one batch, and the cleaner cannot merge segments. */
    fx->config.segment_bytes = 300;
    fx->config.segment_ms = INT64_C(1000) * HOUR_MS;
    log_configure(fx->log, &fx->config);
    assert_int_equal(put_at(fx, "abcdefghijklmnop", old), 0);
    assert_int_equal(put_at(fx, "zbcdefghijklmnop", old), 0);
    assert_int_equal(put_at(fx, "abcdefghijklmnop", late), 0);
    assert_int_equal(put_at(fx, "abcdefghijklmnop", late), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx),
                        "z16 a32 b33 c34 d35 e36 f37 g38 h39 i40 j41 k42 l43 m44 n45 o46 "
                        "p47 a48 b49 c50 d51 e52 f53 g54 h55 i56 j57 k58 l59 m60 n61 o62 "
                        "p63");
    /* All four segments remain, although compaction has emptied the first and shortened the
     * second. */
    assert_int_equal(segment_count(fx), 4);
    assert_true(fixture_close(fx) && fixture_open(fx) && fixture_run(fx, 8 * (int64_t)HOUR_MS));
    log_apply_retention(fx->log, log_durable_end(fx->log));
    assert_int_equal(log_start(fx->log), 0);
    fx->config.retention_ms = 5 * (int64_t)HOUR_MS;
    log_configure(fx->log, &fx->config);
    log_apply_retention(fx->log, 31);
    assert_true(fixture_run(fx, 100));
    assert_int_equal(log_start(fx->log), 16);
    log_apply_retention(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 100));
    assert_int_equal(log_start(fx->log), 32);
    assert_true(fixture_run(fx, 100000));
    assert_int_equal(segment_count(fx), 2);
    fixture_free(fx);
}

/* Offset checkpoints follow log.flush.offset.checkpoint.interval.ms and
 * replica.high.watermark.checkpoint.interval.ms. */
static void test_checkpoint_intervals(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    const char *const names[] = {"/data/logs/recovery-point-offset-checkpoint",
                                 "/data/logs/replication-offset-checkpoint"};
    const int64_t usual_ms[] = {60000, 5000};
    assert_int_equal(put(fx, "a"), 0);
    fixture_write_deferred_files(fx);
    for (int i = 0; i < 2; i++) {
        for (int quick = 0; quick < 2; quick++) {
            int64_t every_ms = quick ? 300 : usual_ms[i];
            log_dir_configure_offset_checkpoints(fx->dir, quick ? 300 : 5000, quick ? 300 : 60000);
            assert_int_equal(put(fx, "a"), 0);
            assert_true(fixture_wait_durable(fx));
            log_set_high_watermark(fx->log, log_end(fx->log));
            char wanted[64];
            snprintf(wanted, sizeof wanted, "0\n1\ntopic 3 %d\n", (int)log_end(fx->log));
            for (int late = 0; late < 2; late++) {
                struct bytes got = {0};
                assert_true(fixture_run(fx, late ? 400 : every_ms - 200));
                bool written = sim_disk_get(fx->node, names[i], &got) &&
                               got.size == strlen(wanted) &&
                               memcmp(got.data, wanted, got.size) == 0;
                assert_int_equal(written, late);
                bytes_free(&got);
            }
        }
    }
    fixture_free(fx);
}

/* retention.bytes=0 deletes the active segment too
 * (UnifiedLog.deleteRetentionSizeBreachedSegments). */
static void test_zero_retention_bytes(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    assert_int_equal(put(fx, "ab"), 0);
    assert_true(fixture_wait_durable(fx));
    fx->config.retention_bytes = 1;
    log_configure(fx->log, &fx->config);
    log_apply_retention(fx->log, log_durable_end(fx->log));
    assert_int_equal(log_start(fx->log), 0);
    fx->config.retention_bytes = 0;
    log_configure(fx->log, &fx->config);
    log_apply_retention(fx->log, 1); /* Retention stops at the high watermark. */
    assert_int_equal(log_start(fx->log), 0);
    for (int again = 0; again < 3; again++) {
        log_apply_retention(fx->log, 2);
        assert_int_equal(log_start(fx->log), 2);
        assert_true(fixture_run(fx, 100000));
        assert_int_equal(log_bytes(fx->log), 0);
        assert_int_equal(segment_count(fx), 1);
    }
    assert_int_equal(put(fx, "c"), 0);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    assert_string_equal(describe_log(fx), "c2");
    fixture_free(fx);
}

/* An active segment that is entirely below the log start offset is deleted once it rolls, under any
 * cleanup policy (UnifiedLog.deleteLogStartOffsetBreachedSegments). */
static void test_deleted_before_it_was_rolled(void **state)
{
    (void)state;
    for (int compacted = 0; compacted < 2; compacted++) {
        struct log_fixture *fx = open_keyed_log(compacted != 0);
        assert_int_equal(put(fx, "ab"), 0);
        assert_true(fixture_wait_durable(fx));
        log_set_high_watermark(fx->log, 2);
        log_advance_start(fx->log, 2);
        roll_and_compact(fx);
        assert_int_equal(log_bytes(fx->log), 0);
        assert_int_equal(segment_count(fx), 1);
        fixture_free(fx);
    }
}

/* An epoch whose records were all deleted ends at the log start offset
 * (LeaderEpochFileCache.truncateFromStart and endOffsetFor). */
static void test_deletion_removes_epochs(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    int32_t epoch = -1;
    int64_t end = -1;
    for (fx->epoch = 1; fx->epoch <= 3; fx->epoch++) {
        assert_int_equal(fixture_append(fx, 2, 10, -1), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    log_advance_start(fx->log, 5);
    for (int run = 0; run < 2; run++) {
        log_end_of_epoch(fx->log, 1, &epoch, &end);
        assert_int_equal(epoch, 1);
        assert_int_equal(end, 5);
        assert_int_equal(log_epoch_at(fx->log, 4), -1);
        assert_int_equal(log_epoch_at(fx->log, 5), 3);
        assert_true(fixture_close(fx) && fixture_open(fx));
    }
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_roll_by_time),
        cmocka_unit_test(test_records_without_time),
        cmocka_unit_test(test_idle_segment_rolls_despite_restarts),
        cmocka_unit_test(test_records_without_time_expire_despite_restarts),
        cmocka_unit_test(test_misdated_records_expire_despite_restarts),
        cmocka_unit_test(test_retention_of_compacted),
        cmocka_unit_test(test_zero_retention_bytes),
        cmocka_unit_test(test_checkpoint_intervals),
        cmocka_unit_test(test_deleted_before_it_was_rolled),
        cmocka_unit_test(test_deletion_removes_epochs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
