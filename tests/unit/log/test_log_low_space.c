/* Tests a nearly full disk, on which some writes succeed and others fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static void recover_and_apply_retention(bool disk_full)
{
    struct log_fixture *fx = fixture_new(3);
    assert_true(fixture_open(fx));
    for (int i = 0; i < 40; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
        assert_true(fixture_wait_durable(fx));
    }
    assert_true(fixture_run(fx, 1000));
    fixture_crash(fx, SIM_KILL);
    if (disk_full) {
        sim_disk_fail(fx->node, 1U << SIM_WRITE, ".index", 1, ERR_NO_SPACE, false);
    }
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(sim_disk_failed(fx->node), disk_full);
    fx->unchecked = false;
    assert_true(fx->log->segment_count > 4);
    assert_true(fixture_run(fx, 10000));
    log_advance_start(fx->log, log_end(fx->log));
    log_apply_retention(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 100000));
    log_apply_retention(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 100000));
    assert_int_equal(fx->log->segment_count, 1);
    fixture_free(fx);
}

static void test_retention_after_index_enospc(void **state)
{
    (void)state;
    recover_and_apply_retention(false);
    recover_and_apply_retention(true);
}

/* A log has offset gaps from an earlier compaction. The broker starts to truncate the whole log,
 * but the disk is full and the broker stops first. At the next start, recovery must not treat the
 * gaps as corruption. */
static void test_gaps_outlast_a_stop(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(3);
    fx->keyed = true;
    fx->keys = 8;
    fx->config.segment_bytes = 1700;
    fx->config.compacted = true;
    fx->config.cleanup_delete = false;
    fx->config.min_cleanable_dirty_ratio = 0.01;
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    for (int i = 0; i < 80; i++) {
        assert_int_equal(fixture_append(fx, 2, 100, -1), 0);
        assert_true(fixture_wait_durable(fx));
    }
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 300000));
    fx->config.compacted = false;
    log_configure(fx->log, &fx->config);
    sim_disk_fail(fx->node, SIM_ANY_OP & ~(1U << SIM_READ), ".tmp", 1, ERR_NO_SPACE, true);
    log_truncate_fully(fx->log, log_end(fx->log) + 10);
    assert_true(fixture_run(fx, 100));
    assert_false(fixture_close_log(fx));
    assert_int_equal(fx->error, ERR_NO_SPACE);
    sim_disk_heal(fx->node);
    assert_true(fixture_close_dir(fx));
    fx->config.verify = true; /* Make recovery scan every segment. */
    if (!fixture_open(fx)) {
        fail_msg("%s", fx->text.text);
    }
    log_truncate_fully(fx->log, log_end(fx->log) + 10);
    assert_true(fixture_run(fx, 1000));
    /* A completed full truncation resets the first dirty offset to -1, meaning never compacted. */
    assert_int_equal(fx->log->entry->first_dirty_offset, -1);
    fixture_free(fx);
}

/* Appends leave reserved space for the metadata log. A closing log may use the reserve, so that it
 * can shut down cleanly. */
static void test_reserved_space(void **state)
{
    (void)state;
    const int64_t total = 160000;
    struct log_fixture *fx = fixture_new(6);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    sim_disk_limit(fx->node, total);
    while (fixture_append(fx, 2, 300, -1) == 0) {
        assert_true(fixture_run(fx, 300)); /* Let index and snapshot writes finish. */
    }
    int64_t left = total - sim_disk_used(fx->node);
    assert_in_range(left, log_reserved_bytes(total), 2 * log_reserved_bytes(total));
    sim_disk_limit(fx->node, INT64_C(1) << 30);
    assert_true(fixture_run(fx, 2000) && fixture_wait_durable(fx));
    sim_disk_limit(fx->node, sim_disk_used(fx->node) + log_reserved_bytes(total));
    assert_true(fixture_run(fx, 6000));
    assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    assert_true(fixture_close(fx));
    assert_true(fixture_open(fx) && fixture_check_exact(fx));
    fixture_free(fx);
}

/* Another program takes the free space just after the broker has measured it. */
static struct log_fixture *fill_suddenly(int64_t total_bytes, int64_t room_bytes)
{
    struct log_fixture *fx = fixture_new(6);
    fx->config.segment_bytes = 4 << 20;
    sim_disk_limit(fx->node, total_bytes);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    dir_record_space(fx->dir, total_bytes - sim_disk_used(fx->node), total_bytes);
    sim_disk_fill(fx->node, log_reserved_bytes(total_bytes) + room_bytes);
    while (fixture_append(fx, 10, 1000, -1) == 0) {
        assert_true(fixture_run(fx, 10));
    }
    return fx;
}

static void test_sudden_fill_leaves_most_of_the_reserve(void **state UNUSED)
{
    const int64_t total = 16 << 20;
    struct log_fixture *fx = fill_suddenly(total, 0);
    assert_in_range(total - sim_disk_used(fx->node), log_reserved_bytes(total) * 7 / 8, total);
    fixture_free(fx);
}

static void test_full_truncation_frees_a_full_disk(void **state UNUSED)
{
    const int64_t total = 16 << 20;
    struct log_fixture *fx = fill_suddenly(total, 300000);
    sim_disk_fill(fx->node, log_reserved_bytes(total) - 50000);
    log_truncate_fully(fx->log, log_assigned_end(fx->log) + 10);
    assert_true(fixture_run(fx, 5000));
    assert_false(log_dir_full(fx->dir));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_retention_after_index_enospc),
        cmocka_unit_test(test_gaps_outlast_a_stop),
        cmocka_unit_test(test_reserved_space),
        cmocka_unit_test(test_sudden_fill_leaves_most_of_the_reserve),
        cmocka_unit_test(test_full_truncation_frees_a_full_disk),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
