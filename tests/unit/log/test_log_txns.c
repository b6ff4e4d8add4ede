/* Tests transactional batches replicated from Apache Kafka. The aborted transactions and the last
 * stable offset must match the batches after truncation, compaction, crashes and restarts. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/unit/log/rig.h"
#include "tests/unit/log/txns.h"

enum { PRODUCERS = 3, ABORTED_MAX = 400, STEPS = 60, RUNS = 6, RANGE = 1 << 20 };

static void append(struct rig *r, int producer, enum txn_kind kind)
{
    assert_int_equal(txn_append(r->log, 1000 + producer, kind, env_wall_ms(r->env)), ERR_NONE);
}

struct txn_scan {
    int64_t open[PRODUCERS]; /* First offset of the open transaction, or -1. */
    int64_t producer[ABORTED_MAX];
    int64_t first[ABORTED_MAX];
    size_t count;
    int64_t hollow[PRODUCERS]; /* Offset of the last marker with no data batches. */
    size_t hollow_count;       /* Reported aborts that have no data batches. */
};

static void scan_batch(struct txn_scan *f, const uint8_t *data, const struct batch *batch)
{
    int64_t *open = &f->open[batch->producer_id - 1000];
    if ((batch->attributes & BATCH_CONTROL) == 0) {
        bool begins = (batch->attributes & BATCH_TRANSACTIONAL) != 0 && *open < 0;
        *open = begins ? batch->base_offset : *open;
        return;
    }
    struct record_walk iterator;
    struct record record;
    assert_int_equal(record_walk_init(&iterator, data, batch->size, 1000, NULL), ERR_NONE);
    assert_true(record_walk_next(&iterator, &record));
    if (*open >= 0 && record_control_type(record.key) == CONTROL_ABORT) {
        assert_true(f->count < ABORTED_MAX);
        f->producer[f->count] = batch->producer_id;
        f->first[f->count++] = *open;
    } else if (*open < 0) {
        f->hollow[batch->producer_id - 1000] = batch->base_offset;
    }
    *open = -1;
    record_walk_free(&iterator);
}

static void match_aborted_txn(void *ctx, int64_t producer_id, int64_t first_offset)
{
    struct txn_scan *f = ctx;
    for (size_t i = 0; i < f->count; i++) {
        if (f->producer[i] == producer_id && f->first[i] == first_offset) {
            f->first[i] = -1;
            return;
        }
    }
    if (first_offset < f->hollow[producer_id - 1000]) {
        f->hollow_count++; /* Harmless: it comes from a snapshot taken before compaction. */
        return;
    }
    fail_msg("unexpected aborted transaction: producer %d, first offset %d", (int)producer_id,
             (int)first_offset);
}

static void check(struct rig *r)
{
    struct txn_scan f = {.open = {-1, -1, -1}};
    assert_true(rig_wait_durable(r) && rig_run(r, 200)); /* Let producer state reload. */
    int64_t end = log_end(r->log);
    for (int64_t at = log_start(r->log); at < end;) {
        struct buf *bytes = rig_read(r, at, 2000, &at);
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
    assert_int_equal(log_last_stable_offset(r->log, end), stable);
    size_t reported = log_aborted(r->log, 0, RANGE, match_aborted_txn, &f);
    assert_int_equal(reported, f.count + f.hollow_count);
}

static void some_transactions(struct rig *r)
{
    for (int i = 0; i < STEPS; i++) {
        int producer = (int)rng_below(&r->rng, PRODUCERS);
        append(r, producer, (enum txn_kind)rng_below(&r->rng, 4));
        assert_true(rig_run(r, (int64_t)rng_below(&r->rng, 3)));
    }
}

static void corrupt_txn_index(struct rig *r)
{
    for (int64_t base = 0; base < log_end(r->log); base++) {
        char path[128];
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.txnindex", (long long)base);
        if (sim_disk_exists(r->node, path)) {
            assert_true(sim_disk_flip(r->node, path, 1, 0x10));
            return;
        }
    }
}

/* Ends all open transactions and compacts the log. Returns false if the node crashed. */
static bool compact(struct rig *r)
{
    for (int i = 0; i < PRODUCERS; i++) {
        append(r, i, i == 0 ? TXN_COMMIT : TXN_ABORT);
    }
    assert_true(rig_wait_durable(r));
    log_note_high_watermark(r->log, log_end(r->log));
    int32_t segment_bytes = r->config.segment_bytes;
    r->config.segment_bytes = 10 * segment_bytes; /* Makes the cleaner merge segments. */
    log_configure(r->log, &r->config);
    if (rng_below(&r->rng, 2) == 0) {
        rig_crash_at(r, 1 + rng_below(&r->rng, 200), SIM_KILL);
    }
    bool whole = rig_run(r, 100000);
    r->config.segment_bytes = segment_bytes;
    if (whole) {
        rig_crash_at(r, 0, SIM_KILL);
        log_configure(r->log, &r->config);
    }
    return whole;
}

static void reopen(struct rig *r, uint64_t seed)
{
    if (!rig_open(r)) {
        fail_msg("seed %d: %s", (int)seed, r->text.text);
    }
    check(r);
}

static void run_random_scenarios(bool compacted)
{
    for (uint64_t seed = 1; seed <= 40; seed++) {
        struct rig *r = rig_new(seed);
        r->config.segment_bytes = 1500;
        r->config.compacted = compacted;
        r->config.cleanup_delete = !compacted;
        r->config.min_cleanable_dirty_ratio = 0.01;
        assert_true(rig_open(r));
        for (int run = 0; run < RUNS; run++) {
            some_transactions(r);
            if (compacted && !compact(r)) {
                rig_restart(r);
                reopen(r, seed);
            }
            check(r);
            if (rng_below(&r->rng, 2) == 0) {
                log_truncate(r->log, (int64_t)rng_below(&r->rng, (uint32_t)log_end(r->log)));
                check(r);
                some_transactions(r);
            }
            bool clean = rng_below(&r->rng, 3) == 0;
            if (rng_below(&r->rng, 4) == 0) {
                corrupt_txn_index(r);
            }
            if (clean) {
                assert_true(rig_wait_durable(r) && rig_close(r));
            } else {
                rig_crash(r, rng_below(&r->rng, 2) == 0 ? SIM_KILL : SIM_POWER);
                rig_restart(r);
            }
            reopen(r, seed);
        }
        rig_free(r);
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
    struct rig *r = rig_new(1);
    assert_true(rig_open(r));
    append(r, 0, TXN_NONE);
    append(r, 0, TXN_DATA);
    append(r, 0, TXN_ABORT);
    append(r, 0, TXN_NONE);
    assert_true(rig_wait_durable(r));
    assert_int_equal(log_last_stable_offset(r->log, 1), 1);
    assert_int_equal(log_last_stable_offset(r->log, 2), 1);
    assert_int_equal(log_last_stable_offset(r->log, 3), 3);
    log_note_high_watermark(r->log, 4);
    assert_int_equal(log_last_stable_offset(r->log, 4), 4);
    assert_int_equal(log_aborted(r->log, 0, 1, NULL, NULL), 0);
    assert_int_equal(log_aborted(r->log, 0, 2, NULL, NULL), 1);
    assert_int_equal(log_aborted(r->log, 3, 4, NULL, NULL), 0);
    rig_free(r);
}

/* The last stable offset is never below the log start offset, or consumers would reset forever. */
static void test_start_offset_in_open_transaction(void **state)
{
    (void)state;
    struct rig *r = rig_new(2);
    assert_true(rig_open(r));
    for (int i = 0; i < 4; i++) {
        append(r, 0, TXN_DATA);
    }
    assert_true(rig_wait_durable(r));
    assert_int_equal(log_last_stable_offset(r->log, 4), 0);
    log_advance_start(r->log, 2);
    assert_int_equal(log_last_stable_offset(r->log, 4), 2);
    assert_true(rig_close(r) && rig_open(r));
    assert_int_equal(log_start(r->log), 2);
    assert_int_equal(log_last_stable_offset(r->log, 4), 2);
    rig_free(r);
}

/* A truncated abort marker must not hide a transaction that is later committed. */
static void test_truncated_marker(void **state)
{
    (void)state;
    struct rig *r = rig_new(3);
    assert_true(rig_open(r));
    append(r, 0, TXN_DATA);
    append(r, 0, TXN_ABORT);
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    assert_int_equal(log_aborted(r->log, 0, 2, NULL, NULL), 1);
    log_truncate(r->log, 1);
    append(r, 0, TXN_COMMIT);
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    assert_int_equal(log_aborted(r->log, 0, 2, NULL, NULL), 0);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_marker_is_to_be_replicated),
        cmocka_unit_test(test_start_offset_in_open_transaction),
        cmocka_unit_test(test_truncated_marker),
        cmocka_unit_test(test_random_scenarios),
        cmocka_unit_test(test_random_scenarios_with_compaction),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
