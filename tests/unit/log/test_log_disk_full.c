/* Tests a full disk. Acknowledged data stays intact, logs stay online, and writes resume without a
 * restart once space is freed. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static const unsigned ALLOCATING_OPS =
    1U << SIM_WRITE | 1U << SIM_TRUNCATE | 1U << SIM_RENAME | 1U << SIM_MKDIR;

static bool durable_or_full(void *ctx)
{
    const struct log_fixture *fx = ctx;
    return log_dir_full(fx->dir) || log_durable_end(fx->log) == log_assigned_end(fx->log);
}

/* Appends until a batch is rejected because the disk is full. */
static void fill_up(struct log_fixture *fx)
{
    for (int i = 0; i < 100000; i++) {
        int16_t error = fixture_append(fx, 2, 300, i % FIXTURE_PRODUCERS);
        if (error != 0) {
            assert_int_equal(error, KAFKA_KAFKA_STORAGE_ERROR);
            return;
        }
        sim_run_until(fx->sim, durable_or_full, fx, 60000, 0);
    }
    fail_msg("the disk never became full");
}

static void test_full_and_freed(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(6);
    /* Without rolls, the first operation to run out of disk space is a segment write. */
    fx->config.segment_bytes = 1 << 20;
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    sim_disk_limit(fx->node, 40000);
    fill_up(fx);
    assert_true(log_dir_full(fx->dir));
    assert_true(fixture_run(fx, 100000));
    assert_true(log_dir_full(fx->dir));
    assert_false(log_failed(fx->log) || log_dir_failed(fx->dir));
    assert_int_equal(fx->failed_events, 0);
    assert_int_equal(fx->full_events, 1);
    int64_t end = log_end(fx->log);
    assert_true(end > 20 && end < log_assigned_end(fx->log));
    assert_int_equal(log_durable_end(fx->log), end);
    /* While the disk is full, reads still succeed, but follower appends are rejected like leader
     * appends. */
    int64_t next = 0;
    struct buf *bytes = fixture_read(fx, 0, 1000000, &next);
    assert_int_equal(fx->error, ERR_NONE);
    assert_true(next > 0);
    struct err_text text;
    assert_int_equal(log_append_as_follower(fx->log, bytes, 0, bytes->size, &next, &text),
                     ERR_NO_SPACE);
    buf_unref(bytes);
    sim_disk_limit(fx->node, 1 << 30);
    assert_true(fixture_run(fx, 2000));
    assert_false(log_dir_full(fx->dir));
    assert_true(fixture_wait_durable(fx) && fixture_check_exact(fx));
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    assert_true(fixture_wait_durable(fx) && fixture_check_exact(fx) && fixture_close(fx));
    assert_true(fixture_open(fx));
    assert_int_equal(fx->opened.recovered_bytes, 0);
    assert_true(fixture_check_exact(fx));
    fixture_free(fx);
}

/* A log with queued writes gets the disk-full event even if another log hit ENOSPC. */
static void test_other_logs_are_notified(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(6);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    assert_true(fixture_wait_durable(fx));
    /* Leave enough disk space for only the first of the two small batches below. */
    sim_disk_limit(fx->node, sim_disk_used(fx->node) + 100);
    sim_disk_latency(fx->node, SIM_WRITE, (struct sim_latency){.min_us = 50000, .max_us = 50000});
    assert_int_equal(fixture_append(fx, 1, 10, -1), 0);
    assert_true(fixture_run(fx, 1));
    assert_int_equal(fixture_append(fx, 1, 10, -1), 0); /* Queued behind the first write. */
    struct err_text text = {"another log ran out of disk space"};
    disk_space_mark_full(fx->dir, &text);
    assert_true(fixture_run(fx, 3000));
    assert_int_equal(log_end(fx->log), 3);
    assert_true(fx->full_events > 0);
    fixture_free(fx);
}

/* A queued write is not retried until there is enough free space for all of it. */
static void test_retry_waits_for_enough_space(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(7);
    fx->config.segment_bytes = 1 << 20;
    assert_true(fixture_open(fx));
    sim_disk_limit(fx->node, 40000);
    assert_int_equal(fixture_append(fx, 1, 50000, -1), 0);
    assert_true(fixture_run(fx, 20000) && log_dir_full(fx->dir));
    assert_int_equal(fx->full_events, 1);
    sim_disk_limit(fx->node, 80000);
    assert_true(fixture_run(fx, 1500) && fixture_wait_durable(fx));
    fixture_free(fx);
}

/* On a full disk, retention deletes segments even if it cannot write its offset checkpoint, and
 * does not wait for file.delete.delay.ms. */
static void test_retention_frees_space(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    fx->config.retention_bytes = 12000;
    assert_true(fixture_open(fx));
    sim_disk_limit(fx->node, 40000);
    fill_up(fx);
    sim_disk_fail(fx->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
    log_apply_retention(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 3000));
    sim_disk_heal(fx->node);
    assert_true(fixture_run(fx, 1500));
    assert_false(log_dir_full(fx->dir));
    assert_true(log_start(fx->log) > 0);
    assert_true(fixture_wait_durable(fx) && fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
}

/* Retention must be able to free an active segment: with many partitions, those alone can fill a
 * disk. */
static void test_retention_frees_active_segment(void **state)
{
    (void)state;
    enum { LIMIT = 40000 };
    struct log_fixture *fx = fixture_new(2);
    fx->config.segment_bytes = 1 << 20;
    fx->config.retention_ms = 1000;
    assert_true(fixture_open(fx));
    sim_disk_limit(fx->node, LIMIT);
    while (sim_disk_used(fx->node) < LIMIT - 1500) {
        assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
        assert_true(fixture_wait_durable(fx));
    }
    sim_disk_fail(fx->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, false);
    int64_t end = log_end(fx->log);
    log_set_high_watermark(fx->log, end);
    assert_true(fixture_run(fx, 6000) && log_dir_full(fx->dir));
    /* Make the first attempt to roll the active segment fail with ENOSPC. */
    sim_disk_fail(fx->node, 1U << SIM_OPEN, ".log", 1, ERR_NO_SPACE, false);
    log_apply_retention(fx->log, end);
    assert_true(fixture_run(fx, 2500));
    assert_false(log_dir_full(fx->dir));
    assert_int_equal(log_start(fx->log), end);
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_start(fx->log), end);
    assert_int_equal(log_end(fx->log), end);
    fixture_free(fx);
}

/* DeleteRecords frees space, whether it arrives before or after the disk is found to be full. */
static void test_delete_records_frees_space(void **state)
{
    (void)state;
    for (int late = 0; late < 2; late++) {
        struct log_fixture *fx = fixture_new(2);
        assert_true(fixture_open(fx));
        sim_disk_limit(fx->node, 40000);
        if (late) {
            fill_up(fx);
            assert_true(fixture_run(fx, 3000));
        } else {
            while (log_end(fx->log) < 80) {
                assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
                assert_true(fixture_wait_durable(fx));
            }
        }
        int64_t before = log_bytes(fx->log);
        sim_disk_fail(fx->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
        sim_disk_fail(fx->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
        log_advance_start(fx->log, log_durable_end(fx->log) / 2);
        assert_true(fixture_run(fx, 1500));
        assert_true(log_bytes(fx->log) < before);
        fixture_free(fx);
    }
}

static void on_deleted(void *ctx, enum err error)
{
    struct log_fixture *fx = ctx;
    fx->error = error;
    fx->completed = true;
}

/* Deleting a partition succeeds even if renaming its directory fails with ENOSPC. */
static void test_deletion_needs_no_space(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    assert_true(fixture_open(fx));
    sim_disk_limit(fx->node, 40000);
    fill_up(fx);
    sim_disk_fail(fx->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
    fx->completed = false;
    log_delete(fx->log, on_deleted, fx);
    fx->log = NULL;
    assert_true(fixture_wait(fx));
    assert_false(sim_disk_exists(fx->node, "/data/logs/topic-3"));
    assert_int_equal(fx->error, ERR_NONE);
    fixture_free(fx);
}

/* Otherwise a new topic of the same name would stay offline. */
static void test_deleted_partition_is_not_missing_after_a_crash(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    fx->config.file_delete_delay_ms = 0;
    assert_true(fixture_open(fx));
    assert_int_equal(fixture_append(fx, 3, 10, 0), 0);
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, 3);
    assert_true(fixture_close(fx) && fixture_open(fx));
    sim_disk_fail(fx->node, 1U << SIM_WRITE, "offset-checkpoint", 1, ERR_NO_SPACE, true);
    fx->completed = false;
    log_delete(fx->log, on_deleted, fx);
    fx->log = NULL;
    fx->ready = false;
    assert_true(fixture_wait(fx) && fixture_run(fx, 2000));
    fixture_crash(fx, SIM_KILL);
    sim_disk_heal(fx->node);
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    assert_false(log_dir_is_missing_partition(fx->dir, "topic", 3));
    fixture_free(fx);
}

/* An empty partition has no directory. Deleting it succeeds even if the rename reports ENOSPC. */
static void test_delete_empty_partition(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    assert_true(fixture_open(fx));
    sim_disk_fail(fx->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
    fx->completed = false;
    log_delete(fx->log, on_deleted, fx);
    fx->log = NULL;
    assert_true(fixture_wait(fx));
    assert_false(log_dir_failed(fx->dir));
    fixture_free(fx);
}

/* Durable records survive a crash while the disk is full. */
static void test_crash_while_full(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct log_fixture *fx = fixture_new(seed);
        assert_true(fixture_open(fx));
        sim_disk_limit(fx->node, 20000 + (int64_t)rng_below(&fx->rng, 20000));
        fill_up(fx);
        assert_true(fixture_run(fx, (int64_t)rng_below(&fx->rng, 3000)));
        fixture_crash(fx, seed % 2 == 0 ? SIM_KILL : SIM_POWER);
        fixture_restart(fx);
        /* The log opens even though the disk is still full. */
        assert_true(fixture_open(fx) && fixture_check(fx));
        sim_disk_limit(fx->node, 1 << 30);
        assert_true(fixture_run(fx, 3000));
        assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
        assert_true(fixture_wait_durable(fx) && fixture_check_exact(fx) && fixture_close(fx));
        fixture_free(fx);
    }
}

/* Closing on a full disk returns an error, writes no clean shutdown file and keeps durable
 * data. */
static void test_close_while_full(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(3);
    assert_true(fixture_open(fx));
    sim_disk_limit(fx->node, 40000);
    fill_up(fx);
    int64_t durable = log_durable_end(fx->log);
    assert_false(fixture_close(fx));
    assert_int_equal(fx->error, ERR_NO_SPACE);
    assert_false(log_dir_failed(fx->dir));
    /* The offset checkpoint files may or may not fit in the remaining space. */
    if (!fixture_close_dir(fx)) {
        assert_int_equal(fx->error, ERR_NO_SPACE);
        log_dir_free(fx->dir);
        fx->dir = NULL;
    }
    sim_disk_limit(fx->node, 1 << 30);
    fx->durable = durable;
    assert_true(fixture_open(fx));
    assert_false(fx->found.clean_shutdown);
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

/* Truncation removes a batch whose write ran out of space. */
static void test_truncate_partial_write(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(6);
    fx->config.segment_bytes = 1 << 20;
    assert_true(fixture_open(fx));
    for (int i = 0; i < 10; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    sim_disk_limit(fx->node, sim_disk_used(fx->node) + 100);
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    assert_true(fixture_run(fx, 100) && log_dir_full(fx->dir));
    fixture_truncate(fx, 20);
    assert_true(fixture_run(fx, 1000));
    sim_disk_limit(fx->node, 1 << 30);
    assert_true(fixture_run(fx, 2000));
    assert_false(log_failed(fx->log));
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    assert_true(fixture_wait_durable(fx) && fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
}

/* A log is truncated on a full disk, fails to close with ENOSPC, and is reopened by the same
 * process. It now ends below the offsets remembered from before the truncation, which must not be
 * reported as corruption. */
static void test_reopen_after_truncation(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(4);
    assert_true(fixture_open(fx));
    for (int i = 0; i < 5; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 70000));
    for (int i = 0; i < 20; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 100));
    sim_disk_limit(fx->node, sim_disk_used(fx->node));
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    assert_true(fixture_run(fx, 130500) && log_dir_full(fx->dir));
    log_truncate(fx->log, 20);
    assert_true(fixture_run(fx, 20) && log_dir_full(fx->dir));
    sim_disk_fail(fx->node, ALLOCATING_OPS, NULL, 1, ERR_NO_SPACE, true);
    assert_false(fixture_close_log(fx));
    assert_int_equal(fx->error, ERR_NO_SPACE);
    log_free(fx->log);
    sim_disk_heal(fx->node);
    if (!fixture_open_log(fx)) {
        fail_msg("%s", fx->text.text);
    }
    assert_int_equal(log_end(fx->log), 20);
    fixture_free(fx);
}

/* Appends batches with retries. Clears the injected fault after 15 rejections. */
static void append_with_retries(struct log_fixture *fx, int batches)
{
    int rejected = 0;
    for (int i = 0; i < batches; i++) {
        int16_t error =
            fixture_append(fx, 1 + (int)rng_below(&fx->rng, 3), rng_below(&fx->rng, 300),
                           (int)rng_below(&fx->rng, FIXTURE_PRODUCERS + 1) - 1);
        if (error == KAFKA_KAFKA_STORAGE_ERROR) {
            assert_false(log_failed(fx->log));
            assert_true(fixture_run(fx, 200));
            if (++rejected == 15) {
                sim_disk_heal(fx->node);
            }
            i--;
            continue;
        }
        assert_int_equal(error, 0);
        if (rng_below(&fx->rng, 3) == 0) {
            assert_true(fixture_run(fx, 1));
        }
    }
}

static void wait_for_space(struct log_fixture *fx)
{
    assert_true(fixture_run(fx, 2500));
    if (log_dir_full(fx->dir)) {
        sim_disk_heal(fx->node);
        assert_true(fixture_run(fx, 1500));
    }
    assert_true(fixture_wait_durable(fx));
}

/* Runs a scenario that writes every file type. The k-th operation that needs space fails with
 * ENOSPC; if `persistent`, so do those of the next few seconds. Returns false if there were fewer
 * than k. */
static bool run_with_enospc_at(uint64_t k, bool persistent)
{
    struct log_fixture *fx = fixture_new(77);
    sim_disk_latency(fx->node, SIM_WRITE, (struct sim_latency){.min_us = 500, .max_us = 5000});
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    sim_disk_fail(fx->node, ALLOCATING_OPS, NULL, k, ERR_NO_SPACE, persistent);
    append_with_retries(fx, 60);
    wait_for_space(fx);
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 70000));
    wait_for_space(fx);
    fixture_truncate(fx, fx->model.items[fx->model.count / 2].base);
    append_with_retries(fx, 50);
    wait_for_space(fx);
    log_advance_start(fx->log, fx->model.items[8].base);
    append_with_retries(fx, 30);
    assert_true(fixture_run(fx, 130000));
    wait_for_space(fx);
    bool hit = sim_disk_failed(fx->node) > 0;
    sim_disk_heal(fx->node);
    assert_false(log_failed(fx->log) || log_dir_failed(fx->dir) || log_dir_full(fx->dir));
    assert_true(fixture_check_exact(fx) && fixture_close(fx) && fixture_open(fx));
    assert_true(fx->found.clean_shutdown);
    assert_int_equal(fx->opened.recovered_bytes, 0);
    assert_true(fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
    return hit;
}

static void test_enospc_at_every_operation(void **state)
{
    (void)state;
    int hits = 0;
    while (run_with_enospc_at((uint64_t)hits + 1, false)) {
        (void)run_with_enospc_at((uint64_t)hits + 1, true);
        hits++;
    }
    print_message("injected ENOSPC at %d file operations\n", hits);
    assert_true(hits > 70);
}

/* ENOSPC from fsync means that written data was lost, so the log directory goes offline. */
static void test_sync_enospc(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(5);
    assert_true(fixture_open(fx));
    sim_disk_fail(fx->node, 1U << SIM_SYNC, ".log", 1, ERR_NO_SPACE, false);
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    assert_true(fixture_run(fx, 1000));
    assert_true(log_failed(fx->log) && log_dir_failed(fx->dir));
    assert_int_equal(log_durable_end(fx->log), 0);
    fixture_free(fx);
}

/* A disk that fails while it is full must go offline. Writes are paused, so the periodic free space
 * check has to detect the failure. */
static void test_breaks_while_full(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(6);
    assert_true(fixture_open(fx));
    sim_disk_limit(fx->node, 40000);
    fill_up(fx);
    assert_true(fixture_run(fx, 5000));
    sim_disk_fail(fx->node, SIM_ANY_OP, NULL, 1, ERR_IO, true);
    assert_true(fixture_run(fx, 5000));
    assert_true(log_failed(fx->log) && log_dir_failed(fx->dir));
    assert_int_equal(fx->failed_events, 1);
    fixture_free(fx);
}

/* A write that hits ENOSPC after its log directory has failed is dropped instead of retried. */
static void test_enospc_after_directory_failure(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(6);
    assert_true(fixture_open(fx));
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    /* Wait less than the 1 s between free space checks, so that the next write itself
     * hits ENOSPC. */
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 500));
    sim_disk_latency(fx->node, SIM_WRITE, (struct sim_latency){10000, 10000, 0, 0});
    sim_disk_limit(fx->node, sim_disk_used(fx->node));
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    assert_true(fixture_run(fx, 1) && fx->log->activity->writer.busy);
    struct err_text text = {"fsync of another log failed"};
    dir_fail(fx->dir, ERR_IO, &text);
    assert_true(fixture_run(fx, 1000));
    assert_true(list_empty(&fx->log->activity->writer.batches));
    assert_int_equal(fx->failed_events, 1);
    assert_int_equal(fx->full_events, 0);
    fixture_free(fx);
}

/* If leader-epoch-checkpoint cannot be written, the recovery point must not pass the new epoch,
 * because recovery has to rebuild the epoch from the batches. */
static void test_epoch_checkpoint_enospc(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(6);
    assert_true(fixture_open(fx));
    log_dir_configure_offset_checkpoints(fx->dir, 100, 100);
    log_begin_epoch(fx->log, fx->epoch);
    assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    sim_disk_fail(fx->node, ALLOCATING_OPS, "leader-epoch-checkpoint", 1, ERR_NO_SPACE, true);
    log_begin_epoch(fx->log, ++fx->epoch);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, 0), 0);
    }
    assert_true(fixture_run(fx, 20000));
    assert_int_equal(log_durable_end(fx->log), log_assigned_end(fx->log));
    fixture_crash(fx, SIM_POWER);
    sim_disk_heal(fx->node);
    fixture_restart(fx);
    assert_true(fixture_open(fx) && fixture_check(fx));
    fixture_free(fx);
}

/* A producer snapshot older than the first remaining segment is ignored, because it misses the
 * sequence numbers in the deleted segments. */
static void test_stale_snapshot_is_ignored(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(7);
    fx->config.segment_bytes = 1000;
    assert_true(fixture_open(fx));
    assert_int_equal(fixture_append(fx, 1, 300, 0), 0);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    log_dir_configure_offset_checkpoints(fx->dir, 100, 100);
    sim_disk_fail(fx->node, ALLOCATING_OPS, ".snapshot", 1, ERR_NO_SPACE, true);
    for (int i = 0; i < 12; i++) {
        assert_int_equal(fixture_append(fx, 1, 300, i / 6), 0);
    }
    assert_true(fixture_wait_durable(fx));
    log_advance_start(fx->log, 11);
    assert_true(fixture_run(fx, 20000));
    for (int i = 0; i < 2; i++) {
        fixture_crash(fx, SIM_KILL);
        sim_disk_heal(fx->node);
        fixture_restart(fx);
        assert_true(fixture_open(fx));
        assert_int_equal(log_start(fx->log), 11);
        /* The truncation deletes the producer snapshot that recovery has just written. */
        fixture_truncate(fx, 12);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    }
    assert_int_equal(fixture_append(fx, 1, 300, 0), 0);
    fixture_free(fx);
}

/* On a full disk the log start offset cannot be checkpointed, so recovery takes it from the first
 * segment's file name. That file must therefore survive a crash while the log is being truncated to
 * its start offset. */
static void test_crash_while_truncating_to_start(void **state)
{
    (void)state;
    bool crashed = true;
    for (uint64_t k = 1; crashed; k++) {
        struct log_fixture *fx = fixture_new(2);
        assert_true(fixture_open(fx));
        for (int i = 0; i < 20; i++) {
            assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
        }
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 100));
        int64_t start = fx->log->segments[2]->base_offset;
        sim_disk_fail(fx->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
        log_advance_start(fx->log, start);
        assert_true(fixture_run(fx, 500));
        assert_int_equal(fx->log->segments[0]->base_offset, start);
        fixture_crash_at(fx, k, k % 2 == 0 ? SIM_KILL : SIM_POWER);
        log_truncate(fx->log, start);
        crashed = !fixture_run(fx, 500);
        if (!crashed) {
            assert_false(log_is_truncating(fx->log));
            assert_true(k > 5);
            fixture_crash(fx, SIM_POWER);
        }
        fixture_restart(fx);
        assert_true(fixture_open(fx));
        assert_int_equal(log_start(fx->log), start);
        fixture_free(fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_full_and_freed),
        cmocka_unit_test(test_retry_waits_for_enough_space),
        cmocka_unit_test(test_other_logs_are_notified),
        cmocka_unit_test(test_retention_frees_space),
        cmocka_unit_test(test_retention_frees_active_segment),
        cmocka_unit_test(test_delete_records_frees_space),
        cmocka_unit_test(test_deletion_needs_no_space),
        cmocka_unit_test(test_deleted_partition_is_not_missing_after_a_crash),
        cmocka_unit_test(test_delete_empty_partition),
        cmocka_unit_test(test_crash_while_full),
        cmocka_unit_test(test_close_while_full),
        SLOW_TEST(cmocka_unit_test(test_enospc_at_every_operation)),
        cmocka_unit_test(test_sync_enospc),
        cmocka_unit_test(test_breaks_while_full),
        cmocka_unit_test(test_enospc_after_directory_failure),
        cmocka_unit_test(test_epoch_checkpoint_enospc),
        cmocka_unit_test(test_stale_snapshot_is_ignored),
        cmocka_unit_test(test_reopen_after_truncation),
        cmocka_unit_test(test_truncate_partial_write),
        cmocka_unit_test(test_crash_while_truncating_to_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
