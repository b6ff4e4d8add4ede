/* Tests the scrubber of a log directory. Damage is placed on the simulated disk only, so a reader
 * that uses the page cache would not find it. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include <stdio.h>
#include <string.h>

#include "broker/log/log_internal.h"
#include "broker/log/scrub/scrubber.h"
#include "tests/sim/env/sim_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

#define POSITION_FILE "/data/logs/.barnabas-scrub"

enum { FAST = 64 << 20, SLOW = 16000, HOUR_MS = 3600000, PATH_BYTES = 128 };

static void on_change(void *ctx, struct log *log)
{
    (void)ctx;
    (void)log;
}

static void on_failed(void *ctx, struct log *log, enum err error, const struct err_text *text)
{
    (void)ctx;
    (void)log;
    fail_msg("the log failed with %s: %s", err_name(error), text->text);
}

static void on_done(void *ctx, enum err error, const struct err_text *text)
{
    struct log_fixture *fx = ctx;
    (void)text;
    fx->error = error;
    fx->completed = true;
}

static void on_deleted(void *ctx, enum err error)
{
    on_done(ctx, error, NULL);
}

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    (void)log;
    on_done(ctx, opened->error, NULL);
}

static void open_partition(struct log_fixture *fx, int32_t partition)
{
    static const struct log_events events = {.written = on_change,
                                             .durable = on_change,
                                             .failed = on_failed,
                                             .full = on_change,
                                             .damaged = on_change};
    fx->completed = false;
    fx->log = log_open(fx->dir, "topic", partition, &fx->topic_id, &fx->config, ENV_WORKER_APPEND,
                       ENV_WORKER_COMMIT, &events, on_opened, fx);
    assert_true(fixture_wait(fx));
}

static void append(struct log_fixture *fx, int count)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(fixture_append(fx, 1, 100 + rng_below(&fx->rng, 300), -1), 0);
    }
    assert_true(fixture_wait_durable(fx));
}

/* Returns a log of several rolled segments and an active one. */
static struct log_fixture *open_log(int batches)
{
    struct log_fixture *fx = fixture_new(1);
    assert_true(fixture_open_dir(fx));
    open_partition(fx, 3);
    append(fx, batches);
    fixture_run(fx, 1000);
    return fx;
}

static void configure(struct log_fixture *fx, int64_t bytes_per_second, int64_t pause_ms)
{
    log_dir_configure_scrubber(fx->dir, &(struct log_scrub_config){bytes_per_second, pause_ms});
}

static int64_t passes(const struct log_fixture *fx)
{
    return log_dir_scrub_progress(fx->dir).passes_completed;
}

static void run_to_end_of_pass(struct log_fixture *fx)
{
    int64_t before = passes(fx);
    for (int steps = 0; passes(fx) == before; steps++) {
        assert_true(steps < 1000000 && sim_step(fx->sim));
    }
}

static void scrub_once(struct log_fixture *fx, int64_t bytes_per_second)
{
    configure(fx, bytes_per_second, 0);
    run_to_end_of_pass(fx);
    configure(fx, 0, 0);
}

static const char *file_of(const struct log *log, size_t segment, const char *suffix)
{
    static char path[PATH_BYTES];
    snprintf(path, sizeof path, "%s/%020lld%s", log->path,
             (long long)log->segments[segment]->base_offset, suffix);
    return path;
}

/* The slow rate makes many batches the first of their step. */
static void test_damage_on_disk_is_repaired_from_the_page_cache(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(40);
    int64_t flips = 0;
    assert_true(fx->log->segment_count > 2);
    for (size_t i = 0; i < fx->log->segment_count; i++) {
        const char *path = file_of(fx->log, i, ".log");
        for (int64_t at = 0; at < fx->log->segments[i]->size; at += at < 70 ? 1 : 97) {
            int intact = sim_disk_stored_byte(fx->node, path, at);
            assert_true(sim_disk_flip_bit(fx->node, path, at, 0x10, false));
            scrub_once(fx, ++flips % 2 == 0 ? FAST : SLOW);
            assert_int_equal(log_damage_count(fx->log), 1);
            const struct log_damage *range = log_damage_at(fx->log, 0);
            assert_int_equal(range->segment_base_offset, fx->log->segments[i]->base_offset);
            assert_in_range(at, range->position, range->position + range->size - 1);
            fx->completed = false;
            log_repair_locally(fx->log, range->first_offset, on_done, fx);
            assert_true(fixture_wait(fx));
            assert_int_equal(sim_disk_stored_byte(fx->node, path, at), intact);
        }
    }
    scrub_once(fx, FAST);
    assert_int_equal(log_dir_damage_stats(fx->dir).found, flips);
    fixture_free(fx);
}

static void test_unreadable_sectors_are_damage(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(40);
    sim_disk_make_unreadable(fx->node, file_of(fx->log, 0, ".log"), 512, 512);
    assert_true(sim_disk_flip_bit(fx->node, file_of(fx->log, 1, ".log"), 100, 1, false));
    scrub_once(fx, SLOW);
    scrub_once(fx, SLOW); /* Listed ranges neither stop a pass nor count again. */
    assert_int_equal(log_damage_count(fx->log), 2);
    assert_int_equal(log_dir_damage_stats(fx->dir).found, 2);
    assert_false(log_dir_failed(fx->dir));
    assert_false(sim_disk_exists(fx->node, "/data/logs/" DIR_WRITE_FAILED_FILE));
    append(fx, 1);
    fixture_free(fx);
}

static void test_derived_files_are_rebuilt(void **state)
{
    (void)state;
    static const char *const suffixes[] = {".index", ".timeindex", ".snapshot"};
    struct log_fixture *fx = open_log(40);
    for (int64_t i = 0; i < 3; i++) {
        const char *path = file_of(fx->log, 1, suffixes[i]);
        int intact = sim_disk_stored_byte(fx->node, path, 7);
        assert_true(sim_disk_flip_bit(fx->node, path, 7, 1, false));
        scrub_once(fx, SLOW);
        fixture_run(fx, 1000);
        assert_int_equal(sim_disk_stored_byte(fx->node, path, 7), intact);
        assert_int_equal(log_dir_damage_stats(fx->dir).rebuilt_files, 2 * i + 1);

        sim_disk_make_unreadable(fx->node, path, 0, 8);
        scrub_once(fx, SLOW);
        fixture_run(fx, 1000);
        assert_int_equal(sim_disk_stored_byte(fx->node, path, 7), intact);
        assert_int_equal(log_dir_damage_stats(fx->dir).rebuilt_files, 2 * i + 2);
    }
    fixture_free(fx);
}

static void test_rate_pause_and_page_cache(void **state)
{
    (void)state;
    enum { RATE = 1 << 20 };
    struct log_fixture *fx = fixture_new(1);
    fx->config.segment_bytes = 1 << 20;
    assert_true(fixture_open_dir(fx));
    open_partition(fx, 3);
    append(fx, 10000);
    fixture_run(fx, 1000);
    assert_true(sim_disk_evict(fx->node, file_of(fx->log, 0, ".log")));
    assert_false(log_dir_scrub_progress(fx->dir).enabled);
    configure(fx, RATE, 0);
    fixture_run(fx, 1000);
    struct log_scrub_progress progress = log_dir_scrub_progress(fx->dir);
    assert_true(progress.enabled && progress.running);
    assert_in_range(progress.checked_bytes, RATE / 3, RATE + RATE / 8);
    assert_int_equal(progress.total_bytes, log_bytes(fx->log));

    configure(fx, 0, 0);
    fixture_run(fx, 100);
    uint64_t reads = sim_disk_segment_reads(fx->node);
    fixture_run(fx, 60000);
    assert_int_equal(sim_disk_segment_reads(fx->node), reads);

    configure(fx, RATE, HOUR_MS);
    run_to_end_of_pass(fx);
    progress = log_dir_scrub_progress(fx->dir);
    assert_false(progress.running);
    assert_int_equal(progress.checked_bytes, log_bytes(fx->log));
    assert_int_equal(progress.last_completed_ms, env_wall_ms(fx->env));
    assert_true(sim_disk_find(&fx->node->disk, file_of(fx->log, 0, ".log"))->evicted_end > 0);
    fixture_run(fx, HOUR_MS - 1000);
    assert_false(log_dir_scrub_progress(fx->dir).running);
    fixture_run(fx, 2000);
    assert_true(log_dir_scrub_progress(fx->dir).running);
    fixture_free(fx);
}

static void restart(struct log_fixture *fx, bool cleanly)
{
    if (cleanly) {
        assert_true(fixture_close(fx));
    }
    fixture_crash(fx, SIM_KILL);
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    open_partition(fx, 3);
    configure(fx, SLOW, HOUR_MS);
    fixture_run(fx, 100);
}

static void test_restart_keeps_the_position(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(400);
    configure(fx, SLOW, 0);
    for (int cleanly = 0; cleanly < 2; cleanly++) {
        fixture_run(fx, 100000);
        int64_t checked = log_dir_scrub_progress(fx->dir).checked_bytes;
        assert_in_range(checked, 30000, log_bytes(fx->log) - 1);
        restart(fx, cleanly);
        assert_in_range(log_dir_scrub_progress(fx->dir).checked_bytes, checked - 12000, checked);
    }
    run_to_end_of_pass(fx);
    struct log_scrub_progress before = log_dir_scrub_progress(fx->dir);
    assert_int_equal(before.checked_bytes, log_bytes(fx->log));
    restart(fx, true);
    fixture_run(fx, HOUR_MS / 2);
    assert_false(log_dir_scrub_progress(fx->dir).running);
    assert_int_equal(log_dir_scrub_progress(fx->dir).last_completed_ms, before.last_completed_ms);
    assert_int_equal(passes(fx), 1);

    assert_true(sim_disk_flip(fx->node, POSITION_FILE, 4, 1));
    restart(fx, false);
    assert_int_equal(log_dir_scrub_progress(fx->dir).last_completed_ms, -1);
    fixture_free(fx);
}

static void test_changing_log_is_not_mistaken_for_damage(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log(40);
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.backoff_ms = 10;
    cleaner.dedupe_buffer_bytes = 1 << 20;
    log_dir_configure_cleaner(fx->dir, &cleaner);
    fx->keyed = true;
    fx->config.compacted = true;
    fx->config.min_cleanable_dirty_ratio = 0.01;
    log_configure(fx->log, &fx->config);
    sim_disk_latency(fx->node, SIM_READ, (struct sim_latency){5, 100, 5, 30000});
    sim_disk_latency(fx->node, SIM_OPEN, (struct sim_latency){5, 100, 5, 30000});
    for (int i = 0; i < 1500; i++) {
        configure(fx, rng_below(&fx->rng, 2) == 0 ? FAST : SLOW, 0);
        append(fx, 1 + (int)rng_below(&fx->rng, 20));
        log_set_high_watermark(fx->log, log_end(fx->log) - 30);
        fixture_run(fx, (int64_t)rng_below(&fx->rng, 30));
        if (rng_below(&fx->rng, 4) == 0 && log_end(fx->log) - 20 > fx->log->high_watermark) {
            log_truncate(fx->log, log_end(fx->log) - (int64_t)rng_below(&fx->rng, 20));
        } else if (rng_below(&fx->rng, 20) == 0 && fx->log->high_watermark > log_start(fx->log)) {
            log_advance_start(fx->log, fx->log->high_watermark);
        }
        fixture_clear_model(fx);
    }
    assert_true(passes(fx) > 10);
    assert_int_equal(log_dir_damage_stats(fx->dir).found, 0);
    assert_int_equal(log_dir_damage_stats(fx->dir).rebuilt_files, 0);
    fixture_free(fx);
}

static void test_pass_reaches_every_partition(void **state)
{
    (void)state;
    enum { PARTITIONS = 300 };
    struct log *logs[PARTITIONS];
    struct log_fixture *fx = fixture_new(1);
    assert_true(fixture_open_dir(fx));
    log_dir_limit_open_files(fx->dir, OPEN_FILES_MIN);
    for (int i = 0; i < PARTITIONS; i++) {
        open_partition(fx, i);
        fixture_clear_model(fx);
        append(fx, 2);
        logs[i] = fx->log;
        assert_true(sim_disk_flip_bit(fx->node, file_of(fx->log, 0, ".log"), 100, 1, false));
    }
    /* The first partition grows faster than it is checked, and the second is deleted as soon as the
     * scrubber has reached it. */
    fx->log = logs[0];
    configure(fx, SLOW, 0);
    for (int rounds = 0; log_damage_count(logs[1]) == 0; rounds++) {
        assert_true(rounds < 200);
        fixture_clear_model(fx);
        append(fx, 20);
        fixture_run(fx, 500);
    }
    fx->completed = false;
    log_delete(logs[1], on_deleted, fx);
    assert_true(fixture_wait(fx));
    configure(fx, FAST, 0);
    while (passes(fx) == 0) {
        assert_true(sim_step(fx->sim));
        assert_in_range(sim_disk_open_files(fx->node), 1, OPEN_FILES_MIN + 8);
    }
    sim_node_crash(fx->node, SIM_KILL);
    for (int i = 2; i < PARTITIONS; i++) {
        assert_int_equal(log_damage_count(logs[i]), 1);
        log_free(logs[i]);
    }
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_damage_on_disk_is_repaired_from_the_page_cache),
        cmocka_unit_test(test_unreadable_sectors_are_damage),
        cmocka_unit_test(test_derived_files_are_rebuilt),
        cmocka_unit_test(test_rate_pause_and_page_cache),
        cmocka_unit_test(test_restart_keeps_the_position),
        SLOW_TEST(cmocka_unit_test(test_changing_log_is_not_mistaken_for_damage)),
        cmocka_unit_test(test_pass_reaches_every_partition),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
