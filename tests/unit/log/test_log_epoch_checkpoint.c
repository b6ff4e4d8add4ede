/* Tests how the log tracks which epochs have been written to leader-epoch-checkpoint. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/keyed_log_fixture.h"

static void become_leader_on_open(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct log_fixture *fx = ctx;
    assert_int_equal(opened->error, ERR_NONE);
    log_begin_epoch(log, ++fx->epoch);
    fx->error = ERR_NONE;
    fx->completed = true;
}

/* A new leader epoch starts while leader-epoch-checkpoint is being rewritten after a crash. The new
 * epoch must be written to that file too, so that the recovery point can advance again. */
static void test_epoch_begun_while_others_are_saved(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(3);
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, fx->epoch);
    sim_disk_latency(fx->node, SIM_OPEN, (struct sim_latency){.min_us = 90000, .max_us = 90000});
    assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    assert_true(fixture_wait_durable(fx));
    fixture_crash(fx, SIM_KILL);
    assert_false(sim_disk_exists(fx->node, "/data/logs/topic-3/leader-epoch-checkpoint"));
    sim_disk_latency(fx->node, SIM_OPEN, (struct sim_latency){.min_us = 10, .max_us = 20});
    fixture_restart(fx);
    assert_true(fixture_open_dir(fx));
    log_dir_configure_offset_checkpoints(fx->dir, 100, 100);
    fx->completed = false;
    fx->log = log_open(fx->dir, "topic", 3, &fx->topic_id, &fx->config, ENV_WORKER_APPEND,
                       ENV_WORKER_COMMIT, &(struct log_events){0}, become_leader_on_open, fx);
    assert_true(fixture_wait(fx) && fixture_run(fx, 100));
    for (int i = 0; i < 40; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 500));
    }
    assert_true(fx->log->segment_count > 3);
    assert_int_equal(fx->log->entry->checkpointed_recovery_point, log_durable_end(fx->log));
    fixture_free(fx);
}

static void replicate_at(struct log_fixture *fx, int64_t base, int32_t epoch)
{
    struct batch_spec s = {.key = "ab", .producer = -1, .timestamp = 1000};
    int64_t next = 0;
    struct buf *buf = build_batch(fx, &s);
    batch_set_base_offset(buf->data, base);
    batch_set_leader_epoch(buf->data, epoch);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, &fx->text), 0);
    buf_unref(buf);
}

/* Offsets 2 to 19 have no records, so truncating to offset 10 makes the log end at offset 2. A
 * leader epoch that then starts at offset 2 must still be written to leader-epoch-checkpoint. */
static void test_epoch_starts_in_truncated_gap(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(false);
    for (int64_t base = 0; base < 100; base += 20) {
        replicate_at(fx, base, 1);
    }
    assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
    replicate_at(fx, 100, 1);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    log_truncate(fx->log, 10);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(log_end(fx->log), 2);
    replicate_at(fx, 2, 7);
    assert_true(fixture_close(fx) && fixture_open(fx));
    assert_int_equal(log_end(fx->log), 4);
    assert_int_equal(log_epoch_at(fx->log, 2), 7);
    fixture_free(fx);
}

/* Compaction has removed the batch with which epoch 0 began, and recovery reads that segment. */
static void test_recovery_keeps_compacted_epoch_start(void **state)
{
    (void)state;
    struct log_fixture *fx = open_keyed_log(true);
    log_begin_epoch(fx->log, 0);
    assert_int_equal(put(fx, "a"), 0);
    assert_int_equal(put(fx, "a"), 0);
    roll_and_compact(fx);
    assert_string_equal(describe_log(fx), "a1");
    fixture_crash(fx, SIM_KILL);
    fixture_restart(fx);
    fx->config.verify = true;
    assert_true(fixture_open(fx));
    assert_int_equal(log_epoch_at(fx->log, 0), 0);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_epoch_begun_while_others_are_saved),
        cmocka_unit_test(test_epoch_starts_in_truncated_gap),
        cmocka_unit_test(test_recovery_keeps_compacted_epoch_start),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
