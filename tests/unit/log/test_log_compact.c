/* Compaction: of each key the latest record stays, at its offset; tombstones go after their time;
 * what producers and readers rely on stays as it was. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/cleaner/compact.h"
#include "broker/log/log_internal.h"
#include "common/wire/kafka_error.h"
#include "tests/unit/log/rig.h"

static void test_siphash(void **state)
{
    (void)state;
    /* The reference implementation's first vectors, key 00 01 .. 0f, input of 0 and 1 bytes. */
    static const uint8_t key[16] = {0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15};
    static const uint8_t empty[16] = {0xa3, 0x81, 0x7f, 0x04, 0xba, 0x25, 0xa8, 0xe6,
                                      0x6d, 0xf6, 0x72, 0x14, 0xc7, 0x55, 0x02, 0x93};
    uint64_t secret[2];
    uint64_t out[2];
    memcpy(secret, key, sizeof secret);
    siphash128(secret, "", 0, out);
    assert_memory_equal(out, empty, sizeof out);
}

static void test_keymap(void **state)
{
    (void)state;
    struct keymap map;
    const uint64_t secret[2] = {1, 2};
    keymap_init(&map, 4096 * sizeof(struct keymap_slot), secret);
    int32_t i = 0;
    while (keymap_put(&map, &i, sizeof i, i)) {
        i++;
    }
    assert_int_equal(i, 3072);
    for (int32_t k = 0; k < i; k += 3) {
        assert_true(keymap_put(&map, &k, sizeof k, 10000 + k));
    }
    for (int32_t k = 0; k < i; k++) {
        assert_int_equal(keymap_get(&map, &k, sizeof k), k % 3 == 0 ? 10000 + k : k);
    }
    assert_int_equal(keymap_get(&map, &i, sizeof i), -1);
    keymap_free(&map);
}

/* ---- a log beside a model: what each key's latest record is ---- */

static struct rig *compacted_rig(uint64_t seed)
{
    struct rig *r = rig_new(seed);
    r->keyed = true;
    r->config.compacted = true;
    r->config.cleanup_delete = false;
    r->config.min_cleanable_dirty_ratio = 0.01;
    r->config.delete_retention_ms = 150000;
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    return r;
}

static void fill(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        int producer = (int)rng_below(&r->rng, RIG_PRODUCERS + 1) - 1;
        assert_int_equal(
            rig_append(r, 1 + (int)rng_below(&r->rng, 6), rng_below(&r->rng, 80), producer), 0);
    }
    assert_true(rig_wait_durable(r));
    log_note_high_watermark(r->log, log_durable_end(r->log));
}

static void test_latest_stays(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct rig *r = compacted_rig(seed);
        if (seed % 4 == 0) {
            /* A map that is full long before the dirty part ends. */
            struct log_cleaner cleaner = log_cleaner_default();
            cleaner.dedupe_buffer_bytes = 1;
            log_dir_configure_cleaner(r->dir, &cleaner);
        }
        for (int round = 0; round < 4; round++) {
            fill(r, 200);
            int64_t before = log_bytes(r->log);
            assert_true(rig_run(r, 80000));
            assert_true(log_bytes(r->log) < before);
            rig_check_compacted(r);
        }
        assert_true(rig_close(r));
        rig_check_files(r);
        assert_true(rig_open(r));
        assert_int_equal(r->opened.recovered_bytes, 0);
        rig_check_compacted(r);
        rig_free(r);
    }
}

static void append_keys(struct rig *r, int32_t count)
{
    struct batch_builder b;
    struct bytes out = {0};
    struct log_append_result result;
    batch_builder_init(&b);
    for (int32_t i = 0; i < count; i++) {
        struct wire_bytes key = {(const uint8_t *)&i, sizeof i};
        batch_builder_add(&b, env_wall_ms(r->env), key, key, NULL, 0);
    }
    assert_int_equal(batch_build(&b, &out, NULL), ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    log_append_as_leader(r->log, buf, 0, buf->size, r->epoch, &result);
    assert_int_equal(result.error, KAFKA_NONE);
    buf_unref(buf);
    batch_builder_free(&b);
    bytes_free(&out);
}

/* A compaction that got nowhere would be chosen again and again, and no other log of the directory
 * would have its turn. */
static void test_more_keys_than_memory(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(9);
    struct log_cleaner cleaner = log_cleaner_default();
    cleaner.dedupe_buffer_bytes = 1;
    log_dir_configure_cleaner(r->dir, &cleaner);
    int32_t segment_bytes = r->config.segment_bytes;
    r->config.segment_bytes = 1 << 20;
    log_configure(r->log, &r->config);
    append_keys(r, 5000);
    append_keys(r, 5000);
    r->config.segment_bytes = segment_bytes;
    log_configure(r->log, &r->config);
    fill(r, 300);
    assert_true(rig_run(r, 200000));
    int64_t next = 0;
    struct batch first;
    struct buf *bytes = rig_read(r, 0, 1 << 20, &next);
    assert_int_equal(batch_parse(bytes->data, bytes->size, &first, NULL), ERR_NONE);
    assert_int_equal(first.base_offset, 5000);
    buf_unref(bytes);
    rig_free(r);
}

static void test_bounds(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(3);
    fill(r, 300);
    int64_t before = log_bytes(r->log);
    log_note_high_watermark(r->log, 5); /* nothing whole below it */
    assert_true(rig_run(r, 80000));
    assert_int_equal(log_bytes(r->log), before);
    log_note_high_watermark(r->log, log_durable_end(r->log));
    r->config.min_compaction_lag_ms = 1000000;
    log_configure(r->log, &r->config);
    assert_true(rig_run(r, 80000));
    assert_int_equal(log_bytes(r->log), before);
    r->config.min_compaction_lag_ms = 0;
    r->config.min_cleanable_dirty_ratio = 1;
    log_configure(r->log, &r->config);
    assert_true(rig_run(r, 80000));
    assert_int_equal(log_bytes(r->log), before);
    r->config.max_compaction_lag_ms = 150000;
    log_configure(r->log, &r->config);
    assert_true(rig_run(r, 80000));
    assert_true(log_bytes(r->log) < before);
    rig_check_compacted(r);
    rig_free(r);
}

/* A tombstone is there until delete.retention.ms after the compaction that first kept it. */
static void test_tombstones(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(4);
    fill(r, 300);
    int64_t end = log_end(r->log); /* what lies below is compacted as soon as more has come */
    r->keys = 3;
    fill(r, 100);
    assert_true(rig_run(r, 80000));
    rig_check_compacted(r);
    int kept = rig_tombstones(r, end);
    assert_true(kept > 0);
    fill(r, 100);
    assert_true(rig_run(r, 80000));
    rig_check_compacted(r);
    assert_int_equal(rig_tombstones(r, end), kept);
    assert_true(rig_run(r, 100000));
    r->tombstones_may_go = true;
    fill(r, 100);
    assert_true(rig_run(r, 80000));
    rig_check_compacted(r);
    assert_int_equal(rig_tombstones(r, end), 0);
    rig_free(r);
}

struct census {
    int segments;
    int snapshots;
};

static void count_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct census *census = ctx;
    const char *dot = strrchr(path, '.');
    (void)data;
    (void)size;
    census->segments += dot != NULL && strcmp(dot, ".log") == 0;
    census->snapshots += dot != NULL && strcmp(dot, ".snapshot") == 0;
}

/* UnifiedLog.replaceSegments: who goes into another takes its snapshot along. */
static void test_snapshots_go_with_their_segments(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(7);
    for (int round = 0; round < 4; round++) {
        struct census census = {0};
        fill(r, 200);
        assert_true(rig_run(r, 80000));
        rig_check_compacted(r);
        sim_disk_walk(r->node, "/data/logs/topic-3", count_file, &census);
        assert_in_range(census.segments, 1, 20);
        assert_in_range(census.snapshots, 1, census.segments);
    }
    rig_free(r);
}

/* Who wrote last may repeat it after compaction and a restart, and go on after it. */
static void test_producers(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(5);
    fill(r, 200);
    for (int i = 0; i < 300; i++) {
        assert_int_equal(rig_append(r, 5, 50, -1), 0);
    }
    assert_true(rig_wait_durable(r));
    log_note_high_watermark(r->log, log_durable_end(r->log));
    assert_true(rig_run(r, 80000));
    rig_check_compacted(r);
    rig_crash(r, SIM_KILL);
    /* Nothing but the log tells of the producers now. */
    for (int64_t i = 0; i < log_assigned_end(r->log); i++) {
        char path[128];
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.snapshot", (long long)i);
        if (sim_disk_exists(r->node, path)) {
            sim_disk_remove(r->node, path);
        }
    }
    rig_restart(r);
    assert_true(rig_open(r));
    for (int p = 0; p < RIG_PRODUCERS; p++) {
        r->next_sequence[p]++;
        assert_int_equal(rig_append(r, 1, 10, p), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
        r->next_sequence[p]--;
        assert_int_equal(rig_append(r, 1, 10, p), 0);
    }
    rig_free(r);
}

static void test_throttled_and_cancelled(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(6);
    struct log_cleaner cleaner = log_cleaner_default();
    cleaner.io_max_bytes_per_second = 500;
    log_dir_configure_cleaner(r->dir, &cleaner);
    fill(r, 300);
    int64_t before = log_bytes(r->log);
    assert_true(rig_run(r, 80000));
    assert_int_equal(log_bytes(r->log), before); /* the map alone costs longer */
    rig_truncate(r, r->model.items[r->model.count - 20].base);
    log_note_high_watermark(r->log, 0);
    assert_true(rig_wait_durable(r) && rig_run(r, 1000) && rig_check_exact(r));
    assert_true(rig_close(r) && rig_open(r) && rig_check_exact(r));
    rig_free(r);
}

/* Who takes "compact" off cleanup.policy wants to keep what is there by now. */
static void test_no_more_after_the_policy(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(6);
    struct log_cleaner cleaner = log_cleaner_default();
    cleaner.io_max_bytes_per_second = 20000;
    log_dir_configure_cleaner(r->dir, &cleaner);
    fill(r, 300);
    int64_t before = log_bytes(r->log);
    while (r->dir->cleaner.log == NULL) {
        assert_true(rig_run(r, 1));
    }
    r->config.compacted = false;
    log_configure(r->log, &r->config);
    assert_true(rig_run(r, 80000));
    assert_int_equal(log_bytes(r->log), before);
    r->config.compacted = true;
    log_configure(r->log, &r->config);
    assert_true(rig_run(r, 80000));
    assert_true(log_bytes(r->log) < before);
    rig_free(r);
}

/* Whoever reads while the result of a compaction takes the place of what it was made of gets the
 * one or the other. */
static void test_read_while_swapped(void **state)
{
    (void)state;
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct rig *r = compacted_rig(seed);
        log_dir_limit_open_files(r->dir, 4);
        fill(r, 150);
        struct sim_latency slow = {.min_us = 3000, .max_us = 9000};
        sim_disk_latency(r->node, SIM_RENAME, slow);
        sim_disk_latency(r->node, SIM_SYNC_DIR, slow);
        int64_t before = log_bytes(r->log);
        assert_true(rig_run(r, 14000));
        assert_int_equal(log_bytes(r->log), before);
        for (int64_t at = 0, next = 0; log_bytes(r->log) == before || at < log_end(r->log);) {
            struct buf *bytes = rig_read(r, at % log_end(r->log), 700, &next);
            if (r->error != ERR_NONE) {
                fail_msg("seed %d, offset %lld: %s", (int)seed, (long long)at, r->text.text);
            }
            buf_unref(bytes);
            at = next > at % log_end(r->log) ? next : at + 1;
            assert_true(rig_run(r, 1));
        }
        rig_free(r);
    }
}

/* A cut of what a compaction is just reading: a file that ends too early is no damage then. */
static void test_cut_while_read(void **state)
{
    (void)state;
    for (int ms = 0; ms < 60; ms++) {
        struct rig *r = compacted_rig(6);
        fill(r, 200);
        sim_disk_latency(r->node, SIM_READ, (struct sim_latency){.min_us = 4000, .max_us = 9000});
        while (r->dir->cleaner.log == NULL) {
            assert_true(rig_run(r, 1));
        }
        assert_true(rig_run(r, ms));
        log_truncate(r->log, r->log->segments[r->log->segment_count - 2]->base_offset + 5);
        assert_true(rig_run(r, 3000));
        assert_false(log_failed(r->log));
        rig_free(r);
    }
}

/* What was copied so far may be as large as a segment. */
static void test_given_up_leaves_nothing(void **state)
{
    (void)state;
    static const char *const begun = "/data/logs/topic-3/00000000000000000000.log.cleaned";
    struct rig *r = compacted_rig(6);
    struct log_cleaner cleaner = log_cleaner_default();
    cleaner.io_max_bytes_per_second = 20000;
    log_dir_configure_cleaner(r->dir, &cleaner);
    fill(r, 300);
    while (!sim_disk_exists(r->node, begun)) {
        assert_true(rig_run(r, 1));
    }
    log_truncate(r->log, log_end(r->log) - 1);
    assert_true(rig_run(r, 3000));
    assert_false(sim_disk_exists(r->node, begun));
    assert_true(rig_close(r));
    rig_free(r);
}

/* A compaction that is given up half way, for the topic is to be compacted no more, has left gaps
 * by right: they are no damage to who checks every batch. */
static void test_gaps_of_one_given_up(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(6);
    struct log_cleaner cleaner = log_cleaner_default();
    cleaner.io_max_bytes_per_second = 20000;
    log_dir_configure_cleaner(r->dir, &cleaner);
    fill(r, 300);
    while (r->log->cleaning.compaction == NULL || r->log->cleaning.compaction->group == 0) {
        assert_true(rig_run(r, 1));
    }
    r->config.compacted = false;
    r->config.cleanup_delete = true;
    log_configure(r->log, &r->config);
    assert_true(rig_run(r, 3000));
    assert_null(r->log->cleaning.compaction);
    assert_true(rig_close(r));
    r->config.verify = true;
    if (!rig_open(r)) {
        fail_msg("%s", r->text.text);
    }
    rig_check_compacted(r);
    rig_free(r);
}

/* Before anything is replaced there is no need to wait for room, which readers would wait for too.
 */
static void test_read_where_no_name_finds_room(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(6);
    sim_disk_fail(r->node, 1U << SIM_RENAME, ".log.cleaned", 1, ERR_NO_SPACE, true);
    fill(r, 200);
    while (sim_disk_failed(r->node) == 0) {
        assert_true(rig_run(r, 1));
    }
    int64_t next = 0;
    buf_unref(rig_read(r, 0, 1000, &next));
    assert_int_equal(r->error, ERR_NONE);
    assert_true(next > 0);
    int64_t before = log_bytes(r->log);
    sim_disk_heal(r->node);
    assert_true(rig_run(r, 80000));
    assert_true(log_bytes(r->log) < before);
    rig_check_compacted(r);
    assert_true(rig_close(r) && rig_open(r));
    rig_check_compacted(r);
    rig_free(r);
}

/* What was replaced goes without another name, which might find no room: readers would wait. */
static void test_swap_wants_no_room(void **state)
{
    (void)state;
    struct rig *r = compacted_rig(6);
    fill(r, 200);
    r->config.segment_bytes *= 100; /* many become one */
    log_configure(r->log, &r->config);
    char second[32];
    snprintf(second, sizeof second, "%020lld.", (long long)r->log->segments[1]->base_offset);
    sim_disk_fail(r->node, 1U << SIM_RENAME, second, 1, ERR_NO_SPACE, true);
    int64_t before = log_bytes(r->log);
    assert_true(rig_run(r, 80000));
    assert_true(log_bytes(r->log) < before);
    assert_int_equal(sim_disk_failed(r->node), 0);
    rig_check_compacted(r);
    rig_free(r);
}

/* A cut while the result of a compaction waits for room to be put in place: once it has found some
 * nothing more is compacted, and what is written anew above the cut is dirty. */
static void test_cut_while_swap_waits(void **state)
{
    (void)state;
    for (int segments = 0; segments < 2; segments++) { /* each for itself, or all at once */
        struct rig *r = compacted_rig(6);
        sim_disk_fail(r->node, 1U << SIM_RENAME, ".swap", 1, ERR_NO_SPACE, true);
        fill(r, 200);
        r->config.segment_bytes *= segments == 0 ? 1 : 100;
        log_configure(r->log, &r->config);
        while (!log_is_swapping(r->log)) {
            assert_true(rig_run(r, 100));
        }
        assert_true(rig_run(r, 500));
        log_truncate(r->log, 5);
        sim_disk_heal(r->node);
        assert_true(rig_run(r, 5000));
        assert_false(log_failed(r->log));
        assert_in_range(r->log->entry->cleaned + 1, 0, 6);
        rig_free(r);
    }
}

static void on_deleted(void *ctx, enum err error)
{
    assert_int_equal(error, ERR_NONE);
    ((struct rig *)ctx)->answered = true;
}

/* A compaction that found no room to put its result in place tries again every second. It does not
 * once its log is closed or deleted, whenever that happens. */
static void test_no_swap_after_the_end(void **state)
{
    (void)state;
    for (int ms = 0; ms < 2000; ms += 50) {
        struct rig *r = compacted_rig(6);
        sim_disk_fail(r->node, 1U << SIM_RENAME, ".swap", 1, ERR_NO_SPACE, true);
        fill(r, 100);
        assert_true(rig_run(r, 80000));
        assert_true(sim_disk_failed(r->node) > 0);
        assert_true(rig_run(r, ms / 2));
        struct sim_latency slow = {.min_us = 300000, .max_us = 300000};
        sim_disk_latency(r->node, SIM_RENAME, slow);
        r->answered = false;
        if (ms / 50 % 2 == 0) {
            log_delete(r->log, on_deleted, r);
        } else {
            assert_true(rig_close_log(r) && rig_run(r, 1100));
            log_free(r->log);
        }
        r->log = NULL;
        assert_true(rig_run(r, 5000) && r->answered);
        assert_true(rig_close_dir(r));
        rig_free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_siphash),
        cmocka_unit_test(test_keymap),
        cmocka_unit_test(test_latest_stays),
        cmocka_unit_test(test_more_keys_than_memory),
        cmocka_unit_test(test_bounds),
        cmocka_unit_test(test_tombstones),
        cmocka_unit_test(test_snapshots_go_with_their_segments),
        cmocka_unit_test(test_producers),
        cmocka_unit_test(test_throttled_and_cancelled),
        cmocka_unit_test(test_no_more_after_the_policy),
        cmocka_unit_test(test_no_swap_after_the_end),
        cmocka_unit_test(test_read_while_swapped),
        cmocka_unit_test(test_cut_while_read),
        cmocka_unit_test(test_swap_wants_no_room),
        cmocka_unit_test(test_cut_while_swap_waits),
        cmocka_unit_test(test_given_up_leaves_nothing),
        cmocka_unit_test(test_gaps_of_one_given_up),
        cmocka_unit_test(test_read_where_no_name_finds_room),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
