/* Tests ListOffsets lookups by timestamp against a reference model. Covers pending writes, a log
 * start offset inside a batch, and both rolled and active segments. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "broker/log/repair/damage.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static struct log_fixture *open_new_log(uint64_t seed, int32_t segment_bytes)
{
    struct log_fixture *fx = fixture_new(seed);
    fx->config.segment_bytes = segment_bytes;
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    return fx;
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct log_fixture *)lookup->ctx)->completed = true;
}

static struct log_lookup run_lookup(struct log_fixture *fx, int64_t timestamp_ms, int64_t limit)
{
    struct log_lookup lookup = {
        .timestamp_ms = timestamp_ms, .limit_offset = limit, .done = on_lookup, .ctx = fx};
    fx->completed = false;
    log_lookup(fx->log, &lookup);
    assert_true(fixture_wait(fx));
    if (lookup.error != ERR_NONE) {
        fail_msg("%s", lookup.text.text);
    }
    return lookup;
}

static int64_t look_up(struct log_fixture *fx, int64_t timestamp_ms, int64_t limit)
{
    return run_lookup(fx, timestamp_ms, limit).offset;
}

/* The log is offline by the time the search has passed the unreadable batches. */
static void test_lookup_on_failing_disk(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(9);
    struct log_lookup lookup = {
        .timestamp_ms = LOG_MAX_TIMESTAMP, .limit_offset = 3, .done = on_lookup, .ctx = fx};
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    assert_int_equal(fixture_append_at(fx, 3, 100, -1, 1000), 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    sim_disk_latency(fx->node, SIM_READ, (struct sim_latency){50000, 50000, 0, 0});
    sim_disk_fail(fx->node, 1U << SIM_READ | 1U << SIM_WRITE, ".log", 1, ERR_IO, true);
    fx->completed = false;
    log_lookup(fx->log, &lookup);
    assert_int_equal(fixture_append_at(fx, 1, 100, -1, 1000), 0);
    assert_true(fixture_wait(fx) && log_failed(fx->log));
    assert_int_equal(lookup.error, ERR_IO);
    fixture_free(fx);
}

/* A consumer that was told that no record matches would skip them all. */
static void test_lookup_in_unreadable_range(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(10);
    struct log_lookup lookup = {.limit_offset = 3, .done = on_lookup, .ctx = fx};
    fx->repairs_damage = true;
    assert_true(fixture_open(fx));
    assert_int_equal(fixture_append_at(fx, 3, 100, -1, 1000), 0);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    sim_disk_fail(fx->node, 1U << SIM_READ, ".log", 1, ERR_IO, true);
    fx->completed = false;
    log_lookup(fx->log, &lookup);
    assert_true(fixture_run(fx, 100) && log_damage_count(fx->log) == 1);
    log_damage_set_state(fx->log, 0, LOG_DAMAGE_NO_COPY);
    assert_true(fixture_wait(fx) && !log_failed(fx->log));
    assert_int_equal(lookup.error, ERR_IO);
    fixture_free(fx);
}

static void test_lookup(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(6, 5000);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(fixture_append_at(fx, 3, 100, -1, 1000 + i * 10), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    for (int round = 0; round < 2; round++) {
        assert_int_equal(look_up(fx, 0, INT64_MAX), 0);
        for (int i = 0; i < 60; i++) {
            assert_int_equal(look_up(fx, 1000 + i * 10, INT64_MAX), i * 3);
            assert_int_equal(look_up(fx, 1001 + i * 10, INT64_MAX), i * 3 + 1);
            assert_int_equal(look_up(fx, 1003 + i * 10, INT64_MAX), i == 59 ? -1 : i * 3 + 3);
        }
        assert_int_equal(look_up(fx, 1590, 177), -1);
        assert_int_equal(look_up(fx, 1002, 2), -1);
        assert_int_equal(run_lookup(fx, 1002, 3).leader_epoch, 0);
        assert_int_equal(look_up(fx, LOG_MAX_TIMESTAMP, INT64_MAX), 179);
        assert_int_equal(look_up(fx, LOG_MAX_TIMESTAMP, 150), 149);
        assert_true(fixture_close(fx) && fixture_open(fx));
    }
    fixture_free(fx);
}

/* A MAX_TIMESTAMP lookup reads only one segment. */
static void test_largest_of_many_segments(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(7, 1000);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(fixture_append_at(fx, 3, 100, -1, 1000 + i * 10), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    uint64_t before = sim_disk_segment_reads(fx->node);
    assert_int_equal(look_up(fx, LOG_MAX_TIMESTAMP, INT64_MAX), 299);
    assert_in_range(sim_disk_segment_reads(fx->node) - before, 1, 2);
    fixture_free(fx);
}

/* Returns the timestamp of the record at `offset`. The fixture gives the records of a batch
 * timestamps that increase by 1 ms. */
static int64_t timestamp_of(const struct fixture_batch *batch, int64_t offset)
{
    return batch->max_timestamp - (batch->last - offset);
}

/* Returns the first offset below `limit` with a timestamp of at least `timestamp_ms`, or -1. For
 * LOG_MAX_TIMESTAMP, returns the offset with the largest timestamp. */
static int64_t expected(const struct log_fixture *fx, int64_t timestamp_ms, int64_t limit)
{
    int64_t offset = -1;
    int64_t largest = -1;
    for (size_t i = 0; i < fx->model.count; i++) {
        const struct fixture_batch *batch = &fx->model.items[i];
        for (int64_t at = batch->base; at <= batch->last && at < limit; at++) {
            int64_t record_ms = timestamp_of(batch, at);
            if (at >= log_start(fx->log) && record_ms > largest) {
                largest = record_ms;
                offset = at;
                if (timestamp_ms != LOG_MAX_TIMESTAMP && record_ms >= timestamp_ms) {
                    return at;
                }
            }
        }
    }
    return timestamp_ms == LOG_MAX_TIMESTAMP ? offset : -1;
}

static void check(struct log_fixture *fx)
{
    int64_t end = log_end(fx->log);
    int64_t limit =
        rng_below(&fx->rng, 3) == 0 ? end : (int64_t)rng_below(&fx->rng, (uint64_t)end + 1);
    int64_t last = fx->model.count == 0 ? 1000 : fx->model.items[fx->model.count - 1].max_timestamp;
    int64_t range_ms = rng_below(&fx->rng, 2) == 0 ? 40 : last - 1000 + 1;
    int64_t timestamp_ms = rng_below(&fx->rng, 3) == 0
                               ? LOG_MAX_TIMESTAMP
                               : last + 10 - (int64_t)rng_below(&fx->rng, (uint64_t)range_ms);
    int64_t wanted = expected(fx, timestamp_ms, limit);
    int64_t got = look_up(fx, timestamp_ms, limit);
    if (got != wanted) {
        fail_msg("lookup of timestamp %lld below offset %lld in log [%lld, %lld) returned %lld, "
                 "expected %lld",
                 (long long)timestamp_ms, (long long)limit, (long long)log_start(fx->log),
                 (long long)end, (long long)got, (long long)wanted);
    }
}

static void test_while_it_is_written(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct log_fixture *fx = open_new_log(seed, seed % 3 == 0 ? 1 << 20 : 3000);
        fx->config.index_interval_bytes = 400;
        log_configure(fx->log, &fx->config);
        for (int i = 0; i < 120; i++) {
            uint64_t burst = rng_below(&fx->rng, 5) == 0 ? 20 : 3;
            for (uint64_t n = rng_below(&fx->rng, burst); n > 0; n--) {
                int records = 1 + (int)rng_below(&fx->rng, 4);
                int64_t drift_ms = seed % 2 == 0 ? 0 : (int64_t)fx->model.count * 3;
                int64_t at =
                    1000 + drift_ms + (int64_t)rng_below(&fx->rng, seed % 2 == 0 ? 1000 : 10);
                assert_int_equal(fixture_append_at(fx, records, rng_below(&fx->rng, 200), -1, at),
                                 0);
            }
            if (rng_below(&fx->rng, 20) == 0) {
                log_advance_start(
                    fx->log,
                    log_start(fx->log) +
                        (int64_t)rng_below(
                            &fx->rng, (uint64_t)(log_end(fx->log) - log_start(fx->log)) / 2 + 1));
            }
            check(fx);
        }
        assert_int_equal(fx->failed_events, 0);
        fixture_free(fx);
    }
}

/* A read error in the segment that contains the log start offset is reported. It must not be
 * mistaken for a concurrent deletion and retried forever. */
static void test_failure_where_the_log_begins(void **state)
{
    (void)state;
    for (int damaged = 0; damaged < 2; damaged++) {
        struct log_fixture *fx = open_new_log(5, 1 << 20);
        for (int i = 0; i < 10; i++) {
            assert_int_equal(fixture_append_at(fx, 2, 50, -1, 1000 + 10 * i), 0);
        }
        assert_true(fixture_wait_durable(fx));
        log_set_high_watermark(fx->log, log_end(fx->log));
        log_advance_start(fx->log, 5);
        if (damaged) {
            const char *path = "/data/logs/topic-3/00000000000000000000.log";
            assert_true(sim_disk_flip(fx->node, path, log_bytes(fx->log) - 1, 1));
        } else {
            sim_disk_fail(fx->node, 1U << SIM_READ, ".log", 1, ERR_IO, true);
        }
        struct log_lookup lookup = {
            .timestamp_ms = 1090, .limit_offset = INT64_MAX, .done = on_lookup, .ctx = fx};
        fx->completed = false;
        log_lookup(fx->log, &lookup);
        assert_true(fixture_wait(fx));
        assert_int_equal(lookup.error, damaged ? ERR_CORRUPT : ERR_IO);
        fixture_free(fx);
    }
}

/* A full disk can delay the truncation of a whole log. Meanwhile, timestamp lookups must not search
 * the segments that are about to be deleted. */
static void test_nothing_between_start_and_end(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(5, 1 << 20);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(fixture_append_at(fx, 2, 50, -1, 1000 + 10 * i), 0);
    }
    /* Reopen the log, so that no segment file is left open in the file cache. */
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    sim_disk_fail(fx->node, 1U << SIM_OPEN, "15.log", 1, ERR_NO_SPACE, true);
    log_truncate_fully(fx->log, 15);
    assert_true(fixture_run(fx, 500));
    assert_int_equal(look_up(fx, 1050, INT64_MAX), -1);
    assert_int_equal(look_up(fx, LOG_MAX_TIMESTAMP, INT64_MAX), -1);
    fixture_free(fx);
}

/* Lookups find every record even if the time index was truncated after a clean shutdown. */
static void test_short_time_index(void **state)
{
    (void)state;
    static const char path[] = "/data/logs/topic-3/00000000000000000000.timeindex";
    struct bytes times = {0};
    struct log_fixture *fx = open_new_log(9, 1 << 20);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(fixture_append_at(fx, 3, 100, -1, 1000 + i * 10), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_close(fx));
    assert_true(sim_disk_get(fx->node, path, &times));
    assert_true(times.size > 12);
    sim_disk_put(fx->node, path, times.data, 12);
    bytes_free(&times);
    assert_true(fixture_open(fx));
    assert_int_equal(look_up(fx, 1990, INT64_MAX), 297);
    fixture_free(fx);
}

enum { LONG_INDEX_BATCHES = 700, TIME_ENTRY_BYTES = 12 };
static const char LONG_TIME_INDEX[] = "/data/logs/topic-3/00000000000000000000.timeindex";

/* Returns a log whose closed first segment has an index entry for almost every batch. The batch at
 * offset i has the timestamp 1000 + 10 i. */
static struct log_fixture *open_log_with_long_index(void)
{
    struct log_fixture *fx = fixture_new(9);
    fx->config.segment_bytes = 1 << 20;
    fx->config.index_interval_bytes = 1;
    assert_true(fixture_open(fx));
    for (int i = 0; i < LONG_INDEX_BATCHES; i++) {
        assert_int_equal(fixture_append_at(fx, 1, 1500, -1, 1000 + i * 10), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    assert_true(fx->log->segment_count == 2 && fx->log->segments[0]->flushed);
    return fx;
}

/* A search that read the unreadable end of the index would fall back to scanning the segment. */
static void test_long_time_index_is_bisected(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log_with_long_index();
    for (int i = 0; i < LONG_INDEX_BATCHES; i++) {
        assert_int_equal(look_up(fx, 1000 + i * 10, INT64_MAX), i);
        assert_int_equal(look_up(fx, 991 + i * 10, INT64_MAX), i);
    }
    sim_disk_make_unreadable(fx->node, LONG_TIME_INDEX, 620 * TIME_ENTRY_BYTES, TIME_ENTRY_BYTES);
    uint64_t reads = sim_disk_segment_reads(fx->node);
    assert_int_equal(look_up(fx, 1000 + 330 * 10, INT64_MAX), 330);
    assert_in_range(sim_disk_segment_reads(fx->node) - reads, 1, 3);
    assert_int_equal(fx->dir->damage_stats.rebuilt_files, 0);
    fixture_free(fx);
}

/* Bursts and pauses make the search guess the wrong blocks. It must still start near the batch. */
static void test_uneven_timestamps(void **state)
{
    (void)state;
    enum { COUNT = 3000 };
    static int64_t times[COUNT];
    struct log_fixture *fx = fixture_new(9);
    fx->config.segment_bytes = 1 << 20;
    fx->config.index_interval_bytes = 1;
    assert_true(fixture_open(fx));
    for (int i = 0; i < COUNT; i++) {
        times[i] = i == 0 ? 1000 : times[i - 1] + (i % 700 < 3 ? 1000000 : i / 300 % 3 * 50 + 1);
        assert_int_equal(fixture_append_at(fx, 1, 320, -1, times[i]), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    assert_true(fx->log->segments[0]->flushed && fx->log->segments[0]->end_offset > COUNT / 2);
    for (int i = 0; i < COUNT; i++) {
        uint64_t reads = sim_disk_segment_reads(fx->node);
        assert_int_equal(look_up(fx, times[i], INT64_MAX), i);
        assert_in_range(sim_disk_segment_reads(fx->node) - reads, 1, 3);
    }
    assert_int_equal(fx->dir->damage_stats.rebuilt_files, 0);
    fixture_free(fx);
}

/* The index is read in blocks of 128 entries. */
static void test_damage_where_index_blocks_meet(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log_with_long_index();
    for (int at = 255 * TIME_ENTRY_BYTES; at < 257 * TIME_ENTRY_BYTES; at++) {
        for (int i = 254; i < 261; i++) {
            LOCAL_BYTES(intact);
            assert_true(sim_disk_get(fx->node, LONG_TIME_INDEX, &intact));
            assert_true(sim_disk_flip(fx->node, LONG_TIME_INDEX, at, (uint8_t)(1 << i % 8)));
            assert_int_equal(look_up(fx, 1000 + i * 10, INT64_MAX), i);
            assert_true(fixture_run(fx, 1000));
            sim_disk_put(fx->node, LONG_TIME_INDEX, intact.data, intact.size);
        }
    }
    assert_true(fx->dir->damage_stats.rebuilt_files > 0);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lookup),
        cmocka_unit_test(test_lookup_in_unreadable_range),
        cmocka_unit_test(test_lookup_on_failing_disk),
        cmocka_unit_test(test_largest_of_many_segments),
        SLOW_TEST(cmocka_unit_test(test_while_it_is_written)),
        cmocka_unit_test(test_failure_where_the_log_begins),
        cmocka_unit_test(test_nothing_between_start_and_end),
        cmocka_unit_test(test_short_time_index),
        cmocka_unit_test(test_long_time_index_is_bisected),
        cmocka_unit_test(test_uneven_timestamps),
        cmocka_unit_test(test_damage_where_index_blocks_meet),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
