/* Tests that a producer expires producer.id.expiration.ms after its last record, whether or not the
 * log was opened or copied meanwhile. Source: that setting's documentation in Kafka 4.4.0. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#include "broker/env/trusted_clock.h"
#include "broker/log/format/append_times.h"
#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"
#include "tests/unit/log/txn_batches.h"

#define TIMES_PATH "/data/logs/topic-3/" APPEND_TIMES_FILE

enum { MINUTE_MS = 60000, PERIOD_MS = 60 * MINUTE_MS, YEAR_DAYS = 365, SECOND_COPY_AT = 4096 };
enum { OLD_RECORDS = 1, FUTURE_RECORDS, COMMITTED, OPEN, RECENT };

static struct log_fixture *open_log(void)
{
    struct log_fixture *fx = open_keyed_log(false);
    fx->config.producer_id_expiration_ms = PERIOD_MS;
    log_configure(fx->log, &fx->config);
    return fx;
}

static void append(struct log_fixture *fx, int64_t id, enum txn_kind kind)
{
    int64_t error_days = id == OLD_RECORDS ? -YEAR_DAYS : (id == FUTURE_RECORDS ? YEAR_DAYS : 0);
    int64_t time_ms = env_wall_ms(fx->env) + error_days * 86400000;
    assert_int_equal(txn_append(fx->log, id, kind, time_ms), ERR_NONE);
    assert_true(fixture_wait_durable(fx));
}

/* Commits the log, and checks its producers now and then every minute. */
static void run_minutes(struct log_fixture *fx, int minutes)
{
    log_set_high_watermark(fx->log, log_end(fx->log));
    for (int i = 0; i <= minutes; i++) {
        log_expire_producers(fx->log);
        assert_true(fixture_run(fx, i < minutes ? MINUTE_MS : 100));
    }
}

static void restart(struct log_fixture *fx)
{
    assert_true(fixture_close(fx) && fixture_open(fx));
}

static void crash(struct log_fixture *fx)
{
    fixture_crash(fx, SIM_KILL);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
}

/* Asserts that the log has exactly the producers from `first` to `last`. */
static void assert_producers(const struct log_fixture *fx, int64_t first, int64_t last)
{
    for (int64_t id = OLD_RECORDS; id <= RECENT; id++) {
        assert_int_equal(log_find_producer(fx->log, id).id, id >= first && id <= last ? id : -1);
    }
}

/* The first two producers write at minute 0, and the third commits at minute 20. */
static struct log_fixture *open_log_with_history(void)
{
    struct log_fixture *fx = open_log();
    append(fx, OPEN, TXN_DATA);
    append(fx, COMMITTED, TXN_DATA);
    append(fx, OLD_RECORDS, TXN_NONE);
    append(fx, FUTURE_RECORDS, TXN_NONE);
    run_minutes(fx, 20);
    append(fx, COMMITTED, TXN_COMMIT);
    return fx;
}

static void check_period_across(void (*interrupt)(struct log_fixture *fx))
{
    struct log_fixture *fx = open_log_with_history();
    run_minutes(fx, 19);
    interrupt(fx);
    run_minutes(fx, 20);
    append(fx, RECENT, TXN_NONE);
    run_minutes(fx, 0);
    interrupt(fx);
    assert_producers(fx, OLD_RECORDS, RECENT);
    run_minutes(fx, 1);
    assert_producers(fx, COMMITTED, RECENT);
    interrupt(fx);
    assert_producers(fx, COMMITTED, RECENT);
    run_minutes(fx, 19);
    assert_producers(fx, COMMITTED, RECENT);
    run_minutes(fx, 1);
    assert_producers(fx, OPEN, RECENT);
    interrupt(fx);
    run_minutes(fx, 40);
    interrupt(fx);
    assert_producers(fx, OPEN, OPEN);
    fixture_free(fx);
}

static void test_period_continues_after_restarts(UNUSED void **state)
{
    check_period_across(restart);
}

static void test_period_continues_after_crashes(UNUSED void **state)
{
    check_period_across(crash);
}

static void fail_power(struct log_fixture *fx)
{
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
}

static void test_period_continues_after_power_failures(UNUSED void **state)
{
    struct log_fixture *fx = open_log();
    append(fx, OLD_RECORDS, TXN_NONE);
    for (int i = 0; i < 29; i++) { /* Each power failure finds an unsynced save. */
        for (int check = 0; check < 2; check++) {
            append(fx, RECENT, TXN_NONE);
            run_minutes(fx, 1);
        }
        fail_power(fx);
    }
    assert_true(log_has_producer(fx->log, OLD_RECORDS));
    run_minutes(fx, 2);
    assert_producers(fx, RECENT, RECENT);
    fixture_free(fx);
}

static bool are_copies_equal(const struct log_fixture *fx)
{
    LOCAL_BYTES(file);
    assert_true(sim_disk_get(fx->node, TIMES_PATH, &file) && file.size > SECOND_COPY_AT);
    return memcmp(file.data, file.data + SECOND_COPY_AT, file.size - SECOND_COPY_AT) == 0;
}

/* The copies are equal after a synced save, of which there is one in 2.5 minutes at most. */
static void test_idle_log_syncs_its_last_save_later(UNUSED void **state)
{
    for (int crashes = 0; crashes < 2; crashes++) {
        struct log_fixture *fx = open_log();
        append(fx, OLD_RECORDS, TXN_NONE);
        run_minutes(fx, 1);
        append(fx, RECENT, TXN_NONE);
        run_minutes(fx, 1);
        assert_false(are_copies_equal(fx));
        if (crashes) {
            crash(fx);
        }
        run_minutes(fx, 1);
        assert_true(are_copies_equal(fx));
        sim_disk_remove(fx->node, TIMES_PATH);
        run_minutes(fx, 30);
        LOCAL_BYTES(file);
        assert_false(sim_disk_get(fx->node, TIMES_PATH, &file));
        fixture_free(fx);
    }
}

static void test_clean_stop_dates_the_last_records(UNUSED void **state)
{
    struct log_fixture *fx = open_log();
    append(fx, RECENT, TXN_NONE);
    log_set_high_watermark(fx->log, log_end(fx->log));
    restart(fx);
    assert_true(fixture_run(fx, PERIOD_MS));
    run_minutes(fx, 0);
    assert_int_equal(producers_count(fx->log->producers), 0);
    fixture_free(fx);
}

static void test_rebuild_revives_no_producer(UNUSED void **state)
{
    struct log_fixture *fx = open_log_with_history();
    run_minutes(fx, 45);
    log_rebuild_producers(fx->log);
    assert_true(fixture_run(fx, 1000) && fx->log->producers_loaded);
    assert_producers(fx, COMMITTED, OPEN);
    fixture_free(fx);
}

static void test_new_replica_continues_the_period(UNUSED void **state)
{
    struct log_fixture *leader = open_log_with_history();
    struct log_fixture *fx = open_log();
    sim_node_wall_offset(fx->node, 30 * MINUTE_MS);
    run_minutes(leader, 45);
    int64_t expired_offset = log_expired_producers_offset(leader->log);
    struct log_append_age ages[LOG_APPEND_AGES_MAX];
    size_t count = log_append_ages(leader->log, ages);
    for (int64_t next = 0; next < log_end(leader->log);) {
        struct buf *buf = fixture_read(leader, next, 1, &(int64_t){0});
        assert_int_equal(
            log_append_from_replica(fx->log, buf, 0, buf->size, expired_offset, &next, NULL),
            ERR_NONE);
        buf_unref(buf);
        assert_false(log_has_producer(fx->log, OLD_RECORDS));
        log_adopt_append_ages(fx->log, expired_offset, ages, count);
        assert_true(MAX(log_expired_producers_offset(fx->log), log_dated_end(fx->log)) <= next);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 100));
    assert_true(are_copies_equal(fx));
    fail_power(fx);
    run_minutes(fx, 14);
    assert_producers(fx, COMMITTED, OPEN);
    run_minutes(fx, 1);
    assert_producers(fx, OPEN, OPEN);
    fixture_free(fx);
    fixture_free(leader);
}

static void test_leader_with_unchecked_clock_sends_times(UNUSED void **state)
{
    struct log_fixture *leader = open_log();
    struct log_fixture *fx = open_log();
    append(leader, RECENT, TXN_NONE);
    append(fx, RECENT, TXN_NONE);
    run_minutes(leader, 40);
    assert_true(fixture_run(fx, 40 * MINUTE_MS));
    int64_t wall_ms = env_wall_ms(leader->env);
    struct trusted_clock clock = trusted_clock_start(clock_steady_ms(leader->env), wall_ms,
                                                     CLOCK_TRUSTED, wall_ms - 30 * MINUTE_MS);
    leader->env->trusted_clock = &clock;
    struct log_append_age ages[LOG_APPEND_AGES_MAX];
    log_adopt_append_ages(fx->log, 0, ages, log_append_ages(leader->log, ages));
    leader->env->trusted_clock = NULL;
    run_minutes(fx, 19);
    assert_producers(fx, RECENT, RECENT);
    run_minutes(fx, 2);
    assert_int_equal(producers_count(fx->log->producers), 0);
    fixture_free(fx);
    fixture_free(leader);
}

/* The file may be older than a truncation, as after a power loss or after Apache Kafka has run. */
static void test_times_do_not_apply_to_replaced_records(UNUSED void **state)
{
    struct log_fixture *fx = open_log();
    LOCAL_BYTES(old_file);
    append(fx, OLD_RECORDS, TXN_NONE);
    append(fx, FUTURE_RECORDS, TXN_NONE);
    run_minutes(fx, 61);
    assert_true(sim_disk_get(fx->node, TIMES_PATH, &old_file));
    log_truncate(fx->log, 1);
    assert_true(fixture_run(fx, 1000));
    log_begin_epoch(fx->log, 2);
    append(fx, RECENT, TXN_NONE);
    run_minutes(fx, 1);
    assert_producers(fx, RECENT, RECENT);
    assert_true(fixture_close(fx));
    sim_disk_put(fx->node, TIMES_PATH, old_file.data, old_file.size);
    assert_true(fixture_open(fx));
    run_minutes(fx, 1);
    assert_producers(fx, RECENT, RECENT);
    fixture_free(fx);
}

static void test_damaged_file_only_delays_expiry(UNUSED void **state)
{
    struct log_fixture *fx = open_log_with_history();
    run_minutes(fx, 1);
    assert_true(fixture_close(fx));
    for (int64_t copy_at = 0; copy_at <= SECOND_COPY_AT; copy_at += SECOND_COPY_AT) {
        /* The expired offset becomes 4. */
        assert_true(sim_disk_flip(fx->node, TIMES_PATH, copy_at + 9, 4));
    }
    assert_true(fixture_open(fx));
    run_minutes(fx, 30);
    restart(fx);
    run_minutes(fx, 29);
    assert_producers(fx, OLD_RECORDS, OPEN);
    run_minutes(fx, 1);
    assert_producers(fx, OPEN, OPEN);
    fixture_free(fx);
}

static void test_times_from_the_future_are_corrected(UNUSED void **state)
{
    struct log_fixture *fx = open_log();
    sim_node_wall_offset(fx->node, INT64_C(86400000) * YEAR_DAYS);
    append(fx, RECENT, TXN_NONE);
    run_minutes(fx, 1);
    sim_node_wall_offset(fx->node, 0);
    run_minutes(fx, 30);
    restart(fx);
    run_minutes(fx, 30);
    assert_int_equal(producers_count(fx->log->producers), 0);
    fixture_free(fx);
}

/* The bound is that of "Producer state" in broker/log/README.md, for checks every five minutes. */
static void test_few_entries_cover_a_day(UNUSED void **state)
{
    enum { CHECKS_PER_DAY = 288 };
    struct append_times times = {0};
    for (int64_t check = 1; check < 10 * CHECKS_PER_DAY; check++) {
        assert_true(append_times_add(&times, (struct append_time){check, check}));
        int64_t due = check - CHECKS_PER_DAY;
        (void)append_times_expire_below(&times, append_times_offset_at(&times, due));
        assert_in_range(times.expired_offset, MAX(due - CHECKS_PER_DAY / 10, 0), MAX(due, 0));
        assert_true(times.count <= APPEND_TIMES_MAX);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_period_continues_after_restarts),
        cmocka_unit_test(test_period_continues_after_crashes),
        cmocka_unit_test(test_period_continues_after_power_failures),
        cmocka_unit_test(test_idle_log_syncs_its_last_save_later),
        cmocka_unit_test(test_clean_stop_dates_the_last_records),
        cmocka_unit_test(test_rebuild_revives_no_producer),
        cmocka_unit_test(test_new_replica_continues_the_period),
        cmocka_unit_test(test_leader_with_unchecked_clock_sends_times),
        cmocka_unit_test(test_times_do_not_apply_to_replaced_records),
        cmocka_unit_test(test_damaged_file_only_delays_expiry),
        cmocka_unit_test(test_times_from_the_future_are_corrected),
        cmocka_unit_test(test_few_entries_cover_a_day),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
