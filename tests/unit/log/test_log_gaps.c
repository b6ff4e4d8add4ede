/* Logs with gaps between their batches, as compaction leaves them and a follower copies them. */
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

/* UnifiedLog.append as follower asks for offsets that ascend, no more: the gaps of a log that was
 * compacted once stay when its policy is changed. */
static void test_follower_takes_gaps(void **state)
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

/* A cut within such a gap, and a record behind it that is on its way: who reads up to there may
 * find the file shorter than it was, or than it will be, or no file yet. */
static void read_while_a_gap_is_cut(int32_t segment_bytes)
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

static void test_read_while_a_gap_is_cut(void **state)
{
    (void)state;
    read_while_a_gap_is_cut(1 << 20);
    read_while_a_gap_is_cut(100);
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct rig *)lookup->ctx)->answered = true;
}

/* Nothing can be found before the cut is done: the worker is not asked all the while. */
static void test_reader_waits_for_the_cut(void **state)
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

/* What is left by a cut may end before it: in a gap, or where a batch begins that reaches over it.
 * No checkpoint may promise more than that, or the log would be taken for damaged. */
static void test_cut_ends_earlier(void **state)
{
    (void)state;
    for (int how = 0; how < 12; how++) {
        struct rig *r = rules_rig(how % 2 == 0);
        for (int64_t base = 0; base < 100; base += 20) {
            copy_at(r, base);
        }
        assert_true(rig_wait_durable(r));
        log_note_high_watermark(r->log, log_end(r->log));
        log_advance_start(r->log, how % 3 == 0 ? 5 : 0); /* behind all that is left */
        assert_true(rig_run(r, 70000) && rig_close(r) && rig_open(r));
        log_truncate(r->log, how % 3 == 1 ? 41 : 10);
        if (how < 6) {
            assert_true(rig_wait_durable(r) && rig_run(r, how < 3 ? 100 : 70000));
            assert_int_equal(log_end(r->log), how % 3 == 0 ? 5 : how % 3 == 1 ? 22 : 2);
            rig_crash(r, SIM_POWER);
            rig_restart(r);
        } else {
            assert_true(rig_close(r));
        }
        if (!rig_open(r)) {
            fail_msg("%d: %s", how, r->text.text);
        }
        assert_string_equal(holds(r), how % 3 == 0 ? "" : how % 3 == 1 ? "a0 b1 a20 b21" : "a0 b1");
        rig_free(r);
    }
}

/* Nor after another cut, before anything behind the first is durable. */
static void test_cut_ends_earlier_twice(void **state)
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
    /* What follows is promised again. */
    copy_at(r, 60);
    assert_true(rig_wait_durable(r));
    log_truncate(r->log, 50);
    assert_true(rig_run(r, 1000));
    copy_at(r, 5);
    assert_true(rig_wait_durable(r));
    assert_int_equal(log_shown_end(r->log), 7);
    rig_free(r);
}

/* The second cut syncs the segment it ends in. Those before it, begun since the first, may be lost
 * with the power still: until they are durable the first cut's end is all there is to promise. */
static void test_power_lost_after_two_cuts(void **state)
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

/* A log that was to start anew is closed before there is room for that. Opened again it is what it
 * was, gaps and all: nothing of it may go while the checkpoints on disk still promise it. */
static void test_closed_before_it_starts_anew(void **state)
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

/* What is left between two cuts, before the first is done, may end in a gap below the second. */
static void test_cut_again_in_a_gap(void **state)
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

/* Nothing may be left of more offsets than a segment can span. What is copied from behind such a
 * gap follows a segment, an empty one whose file is there, or one without a file. */
static void test_gap_wider_than_a_segment(void **state)
{
    (void)state;
    for (int how = 0; how < 12; how++) {
        struct rig *r = rules_rig(how < 6);
        copy_at(r, 0);
        if (how % 3 == 1) {
            log_truncate_fully(r->log, 7);
            assert_true(rig_run(r, 100));
        } else if (how % 3 == 2) {
            assert_true(rig_wait_durable(r) && rig_run(r, 2 * HOUR_MS));
            log_tend(r->log, 0); /* rolls */
        }
        copy_at(r, 5000000000);
        copy_at(r, 5000000002);
        copy_at(r, 9000000000);
        assert_true(rig_wait_durable(r));
        log_note_high_watermark(r->log, log_durable_end(r->log));
        assert_true(rig_run(r, 10000));
        const char *all = "a0 b1 a5000000000 b5000000001 a5000000002 b5000000003 a9000000000 "
                          "b9000000001";
        all += how % 3 == 1 ? strlen("a0 b1 ") : 0;
        assert_string_equal(holds(r), all);
        if (how / 3 % 2 == 0) {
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

/* The empty segment, whose file is being made, is not the one that is written. */
static void test_deleted_all_then_gap(void **state)
{
    (void)state;
    for (int ms = 0; ms < 400; ms += 4) {
        struct rig *r = rules_rig(false);
        copy_at(r, 0);
        assert_true(rig_wait_durable(r) && rig_run(r, 2 * HOUR_MS));
        log_note_high_watermark(r->log, log_end(r->log));
        log_tend(r->log, 0); /* rolls */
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

/* Nothing may be left of the first offsets either. They are the log's all the same: who has read
 * none of them yet goes on here when this copy comes to lead. */
static void test_begins_with_a_gap(void **state)
{
    (void)state;
    for (int how = 0; how < 2; how++) {
        struct rig *r = rules_rig(true);
        int64_t next = 0;
        copy_at(r, 30);
        copy_at(r, 60);
        assert_true(rig_wait_durable(r));
        if (how == 0) {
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

/* With nothing below the cut there is no record that leads to it: the log ends where it begins. */
static void test_cut_in_the_first_gap(void **state)
{
    (void)state;
    for (int how = 0; how < 4; how++) {
        int64_t first = how % 2 == 0 ? 30 : 5000000000;
        struct rig *r = rules_rig(true);
        copy_at(r, first);
        assert_true(how < 2 || rig_wait_durable(r));
        log_truncate(r->log, first - 10);
        assert_true(rig_wait_durable(r) && rig_run(r, 1000));
        assert_int_equal(log_end(r->log), 0);
        copy_at(r, first - 10);
        assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
        assert_string_equal(holds(r), how % 2 == 0 ? "a20 b21" : "a4999999990 b4999999991");
        rig_free(r);
    }
}

/* The log may begin, and by a cut end, in a gap behind its last record. What follows in the next
 * segment is no less there for it. */
static void test_rolled_in_a_gap(void **state)
{
    (void)state;
    for (int how = 0; how < 2; how++) {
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
        log_tend(r->log, 0); /* rolls */
        copy_at(r, 30);
        assert_true(rig_wait_durable(r) && rig_run(r, how * 70000));
        rig_crash(r, SIM_POWER);
        rig_restart(r);
        if (!rig_open(r)) {
            fail_msg("%s", r->text.text);
        }
        assert_int_equal(log_end(r->log), 32);
        rig_free(r);
    }
}

/* What comes in the place of committed records that were cut off is not committed for that. */
static void test_cut_lowers_the_mark(void **state)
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

/* KIP-101: an epoch goes with its last record, or without one when the log is cut where it began;
 * and does not come back with the next opening. */
static void test_cut_ends_epochs(void **state)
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

/* A cut while the epochs are being saved, below which none of them began. */
static void test_cut_while_epochs_are_saved(void **state)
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
    assert_true(epochs_wait(r->log, 7)); /* the file says nothing of it yet */
    rig_free(r);
}

/* Indexes have 31 bits for how far an offset is from its segment's first. */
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

/* Offsets are not under the CRC. A batch that claims one beyond those that follow it is damaged,
 * not they: it is cut off with them, and does not stand where it says. */
static void test_no_gap_before_what_follows(void **state)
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
    assert_true(sim_disk_flip(r->node, path, second + 7, 0x10)); /* offset 18, not 2 */
    rig_restart(r);
    assert_true(rig_open(r));
    assert_string_equal(holds(r), "a0 b1");
    rig_free(r);
}

static void on_deleted_read(struct log_read *read)
{
    ((struct rig *)read->ctx)->answered = true;
}

/* What is deleted while it is looked for is out of range, and no trouble of the disk. */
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
        cmocka_unit_test(test_follower_takes_gaps),
        cmocka_unit_test(test_read_while_a_gap_is_cut),
        cmocka_unit_test(test_reader_waits_for_the_cut),
        cmocka_unit_test(test_cut_ends_earlier),
        cmocka_unit_test(test_cut_ends_earlier_twice),
        cmocka_unit_test(test_power_lost_after_two_cuts),
        cmocka_unit_test(test_closed_before_it_starts_anew),
        cmocka_unit_test(test_cut_again_in_a_gap),
        cmocka_unit_test(test_gap_wider_than_a_segment),
        cmocka_unit_test(test_deleted_all_then_gap),
        cmocka_unit_test(test_begins_with_a_gap),
        cmocka_unit_test(test_cut_in_the_first_gap),
        cmocka_unit_test(test_rolled_in_a_gap),
        cmocka_unit_test(test_cut_lowers_the_mark),
        cmocka_unit_test(test_cut_ends_epochs),
        cmocka_unit_test(test_cut_while_epochs_are_saved),
        cmocka_unit_test(test_gaps_add_up),
        cmocka_unit_test(test_no_gap_before_what_follows),
        cmocka_unit_test(test_read_while_it_is_deleted),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
