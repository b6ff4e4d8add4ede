/* Tests many logs in one log directory: lazy partition creation, shared syncs, the open file limit
 * and clean shutdown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static void fill(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(fixture_append(fx, 2, 100, i % FIXTURE_PRODUCERS), 0);
    }
    assert_true(fixture_wait_durable(fx));
}

static struct log_fixture *open_new_log(uint64_t seed)
{
    struct log_fixture *fx = fixture_new(seed);
    assert_true(fixture_open(fx));
    assert_true(fx->opened.created);
    log_begin_epoch(fx->log, 0);
    return fx;
}

static void on_deleted(void *ctx, enum err error)
{
    struct log_fixture *fx = ctx;
    assert_int_equal(error, ERR_NONE);
    fx->completed = true;
    fx->log = NULL;
}

/* The partition directory is created with the first record, and both survive a power loss. */
static void test_created_with_first_record(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(21);
    assert_true(fx->opened.created);
    log_begin_epoch(fx->log, 3);
    assert_true(fixture_run(fx, 70000));
    assert_false(sim_disk_exists(fx->node, "/data/logs/topic-3"));
    assert_true(fixture_close(fx));
    assert_false(sim_disk_exists(fx->node, "/data/logs/topic-3"));
    assert_true(fixture_open(fx));
    assert_true(fx->found.clean_shutdown && fx->opened.created);
    fill(fx, 1);
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_false(fx->opened.created);
    assert_int_equal(log_end(fx->log), log_durable_end(fx->log));
    assert_true(log_end(fx->log) > 0);
    assert_true(fixture_check(fx));
    assert_true(fixture_close(fx));
    fixture_free(fx);
}

static void test_deleted_before_creation(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(22);
    fx->completed = false;
    log_delete(fx->log, on_deleted, fx);
    assert_true(fixture_run(fx, 1000));
    assert_true(fx->completed);
    fx->topic_id = uuid_from_number(78);
    assert_true(fixture_open_log(fx));
    fill(fx, 1);
    assert_true(fixture_close(fx));
    fixture_free(fx);
}

/* The broker does not write into a partition directory that another process created after
 * startup. */
static void test_foreign_directory(void **state)
{
    (void)state;
    static const char path[] = "/data/logs/topic-3/00000000000000000000.log";
    struct log_fixture *fx = open_new_log(23);
    sim_disk_mkdir(fx->node, "/data/logs/topic-3");
    sim_disk_put(fx->node, path, "theirs", 6);
    assert_int_equal(fixture_append(fx, 1, 100, -1), 0);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(fx->failed_events, 1);
    assert_true(log_failed(fx->log));
    assert_false(log_dir_failed(fx->dir));
    struct bytes content = {0};
    assert_true(sim_disk_get(fx->node, path, &content));
    assert_int_equal(content.size, 6);
    assert_false(sim_disk_exists(fx->node, "/data/logs/topic-3/partition.metadata"));
    bytes_free(&content);
    fixture_free(fx);
}

/* The broker is killed while it creates a partition directory. The next process finds the unsynced
 * directory in the page cache, appends to it, and then loses power. */
static void test_kill_during_creation_then_power_loss(void **state)
{
    (void)state;
    for (uint64_t seed = 40; seed < 60; seed++) {
        for (uint64_t k = 1; k <= 6; k++) {
            struct log_fixture *fx = open_new_log(seed);
            fixture_crash_at(fx, k, SIM_KILL);
            (void)fixture_append(fx, 1, 100, -1);
            if (fixture_wait_durable(fx)) {
                fixture_crash(fx, SIM_KILL);
            }
            fixture_restart(fx);
            assert_true(fixture_open(fx) && fixture_check(fx));
            assert_int_equal(fixture_append(fx, 1, 100, -1), 0);
            assert_true(fixture_wait_durable(fx));
            fixture_crash(fx, SIM_POWER);
            fixture_restart(fx);
            if (!fixture_open(fx)) {
                fail_msg("seed %d: cannot reopen the log after a kill at file operation %d: %s",
                         (int)seed, (int)k, fx->text.text);
            }
            assert_true(fixture_check(fx) && fixture_close(fx));
            fixture_free(fx);
        }
    }
}

/* Recovery must also check the indexes of a segment that ends exactly at the recovery point. That
 * segment may have rolled after the checkpoint, so a crash can leave its indexes partly written. */
static void test_torn_index_at_the_recovery_point(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(24);
    char path[80];
    int64_t end = 0;
    do {
        end = log_durable_end(fx->log);
        assert_true(fixture_run(fx, 70000));
        assert_int_equal(fixture_append(fx, 2, 100, 0), 0);
        assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.log", (long long)end);
    } while (end == 0 || !sim_disk_exists(fx->node, path));
    fixture_crash(fx, SIM_KILL);
    struct bytes times = {0};
    assert_true(
        sim_disk_get(fx->node, "/data/logs/topic-3/00000000000000000000.timeindex", &times));
    assert_true(times.size > 12);
    sim_disk_put(fx->node, "/data/logs/topic-3/00000000000000000000.timeindex", times.data, 12);
    bytes_free(&times);
    fixture_restart(fx);
    assert_true(fixture_open(fx) && fixture_check(fx) && fixture_close(fx));
    fixture_check_files(fx);
    fixture_free(fx);
}

#define FEW_FILES 5

enum { LOG_COUNT = 20 };

struct log_set;

struct member {
    struct log_set *set;
    struct log *log;
    int64_t durable; /* The durable end offset at the last crash or close. */
};

struct log_set {
    struct log_fixture *fx;
    struct member members[LOG_COUNT];
    int waiting; /* Number of pending opens and closes. */
    int failed;
    bool durable_wanted;
    bool few_files;
    struct log_events events;
};

static void log_set_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct member *m = ctx;
    if (opened->error != ERR_NONE) {
        fprintf(stderr, "%s\n", opened->text.text);
        m->set->failed++;
        log_free(log);
        m->log = NULL;
    }
    m->set->waiting--;
}

static void log_set_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct member *m = ctx;
    (void)text;
    m->set->failed += error != ERR_NONE;
    m->set->waiting--;
}

static bool all_completed(void *ctx)
{
    struct log_set *c = ctx;
    int behind = 0;
    for (int i = 0; c->durable_wanted && i < LOG_COUNT; i++) {
        struct log *log = c->members[i].log;
        behind += !log_failed(log) && log_durable_end(log) < log_assigned_end(log);
    }
    return c->fx->crashed || (c->waiting == 0 && behind == 0);
}

static bool log_set_wait(struct log_set *c)
{
    if (!c->fx->crashed) {
        assert_true(sim_run_until(c->fx->sim, all_completed, c, 600000, 0));
    }
    c->durable_wanted = false;
    return !c->fx->crashed;
}

static bool log_set_open(struct log_set *c)
{
    if (!fixture_open_dir(c->fx)) {
        return false;
    }
    if (c->few_files) {
        log_dir_limit_open_files(c->fx->dir, FEW_FILES);
    }
    for (int i = 0; i < LOG_COUNT; i++) {
        struct member *m = &c->members[i];
        m->set = c;
        c->waiting++;
        m->log = log_open(c->fx->dir, "many", i, &c->fx->topic_id, &c->fx->config,
                          ENV_WORKER_APPEND, ENV_WORKER_COMMIT, &c->events, log_set_opened, m);
    }
    return log_set_wait(c);
}

static void member_append(struct log_set *c, int i, int32_t epoch)
{
    struct log_append_result result;
    struct buf *buf = fixture_build(c->fx, 1, 50, -1, 1000);
    log_begin_epoch(c->members[i].log, epoch);
    log_append_as_leader(c->members[i].log, buf, 0, buf->size, epoch, &result);
    assert_int_equal(result.error, 0);
    buf_unref(buf);
}

static void log_set_append(struct log_set *c, int32_t epoch)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        member_append(c, i, epoch);
    }
    c->durable_wanted = true;
}

static bool log_set_close(struct log_set *c)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        c->waiting++;
        log_close(c->members[i].log, log_set_closed, &c->members[i]);
    }
    if (!log_set_wait(c)) {
        return false;
    }
    for (int i = 0; i < LOG_COUNT; i++) {
        c->members[i].durable = log_durable_end(c->members[i].log);
        log_free(c->members[i].log);
        c->members[i].log = NULL;
    }
    return fixture_close_dir(c->fx);
}

/* Records each log's durable end offset after a crash, and frees the log. */
static void log_set_drop(struct log_set *c)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        struct member *m = &c->members[i];
        if (m->log != NULL) {
            int64_t durable = log_durable_end(m->log);
            m->durable = durable > m->durable ? durable : m->durable;
            log_free(m->log);
            m->log = NULL;
        }
    }
    c->waiting = 0;
    c->durable_wanted = false;
}

static void log_set_check(struct log_set *c)
{
    assert_int_equal(c->failed, 0);
    for (int i = 0; i < LOG_COUNT; i++) {
        const struct member *m = &c->members[i];
        assert_true(log_end(m->log) >= m->durable);
        if (m->durable > 0) {
            assert_int_equal(log_epoch_at(m->log, m->durable - 1), m->durable);
        }
    }
}

/* Opens, appends to and closes every log, twice. Returns false if the node crashed. */
static bool log_set_run(struct log_set *c)
{
    for (int32_t epoch = 1; epoch <= 2; epoch++) {
        if (!log_set_open(c)) {
            return false;
        }
        log_set_check(c);
        log_set_append(c, epoch);
        if (!log_set_wait(c) || !fixture_run(c->fx, 500) || !log_set_close(c)) {
            return false;
        }
    }
    return true;
}

static uint64_t run_with_crash_at(uint64_t seed, uint64_t crash_at, enum sim_crash how)
{
    struct log_set c = {.fx = fixture_new(seed), .few_files = seed % 2 == 0};
    if (crash_at > 0) {
        fixture_crash_at(c.fx, crash_at, how);
    }
    if (!log_set_run(&c)) {
        log_set_drop(&c);
        fixture_restart(c.fx);
        assert_true(log_set_open(&c));
        log_set_check(&c);
        fixture_crash(c.fx, SIM_KILL);
        log_set_drop(&c);
    }
    uint64_t ops = sim_disk_ops(c.fx->node);
    fixture_free(c.fx);
    return ops;
}

/* Many logs share the syncs for directory creation, epoch checkpoints and shutdown. After a crash
 * at any point, every log must open with its durable data. */
static void test_crash_points_of_many(void **state)
{
    (void)state;
    uint64_t ops = run_with_crash_at(1, 0, SIM_KILL);
    assert_true(ops > 10 * LOG_COUNT);
    for (uint64_t k = 1; k <= ops; k += 7) {
        run_with_crash_at(k, k, k % 4 == 0 ? SIM_KILL : SIM_POWER);
    }
}

static void expect_no_temporary_epoch_file(void *ctx, const char *path, const uint8_t *data,
                                           size_t size)
{
    (void)ctx;
    (void)data;
    (void)size;
    assert_null(strstr(path, ".new"));
}

/* If one of a group of epoch checkpoints hits ENOSPC, all their temporary files are removed. */
static void test_epoch_checkpoints_enospc(void **state)
{
    (void)state;
    struct log_set c = {.fx = fixture_new(12)};
    assert_true(log_set_open(&c));
    log_set_append(&c, 0);
    assert_true(log_set_wait(&c) && fixture_run(c.fx, 1000));
    sim_disk_fail(c.fx->node, 1U << SIM_WRITE, "leader-epoch", LOG_COUNT / 2, ERR_NO_SPACE, true);
    log_set_append(&c, 1);
    assert_true(fixture_run(c.fx, 500) && log_dir_full(c.fx->dir));
    sim_disk_walk(c.fx->node, "/data/logs", expect_no_temporary_epoch_file, NULL);
    sim_disk_heal(c.fx->node);
    assert_true(log_set_wait(&c) && log_set_close(&c));
    log_set_drop(&c);
    fixture_free(c.fx);
}

/* A clean shutdown makes all data durable, whatever flush.messages is. A second shutdown without
 * any writes preserves that state. */
static void test_power_after_a_clean_stop(void **state)
{
    (void)state;
    for (uint64_t seed = 40; seed < 60; seed++) {
        struct log_set c = {.fx = fixture_new(seed)};
        c.fx->config.flush_messages = seed % 2 == 0 ? 1 : INT64_MAX;
        assert_true(log_set_open(&c));
        log_set_append(&c, 1);
        c.durable_wanted = false;
        assert_true(log_set_close(&c));
        for (int again = 0; again < 2; again++) {
            fixture_crash(c.fx, SIM_POWER);
            fixture_restart(c.fx);
            assert_true(log_set_open(&c));
            assert_true(c.fx->found.clean_shutdown);
            log_set_check(&c);
            assert_int_equal(log_end(c.members[0].log), 1);
            assert_true(log_set_close(&c));
        }
        fixture_free(c.fx);
        struct log_fixture *fx = open_new_log(seed);
        fx->config.flush_messages = INT64_MAX;
        log_configure(fx->log, &fx->config);
        assert_int_equal(fixture_append(fx, 2, 1000, -1), 0);
        assert_true(fixture_close(fx));
        int64_t durable = fx->durable;
        fixture_crash(fx, SIM_POWER);
        fx->durable = durable;
        fixture_restart(fx);
        assert_true(fixture_open(fx));
        assert_true(log_end(fx->log) == durable && fixture_check(fx));
        fixture_free(fx);
    }
}

static void append_to(struct log_set *c, int first, int end, size_t value_bytes)
{
    for (int i = first; i < end; i++) {
        struct log_append_result result;
        struct buf *buf = fixture_build(c->fx, 1, value_bytes, -1, 1000);
        log_append_as_leader(c->members[i].log, buf, 0, buf->size, 0, &result);
        assert_int_equal(result.error, 0);
        buf_unref(buf);
    }
}

/* While large appends to many logs wait for a slow syncfs, a small one becomes durable. */
static void test_small_commit_does_not_wait_for_bulk_round(void **state)
{
    (void)state;
    struct log_set c = {.fx = fixture_new(13)};
    c.fx->journal_bytes = 1 << 20;
    c.fx->config.segment_bytes = 1 << 20;
    assert_true(log_set_open(&c));
    log_set_append(&c, 0);
    assert_true(log_set_wait(&c) && fixture_run(c.fx, 1000));
    sim_disk_latency(c.fx->node, SIM_SYNC_ALL, (struct sim_latency){900000, 900000, 0, 0});
    sim_disk_latency(c.fx->node, SIM_SYNC, (struct sim_latency){1000, 1000, 0, 0});
    append_to(&c, 1, 9, 200 << 10);
    assert_true(fixture_run(c.fx, 500));
    append_to(&c, 0, 1, 50);
    assert_true(fixture_run(c.fx, 100));
    for (int i = 0; i < LOG_COUNT; i++) {
        assert_int_equal(log_durable_end(c.members[i].log), i == 0 ? 2 : 1);
    }
    fixture_crash(c.fx, SIM_POWER);
    log_set_drop(&c);
    fixture_restart(c.fx);
    assert_true(log_set_open(&c));
    assert_int_equal(log_end(c.members[0].log), 2);
    assert_true(log_set_close(&c));
    fixture_free(c.fx);
}

/* Opens logs that have one durable record each. */
static void open_used_logs(struct log_set *c, uint64_t seed, int32_t journal_bytes)
{
    *c = (struct log_set){.fx = fixture_new(seed)};
    c->fx->journal_bytes = journal_bytes;
    c->fx->config.segment_bytes = 64 << 20;
    sim_worker_threads(c->fx->node, 16);
    assert_true(log_set_open(c));
    log_set_append(c, 0);
    assert_true(log_set_wait(c) && fixture_run(c->fx, 1000));
}

static bool commit_to(struct log_set *c, int count, size_t value_bytes)
{
    append_to(c, 0, count, value_bytes);
    c->durable_wanted = true;
    return log_set_wait(c);
}

/* Every durable record must survive, and no commit point may claim a record that is missing. */
static void check_power_loss_and_free(struct log_set *c)
{
    if (!c->fx->crashed) {
        fixture_crash(c->fx, SIM_POWER);
    }
    log_set_drop(c);
    sim_disk_heal(c->fx->node);
    fixture_restart(c->fx);
    fixture_crash_at(c->fx, 0, SIM_POWER);
    assert_true(log_set_open(c));
    assert_int_equal(c->failed, 0);
    FOR_EACH(m, c->members, LOG_COUNT) {
        assert_true(log_end(m->log) >= m->durable);
        assert_null(m->log->damage);
    }
    assert_true(log_set_close(c));
    fixture_free(c->fx);
}

static void set_latency_ms(struct log_set *c, enum sim_op op, int64_t ms)
{
    sim_disk_latency(c->fx->node, op, (struct sim_latency){ms * 1000, ms * 1000, 0, 0});
}

static void test_files_are_synced_concurrently(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 1, 0);
    set_latency_ms(&c, SIM_SYNC, 1000);
    int64_t start_ms = env_now_ms(c.fx->env);
    assert_true(commit_to(&c, 3, 200 << 10));
    /* One wait is for the segments, and one for the commit points. */
    assert_int_equal((env_now_ms(c.fx->env) - start_ms) / 1000, 2);
    check_power_loss_and_free(&c);
}

static void test_large_round_is_written_concurrently(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 2, 0);
    set_latency_ms(&c, SIM_WRITE, 100);
    append_to(&c, 0, 5, 700 << 10);
    assert_true(fixture_run(c.fx, 250));
    assert_int_equal(log_end(c.members[4].log), 2);
    check_power_loss_and_free(&c);
}

static void test_small_commits_without_journal_pass_a_long_sync(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 3, 0);
    set_latency_ms(&c, SIM_SYNC_ALL, 9000);
    sim_disk_hang(c.fx->node, 1U << SIM_SYNC, "many-9/", 9000000);
    append_to(&c, 9, 10, 200 << 10);
    assert_true(fixture_run(c.fx, 100));
    append_to(&c, 0, 6, 50);
    assert_true(fixture_run(c.fx, 500));
    for (int i = 0; i < LOG_COUNT; i++) {
        assert_int_equal(log_durable_end(c.members[i].log), i < 6 ? 2 : 1);
    }
    check_power_loss_and_free(&c);
}

/* The parts end in another order with each seed. */
static void test_power_loss_in_concurrent_parts(void **state UNUSED)
{
    for (uint64_t op = 1; op <= 30; op++) {
        struct log_set c;
        open_used_logs(&c, op, 0);
        assert_true(commit_to(&c, 1, 50));
        fixture_crash_at(c.fx, op, SIM_POWER);
        append_to(&c, 3, 8, 50);
        (void)commit_to(&c, 3, op % 3 == 0 ? 700 << 10 : 140 << 10);
        check_power_loss_and_free(&c);
    }
}

static void test_one_part_hangs_or_fails(void **state UNUSED)
{
    static const char *const paths[] = {"many-0/0", "many-1/0", "many-2/0"};
    for (int i = 0; i < 6; i++) {
        struct log_set c;
        open_used_logs(&c, (uint64_t)i + 1, 0);
        if (i < 3) {
            sim_disk_hang(c.fx->node, 1U << SIM_SYNC, paths[i], 9000000);
        } else {
            sim_disk_fail(c.fx->node, 1U << SIM_SYNC, paths[i % 3], 1, ERR_IO, false);
        }
        append_to(&c, 0, 3, 140 << 10);
        assert_true(fixture_run(c.fx, 1000));
        assert_int_equal(log_durable_end(c.members[i % 3].log), 1);
        assert_int_equal(log_dir_failed(c.fx->dir), i >= 3);
        check_power_loss_and_free(&c);
    }
}

static void test_one_part_finds_the_disk_full(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 4, 0);
    assert_true(commit_to(&c, 1, 50));
    sim_disk_fail(c.fx->node, 1U << SIM_WRITE, "many-2/0", 1, ERR_NO_SPACE, false);
    assert_true(commit_to(&c, 6, 600 << 10));
    assert_int_equal(sim_disk_failed(c.fx->node), 1);
    assert_int_equal(log_durable_end(c.members[2].log), 2);
    check_power_loss_and_free(&c);
}

/* The journal checkpoint has one file that takes several steps, and several steps of small files.
 */
static void test_power_loss_in_paced_checkpoint(void **state UNUSED)
{
    bool has_finished = false;
    for (uint64_t op = 1; !has_finished; op += 3) {
        struct log_set c;
        open_used_logs(&c, op, 2 << 20);
        uint64_t syncfs_calls = sim_disk_ops_of(c.fx->node, SIM_SYNC_ALL);
        assert_true(commit_to(&c, LOG_COUNT, 50));
        while (!c.fx->dir->journal.checkpoint_running) {
            assert_true(commit_to(&c, 1, 100 << 10));
        }
        fixture_crash_at(c.fx, op, SIM_POWER);
        has_finished = commit_to(&c, 2, 50) && fixture_run(c.fx, 1000);
        assert_true(!has_finished || log_dir_journal_stats(c.fx->dir).checkpoints == 1);
        assert_int_equal(sim_disk_ops_of(c.fx->node, SIM_SYNC_ALL), syncfs_calls);
        check_power_loss_and_free(&c);
    }
}

static void test_burst_takes_several_journal_rounds(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 5, 1 << 20);
    assert_true(commit_to(&c, LOG_COUNT, 16 << 10));
    assert_int_equal(log_dir_journal_stats(c.fx->dir).commits, 2);
    assert_int_equal(c.fx->dir->journal.log_count, LOG_COUNT);
    check_power_loss_and_free(&c);
}

static void test_journal_leaves_half_of_the_file_cache(void **state)
{
    (void)state;
    struct log_set c = {.fx = fixture_new(14)};
    c.fx->journal_bytes = 1 << 20;
    assert_true(log_set_open(&c));
    log_dir_limit_open_files(c.fx->dir, LOG_COUNT + 2);
    for (int i = 0; i < 2; i++) {
        log_set_append(&c, 0);
        assert_true(log_set_wait(&c) && fixture_run(c.fx, 1000));
    }
    assert_int_equal(c.fx->dir->journal.log_count, LOG_COUNT / 2 + 1);
    assert_int_equal(c.fx->dir->files.idle_count, LOG_COUNT - c.fx->dir->journal.log_count);
    assert_true(fixture_run(c.fx, 5000)); /* The refused logs need a checkpoint. */
    assert_int_equal(c.fx->dir->journal.log_count, 0);
    assert_true(log_set_close(&c));
    fixture_free(c.fx);
}

static void ignore_full_disk(void *ctx UNUSED, struct log *log UNUSED)
{
}

/* Only a log whose owner handles a full disk checks the free space, about once a second. */
static void require_space_check(struct log_set *c)
{
    c->events.full = ignore_full_disk;
    assert_true(log_set_close(c) && log_set_open(c) && commit_to(c, LOG_COUNT, 50));
    assert_true(fixture_run(c->fx, 1000));
    c->fx->dir->space.sampled_ms -= 60000;
}

static void test_commit_that_checks_space_syncs_concurrently(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 6, 0);
    require_space_check(&c);
    set_latency_ms(&c, SIM_SYNC, 1000);
    int64_t start_ms = env_now_ms(c.fx->env);
    assert_true(commit_to(&c, 3, 50));
    assert_int_equal((env_now_ms(c.fx->env) - start_ms) / 1000, 2);
    check_power_loss_and_free(&c);
}

static void test_large_writes_wait_for_the_space_check(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 7, 0);
    require_space_check(&c);
    sim_disk_fail(c.fx->node, 1U << SIM_WRITE, "many-0/0", 1, ERR_NO_SPACE, false);
    append_to(&c, 0, 5, 700 << 10);
    assert_true(fixture_run(c.fx, 200) && log_dir_full(c.fx->dir));
    assert_int_equal(log_end(c.members[4].log), 2);
    check_power_loss_and_free(&c);
}

/* After a restart, each log's first commit also syncs its directory, for the marker file. */
static void test_directories_count_as_separate_syncs(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 8, 0);
    assert_true(log_set_close(&c) && log_set_open(&c));
    sim_disk_hang(c.fx->node, 1U << SIM_SYNC, "many-0/", 9000000);
    append_to(&c, 0, 1, 200 << 10);
    assert_true(fixture_run(c.fx, 500));
    uint64_t syncs = sim_disk_ops_of(c.fx->node, SIM_SYNC);
    append_to(&c, 1, LOG_COUNT, 50);
    assert_true(fixture_run(c.fx, 2000));
    assert_int_equal(log_durable_end(c.members[LOG_COUNT - 1].log), 2);
    assert_in_range(sim_disk_ops_of(c.fx->node, SIM_SYNC) - syncs, 1, LOG_COUNT / 2);
    check_power_loss_and_free(&c);
}

static void test_copies_behind_a_slow_commit_stay_within_their_memory(void **state UNUSED)
{
    struct log_set c;
    open_used_logs(&c, 9, 1 << 20);
    c.fx->dir->journal.memory_bytes = 1 << 20;
    sim_disk_hang(c.fx->node, 1U << SIM_WRITE, JOURNAL_FILE, 9000000);
    for (int i = 0; i < 2 * LOG_COUNT; i++) {
        append_to(&c, i / 2, i / 2 + 1, i % 2 == 0 ? 50 << 10 : 50);
        assert_true(fixture_run(c.fx, 50));
    }
    int64_t bytes = 0;
    FOR_EACH(m, c.members, LOG_COUNT) {
        LIST_FOREACH_ENTRY(pending, &m->log->activity->journal.waiting, struct pending_batch,
                           node) {
            bytes += (int64_t)pending->buf->capacity;
        }
    }
    assert_in_range(bytes, 550 << 10, c.fx->dir->journal.charged_bytes);
    assert_true(c.fx->dir->journal.charged_bytes < 720 << 10);
    check_power_loss_and_free(&c);
}

enum { BUSY_LOGS = 8, BUSY_STEPS = 200 };

/* sizes[offset] is the size of the log up to that offset. Random sizes tell the batches apart. */
static void append_or_truncate(struct log_set *c, struct log *log, int64_t *sizes)
{
    uint64_t choice = env_random(c->fx->env) % 16;
    uint64_t amount = env_random(c->fx->env);
    int64_t end = log_assigned_end(log);
    if (choice == 0) {
        log_truncate(log, MAX(end - 1 - (int64_t)(amount % 3), 1));
    } else if (choice == 1) {
        log_set_separate_commit(log, amount % 4 == 0);
    } else {
        struct log_append_result result;
        struct buf *buf =
            fixture_build(c->fx, 1, 1 + amount % (choice == 2 ? 700000 : 9000), -1, 1000);
        log_append_as_leader(log, buf, 0, buf->size, 0, &result);
        assert_int_equal(result.error, 0);
        sizes[end + 1] = sizes[end] + (int64_t)buf->size;
        buf_unref(buf);
    }
}

/* Like followers, the logs append, roll and truncate without waiting for their commits. */
static void test_power_loss_among_overlapping_commits(void **state UNUSED)
{
    for (uint64_t seed = 1; seed <= 20; seed++) {
        struct log_set c;
        int64_t sizes[BUSY_LOGS][BUSY_STEPS + 2] = {0};
        int64_t ends[BUSY_LOGS]; /* -1 while a truncation is incomplete */
        open_used_logs(&c, seed, (int32_t)(seed % 3) << 18);
        c.fx->config.segment_bytes = 750000;
        for (int i = 0; i < BUSY_LOGS; i++) {
            log_configure(c.members[i].log, &c.fx->config);
            sizes[i][1] = log_bytes(c.members[i].log);
        }
        sim_disk_latency(c.fx->node, SIM_SYNC, (struct sim_latency){100, 20000, 0, 0});
        if (seed % 4 == 0) {
            sim_disk_fail(c.fx->node, 1U << SIM_WRITE, "many-", 1 + seed % 50, ERR_NO_SPACE, false);
        }
        for (uint64_t step = seed % 100; step < BUSY_STEPS; step++) {
            uint64_t i = env_random(c.fx->env) % BUSY_LOGS;
            append_or_truncate(&c, c.members[i].log, sizes[i]);
            assert_true(step % 5 != 0 || fixture_run(c.fx, 1 + (int64_t)(seed % 7) * 10));
        }
        c.durable_wanted = seed % 5 == 0;
        assert_true(log_set_wait(&c));
        for (int i = 0; i < BUSY_LOGS; i++) {
            const struct log *log = c.members[i].log;
            assert_false(log_failed(log));
            ends[i] = log_is_truncating(log) ? -1 : log_assigned_end(log);
        }
        fixture_crash(c.fx, SIM_POWER);
        log_set_drop(&c);
        sim_disk_heal(c.fx->node);
        fixture_restart(c.fx);
        assert_true(log_set_open(&c) && c.failed == 0);
        for (int i = 0; i < BUSY_LOGS; i++) {
            const struct log *log = c.members[i].log;
            assert_null(log->damage);
            if (ends[i] >= 0) {
                assert_in_range(log_end(log), c.members[i].durable, ends[i]);
                assert_int_equal(log_bytes(log), sizes[i][log_end(log)]);
            }
        }
        check_power_loss_and_free(&c);
    }
}

static int files_open(const struct log_set *c)
{
    int open = 0;
    for (int i = 0; i < LOG_COUNT; i++) {
        const struct log *log = c->members[i].log;
        for (size_t k = 0; k < log->segment_count; k++) {
            open += log->segments[k]->file != NULL;
        }
    }
    return open;
}

/* With more logs than the open file limit, every log is still written, with or without fsync. */
static void write_with_few_files(int64_t flush_messages)
{
    struct log_set c = {.fx = fixture_new(31), .few_files = true};
    c.fx->config.flush_messages = flush_messages;
    assert_true(log_set_open(&c));
    for (int round = 0; round < 30; round++) {
        log_set_append(&c, 1);
        c.durable_wanted = false;
        if (round % 5 == 0) {
            assert_true(fixture_run(c.fx, 3000));
        } else {
            assert_true(fixture_run(c.fx, 1));
        }
        assert_true(files_open(&c) <= FEW_FILES);
    }
    assert_true(fixture_run(c.fx, 60000));
    for (int i = 0; i < LOG_COUNT; i++) {
        assert_int_equal(log_end(c.members[i].log), 30);
        assert_true(flush_messages > 1 || log_durable_end(c.members[i].log) == 30);
    }
    assert_true(log_set_close(&c));
    assert_int_equal(c.failed, 0);
    fixture_free(c.fx);
}

static void test_few_files(void **state)
{
    (void)state;
    write_with_few_files(1);
    write_with_few_files(INT64_MAX);
}

/* A log must be able to write even if other logs have used up the open file limit, whether they are
 * idle with unsynced data or continuously busy. */
static void test_one_file_too_many(void **state)
{
    (void)state;
    for (int busy = 0; busy < 2; busy++) {
        struct log_set c = {.fx = fixture_new(32), .few_files = true};
        c.fx->config.flush_messages = busy ? 1 : INT64_MAX;
        assert_true(log_set_open(&c));
        for (int round = 0; round < 300; round++) {
            for (int i = 0; i < FEW_FILES && (busy || round == 0); i++) {
                member_append(&c, i, 1);
            }
            if (round == 200) {
                member_append(&c, FEW_FILES, 1);
            }
            assert_true(fixture_run(c.fx, 1));
        }
        assert_int_equal(log_end(c.members[FEW_FILES].log), 1);
        assert_true(fixture_run(c.fx, 60000) && log_set_close(&c));
        fixture_free(c.fx);
    }
}

/* A log is truncated or closed while its queued writes span more segments than the open file limit
 * allows. It must sync and close its older segment files, so that the remaining writes can
 * finish. */
static void test_last_writes_find_a_file(void **state)
{
    (void)state;
    for (int how = 1; how < 4; how++) {
        struct log_fixture *fx = fixture_new(33);
        fx->config.segment_bytes = 1000;
        assert_true(fixture_open(fx));
        log_dir_limit_open_files(fx->dir, FEW_FILES);
        assert_int_equal(fixture_append(fx, 1, 300, -1), 0);
        assert_true(fixture_wait_durable(fx));
        sim_disk_latency(fx->node, SIM_WRITE,
                         (struct sim_latency){.min_us = 20000, .max_us = 20000});
        for (int i = 0; i < 3 * FEW_FILES; i++) {
            assert_int_equal(fixture_append(fx, 1, 800, -1), 0);
            assert_true(i != 2 * FEW_FILES || fixture_run(fx, 1));
        }
        if (how & 1) {
            fixture_truncate(fx, log_assigned_end(fx->log) - 1);
        }
        assert_true((how & 2) != 0 || fixture_wait_durable(fx));
        assert_true(fixture_close(fx) && fixture_open(fx) && fixture_check_exact(fx));
        fixture_free(fx);
    }
}

static void test_offsets_of_an_idle_log_are_checkpointed(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(1);
    assert_true(fixture_open(fx));
    fill(fx, 3);
    assert_true(fixture_run(fx, 2 * RECOVERY_CHECKPOINT_MS));
    assert_ptr_equal(fx->log->activity, &log_no_activity);
    log_set_high_watermark(fx->log, 4);
    assert_true(fixture_run(fx, 2 * RECOVERY_CHECKPOINT_MS));
    assert_ptr_equal(fx->log->activity, &log_no_activity);
    assert_int_equal(fx->log->entry->checkpointed_high_watermark, 4);
    log_advance_start(fx->log, 1);
    assert_true(fixture_run(fx, 2 * RECOVERY_CHECKPOINT_MS));
    fixture_crash(fx, SIM_KILL);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_start(fx->log), 1);
    fixture_free(fx);
}

static void test_opening_activates_few_logs_at_once(void **state)
{
    (void)state;
    enum { COUNT = 3000 };
    struct log_set set = {.fx = fixture_new(1), .waiting = COUNT};
    struct member *members = mem_array(COUNT, sizeof *members);
    assert_true(fixture_open_dir(set.fx));
    for (int i = 0; i < COUNT; i++) {
        members[i].set = &set;
        members[i].log =
            log_open(set.fx->dir, "many", i, &set.fx->topic_id, &set.fx->config, ENV_WORKER_APPEND,
                     ENV_WORKER_COMMIT, &set.events, log_set_opened, &members[i]);
    }
    const struct dir_active_logs *active = &set.fx->dir->active;
    assert_in_range(active->kept + active->added, 1, COUNT / 4);
    assert_true(log_set_wait(&set));
    assert_in_range(active->kept + active->added, 0, COUNT / 4);
    assert_int_equal(set.failed, 0);
    assert_ptr_equal(members[0].log->config, members[COUNT - 1].log->config);
    for (int i = 0; i < COUNT; i++) {
        log_free(members[i].log);
    }
    mem_free(members);
    fixture_free(set.fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_created_with_first_record),
        cmocka_unit_test(test_deleted_before_creation),
        cmocka_unit_test(test_foreign_directory),
        cmocka_unit_test(test_kill_during_creation_then_power_loss),
        cmocka_unit_test(test_torn_index_at_the_recovery_point),
        cmocka_unit_test(test_power_after_a_clean_stop),
        cmocka_unit_test(test_epoch_checkpoints_enospc),
        cmocka_unit_test(test_files_are_synced_concurrently),
        cmocka_unit_test(test_large_round_is_written_concurrently),
        cmocka_unit_test(test_small_commits_without_journal_pass_a_long_sync),
        SLOW_TEST(cmocka_unit_test(test_power_loss_in_concurrent_parts)),
        cmocka_unit_test(test_one_part_hangs_or_fails),
        cmocka_unit_test(test_one_part_finds_the_disk_full),
        SLOW_TEST(cmocka_unit_test(test_power_loss_in_paced_checkpoint)),
        cmocka_unit_test(test_burst_takes_several_journal_rounds),
        cmocka_unit_test(test_journal_leaves_half_of_the_file_cache),
        cmocka_unit_test(test_small_commit_does_not_wait_for_bulk_round),
        cmocka_unit_test(test_commit_that_checks_space_syncs_concurrently),
        cmocka_unit_test(test_large_writes_wait_for_the_space_check),
        cmocka_unit_test(test_directories_count_as_separate_syncs),
        cmocka_unit_test(test_copies_behind_a_slow_commit_stay_within_their_memory),
        SLOW_TEST(cmocka_unit_test(test_power_loss_among_overlapping_commits)),
        cmocka_unit_test(test_few_files),
        cmocka_unit_test(test_one_file_too_many),
        cmocka_unit_test(test_last_writes_find_a_file),
        SLOW_TEST(cmocka_unit_test(test_crash_points_of_many)),
        cmocka_unit_test(test_offsets_of_an_idle_log_are_checkpointed),
        cmocka_unit_test(test_opening_activates_few_logs_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
