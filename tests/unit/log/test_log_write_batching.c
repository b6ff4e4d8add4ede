/* Counts the file operations that appends cause: one write per partition and event-loop callback,
 * and one sync for many partitions. Appends must not wait for segment rolls. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

enum { LOGS_MAX = 64, BATCHES = 5, BLOCKERS = 4 };

struct log_set {
    struct log_fixture *fx;
    struct log *logs[LOGS_MAX];
    int count;
    int waiting;
};

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct log_set *s = ctx;
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
    s->waiting--;
}

static bool all_durable(void *ctx)
{
    const struct log_set *s = ctx;
    int behind = s->waiting;
    for (int i = 0; i < s->count; i++) {
        behind += log_durable_end(s->logs[i]) < log_assigned_end(s->logs[i]);
    }
    return behind == 0;
}

static void wait_durable(struct log_set *s)
{
    assert_true(sim_run_until(s->fx->sim, all_durable, s, 600000, 0));
}

static void append_to(struct log_set *s, int i)
{
    struct log_append_result result;
    struct buf *buf = fixture_build(s->fx, 2, 100, -1, 1000);
    log_append_as_leader(s->logs[i], buf, 0, buf->size, 0, &result);
    assert_int_equal(result.error, 0);
    buf_unref(buf);
}

/* Opens `count` logs, appends one batch to each and waits for background work to finish. */
static void log_set_open(struct log_set *s, uint64_t seed, int count)
{
    static const struct log_events no_events = {0};
    *s = (struct log_set){.fx = fixture_new(seed)};
    s->fx->config.segment_bytes = 1 << 20;
    assert_true(fixture_open_dir(s->fx));
    for (int i = 0; i < count; i++) {
        s->waiting++;
        s->logs[i] = log_open(s->fx->dir, "many", i, &s->fx->topic_id, &s->fx->config,
                              ENV_WORKER_APPEND, ENV_WORKER_COMMIT, &no_events, on_opened, s);
    }
    wait_durable(s);
    s->count = count;
    for (int i = 0; i < count; i++) {
        log_begin_epoch(s->logs[i], 0);
        append_to(s, i);
    }
    wait_durable(s);
    assert_true(fixture_run(s->fx, 3000));
}

static void log_set_free(struct log_set *s)
{
    sim_node_crash(s->fx->node, SIM_KILL);
    for (int i = 0; i < s->count; i++) {
        log_free(s->logs[i]);
    }
    fixture_free(s->fx);
}

struct op_counts {
    uint64_t of[SIM_OPS];
    uint64_t all;
};

static struct op_counts count(const struct log_set *s)
{
    struct op_counts c = {.all = sim_disk_ops(s->fx->node)};
    for (int op = 0; op < SIM_OPS; op++) {
        c.of[op] = sim_disk_ops_of(s->fx->node, (enum sim_op)op);
    }
    return c;
}

/* Appends several batches to each of `logs` partitions at once, and counts the file operations. */
static struct op_counts measure_appends(int logs)
{
    struct log_set s;
    log_set_open(&s, 1, logs);
    struct op_counts before = count(&s);
    for (int k = 0; k < BATCHES; k++) {
        for (int i = 0; i < logs; i++) {
            append_to(&s, i);
        }
    }
    wait_durable(&s);
    struct op_counts after = count(&s);
    for (int op = 0; op < SIM_OPS; op++) {
        after.of[op] -= before.of[op];
    }
    after.all -= before.all;
    log_set_free(&s);
    return after;
}

/* With few partitions, each file is synced separately. */
static void test_few_partitions(void **state)
{
    (void)state;
    for (int logs = 1; logs < SYNCFS_MIN_FILES; logs++) {
        struct op_counts c = measure_appends(logs);
        assert_int_equal(c.of[SIM_WRITE], 2 * logs); /* The batches and the commit point. */
        assert_int_equal(c.of[SIM_SYNC], logs + 1);  /* The commit points share one. */
        assert_int_equal(c.all, 3 * logs + 1);
    }
}

/* When many partitions are written at once, they must share one syncfs call instead of needing
 * one fdatasync each. */
static void test_many_partitions(void **state)
{
    (void)state;
    static const int counts[] = {16, LOGS_MAX};
    for (size_t i = 0; i < sizeof counts / sizeof counts[0]; i++) {
        struct op_counts c = measure_appends(counts[i]);
        print_message("%d partitions: %d writes, %d fdatasync calls, %d syncfs calls\n", counts[i],
                      (int)c.of[SIM_WRITE], (int)c.of[SIM_SYNC], (int)c.of[SIM_SYNC_ALL]);
        assert_int_equal(c.of[SIM_WRITE], 2 * counts[i]);
        assert_int_equal(c.of[SIM_SYNC_ALL], 1);
        assert_int_equal(c.all, 2 * counts[i] + 2);
    }
}

/* Opens two logs, and starts an append to the first whose sync takes ten seconds. */
static void start_slow_sync(struct log_set *s, bool has_followers)
{
    log_set_open(s, 1, 2);
    sim_disk_latency(s->fx->node, SIM_SYNC, (struct sim_latency){10000000, 10000000, 0, 0});
    log_set_has_followers(s->logs[0], has_followers);
    append_to(s, 0);
}

static void assert_written_before_sync(struct log_set *s, int i)
{
    assert_true(fixture_run(s->fx, 500));
    assert_int_equal(log_end(s->logs[i]), log_assigned_end(s->logs[i]));
    assert_true(log_durable_end(s->logs[i]) < log_end(s->logs[i]));
}

static void test_small_append_is_written_and_synced_by_one_job(void **state)
{
    (void)state;
    struct log_set s;
    start_slow_sync(&s, false);
    assert_true(fixture_run(s.fx, 500));
    assert_true(s.logs[0]->activity->writer.busy &&
                s.logs[0]->activity->commit.sync.state == SYNC_RUNNING);
    assert_true(log_durable_end(s.logs[0]) < log_assigned_end(s.logs[0]));
    wait_durable(&s);
    log_set_free(&s);
}

static void test_followers_can_read_during_the_sync(void **state)
{
    (void)state;
    struct log_set s;
    start_slow_sync(&s, true);
    assert_written_before_sync(&s, 0);
    log_set_free(&s);
}

static void test_unsynced_log_does_not_wait_for_another_sync(void **state)
{
    (void)state;
    struct log_set s;
    start_slow_sync(&s, false);
    struct log_config config = s.fx->config;
    config.flush_messages = INT64_MAX;
    log_configure(s.logs[1], &config);
    for (int i = 0; i < 2; i++) {
        append_to(&s, 1);
        assert_written_before_sync(&s, 1);
    }
    log_set_free(&s);
}

static void test_writes_overlap_a_sync_under_load(void **state)
{
    (void)state;
    struct log_set s;
    start_slow_sync(&s, false);
    while (log_bytes(s.logs[0]) < 500000) {
        append_to(&s, 0);
    }
    assert_written_before_sync(&s, 0);
    append_to(&s, 0);
    assert_written_before_sync(&s, 0);
    log_set_free(&s);
}

struct blocker {
    struct env_job job;
    struct env_queue *queue;
    bool *until;
};

static void block_worker(struct env_job *job, struct env_fs *fs)
{
    struct blocker *h = CONTAINER_OF(job, struct blocker, job);
    int64_t free_bytes = 0;
    int64_t total_bytes = 0;
    while (!*h->until &&
           env_fs_space(fs, "/data/logs", &free_bytes, &total_bytes, NULL) == ERR_NONE) {
    }
}

static void on_unblocked(struct env_job *job)
{
    struct blocker *h = CONTAINER_OF(job, struct blocker, job);
    h->queue = NULL;
}

static bool has_index(const struct log_fixture *fx)
{
    return sim_disk_exists(fx->node, "/data/logs/topic-3/00000000000000000000.index");
}

/* Appends become durable across segment rolls even while the background threads that write indexes
 * and producer snapshots are blocked. */
static void test_rolls_do_not_block_appends(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(2);
    struct blocker blockers[BLOCKERS] = {0};
    bool released = false;
    sim_disk_latency(fx->node, SIM_SPACE, (struct sim_latency){100000, 100000, 0, 0});
    assert_true(fixture_open(fx));
    log_begin_epoch(fx->log, 0);
    for (int i = 0; i < BLOCKERS; i++) {
        blockers[i].until = &released;
        blockers[i].queue = env_disk_queue_open(fx->env, ENV_WORKER_BULK, log_dir_path(fx->dir));
        blockers[i].job.run = block_worker;
        blockers[i].job.done = on_unblocked;
        env_job_submit(fx->env, blockers[i].queue, &blockers[i].job);
        env_queue_close(fx->env, blockers[i].queue);
    }
    assert_true(fixture_run(fx, 10));
    for (int i = 0; i < 60; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, i % FIXTURE_PRODUCERS), 0);
        assert_true(fixture_wait_durable(fx));
    }
    assert_true(fx->log->segment_count > 4);
    assert_int_equal(log_first_unflushed(fx->log), 0);
    assert_false(has_index(fx));
    released = true;
    assert_true(fixture_run(fx, 2000));
    assert_true(has_index(fx));
    assert_int_equal(log_first_unflushed(fx->log), fx->log->segment_count - 1);
    assert_true(fixture_check_exact(fx) && fixture_close(fx));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_few_partitions),
        cmocka_unit_test(test_many_partitions),
        cmocka_unit_test(test_small_append_is_written_and_synced_by_one_job),
        cmocka_unit_test(test_followers_can_read_during_the_sync),
        cmocka_unit_test(test_unsynced_log_does_not_wait_for_another_sync),
        cmocka_unit_test(test_writes_overlap_a_sync_under_load),
        cmocka_unit_test(test_rolls_do_not_block_appends),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
