/* Tests that recovery and truncation begin at a segment's last checkpoint, arrive at the state of a
 * full scan, and make that scan whenever the checkpoint is in doubt. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "common/base/crc32c.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/dir_save_restore.h"
#include "tests/unit/log/fixture.h"
#include "tests/unit/log/txn_batches.h"

#define ROOT            "/data/logs"
#define SEGMENT         ROOT "/topic-3/00000000000000000000.log"
#define CHECKPOINT_FILE ROOT "/topic-3/00000000000000000000" SEGMENT_CHECKPOINT_SUFFIX

enum { CHECKPOINT_BYTES = 1000, SETTLE_MS = 7000 };

static struct log_fixture *new_fixture(void)
{
    struct log_fixture *fx = fixture_new(1);
    fx->config.segment_bytes = 100 << 20;
    fx->config.checkpoint_bytes = CHECKPOINT_BYTES;
    fx->repairs_damage = true;
    return fx;
}

static void append(struct log_fixture *fx, int batches, size_t value_bytes)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(fixture_append(fx, 1, value_bytes, i % FIXTURE_PRODUCERS), 0);
    }
    assert_true(fixture_wait_written(fx));
}

static void replicate(struct log_fixture *fx, int64_t wait_ms)
{
    log_set_high_watermark(fx->log, log_assigned_end(fx->log));
    assert_true(fixture_run(fx, wait_ms));
}

/* Each checkpoint is in a leader epoch of its own. */
static void add_checkpoint(struct log_fixture *fx, size_t value_bytes)
{
    log_begin_epoch(fx->log, ++fx->epoch);
    append(fx, 10, value_bytes);
    replicate(fx, SETTLE_MS);
}

static struct log_fixture *open_with_checkpoints(int count, size_t value_bytes)
{
    struct log_fixture *fx = new_fixture();
    assert_true(fixture_open(fx));
    for (int i = 0; i < count; i++) {
        add_checkpoint(fx, value_bytes);
    }
    return fx;
}

/* Returns the number of bytes that recovery has scanned. */
static int64_t recover(struct log_fixture *fx)
{
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    return fx->opened.recovered_bytes;
}

static void expect_full_scan(struct log_fixture *fx)
{
    int64_t scanned_bytes = recover(fx);
    assert_int_equal(scanned_bytes, log_bytes(fx->log));
    assert_false(sim_disk_exists(fx->node, CHECKPOINT_FILE));
}

static size_t size_of(const struct log_fixture *fx, const char *path)
{
    const uint8_t *data = NULL;
    size_t size = 0;
    return sim_disk_peek(fx->node, path, &data, &size) ? size : 0;
}

static uint32_t checksum_state(const struct log *log)
{
    LOCAL_BYTES(state);
    const struct segment *segment = log_active_segment(log);
    const int64_t numbers[] = {segment->size,
                               segment->end_offset,
                               segment->max_timestamp,
                               segment->max_timestamp_offset,
                               segment->first_timestamp,
                               segment->unindexed_bytes,
                               log_last_stable_offset(log, log_end(log))};
    bytes_append(&state, numbers, sizeof numbers);
    index_encode(&segment->index, &state, &state);
    epochs_format(&log->epochs, &state);
    producers_snapshot(log->producers, &state);
    txns_encode(&log->producers->aborted, 0, INT64_MAX, &state);
    return crc32c(state.data, state.size);
}

static void recovery_reads_only_what_follows_the_checkpoint(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(3, 200000);
    int64_t covered_bytes = log_bytes(fx->log);
    append(fx, 2, 100);
    uint32_t expected = checksum_state(fx->log);
    int64_t tail_bytes = log_bytes(fx->log) - covered_bytes;
    for (int i = 0; i < 2; i++) {
        fixture_crash(fx, SIM_KILL);
        uint64_t reads = sim_disk_segment_reads(fx->node);
        assert_int_equal(recover(fx), tail_bytes);
        assert_in_range(sim_disk_segment_reads(fx->node) - reads, 1, 10);
        assert_int_equal(checksum_state(fx->log), expected);
        assert_true(fixture_check(fx));
        /* An idle log keeps its checkpoint across a clean restart. */
        assert_true(fixture_close(fx) && fixture_open(fx));
    }
    fixture_free(fx);
}

static void transactions_are_recovered_from_checkpoints(UNUSED void **state)
{
    struct log_fixture *fx = new_fixture();
    fx->config.segment_bytes = 6000;
    assert_true(fixture_open(fx));
    for (int round = 0; round < 24; round++) {
        static const enum txn_kind kinds[] = {TXN_DATA, TXN_DATA, TXN_COMMIT, TXN_ABORT};
        for (uint64_t left = 5 + rng_below(&fx->rng, 20); left > 0; left--) {
            int64_t producer = 1000 + (int64_t)rng_below(&fx->rng, 3);
            assert_int_equal(
                txn_append(fx->log, producer, kinds[rng_below(&fx->rng, 4)], env_wall_ms(fx->env)),
                ERR_NONE);
        }
        replicate(fx, SETTLE_MS);
        if (round % 3 == 2) {
            uint32_t expected = checksum_state(fx->log);
            fixture_crash(fx, SIM_KILL);
            int64_t scanned_bytes = recover(fx);
            assert_true(scanned_bytes < log_bytes(fx->log) / 2);
            assert_int_equal(checksum_state(fx->log), expected);
        }
    }
    fixture_free(fx);
}

static void a_torn_or_damaged_file_counts_up_to_its_flaw(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(1, 100);
    size_t first_size = size_of(fx, CHECKPOINT_FILE);
    int64_t first_bytes = log_bytes(fx->log);
    add_checkpoint(fx, 100);
    int64_t all_bytes = log_bytes(fx->log);
    uint32_t expected = checksum_state(fx->log);
    fixture_crash(fx, SIM_KILL);
    static struct dir_image image;
    dir_image_save(&image, fx->node, ROOT);
    const struct bytes *content = &dir_image_find(&image, CHECKPOINT_FILE)->content;
    for (size_t at = 0; at < content->size; at += 7) {
        dir_image_restore(&image);
        if (at % 2 == 0) {
            sim_disk_put(fx->node, CHECKPOINT_FILE, content->data, at);
        } else {
            assert_true(sim_disk_flip(fx->node, CHECKPOINT_FILE, (int64_t)at, 4));
        }
        assert_int_equal(recover(fx), all_bytes - (at < first_size ? 0 : first_bytes));
        assert_int_equal(checksum_state(fx->log), expected);
        fixture_crash(fx, SIM_KILL);
    }
    dir_image_free(&image);
    fixture_free(fx);
}

static void a_truncation_keeps_and_uses_the_checkpoints_below_it(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(3, 200000);
    size_t kept_size = size_of(fx, CHECKPOINT_FILE);
    append(fx, 1, 100);
    int64_t offset = log_end(fx->log);
    uint32_t expected = checksum_state(fx->log);
    for (int i = 0; i < 3; i++) { /* These replace every batch in the producer state. */
        add_checkpoint(fx, 100);
    }
    sim_disk_write_back(fx->node, CHECKPOINT_FILE);
    uint64_t reads = sim_disk_segment_reads(fx->node);
    fixture_truncate(fx, offset);
    assert_false(fx->log->producers_loaded);
    while (log_is_truncating(fx->log)) {
        assert_true(sim_step(fx->sim));
    }
    assert_in_range(sim_disk_segment_reads(fx->node) - reads, 1, 12);
    assert_int_equal(sim_disk_stored_byte(fx->node, CHECKPOINT_FILE, (int64_t)kept_size), -1);
    assert_int_equal(size_of(fx, CHECKPOINT_FILE), kept_size);
    (void)epochs_truncate_end(&fx->log->epochs, offset);
    assert_int_equal(checksum_state(fx->log), expected);
    fixture_free(fx);
}

static void a_checkpoint_of_truncated_batches_is_rejected(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(1, 100);
    struct rng same_sizes = fx->rng;
    add_checkpoint(fx, 100);
    LOCAL_BYTES(old);
    int64_t old_bytes = log_bytes(fx->log);
    assert_true(sim_disk_get(fx->node, CHECKPOINT_FILE, &old));
    fixture_truncate(fx, 10);
    assert_true(fixture_run(fx, 1000));
    fx->rng = same_sizes;
    add_checkpoint(fx, 100);
    assert_int_equal(log_bytes(fx->log), old_bytes);
    fixture_crash(fx, SIM_KILL);
    sim_disk_put(fx->node, CHECKPOINT_FILE, old.data, old.size);
    expect_full_scan(fx);
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

static void a_checkpoint_of_another_copy_is_rejected_and_replaced(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(0, 0);
    fx->dir->meta.directory_id = uuid_from_number(12345);
    add_checkpoint(fx, 100);
    assert_true(sim_disk_exists(fx->node, CHECKPOINT_FILE));
    fixture_crash(fx, SIM_KILL);
    expect_full_scan(fx);
    replicate(fx, SETTLE_MS);
    fixture_crash(fx, SIM_KILL);
    assert_int_equal(recover(fx), 0);
    fixture_free(fx);
}

static void a_write_error_or_known_damage_causes_a_full_scan(UNUSED void **state)
{
    static const char *const markers[] = {ROOT "/" DIR_WRITE_FAILED_FILE,
                                          ROOT "/topic-3/00000000000000000000" DAMAGE_FILE_SUFFIX};
    for (size_t i = 0; i < ARRAY_LENGTH(markers); i++) {
        struct log_fixture *fx = open_with_checkpoints(2, 100);
        fixture_crash(fx, SIM_KILL);
        sim_disk_put(fx->node, markers[i], "", 0);
        expect_full_scan(fx);
        fixture_free(fx);
    }
}

static void on_read(struct log_read *read)
{
    ((struct log_fixture *)read->ctx)->completed = true;
}

static void on_repaired(void *ctx, enum err error, UNUSED const struct err_text *text)
{
    assert_int_equal(error, ERR_NONE);
    ((struct log_fixture *)ctx)->completed = true;
}

/* Recovery does not see the damage in the first batch, and a read finds it. */
static struct log_fixture *open_with_damage(void)
{
    struct log_fixture *fx = open_with_checkpoints(2, 100);
    fixture_crash(fx, SIM_KILL);
    assert_true(sim_disk_flip(fx->node, SEGMENT, 100, 1));
    assert_int_equal(recover(fx), 0);
    assert_int_equal(log_end(fx->log), 20);
    struct log_read read = {
        .offset = 0, .limit_offset = 20, .max_bytes = 1000, .done = on_read, .ctx = fx};
    fx->completed = log_read(fx->log, &read);
    assert_true(fixture_wait(fx));
    assert_int_equal(read.error, ERR_BUSY);
    assert_int_equal(log_damage_count(fx->log), 1);
    fx->completed = false;
    return fx;
}

static void a_repair_in_place_keeps_the_checkpoints(UNUSED void **state)
{
    struct log_fixture *fx = open_with_damage();
    const struct buf *batch = fx->model.items[0].bytes;
    log_repair(fx->log, 0, batch->data, batch->size, on_repaired, fx);
    assert_true(fixture_wait(fx));
    fixture_crash(fx, SIM_KILL);
    assert_int_equal(recover(fx), 0);
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

static void a_repair_that_moves_batches_removes_the_checkpoints(UNUSED void **state)
{
    struct log_fixture *fx = open_with_damage();
    assert_true(sim_disk_exists(fx->node, CHECKPOINT_FILE));
    log_skip_damage(fx->log, 0, 1, on_repaired, fx);
    assert_true(fixture_wait(fx));
    fixture_crash(fx, SIM_POWER);
    assert_false(sim_disk_exists(fx->node, CHECKPOINT_FILE));
    fixture_free(fx);
}

static void a_compaction_removes_the_checkpoints(UNUSED void **state)
{
    struct log_fixture *fx = new_fixture();
    fx->keyed = fx->config.compacted = true;
    fx->config.cleanup_delete = false;
    assert_true(fixture_open(fx));
    for (int i = 0; i < 8; i++) {
        add_checkpoint(fx, 100);
    }
    assert_true(sim_disk_exists(fx->node, CHECKPOINT_FILE));
    size_t size = size_of(fx, SEGMENT);
    log_roll(fx->log);
    replicate(fx, 2 * RECOVERY_CHECKPOINT_MS);
    fixture_crash(fx, SIM_POWER);
    assert_in_range(size_of(fx, SEGMENT), 1, size - 1);
    assert_false(sim_disk_exists(fx->node, CHECKPOINT_FILE));
    fixture_free(fx);
}

static void deleting_all_records_leaves_a_usable_checkpoint(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(1, 100);
    append(fx, 10, 100);
    assert_true(fixture_run(fx, SETTLE_MS)); /* The next checkpoint waits for replication. */
    int64_t covered_bytes = log_bytes(fx->log);
    append(fx, 10, 100);
    int64_t tail_bytes = log_bytes(fx->log) - covered_bytes;
    log_advance_start(fx->log, log_end(fx->log));
    replicate(fx, 2 * SETTLE_MS);
    fixture_crash(fx, SIM_KILL);
    assert_int_equal(recover(fx), tail_bytes);
    fixture_free(fx);
}

/* Its memory would keep the directory's other logs from their checkpoints. */
static void a_waiting_checkpoint_holds_no_index(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(0, 0);
    int64_t covered_bytes = 0;
    int64_t covered_end = 0;
    for (int round = 0; round < 2; round++) {
        covered_bytes = log_bytes(fx->log);
        covered_end = log_end(fx->log);
        for (int i = 0; i < 200; i++) {
            enum txn_kind kind = i % 2 == 0 ? TXN_DATA : TXN_ABORT;
            assert_int_equal(txn_append(fx->log, 1000, kind, env_wall_ms(fx->env)), ERR_NONE);
        }
        assert_true(fixture_run(fx, SETTLE_MS));
        assert_non_null(fx->log->activity->checkpointer.captured);
        assert_int_equal(fx->dir->appends.captured_bytes, 0);
    }
    log_set_high_watermark(fx->log, covered_end);
    assert_true(fixture_run(fx, SETTLE_MS));
    uint32_t expected = checksum_state(fx->log);
    int64_t tail_bytes = log_bytes(fx->log) - covered_bytes;
    fixture_crash(fx, SIM_KILL);
    assert_int_equal(recover(fx), tail_bytes);
    assert_int_equal(checksum_state(fx->log), expected);
    fixture_free(fx);
}

static void a_checkpoint_waits_for_the_sync_and_for_replication(UNUSED void **state)
{
    struct log_fixture *fx = new_fixture();
    fx->config.flush_messages = INT64_MAX;
    assert_true(fixture_open(fx));
    add_checkpoint(fx, 100);
    assert_false(sim_disk_exists(fx->node, CHECKPOINT_FILE));
    assert_true(fixture_run(fx, 40000));
    size_t size = size_of(fx, CHECKPOINT_FILE);
    assert_true(size > 0 && log_durable_end(fx->log) == log_end(fx->log));
    append(fx, 10, 100);
    assert_true(fixture_run(fx, 200000));
    assert_int_equal(size_of(fx, CHECKPOINT_FILE), size);
    replicate(fx, 3 * SETTLE_MS);
    assert_true(size_of(fx, CHECKPOINT_FILE) > size);
    assert_int_equal(fx->dir->appends.captured_bytes, 0);
    assert_ptr_equal(fx->log->activity, &log_no_activity);
    fixture_free(fx);
}

static void the_files_are_bounded_and_return_after_a_removal(UNUSED void **state)
{
    struct log_fixture *fx = open_with_checkpoints(200, 100);
    assert_in_range(size_of(fx, CHECKPOINT_FILE), 1, 320 << 10);
    sim_disk_remove(fx->node, CHECKPOINT_FILE);
    add_checkpoint(fx, 100);
    log_roll(fx->log);
    add_checkpoint(fx, 100);
    fixture_crash(fx, SIM_KILL);
    assert_int_equal(recover(fx), 0);
    replicate(fx, 2 * RECOVERY_CHECKPOINT_MS);
    log_roll(fx->log);
    add_checkpoint(fx, 100);
    assert_false(sim_disk_exists(fx->node, CHECKPOINT_FILE));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(recovery_reads_only_what_follows_the_checkpoint),
        cmocka_unit_test(transactions_are_recovered_from_checkpoints),
        cmocka_unit_test(a_torn_or_damaged_file_counts_up_to_its_flaw),
        cmocka_unit_test(a_truncation_keeps_and_uses_the_checkpoints_below_it),
        cmocka_unit_test(a_checkpoint_of_truncated_batches_is_rejected),
        cmocka_unit_test(a_checkpoint_of_another_copy_is_rejected_and_replaced),
        cmocka_unit_test(a_write_error_or_known_damage_causes_a_full_scan),
        cmocka_unit_test(a_repair_in_place_keeps_the_checkpoints),
        cmocka_unit_test(a_repair_that_moves_batches_removes_the_checkpoints),
        cmocka_unit_test(a_compaction_removes_the_checkpoints),
        cmocka_unit_test(deleting_all_records_leaves_a_usable_checkpoint),
        cmocka_unit_test(a_waiting_checkpoint_holds_no_index),
        cmocka_unit_test(a_checkpoint_waits_for_the_sync_and_for_replication),
        cmocka_unit_test(the_files_are_bounded_and_return_after_a_removal),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
