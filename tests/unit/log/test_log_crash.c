/* Tests crash recovery with random workloads and with specific races. The log must reopen, keep all
 * durable batches and accept appends. See also test_log_crash_points.c. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/unit/log/rig.h"

/* With equal batch sizes, stale data from an unsynced truncation lines up with new batch
 * boundaries. */
static bool same_size;

static bool append_some(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&r->rng, RIG_PRODUCERS + 1) - 1;
        int records = same_size ? 1 : 1 + (int)rng_below(&r->rng, 3);
        size_t bytes = same_size ? 60 : 20 + rng_below(&r->rng, 300);
        int16_t error = rig_append(r, records, bytes, producer);
        if (error == KAFKA_KAFKA_STORAGE_ERROR && !log_failed(r->log)) {
            /* Producer state is being reloaded after a truncation; retry. */
            if (!rig_run(r, 1)) {
                return false;
            }
            i--;
            continue;
        }
        if (error != 0) {
            print_message("append: error %d\n", error);
            return false;
        }
        if (rng_below(&r->rng, 3) == 0 && !rig_run(r, 1)) {
            return false;
        }
    }
    return !r->crashed;
}

/* Restarts after a crash and checks that the log has the expected contents and accepts appends. */
static void resume(struct rig *r)
{
    rig_restart(r);
    bool opened = rig_open(r);
    if (!opened) {
        print_message("%s\n", r->text.text);
    }
    assert_true(opened);
    assert_true(rig_check(r));
    assert_true(append_some(r, 12));
    assert_true(rig_wait_durable(r));
    assert_true(rig_check_exact(r));
    assert_true(rig_close(r));
    assert_true(rig_open(r));
    assert_true(r->found.clean_shutdown);
    assert_int_equal(r->opened.recovered_bytes, 0);
    assert_int_equal(r->opened.cut_bytes, 0);
    assert_true(rig_check_exact(r));
}

static void test_random_crashes(void **state)
{
    (void)state;
    const char *count = getenv("LOG_SEEDS");
    uint64_t seeds = count == NULL ? 150 : strtoull(count, NULL, 10);
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct rig *r = rig_new(seed * 7919);
        same_size = seed % 3 == 0;
        if (seed % 2 == 0) {
            sim_disk_latency(
                r->node, SIM_SYNC,
                (struct sim_latency){
                    .min_us = 100, .max_us = 3000, .slow_one_in = 3, .slow_us = 40000});
        }
        r->config.segment_bytes = 1500 + (int32_t)rng_below(&r->rng, 6000);
        if (rng_below(&r->rng, 3) == 0) {
            r->config.flush_messages = 1 + (int64_t)rng_below(&r->rng, 20);
            r->config.flush_ms = 50;
        }
        for (int run = 0; run < 4; run++) {
            rig_crash_at(r, 1 + rng_below(&r->rng, 400),
                         rng_below(&r->rng, 2) ? SIM_KILL : SIM_POWER);
            if (r->log == NULL && (!rig_open(r) || !rig_check(r))) {
                if (!r->crashed) {
                    print_message("seed %llu: %s\n", (unsigned long long)seed, r->text.text);
                }
                assert_true(r->crashed);
                rig_restart(r);
                continue;
            }
            while (!r->crashed) {
                uint64_t action = rng_below(&r->rng, 20);
                int64_t end = log_assigned_end(r->log);
                if (action < 13) {
                    (void)append_some(r, 1 + (int)rng_below(&r->rng, 6));
                } else if (action == 13 && r->model.count > 3) {
                    size_t at = r->model.count - 1 - rng_below(&r->rng, r->model.count / 2);
                    if (r->model.items[at].base >= log_start(r->log)) {
                        rig_truncate(r, r->model.items[at].base);
                    }
                } else if (action == 14 && end > log_start(r->log)) {
                    log_advance_start(r->log, log_start(r->log) + 1);
                } else if (action == 15) {
                    log_note_high_watermark(r->log, log_durable_end(r->log));
                    (void)rig_run(r, 6000);
                } else if (action == 16) {
                    (void)rig_run(r, 61000);
                } else if (action == 17) {
                    (void)(rig_wait_written(r) && rig_check_exact(r));
                } else {
                    (void)rig_run(r, (int64_t)rng_below(&r->rng, 30));
                }
            }
            rig_restart(r);
        }
        rig_free(r);
    }
}

static bool durable_past_truncation(void *ctx)
{
    return log_durable_end(((struct rig *)ctx)->log) > 4;
}

/* An fsync that started before a truncation must not mark batches written after it as durable. */
static void test_sync_across_truncation(void **state)
{
    (void)state;
    static const struct sim_latency slow = {.min_us = 50000, .max_us = 50000};
    static const struct sim_latency fast = {.min_us = 100, .max_us = 100};
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct rig *r = rig_new(seed);
        same_size = true;
        assert_true(rig_open(r));
        assert_true(append_some(r, 4) && rig_wait_durable(r));
        assert_int_equal(log_end(r->log), 4);
        sim_disk_latency(r->node, SIM_SYNC, slow);
        assert_true(append_some(r, 6) && rig_wait_written(r));
        assert_true(rig_run(r, 5)); /* The fsync is now in progress. */
        sim_disk_latency(r->node, SIM_SYNC, fast);
        rig_truncate(r, 4);
        assert_true(rig_run(r, 5));
        assert_true(append_some(r, 8));
        assert_true(sim_run_until(r->sim, durable_past_truncation, r, 1000, 0));
        rig_crash(r, SIM_POWER);
        resume(r);
        rig_free(r);
    }
}

static void note_base(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    int64_t *newest = ctx;
    const char *name = strrchr(path, '/') + 1;
    (void)data;
    (void)size;
    if (strlen(name) == 24 && strcmp(name + 20, ".log") == 0) {
        *newest = strtoll(name, NULL, 10);
    }
}

/* Appends until a new segment file exists, and returns its base offset. */
static int64_t fill_segment(struct rig *r, int producer)
{
    int64_t before = 0;
    int64_t newest = 0;
    sim_disk_walk(r->node, "/data/logs/topic-3", note_base, &before);
    for (newest = before; newest == before;) {
        assert_int_equal(rig_append(r, 1, 300, producer), 0);
        assert_true(rig_wait_durable(r));
        sim_disk_walk(r->node, "/data/logs/topic-3", note_base, &newest);
    }
    assert_true(rig_run(r, 1000));
    return newest;
}

/* Recovery completes an interrupted segment deletion. The producer state from those segments is
 * then only in the snapshot that recovery writes, and must survive further crashes. */
static void test_producer_state_of_deleted_segments(void **state)
{
    (void)state;
    char line[80];
    char path[80];
    struct rig *r = rig_new(21);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    (void)fill_segment(r, 0);
    int64_t between = fill_segment(r, 1);
    int64_t last = fill_segment(r, -1);
    rig_crash(r, SIM_POWER);
    snprintf(line, sizeof line, "0\n1\ntopic 3 %lld\n", (long long)last);
    sim_disk_put(r->node, "/data/logs/log-start-offset-checkpoint", line, strlen(line));
    for (int i = 0; i < 2; i++) { /* Simulate a crash before these snapshots were written. */
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.snapshot",
                 (long long)(i == 0 ? between : last));
        assert_true(sim_disk_exists(r->node, path));
        sim_disk_remove(r->node, path);
    }
    r->start = last;
    for (int crashes = 0; crashes < 3; crashes++) {
        rig_restart(r);
        assert_true(rig_open(r));
        assert_int_equal(log_start(r->log), last);
        assert_true(rig_check(r));
        r->next_sequence[1] = 1000;
        assert_int_equal(rig_append(r, 1, 10, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
        rig_crash(r, SIM_POWER);
    }
    rig_free(r);
}

/* After a crash, a file system without a journal may keep any subset of the deleted segments below
 * the log start offset. */
static void test_deletion_out_of_order(void **state)
{
    (void)state;
    char line[80];
    char path[80];
    struct rig *r = rig_new(24);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    (void)fill_segment(r, 0);
    int64_t second = fill_segment(r, 0);
    (void)fill_segment(r, 0);
    int64_t start = fill_segment(r, 0);
    log_note_high_watermark(r->log, log_end(r->log));
    assert_true(rig_run(r, 6000)); /* Wait for the high watermark checkpoint. */
    rig_crash(r, SIM_POWER);
    snprintf(line, sizeof line, "0\n1\ntopic 3 %lld\n", (long long)start);
    sim_disk_put(r->node, "/data/logs/log-start-offset-checkpoint", line, strlen(line));
    snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.log", (long long)second);
    sim_disk_remove(r->node, path);
    r->start = start;
    rig_restart(r);
    if (!rig_open(r)) {
        fail_msg("%s", r->text.text);
    }
    assert_int_equal(log_start(r->log), start);
    assert_true(rig_check(r));
    rig_free(r);
}

/* On a full disk the log start offset cannot be checkpointed, so segments must be deleted durably
 * in offset order. */
static void test_deletion_order_on_full_disk(void **state)
{
    (void)state;
    char paths[2][80];
    uint64_t syncs = 0;
    struct bytes first = {0};
    const struct err_text full = {"injected by the test"};
    struct rig *r = rig_new(24);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    for (int i = 0; i < 4; i++) {
        int64_t base = i == 0 ? 0 : r->log->segments[i]->base_offset;
        if (i < 2) {
            snprintf(paths[i], sizeof paths[i], "/data/logs/topic-3/%020lld.log", (long long)base);
        }
        (void)fill_segment(r, 0);
    }
    int64_t end = log_end(r->log);
    assert_true(sim_disk_get(r->node, paths[0], &first));
    sim_disk_fail(r->node, 1U << SIM_WRITE, "checkpoint", 1, ERR_NO_SPACE, true);
    dir_full(r->dir, &full);
    log_advance_start(r->log, r->log->segments[3]->base_offset);
    while (sim_disk_exists(r->node, paths[1])) {
        if (sim_disk_exists(r->node, paths[0])) {
            syncs = sim_disk_ops_of(r->node, SIM_SYNC_DIR);
        }
        assert_true(sim_step(r->sim));
    }
    bool ordered = sim_disk_ops_of(r->node, SIM_SYNC_DIR) > syncs;
    rig_crash(r, SIM_KILL);
    if (!ordered) {
        sim_disk_put(r->node, paths[0], first.data, first.size);
    }
    bytes_free(&first);
    rig_restart(r);
    if (!rig_open(r)) {
        fail_msg("%s", r->text.text);
    }
    assert_int_equal(log_end(r->log), end);
    rig_free(r);
}

/* Recovery restores a producer that has no snapshot and whose only batch spans the log start
 * offset. */
static void test_producer_at_the_start(void **state)
{
    (void)state;
    struct rig *r = rig_new(22);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    assert_int_equal(rig_append(r, 10, 10, 0), 0);
    assert_true(rig_wait_durable(r));
    log_note_high_watermark(r->log, 10);
    log_advance_start(r->log, 5);
    assert_true(rig_run(r, 70000)); /* Wait for the checkpoints. */
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open(r));
    assert_int_equal(log_start(r->log), 5);
    r->next_sequence[0] = 11;
    assert_int_equal(rig_append(r, 1, 10, 0), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    rig_free(r);
}

/* Shutdown cancels log recovery, and the next start still recovers the log. */
static void test_stop_while_recovering(void **state)
{
    (void)state;
    struct rig *r = rig_new(23);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    assert_true(append_some(r, 200) && rig_wait_durable(r));
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open_dir(r));
    uint64_t before = sim_disk_segment_reads(r->node);
    log_dir_hurry(r->dir);
    assert_false(rig_open_log(r));
    assert_int_equal(r->opened.error, ERR_CANCELLED);
    assert_int_equal(sim_disk_segment_reads(r->node), before);
    assert_true(rig_close_dir(r));
    assert_true(rig_open(r));
    assert_false(r->found.clean_shutdown);
    assert_true(rig_check(r));
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sync_across_truncation),
        cmocka_unit_test(test_producer_state_of_deleted_segments),
        cmocka_unit_test(test_deletion_out_of_order),
        cmocka_unit_test(test_deletion_order_on_full_disk),
        cmocka_unit_test(test_producer_at_the_start),
        cmocka_unit_test(test_stop_while_recovering),
        cmocka_unit_test(test_random_crashes),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
