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
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

/* If true, all appended batches have the same size. Truncated batches that reappear after a crash
 * then line up with the new batch boundaries and look valid. */
static bool same_size;

static bool append_some(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&fx->rng, FIXTURE_PRODUCERS + 1) - 1;
        int records = same_size ? 1 : 1 + (int)rng_below(&fx->rng, 3);
        size_t bytes = same_size ? 60 : 20 + rng_below(&fx->rng, 300);
        int16_t error = fixture_append(fx, records, bytes, producer);
        if (error == KAFKA_KAFKA_STORAGE_ERROR && !log_failed(fx->log)) {
            /* Producer state is being reloaded after a truncation; retry. */
            if (!fixture_run(fx, 1)) {
                return false;
            }
            i--;
            continue;
        }
        if (error != 0) {
            print_message("append: error %d\n", error);
            return false;
        }
        if (rng_below(&fx->rng, 3) == 0 && !fixture_run(fx, 1)) {
            return false;
        }
    }
    return !fx->crashed;
}

/* Restarts after a crash and checks that the log has the expected contents and accepts appends. */
static void resume(struct log_fixture *fx)
{
    fixture_restart(fx);
    bool opened = fixture_open(fx);
    if (!opened) {
        print_message("%s\n", fx->text.text);
    }
    assert_true(opened);
    assert_true(fixture_check(fx));
    assert_true(append_some(fx, 12));
    assert_true(fixture_wait_durable(fx));
    assert_true(fixture_check_exact(fx));
    assert_true(fixture_close(fx));
    assert_true(fixture_open(fx));
    assert_true(fx->found.clean_shutdown);
    assert_int_equal(fx->opened.recovered_bytes, 0);
    assert_int_equal(fx->opened.truncated_bytes, 0);
    assert_true(fixture_check_exact(fx));
}

static void test_random_crashes(void **state)
{
    (void)state;
    const char *count = getenv("LOG_SEEDS");
    uint64_t seeds = count == NULL ? 150 : strtoull(count, NULL, 10);
    for (uint64_t seed = 1; seed <= seeds; seed++) {
        struct log_fixture *fx = fixture_new(seed * 7919);
        same_size = seed % 3 == 0;
        if (seed % 2 == 0) {
            sim_disk_latency(
                fx->node, SIM_SYNC,
                (struct sim_latency){
                    .min_us = 100, .max_us = 3000, .slow_one_in = 3, .slow_us = 40000});
        }
        fx->config.segment_bytes = 1500 + (int32_t)rng_below(&fx->rng, 6000);
        if (rng_below(&fx->rng, 3) == 0) {
            fx->config.flush_messages = 1 + (int64_t)rng_below(&fx->rng, 20);
            fx->config.flush_ms = 50;
        }
        for (int run = 0; run < 4; run++) {
            fixture_crash_at(fx, 1 + rng_below(&fx->rng, 400),
                             rng_below(&fx->rng, 2) ? SIM_KILL : SIM_POWER);
            if (fx->log == NULL && (!fixture_open(fx) || !fixture_check(fx))) {
                if (!fx->crashed) {
                    print_message("seed %llu: %s\n", (unsigned long long)seed, fx->text.text);
                }
                assert_true(fx->crashed);
                fixture_restart(fx);
                continue;
            }
            while (!fx->crashed) {
                uint64_t action = rng_below(&fx->rng, 20);
                int64_t end = log_assigned_end(fx->log);
                if (action < 13) {
                    (void)append_some(fx, 1 + (int)rng_below(&fx->rng, 6));
                } else if (action == 13 && fx->model.count > 3) {
                    size_t at = fx->model.count - 1 - rng_below(&fx->rng, fx->model.count / 2);
                    if (fx->model.items[at].base >= log_start(fx->log)) {
                        fixture_truncate(fx, fx->model.items[at].base);
                    }
                } else if (action == 14 && end > log_start(fx->log)) {
                    log_advance_start(fx->log, log_start(fx->log) + 1);
                } else if (action == 15) {
                    log_set_high_watermark(fx->log, log_durable_end(fx->log));
                    (void)fixture_run(fx, 6000);
                } else if (action == 16) {
                    (void)fixture_run(fx, 61000);
                } else if (action == 17) {
                    (void)(fixture_wait_written(fx) && fixture_check_exact(fx));
                } else {
                    (void)fixture_run(fx, (int64_t)rng_below(&fx->rng, 30));
                }
            }
            fixture_restart(fx);
        }
        fixture_free(fx);
    }
}

static bool durable_past_truncation(void *ctx)
{
    return log_durable_end(((struct log_fixture *)ctx)->log) > 4;
}

/* An fsync that started before a truncation must not mark batches written after it as durable. */
static void test_sync_across_truncation(void **state)
{
    (void)state;
    static const struct sim_latency slow = {.min_us = 50000, .max_us = 50000};
    static const struct sim_latency fast = {.min_us = 100, .max_us = 100};
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct log_fixture *fx = fixture_new(seed);
        same_size = true;
        assert_true(fixture_open(fx));
        assert_true(append_some(fx, 4) && fixture_wait_durable(fx));
        assert_int_equal(log_end(fx->log), 4);
        sim_disk_latency(fx->node, SIM_SYNC, slow);
        assert_true(append_some(fx, 6) && fixture_wait_written(fx));
        assert_true(fixture_run(fx, 5)); /* The fsync is now in progress. */
        sim_disk_latency(fx->node, SIM_SYNC, fast);
        fixture_truncate(fx, 4);
        assert_true(fixture_run(fx, 5));
        assert_true(append_some(fx, 8));
        assert_true(sim_run_until(fx->sim, durable_past_truncation, fx, 1000, 0));
        fixture_crash(fx, SIM_POWER);
        resume(fx);
        fixture_free(fx);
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
static int64_t fill_segment(struct log_fixture *fx, int producer)
{
    int64_t before = 0;
    int64_t newest = 0;
    sim_disk_walk(fx->node, "/data/logs/topic-3", note_base, &before);
    for (newest = before; newest == before;) {
        assert_int_equal(fixture_append(fx, 1, 300, producer), 0);
        assert_true(fixture_wait_durable(fx));
        sim_disk_walk(fx->node, "/data/logs/topic-3", note_base, &newest);
    }
    assert_true(fixture_run(fx, 1000));
    return newest;
}

/* A crash interrupts the deletion of old segments, and recovery finishes deleting them. Recovery
 * must save their producer state in a producer snapshot, so that it survives further crashes. */
static void test_producer_state_of_deleted_segments(void **state)
{
    (void)state;
    char line[80];
    char path[80];
    struct log_fixture *fx = fixture_new(21);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    (void)fill_segment(fx, 0);
    int64_t between = fill_segment(fx, 1);
    int64_t last = fill_segment(fx, -1);
    fixture_crash(fx, SIM_POWER);
    snprintf(line, sizeof line, "0\n1\ntopic 3 %lld\n", (long long)last);
    sim_disk_put(fx->node, "/data/logs/log-start-offset-checkpoint", line, strlen(line));
    for (int i = 0; i < 2; i++) { /* Simulate a crash before these snapshots were written. */
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.snapshot",
                 (long long)(i == 0 ? between : last));
        assert_true(sim_disk_exists(fx->node, path));
        sim_disk_remove(fx->node, path);
    }
    fx->start = last;
    for (int crashes = 0; crashes < 3; crashes++) {
        fixture_restart(fx);
        assert_true(fixture_open(fx));
        assert_int_equal(log_start(fx->log), last);
        assert_true(fixture_check(fx));
        fx->next_sequence[1] = 1000;
        assert_int_equal(fixture_append(fx, 1, 10, 1), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
        fixture_crash(fx, SIM_POWER);
    }
    fixture_free(fx);
}

/* A crash can undo some segment deletions but not others if the file system has no journal.
 * Recovery must therefore accept missing segments below the log start offset. */
static void test_deletion_out_of_order(void **state)
{
    (void)state;
    char line[80];
    char path[80];
    struct log_fixture *fx = fixture_new(24);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    (void)fill_segment(fx, 0);
    int64_t second = fill_segment(fx, 0);
    (void)fill_segment(fx, 0);
    int64_t start = fill_segment(fx, 0);
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 6000)); /* Wait for the high watermark checkpoint. */
    fixture_crash(fx, SIM_POWER);
    snprintf(line, sizeof line, "0\n1\ntopic 3 %lld\n", (long long)start);
    sim_disk_put(fx->node, "/data/logs/log-start-offset-checkpoint", line, strlen(line));
    snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.log", (long long)second);
    sim_disk_remove(fx->node, path);
    fx->start = start;
    fixture_restart(fx);
    if (!fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
    assert_int_equal(log_start(fx->log), start);
    assert_true(fixture_check(fx));
    fixture_free(fx);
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
    struct log_fixture *fx = fixture_new(24);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    for (int i = 0; i < 4; i++) {
        int64_t base = i == 0 ? 0 : fx->log->segments[i]->base_offset;
        if (i < 2) {
            snprintf(paths[i], sizeof paths[i], "/data/logs/topic-3/%020lld.log", (long long)base);
        }
        (void)fill_segment(fx, 0);
    }
    int64_t end = log_end(fx->log);
    assert_true(sim_disk_get(fx->node, paths[0], &first));
    sim_disk_fail(fx->node, 1U << SIM_WRITE, "checkpoint", 1, ERR_NO_SPACE, true);
    disk_space_mark_full(fx->dir, &full);
    log_advance_start(fx->log, fx->log->segments[3]->base_offset);
    while (sim_disk_exists(fx->node, paths[1])) {
        if (sim_disk_exists(fx->node, paths[0])) {
            syncs = sim_disk_ops_of(fx->node, SIM_SYNC_DIR);
        }
        assert_true(sim_step(fx->sim));
    }
    bool ordered = sim_disk_ops_of(fx->node, SIM_SYNC_DIR) > syncs;
    fixture_crash(fx, SIM_KILL);
    if (!ordered) {
        sim_disk_put(fx->node, paths[0], first.data, first.size);
    }
    bytes_free(&first);
    fixture_restart(fx);
    if (!fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
    assert_int_equal(log_end(fx->log), end);
    fixture_free(fx);
}

/* Recovery restores a producer that has no snapshot and whose only batch spans the log start
 * offset. */
static void test_producer_at_the_start(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(22);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    assert_int_equal(fixture_append(fx, 10, 10, 0), 0);
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, 10);
    log_advance_start(fx->log, 5);
    /* Wait until the periodic offset checkpoint files have been written. */
    assert_true(fixture_run(fx, 70000));
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_start(fx->log), 5);
    fx->next_sequence[0] = 11;
    assert_int_equal(fixture_append(fx, 1, 10, 0), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    fixture_free(fx);
}

/* Shutdown cancels log recovery, and the next start still recovers the log. */
static void test_stop_while_recovering(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(23);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    assert_true(append_some(fx, 200) && fixture_wait_durable(fx));
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    uint64_t before = sim_disk_segment_reads(fx->node);
    log_dir_begin_shutdown(fx->dir);
    assert_false(fixture_open_log(fx));
    assert_int_equal(fx->opened.error, ERR_CANCELLED);
    assert_int_equal(sim_disk_segment_reads(fx->node), before);
    assert_true(fixture_close_dir(fx));
    assert_true(fixture_open(fx));
    assert_false(fx->found.clean_shutdown);
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_sync_across_truncation),
        cmocka_unit_test(test_producer_state_of_deleted_segments),
        cmocka_unit_test(test_deletion_out_of_order),
        cmocka_unit_test(test_deletion_order_on_full_disk),
        cmocka_unit_test(test_producer_at_the_start),
        cmocka_unit_test(test_stop_while_recovering),
        SLOW_TEST(cmocka_unit_test(test_random_crashes)),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
