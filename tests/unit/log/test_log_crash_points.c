/* Runs a fixed scenario and crashes it at each file operation in turn. A kill may tear the current
 * write; a power loss may also drop or tear any unsynced data. Some runs crash again during
 * recovery.
 *
 * After each crash the log must reopen with all durable batches, no unknown batches, its
 * checkpointed start offset and valid indexes, and must accept appends. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static int32_t journal_bytes;

static bool append_some(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&fx->rng, FIXTURE_PRODUCERS + 1) - 1;
        int16_t error = fixture_append(fx, 1 + (int)rng_below(&fx->rng, 3),
                                       20 + rng_below(&fx->rng, 300), producer);
        if (error == KAFKA_KAFKA_STORAGE_ERROR && !log_failed(fx->log)) {
            /* Producer state is being reloaded after a truncation; retry. */
            if (!fixture_run(fx, 1)) {
                return false;
            }
            i--;
            continue;
        }
        assert_int_equal(error, 0);
        if (rng_below(&fx->rng, 3) == 0 && !fixture_run(fx, 1)) {
            return false;
        }
    }
    return !fx->crashed;
}

/* Waits long enough for offset checkpoints and delayed file deletions. */
static bool wait_for_checkpoints(struct log_fixture *fx)
{
    int64_t start = log_start(fx->log);
    if (!fixture_run(fx, 130000)) {
        return false;
    }
    fx->min_start = start;
    return true;
}

static bool append_and_truncate(struct log_fixture *fx)
{
    log_begin_epoch(fx->log, fx->epoch);
    if (!append_some(fx, 25) || !fixture_wait_durable(fx) || !append_some(fx, 5)) {
        return false;
    }
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    if (!wait_for_checkpoints(fx) || !append_some(fx, 8)) {
        return false;
    }
    fixture_truncate(fx, fx->model.items[fx->model.count - 3].base);
    if (!append_some(fx, 4) || !fixture_wait_durable(fx)) {
        return false;
    }
    /* Truncate below the checkpointed recovery point and high watermark. */
    fixture_truncate(fx, fx->model.items[fx->model.count / 2].base);
    return fixture_wait_written(fx) && append_some(fx, 20) && fixture_wait_durable(fx);
}

static bool apply_retention(struct log_fixture *fx)
{
    log_advance_start(fx->log, fx->model.items[8].base);
    fx->start = log_start(fx->log);
    if (!append_some(fx, 6) || !wait_for_checkpoints(fx) || !fixture_check_exact(fx)) {
        return false;
    }
    fx->config.retention_bytes = 6000;
    log_configure(fx->log, &fx->config);
    log_apply_retention(fx->log, log_durable_end(fx->log));
    if (!wait_for_checkpoints(fx)) {
        return false;
    }
    fx->config.retention_bytes = -1;
    fx->config.retention_ms = 1;
    log_configure(fx->log, &fx->config);
    if (!append_some(fx, 3) || !fixture_wait_durable(fx)) {
        return false;
    }
    int64_t before = log_start(fx->log);
    log_apply_retention(fx->log, log_durable_end(fx->log));
    bool done = wait_for_checkpoints(fx);
    /* With retention.ms=1, retention must have advanced the log start offset. */
    assert_true(!done || log_start(fx->log) > before);
    fx->config.retention_ms = -1;
    return done && append_some(fx, 3) && fixture_wait_durable(fx) && fixture_check_exact(fx);
}

static void on_deleted(void *ctx, enum err error)
{
    struct log_fixture *fx = ctx;
    fx->error = error;
    fx->completed = true;
    fx->deleted = error == ERR_NONE;
    fx->log = NULL;
}

/* Deletes the log, so that a new topic can reuse its name. */
static bool delete_log(struct log_fixture *fx)
{
    fx->completed = false;
    fx->deleting = true;
    fx->durable = log_durable_end(fx->log);
    fx->start = log_start(fx->log);
    fx->ready = false;
    log_delete(fx->log, on_deleted, fx);
    if (!fixture_wait(fx)) {
        return false;
    }
    fixture_clear_model(fx);
    return true;
}

/* Appends, truncates, applies retention, reopens and deletes a log. Returns false on a crash. */
static bool run_scenario(struct log_fixture *fx)
{
    if (!fixture_open(fx) || !append_and_truncate(fx) || !apply_retention(fx) ||
        !fixture_close(fx)) {
        return false;
    }
    fixture_check_files(fx);
    if (!fixture_open(fx)) {
        return false;
    }
    assert_true(fx->found.clean_shutdown);
    assert_int_equal(fx->opened.recovered_bytes, 0);
    log_begin_epoch(fx->log, ++fx->epoch);
    if (!append_some(fx, 6) || !fixture_wait_durable(fx) || !fixture_check_exact(fx) ||
        !delete_log(fx)) {
        return false;
    }
    fx->topic_id = uuid_from_number(78);
    fx->deleting = false;
    fx->deleted = false;
    if (!fixture_open_log(fx)) {
        return false;
    }
    assert_true(fx->opened.created);
    return append_some(fx, 6) && fixture_wait_durable(fx) && fixture_check_exact(fx) &&
           fixture_close(fx);
}

static void must(struct log_fixture *fx, bool good, const char *what)
{
    if (!good) {
        print_message("%s: %s\n", what, fx->text.text);
    }
    assert_true(good);
}

/* Clears the reference model if the partition was deleted before the crash. An interrupted deletion
 * may or may not have taken effect, but a completed one must have. */
static void resolve_deletion(struct log_fixture *fx)
{
    bool gone = !sim_disk_exists(fx->node, "/data/logs/topic-3");
    if (fx->deleting) {
        assert_true(gone || !fx->deleted);
        if (gone) {
            fixture_clear_model(fx);
        }
        fx->deleting = false;
    }
}

/* Restarts after a crash and verifies the log. If `second_crash_op` is not 0, the node crashes
 * again at that file operation of the recovery. */
static void resume(struct log_fixture *fx, uint64_t second_crash_op, enum sim_crash how)
{
    resolve_deletion(fx);
    fixture_restart(fx);
    if (second_crash_op > 0) {
        fixture_crash_at(fx, second_crash_op, how);
        if (!fixture_open(fx)) {
            must(fx, fx->crashed, "open after a crash");
            fixture_restart(fx);
        }
        fixture_crash_at(fx, 0, how);
    }
    must(fx, fx->log != NULL || fixture_open(fx), "open");
    assert_true(fixture_check(fx));
    if (second_crash_op > 0) {
        /* The changes made by recovery must survive another crash. */
        fixture_crash(fx, how);
        fixture_restart(fx);
        must(fx, fixture_open(fx), "open after a second crash");
        assert_true(fixture_check(fx));
    }
    assert_true(append_some(fx, 12) && fixture_wait_durable(fx));
    assert_true(fixture_check_exact(fx) && fixture_close(fx));
    fixture_check_files(fx);
    must(fx, fixture_open(fx), "open after a clean close");
    assert_true(fx->found.clean_shutdown);
    assert_int_equal(fx->opened.recovered_bytes, 0);
    assert_int_equal(fx->opened.truncated_bytes, 0);
    assert_true(fixture_check_exact(fx));
}

/* Appends to a log and compacts it three times. Returns false on a crash. */
static bool run_compaction_scenario(struct log_fixture *fx)
{
    fx->config.compacted = true;
    fx->config.cleanup_delete = false;
    fx->config.min_cleanable_dirty_ratio = 0.01;
    fx->config.delete_retention_ms = 30000;
    fx->keyed = true;
    fx->tombstones_may_expire = true;
    if (!fixture_open(fx)) {
        return false;
    }
    log_begin_epoch(fx->log, fx->epoch);
    for (int round = 0; round < 3; round++) {
        if (!append_some(fx, 40) || !fixture_wait_durable(fx)) {
            return false;
        }
        log_set_high_watermark(fx->log, log_durable_end(fx->log));
        int64_t before = log_bytes(fx->log);
        if (!fixture_run(fx, 80000) || !fixture_check_compacted(fx)) {
            return false;
        }
        assert_true(log_bytes(fx->log) < before);
    }
    if (!fixture_close(fx)) {
        return false;
    }
    fixture_check_files(fx);
    return true;
}

static void resume_compacted(struct log_fixture *fx, uint64_t second_crash_op, enum sim_crash how)
{
    int64_t durable = fx->durable;
    fixture_restart(fx);
    if (second_crash_op > 0) {
        fixture_crash_at(fx, second_crash_op, how);
        if (!fixture_open(fx)) {
            must(fx, fx->crashed, "open after a crash");
            fixture_restart(fx);
        }
        fixture_crash_at(fx, 0, how);
    }
    must(fx, fx->log != NULL || fixture_open(fx), "open");
    assert_true(log_end(fx->log) >= durable && log_end(fx->log) == log_assigned_end(fx->log));
    fixture_trim_model(fx);
    assert_true(fixture_check_compacted(fx));
    log_begin_epoch(fx->log, ++fx->epoch);
    assert_true(append_some(fx, 20) && fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 80000) && fixture_check_compacted(fx) && fixture_close(fx));
    fixture_check_files(fx);
    must(fx, fixture_open(fx), "open after a clean close");
    assert_int_equal(fx->opened.recovered_bytes, 0);
    assert_true(fixture_check_compacted(fx));
}

static void crash_compaction_everywhere(enum sim_crash how, uint64_t seed, bool twice)
{
    const char *other = getenv("LOG_POINTS_SEED");
    seed += other == NULL ? 0 : strtoull(other, NULL, 10);
    uint64_t k = 1;
    for (;; k++) {
        struct log_fixture *fx = fixture_new(seed);
        fx->journal_bytes = journal_bytes;
        fx->config.checkpoint_bytes = 100;
        fixture_crash_at(fx, k, how);
        bool ended = run_compaction_scenario(fx);
        if (!ended) {
            must(fx, fx->crashed, "scenario");
            resume_compacted(fx, twice ? 1 + k * 7 % 60 : 0, how);
        }
        fixture_free(fx);
        if (ended) {
            break;
        }
    }
    assert_true(k > 300);
    print_message("%llu crash points\n", (unsigned long long)k - 1);
}

static void test_kill_compaction_everywhere(void **state)
{
    (void)state;
    crash_compaction_everywhere(SIM_KILL, 4, false);
}

static void test_power_compaction_everywhere(void **state)
{
    (void)state;
    crash_compaction_everywhere(SIM_POWER, 5, true);
}

/* Runs the scenario repeatedly, crashing at a later file operation each time. With `twice`, the
 * recovery is crashed too, and only every third operation is tried. */
static void crash_everywhere(enum sim_crash how, uint64_t seed, bool twice)
{
    const char *other = getenv("LOG_POINTS_SEED");
    seed += other == NULL ? 0 : strtoull(other, NULL, 10);
    uint64_t k = 1;
    for (;; k += twice ? 3 : 1) {
        struct log_fixture *fx = fixture_new(seed);
        fx->journal_bytes = journal_bytes;
        fx->config.checkpoint_bytes = 100;
        fixture_crash_at(fx, k, how);
        bool ended = run_scenario(fx);
        if (!ended) {
            must(fx, fx->crashed, "scenario");
            resume(fx, twice ? 1 + k * 7 % 60 : 0, how);
        }
        fixture_free(fx);
        if (ended) {
            break;
        }
    }
    assert_true(k > 500);
    print_message("%llu crash points\n", (unsigned long long)k - 1);
}

static void test_without_crash(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(5);
    must(fx, run_scenario(fx), "scenario");
    fixture_free(fx);
}

static void test_kill_everywhere(void **state)
{
    (void)state;
    crash_everywhere(SIM_KILL, 1, false);
}

static void test_power_everywhere(void **state)
{
    (void)state;
    crash_everywhere(SIM_POWER, 2, false);
}

static void test_power_twice(void **state)
{
    (void)state;
    crash_everywhere(SIM_POWER, 3, true);
}

static void test_power_with_journal(void **state)
{
    (void)state;
    journal_bytes = LOG_JOURNAL_MIN_BYTES;
    crash_everywhere(SIM_POWER, 6, false);
    crash_everywhere(SIM_KILL, 7, true);
    crash_compaction_everywhere(SIM_POWER, 8, true);
    journal_bytes = 0;
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_without_crash),
        cmocka_unit_test(test_kill_everywhere),
        cmocka_unit_test(test_power_everywhere),
        cmocka_unit_test(test_power_twice),
        cmocka_unit_test(test_kill_compaction_everywhere),
        cmocka_unit_test(test_power_compaction_everywhere),
        cmocka_unit_test(test_power_with_journal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
