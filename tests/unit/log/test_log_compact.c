/* Tests log compaction: the latest record of each key keeps its offset, tombstones expire, and
 * producer state and concurrent reads are unaffected. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/cleaner/compact.h"
#include "broker/log/log_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static struct log_fixture *open_compacted_log(uint64_t seed)
{
    struct log_fixture *fx = fixture_new(seed);
    fx->keyed = true;
    fx->config.compacted = true;
    fx->config.cleanup_delete = false;
    fx->config.min_cleanable_dirty_ratio = 0.01;
    fx->config.delete_retention_ms = 150000;
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    return fx;
}

static void fill(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&fx->rng, FIXTURE_PRODUCERS + 1) - 1;
        assert_int_equal(
            fixture_append(fx, 1 + (int)rng_below(&fx->rng, 6), rng_below(&fx->rng, 80), producer),
            0);
    }
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
}

static void test_latest_record_is_retained(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct log_fixture *fx = open_compacted_log(seed);
        if (seed % 4 == 0) {
            /* Use the smallest possible offset map. */
            struct log_cleaner_config cleaner = log_cleaner_config_default();
            cleaner.dedupe_buffer_bytes = 1;
            log_dir_configure_cleaner(fx->dir, &cleaner);
        }
        for (int round = 0; round < 4; round++) {
            fill(fx, 200);
            int64_t before = log_bytes(fx->log);
            assert_true(fixture_run(fx, 80000));
            assert_true(log_bytes(fx->log) < before);
            fixture_check_compacted(fx);
        }
        assert_true(fixture_close(fx));
        fixture_check_files(fx);
        assert_true(fixture_open(fx));
        assert_int_equal(fx->opened.recovered_bytes, 0);
        fixture_check_compacted(fx);
        fixture_free(fx);
    }
}

static void append_keys(struct log_fixture *fx, int32_t count)
{
    struct batch_builder b;
    struct bytes out = {0};
    struct log_append_result result;
    batch_builder_init(&b);
    for (int32_t i = 0; i < count; i++) {
        struct wire_bytes key = {(const uint8_t *)&i, sizeof i};
        batch_builder_add(&b, env_wall_ms(fx->env), key, key, NULL, 0);
    }
    assert_int_equal(batch_build(&b, &out, NULL), ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    log_append_as_leader(fx->log, buf, 0, buf->size, fx->epoch, &result);
    assert_int_equal(result.error, KAFKA_NONE);
    buf_unref(buf);
    batch_builder_free(&b);
    bytes_free(&out);
}

/* Compaction must make progress even if one batch has more keys than the offset map can hold.
 * Otherwise the cleaner would pick this log forever and starve the others. */
static void test_more_keys_than_memory(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(9);
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.dedupe_buffer_bytes = 1;
    log_dir_configure_cleaner(fx->dir, &cleaner);
    int32_t segment_bytes = fx->config.segment_bytes;
    fx->config.segment_bytes = 1 << 20;
    log_configure(fx->log, &fx->config);
    append_keys(fx, 5000);
    append_keys(fx, 5000);
    fx->config.segment_bytes = segment_bytes;
    log_configure(fx->log, &fx->config);
    fill(fx, 300);
    assert_true(fixture_run(fx, 200000));
    int64_t next = 0;
    struct batch first;
    struct buf *bytes = fixture_read(fx, 0, 1 << 20, &next);
    assert_int_equal(batch_parse(bytes->data, bytes->size, &first, NULL), ERR_NONE);
    assert_int_equal(first.base_offset, 5000);
    buf_unref(bytes);
    fixture_free(fx);
}

static void test_bounds(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(3);
    fill(fx, 300);
    int64_t before = log_bytes(fx->log);
    /* No whole segment is below this high watermark, so nothing may be compacted. */
    log_set_high_watermark(fx->log, 5);
    assert_true(fixture_run(fx, 80000));
    assert_int_equal(log_bytes(fx->log), before);
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    fx->config.min_compaction_lag_ms = 1000000;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_run(fx, 80000));
    assert_int_equal(log_bytes(fx->log), before);
    fx->config.min_compaction_lag_ms = 0;
    fx->config.min_cleanable_dirty_ratio = 1;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_run(fx, 80000));
    assert_int_equal(log_bytes(fx->log), before);
    fx->config.max_compaction_lag_ms = 150000;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_run(fx, 80000));
    assert_true(log_bytes(fx->log) < before);
    fixture_check_compacted(fx);
    fixture_free(fx);
}

/* A tombstone remains for delete.retention.ms after the first compaction that retains it. */
static void test_tombstones(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(4);
    fill(fx, 300);
    /* Only the tombstones written so far are counted. Append more records to roll the active
     * segment, so that all these tombstones can be compacted. */
    int64_t end = log_end(fx->log);
    fx->keys = 3;
    fill(fx, 100);
    assert_true(fixture_run(fx, 80000));
    fixture_check_compacted(fx);
    int kept = fixture_count_tombstones(fx, end);
    assert_true(kept > 0);
    fill(fx, 100);
    assert_true(fixture_run(fx, 80000));
    fixture_check_compacted(fx);
    assert_int_equal(fixture_count_tombstones(fx, end), kept);
    assert_true(fixture_run(fx, 100000));
    fx->tombstones_may_expire = true;
    fill(fx, 100);
    assert_true(fixture_run(fx, 80000));
    fixture_check_compacted(fx);
    assert_int_equal(fixture_count_tombstones(fx, end), 0);
    fixture_free(fx);
}

struct file_counts {
    int segments;
    int snapshots;
};

static void count_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct file_counts *file_counts = ctx;
    const char *dot = strrchr(path, '.');
    (void)data;
    (void)size;
    file_counts->segments += dot != NULL && strcmp(dot, ".log") == 0;
    file_counts->snapshots += dot != NULL && strcmp(dot, ".snapshot") == 0;
}

/* Merging segments deletes their producer snapshots (UnifiedLog.replaceSegments). */
static void test_merge_deletes_snapshots(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(7);
    for (int round = 0; round < 4; round++) {
        struct file_counts file_counts = {0};
        fill(fx, 200);
        assert_true(fixture_run(fx, 80000));
        fixture_check_compacted(fx);
        sim_disk_walk(fx->node, "/data/logs/topic-3", count_file, &file_counts);
        assert_in_range(file_counts.segments, 1, 20);
        assert_in_range(file_counts.snapshots, 1, file_counts.segments);
    }
    fixture_free(fx);
}

/* Each producer's last sequence number survives compaction and a restart. */
static void test_producers(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(5);
    fill(fx, 200);
    for (int i = 0; i < 300; i++) {
        assert_int_equal(fixture_append(fx, 5, 50, -1), 0);
    }
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_durable_end(fx->log));
    assert_true(fixture_run(fx, 80000));
    fixture_check_compacted(fx);
    fixture_crash(fx, SIM_KILL);
    /* Delete the snapshots, so that producer state must be rebuilt from the log. */
    for (int64_t i = 0; i < log_assigned_end(fx->log); i++) {
        char path[128];
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.snapshot", (long long)i);
        if (sim_disk_exists(fx->node, path)) {
            sim_disk_remove(fx->node, path);
        }
    }
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    for (int p = 0; p < FIXTURE_PRODUCERS; p++) {
        fx->next_sequence[p]++;
        assert_int_equal(fixture_append(fx, 1, 10, p), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
        fx->next_sequence[p]--;
        assert_int_equal(fixture_append(fx, 1, 10, p), 0);
    }
    fixture_free(fx);
}

static void test_throttled_and_cancelled(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(6);
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.io_max_bytes_per_second = 500;
    log_dir_configure_cleaner(fx->dir, &cleaner);
    fill(fx, 300);
    int64_t before = log_bytes(fx->log);
    assert_true(fixture_run(fx, 80000));
    /* The throttled cleaner is still building its offset map, so the log has not shrunk. */
    assert_int_equal(log_bytes(fx->log), before);
    fixture_truncate(fx, fx->model.items[fx->model.count - 20].base);
    log_set_high_watermark(fx->log, 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000) && fixture_check_exact(fx));
    assert_true(fixture_close(fx) && fixture_open(fx) && fixture_check_exact(fx));
    fixture_free(fx);
}

/* Removing "compact" from cleanup.policy cancels a running compaction. */
static void test_policy_change_cancels_compaction(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(6);
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.io_max_bytes_per_second = 20000;
    log_dir_configure_cleaner(fx->dir, &cleaner);
    fill(fx, 300);
    int64_t before = log_bytes(fx->log);
    while (list_empty(&fx->dir->cleaner.compactions)) {
        assert_true(fixture_run(fx, 1));
    }
    fx->config.compacted = false;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_run(fx, 80000));
    assert_int_equal(log_bytes(fx->log), before);
    fx->config.compacted = true;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_run(fx, 80000));
    assert_true(log_bytes(fx->log) < before);
    fixture_free(fx);
}

/* Reads succeed while cleaned segments are replacing the originals. */
static void test_read_while_swapped(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct log_fixture *fx = open_compacted_log(seed);
        log_dir_limit_open_files(fx->dir, 4);
        fill(fx, 150);
        struct sim_latency slow = {.min_us = 3000, .max_us = 9000};
        sim_disk_latency(fx->node, SIM_RENAME, slow);
        sim_disk_latency(fx->node, SIM_SYNC_DIR, slow);
        int64_t before = log_bytes(fx->log);
        assert_true(fixture_run(fx, 14000));
        assert_int_equal(log_bytes(fx->log), before);
        for (int64_t at = 0, next = 0; log_bytes(fx->log) == before || at < log_end(fx->log);) {
            struct buf *bytes = fixture_read(fx, at % log_end(fx->log), 700, &next);
            if (fx->error != ERR_NONE) {
                fail_msg("seed %d, offset %lld: %s", (int)seed, (long long)at, fx->text.text);
            }
            buf_unref(bytes);
            at = next > at % log_end(fx->log) ? next : at + 1;
            assert_true(fixture_run(fx, 1));
        }
        fixture_free(fx);
    }
}

/* If a segment is truncated while the cleaner reads it, the short read is not treated as
 * corruption. */
static void test_truncate_during_compaction(void **state)
{
    (void)state;
    for (int ms = 0; ms < 60; ms++) {
        struct log_fixture *fx = open_compacted_log(6);
        fill(fx, 200);
        sim_disk_latency(fx->node, SIM_READ, (struct sim_latency){.min_us = 4000, .max_us = 9000});
        while (list_empty(&fx->dir->cleaner.compactions)) {
            assert_true(fixture_run(fx, 1));
        }
        assert_true(fixture_run(fx, ms));
        log_truncate(fx->log, fx->log->segments[fx->log->segment_count - 2]->base_offset + 5);
        assert_true(fixture_run(fx, 3000));
        assert_false(log_failed(fx->log));
        fixture_free(fx);
    }
}

/* A cancelled compaction deletes its .cleaned file, which can be as large as a segment. */
static void test_cancel_deletes_cleaned_file(void **state)
{
    (void)state;
    static const char *const cleaned_path = "/data/logs/topic-3/00000000000000000000.log.cleaned";
    struct log_fixture *fx = open_compacted_log(6);
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.io_max_bytes_per_second = 20000;
    log_dir_configure_cleaner(fx->dir, &cleaner);
    fill(fx, 300);
    while (!sim_disk_exists(fx->node, cleaned_path)) {
        assert_true(fixture_run(fx, 1));
    }
    log_truncate(fx->log, log_end(fx->log) - 1);
    assert_true(fixture_run(fx, 3000));
    assert_false(sim_disk_exists(fx->node, cleaned_path));
    assert_true(fixture_close(fx));
    fixture_free(fx);
}

/* A compaction that is cancelled by a cleanup.policy change leaves offset gaps. Full verification
 * must not report them as corruption. */
static void test_gaps_after_cancel_are_valid(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(6);
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.io_max_bytes_per_second = 20000;
    log_dir_configure_cleaner(fx->dir, &cleaner);
    fill(fx, 300);
    while (fx->log->activity->cleaning.compaction == NULL ||
           fx->log->activity->cleaning.compaction->group == 0) {
        assert_true(fixture_run(fx, 1));
    }
    fx->config.compacted = false;
    fx->config.cleanup_delete = true;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_run(fx, 3000));
    assert_null(fx->log->activity->cleaning.compaction);
    assert_true(fixture_close(fx));
    fx->config.verify = true;
    if (!fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
    fixture_check_compacted(fx);
    fixture_free(fx);
}

/* ENOSPC while renaming the .cleaned file must not block reads, since no segment was replaced
 * yet. */
static void test_read_after_rename_enospc(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(6);
    sim_disk_fail(fx->node, 1U << SIM_RENAME, ".log.cleaned", 1, ERR_NO_SPACE, true);
    fill(fx, 200);
    while (sim_disk_failed(fx->node) == 0) {
        assert_true(fixture_run(fx, 1));
    }
    int64_t next = 0;
    buf_unref(fixture_read(fx, 0, 1000, &next));
    assert_int_equal(fx->error, ERR_NONE);
    assert_true(next > 0);
    int64_t before = log_bytes(fx->log);
    sim_disk_heal(fx->node);
    assert_true(fixture_run(fx, 80000));
    assert_true(log_bytes(fx->log) < before);
    fixture_check_compacted(fx);
    assert_true(fixture_close(fx) && fixture_open(fx));
    fixture_check_compacted(fx);
    fixture_free(fx);
}

/* Replaced segments are unlinked without a rename, which could fail with ENOSPC and block reads. */
static void test_swap_needs_no_free_space(void **state)
{
    (void)state;
    struct log_fixture *fx = open_compacted_log(6);
    fill(fx, 200);
    fx->config.segment_bytes *= 100; /* A larger segment.bytes makes the cleaner merge segments. */
    log_configure(fx->log, &fx->config);
    char second[32];
    snprintf(second, sizeof second, "%020lld.", (long long)fx->log->segments[1]->base_offset);
    sim_disk_fail(fx->node, 1U << SIM_RENAME, second, 1, ERR_NO_SPACE, true);
    int64_t before = log_bytes(fx->log);
    assert_true(fixture_run(fx, 80000));
    assert_true(log_bytes(fx->log) < before);
    assert_int_equal(sim_disk_failed(fx->node), 0);
    fixture_check_compacted(fx);
    fixture_free(fx);
}

/* The log is truncated while a full disk keeps the cleaner from swapping in a compacted segment.
 * Once the swap completes, the cleaner's first dirty offset must not exceed the truncation
 * offset. */
static void test_truncate_while_swap_waits(void **state)
{
    (void)state;
    /* The first iteration compacts each segment separately, and the second merges them. */
    for (int segments = 0; segments < 2; segments++) {
        struct log_fixture *fx = open_compacted_log(6);
        sim_disk_fail(fx->node, 1U << SIM_RENAME, ".swap", 1, ERR_NO_SPACE, true);
        fill(fx, 200);
        fx->config.segment_bytes *= segments == 0 ? 1 : 100;
        log_configure(fx->log, &fx->config);
        while (fx->log->activity->cleaning.swap_claim.access == ACCESS_NONE) {
            assert_true(fixture_run(fx, 100));
        }
        assert_true(fixture_run(fx, 500));
        log_truncate(fx->log, 5);
        sim_disk_heal(fx->node);
        assert_true(fixture_run(fx, 5000));
        assert_false(log_failed(fx->log));
        assert_in_range(fx->log->entry->first_dirty_offset + 1, 0, 6);
        fixture_free(fx);
    }
}

static void on_deleted(void *ctx, enum err error)
{
    assert_int_equal(error, ERR_NONE);
    ((struct log_fixture *)ctx)->completed = true;
}

/* A segment swap that fails with ENOSPC is retried every second. The retries must stop when the log
 * is closed or deleted. */
static void test_no_swap_after_close_or_delete(void **state)
{
    (void)state;
    for (int ms = 0; ms < 2000; ms += 50) {
        struct log_fixture *fx = open_compacted_log(6);
        sim_disk_fail(fx->node, 1U << SIM_RENAME, ".swap", 1, ERR_NO_SPACE, true);
        fill(fx, 100);
        assert_true(fixture_run(fx, 80000));
        assert_true(sim_disk_failed(fx->node) > 0);
        assert_true(fixture_run(fx, ms / 2));
        struct sim_latency slow = {.min_us = 300000, .max_us = 300000};
        sim_disk_latency(fx->node, SIM_RENAME, slow);
        fx->completed = false;
        if (ms / 50 % 2 == 0) {
            log_delete(fx->log, on_deleted, fx);
        } else {
            assert_true(fixture_close_log(fx) && fixture_run(fx, 1100));
            log_free(fx->log);
        }
        fx->log = NULL;
        assert_true(fixture_run(fx, 5000) && fx->completed);
        assert_true(fixture_close_dir(fx));
        fixture_free(fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        SLOW_TEST(cmocka_unit_test(test_latest_record_is_retained)),
        cmocka_unit_test(test_more_keys_than_memory),
        cmocka_unit_test(test_bounds),
        cmocka_unit_test(test_tombstones),
        cmocka_unit_test(test_merge_deletes_snapshots),
        cmocka_unit_test(test_producers),
        cmocka_unit_test(test_throttled_and_cancelled),
        cmocka_unit_test(test_policy_change_cancels_compaction),
        cmocka_unit_test(test_no_swap_after_close_or_delete),
        SLOW_TEST(cmocka_unit_test(test_read_while_swapped)),
        SLOW_TEST(cmocka_unit_test(test_truncate_during_compaction)),
        cmocka_unit_test(test_swap_needs_no_free_space),
        cmocka_unit_test(test_truncate_while_swap_waits),
        cmocka_unit_test(test_cancel_deletes_cleaned_file),
        cmocka_unit_test(test_gaps_after_cancel_are_valid),
        cmocka_unit_test(test_read_after_rename_enospc),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
