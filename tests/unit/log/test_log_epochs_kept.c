/* Tests how the log tracks which epochs have been written to leader-epoch-checkpoint. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/unit/log/rules.h"

static void become_leader_on_open(void *ctx, struct log *log, const struct log_opened *opened)
{
    struct rig *r = ctx;
    assert_int_equal(opened->error, ERR_NONE);
    log_begin_epoch(log, ++r->epoch);
    r->error = ERR_NONE;
    r->answered = true;
}

/* A new leader epoch starts while the recovered epochs are still being checkpointed. It must hold
 * back the recovery point only until it has been checkpointed too. */
static void test_epoch_begun_while_others_are_saved(void **state)
{
    (void)state;
    struct rig *r = rig_new(3);
    assert_true(rig_open(r));
    log_begin_epoch(r->log, r->epoch);
    sim_disk_latency(r->node, SIM_OPEN, (struct sim_latency){.min_us = 90000, .max_us = 90000});
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_wait_durable(r));
    rig_crash(r, SIM_KILL);
    assert_false(sim_disk_exists(r->node, "/data/logs/topic-3/leader-epoch-checkpoint"));
    sim_disk_latency(r->node, SIM_OPEN, (struct sim_latency){.min_us = 10, .max_us = 20});
    rig_restart(r);
    assert_true(rig_open_dir(r));
    log_dir_configure_checkpoints(r->dir, 100, 100);
    r->answered = false;
    r->log = log_open(r->dir, "topic", 3, &r->topic_id, &r->config, ENV_WORKER_APPEND,
                      ENV_WORKER_COMMIT, &(struct log_events){0}, become_leader_on_open, r);
    assert_true(rig_wait_answer(r) && rig_run(r, 100));
    for (int i = 0; i < 40; i++) {
        assert_int_equal(rig_append(r, 2, 300, -1), 0);
        assert_true(rig_wait_durable(r) && rig_run(r, 500));
    }
    assert_true(r->log->segment_count > 3);
    assert_int_equal(r->log->entry->kept_recovery_point, log_durable_end(r->log));
    rig_free(r);
}

static void copy_at(struct rig *r, int64_t base, int32_t epoch)
{
    struct shape s = {.key = "ab", .producer = -1, .timestamp = 1000};
    int64_t next = 0;
    struct buf *buf = build(r, &s);
    batch_set_base_offset(buf->data, base);
    batch_set_leader_epoch(buf->data, epoch);
    assert_int_equal(log_append_as_follower(r->log, buf, 0, buf->size, &next, &r->text), 0);
    buf_unref(buf);
}

/* Truncating inside an offset gap leaves the log end below the requested offset. An epoch that
 * starts between the two offsets must still be checkpointed. */
static void test_epoch_starts_in_truncated_gap(void **state)
{
    (void)state;
    struct rig *r = rules_rig(false);
    for (int64_t base = 0; base < 100; base += 20) {
        copy_at(r, base, 1);
    }
    assert_true(rig_wait_durable(r) && rig_close(r) && rig_open(r));
    copy_at(r, 100, 1);
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    log_truncate(r->log, 10);
    assert_true(rig_run(r, 1000));
    assert_int_equal(log_end(r->log), 2);
    copy_at(r, 2, 7);
    assert_true(rig_close(r) && rig_open(r));
    assert_int_equal(log_end(r->log), 4);
    assert_int_equal(log_epoch_at(r->log, 2), 7);
    rig_free(r);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_epoch_begun_while_others_are_saved),
        cmocka_unit_test(test_epoch_starts_in_truncated_gap),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
