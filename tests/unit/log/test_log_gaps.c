/* Tests logs with offset gaps between batches, which compaction creates and followers replicate. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/unit/log/rules.h"

static void copy_at(struct rig *r, int64_t base)
{
    struct shape s = {.key = "ab", .producer = -1, .timestamp = 1000};
    int64_t next = 0;
    struct buf *buf = build(r, &s);
    batch_set_base_offset(buf->data, base);
    batch_set_leader_epoch(buf->data, 1);
    assert_int_equal(log_append_as_follower(r->log, buf, 0, buf->size, &next, &r->text), 0);
    assert_int_equal(next, base + 2);
    buf_unref(buf);
}

/* A follower requires only increasing offsets (UnifiedLog.append), since gaps remain after a topic
 * stops being compacted. */
static void test_follower_accepts_gaps(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    for (int64_t base = 0; base < 100; base += 20) {
        copy_at(r, base);
    }
    struct shape s = {.key = "ab", .producer = -1, .timestamp = 1000};
    int64_t next = 0;
    struct buf *buf = build(r, &s);
    batch_set_base_offset(buf->data, 81);
    assert_int_equal(log_append_as_follower(r->log, buf, 0, buf->size, &next, &r->text),
                     ERR_OUT_OF_ORDER);
    buf_unref(buf);
    assert_true(rig_wait_durable(r));
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open(r));
    assert_string_equal(holds(r), "a0 b1 a20 b21 a40 b41 a60 b61 a80 b81");
    rig_free(r);
}

/* Reads must succeed while a truncation inside a gap and a later append are in progress, although
 * the segment file may be shorter than expected or not exist yet. */
static void read_while_truncating_in_gap(int32_t segment_bytes)
{
    struct rig *r = rules_rig(false);
    for (int64_t base = 0; base < 100; base += 20) {
        copy_at(r, base);
    }
    assert_true(rig_close(r) && rig_open(r));
    r->config.segment_bytes = segment_bytes;
    log_configure(r->log, &r->config);
    const struct sim_latency slow = {.min_us = 20000, .max_us = 50000};
    sim_disk_latency(r->node, SIM_WRITE, slow);
    sim_disk_latency(r->node, SIM_SYNC, slow);
    sim_disk_fail(r->node, 1U << SIM_OPEN, "02.log", 1, ERR_NO_SPACE, true);
    log_truncate(r->log, 10);
    copy_at(r, 12);
    for (int ms = 0; ms < 200; ms++) {
        int64_t next = 0;
        buf_unref(rig_read(r, 2, 1000, &next));
        assert_int_equal(r->error, ERR_NONE);
        assert_true(next == 2 || next == 14);
        assert_true(rig_run(r, 1));
    }
    sim_disk_heal(r->node);
    assert_true(rig_wait_durable(r));
    assert_string_equal(holds(r), "a0 b1 a12 b13");
    rig_free(r);
}

static void test_read_while_truncating_in_gap(void **state)
{
    (void)state;
    read_while_truncating_in_gap(1 << 20);
    read_while_truncating_in_gap(100);
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct rig *)lookup->ctx)->answered = true;
}

/* A read that depends on a pending truncation waits for it instead of polling the disk. */
static void test_read_waits_for_truncation(void **state)
{
    (void)state;
    for (int by_time = 0; by_time < 2; by_time++) {
        struct rig *r = rules_rig(false);
        for (int64_t base = 0; base < 100; base += 20) {
            copy_at(r, base);
        }
        assert_true(rig_close(r) && rig_open(r));
        sim_disk_latency(r->node, SIM_SYNC, (struct sim_latency){500000, 500000, 0, 0});
        log_truncate(r->log, 10);
        while (!r->log->writer.busy) {
            assert_true(rig_run(r, 1));
        }
        assert_true(rig_run(r, 100) && r->log->writer.busy);
        uint64_t before = sim_disk_ops_of(r->node, SIM_READ);
        if (by_time) {
            struct log_lookup lookup = {.timestamp_ms = LOG_MAX_TIMESTAMP,
                                        .limit_offset = INT64_MAX,
                                        .done = on_lookup,
                                        .ctx = r};
            r->answered = false;
            log_lookup(r->log, &lookup);
            assert_true(rig_wait_answer(r));
            assert_int_equal(lookup.error, ERR_NONE);
            assert_in_range(lookup.offset, 0, 1);
        } else {
            int64_t next = 0;
            buf_unref(rig_read(r, 2, 1000, &next));
            assert_int_equal(r->error, ERR_NONE);
            assert_int_equal(next, 2);
        }
        assert_in_range(sim_disk_ops_of(r->node, SIM_READ) - before, 1, 20);
        rig_free(r);
    }
}

/* Truncating inside a gap or a batch leaves the log end below the requested offset. Checkpoints
 * must not exceed the real end, or recovery would report corruption. */
static void test_truncation_ends_below_target(void **state)
{
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        struct rig *r = rules_rig(variant % 2 == 0);
        for (int64_t base = 0; base < 100; base += 20) {
            copy_at(r, base);
        }
        assert_true(rig_wait_durable(r));
        log_note_high_watermark(r->log, log_end(r->log));
        log_advance_start(r->log, variant % 3 == 0 ? 5 : 0); /* Past the surviving records. */
        assert_true(rig_run(r, 70000) && rig_close(r) && rig_open(r));
        log_truncate(r->log, variant % 3 == 1 ? 41 : 10);
        if (variant < 6) {
            assert_true(rig_wait_durable(r) && rig_run(r, variant < 3 ? 100 : 70000));
            assert_int_equal(log_end(r->log), variant % 3 == 0 ? 5 : variant % 3 == 1 ? 22 : 2);
            rig_crash(r, SIM_POWER);
            rig_restart(r);
        } else {
            assert_true(rig_close(r));
        }
        if (!rig_open(r)) {
            fail_msg("variant %d: cannot open the log: %s", variant, r->text.text);
        }
        assert_string_equal(holds(r), variant % 3 == 0   ? ""
                                      : variant % 3 == 1 ? "a0 b1 a20 b21"
                                                         : "a0 b1");
        rig_free(r);
    }
}

/* A second truncation must not raise the recoverable end offset before the new batches are
 * durable. */
static void test_two_truncations_end_below_target(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    copy_at(r, 0);
    copy_at(r, 2);
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    log_truncate(r->log, 3);
    copy_at(r, 3);
    copy_at(r, 5);
    while (log_is_truncating(r->log)) {
        assert_true(rig_run(r, 1));
    }
    assert_int_equal(log_shown_end(r->log), 2);
    log_truncate(r->log, 5);
    assert_int_equal(log_shown_end(r->log), 2);
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    assert_int_equal(log_shown_end(r->log), 5);
    /* The recoverable end offset advances again once later batches are durable. */
    copy_at(r, 60);
    assert_true(rig_wait_durable(r));
    log_truncate(r->log, 50);
    assert_true(rig_run(r, 1000));
    copy_at(r, 5);
    assert_true(rig_wait_durable(r));
    assert_int_equal(log_shown_end(r->log), 7);
    rig_free(r);
}

/* A second truncation syncs only the segment that it ends in. Checkpoints must stay at the first
 * truncation's offset until the segments in between are durable too. */
static void test_power_loss_after_two_truncations(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 100; seed++) {
        struct rig *r = rig_new(seed);
        assert_true(rig_open(r));
        log_begin_epoch(r->log, 1);
        copy_at(r, 0);
        assert_true(rig_wait_durable(r) && rig_close(r));
        r->config.segment_bytes = 200;
        r->config.flush_messages = INT64_MAX;
        assert_true(rig_open(r));
        log_dir_configure_checkpoints(r->dir, 2, 2);
        log_truncate(r->log, 1);
        for (int64_t base = 1; base < 21; base += 2) {
            copy_at(r, base);
        }
        assert_true(rig_wait_written(r));
        sim_disk_latency(r->node, SIM_SYNC, (struct sim_latency){1000, 200000, 0, 0});
        log_truncate(r->log, 19);
        while (log_is_truncating(r->log)) {
            assert_true(rig_run(r, 1));
        }
        log_note_high_watermark(r->log, log_durable_end(r->log));
        assert_true(rig_run(r, (int64_t)rng_below(&r->rng, 300)));
        rig_crash(r, SIM_POWER);
        rig_restart(r);
        if (!rig_open(r)) {
            fail_msg("seed %d: %s", (int)seed, r->text.text);
        }
        rig_free(r);
    }
}

/* The log is closed while a full truncation waits for free space. It must reopen unchanged, because
 * the checkpoints on disk still refer to its records. */
static void test_close_during_full_truncation(void **state)
{
    (void)state;
    struct rig *r = rules_rig(true);
    r->config.segment_bytes = 170;
    log_configure(r->log, &r->config);
    const char *keys[] = {"a", "b", "b", "c", "d", "e", "f"};
    for (int i = 0; i < 7; i++) {
        assert_int_equal(put(r, keys[i]), 0);
    }
    settle(r);
    assert_string_equal(holds(r), "a0 b2 c3 d4 e5 f6");
    sim_disk_fail(r->node,
                  1U << SIM_WRITE | 1U << SIM_TRUNCATE | 1U << SIM_RENAME | 1U << SIM_MKDIR, NULL,
                  1, ERR_NO_SPACE, true);
    log_truncate_fully(r->log, 50);
    assert_false(rig_close_log(r));
    assert_int_equal(r->error, ERR_NO_SPACE);
    log_free(r->log);
    sim_disk_heal(r->node);
    assert_true(rig_open_log(r));
    assert_string_equal(holds(r), "a0 b2 c3 d4 e5 f6");
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    if (!rig_open(r)) {
        fail_msg("%s", r->text.text);
    }
    assert_string_equal(holds(r), "a0 b2 c3 d4 e5 f6");
    rig_free(r);
}

/* A second truncation, requested before the first completes, may also land in an offset gap. */
static void test_second_truncation_in_gap(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    copy_at(r, 0);
    copy_at(r, 20);
    assert_true(rig_wait_durable(r));
    log_truncate(r->log, 20);
    copy_at(r, 22);
    copy_at(r, 40);
    log_truncate(r->log, 30);
    assert_true(rig_wait_durable(r));
    assert_int_equal(log_end(r->log), 24);
    assert_true(rig_close(r) && rig_open(r));
    assert_string_equal(holds(r), "a0 b1 a22 b23");
    rig_free(r);
}

/* A gap can exceed the 31-bit offset range of a segment. The active segment before the gap may have
 * records, be an empty file, or have no file yet. */
static void test_gap_wider_than_a_segment(void **state)
{
    (void)state;
    for (int variant = 0; variant < 12; variant++) {
        struct rig *r = rules_rig(variant < 6);
        copy_at(r, 0);
        if (variant % 3 == 1) {
            log_truncate_fully(r->log, 7);
            assert_true(rig_run(r, 100));
        } else if (variant % 3 == 2) {
            assert_true(rig_wait_durable(r) && rig_run(r, 2 * HOUR_MS));
            log_tend(r->log, 0); /* Rolls the segment. */
        }
        copy_at(r, 5000000000);
        copy_at(r, 5000000002);
        copy_at(r, 9000000000);
        assert_true(rig_wait_durable(r));
        log_note_high_watermark(r->log, log_durable_end(r->log));
        assert_true(rig_run(r, 10000));
        const char *all = "a0 b1 a5000000000 b5000000001 a5000000002 b5000000003 a9000000000 "
                          "b9000000001";
        all += variant % 3 == 1 ? strlen("a0 b1 ") : 0;
        assert_string_equal(holds(r), all);
        if (variant / 3 % 2 == 0) {
            assert_true(rig_close(r));
        } else {
            rig_crash(r, SIM_POWER);
            rig_restart(r);
        }
        assert_true(rig_open(r));
        assert_string_equal(holds(r), all);
        log_note_high_watermark(r->log, log_end(r->log));
        log_advance_start(r->log, 9000000000);
        copy_at(r, 20000000000);
        assert_true(rig_wait_durable(r) && rig_run(r, 200000) && rig_close(r) && rig_open(r));
        assert_string_equal(holds(r), "a9000000000 b9000000001 a20000000000 b20000000001");
        rig_free(r);
    }
}

/* A batch after a huge gap goes to a new segment while the empty active one is still being
 * created. */
static void test_deleted_all_then_gap(void **state)
{
    (void)state;
    for (int ms = 0; ms < 400; ms += 4) {
        struct rig *r = rules_rig(false);
        copy_at(r, 0);
        assert_true(rig_wait_durable(r) && rig_run(r, 2 * HOUR_MS));
        log_note_high_watermark(r->log, log_end(r->log));
        log_tend(r->log, 0); /* Rolls the segment. */
        sim_disk_latency(r->node, SIM_OPEN, (struct sim_latency){.min_us = 20000, .max_us = 20000});
        log_advance_start(r->log, 2);
        assert_true(rig_run(r, ms));
        copy_at(r, 5000000000);
        assert_true(rig_wait_durable(r));
        assert_true(rig_run(r, 100000));
        assert_string_equal(holds(r), "a5000000000 b5000000001");
        assert_true(rig_close(r) && rig_open(r));
        assert_string_equal(holds(r), "a5000000000 b5000000001");
        rig_free(r);
    }
}

/* A gap before the first batch does not move the log start offset, so a consumer positioned in the
 * gap can continue if this replica becomes leader. */
static void test_begins_with_a_gap(void **state)
{
    (void)state;
    for (int variant = 0; variant < 2; variant++) {
        struct rig *r = rules_rig(true);
        int64_t next = 0;
        copy_at(r, 30);
        copy_at(r, 60);
        assert_true(rig_wait_durable(r));
        if (variant == 0) {
            assert_true(rig_close(r));
        } else {
            rig_crash(r, SIM_POWER);
            rig_restart(r);
        }
        assert_true(rig_open(r));
        assert_int_equal(log_start(r->log), 0);
        buf_unref(rig_read(r, 5, 1, &next));
        assert_int_equal(r->error, ERR_NONE);
        assert_int_equal(next, 32);
        rig_free(r);
    }
}

/* Truncating before the first batch moves the log end offset back to the log start offset. */
static void test_truncate_in_leading_gap(void **state)
{
    (void)state;
    for (int variant = 0; variant < 4; variant++) {
        int64_t first = variant % 2 == 0 ? 30 : 5000000000;
        struct rig *r = rules_rig(true);
        copy_at(r, first);
        assert_true(variant < 2 || rig_wait_durable(r));
        log_truncate(r->log, first - 10);
        assert_true(rig_wait_durable(r) && rig_run(r, 1000));
        assert_int_equal(log_end(r->log), 0);
        copy_at(r, first - 10);
        assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
        assert_string_equal(holds(r), variant % 2 == 0 ? "a20 b21" : "a4999999990 b4999999991");
        rig_free(r);
    }
}

/* The log start and end offsets may both lie in a gap after the last record. Recovery must keep a
 * segment that was rolled there. */
static void test_rolled_in_a_gap(void **state)
{
    (void)state;
    for (int variant = 0; variant < 2; variant++) {
        struct rig *r = rules_rig(false);
        copy_at(r, 0);
        copy_at(r, 20);
        copy_at(r, 40);
        assert_true(rig_wait_durable(r));
        log_note_high_watermark(r->log, 42);
        log_advance_start(r->log, 30);
        log_truncate(r->log, 35);
        assert_true(rig_wait_durable(r) && rig_run(r, 2 * HOUR_MS));
        assert_int_equal(log_end(r->log), 30);
        log_tend(r->log, 0); /* Rolls the segment. */
        copy_at(r, 30);
        assert_true(rig_wait_durable(r) && rig_run(r, variant * 70000));
        rig_crash(r, SIM_POWER);
        rig_restart(r);
        if (!rig_open(r)) {
            fail_msg("%s", r->text.text);
        }
        assert_int_equal(log_end(r->log), 32);
        rig_free(r);
    }
}

/* Truncation lowers the high watermark, so the replacement records do not count as committed. */
static void test_truncation_lowers_high_watermark(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    assert_int_equal(put(r, "ab"), 0);
    assert_int_equal(put(r, "cd"), 0);
    assert_true(rig_wait_durable(r));
    log_note_high_watermark(r->log, 4);
    log_truncate(r->log, 2);
    assert_int_equal(put(r, "ef"), 0);
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    assert_int_equal(log_end(r->log), 4);
    assert_int_equal(log_recovered_high_watermark(r->log), 2);
    rig_free(r);
}

/* KIP-101: truncating to an epoch's start offset removes the epoch, even if it has no records. It
 * must not reappear when the log is reopened. */
static void test_truncation_removes_epochs(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    assert_int_equal(put(r, "ab"), 0);
    log_begin_epoch(r->log, 3);
    log_truncate(r->log, 2);
    assert_int_equal(log_last_epoch(r->log), 1);
    r->epoch = 4;
    assert_int_equal(rig_append(r, 2, 10, -1), 0);
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    log_truncate(r->log, 2);
    assert_int_equal(log_last_epoch(r->log), 1);
    assert_true(rig_close(r) && rig_open(r));
    assert_int_equal(log_last_epoch(r->log), 1);
    log_truncate_fully(r->log, 10);
    assert_int_equal(log_last_epoch(r->log), -1);
    rig_free(r);
}

/* A truncation that removes no epoch arrives while leader-epoch-checkpoint is being written. */
static void test_truncate_during_epoch_checkpoint(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    for (int i = 0; i < 5; i++) {
        assert_int_equal(put(r, "ab"), 0);
    }
    while (r->log->epoch_file.sync.state != SYNC_RUNNING) {
        assert_true(sim_step(r->sim));
    }
    log_truncate(r->log, 6);
    assert_true(rig_run(r, 70000));
    assert_int_equal(log_durable_end(r->log), 6);
    assert_int_equal(r->log->entry->kept_recovery_point, 6);
    r->epoch = 3;
    assert_int_equal(rig_append(r, 1, 10, -1), 0);
    assert_true(epochs_wait(r->log, 7)); /* Epoch 3 is not checkpointed yet. */
    rig_free(r);
}

/* Indexes store 31-bit relative offsets, so the segment must roll before they overflow. */
static void test_gaps_add_up(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    copy_at(r, 0);
    copy_at(r, INT64_C(1) << 30);
    assert_int_equal(r->log->segment_count, 1);
    copy_at(r, (INT64_C(1) << 31) + 5);
    assert_int_equal(r->log->segment_count, 2);
    rig_free(r);
}

/* The CRC does not cover the base offset. A batch whose offset exceeds that of the next batch is
 * corrupt, and recovery must truncate it instead of assuming a gap. */
static void test_corrupt_offset_is_not_a_gap(void **state)
{
    (void)state;
    static const char path[] = "/data/logs/topic-3/00000000000000000000.log";
    struct rig *r = rules_rig(false);
    assert_int_equal(put(r, "ab"), 0);
    assert_true(rig_wait_durable(r));
    int64_t second = log_bytes(r->log);
    assert_int_equal(put(r, "cd"), 0);
    assert_int_equal(put(r, "ef"), 0);
    assert_true(rig_wait_durable(r));
    rig_crash(r, SIM_KILL);
    assert_true(sim_disk_flip(r->node, path, second + 7, 0x10)); /* Offset 2 becomes 18. */
    rig_restart(r);
    assert_true(rig_open(r));
    assert_string_equal(holds(r), "a0 b1");
    rig_free(r);
}

static void on_deleted_read(struct log_read *read)
{
    ((struct rig *)read->ctx)->answered = true;
}

/* Reading records that are deleted concurrently returns ERR_OUT_OF_RANGE, not a disk error. */
static void test_read_while_it_is_deleted(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    assert_int_equal(put(r, "ab"), 0);
    assert_int_equal(put(r, "cd"), 0);
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    struct log_read read = {.limit_offset = 4,
                            .max_bytes = 1000,
                            .whole_first = true,
                            .want_bytes = true,
                            .done = on_deleted_read,
                            .ctx = r};
    sim_disk_fail(r->node, 1U << SIM_OPEN, "0.log", 1, ERR_NOT_FOUND, false);
    r->answered = false;
    assert_false(log_read(r->log, &read));
    log_advance_start(r->log, 2);
    assert_true(rig_wait_answer(r));
    assert_int_equal(read.error, ERR_OUT_OF_RANGE);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_follower_accepts_gaps),
        cmocka_unit_test(test_read_while_truncating_in_gap),
        cmocka_unit_test(test_read_waits_for_truncation),
        cmocka_unit_test(test_truncation_ends_below_target),
        cmocka_unit_test(test_two_truncations_end_below_target),
        cmocka_unit_test(test_power_loss_after_two_truncations),
        cmocka_unit_test(test_close_during_full_truncation),
        cmocka_unit_test(test_second_truncation_in_gap),
        cmocka_unit_test(test_gap_wider_than_a_segment),
        cmocka_unit_test(test_deleted_all_then_gap),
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
