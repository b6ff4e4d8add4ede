/* Injects an I/O error at each file operation of a scenario. A failed log must reject appends and
 * stop advancing its durable offset, errors must name the path, and a restart on a healthy disk
 * must find all durable data. ENOSPC is fatal only during an fsync.
 *
 * The log distinguishes three errors: EIO (which includes EMFILE and ENOMEM), EROFS and ENOSPC.
 * Short writes and EINTR are handled in broker/os and tested in tests/env_contract. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "tests/unit/log/rig.h"

static bool append_some(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&r->rng, RIG_PRODUCERS + 1) - 1;
        int16_t error = rig_append(r, 1 + (int)rng_below(&r->rng, 3), 200, producer);
        if (error == KAFKA_KAFKA_STORAGE_ERROR && !log_failed(r->log)) {
            assert_true(rig_run(r, 200)); /* The disk is full or producer state is reloading. */
            i--;
            continue;
        }
        if (error != 0) {
            assert_int_equal(error, KAFKA_KAFKA_STORAGE_ERROR);
            return false;
        }
        assert_true(rig_run(r, (int64_t)rng_below(&r->rng, 3)));
    }
    return rig_wait_durable(r);
}

/* Reads the whole log. A read may fail without taking the log offline. */
static void read_whole_log(struct rig *r)
{
    int64_t next = 0;
    for (int64_t at = log_start(r->log); at < log_end(r->log); at = next) {
        struct buf *bytes = rig_read(r, at, 1500, &next);
        if (r->error != ERR_NONE || next <= at) {
            assert_true(r->error == ERR_NONE || strlen(r->text.text) > 0);
            next = log_end(r->log);
        }
        buf_unref(bytes);
    }
}

static bool run_scenario(struct rig *r)
{
    if (!rig_open(r)) {
        return false;
    }
    log_begin_epoch(r->log, r->epoch);
    if (!append_some(r, 14)) {
        return false;
    }
    log_note_high_watermark(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 70000));
    if (log_failed(r->log)) {
        return false;
    }
    rig_truncate(r, r->model.items[r->model.count - 6].base);
    if (!append_some(r, 8)) {
        return false;
    }
    log_advance_start(r->log, r->model.items[5].base);
    read_whole_log(r);
    assert_true(rig_run(r, 130000));
    return !log_failed(r->log) && rig_close(r) && rig_open(r) && append_some(r, 3) && rig_close(r);
}

static void check_stays_failed(struct rig *r)
{
    int64_t durable = log_durable_end(r->log);
    assert_int_equal(rig_append(r, 1, 10, -1), KAFKA_KAFKA_STORAGE_ERROR);
    assert_true(rig_run(r, 20000));
    assert_int_equal(log_durable_end(r->log), durable);
    assert_true(log_failed(r->log));
    assert_int_equal(rig_append(r, 1, 10, -1), KAFKA_KAFKA_STORAGE_ERROR);
}

/* Fails the k-th file operation. Returns false if the scenario has fewer than k operations. */
static bool run_with_fault_at(uint64_t k, unsigned op_mask, enum err error, bool persistent)
{
    struct rig *r = rig_new(7);
    r->config.segment_bytes = 2000;
    sim_disk_fail(r->node, op_mask, NULL, k, error, persistent);
    bool whole = run_scenario(r);
    bool hit = sim_disk_failed(r->node) > 0;
    assert_true(whole || hit);
    sim_disk_heal(r->node);
    if (!whole) {
        bool runs = r->ready && r->log != NULL;
        assert_true(runs || strstr(r->text.text, "/data") != NULL);
        if (runs && log_failed(r->log)) {
            check_stays_failed(r);
        }
    }
    rig_crash(r, k % 2 == 0 ? SIM_KILL : SIM_POWER);
    rig_restart(r);
    if (!rig_open(r)) {
        fail_msg("cannot reopen the log after file operation %d failed: %s", (int)k, r->text.text);
    }
    assert_true(rig_check(r));
    if (!persistent && k % 4 == 0) {
        /* After a failed fsync, recovery may have read data that exists only in the page cache. A
         * power loss exposes that. */
        rig_crash(r, SIM_POWER);
        rig_restart(r);
        if (!rig_open(r)) {
            fail_msg("cannot reopen the log after failed file operation %d and a power loss: %s",
                     (int)k, r->text.text);
        }
        assert_true(rig_check(r));
    }
    assert_true(append_some(r, 4) && rig_check_exact(r) && rig_close(r));
    rig_free(r);
    return hit;
}

static int fail_each_operation(unsigned op_mask, enum err error, bool persistent, uint64_t step)
{
    uint64_t k = 1;
    while (run_with_fault_at(k, op_mask, error, persistent)) {
        k += step;
    }
    print_message("%d file operations covered\n", (int)k - 1);
    return (int)k;
}

static void test_transient_error(void **state)
{
    (void)state;
    assert_true(fail_each_operation(SIM_ANY_OP, ERR_IO, false, 1) > 150);
}

static void test_permanent_error(void **state)
{
    (void)state;
    assert_true(fail_each_operation(SIM_ANY_OP, ERR_IO, true, 2) > 150);
}

static void test_read_only(void **state)
{
    (void)state;
    assert_true(fail_each_operation(SIM_ANY_OP, ERR_ACCESS, true, 5) > 150);
}

static void test_enospc(void **state)
{
    (void)state;
    assert_true(fail_each_operation(SIM_ANY_OP, ERR_NO_SPACE, false, 3) > 150);
}

static void on_deleted(void *ctx, enum err error)
{
    struct rig *r = ctx;
    r->error = error;
    r->answered = true;
}

/* Truncates, appends, and then closes or deletes the log, while the disk fails from the k-th
 * operation on. Returns false if there were fewer than k operations. */
static bool end_with_fault_at(uint64_t k, enum err error, bool deleted)
{
    struct rig *r = rig_new(7);
    r->config.segment_bytes = 2000;
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    assert_true(append_some(r, 14));
    log_note_high_watermark(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 70000));
    sim_disk_fail(r->node, SIM_ANY_OP, NULL, k, error, true);
    rig_truncate(r, r->model.items[r->model.count / 2].base);
    assert_int_equal(rig_append(r, 1, 1500, -1), 0);
    assert_int_equal(rig_append(r, 1, 1500, -1), 0);
    if (deleted) {
        r->answered = false;
        log_delete(r->log, on_deleted, r);
        r->log = NULL;
        (void)rig_wait_answer(r); /* Asserts that the callback runs. */
    } else {
        (void)rig_close_log(r); /* Asserts that the callback runs. */
    }
    bool hit = sim_disk_failed(r->node) > 0;
    assert_true(hit || r->error == ERR_NONE);
    rig_free(r);
    return hit;
}

static void test_close_and_delete_always_complete(void **state)
{
    (void)state;
    uint64_t closing = 1;
    uint64_t deleting = 1;
    while (end_with_fault_at(closing, ERR_IO, false)) {
        (void)end_with_fault_at(closing++, ERR_NO_SPACE, false);
    }
    while (end_with_fault_at(deleting, ERR_IO, true)) {
        deleting++;
    }
    print_message("file operations covered: %d for close, %d for delete\n", (int)closing - 1,
                  (int)deleting - 1);
    assert_true(closing > 20 && deleting > 2);
}

static void note_opened(void *ctx, struct log *log, const struct log_opened *opened)
{
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
    *(bool *)ctx = true;
}

/* A deletion that is waiting for free space completes with an error when the log directory
 * fails. */
static void test_delete_on_full_disk(void **state)
{
    (void)state;
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    struct rig *r = rig_new(7);
    assert_true(rig_open(r));
    bool opened = false;
    struct log *other = log_open(r->dir, "other", 0, &id, &r->config, ENV_WORKER_APPEND,
                                 ENV_WORKER_COMMIT, &events, note_opened, &opened);
    assert_true(append_some(r, 2) && rig_run(r, 1000) && opened);
    struct log_append_result result;
    struct buf *buf = rig_build(r, 1, 100, -1, env_wall_ms(r->env));
    log_append_as_leader(other, buf, 0, buf->size, 0, &result);
    buf_unref(buf);
    r->config.flush_messages = INT64_MAX;
    r->config.flush_ms = 5000;
    log_configure(r->log, &r->config);
    assert_int_equal(rig_append(r, 1, 10, -1), 0);
    assert_true(rig_run(r, 100));
    sim_disk_fail(r->node, 1U << SIM_RENAME | 1U << SIM_UNLINK, "other-0", 1, ERR_NO_SPACE, true);
    sim_disk_fail(r->node, 1U << SIM_SYNC, "topic-3", 1, ERR_IO, true);
    r->answered = false;
    log_delete(other, on_deleted, r);
    assert_true(rig_run(r, 100));
    assert_false(r->answered || log_dir_failed(r->dir));
    assert_false(rig_wait_answer(r));
    assert_true(log_dir_failed(r->dir));
    rig_free(r);
}

static void expect_no_delete_suffix(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    (void)ctx;
    (void)data;
    (void)size;
    assert_null(strstr(path, "-delete"));
}

/* A deletion completes only after the rename to -delete is synced. The files are removed later. */
static void test_deletion_waits_for_the_sync(void **state)
{
    (void)state;
    struct rig *r = rig_new(3);
    r->config.file_delete_delay_ms = 500;
    assert_true(rig_open(r));
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_wait_durable(r));
    sim_disk_fail(r->node, 1U << SIM_SYNC_DIR, "/data/logs", 1, ERR_NO_SPACE, true);
    r->answered = false;
    log_delete(r->log, on_deleted, r);
    r->log = NULL;
    assert_true(rig_run(r, 3000));
    assert_false(r->answered || sim_disk_exists(r->node, "/data/logs/topic-3"));
    sim_disk_heal(r->node);
    uint64_t syncs = sim_disk_ops_of(r->node, SIM_SYNC_DIR);
    assert_true(rig_wait_answer(r));
    assert_int_equal(r->error, ERR_NONE);
    assert_true(sim_disk_ops_of(r->node, SIM_SYNC_DIR) > syncs);
    assert_true(rig_run(r, 3000));
    sim_disk_walk(r->node, "/data/logs", expect_no_delete_suffix, NULL);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_transient_error),
        cmocka_unit_test(test_permanent_error),
        cmocka_unit_test(test_read_only),
        cmocka_unit_test(test_enospc),
        cmocka_unit_test(test_close_and_delete_always_complete),
        cmocka_unit_test(test_delete_on_full_disk),
        cmocka_unit_test(test_deletion_waits_for_the_sync),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
