/* Counts the file operations of new logs and of recovery, and tests that the files which a new log
 * defers are not missed after damage. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/log/lifecycle/load_progress.h"
#include "broker/log/log_internal.h"
#include "broker/log/scrub/scrubber.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

#define PARTITION "/data/logs/topic-3/"
#define SEGMENT   PARTITION "00000000000000000000.log"

enum { LOGS = 200, FEW = 40, ACTIVE = LOGS - 1, REQUESTED = LOGS - 2 };

struct log_set {
    struct log_fixture *fx;
    struct log *logs[LOGS];
    int rank[LOGS]; /* the number of logs that opened earlier */
    int opened;
};

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct log_set *set = ctx;
    assert_int_equal(opened->error, ERR_NONE);
    set->rank[log->entry->partition] = set->opened++;
}

static void on_closed(void *ctx, enum err error, const struct err_text *text)
{
    (void)ctx;
    (void)text;
    assert_int_equal(error, ERR_NONE);
}

static void open_logs(struct log_set *set)
{
    static const struct log_events no_events = {0};
    set->opened = 0;
    for (int i = 0; i < LOGS; i++) {
        set->logs[i] = log_open(set->fx->dir, "topic", i, &set->fx->topic_id, &set->fx->config,
                                ENV_WORKER_APPEND, ENV_WORKER_COMMIT, &no_events, on_opened, set);
    }
}

static void append_from(struct log_set *set, int first)
{
    for (int i = first; i < LOGS; i++) {
        struct log_append_result result;
        struct buf *buf = fixture_build(set->fx, 1, 10, -1, 1000);
        log_append_as_leader(set->logs[i], buf, 0, buf->size, 0, &result);
        buf_unref(buf);
    }
    assert_true(fixture_run(set->fx, 2000));
    assert_int_equal(log_durable_end(set->logs[ACTIVE]), log_assigned_end(set->logs[ACTIVE]));
}

static void crash(struct log_set *set)
{
    fixture_crash(set->fx, SIM_POWER);
    for (int i = 0; i < LOGS; i++) {
        log_free(set->logs[i]);
    }
}

static uint64_t count_syncs(const struct log_fixture *fx)
{
    return sim_disk_ops_of(fx->node, SIM_SYNC) + sim_disk_ops_of(fx->node, SIM_SYNC_DIR) +
           sim_disk_ops_of(fx->node, SIM_SYNC_ALL);
}

static void count_file(void *count, const char *path, const uint8_t *data, size_t size)
{
    (void)path;
    (void)data;
    (void)size;
    ++*(int *)count;
}

static int count_files(const struct log_fixture *fx)
{
    int count = 0;
    sim_disk_walk(fx->node, "/data/logs", count_file, &count);
    return count;
}

static void create_logs(struct log_set *set)
{
    set->fx = fixture_new(1);
    assert_true(fixture_open_dir(set->fx));
    open_logs(set);
    assert_true(fixture_run(set->fx, 1000));
    assert_int_equal(set->fx->dir->stored_count, 0); /* Periodic scans skip unwritten logs. */
    append_from(set, 0);
}

static void test_new_logs_have_three_files_and_share_syncs(void **state)
{
    (void)state;
    for (int closes = 0; closes < 2; closes++) {
        struct log_set set = {0};
        create_logs(&set);
        struct log_fixture *fx = set.fx;
        assert_int_equal(count_files(fx) / LOGS, 3);
        assert_in_range(sim_disk_ops_of(fx->node, SIM_RENAME), 0, FEW);
        for (int i = 0; closes && i < LOGS; i++) {
            log_close(set.logs[i], on_closed, NULL);
        }
        log_dir_configure_scrubber(
            fx->dir,
            &(struct log_scrub_config){.bytes_per_second = closes ? 0 : 4 << 20, .pause_ms = 1000});
        assert_true(fixture_run(fx, 10000));
        assert_int_equal(count_files(fx) / LOGS, closes ? 9 : 6);
        assert_in_range(count_syncs(fx), 1, FEW);
        assert_int_equal(fx->dir->damage_stats.rebuilt_files, 0);
        crash(&set);
        fixture_free(fx);
    }
}

static void test_recovery_loads_needed_logs_first(void **state)
{
    (void)state;
    struct log_set set = {0};
    create_logs(&set);
    struct log_fixture *fx = set.fx;
    for (int i = 0; i < LOGS; i++) {
        log_set_high_watermark(set.logs[i], 1);
    }
    assert_true(fixture_run(fx, 11000));
    append_from(&set, ACTIVE);
    crash(&set);
    fixture_restart(fx);
    uint64_t syncs = count_syncs(fx);
    uint64_t reads = sim_disk_ops_of(fx->node, SIM_READ);
    assert_true(fixture_open_dir(fx));
    assert_in_range(sim_disk_ops_of(fx->node, SIM_READ) - reads, 1, FEW);
    assert_true(log_dir_has_partition(fx->dir, "topic", 0, &fx->topic_id));
    open_logs(&set);
    log_prioritize_load(set.logs[REQUESTED]);
    assert_int_equal(log_dir_count_idle_loads(fx->dir), LOGS - 2);
    assert_true(fixture_run(fx, 4000));
    assert_int_equal(set.opened, LOGS);
    assert_int_equal(log_dir_count_idle_loads(fx->dir), 0);
    assert_in_range(set.rank[ACTIVE], 0, LOGS / 3);
    assert_in_range(set.rank[REQUESTED], 0, LOGS / 3);
    assert_in_range(count_syncs(fx) - syncs, 1, FEW);
    assert_int_equal(count_files(fx) / LOGS, 3);
    crash(&set);
    fixture_free(fx);
}

/* Returns a crashed log of three batches in leader epoch 2, whose files are still deferred. */
static struct log_fixture *crash_new_log(void)
{
    struct log_fixture *fx = fixture_new(2);
    fx->topic_id = env_random_uuid(fx->env);
    fx->repairs_damage = true;
    fx->epoch = 2;
    assert_true(fixture_open(fx));
    for (int i = 0; i < 3; i++) {
        assert_int_equal(fixture_append(fx, 1, 10, -1), 0);
    }
    assert_true(fixture_run(fx, 70000));
    assert_false(sim_disk_exists(fx->node, PARTITION EPOCH_CHECKPOINT_FILE));
    assert_true(fx->log->entry->checkpointed_recovery_point <= 0);
    fixture_crash(fx, SIM_POWER);
    return fx;
}

static void test_new_log_keeps_its_topic_id(void **state)
{
    (void)state;
    enum { FLIPPED, REMOVED, FLIPPED_WITHOUT_POINT, VARIANTS };
    for (int i = 0; i < 2 * VARIANTS; i++) {
        struct log_fixture *fx = crash_new_log();
        bool is_recreated = i >= VARIANTS;
        assert_true(sim_disk_flip(fx->node, PARTITION PARTITION_METADATA_FILE, 30, 1));
        if (i % VARIANTS != FLIPPED) {
            sim_disk_remove(fx->node, i % VARIANTS == REMOVED ? PARTITION PARTITION_METADATA_FILE
                                                              : "/data/logs/" COMMIT_POINTS_FILE);
        }
        fixture_restart(fx);
        fx->topic_id = is_recreated ? env_random_uuid(fx->env) : fx->topic_id;
        (void)fixture_open(fx);
        assert_int_equal(fx->error, is_recreated ? ERR_STALE : ERR_NONE);
        assert_true(is_recreated || fixture_check_exact(fx));
        assert_int_equal(fx->dir->damage_stats.rebuilt_files, !is_recreated);
        fixture_free(fx);
    }
}

static void test_topic_id_with_several_wrong_characters(void **state)
{
    (void)state;
    struct log_fixture *fx = crash_new_log();
    for (int at = 28; at < 32; at++) {
        int stored = sim_disk_stored_byte(fx->node, PARTITION PARTITION_METADATA_FILE, at);
        assert_true(sim_disk_flip(fx->node, PARTITION PARTITION_METADATA_FILE, at,
                                  (uint8_t)(stored ^ (stored == 'A' ? 'B' : 'A'))));
    }
    sim_disk_remove(fx->node, "/data/logs/" COMMIT_POINTS_FILE);
    fixture_restart(fx);
    assert_true(fixture_open(fx) && fixture_check_exact(fx));
    fixture_free(fx);
}

static void test_new_log_keeps_its_epoch(void **state)
{
    (void)state;
    enum { LAST_EPOCH_BYTE = 15 };
    for (int is_removed = 0; is_removed < 2; is_removed++) {
        struct log_fixture *fx = crash_new_log();
        assert_true(sim_disk_flip(fx->node, SEGMENT, LAST_EPOCH_BYTE, 2));
        if (is_removed) {
            sim_disk_remove(fx->node, SEGMENT);
        }
        fixture_restart(fx);
        assert_true(fixture_open(fx) && fixture_run(fx, 1000));
        assert_int_equal(log_end(fx->log), 3);
        assert_int_equal(log_epoch_at(fx->log, 0), 2);
        assert_int_equal(log_damage_count(fx->log), 1);
        assert_true(sim_disk_exists(fx->node, PARTITION EPOCH_CHECKPOINT_FILE));
        fixture_free(fx);
    }
}

static void test_log_without_commit_point_defers_nothing(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(3);
    assert_true(fixture_open(fx));
    sim_disk_fail(fx->node, 1U << SIM_WRITE, COMMIT_POINTS_FILE, 1, ERR_NO_SPACE, true);
    assert_int_equal(fixture_append(fx, 1, 10, -1), 0);
    assert_true(fixture_run(fx, 1000));
    assert_true(sim_disk_exists(fx->node, PARTITION PARTITION_METADATA_FILE ".tmp"));
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_new_logs_have_three_files_and_share_syncs),
        cmocka_unit_test(test_recovery_loads_needed_logs_first),
        cmocka_unit_test(test_new_log_keeps_its_topic_id),
        cmocka_unit_test(test_topic_id_with_several_wrong_characters),
        cmocka_unit_test(test_new_log_keeps_its_epoch),
        cmocka_unit_test(test_log_without_commit_point_defers_nothing),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
