/* Tests that records are never reported as durable after the kernel failed to write them back.
 * Linux reports such an error only once per open file (fsync(2), syncfs(2)), so a concurrent sync
 * by another job could hide it from the group commit. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

enum { LOGS = 3 * SYNCFS_MIN_FILES, SYNC_US = 100000 };

struct log_set {
    struct log_fixture *fx;
    struct log *logs[LOGS];
};

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    (void)ctx;
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
}

static void on_closed(void *ctx, enum err error, const struct err_text *text)
{
    (void)ctx;
    (void)text;
    assert_int_equal(error, ERR_NONE);
}

static void open_logs(struct log_set *f, enum env_worker commit_worker)
{
    static const struct log_events no_events = {0};
    assert_true(fixture_open_dir(f->fx));
    for (int i = 0; i < LOGS; i++) {
        f->logs[i] = log_open(f->fx->dir, "t", i, &f->fx->topic_id, &f->fx->config,
                              ENV_WORKER_APPEND, commit_worker, &no_events, on_opened, f);
    }
    assert_true(fixture_run(f->fx, 1000));
}

/* Appends one record to each log in [first, end), then lets `wait_ms` pass. */
static void append(struct log_set *f, int first, int end, int64_t wait_ms)
{
    for (int i = first; i < end; i++) {
        struct log_append_result result;
        struct buf *buf = fixture_build(f->fx, 1, 100, -1, 1000);
        log_append_as_leader(f->logs[i], buf, 0, buf->size, 0, &result);
        assert_int_equal(result.error, 0);
        buf_unref(buf);
    }
    assert_true(fixture_run(f->fx, wait_ms));
}

static void set_flush_messages(struct log_set *f, int64_t messages)
{
    f->fx->config.flush_messages = messages;
    for (int i = 0; i < LOGS; i++) {
        log_configure(f->logs[i], &f->fx->config);
    }
}

static void free_logs(struct log_set *f)
{
    for (int i = 0; i < LOGS && f->logs[i] != NULL; i++) {
        log_free(f->logs[i]);
        f->logs[i] = NULL;
    }
}

static void cut_power(struct log_set *f)
{
    fixture_crash(f->fx, SIM_POWER);
    free_logs(f);
}

/* Appends one synced and one unsynced record to each of `count` logs, and then makes the kernel's
 * writeback of log 0's unsynced record fail. */
static struct log_set lose_a_write(int count, enum env_worker commit_worker)
{
    struct log_set f = {.fx = fixture_new(1)};
    open_logs(&f, commit_worker);
    append(&f, 0, count, 1000);
    set_flush_messages(&f, 100);
    assert_true(fixture_run(f.fx, 1000)); /* The logs write and sync their deferred files. */
    append(&f, 0, count, 20);
    sim_disk_fail_writeback(f.fx->node, "/data/logs/t-0/00000000000000000000.log");
    sim_disk_latency(f.fx->node, SIM_SYNC, (struct sim_latency){SYNC_US, SYNC_US, 0, 0});
    sim_disk_latency(f.fx->node, SIM_SYNC_ALL, (struct sim_latency){SYNC_US, SYNC_US, 0, 0});
    return f;
}

/* Starts a group commit while another job's sync call (`op`) is in progress. Asserts that log 0
 * goes offline and that its lost record is not reported as durable. */
static void check_commit_fails(struct log_set *f, enum sim_op op)
{
    uint64_t before = sim_disk_ops_of(f->fx->node, op);
    set_flush_messages(f, 1);
    assert_true(fixture_run(f->fx, 1000));
    assert_int_equal(log_durable_end(f->logs[0]), 1);
    assert_true(log_failed(f->logs[0]));
    assert_int_equal(sim_disk_ops_of(f->fx->node, op), before + 2);
    cut_power(f);
    fixture_free(f->fx);
}

static void test_partition_creation_consumes_syncfs_error(void **state)
{
    (void)state;
    struct log_set f = lose_a_write(SYNCFS_MIN_FILES, ENV_WORKER_COMMIT);
    append(&f, SYNCFS_MIN_FILES, LOGS, 30);
    check_commit_fails(&f, SIM_SYNC_ALL);
}

static void test_segment_roll_consumes_fdatasync_error(void **state)
{
    (void)state;
    static const enum env_worker workers[] = {ENV_WORKER_COMMIT, ENV_WORKER_META};
    for (size_t i = 0; i < sizeof workers / sizeof *workers; i++) {
        struct log_set f = lose_a_write(1, workers[i]);
        write_queue_roll(f.logs[0], 2);
        write_queue_schedule(f.logs[0]);
        assert_true(fixture_run(f.fx, 30));
        check_commit_fails(&f, SIM_SYNC);
    }
}

/* Linux 5.8 and later report an error to the first syncfs after it, even in another process
 * (errseq_sample). The record is then only in the page cache, and recovery must write it again. */
static void test_error_of_the_previous_process(void **state)
{
    (void)state;
    struct log_set f = lose_a_write(LOGS, ENV_WORKER_COMMIT);
    fixture_crash(f.fx, SIM_KILL);
    free_logs(&f);
    for (int run = 0; run < 2; run++) {
        fixture_restart(f.fx);
        open_logs(&f, ENV_WORKER_COMMIT);
        assert_true(fixture_run(f.fx, 10000));
        assert_int_equal(log_end(f.logs[0]), 2 + run);
        append(&f, 0, LOGS, 1000);
        set_flush_messages(&f, 1);
        assert_true(fixture_run(f.fx, 10000));
        assert_false(log_failed(f.logs[0]));
        assert_int_equal(log_durable_end(f.logs[0]), 3 + run);
        cut_power(&f);
    }
    fixture_free(f.fx);
}

/* Before Linux 5.8, syncfs does not report write errors and must not be used. Partition creation,
 * appends, epoch checkpoints and shutdown must be durable without it. */
static void test_durable_without_syncfs(void **state)
{
    (void)state;
    for (int clean_stop = 0; clean_stop <= 1; clean_stop++) {
        struct log_set f = {.fx = fixture_new(1)};
        f.fx->env->can_sync_all = false;
        open_logs(&f, ENV_WORKER_COMMIT);
        append(&f, 0, LOGS, 1000);
        for (int i = 0; clean_stop && i < LOGS; i++) {
            log_close(f.logs[i], on_closed, NULL);
        }
        if (clean_stop) {
            assert_true(fixture_run(f.fx, 1000));
            free_logs(&f);
            assert_true(fixture_close_dir(f.fx));
        }
        assert_int_equal(sim_disk_ops_of(f.fx->node, SIM_SYNC_ALL), 0);
        cut_power(&f);
        fixture_restart(f.fx);
        open_logs(&f, ENV_WORKER_COMMIT);
        for (int i = 0; i < LOGS; i++) {
            assert_int_equal(log_end(f.logs[i]), 1);
        }
        cut_power(&f);
        fixture_free(f.fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_partition_creation_consumes_syncfs_error),
        cmocka_unit_test(test_segment_roll_consumes_fdatasync_error),
        cmocka_unit_test(test_error_of_the_previous_process),
        cmocka_unit_test(test_durable_without_syncfs),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
