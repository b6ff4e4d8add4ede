/* Tests ListOffsets lookups by timestamp against a reference model. Covers pending writes, a log
 * start offset inside a batch, and both rolled and active segments. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/log/rig.h"

static struct rig *opened_rig(uint64_t seed, int32_t segment_bytes)
{
    struct rig *r = rig_new(seed);
    r->config.segment_bytes = segment_bytes;
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    return r;
}

static void on_lookup(struct log_lookup *lookup)
{
    ((struct rig *)lookup->ctx)->answered = true;
}

static struct log_lookup run_lookup(struct rig *r, int64_t timestamp_ms, int64_t limit)
{
    struct log_lookup lookup = {
        .timestamp_ms = timestamp_ms, .limit_offset = limit, .done = on_lookup, .ctx = r};
    r->answered = false;
    log_lookup(r->log, &lookup);
    assert_true(rig_wait_answer(r));
    if (lookup.error != ERR_NONE) {
        fail_msg("%s", lookup.text.text);
    }
    return lookup;
}

static int64_t look_up(struct rig *r, int64_t timestamp_ms, int64_t limit)
{
    return run_lookup(r, timestamp_ms, limit).offset;
}

static void test_lookup(void **state)
{
    (void)state;
    struct rig *r = opened_rig(6, 5000);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(rig_append_at(r, 3, 100, -1, 1000 + i * 10), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    for (int round = 0; round < 2; round++) {
        assert_int_equal(look_up(r, 0, INT64_MAX), 0);
        for (int i = 0; i < 60; i++) {
            assert_int_equal(look_up(r, 1000 + i * 10, INT64_MAX), i * 3);
            assert_int_equal(look_up(r, 1001 + i * 10, INT64_MAX), i * 3 + 1);
            assert_int_equal(look_up(r, 1003 + i * 10, INT64_MAX), i == 59 ? -1 : i * 3 + 3);
        }
        assert_int_equal(look_up(r, 1590, 177), -1);
        assert_int_equal(look_up(r, 1002, 2), -1);
        assert_int_equal(run_lookup(r, 1002, 3).leader_epoch, 0);
        assert_int_equal(look_up(r, LOG_MAX_TIMESTAMP, INT64_MAX), 179);
        assert_int_equal(look_up(r, LOG_MAX_TIMESTAMP, 150), 149);
        assert_true(rig_close(r) && rig_open(r));
    }
    rig_free(r);
}

/* A MAX_TIMESTAMP lookup reads only one segment. */
static void test_largest_of_many_segments(void **state)
{
    (void)state;
    struct rig *r = opened_rig(7, 1000);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(rig_append_at(r, 3, 100, -1, 1000 + i * 10), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    uint64_t before = sim_disk_segment_reads(r->node);
    assert_int_equal(look_up(r, LOG_MAX_TIMESTAMP, INT64_MAX), 299);
    assert_in_range(sim_disk_segment_reads(r->node) - before, 1, 2);
    rig_free(r);
}

/* fixture_build() gives the records of a batch timestamps that increase by 1 ms. */
static int64_t timestamp_of(const struct rig_batch *batch, int64_t offset)
{
    return batch->max_timestamp - (batch->last - offset);
}

/* Returns the first offset below `limit` with a timestamp of at least `timestamp_ms`, or -1. For
 * LOG_MAX_TIMESTAMP, returns the offset with the largest timestamp. */
static int64_t expected(const struct rig *r, int64_t timestamp_ms, int64_t limit)
{
    int64_t offset = -1;
    int64_t largest = -1;
    for (size_t i = 0; i < r->model.count; i++) {
        const struct rig_batch *batch = &r->model.items[i];
        for (int64_t at = batch->base; at <= batch->last && at < limit; at++) {
            int64_t record_ms = timestamp_of(batch, at);
            if (at >= log_start(r->log) && record_ms > largest) {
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

static void check(struct rig *r)
{
    int64_t end = log_end(r->log);
    int64_t limit =
        rng_below(&r->rng, 3) == 0 ? end : (int64_t)rng_below(&r->rng, (uint64_t)end + 1);
    int64_t last = r->model.count == 0 ? 1000 : r->model.items[r->model.count - 1].max_timestamp;
    int64_t range_ms = rng_below(&r->rng, 2) == 0 ? 40 : last - 1000 + 1;
    int64_t timestamp_ms = rng_below(&r->rng, 3) == 0
                               ? LOG_MAX_TIMESTAMP
                               : last + 10 - (int64_t)rng_below(&r->rng, (uint64_t)range_ms);
    int64_t wanted = expected(r, timestamp_ms, limit);
    int64_t got = look_up(r, timestamp_ms, limit);
    if (got != wanted) {
        fail_msg("lookup of timestamp %lld below offset %lld in log [%lld, %lld) returned %lld, "
                 "expected %lld",
                 (long long)timestamp_ms, (long long)limit, (long long)log_start(r->log),
                 (long long)end, (long long)got, (long long)wanted);
    }
}

static void test_while_it_is_written(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 60; seed++) {
        struct rig *r = opened_rig(seed, seed % 3 == 0 ? 1 << 20 : 3000);
        r->config.index_interval_bytes = 400;
        log_configure(r->log, &r->config);
        for (int i = 0; i < 120; i++) {
            uint64_t burst = rng_below(&r->rng, 5) == 0 ? 20 : 3;
            for (uint64_t n = rng_below(&r->rng, burst); n > 0; n--) {
                int records = 1 + (int)rng_below(&r->rng, 4);
                int64_t drift_ms = seed % 2 == 0 ? 0 : (int64_t)r->model.count * 3;
                int64_t at =
                    1000 + drift_ms + (int64_t)rng_below(&r->rng, seed % 2 == 0 ? 1000 : 10);
                assert_int_equal(rig_append_at(r, records, rng_below(&r->rng, 200), -1, at), 0);
            }
            if (rng_below(&r->rng, 20) == 0) {
                log_advance_start(
                    r->log,
                    log_start(r->log) +
                        (int64_t)rng_below(
                            &r->rng, (uint64_t)(log_end(r->log) - log_start(r->log)) / 2 + 1));
            }
            check(r);
        }
        assert_int_equal(r->failed_news, 0);
        rig_free(r);
    }
}

/* A read error in the segment that contains the log start offset is reported. It must not be
 * mistaken for a concurrent deletion and retried forever. */
static void test_failure_where_the_log_begins(void **state)
{
    (void)state;
    for (int damaged = 0; damaged < 2; damaged++) {
        struct rig *r = opened_rig(5, 1 << 20);
        for (int i = 0; i < 10; i++) {
            assert_int_equal(rig_append_at(r, 2, 50, -1, 1000 + 10 * i), 0);
        }
        assert_true(rig_wait_durable(r));
        log_note_high_watermark(r->log, log_end(r->log));
        log_advance_start(r->log, 5);
        if (damaged) {
            const char *path = "/data/logs/topic-3/00000000000000000000.log";
            assert_true(sim_disk_flip(r->node, path, log_bytes(r->log) - 1, 1));
        } else {
            sim_disk_fail(r->node, 1U << SIM_READ, ".log", 1, ERR_IO, true);
        }
        struct log_lookup lookup = {
            .timestamp_ms = 1090, .limit_offset = INT64_MAX, .done = on_lookup, .ctx = r};
        r->answered = false;
        log_lookup(r->log, &lookup);
        assert_true(rig_wait_answer(r));
        assert_int_equal(lookup.error, damaged ? ERR_CORRUPT : ERR_IO);
        rig_free(r);
    }
}

/* While a full truncation waits for free space, lookups must not search the old segments. */
static void test_nothing_between_start_and_end(void **state)
{
    (void)state;
    struct rig *r = opened_rig(5, 1 << 20);
    for (int i = 0; i < 10; i++) {
        assert_int_equal(rig_append_at(r, 2, 50, -1, 1000 + 10 * i), 0);
    }
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r)); /* Closes files. */
    sim_disk_fail(r->node, 1U << SIM_OPEN, "15.log", 1, ERR_NO_SPACE, true);
    log_truncate_fully(r->log, 15);
    assert_true(rig_run(r, 500));
    assert_int_equal(look_up(r, 1050, INT64_MAX), -1);
    assert_int_equal(look_up(r, LOG_MAX_TIMESTAMP, INT64_MAX), -1);
    rig_free(r);
}

/* Lookups find every record even if the time index was truncated after a clean shutdown. */
static void test_short_time_index(void **state)
{
    (void)state;
    static const char path[] = "/data/logs/topic-3/00000000000000000000.timeindex";
    struct bytes times = {0};
    struct rig *r = opened_rig(9, 1 << 20);
    for (int i = 0; i < 100; i++) {
        assert_int_equal(rig_append_at(r, 3, 100, -1, 1000 + i * 10), 0);
    }
    assert_true(rig_wait_durable(r) && rig_close(r));
    assert_true(sim_disk_get(r->node, path, &times));
    assert_true(times.size > 12);
    sim_disk_put(r->node, path, times.data, 12);
    bytes_free(&times);
    assert_true(rig_open(r));
    assert_int_equal(look_up(r, 1990, INT64_MAX), 297);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lookup),
        cmocka_unit_test(test_largest_of_many_segments),
        cmocka_unit_test(test_while_it_is_written),
        cmocka_unit_test(test_failure_where_the_log_begins),
        cmocka_unit_test(test_nothing_between_start_and_end),
        cmocka_unit_test(test_short_time_index),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
