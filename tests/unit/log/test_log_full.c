/* Tests a full disk. Acknowledged data stays intact, logs stay online, and writes resume without a
 * restart once space is freed. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/unit/log/rig.h"

static const unsigned ALLOCATING_OPS =
    1U << SIM_WRITE | 1U << SIM_TRUNCATE | 1U << SIM_RENAME | 1U << SIM_MKDIR;

static bool durable_or_full(void *ctx)
{
    const struct rig *r = ctx;
    return log_dir_full(r->dir) || log_durable_end(r->log) == log_assigned_end(r->log);
}

/* Appends until a batch is rejected because the disk is full. */
static void fill_up(struct rig *r)
{
    for (int i = 0; i < 100000; i++) {
        int16_t error = rig_append(r, 2, 300, i % RIG_PRODUCERS);
        if (error != 0) {
            assert_int_equal(error, KAFKA_KAFKA_STORAGE_ERROR);
            return;
        }
        sim_run_until(r->sim, durable_or_full, r, 60000, 0);
    }
    fail_msg("the disk never became full");
}

static void test_full_and_freed(void **state)
{
    (void)state;
    struct rig *r = rig_new(6); /* With this seed, a segment write runs out of space first. */
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    assert_true(log_dir_full(r->dir));
    assert_true(rig_run(r, 100000));
    assert_true(log_dir_full(r->dir));
    assert_false(log_failed(r->log) || log_dir_failed(r->dir));
    assert_int_equal(r->failed_news, 0);
    assert_int_equal(r->full_news, 1);
    int64_t end = log_end(r->log);
    assert_true(end > 20 && end < log_assigned_end(r->log));
    assert_int_equal(log_durable_end(r->log), end);
    /* Reads still succeed, but follower appends are rejected too. */
    int64_t next = 0;
    struct buf *bytes = rig_read(r, 0, 1000000, &next);
    assert_int_equal(r->error, ERR_NONE);
    assert_true(next > 0);
    struct err_text text;
    assert_int_equal(log_append_as_follower(r->log, bytes, 0, bytes->size, &next, &text),
                     ERR_NO_SPACE);
    buf_unref(bytes);
    sim_disk_limit(r->node, 1 << 30);
    assert_true(rig_run(r, 2000));
    assert_false(log_dir_full(r->dir));
    assert_true(rig_wait_durable(r) && rig_check_exact(r));
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_check_exact(r) && rig_close(r));
    assert_true(rig_open(r));
    assert_int_equal(r->opened.recovered_bytes, 0);
    assert_true(rig_check_exact(r));
    rig_free(r);
}

/* A log with queued writes gets the disk-full event even if another log hit ENOSPC. */
static void test_other_logs_are_notified(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_wait_durable(r));
    sim_disk_limit(r->node, sim_disk_used(r->node) + 100); /* One more batch fits. */
    sim_disk_latency(r->node, SIM_WRITE, (struct sim_latency){.min_us = 50000, .max_us = 50000});
    assert_int_equal(rig_append(r, 1, 10, -1), 0);
    assert_true(rig_run(r, 1));
    assert_int_equal(rig_append(r, 1, 10, -1), 0); /* Queued behind the first write. */
    struct err_text text = {"another log ran out of disk space"};
    dir_full(r->dir, &text);
    assert_true(rig_run(r, 3000));
    assert_int_equal(log_end(r->log), 3);
    assert_true(r->full_news > 0);
    rig_free(r);
}

/* A queued write is not retried until there is enough free space for all of it. */
static void test_retry_waits_for_enough_space(void **state)
{
    (void)state;
    struct rig *r = rig_new(7);
    r->config.segment_bytes = 1 << 20;
    assert_true(rig_open(r));
    sim_disk_limit(r->node, 40000);
    assert_int_equal(rig_append(r, 1, 50000, -1), 0);
    assert_true(rig_run(r, 20000) && log_dir_full(r->dir));
    assert_int_equal(r->full_news, 1);
    sim_disk_limit(r->node, 80000);
    assert_true(rig_run(r, 1500) && rig_wait_durable(r));
    rig_free(r);
}

/* On a full disk, retention deletes segments even if it cannot write its checkpoint, and does not
 * wait for file.delete.delay.ms. */
static void test_retention_frees_space(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    r->config.retention_bytes = 12000;
    assert_true(rig_open(r));
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    sim_disk_fail(r->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
    log_tend(r->log, log_end(r->log));
    assert_true(rig_run(r, 3000));
    sim_disk_heal(r->node);
    assert_true(rig_run(r, 1500));
    assert_false(log_dir_full(r->dir));
    assert_true(log_start(r->log) > 0);
    assert_true(rig_wait_durable(r) && rig_check_exact(r) && rig_close(r));
    rig_free(r);
}

/* Retention must be able to free an active segment: with many partitions, those alone can fill a
 * disk. */
static void test_retention_frees_active_segment(void **state)
{
    (void)state;
    enum { LIMIT = 40000 };
    struct rig *r = rig_new(2);
    r->config.segment_bytes = 1 << 20;
    r->config.retention_ms = 1000;
    assert_true(rig_open(r));
    sim_disk_limit(r->node, LIMIT);
    while (sim_disk_used(r->node) < LIMIT - 1500) {
        assert_int_equal(rig_append(r, 2, 300, 0), 0);
        assert_true(rig_wait_durable(r));
    }
    sim_disk_fail(r->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, false);
    int64_t end = log_end(r->log);
    log_note_high_watermark(r->log, end);
    assert_true(rig_run(r, 6000) && log_dir_full(r->dir));
    /* The roll fails once. */
    sim_disk_fail(r->node, 1U << SIM_OPEN, ".log", 1, ERR_NO_SPACE, false);
    log_tend(r->log, end);
    assert_true(rig_run(r, 2500));
    assert_false(log_dir_full(r->dir));
    assert_int_equal(log_start(r->log), end);
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open(r));
    assert_int_equal(log_start(r->log), end);
    assert_int_equal(log_end(r->log), end);
    rig_free(r);
}

/* DeleteRecords frees space, whether it arrives before or after the disk is found to be full. */
static void test_delete_records_frees_space(void **state)
{
    (void)state;
    for (int late = 0; late < 2; late++) {
        struct rig *r = rig_new(2);
        assert_true(rig_open(r));
        sim_disk_limit(r->node, 40000);
        if (late) {
            fill_up(r);
            assert_true(rig_run(r, 3000));
        } else {
            while (log_end(r->log) < 80) {
                assert_int_equal(rig_append(r, 2, 300, -1), 0);
                assert_true(rig_wait_durable(r));
            }
        }
        int64_t before = log_bytes(r->log);
        sim_disk_fail(r->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
        sim_disk_fail(r->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
        log_advance_start(r->log, log_durable_end(r->log) / 2);
        assert_true(rig_run(r, 1500));
        assert_true(log_bytes(r->log) < before);
        rig_free(r);
    }
}

static void on_deleted(void *ctx, enum err error)
{
    struct rig *r = ctx;
    r->error = error;
    r->answered = true;
}

/* Deleting a partition succeeds even if renaming its directory fails with ENOSPC. */
static void test_deletion_needs_no_space(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    assert_true(rig_open(r));
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    sim_disk_fail(r->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
    r->answered = false;
    log_delete(r->log, on_deleted, r);
    r->log = NULL;
    assert_true(rig_wait_answer(r));
    assert_false(sim_disk_exists(r->node, "/data/logs/topic-3"));
    assert_int_equal(r->error, ERR_NONE);
    rig_free(r);
}

/* An empty partition has no directory. Deleting it succeeds even if the rename reports ENOSPC. */
static void test_delete_empty_partition(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    assert_true(rig_open(r));
    sim_disk_fail(r->node, 1U << SIM_RENAME, "topic-3", 1, ERR_NO_SPACE, true);
    r->answered = false;
    log_delete(r->log, on_deleted, r);
    r->log = NULL;
    assert_true(rig_wait_answer(r));
    assert_false(log_dir_failed(r->dir));
    rig_free(r);
}

/* Durable records survive a crash while the disk is full. */
static void test_crash_while_full(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 30; seed++) {
        struct rig *r = rig_new(seed);
        assert_true(rig_open(r));
        sim_disk_limit(r->node, 20000 + (int64_t)rng_below(&r->rng, 20000));
        fill_up(r);
        assert_true(rig_run(r, (int64_t)rng_below(&r->rng, 3000)));
        rig_crash(r, seed % 2 == 0 ? SIM_KILL : SIM_POWER);
        rig_restart(r);
        /* The log opens even though the disk is still full. */
        assert_true(rig_open(r) && rig_check(r));
        sim_disk_limit(r->node, 1 << 30);
        assert_true(rig_run(r, 3000));
        assert_int_equal(rig_append(r, 2, 300, -1), 0);
        assert_true(rig_wait_durable(r) && rig_check_exact(r) && rig_close(r));
        rig_free(r);
    }
}

/* Closing on a full disk returns an error, writes no clean shutdown marker and keeps durable
 * data. */
static void test_close_while_full(void **state)
{
    (void)state;
    struct rig *r = rig_new(3);
    assert_true(rig_open(r));
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    int64_t durable = log_durable_end(r->log);
    assert_false(rig_close(r));
    assert_int_equal(r->error, ERR_NO_SPACE);
    assert_false(log_dir_failed(r->dir));
    /* The checkpoint files may or may not fit in the remaining space. */
    if (!rig_close_dir(r)) {
        assert_int_equal(r->error, ERR_NO_SPACE);
        log_dir_free(r->dir);
        r->dir = NULL;
    }
    sim_disk_limit(r->node, 1 << 30);
    r->durable = durable;
    assert_true(rig_open(r));
    assert_false(r->found.clean_shutdown);
    assert_true(rig_check(r));
    rig_free(r);
}

/* Truncation removes a batch whose write ran out of space. */
static void test_truncate_partial_write(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    r->config.segment_bytes = 1 << 20;
    assert_true(rig_open(r));
    for (int i = 0; i < 10; i++) {
        assert_int_equal(rig_append(r, 2, 300, 0), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    sim_disk_limit(r->node, sim_disk_used(r->node) + 100);
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_run(r, 100) && log_dir_full(r->dir));
    rig_truncate(r, 20);
    assert_true(rig_run(r, 1000));
    sim_disk_limit(r->node, 1 << 30);
    assert_true(rig_run(r, 2000));
    assert_false(log_failed(r->log));
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_check_exact(r) && rig_close(r));
    rig_free(r);
}

/* A truncated log fails to close with ENOSPC and is reopened by the same process. Offsets recorded
 * before the truncation must not make it look corrupt. */
static void test_reopen_after_truncation(void **state)
{
    (void)state;
    struct rig *r = rig_new(4);
    assert_true(rig_open(r));
    for (int i = 0; i < 5; i++) {
        assert_int_equal(rig_append(r, 2, 300, 0), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 70000));
    for (int i = 0; i < 20; i++) {
        assert_int_equal(rig_append(r, 2, 300, 0), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 100));
    sim_disk_limit(r->node, sim_disk_used(r->node));
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_run(r, 130500) && log_dir_full(r->dir));
    log_truncate(r->log, 20);
    assert_true(rig_run(r, 20) && log_dir_full(r->dir));
    sim_disk_fail(r->node, ALLOCATING_OPS, NULL, 1, ERR_NO_SPACE, true);
    assert_false(rig_close_log(r));
    assert_int_equal(r->error, ERR_NO_SPACE);
    log_free(r->log);
    sim_disk_heal(r->node);
    if (!rig_open_log(r)) {
        fail_msg("%s", r->text.text);
    }
    assert_int_equal(log_end(r->log), 20);
    rig_free(r);
}

/* Appends batches with retries. Clears the injected fault after 15 rejections. */
static void append_with_retries(struct rig *r, int batches)
{
    int rejected = 0;
    for (int i = 0; i < batches; i++) {
        int16_t error = rig_append(r, 1 + (int)rng_below(&r->rng, 3), rng_below(&r->rng, 300),
                                   (int)rng_below(&r->rng, RIG_PRODUCERS + 1) - 1);
        if (error == KAFKA_KAFKA_STORAGE_ERROR) {
            assert_false(log_failed(r->log));
            assert_true(rig_run(r, 200));
            if (++rejected == 15) {
                sim_disk_heal(r->node);
            }
            i--;
            continue;
        }
        assert_int_equal(error, 0);
        if (rng_below(&r->rng, 3) == 0) {
            assert_true(rig_run(r, 1));
        }
    }
}

static void wait_for_space(struct rig *r)
{
    assert_true(rig_run(r, 2500));
    if (log_dir_full(r->dir)) {
        sim_disk_heal(r->node);
        assert_true(rig_run(r, 1500));
    }
    assert_true(rig_wait_durable(r));
}

/* Runs a scenario that writes every file type. The k-th operation that needs space fails with
 * ENOSPC; if `persistent`, so do those of the next few seconds. Returns false if there were fewer
 * than k. */
static bool run_with_enospc_at(uint64_t k, bool persistent)
{
    struct rig *r = rig_new(77);
    sim_disk_latency(r->node, SIM_WRITE, (struct sim_latency){.min_us = 500, .max_us = 5000});
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    sim_disk_fail(r->node, ALLOCATING_OPS, NULL, k, ERR_NO_SPACE, persistent);
    append_with_retries(r, 60);
    wait_for_space(r);
    log_note_high_watermark(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 70000));
    wait_for_space(r);
    rig_truncate(r, r->model.items[r->model.count / 2].base);
    append_with_retries(r, 50);
    wait_for_space(r);
    log_advance_start(r->log, r->model.items[8].base);
    append_with_retries(r, 30);
    assert_true(rig_run(r, 130000));
    wait_for_space(r);
    bool hit = sim_disk_failed(r->node) > 0;
    sim_disk_heal(r->node);
    assert_false(log_failed(r->log) || log_dir_failed(r->dir) || log_dir_full(r->dir));
    assert_true(rig_check_exact(r) && rig_close(r) && rig_open(r));
    assert_true(r->found.clean_shutdown);
    assert_int_equal(r->opened.recovered_bytes, 0);
    assert_true(rig_check_exact(r) && rig_close(r));
    rig_free(r);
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
    struct rig *r = rig_new(5);
    assert_true(rig_open(r));
    sim_disk_fail(r->node, 1U << SIM_SYNC, ".log", 1, ERR_NO_SPACE, false);
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_run(r, 1000));
    assert_true(log_failed(r->log) && log_dir_failed(r->dir));
    assert_int_equal(log_durable_end(r->log), 0);
    rig_free(r);
}

/* Nothing is written to a full disk, so the free space poll must detect a disk failure. */
static void test_breaks_while_full(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    assert_true(rig_run(r, 5000));
    sim_disk_fail(r->node, SIM_ANY_OP, NULL, 1, ERR_IO, true);
    assert_true(rig_run(r, 5000));
    assert_true(log_failed(r->log) && log_dir_failed(r->dir));
    assert_int_equal(r->failed_news, 1);
    rig_free(r);
}

/* A write that hits ENOSPC after its log directory has failed is dropped instead of retried. */
static void test_enospc_after_directory_failure(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_run(r, 500)); /* Before the next space check. */
    sim_disk_latency(r->node, SIM_WRITE, (struct sim_latency){10000, 10000, 0, 0});
    sim_disk_limit(r->node, sim_disk_used(r->node));
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_run(r, 1) && r->log->writer.busy);
    struct err_text text = {"fsync of another log failed"};
    dir_fail(r->dir, ERR_IO, &text);
    assert_true(rig_run(r, 1000));
    assert_true(list_empty(&r->log->writer.batches));
    assert_int_equal(r->failed_news, 1);
    assert_int_equal(r->full_news, 0);
    rig_free(r);
}

/* If leader-epoch-checkpoint cannot be written, the recovery point must not pass the new epoch,
 * because recovery has to rebuild the epoch from the batches. */
static void test_epoch_checkpoint_enospc(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    log_dir_configure_checkpoints(r->dir, 100, 100);
    log_begin_epoch(r->log, r->epoch);
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    sim_disk_fail(r->node, ALLOCATING_OPS, "leader-epoch-checkpoint", 1, ERR_NO_SPACE, true);
    log_begin_epoch(r->log, ++r->epoch);
    for (int i = 0; i < 40; i++) {
        assert_int_equal(rig_append(r, 2, 300, 0), 0);
    }
    assert_true(rig_run(r, 20000));
    assert_int_equal(log_durable_end(r->log), log_assigned_end(r->log));
    rig_crash(r, SIM_POWER);
    sim_disk_heal(r->node);
    rig_restart(r);
    assert_true(rig_open(r) && rig_check(r));
    rig_free(r);
}

/* A producer snapshot older than the first remaining segment is ignored, because it misses the
 * sequence numbers in the deleted segments. */
static void test_stale_snapshot_is_ignored(void **state)
{
    (void)state;
    struct rig *r = rig_new(7);
    r->config.segment_bytes = 1000;
    assert_true(rig_open(r));
    assert_int_equal(rig_append(r, 1, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    log_dir_configure_checkpoints(r->dir, 100, 100);
    sim_disk_fail(r->node, ALLOCATING_OPS, ".snapshot", 1, ERR_NO_SPACE, true);
    for (int i = 0; i < 12; i++) {
        assert_int_equal(rig_append(r, 1, 300, i / 6), 0);
    }
    assert_true(rig_wait_durable(r));
    log_advance_start(r->log, 11);
    assert_true(rig_run(r, 20000));
    for (int i = 0; i < 2; i++) {
        rig_crash(r, SIM_KILL);
        sim_disk_heal(r->node);
        rig_restart(r);
        assert_true(rig_open(r));
        assert_int_equal(log_start(r->log), 11);
        rig_truncate(r, 12); /* Discards the snapshot that recovery wrote. */
        assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    }
    assert_int_equal(rig_append(r, 1, 300, 0), 0);
    rig_free(r);
}

/* If the log start offset cannot be checkpointed, only the first segment's file name records it.
 * That file must survive a crash during a truncation to the log start offset. */
static void test_crash_while_truncating_to_start(void **state)
{
    (void)state;
    bool crashed = true;
    for (uint64_t k = 1; crashed; k++) {
        struct rig *r = rig_new(2);
        assert_true(rig_open(r));
        for (int i = 0; i < 20; i++) {
            assert_int_equal(rig_append(r, 2, 300, -1), 0);
        }
        assert_true(rig_wait_durable(r) && rig_run(r, 100));
        int64_t start = r->log->segments[2]->base_offset;
        sim_disk_fail(r->node, ALLOCATING_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
        log_advance_start(r->log, start);
        assert_true(rig_run(r, 500));
        assert_int_equal(r->log->segments[0]->base_offset, start);
        rig_crash_at(r, k, k % 2 == 0 ? SIM_KILL : SIM_POWER);
        log_truncate(r->log, start);
        crashed = !rig_run(r, 500);
        if (!crashed) {
            assert_false(log_is_truncating(r->log));
            assert_true(k > 5);
            rig_crash(r, SIM_POWER);
        }
        rig_restart(r);
        assert_true(rig_open(r));
        assert_int_equal(log_start(r->log), start);
        rig_free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_full_and_freed),
        cmocka_unit_test(test_retry_waits_for_enough_space),
        cmocka_unit_test(test_other_logs_are_notified),
        cmocka_unit_test(test_retention_frees_space),
        cmocka_unit_test(test_retention_frees_active_segment),
        cmocka_unit_test(test_delete_records_frees_space),
        cmocka_unit_test(test_deletion_needs_no_space),
        cmocka_unit_test(test_delete_empty_partition),
        cmocka_unit_test(test_crash_while_full),
        cmocka_unit_test(test_close_while_full),
        cmocka_unit_test(test_enospc_at_every_operation),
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
