/* Tests a nearly full disk, on which some writes succeed and others fail. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/unit/log/rig.h"

static void recover_and_apply_retention(bool disk_full)
{
    struct rig *r = rig_new(3);
    assert_true(rig_open(r));
    for (int i = 0; i < 40; i++) {
        assert_int_equal(rig_append(r, 2, 300, -1), 0);
        assert_true(rig_wait_durable(r));
    }
    assert_true(rig_run(r, 1000));
    rig_crash(r, SIM_KILL);
    if (disk_full) {
        sim_disk_fail(r->node, 1U << SIM_WRITE, ".index", 1, ERR_NO_SPACE, false);
    }
    rig_restart(r);
    assert_true(rig_open(r));
    assert_int_equal(sim_disk_failed(r->node), disk_full);
    r->unchecked = false;
    assert_true(r->log->segment_count > 4);
    assert_true(rig_run(r, 10000));
    log_advance_start(r->log, log_end(r->log));
    log_tend(r->log, log_end(r->log));
    assert_true(rig_run(r, 100000));
    log_tend(r->log, log_end(r->log));
    assert_true(rig_run(r, 100000));
    assert_int_equal(r->log->segment_count, 1);
    rig_free(r);
}

static void test_retention_after_index_enospc(void **state)
{
    (void)state;
    recover_and_apply_retention(false);
    recover_and_apply_retention(true);
}

/* The broker stops while the full truncation of a formerly compacted log waits for free space. The
 * log's offset gaps must still be accepted at the next start. */
static void test_gaps_outlast_a_stop(void **state)
{
    (void)state;
    struct rig *r = rig_new(3);
    r->keyed = true;
    r->keys = 8;
    r->config.segment_bytes = 1700;
    r->config.compacted = true;
    r->config.cleanup_delete = false;
    r->config.min_cleanable_dirty_ratio = 0.01;
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    for (int i = 0; i < 80; i++) {
        assert_int_equal(rig_append(r, 2, 100, -1), 0);
        assert_true(rig_wait_durable(r));
    }
    log_note_high_watermark(r->log, log_end(r->log));
    assert_true(rig_run(r, 300000));
    r->config.compacted = false;
    log_configure(r->log, &r->config);
    sim_disk_fail(r->node, SIM_ANY_OP & ~(1U << SIM_READ), ".tmp", 1, ERR_NO_SPACE, true);
    log_truncate_fully(r->log, log_end(r->log) + 10);
    assert_true(rig_run(r, 100));
    assert_false(rig_close_log(r));
    assert_int_equal(r->error, ERR_NO_SPACE);
    sim_disk_heal(r->node);
    assert_true(rig_close_dir(r));
    r->config.verify = true; /* Make recovery scan every segment. */
    if (!rig_open(r)) {
        fail_msg("%s", r->text.text);
    }
    log_truncate_fully(r->log, log_end(r->log) + 10);
    assert_true(rig_run(r, 1000));
    assert_int_equal(r->log->entry->cleaned, -1); /* No longer marked compacted. */
    rig_free(r);
}

/* Appends leave reserved space for the metadata log. A closing log may use the reserve, so that it
 * can shut down cleanly. */
static void test_reserved_space(void **state)
{
    (void)state;
    const int64_t total = 160000;
    struct rig *r = rig_new(6);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, 0);
    sim_disk_limit(r->node, total);
    while (rig_append(r, 2, 300, -1) == 0) {
        assert_true(rig_run(r, 300)); /* Let index and snapshot writes finish. */
    }
    int64_t left = total - sim_disk_used(r->node);
    assert_in_range(left, log_room_kept(total), 2 * log_room_kept(total));
    sim_disk_limit(r->node, INT64_C(1) << 30);
    assert_true(rig_run(r, 2000) && rig_wait_durable(r));
    sim_disk_limit(r->node, sim_disk_used(r->node) + log_room_kept(total));
    assert_true(rig_run(r, 6000));
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_close(r));
    assert_true(rig_open(r) && rig_check_exact(r));
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_retention_after_index_enospc),
        cmocka_unit_test(test_gaps_outlast_a_stop),
        cmocka_unit_test(test_reserved_space),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
