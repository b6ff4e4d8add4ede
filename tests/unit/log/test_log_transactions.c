/* Tests transactional batches replicated from Apache Kafka. The aborted transactions and the last
 * stable offset must match the batches after truncation, compaction, crashes and restarts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/format/format.h"
#include "common/wire/record_iterator.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"
#include "tests/unit/log/txn_batches.h"

enum { PRODUCERS = 3, ABORTED_MAX = 400, STEPS = 60, RUNS = 6, RANGE = 1 << 20 };

static void append(struct log_fixture *fx, int producer, enum txn_kind kind)
{
    assert_int_equal(txn_append(fx->log, 1000 + producer, kind, env_wall_ms(fx->env)), ERR_NONE);
}

struct txn_scan {
    int64_t open[PRODUCERS]; /* First offset of the open transaction, or -1. */
    int64_t producer[ABORTED_MAX];
    int64_t first[ABORTED_MAX];
    /* The lowest first offset that the log may report. Compaction can remove a transaction's first
     * batches, but its range must never include the producer's previous transaction. */
    int64_t lowest_first[ABORTED_MAX];
    int64_t after_marker[PRODUCERS];
    bool compacted;
    size_t count;
    /* For each producer, the offset of the last marker whose transaction has no data batches in the
     * log. */
    int64_t empty_marker[PRODUCERS];
    /* The number of aborted transactions that the log reports but whose data batches are gone. */
    size_t empty_count;
};

static void scan_batch(struct txn_scan *f, const uint8_t *data, const struct batch *batch)
{
    if (batch->producer_id < 0) {
        return; /* Compaction has kept only the header that begins a leader epoch. */
    }
    int64_t *open = &f->open[batch->producer_id - 1000];
    if ((batch->attributes & BATCH_CONTROL) == 0) {
        bool begins =
            (batch->attributes & BATCH_TRANSACTIONAL) != 0 && batch->records_count > 0 && *open < 0;
        *open = begins ? batch->base_offset : *open;
        return;
    }
    struct record_iterator iterator;
    struct record record;
    assert_int_equal(record_iterator_init(&iterator, data, batch->size, 1000, NULL), ERR_NONE);
    assert_true(record_iterator_next(&iterator, &record));
    if (*open >= 0 && record_control_type(record.key) == CONTROL_ABORT) {
        assert_true(f->count < ABORTED_MAX);
        f->producer[f->count] = batch->producer_id;
        f->lowest_first[f->count] =
            f->compacted ? f->after_marker[batch->producer_id - 1000] : *open;
        f->first[f->count++] = *open;
    } else if (*open < 0) {
        f->empty_marker[batch->producer_id - 1000] = batch->base_offset;
    }
    *open = -1;
    f->after_marker[batch->producer_id - 1000] = batch_next_offset(batch);
    record_iterator_free(&iterator);
}

static void match_aborted_txn(void *ctx, int64_t producer_id, int64_t first_offset)
{
    struct txn_scan *f = ctx;
    for (size_t i = 0; i < f->count; i++) {
        if (f->producer[i] == producer_id && f->lowest_first[i] <= first_offset &&
            first_offset <= f->first[i]) {
            f->first[i] = -1;
            return;
        }
    }
    if (first_offset < f->empty_marker[producer_id - 1000]) {
        /* The log may still list an aborted transaction whose records are no longer there. Accept
         * it: the entry comes from a producer snapshot that was taken before compaction. */
        f->empty_count++;
        return;
    }
    fail_msg("unexpected aborted transaction: producer %d, first offset %d", (int)producer_id,
             (int)first_offset);
}

static void check(struct log_fixture *fx)
{
    struct txn_scan f = {.open = {-1, -1, -1}, .compacted = fx->config.compacted};
    /* Give the log time to rebuild its producer state after a truncation. */
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 200));
    int64_t end = log_end(fx->log);
    for (int64_t at = log_start(fx->log); at < end;) {
        struct buf *bytes = fixture_read(fx, at, 2000, &at);
        if (bytes == NULL && f.compacted) {
            break; /* The log was truncated in a range that compaction had emptied. */
        }
        for (size_t i = 0; i < bytes->size;) {
            struct batch batch;
            assert_int_equal(batch_parse(bytes->data + i, bytes->size - i, &batch, NULL), ERR_NONE);
            scan_batch(&f, bytes->data + i, &batch);
            i += batch.size;
        }
        buf_unref(bytes);
    }
    int64_t stable = end;
    for (int i = 0; i < PRODUCERS; i++) {
        stable = f.open[i] >= 0 && f.open[i] < stable ? f.open[i] : stable;
    }
    /* A truncation can reopen a transaction whose batches were removed by compaction. */
    int64_t lowest = stable;
    for (int i = 0; f.compacted && i < PRODUCERS; i++) {
        lowest = f.after_marker[i] < lowest ? f.after_marker[i] : lowest;
    }
    assert_in_range(log_last_stable_offset(fx->log, end), lowest, stable);
    size_t reported = log_each_aborted_txn(fx->log, 0, RANGE, match_aborted_txn, &f);
    assert_int_equal(reported, f.count + f.empty_count);
}

static void some_transactions(struct log_fixture *fx)
{
    for (int i = 0; i < STEPS; i++) {
        int producer = (int)rng_below(&fx->rng, PRODUCERS);
        append(fx, producer, (enum txn_kind)rng_below(&fx->rng, 4));
        assert_true(fixture_run(fx, (int64_t)rng_below(&fx->rng, 3)));
    }
}

static void corrupt_txn_index(struct log_fixture *fx)
{
    for (int64_t base = 0; base < log_end(fx->log); base++) {
        char path[128];
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.txnindex", (long long)base);
        const uint8_t *data = NULL;
        size_t size = 0;
        /* Flipping the bit again would make an outdated index valid. */
        if (sim_disk_peek(fx->node, path, &data, &size) && size > 1 && data[1] == 0) {
            assert_true(sim_disk_flip(fx->node, path, 1, 0x10));
            return;
        }
    }
}

/* Ends all open transactions and compacts the log. Returns false if the node crashed. */
static bool compact(struct log_fixture *fx)
{
    for (int i = 0; i < PRODUCERS; i++) {
        append(fx, i, i == 0 ? TXN_COMMIT : TXN_ABORT);
    }
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    int32_t segment_bytes = fx->config.segment_bytes;
    /* A larger segment.bytes makes the cleaner merge segments. */
    fx->config.segment_bytes = 10 * segment_bytes;
    log_configure(fx->log, &fx->config);
    if (rng_below(&fx->rng, 2) == 0) {
        fixture_crash_at(fx, 1 + rng_below(&fx->rng, 200), SIM_KILL);
    }
    bool whole = fixture_run(fx, 100000);
    fx->config.segment_bytes = segment_bytes;
    if (whole) {
        fixture_crash_at(fx, 0, SIM_KILL);
        log_configure(fx->log, &fx->config);
    }
    return whole;
}

static void reopen(struct log_fixture *fx, uint64_t seed)
{
    if (!fixture_open(fx)) {
        fail_msg("seed %d: %s", (int)seed, fx->text.text);
    }
    check(fx);
}

static void run_random_scenarios(bool compacted)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct log_fixture *fx = fixture_new(seed);
        fx->config.segment_bytes = 1500;
        fx->config.compacted = compacted;
        fx->config.cleanup_delete = !compacted;
        fx->config.min_cleanable_dirty_ratio = 0.01;
        assert_true(fixture_open(fx));
        for (int run = 0; run < RUNS; run++) {
            some_transactions(fx);
            if (compacted && !compact(fx)) {
                fixture_restart(fx);
                reopen(fx, seed);
            }
            check(fx);
            if (rng_below(&fx->rng, 2) == 0) {
                log_truncate(fx->log, (int64_t)rng_below(&fx->rng, (uint32_t)log_end(fx->log)));
                check(fx);
                some_transactions(fx);
            }
            bool clean = rng_below(&fx->rng, 3) == 0;
            if (rng_below(&fx->rng, 4) == 0) {
                corrupt_txn_index(fx);
            }
            if (clean) {
                assert_true(fixture_wait_durable(fx) && fixture_close(fx));
            } else {
                fixture_crash(fx, rng_below(&fx->rng, 2) == 0 ? SIM_KILL : SIM_POWER);
                fixture_restart(fx);
            }
            reopen(fx, seed);
        }
        fixture_free(fx);
    }
}

static void test_random_scenarios(void **state)
{
    (void)state;
    run_random_scenarios(false);
}

static void test_random_scenarios_with_compaction(void **state)
{
    (void)state;
    run_random_scenarios(true);
}

/* The last stable offset advances only once the transaction marker is below the high watermark. */
static void test_marker_is_to_be_replicated(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    assert_true(fixture_open(fx));
    append(fx, 0, TXN_NONE);
    append(fx, 0, TXN_DATA);
    append(fx, 0, TXN_ABORT);
    append(fx, 0, TXN_NONE);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(log_last_stable_offset(fx->log, 1), 1);
    assert_int_equal(log_last_stable_offset(fx->log, 2), 1);
    assert_int_equal(log_last_stable_offset(fx->log, 3), 3);
    log_set_high_watermark(fx->log, 4);
    assert_int_equal(log_last_stable_offset(fx->log, 4), 4);
    assert_int_equal(log_each_aborted_txn(fx->log, 0, 1, NULL, NULL), 0);
    assert_int_equal(log_each_aborted_txn(fx->log, 0, 2, NULL, NULL), 1);
    assert_int_equal(log_each_aborted_txn(fx->log, 3, 4, NULL, NULL), 0);
    fixture_free(fx);
}

/* The last stable offset is never below the log start offset, or consumers would reset forever. */
static void test_start_offset_in_open_transaction(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    assert_true(fixture_open(fx));
    for (int i = 0; i < 4; i++) {
        append(fx, 0, TXN_DATA);
    }
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(log_last_stable_offset(fx->log, 4), 0);
    log_advance_start(fx->log, 2);
    assert_int_equal(log_last_stable_offset(fx->log, 4), 2);
    assert_true(fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_start(fx->log), 2);
    assert_int_equal(log_last_stable_offset(fx->log, 4), 2);
    fixture_free(fx);
}

/* A truncated abort marker must not hide a transaction that is later committed. */
static void test_truncated_marker(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(3);
    assert_true(fixture_open(fx));
    append(fx, 0, TXN_DATA);
    append(fx, 0, TXN_ABORT);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_each_aborted_txn(fx->log, 0, 2, NULL, NULL), 1);
    log_truncate(fx->log, 1);
    append(fx, 0, TXN_COMMIT);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_each_aborted_txn(fx->log, 0, 2, NULL, NULL), 0);
    fixture_free(fx);
}

/* The same holds if an interrupted compaction has copied the entry to an earlier segment's index.
 */
static void test_truncated_marker_in_earlier_index(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(4);
    fx->config.segment_bytes = 1500;
    assert_true(fixture_open(fx));
    for (int i = 0; i < STEPS; i++) {
        append(fx, 0, TXN_DATA);
    }
    append(fx, 0, TXN_ABORT);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx));
    struct txns merged = {.items = &(struct txn){1000, 0, STEPS, STEPS + 1}, .count = 1};
    struct bytes index = {0};
    txns_encode(&merged, 0, RANGE, &index);
    sim_disk_put(fx->node, "/data/logs/topic-3/00000000000000000000.txnindex", index.data,
                 index.size);
    bytes_free(&index);
    assert_true(fixture_open(fx));
    log_truncate(fx->log, STEPS);
    append(fx, 0, TXN_COMMIT);
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_each_aborted_txn(fx->log, 0, RANGE, NULL, NULL), 0);
    fixture_free(fx);
}

/* Recovery looks for no abort marker below a snapshot, so the snapshot of a later segment must not
 * be written before this segment's .txnindex. Source: invariant 5 of broker/log/README.md. */
static void test_snapshot_waits_for_earlier_txn_index(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(5);
    fx->config.segment_bytes = 1500;
    assert_true(fixture_open(fx));
    /* The first segment's flush fails only when the later ones have been rolled. */
    sim_disk_hang(fx->node, 1U << SIM_OPEN, "00000000000000000000.txnindex", 200000);
    sim_disk_fail(fx->node, 1U << SIM_WRITE, "00000000000000000000.txnindex", 1, ERR_NO_SPACE,
                  true);
    append(fx, 0, TXN_DATA);
    append(fx, 0, TXN_ABORT);
    for (int i = 0; i < STEPS; i++) {
        append(fx, 0, TXN_NONE);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 500));
    assert_true(sim_disk_failed(fx->node) > 0);
    fixture_crash(fx, SIM_KILL);
    sim_disk_heal(fx->node);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_each_aborted_txn(fx->log, 0, RANGE, NULL, NULL), 1);
    fixture_free(fx);
}

/* The transactions begin, are stored in the snapshot, and end in three different orders. */
static void test_oldest_open_transaction(void **state)
{
    (void)state;
    enum { COUNT = 50 };
    bool ended[COUNT + 1] = {false};
    struct log_fixture *fx = fixture_new(4);
    assert_true(fixture_open(fx));
    for (int offset = 0; offset < COUNT; offset++) {
        append(fx, offset * 7 % COUNT, TXN_DATA);
    }
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    for (int i = 0, oldest = 0; i < COUNT; i++) {
        assert_int_equal(log_last_stable_offset(fx->log, COUNT + i), oldest);
        int offset = i * 13 % COUNT;
        append(fx, offset * 7 % COUNT, TXN_COMMIT);
        assert_true(fixture_wait_durable(fx));
        ended[offset] = true;
        while (ended[oldest]) {
            oldest++;
        }
    }
    assert_int_equal(log_last_stable_offset(fx->log, log_end(fx->log)), log_end(fx->log));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_marker_is_to_be_replicated),
        cmocka_unit_test(test_start_offset_in_open_transaction),
        cmocka_unit_test(test_truncated_marker),
        cmocka_unit_test(test_truncated_marker_in_earlier_index),
        cmocka_unit_test(test_snapshot_waits_for_earlier_txn_index),
        SLOW_TEST(cmocka_unit_test(test_random_scenarios)),
        SLOW_TEST(cmocka_unit_test(test_random_scenarios_with_compaction)),
        cmocka_unit_test(test_oldest_open_transaction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
