/* Tests many logs in one log directory: lazy partition creation, shared syncs, the open file limit
 * and clean shutdown. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/unit/log/rig.h"

static void fill(struct rig *r, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(rig_append(r, 2, 100, i % RIG_PRODUCERS), 0);
    }
    assert_true(rig_wait_durable(r));
}

static struct rig *opened_rig(uint64_t seed)
{
    struct rig *r = rig_new(seed);
    assert_true(rig_open(r));
    assert_true(r->opened.created);
    log_begin_epoch(r->log, 0);
    return r;
}

static void on_deleted(void *ctx, enum err error)
{
    struct rig *r = ctx;
    assert_int_equal(error, ERR_NONE);
    r->answered = true;
    r->log = NULL;
}

/* The partition directory is created with the first record, and both survive a power loss. */
static void test_created_with_first_record(void **state)
{
    (void)state;
    struct rig *r = opened_rig(21);
    assert_true(r->opened.created);
    log_begin_epoch(r->log, 3);
    assert_true(rig_run(r, 70000));
    assert_false(sim_disk_exists(r->node, "/data/logs/topic-3"));
    assert_true(rig_close(r));
    assert_false(sim_disk_exists(r->node, "/data/logs/topic-3"));
    assert_true(rig_open(r));
    assert_true(r->found.clean_shutdown && r->opened.created);
    fill(r, 1);
    rig_crash(r, SIM_POWER);
    rig_restart(r);
    assert_true(rig_open(r));
    assert_false(r->opened.created);
    assert_int_equal(log_end(r->log), log_durable_end(r->log));
    assert_true(log_end(r->log) > 0);
    assert_true(rig_check(r));
    assert_true(rig_close(r));
    rig_free(r);
}

static void test_deleted_before_creation(void **state)
{
    (void)state;
    struct rig *r = opened_rig(22);
    r->answered = false;
    log_delete(r->log, on_deleted, r);
    assert_true(rig_run(r, 1000));
    assert_true(r->answered);
    r->topic_id = uuid_from_number(78);
    assert_true(rig_open_log(r));
    fill(r, 1);
    assert_true(rig_close(r));
    rig_free(r);
}

/* The broker does not write into a partition directory that another process created after
 * startup. */
static void test_foreign_directory(void **state)
{
    (void)state;
    static const char path[] = "/data/logs/topic-3/00000000000000000000.log";
    struct rig *r = opened_rig(23);
    sim_disk_mkdir(r->node, "/data/logs/topic-3");
    sim_disk_put(r->node, path, "theirs", 6);
    assert_int_equal(rig_append(r, 1, 100, -1), 0);
    assert_true(rig_run(r, 1000));
    assert_int_equal(r->failed_news, 1);
    assert_true(log_failed(r->log));
    assert_false(log_dir_failed(r->dir));
    struct bytes content = {0};
    assert_true(sim_disk_get(r->node, path, &content));
    assert_int_equal(content.size, 6);
    assert_false(sim_disk_exists(r->node, "/data/logs/topic-3/partition.metadata"));
    bytes_free(&content);
    rig_free(r);
}

/* The broker is killed while it creates a partition directory. The next process finds the unsynced
 * directory in the page cache, appends to it, and then loses power. */
static void test_kill_during_creation_then_power_loss(void **state)
{
    (void)state;
    for (uint64_t seed = 40; seed < 60; seed++) {
        for (uint64_t k = 1; k <= 6; k++) {
            struct rig *r = opened_rig(seed);
            rig_crash_at(r, k, SIM_KILL);
            (void)rig_append(r, 1, 100, -1);
            if (rig_wait_durable(r)) {
                rig_crash(r, SIM_KILL);
            }
            rig_restart(r);
            assert_true(rig_open(r) && rig_check(r));
            assert_int_equal(rig_append(r, 1, 100, -1), 0);
            assert_true(rig_wait_durable(r));
            rig_crash(r, SIM_POWER);
            rig_restart(r);
            if (!rig_open(r)) {
                fail_msg("seed %d, killed at %d: %s", (int)seed, (int)k, r->text.text);
            }
            assert_true(rig_check(r) && rig_close(r));
            rig_free(r);
        }
    }
}

/* A segment that ends exactly at the recovery point may have rolled after the checkpoint, so a
 * crash can still tear its indexes. */
static void test_torn_index_at_the_recovery_point(void **state)
{
    (void)state;
    struct rig *r = opened_rig(24);
    char path[80];
    int64_t end = 0;
    do {
        end = log_durable_end(r->log);
        assert_true(rig_run(r, 70000));
        assert_int_equal(rig_append(r, 2, 100, 0), 0);
        assert_true(rig_wait_durable(r) && rig_run(r, 1000));
        snprintf(path, sizeof path, "/data/logs/topic-3/%020lld.log", (long long)end);
    } while (end == 0 || !sim_disk_exists(r->node, path));
    rig_crash(r, SIM_KILL);
    struct bytes times = {0};
    assert_true(sim_disk_get(r->node, "/data/logs/topic-3/00000000000000000000.timeindex", &times));
    assert_true(times.size > 12);
    sim_disk_put(r->node, "/data/logs/topic-3/00000000000000000000.timeindex", times.data, 12);
    bytes_free(&times);
    rig_restart(r);
    assert_true(rig_open(r) && rig_check(r) && rig_close(r));
    rig_check_files(r);
    rig_free(r);
}

#define FEW_FILES 5

enum { LOG_COUNT = 20 };

struct crowd;

struct member {
    struct crowd *crowd;
    struct log *log;
    int64_t durable; /* The durable end offset at the last crash or close. */
};

struct crowd {
    struct rig *r;
    struct member members[LOG_COUNT];
    int waiting; /* Number of pending opens and closes. */
    int failed;
    bool durable_wanted;
    bool few_files;
};

static void crowd_opened(void *ctx, struct log *log, const struct log_opened *opened)
{
    struct member *m = ctx;
    if (opened->error != ERR_NONE) {
        fprintf(stderr, "%s\n", opened->text.text);
        m->crowd->failed++;
        log_free(log);
        m->log = NULL;
    }
    m->crowd->waiting--;
}

static void crowd_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct member *m = ctx;
    (void)text;
    m->crowd->failed += error != ERR_NONE;
    m->crowd->waiting--;
}

static const struct log_events silence = {NULL, NULL, NULL, NULL};

static bool all_completed(void *ctx)
{
    struct crowd *c = ctx;
    int behind = 0;
    for (int i = 0; c->durable_wanted && i < LOG_COUNT; i++) {
        struct log *log = c->members[i].log;
        behind += !log_failed(log) && log_durable_end(log) < log_assigned_end(log);
    }
    return c->r->crashed || (c->waiting == 0 && behind == 0);
}

static bool crowd_wait(struct crowd *c)
{
    if (!c->r->crashed) {
        assert_true(sim_run_until(c->r->sim, all_completed, c, 600000, 0));
    }
    c->durable_wanted = false;
    return !c->r->crashed;
}

static bool crowd_open(struct crowd *c)
{
    if (!rig_open_dir(c->r)) {
        return false;
    }
    if (c->few_files) {
        log_dir_limit_open_files(c->r->dir, FEW_FILES);
    }
    for (int i = 0; i < LOG_COUNT; i++) {
        struct member *m = &c->members[i];
        m->crowd = c;
        c->waiting++;
        m->log = log_open(c->r->dir, "many", i, &c->r->topic_id, &c->r->config, ENV_WORKER_APPEND,
                          ENV_WORKER_COMMIT, &silence, crowd_opened, m);
    }
    return crowd_wait(c);
}

static void member_append(struct crowd *c, int i, int32_t epoch)
{
    struct log_append_result result;
    struct buf *buf = rig_build(c->r, 1, 50, -1, 1000);
    log_begin_epoch(c->members[i].log, epoch);
    log_append_as_leader(c->members[i].log, buf, 0, buf->size, epoch, &result);
    assert_int_equal(result.error, 0);
    buf_unref(buf);
}

static void crowd_append(struct crowd *c, int32_t epoch)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        member_append(c, i, epoch);
    }
    c->durable_wanted = true;
}

static bool crowd_close(struct crowd *c)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        c->waiting++;
        log_close(c->members[i].log, crowd_closed, &c->members[i]);
    }
    if (!crowd_wait(c)) {
        return false;
    }
    for (int i = 0; i < LOG_COUNT; i++) {
        c->members[i].durable = log_durable_end(c->members[i].log);
        log_free(c->members[i].log);
        c->members[i].log = NULL;
    }
    return rig_close_dir(c->r);
}

/* Records each log's durable end offset after a crash, and frees the log. */
static void crowd_drop(struct crowd *c)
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

static void crowd_check(struct crowd *c)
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
static bool log_set_run(struct crowd *c)
{
    for (int32_t epoch = 1; epoch <= 2; epoch++) {
        if (!crowd_open(c)) {
            return false;
        }
        crowd_check(c);
        crowd_append(c, epoch);
        if (!crowd_wait(c) || !rig_run(c->r, 500) || !crowd_close(c)) {
            return false;
        }
    }
    return true;
}

static uint64_t run_with_crash_at(uint64_t seed, uint64_t crash_at, enum sim_crash how)
{
    struct crowd c = {.r = rig_new(seed), .few_files = seed % 2 == 0};
    if (crash_at > 0) {
        rig_crash_at(c.r, crash_at, how);
    }
    if (!log_set_run(&c)) {
        crowd_drop(&c);
        rig_restart(c.r);
        assert_true(crowd_open(&c));
        crowd_check(&c);
        rig_crash(c.r, SIM_KILL);
        crowd_drop(&c);
    }
    uint64_t ops = sim_disk_ops(c.r->node);
    rig_free(c.r);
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
    assert_null(strstr(path, "leader-epoch-checkpoint.tmp"));
}

/* If one of a group of epoch checkpoints hits ENOSPC, all their temporary files are removed. */
static void test_epoch_checkpoints_enospc(void **state)
{
    (void)state;
    struct crowd c = {.r = rig_new(12)};
    assert_true(crowd_open(&c));
    crowd_append(&c, 0);
    assert_true(crowd_wait(&c) && rig_run(c.r, 1000));
    sim_disk_fail(c.r->node, 1U << SIM_WRITE, "leader-epoch", LOG_COUNT / 2, ERR_NO_SPACE, true);
    crowd_append(&c, 1);
    assert_true(rig_run(c.r, 500) && log_dir_full(c.r->dir));
    sim_disk_walk(c.r->node, "/data/logs", expect_no_temporary_epoch_file, NULL);
    sim_disk_heal(c.r->node);
    assert_true(crowd_wait(&c) && crowd_close(&c));
    crowd_drop(&c);
    rig_free(c.r);
}

/* A clean shutdown makes all data durable, whatever flush.messages is. A second shutdown without
 * any writes preserves that state. */
static void test_power_after_a_clean_stop(void **state)
{
    (void)state;
    for (uint64_t seed = 40; seed < 60; seed++) {
        struct crowd c = {.r = rig_new(seed)};
        c.r->config.flush_messages = seed % 2 == 0 ? 1 : INT64_MAX;
        assert_true(crowd_open(&c));
        crowd_append(&c, 1);
        c.durable_wanted = false;
        assert_true(crowd_close(&c));
        for (int again = 0; again < 2; again++) {
            rig_crash(c.r, SIM_POWER);
            rig_restart(c.r);
            assert_true(crowd_open(&c));
            assert_true(c.r->found.clean_shutdown);
            crowd_check(&c);
            assert_int_equal(log_end(c.members[0].log), 1);
            assert_true(crowd_close(&c));
        }
        rig_free(c.r);
        struct rig *r = opened_rig(seed);
        r->config.flush_messages = INT64_MAX;
        log_configure(r->log, &r->config);
        assert_int_equal(rig_append(r, 2, 1000, -1), 0);
        assert_true(rig_close(r));
        int64_t durable = r->durable;
        rig_crash(r, SIM_POWER);
        r->durable = durable;
        rig_restart(r);
        assert_true(rig_open(r));
        assert_true(log_end(r->log) == durable && rig_check(r));
        rig_free(r);
    }
}

static int files_open(const struct crowd *c)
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
    struct crowd c = {.r = rig_new(31), .few_files = true};
    c.r->config.flush_messages = flush_messages;
    assert_true(crowd_open(&c));
    for (int round = 0; round < 30; round++) {
        crowd_append(&c, 1);
        c.durable_wanted = false;
        if (round % 5 == 0) {
            assert_true(rig_run(c.r, 3000));
        } else {
            assert_true(rig_run(c.r, 1));
        }
        assert_true(files_open(&c) <= FEW_FILES);
    }
    assert_true(rig_run(c.r, 60000));
    for (int i = 0; i < LOG_COUNT; i++) {
        assert_int_equal(log_end(c.members[i].log), 30);
        assert_true(flush_messages > 1 || log_durable_end(c.members[i].log) == 30);
    }
    assert_true(crowd_close(&c));
    assert_int_equal(c.failed, 0);
    rig_free(c.r);
}

static void test_few_files(void **state)
{
    (void)state;
    write_with_few_files(1);
    write_with_few_files(INT64_MAX);
}

/* Logs that are idle but unsynced, or always busy, use up the open file limit. One more log must
 * still be able to write. */
static void test_one_file_too_many(void **state)
{
    (void)state;
    for (int busy = 0; busy < 2; busy++) {
        struct crowd c = {.r = rig_new(32), .few_files = true};
        c.r->config.flush_messages = busy ? 1 : INT64_MAX;
        assert_true(crowd_open(&c));
        for (int round = 0; round < 300; round++) {
            for (int i = 0; i < FEW_FILES && (busy || round == 0); i++) {
                member_append(&c, i, 1);
            }
            if (round == 200) {
                member_append(&c, FEW_FILES, 1);
            }
            assert_true(rig_run(c.r, 1));
        }
        assert_int_equal(log_end(c.members[FEW_FILES].log), 1);
        assert_true(rig_run(c.r, 60000) && crowd_close(&c));
        rig_free(c.r);
    }
}

/* A log that uses up the open file limit has queued writes when it is truncated or closed. It must
 * sync and close its own files to finish those writes. */
static void test_last_writes_find_a_file(void **state)
{
    (void)state;
    for (int how = 1; how < 4; how++) {
        struct rig *r = rig_new(33);
        r->config.segment_bytes = 1000;
        assert_true(rig_open(r));
        log_dir_limit_open_files(r->dir, FEW_FILES);
        assert_int_equal(rig_append(r, 1, 300, -1), 0);
        assert_true(rig_wait_durable(r));
        sim_disk_latency(r->node, SIM_WRITE,
                         (struct sim_latency){.min_us = 20000, .max_us = 20000});
        for (int i = 0; i < 3 * FEW_FILES; i++) {
            assert_int_equal(rig_append(r, 1, 800, -1), 0);
            assert_true(i != 2 * FEW_FILES || rig_run(r, 1));
        }
        if (how & 1) {
            rig_truncate(r, log_assigned_end(r->log) - 1);
        }
        assert_true((how & 2) != 0 || rig_wait_durable(r));
        assert_true(rig_close(r) && rig_open(r) && rig_check_exact(r));
        rig_free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_created_with_first_record),
        cmocka_unit_test(test_deleted_before_creation),
        cmocka_unit_test(test_foreign_directory),
        cmocka_unit_test(test_kill_during_creation_then_power_loss),
        cmocka_unit_test(test_torn_index_at_the_recovery_point),
        cmocka_unit_test(test_power_after_a_clean_stop),
        cmocka_unit_test(test_epoch_checkpoints_enospc),
        cmocka_unit_test(test_few_files),
        cmocka_unit_test(test_one_file_too_many),
        cmocka_unit_test(test_last_writes_find_a_file),
        cmocka_unit_test(test_crash_points_of_many),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
