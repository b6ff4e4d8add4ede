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
#include "tests/unit/log/rig.h"

static bool append_some(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&r->rng, RIG_PRODUCERS + 1) - 1;
        int16_t error =
            rig_append(r, 1 + (int)rng_below(&r->rng, 3), 20 + rng_below(&r->rng, 300), producer);
        if (error == KAFKA_KAFKA_STORAGE_ERROR && !log_failed(r->log)) {
            /* Producer state is being reloaded after a truncation; retry. */
            if (!rig_run(r, 1)) {
                return false;
            }
            i--;
            continue;
        }
        assert_int_equal(error, 0);
        if (rng_below(&r->rng, 3) == 0 && !rig_run(r, 1)) {
            return false;
        }
    }
    return !r->crashed;
}

/* Waits long enough for checkpoints and delayed file deletions. */
static bool wait_for_checkpoints(struct rig *r)
{
    int64_t start = log_start(r->log);
    if (!rig_run(r, 130000)) {
        return false;
    }
    r->start_kept = start;
    return true;
}

static bool append_and_truncate(struct rig *r)
{
    log_begin_epoch(r->log, r->epoch);
    if (!append_some(r, 25) || !rig_wait_durable(r) || !append_some(r, 5)) {
        return false;
    }
    log_note_high_watermark(r->log, log_durable_end(r->log));
    if (!wait_for_checkpoints(r) || !append_some(r, 8)) {
        return false;
    }
    rig_truncate(r, r->model.items[r->model.count - 3].base);
    if (!append_some(r, 4) || !rig_wait_durable(r)) {
        return false;
    }
    rig_truncate(r, r->model.items[r->model.count / 2].base); /* Below the checkpoints. */
    return rig_wait_written(r) && append_some(r, 20) && rig_wait_durable(r);
}

static bool apply_retention(struct rig *r)
{
    log_advance_start(r->log, r->model.items[8].base);
    r->start = log_start(r->log);
    if (!append_some(r, 6) || !wait_for_checkpoints(r) || !rig_check_exact(r)) {
        return false;
    }
    r->config.retention_bytes = 6000;
    log_configure(r->log, &r->config);
    log_tend(r->log, log_durable_end(r->log));
    if (!wait_for_checkpoints(r)) {
        return false;
    }
    r->config.retention_bytes = -1;
    r->config.retention_ms = 1;
    log_configure(r->log, &r->config);
    if (!append_some(r, 3) || !rig_wait_durable(r)) {
        return false;
    }
    int64_t before = log_start(r->log);
    log_tend(r->log, log_durable_end(r->log));
    bool done = wait_for_checkpoints(r);
    assert_true(!done || log_start(r->log) > before); /* All segments expired. */
    r->config.retention_ms = -1;
    return done && append_some(r, 3) && rig_wait_durable(r) && rig_check_exact(r);
}

static void on_deleted(void *ctx, enum err error)
{
    struct rig *r = ctx;
    r->error = error;
    r->answered = true;
    r->deleted = error == ERR_NONE;
    r->log = NULL;
}

/* Deletes the log, so that a new topic can reuse its name. */
static bool delete_log(struct rig *r)
{
    r->answered = false;
    r->deleting = true;
    r->durable = log_durable_end(r->log);
    r->start = log_start(r->log);
    r->ready = false;
    log_delete(r->log, on_deleted, r);
    if (!rig_wait_answer(r)) {
        return false;
    }
    rig_forget(r);
    return true;
}

/* Appends, truncates, applies retention, reopens and deletes a log. Returns false on a crash. */
static bool run_scenario(struct rig *r)
{
    if (!rig_open(r) || !append_and_truncate(r) || !apply_retention(r) || !rig_close(r)) {
        return false;
    }
    rig_check_files(r);
    if (!rig_open(r)) {
        return false;
    }
    assert_true(r->found.clean_shutdown);
    assert_int_equal(r->opened.recovered_bytes, 0);
    log_begin_epoch(r->log, ++r->epoch);
    if (!append_some(r, 6) || !rig_wait_durable(r) || !rig_check_exact(r) || !delete_log(r)) {
        return false;
    }
    r->topic_id = uuid_from_number(78);
    r->deleting = false;
    r->deleted = false;
    if (!rig_open_log(r)) {
        return false;
    }
    assert_true(r->opened.created);
    return append_some(r, 6) && rig_wait_durable(r) && rig_check_exact(r) && rig_close(r);
}

static void must(struct rig *r, bool good, const char *what)
{
    if (!good) {
        print_message("%s: %s\n", what, r->text.text);
    }
    assert_true(good);
}

/* An interrupted deletion may or may not have taken effect. A completed deletion must have. */
static void resolve_deletion(struct rig *r)
{
    bool gone = !sim_disk_exists(r->node, "/data/logs/topic-3");
    if (r->deleting) {
        assert_true(gone || !r->deleted);
        if (gone) {
            rig_forget(r);
        }
        r->deleting = false;
    }
}

/* Restarts after a crash and verifies the log. If `second_crash_op` is not 0, the node crashes
 * again at that file operation of the recovery. */
static void resume(struct rig *r, uint64_t second_crash_op, enum sim_crash how)
{
    resolve_deletion(r);
    rig_restart(r);
    if (second_crash_op > 0) {
        rig_crash_at(r, second_crash_op, how);
        if (!rig_open(r)) {
            must(r, r->crashed, "open after a crash");
            rig_restart(r);
        }
        rig_crash_at(r, 0, how);
    }
    must(r, r->log != NULL || rig_open(r), "open");
    assert_true(rig_check(r));
    if (second_crash_op > 0) {
        /* The changes made by recovery must survive another crash. */
        rig_crash(r, how);
        rig_restart(r);
        must(r, rig_open(r), "open after a second crash");
        assert_true(rig_check(r));
    }
    assert_true(append_some(r, 12) && rig_wait_durable(r));
    assert_true(rig_check_exact(r) && rig_close(r));
    rig_check_files(r);
    must(r, rig_open(r), "open after a clean close");
    assert_true(r->found.clean_shutdown);
    assert_int_equal(r->opened.recovered_bytes, 0);
    assert_int_equal(r->opened.cut_bytes, 0);
    assert_true(rig_check_exact(r));
}

/* Appends to a log and compacts it three times. Returns false on a crash. */
static bool run_compaction_scenario(struct rig *r)
{
    r->config.compacted = true;
    r->config.cleanup_delete = false;
    r->config.min_cleanable_dirty_ratio = 0.01;
    r->config.delete_retention_ms = 30000;
    r->keyed = true;
    r->tombstones_may_go = true;
    if (!rig_open(r)) {
        return false;
    }
    log_begin_epoch(r->log, r->epoch);
    for (int round = 0; round < 3; round++) {
        if (!append_some(r, 40) || !rig_wait_durable(r)) {
            return false;
        }
        log_note_high_watermark(r->log, log_durable_end(r->log));
        int64_t before = log_bytes(r->log);
        if (!rig_run(r, 80000) || !rig_check_compacted(r)) {
            return false;
        }
        assert_true(log_bytes(r->log) < before);
    }
    if (!rig_close(r)) {
        return false;
    }
    rig_check_files(r);
    return true;
}

static void resume_compacted(struct rig *r, uint64_t second_crash_op, enum sim_crash how)
{
    int64_t durable = r->durable;
    rig_restart(r);
    if (second_crash_op > 0) {
        rig_crash_at(r, second_crash_op, how);
        if (!rig_open(r)) {
            must(r, r->crashed, "open after a crash");
            rig_restart(r);
        }
        rig_crash_at(r, 0, how);
    }
    must(r, r->log != NULL || rig_open(r), "open");
    assert_true(log_end(r->log) >= durable && log_end(r->log) == log_assigned_end(r->log));
    rig_forget_lost(r);
    assert_true(rig_check_compacted(r));
    log_begin_epoch(r->log, ++r->epoch);
    assert_true(append_some(r, 20) && rig_wait_durable(r));
    log_note_high_watermark(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 80000) && rig_check_compacted(r) && rig_close(r));
    rig_check_files(r);
    must(r, rig_open(r), "open after a clean close");
    assert_int_equal(r->opened.recovered_bytes, 0);
    assert_true(rig_check_compacted(r));
}

static void crash_compaction_everywhere(enum sim_crash how, uint64_t seed, bool twice)
{
    const char *other = getenv("LOG_POINTS_SEED");
    seed += other == NULL ? 0 : strtoull(other, NULL, 10);
    uint64_t k = 1;
    for (;; k++) {
        struct rig *r = rig_new(seed);
        rig_crash_at(r, k, how);
        bool ended = run_compaction_scenario(r);
        if (!ended) {
            must(r, r->crashed, "life");
            resume_compacted(r, twice ? 1 + k * 7 % 60 : 0, how);
        }
        rig_free(r);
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

/* With `twice`, only every third crash point is used; the single-crash tests cover them all. */
static void crash_everywhere(enum sim_crash how, uint64_t seed, bool twice)
{
    const char *other = getenv("LOG_POINTS_SEED");
    seed += other == NULL ? 0 : strtoull(other, NULL, 10);
    uint64_t k = 1;
    for (;; k += twice ? 3 : 1) {
        struct rig *r = rig_new(seed);
        rig_crash_at(r, k, how);
        bool ended = run_scenario(r);
        if (!ended) {
            must(r, r->crashed, "life");
            resume(r, twice ? 1 + k * 7 % 60 : 0, how);
        }
        rig_free(r);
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
    struct rig *r = rig_new(5);
    must(r, run_scenario(r), "life");
    rig_free(r);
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

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_without_crash),
        cmocka_unit_test(test_kill_everywhere),
        cmocka_unit_test(test_power_everywhere),
        cmocka_unit_test(test_power_twice),
        cmocka_unit_test(test_kill_compaction_everywhere),
        cmocka_unit_test(test_power_compaction_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
