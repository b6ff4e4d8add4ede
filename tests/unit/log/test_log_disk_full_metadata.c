/* Tests the metadata log on a full disk. It keeps retrying writes and may use the remaining space,
 * because deleting a topic to free space needs a metadata record. Also tests inode exhaustion. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

static bool durable_or_full(void *ctx)
{
    const struct log_fixture *fx = ctx;
    return log_dir_full(fx->dir) || log_durable_end(fx->log) == log_assigned_end(fx->log);
}

static void fill_up(struct log_fixture *fx)
{
    while (!log_dir_full(fx->dir)) {
        assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
        assert_true(sim_run_until(fx->sim, durable_or_full, fx, 60000, 0));
    }
}

static void note_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
    *(bool *)ctx = true;
}

/* A data log that runs out of space leaves the remaining bytes to the metadata log. */
static void test_last_bytes_are_for_metadata(void **state)
{
    (void)state;
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    struct log_fixture *fx = fixture_new(7);
    struct log_append_result result;
    bool opened = false;
    assert_true(fixture_open(fx));
    struct log *metadata = log_open(fx->dir, "metadata", 0, &id, &fx->config, ENV_WORKER_META,
                                    ENV_WORKER_META, &events, note_opened, &opened);
    assert_true(fixture_run(fx, 1000) && opened);
    sim_disk_limit(fx->node, 40000);
    fill_up(fx);
    assert_true(fixture_run(fx, 3000));
    assert_true(log_dir_full(fx->dir));
    assert_true(sim_disk_used(fx->node) < 40000);
    struct buf *buf = fixture_build(fx, 1, 10, -1, 1000);
    log_append_as_leader(metadata, buf, 0, buf->size, 0, &result);
    buf_unref(buf);
    assert_true(fixture_run(fx, 3000));
    assert_true(log_dir_full(fx->dir));
    assert_int_equal(log_durable_end(metadata), 1);
    fixture_crash(fx, SIM_KILL);
    log_free(metadata);
    fixture_free(fx);
}

/* A segment roll or offset checkpoint that hits ENOSPC releases the space of its partial files. */
static void test_partial_files_are_removed(void **state)
{
    (void)state;
    enum { ROLL, CHECKPOINT, VARIANTS };
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    char name[200];
    memset(name, 'm', sizeof name);
    name[sizeof name - 1] = '\0';
    for (int variant = 0; variant < VARIANTS; variant++) {
        struct log_fixture *fx = fixture_new(7);
        struct log_append_result result;
        bool opened = false;
        assert_true(fixture_open(fx));
        struct log *metadata = log_open(fx->dir, name, 0, &id, &fx->config, ENV_WORKER_META,
                                        ENV_WORKER_META, &events, note_opened, &opened);
        for (int i = 0; i < FIXTURE_PRODUCERS; i++) {
            assert_int_equal(fixture_append(fx, 2, 300, i), 0);
        }
        struct buf *buf = fixture_build(fx, 1, 10, -1, 1000);
        fixture_write_deferred_files(fx);
        assert_true(fixture_run(fx, 70000) && opened);
        sim_disk_limit(fx->node, sim_disk_used(fx->node) + 150);
        if (variant == ROLL) {
            fx->config.segment_ms = 1;
            log_configure(fx->log, &fx->config);
            log_apply_retention(fx->log, 0);
        } else {
            log_set_high_watermark(fx->log, log_end(fx->log));
        }
        assert_true(fixture_run(fx, 10000));
        assert_true(log_dir_full(fx->dir));
        log_append_as_leader(metadata, buf, 0, buf->size, 0, &result);
        buf_unref(buf);
        assert_true(fixture_run(fx, 3000));
        assert_int_equal(log_durable_end(metadata), 1);
        fixture_crash(fx, SIM_KILL);
        log_free(metadata);
        fixture_free(fx);
    }
}

/* A partition directory is removed again if its creation hits ENOSPC. */
static void test_partial_directory_is_removed(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(7);
    assert_true(fixture_open(fx));
    sim_disk_fail(fx->node, 1U << SIM_WRITE, "partition.metadata", 1, ERR_NO_SPACE, true);
    assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    assert_true(fixture_run(fx, 500) && log_dir_full(fx->dir));
    assert_false(sim_disk_exists(fx->node, "/data/logs/topic-3"));
    sim_disk_heal(fx->node);
    assert_true(fixture_run(fx, 1500) && fixture_wait_durable(fx) && fixture_check_exact(fx));
    fixture_free(fx);
}

static void on_line(void *ctx, const struct logger_record *record)
{
    *(int *)ctx += strstr(record->message, "is full") != NULL ||
                   strstr(record->message, "accepts writes again") != NULL;
}

/* Inode exhaustion does not show in the free byte count, so the write is retried every second. The
 * resulting log messages must be rate-limited. */
static void test_no_inode(void **state)
{
    (void)state;
    int lines = 0;
    struct log_fixture *fx = fixture_new(8);
    assert_true(fixture_open(fx));
    fx->env->logger->level = LOGGER_INFO;
    fx->env->logger->sink = on_line;
    fx->env->logger->ctx = &lines;
    sim_disk_fail(fx->node, 1U << SIM_MKDIR, "topic-3", 1, ERR_NO_SPACE, true);
    assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    assert_true(fixture_run(fx, 600000));
    assert_in_range(lines, 10, 20);
    sim_disk_heal(fx->node);
    assert_true(fixture_run(fx, 1500) && fixture_wait_durable(fx) && fixture_check_exact(fx));
    fixture_free(fx);
}

/* Truncating the metadata log must not wait for free space, even though it first has to checkpoint
 * a lower recovery point. */
static void test_metadata_log_truncation(void **state)
{
    (void)state;
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    struct log_fixture *fx = fixture_new(7);
    struct log_append_result result;
    bool opened = false;
    assert_true(fixture_open(fx));
    struct log *metadata = log_open(fx->dir, "metadata", 0, &id, &fx->config, ENV_WORKER_META,
                                    ENV_WORKER_META, &events, note_opened, &opened);
    assert_true(fixture_run(fx, 1000) && opened);
    struct buf *buf = fixture_build(fx, 1, 10, -1, 1000);
    for (int i = 0; i < 3; i++) {
        struct buf *copy = buf_copy(buf->data, buf->size);
        log_append_as_leader(metadata, copy, 0, copy->size, 0, &result);
        buf_unref(copy);
    }
    assert_true(fixture_run(fx, 70000)); /* Wait for the recovery point checkpoint. */
    sim_disk_limit(fx->node, 40000);
    fill_up(fx);
    assert_true(fixture_run(fx, 3000) && log_dir_full(fx->dir));
    log_truncate(metadata, 1);
    log_append_as_leader(metadata, buf, 0, buf->size, 1, &result);
    buf_unref(buf);
    assert_true(fixture_run(fx, 3000));
    assert_true(log_dir_full(fx->dir));
    assert_int_equal(log_durable_end(metadata), 2);
    fixture_crash(fx, SIM_KILL);
    log_free(metadata);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_last_bytes_are_for_metadata),
        cmocka_unit_test(test_metadata_log_truncation),
        cmocka_unit_test(test_partial_files_are_removed),
        cmocka_unit_test(test_partial_directory_is_removed),
        cmocka_unit_test(test_no_inode),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
