/* A full disk: nothing acknowledged is touched, nothing goes offline, and with room again all goes
 * on without a restart. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/unit/log/rig.h"

static const unsigned ROOM_OPS =
    1U << SIM_WRITE | 1U << SIM_TRUNCATE | 1U << SIM_RENAME | 1U << SIM_MKDIR;

static bool durable_or_full(void *ctx)
{
    const struct rig *r = ctx;
    return log_dir_full(r->dir) || log_durable_end(r->log) == log_assigned_end(r->log);
}

/* Appends until one is refused for want of room. */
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
    struct rig *r = rig_new(6); /* the log is the first to find no room */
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
    /* What is there is served; the follower's side is refused too. */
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

/* Who waits is told so, also when it was another who found no room. */
static void test_others_are_told(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_wait_durable(r));
    sim_disk_limit(r->node, sim_disk_used(r->node) + 100); /* for one batch more */
    sim_disk_latency(r->node, SIM_WRITE, (struct sim_latency){.min_us = 50000, .max_us = 50000});
    assert_int_equal(rig_append(r, 1, 10, -1), 0);
    assert_true(rig_run(r, 1));
    assert_int_equal(rig_append(r, 1, 10, -1), 0); /* behind it */
    struct err_text text = {"another log has found no room"};
    dir_full(r->dir, &text);
    assert_true(rig_run(r, 3000));
    assert_int_equal(log_end(r->log), 3);
    assert_true(r->full_news > 0);
    rig_free(r);
}

/* There is some room, but not for what waits: it is no use to try that every second. */
static void test_room_for_what_waits(void **state)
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

/* Retention makes the room, although its own checkpoint finds none, and without waiting for
 * file.delete.delay.ms. */
static void test_retention_makes_room(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    r->config.retention_bytes = 12000;
    assert_true(rig_open(r));
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    sim_disk_fail(r->node, ROOM_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
    log_tend(r->log, log_end(r->log));
    assert_true(rig_run(r, 3000));
    sim_disk_heal(r->node);
    assert_true(rig_run(r, 1500));
    assert_false(log_dir_full(r->dir));
    assert_true(log_start(r->log) > 0);
    assert_true(rig_wait_durable(r) && rig_check_exact(r) && rig_close(r));
    rig_free(r);
}

/* Where partitions are many, all that fills the disk may be active segments. */
static void test_retention_of_the_active_makes_room(void **state)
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
    sim_disk_fail(r->node, ROOM_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, false);
    int64_t end = log_end(r->log);
    log_note_high_watermark(r->log, end);
    assert_true(rig_run(r, 6000) && log_dir_full(r->dir));
    sim_disk_fail(r->node, 1U << SIM_OPEN, ".log", 1, ERR_NO_SPACE, false); /* the next one's */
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

/* So does who deletes records, before the disk is found to be full or after. */
static void test_moved_start_makes_room(void **state)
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
        sim_disk_fail(r->node, ROOM_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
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

/* Nor does a partition that is deleted wait for a name of its directory. */
static void test_deletion_wants_no_room(void **state)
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

/* One without records has no directory at all, whatever is said first of its new name. */
static void test_deletion_of_nothing(void **state)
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

/* A crash while it is full: what was durable is there. */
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
        /* It opens, though there is no room still. */
        assert_true(rig_open(r) && rig_check(r));
        sim_disk_limit(r->node, 1 << 30);
        assert_true(rig_run(r, 3000));
        assert_int_equal(rig_append(r, 2, 300, -1), 0);
        assert_true(rig_wait_durable(r) && rig_check_exact(r) && rig_close(r));
        rig_free(r);
    }
}

/* A stop while it is full says so, leaves no clean marker and loses nothing durable. */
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
    /* Whether the few bytes of its checkpoints found room is chance. */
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

/* A part of a batch is in the file when the cut comes that drops it. */
static void test_cut_what_found_no_room(void **state)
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

/* A log that could not be closed for want of room is opened again in the same life: what was known
 * of it before it was cut is not taken for a promise. */
static void test_open_again_after_a_cut(void **state)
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
    sim_disk_fail(r->node, ROOM_OPS, NULL, 1, ERR_NO_SPACE, true);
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

/* The disk stays full until an append was refused 15 times. */
static void append_through(struct rig *r, int batches)
{
    int refused = 0;
    for (int i = 0; i < batches; i++) {
        int16_t error = rig_append(r, 1 + (int)rng_below(&r->rng, 3), rng_below(&r->rng, 300),
                                   (int)rng_below(&r->rng, RIG_PRODUCERS + 1) - 1);
        if (error == KAFKA_KAFKA_STORAGE_ERROR) {
            assert_false(log_failed(r->log));
            assert_true(rig_run(r, 200));
            if (++refused == 15) {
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

static void wait_for_room(struct rig *r)
{
    assert_true(rig_run(r, 2500));
    if (log_dir_full(r->dir)) {
        sim_disk_heal(r->node);
        assert_true(rig_run(r, 1500));
    }
    assert_true(rig_wait_durable(r));
}

/* A life that writes every kind of file. The k-th operation that takes room finds none, and when
 * `lasting` so do those of the next seconds. False when k was past the end. */
static bool live_with_no_room_at(uint64_t k, bool lasting)
{
    struct rig *r = rig_new(77);
    sim_disk_latency(r->node, SIM_WRITE, (struct sim_latency){.min_us = 500, .max_us = 5000});
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    sim_disk_fail(r->node, ROOM_OPS, NULL, k, ERR_NO_SPACE, lasting);
    append_through(r, 60);
    wait_for_room(r);
    log_note_high_watermark(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 70000));
    wait_for_room(r);
    rig_truncate(r, r->model.items[r->model.count / 2].base);
    append_through(r, 50);
    wait_for_room(r);
    log_advance_start(r->log, r->model.items[8].base);
    append_through(r, 30);
    assert_true(rig_run(r, 130000));
    wait_for_room(r);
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

static void test_no_room_anywhere(void **state)
{
    (void)state;
    int hits = 0;
    while (live_with_no_room_at((uint64_t)hits + 1, false)) {
        (void)live_with_no_room_at((uint64_t)hits + 1, true);
        hits++;
    }
    print_message("%d operations that take room\n", hits);
    assert_true(hits > 70);
}

/* A sync that finds no room has lost what it had taken: that is a broken disk. */
static void test_sync_without_room(void **state)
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

/* A disk that breaks while it is full: only who looks for room notices, since nothing is written.
 */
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

/* The same while a write is on its way that will find no room: nothing waits for some any more. */
static void test_no_room_after_the_end(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_run(r, 500)); /* nobody looks for room so soon */
    sim_disk_latency(r->node, SIM_WRITE, (struct sim_latency){10000, 10000, 0, 0});
    sim_disk_limit(r->node, sim_disk_used(r->node));
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_run(r, 1) && r->log->writer.busy);
    struct err_text text = {"somebody else's sync failed"};
    dir_fail(r->dir, ERR_IO, &text);
    assert_true(rig_run(r, 1000));
    assert_true(list_empty(&r->log->writer.batches));
    assert_int_equal(r->failed_news, 1);
    assert_int_equal(r->full_news, 0);
    rig_free(r);
}

/* An epoch that finds no room is held by its records alone: no checkpoint may tell the next opening
 * not to look at them. */
static void test_epoch_without_room(void **state)
{
    (void)state;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    log_dir_configure_checkpoints(r->dir, 100, 100);
    log_begin_epoch(r->log, r->epoch);
    assert_int_equal(rig_append(r, 2, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    sim_disk_fail(r->node, ROOM_OPS, "leader-epoch-checkpoint", 1, ERR_NO_SPACE, true);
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

/* A snapshot from before the segments that are left, the only one there is: what its producer wrote
 * since then it does not know, so it says nothing of him. */
static void test_old_snapshot_is_not_believed(void **state)
{
    (void)state;
    struct rig *r = rig_new(7);
    r->config.segment_bytes = 1000;
    assert_true(rig_open(r));
    assert_int_equal(rig_append(r, 1, 300, 0), 0);
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    log_dir_configure_checkpoints(r->dir, 100, 100);
    sim_disk_fail(r->node, ROOM_OPS, ".snapshot", 1, ERR_NO_SPACE, true);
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
        rig_truncate(r, 12); /* and with it the snapshot that the opening has made */
        assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    }
    assert_int_equal(rig_append(r, 1, 300, 0), 0);
    rig_free(r);
}

/* What lies below the start was deleted to make room, and the checkpoint that would say so finds
 * none: then the name of the segment that is left is all that tells where the log begins, also when
 * it is cut there. */
static void test_crash_in_a_cut_to_the_start(void **state)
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
        sim_disk_fail(r->node, ROOM_OPS, "checkpoint.tmp", 1, ERR_NO_SPACE, true);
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
        cmocka_unit_test(test_room_for_what_waits),
        cmocka_unit_test(test_others_are_told),
        cmocka_unit_test(test_retention_makes_room),
        cmocka_unit_test(test_retention_of_the_active_makes_room),
        cmocka_unit_test(test_moved_start_makes_room),
        cmocka_unit_test(test_deletion_wants_no_room),
        cmocka_unit_test(test_deletion_of_nothing),
        cmocka_unit_test(test_crash_while_full),
        cmocka_unit_test(test_close_while_full),
        cmocka_unit_test(test_no_room_anywhere),
        cmocka_unit_test(test_sync_without_room),
        cmocka_unit_test(test_breaks_while_full),
        cmocka_unit_test(test_no_room_after_the_end),
        cmocka_unit_test(test_epoch_without_room),
        cmocka_unit_test(test_old_snapshot_is_not_believed),
        cmocka_unit_test(test_open_again_after_a_cut),
        cmocka_unit_test(test_cut_what_found_no_room),
        cmocka_unit_test(test_crash_in_a_cut_to_the_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
