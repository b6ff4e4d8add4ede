/* Injects an I/O error at each file operation of a scenario. A failed log must reject appends and
 * stop advancing its durable offset, errors must name the path, and a restart on a healthy disk
 * must find all durable data. ENOSPC is fatal only during an fsync.
 *
 * The log distinguishes three errors: EIO (which includes EMFILE and ENOMEM), EROFS and ENOSPC.
 * Short writes and EINTR are handled in broker/os and tested in tests/real_and_simulated_io. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/dir/dir_account.h"
#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static bool append_some(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&fx->rng, FIXTURE_PRODUCERS + 1) - 1;
        int16_t error = fixture_append(fx, 1 + (int)rng_below(&fx->rng, 3), 200, producer);
        if (error == KAFKA_KAFKA_STORAGE_ERROR && !log_failed(fx->log)) {
            /* The append was rejected because the disk is full or the producer state is being
             * rebuilt. Wait and retry. */
            assert_true(fixture_run(fx, 200));
            i--;
            continue;
        }
        if (error != 0) {
            assert_int_equal(error, KAFKA_KAFKA_STORAGE_ERROR);
            return false;
        }
        assert_true(fixture_run(fx, (int64_t)rng_below(&fx->rng, 3)));
    }
    return fixture_wait_durable(fx);
}

/* Reads the whole log. A read may fail without taking the log offline. */
static void read_whole_log(struct log_fixture *fx)
{
    int64_t next = 0;
    for (int64_t at = log_start(fx->log); at < log_end(fx->log); at = next) {
        struct buf *bytes = fixture_read(fx, at, 1500, &next);
        if (fx->error != ERR_NONE || next <= at) {
            assert_true(fx->error == ERR_NONE || strlen(fx->text.text) > 0);
            next = log_end(fx->log);
        }
        buf_unref(bytes);
    }
}

static bool run_scenario(struct log_fixture *fx)
{
    if (!fixture_open(fx)) {
        return false;
    }
    log_begin_epoch(fx->log, fx->epoch);
    if (!append_some(fx, 14)) {
        return false;
    }
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 70000));
    if (log_failed(fx->log)) {
        return false;
    }
    fixture_truncate(fx, fx->model.items[fx->model.count - 6].base);
    if (!append_some(fx, 8)) {
        return false;
    }
    log_advance_start(fx->log, fx->model.items[5].base);
    read_whole_log(fx);
    assert_true(fixture_run(fx, 130000));
    return !log_failed(fx->log) && fixture_close(fx) && fixture_open(fx) && append_some(fx, 3) &&
           fixture_close(fx);
}

static void check_stays_failed(struct log_fixture *fx)
{
    int64_t durable = log_durable_end(fx->log);
    assert_int_equal(fixture_append(fx, 1, 10, -1), KAFKA_KAFKA_STORAGE_ERROR);
    assert_true(fixture_run(fx, 20000));
    assert_int_equal(log_durable_end(fx->log), durable);
    assert_true(log_failed(fx->log));
    assert_int_equal(fixture_append(fx, 1, 10, -1), KAFKA_KAFKA_STORAGE_ERROR);
}

/* Fails the k-th file operation. Returns false if the scenario has fewer than k operations. */
static bool run_with_fault_at(uint64_t k, unsigned op_mask, enum err error, bool persistent)
{
    struct log_fixture *fx = fixture_new(7);
    fx->config.segment_bytes = 2000;
    sim_disk_fail(fx->node, op_mask, NULL, k, error, persistent);
    bool whole = run_scenario(fx);
    bool hit = sim_disk_failed(fx->node) > 0;
    assert_true(whole || hit);
    sim_disk_heal(fx->node);
    if (!whole) {
        bool runs = fx->ready && fx->log != NULL;
        assert_true(runs || strstr(fx->text.text, "/data") != NULL);
        if (runs && log_failed(fx->log)) {
            check_stays_failed(fx);
        }
    }
    fixture_crash(fx, k % 2 == 0 ? SIM_KILL : SIM_POWER);
    fixture_restart(fx);
    if (!fixture_open(fx)) {
        fail_msg("cannot reopen the log after file operation %d failed: %s", (int)k, fx->text.text);
    }
    assert_true(fixture_check(fx));
    if (!persistent && k % 4 == 0) {
        /* After a failed fsync, recovery may have read data that exists only in the page cache. A
         * power loss exposes that. */
        fixture_crash(fx, SIM_POWER);
        fixture_restart(fx);
        if (!fixture_open(fx)) {
            fail_msg("cannot reopen the log after failed file operation %d and a power loss: %s",
                     (int)k, fx->text.text);
        }
        assert_true(fixture_check(fx));
    }
    assert_true(append_some(fx, 4) && fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
    return hit;
}

static int fail_each_operation(unsigned op_mask, enum err error, bool persistent, uint64_t step)
{
    uint64_t k = 1;
    while (run_with_fault_at(k, op_mask, error, persistent)) {
        k += step;
    }
    print_message("injected errors across %d file operations\n", (int)k - 1);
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
    struct log_fixture *fx = ctx;
    fx->error = error;
    fx->completed = true;
}

/* Truncates, appends, and then closes or deletes the log, while the disk fails from the k-th
 * operation on. Returns false if there were fewer than k operations. */
static bool end_with_fault_at(uint64_t k, enum err error, bool deleted)
{
    struct log_fixture *fx = fixture_new(7);
    fx->config.segment_bytes = 2000;
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    assert_true(append_some(fx, 14));
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 70000));
    sim_disk_fail(fx->node, SIM_ANY_OP, NULL, k, error, true);
    fixture_truncate(fx, fx->model.items[fx->model.count / 2].base);
    assert_int_equal(fixture_append(fx, 1, 1500, -1), 0);
    assert_int_equal(fixture_append(fx, 1, 1500, -1), 0);
    if (deleted) {
        fx->completed = false;
        log_delete(fx->log, on_deleted, fx);
        fx->log = NULL;
        /* The operation may fail, but it must complete; the fixture asserts that. */
        (void)fixture_wait(fx);
    } else {
        /* The operation may fail, but it must complete; the fixture asserts that. */
        (void)fixture_close_log(fx);
    }
    bool hit = sim_disk_failed(fx->node) > 0;
    assert_true(hit || fx->error == ERR_NONE);
    fixture_free(fx);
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

static void note_opened(void *ctx, struct log *log, const struct log_open_result *opened)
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
    struct log_fixture *fx = fixture_new(7);
    assert_true(fixture_open(fx));
    bool opened = false;
    struct log *other = log_open(fx->dir, "other", 0, &id, &fx->config, ENV_WORKER_APPEND,
                                 ENV_WORKER_COMMIT, &events, note_opened, &opened);
    assert_true(append_some(fx, 2) && fixture_run(fx, 1000) && opened);
    struct log_append_result result;
    struct buf *buf = fixture_build(fx, 1, 100, -1, env_wall_ms(fx->env));
    log_append_as_leader(other, buf, 0, buf->size, 0, &result);
    buf_unref(buf);
    fx->config.flush_messages = INT64_MAX;
    fx->config.flush_ms = 5000;
    log_configure(fx->log, &fx->config);
    assert_int_equal(fixture_append(fx, 1, 10, -1), 0);
    assert_true(fixture_run(fx, 100));
    sim_disk_fail(fx->node, 1U << SIM_RENAME | 1U << SIM_UNLINK, "other-0", 1, ERR_NO_SPACE, true);
    sim_disk_fail(fx->node, 1U << SIM_SYNC, "topic-3", 1, ERR_IO, true);
    fx->completed = false;
    log_delete(other, on_deleted, fx);
    assert_true(fixture_run(fx, 100));
    assert_false(fx->completed || log_dir_failed(fx->dir));
    assert_false(fixture_wait(fx));
    assert_true(log_dir_failed(fx->dir));
    fixture_free(fx);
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
    struct log_fixture *fx = fixture_new(3);
    fx->config.file_delete_delay_ms = 500;
    assert_true(fixture_open(fx));
    assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    assert_true(fixture_wait_durable(fx));
    sim_disk_fail(fx->node, 1U << SIM_SYNC_DIR, "/data/logs", 1, ERR_NO_SPACE, true);
    fx->completed = false;
    log_delete(fx->log, on_deleted, fx);
    fx->log = NULL;
    assert_true(fixture_run(fx, 3000));
    assert_false(fx->completed || sim_disk_exists(fx->node, "/data/logs/topic-3"));
    sim_disk_heal(fx->node);
    uint64_t syncs = sim_disk_ops_of(fx->node, SIM_SYNC_DIR);
    assert_true(fixture_wait(fx));
    assert_int_equal(fx->error, ERR_NONE);
    assert_true(sim_disk_ops_of(fx->node, SIM_SYNC_DIR) > syncs);
    assert_true(fixture_run(fx, 3000));
    sim_disk_walk(fx->node, "/data/logs", expect_no_delete_suffix, NULL);
    fixture_free(fx);
}

/* Simulator seed 68004099: the files stayed until the next start, and were counted as free. */
static void test_failed_removal_is_counted_and_repeated(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(3);
    fx->config.file_delete_delay_ms = 500;
    assert_true(fixture_open(fx) && append_some(fx, 2) && fixture_wait_durable(fx));
    int64_t bytes = log_bytes(fx->log);
    sim_disk_fail(fx->node, 1U << SIM_UNLINK, "-delete/", 1, ERR_IO, true);
    fx->completed = false;
    log_delete(fx->log, on_deleted, fx);
    fx->log = NULL;
    assert_true(fixture_wait(fx) && fixture_run(fx, 100000));
    assert_in_range(sim_disk_failed(fx->node), 2, 10);
    assert_int_equal(dir_account_of(fx->dir).set_aside_bytes, bytes);
    assert_int_equal(dir_account_of(fx->dir).reclaimable_bytes, 0);
    sim_disk_heal(fx->node);
    assert_true(fixture_run(fx, 70000));
    assert_int_equal(dir_account_of(fx->dir).set_aside_bytes, 0);
    sim_disk_walk(fx->node, "/data/logs", expect_no_delete_suffix, NULL);
    fixture_free(fx);
}

/* The controller moves leadership away only once the directory is reported as failed. */
static void test_open_failure_fails_the_directory(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(3);
    assert_true(fixture_open(fx) && append_some(fx, 2) && fixture_close(fx));
    assert_true(fixture_open_dir(fx));
    sim_disk_fail(fx->node, SIM_ANY_OP, "/data/logs/topic-3", 1, ERR_IO, true);
    assert_false(fixture_open_log(fx));
    assert_true(log_dir_failed(fx->dir));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_transient_error)),
        SLOW_TEST(cmocka_unit_test(test_permanent_error)),
        SLOW_TEST(cmocka_unit_test(test_read_only)),
        SLOW_TEST(cmocka_unit_test(test_enospc)),
        SLOW_TEST(cmocka_unit_test(test_close_and_delete_always_complete)),
        cmocka_unit_test(test_delete_on_full_disk),
        cmocka_unit_test(test_deletion_waits_for_the_sync),
        cmocka_unit_test(test_failed_removal_is_counted_and_repeated),
        cmocka_unit_test(test_open_failure_fails_the_directory),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
