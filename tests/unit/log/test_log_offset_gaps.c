/* Tests logs with offset gaps between batches, which compaction creates and followers replicate. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

static void replicate_at(struct log_fixture *fx, int64_t base)
{
    struct batch_spec s = {.key = "ab", .producer = -1, .timestamp = 1000};
    int64_t next = 0;
    struct buf *buf = build_batch(fx, &s);
    batch_set_base_offset(buf->data, base);
    batch_set_leader_epoch(buf->data, 1);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, &fx->text), 0);
    assert_int_equal(next, base + 2);
    buf_unref(buf);
}

/* A follower requires only increasing offsets (UnifiedLog.append), since gaps remain after a topic
 * stops being compacted. */
static void test_follower_accepts_gaps(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    for (int64_t base = 0; base < 100; base += 20) {
        replicate_at(fx, base);
    }
    struct batch_spec s = {.key = "ab", .producer = -1, .timestamp = 1000};
    int64_t next = 0;
    struct buf *buf = build_batch(fx, &s);
    batch_set_base_offset(buf->data, 81);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, &fx->text),
                     ERR_OUT_OF_ORDER);
    buf_unref(buf);
    assert_true(fixture_wait_durable(fx));
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_string_equal(describe_log(fx), "a0 b1 a20 b21 a40 b41 a60 b61 a80 b81");
    fixture_free(fx);
}

/* Truncates the log to an offset that has no record, then appends a batch. Concurrent reads must
 * succeed, even though the segment file may be shorter than expected or not exist yet. */
static void read_while_truncating_in_gap(int32_t segment_bytes)
{
    struct log_fixture *fx = open_keyed_log(false);
    for (int64_t base = 0; base < 100; base += 20) {
        replicate_at(fx, base);
    }
    assert_true(fixture_close(fx) && fixture_open(fx));
    fx->config.segment_bytes = segment_bytes;
    log_configure(fx->log, &fx->config);
    const struct sim_latency slow = {.min_us = 20000, .max_us = 50000};
    sim_disk_latency(fx->node, SIM_WRITE, slow);
    sim_disk_latency(fx->node, SIM_SYNC, slow);
    sim_disk_fail(fx->node, 1U << SIM_OPEN, "02.log", 1, ERR_NO_SPACE, true);
    log_truncate(fx->log, 10);
    replicate_at(fx, 12);
    for (int ms = 0; ms < 200; ms++) {
        int64_t next = 0;
        buf_unref(fixture_read(fx, 2, 1000, &next));
        assert_int_equal(fx->error, ERR_NONE);
        assert_true(next == 2 || next == 14);
        assert_true(fixture_run(fx, 1));
    }
    sim_disk_heal(fx->node);
    assert_true(fixture_wait_durable(fx));
    assert_string_equal(describe_log(fx), "a0 b1 a12 b13");
    fixture_free(fx);
}

static void test_read_while_truncating_in_gap(void **state)
{
    (void)state;
    read_while_truncating_in_gap(1 << 20);
    read_while_truncating_in_gap(100);
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct log_fixture *)lookup->ctx)->completed = true;
}

/* A read that depends on a pending truncation waits for it instead of polling the disk. */
static void test_read_waits_for_truncation(void **state)
{
    (void)state;
    for (int by_time = 0; by_time < 2; by_time++) {
        struct log_fixture *fx = open_keyed_log(false);
        for (int64_t base = 0; base < 100; base += 20) {
            replicate_at(fx, base);
        }
        assert_true(fixture_close(fx) && fixture_open(fx));
        sim_disk_latency(fx->node, SIM_SYNC, (struct sim_latency){500000, 500000, 0, 0});
        log_truncate(fx->log, 10);
        while (!fx->log->activity->writer.busy) {
            assert_true(fixture_run(fx, 1));
        }
        assert_true(fixture_run(fx, 100) && fx->log->activity->writer.busy);
        uint64_t before = sim_disk_ops_of(fx->node, SIM_READ);
        if (by_time) {
            struct log_lookup lookup = {.timestamp_ms = LOG_MAX_TIMESTAMP,
                                        .limit_offset = INT64_MAX,
                                        .done = on_lookup,
                                        .ctx = fx};
            fx->completed = false;
            log_lookup(fx->log, &lookup);
            assert_true(fixture_wait(fx));
            assert_int_equal(lookup.error, ERR_NONE);
            assert_in_range(lookup.offset, 0, 1);
        } else {
            int64_t next = 0;
            buf_unref(fixture_read(fx, 2, 1000, &next));
            assert_int_equal(fx->error, ERR_NONE);
            assert_int_equal(next, 2);
        }
        assert_in_range(sim_disk_ops_of(fx->node, SIM_READ) - before, 1, 40);
        fixture_free(fx);
    }
}

/* After truncation to an offset inside a batch or a gap, the log ends below that offset. No
 * checkpointed offset may exceed the new log end offset, or recovery would report corruption. */
static void test_truncation_ends_below_target(void **state)
{
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        struct log_fixture *fx = open_keyed_log(variant % 2 == 0);
        for (int64_t base = 0; base < 100; base += 20) {
            replicate_at(fx, base);
        }
        assert_true(fixture_wait_durable(fx));
        log_set_high_watermark(fx->log, log_end(fx->log));
        /* Some variants move the log start offset past all records that will survive the
         * truncation. */
        log_advance_start(fx->log, variant % 3 == 0 ? 5 : 0);
        assert_true(fixture_run(fx, 70000) && fixture_close(fx) && fixture_open(fx));
        log_truncate(fx->log, variant % 3 == 1 ? 41 : 10);
        if (variant < 6) {
            assert_true(fixture_wait_durable(fx) && fixture_run(fx, variant < 3 ? 100 : 70000));
            assert_int_equal(log_end(fx->log), variant % 3 == 0 ? 5 : variant % 3 == 1 ? 22 : 2);
            fixture_crash(fx, SIM_POWER);
            fixture_restart(fx);
        } else {
            assert_true(fixture_close(fx));
        }
        if (!fixture_open(fx)) {
            fail_msg("variant %d: cannot open the log: %s", variant, fx->text.text);
        }
        assert_string_equal(describe_log(fx), variant % 3 == 0   ? ""
                                              : variant % 3 == 1 ? "a0 b1 a20 b21"
                                                                 : "a0 b1");
        fixture_free(fx);
    }
}

/* The log is truncated, appended to, and truncated again before the appends are synced.
 * log_recoverable_end(), the offset up to which the log survives a crash, must not advance until
 * they are synced. */
static void test_two_truncations_end_below_target(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    replicate_at(fx, 0);
    replicate_at(fx, 2);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    log_truncate(fx->log, 3);
    replicate_at(fx, 3);
    replicate_at(fx, 5);
    while (log_is_truncating(fx->log)) {
        assert_true(sim_step(fx->sim));
    }
    assert_int_equal(log_recoverable_end(fx->log), 2);
    log_truncate(fx->log, 5);
    assert_int_equal(log_recoverable_end(fx->log), 2);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    assert_int_equal(log_recoverable_end(fx->log), 5);
    /* log_recoverable_end() advances again once batches appended after the truncation are
     * synced. */
    replicate_at(fx, 60);
    assert_true(fixture_wait_durable(fx));
    log_truncate(fx->log, 50);
    assert_true(fixture_run(fx, 1000));
    replicate_at(fx, 5);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(log_recoverable_end(fx->log), 7);
    fixture_free(fx);
}

/* The log is truncated, grows by several unsynced segments, and is truncated again. The second
 * truncation syncs only the last segment, so the checkpointed offsets must not advance until the
 * others are synced too. */
static void test_power_loss_after_two_truncations(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct log_fixture *fx = fixture_new(seed);
        assert_true(fixture_open(fx));
        log_begin_epoch(fx->log, 1);
        replicate_at(fx, 0);
        assert_true(fixture_wait_durable(fx) && fixture_close(fx));
        fx->config.segment_bytes = 200;
        fx->config.flush_messages = INT64_MAX;
        assert_true(fixture_open(fx));
        log_dir_configure_offset_checkpoints(fx->dir, 2, 2);
        log_truncate(fx->log, 1);
        for (int64_t base = 1; base < 21; base += 2) {
            replicate_at(fx, base);
        }
        assert_true(fixture_wait_written(fx));
        sim_disk_latency(fx->node, SIM_SYNC, (struct sim_latency){1000, 200000, 0, 0});
        log_truncate(fx->log, 19);
        while (log_is_truncating(fx->log)) {
            assert_true(fixture_run(fx, 1));
        }
        log_set_high_watermark(fx->log, log_durable_end(fx->log));
        assert_true(fixture_run(fx, (int64_t)rng_below(&fx->rng, 300)));
        fixture_crash(fx, SIM_POWER);
        fixture_restart(fx);
        if (!fixture_open(fx)) {
            fail_msg("seed %d: %s", (int)seed, fx->text.text);
        }
        fixture_free(fx);
    }
}

/* The log is closed while a full truncation waits for free space. It must reopen unchanged, because
 * the offset checkpoints on disk still refer to its records. */
static void test_close_during_full_truncation(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    fx->config.segment_bytes = 170;
    log_configure(fx->log, &fx->config);
    const char *keys[] = {"a", "b", "b", "c", "d", "e", "f"};
    for (int i = 0; i < 7; i++) {
        assert_int_equal(put(fx, keys[i]), 0);
    }
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a0 b2 c3 d4 e5 f6");
    sim_disk_fail(fx->node,
                  1U << SIM_WRITE | 1U << SIM_TRUNCATE | 1U << SIM_RENAME | 1U << SIM_MKDIR, NULL,
                  1, ERR_NO_SPACE, true);
    log_truncate_fully(fx->log, 50);
    assert_false(fixture_close_log(fx));
    assert_int_equal(fx->error, ERR_NO_SPACE);
    log_free(fx->log);
    sim_disk_heal(fx->node);
    assert_true(fixture_open_log(fx));
    assert_string_equal(describe_log(fx), "a0 b2 c3 d4 e5 f6");
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    if (!fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
    assert_string_equal(describe_log(fx), "a0 b2 c3 d4 e5 f6");
    fixture_free(fx);
}

/* A second truncation, requested before the first completes, may also land in an offset gap. */
static void test_second_truncation_in_gap(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    replicate_at(fx, 0);
    replicate_at(fx, 20);
    assert_true(fixture_wait_durable(fx));
    log_truncate(fx->log, 20);
    replicate_at(fx, 22);
    replicate_at(fx, 40);
    log_truncate(fx->log, 30);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(log_end(fx->log), 24);
    assert_true(fixture_close(fx) && fixture_open(fx));
    assert_string_equal(describe_log(fx), "a0 b1 a22 b23");
    fixture_free(fx);
}

/* A follower must accept a batch whose offset jumps by more than 2^31, the offset range of one
 * segment. This is tested with an active segment that has records, one that is empty, and one that
 * has no file yet. */
static void test_gap_wider_than_a_segment(void **state)
{
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        struct log_fixture *fx = open_keyed_log(variant < 6);
        replicate_at(fx, 0);
        if (variant % 3 == 1) {
            log_truncate_fully(fx->log, 7);
            assert_true(fixture_run(fx, 100));
        } else if (variant % 3 == 2) {
            assert_true(fixture_wait_durable(fx) && fixture_run(fx, 2 * HOUR_MS));
            /* The retention check rolls the active segment, because segment.ms has passed. */
            log_apply_retention(fx->log, 0);
        }
        replicate_at(fx, 5000000000);
        replicate_at(fx, 5000000002);
        replicate_at(fx, 9000000000);
        assert_true(fixture_wait_durable(fx));
        log_set_high_watermark(fx->log, log_durable_end(fx->log));
        assert_true(fixture_run(fx, 10000));
        const char *all = "a0 b1 a5000000000 b5000000001 a5000000002 b5000000003 a9000000000 "
                          "b9000000001";
        all += variant % 3 == 1 ? strlen("a0 b1 ") : 0;
        assert_string_equal(describe_log(fx), all);
        if (variant / 3 % 2 == 0) {
            assert_true(fixture_close(fx));
        } else {
            fixture_crash(fx, SIM_POWER);
            fixture_restart(fx);
        }
        assert_true(fixture_open(fx));
        assert_string_equal(describe_log(fx), all);
        log_set_high_watermark(fx->log, log_end(fx->log));
        log_advance_start(fx->log, 9000000000);
        replicate_at(fx, 20000000000);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 200000) && fixture_close(fx) &&
                    fixture_open(fx));
        assert_string_equal(describe_log(fx), "a9000000000 b9000000001 a20000000000 b20000000001");
        fixture_free(fx);
    }
}

/* After all records are deleted, a batch arrives with an offset gap above 2^31. It must get a new
 * segment even if the file of the empty active segment is still being created. */
static void test_deleted_all_then_gap(void **state)
{
    (void)state;
    for (int ms = 0; ms < 400; ms += 4) {
        struct log_fixture *fx = open_keyed_log(false);
        replicate_at(fx, 0);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 2 * HOUR_MS));
        log_set_high_watermark(fx->log, log_end(fx->log));
        /* The retention check rolls the active segment, because segment.ms has passed. */
        log_apply_retention(fx->log, 0);
        sim_disk_latency(fx->node, SIM_OPEN,
                         (struct sim_latency){.min_us = 20000, .max_us = 20000});
        log_advance_start(fx->log, 2);
        assert_true(fixture_run(fx, ms));
        replicate_at(fx, 5000000000);
        assert_true(fixture_wait_durable(fx));
        assert_true(fixture_run(fx, 100000));
        assert_string_equal(describe_log(fx), "a5000000000 b5000000001");
        assert_true(fixture_close(fx) && fixture_open(fx));
        assert_string_equal(describe_log(fx), "a5000000000 b5000000001");
        fixture_free(fx);
    }
}

/* The first batch that a follower receives from a compacted log starts at offset 30. Its log start
 * offset must stay 0, so that a consumer at a lower offset can continue if this replica becomes
 * leader. */
static void test_begins_with_a_gap(void **state)
{
    (void)state;
    for (int variant = 0; variant < 2; variant++) {
        struct log_fixture *fx = open_keyed_log(true);
        int64_t next = 0;
        replicate_at(fx, 30);
        replicate_at(fx, 60);
        assert_true(fixture_wait_durable(fx));
        if (variant == 0) {
            assert_true(fixture_close(fx));
        } else {
            fixture_crash(fx, SIM_POWER);
            fixture_restart(fx);
        }
        assert_true(fixture_open(fx));
        assert_int_equal(log_start(fx->log), 0);
        buf_unref(fixture_read(fx, 5, 1, &next));
        assert_int_equal(fx->error, ERR_NONE);
        assert_int_equal(next, 32);
        fixture_free(fx);
    }
}

/* Truncating before the first batch moves the log end offset back to the log start offset. */
static void test_truncate_in_leading_gap(void **state)
{
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        int64_t first = variant % 2 == 0 ? 30 : 5000000000;
        struct log_fixture *fx = open_keyed_log(true);
        replicate_at(fx, first);
        assert_true(variant < 2 || fixture_wait_durable(fx));
        log_truncate(fx->log, first - 10);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
        assert_int_equal(log_end(fx->log), 0);
        replicate_at(fx, first - 10);
        assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
        assert_string_equal(describe_log(fx),
                            variant % 2 == 0 ? "a20 b21" : "a4999999990 b4999999991");
        fixture_free(fx);
    }
}

/* DeleteRecords and a truncation leave the log start and end offsets at 30, beyond the last
 * remaining record. A new segment is rolled at that offset, and recovery must keep it after a power
 * loss. */
static void test_rolled_in_a_gap(void **state)
{
    (void)state;
    for (int variant = 0; variant < 2; variant++) {
        struct log_fixture *fx = open_keyed_log(false);
        replicate_at(fx, 0);
        replicate_at(fx, 20);
        replicate_at(fx, 40);
        assert_true(fixture_wait_durable(fx));
        log_set_high_watermark(fx->log, 42);
        log_advance_start(fx->log, 30);
        log_truncate(fx->log, 35);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 2 * HOUR_MS));
        assert_int_equal(log_end(fx->log), 30);
        /* The retention check rolls the active segment, because segment.ms has passed. */
        log_apply_retention(fx->log, 0);
        replicate_at(fx, 30);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, variant * 70000));
        fixture_crash(fx, SIM_POWER);
        fixture_restart(fx);
        if (!fixture_open(fx)) {
            fail_msg("%s", fx->text.text);
        }
        assert_int_equal(log_end(fx->log), 32);
        fixture_free(fx);
    }
}

/* Truncation lowers the high watermark, so the replacement records do not count as committed. */
static void test_truncation_lowers_high_watermark(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put(fx, "cd"), 0);
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, 4);
    log_truncate(fx->log, 2);
    assert_int_equal(put(fx, "ef"), 0);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_end(fx->log), 4);
    assert_int_equal(log_recovered_high_watermark(fx->log), 2);
    fixture_free(fx);
}

/* KIP-101: truncating to an epoch's start offset removes the epoch, even if it has no records. It
 * must not reappear when the log is reopened. */
static void test_truncation_removes_epochs(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    log_begin_epoch(fx->log, 1);
    assert_int_equal(put(fx, "ab"), 0);
    log_begin_epoch(fx->log, 3);
    log_truncate(fx->log, 2);
    assert_int_equal(log_last_epoch(fx->log), 1);
    fx->epoch = 4;
    assert_int_equal(fixture_append(fx, 2, 10, -1), 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    log_truncate(fx->log, 2);
    assert_int_equal(log_last_epoch(fx->log), 1);
    assert_true(fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_last_epoch(fx->log), 1);
    log_truncate_fully(fx->log, 10);
    assert_int_equal(log_last_epoch(fx->log), -1);
    fixture_free(fx);
}

/* The recovery point must still advance if the log is truncated, without losing an epoch, while
 * leader-epoch-checkpoint is being written. */
static void test_truncate_during_epoch_checkpoint(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(put(fx, "ab"), 0);
    }
    assert_true(fixture_wait_written(fx) && log_write_deferred_files(fx->log));
    while (fx->log->activity->epoch_write.state != SYNC_RUNNING) {
        assert_true(sim_step(fx->sim));
    }
    log_truncate(fx->log, 6);
    assert_true(fixture_run(fx, 70000));
    assert_int_equal(log_durable_end(fx->log), 6);
    assert_int_equal(fx->log->entry->checkpointed_recovery_point, 6);
    fx->epoch = 3;
    assert_int_equal(fixture_append(fx, 1, 10, -1), 0);
    assert_true(log_has_unsaved_epoch(fx->log, 7)); /* Epoch 3 is not checkpointed yet. */
    fixture_free(fx);
}

/* Indexes store 31-bit relative offsets, so the segment must roll before they overflow. */
static void test_gaps_add_up(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    replicate_at(fx, 0);
    replicate_at(fx, INT64_C(1) << 30);
    assert_int_equal(fx->log->segment_count, 1);
    replicate_at(fx, (INT64_C(1) << 31) + 5);
    assert_int_equal(fx->log->segment_count, 2);
    fixture_free(fx);
}

/* The CRC does not cover the base offset. A batch whose offset exceeds that of the next batch is
 * corrupt, and recovery must truncate it instead of assuming a gap. */
static void test_corrupt_offset_is_not_a_gap(void **state)
{
    (void)state;
    static const char path[] = "/data/logs/topic-3/00000000000000000000.log";
    struct log_fixture *fx = open_keyed_log(false);
    assert_int_equal(put(fx, "ab"), 0);
    assert_true(fixture_wait_durable(fx));
    int64_t second = log_bytes(fx->log);
    assert_int_equal(put(fx, "cd"), 0);
    assert_int_equal(put(fx, "ef"), 0);
    assert_true(fixture_wait_durable(fx));
    fixture_crash(fx, SIM_KILL);
    fixture_forget_commits(fx);
    /* Flip a bit so that the second batch's base offset changes from 2 to 18. */
    assert_true(sim_disk_flip(fx->node, path, second + 7, 0x10));
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_string_equal(describe_log(fx), "a0 b1");
    fixture_free(fx);
}

static void on_deleted_read(struct log_read *read)
{
    ((struct log_fixture *)read->ctx)->completed = true;
}

/* Reading records that are deleted concurrently returns ERR_OUT_OF_RANGE, not a disk error. */
static void test_read_while_it_is_deleted(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    assert_int_equal(put(fx, "ab"), 0);
    assert_int_equal(put(fx, "cd"), 0);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    struct log_read read = {.limit_offset = 4,
                            .max_bytes = 1000,
                            .min_one_batch = true,
                            .want_bytes = true,
                            .done = on_deleted_read,
                            .ctx = fx};
    sim_disk_fail(fx->node, 1U << SIM_OPEN, "0.log", 1, ERR_NOT_FOUND, false);
    fx->completed = false;
    assert_false(log_read(fx->log, &read));
    log_advance_start(fx->log, 2);
    assert_true(fixture_wait(fx));
    assert_int_equal(read.error, ERR_OUT_OF_RANGE);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_follower_accepts_gaps),
        cmocka_unit_test(test_read_while_truncating_in_gap),
        cmocka_unit_test(test_read_waits_for_truncation),
        cmocka_unit_test(test_truncation_ends_below_target),
        cmocka_unit_test(test_two_truncations_end_below_target),
        SLOW_TEST(cmocka_unit_test(test_power_loss_after_two_truncations)),
        cmocka_unit_test(test_close_during_full_truncation),
        cmocka_unit_test(test_second_truncation_in_gap),
        cmocka_unit_test(test_gap_wider_than_a_segment),
        SLOW_TEST(cmocka_unit_test(test_deleted_all_then_gap)),
        cmocka_unit_test(test_begins_with_a_gap),
        cmocka_unit_test(test_truncate_in_leading_gap),
        cmocka_unit_test(test_rolled_in_a_gap),
        cmocka_unit_test(test_truncation_lowers_high_watermark),
        cmocka_unit_test(test_truncation_removes_epochs),
        cmocka_unit_test(test_truncate_during_epoch_checkpoint),
        cmocka_unit_test(test_gaps_add_up),
        cmocka_unit_test(test_corrupt_offset_is_not_a_gap),
        cmocka_unit_test(test_read_while_it_is_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
