/* Tests the metadata log on a full disk. It keeps retrying writes and may use the remaining space,
 * because deleting a topic to free space needs a metadata record. Also tests inode exhaustion. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/unit/log/rig.h"

static bool durable_or_full(void *ctx)
{
    const struct rig *r = ctx;
    return log_dir_full(r->dir) || log_durable_end(r->log) == log_assigned_end(r->log);
}

static void fill_up(struct rig *r)
{
    while (!log_dir_full(r->dir)) {
        assert_int_equal(rig_append(r, 2, 300, -1), 0);
        assert_true(sim_run_until(r->sim, durable_or_full, r, 60000, 0));
    }
}

static void note_opened(void *ctx, struct log *log, const struct log_opened *opened)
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
    struct rig *r = rig_new(7);
    struct log_append_result result;
    bool opened = false;
    assert_true(rig_open(r));
    struct log *metadata = log_open(r->dir, "metadata", 0, &id, &r->config, ENV_WORKER_META,
                                    ENV_WORKER_META, &events, note_opened, &opened);
    assert_true(rig_run(r, 1000) && opened);
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    assert_true(rig_run(r, 3000));
    assert_true(log_dir_full(r->dir));
    assert_true(sim_disk_used(r->node) < 40000);
    struct buf *buf = rig_build(r, 1, 10, -1, 1000);
    log_append_as_leader(metadata, buf, 0, buf->size, 0, &result);
    buf_unref(buf);
    assert_true(rig_run(r, 3000));
    assert_true(log_dir_full(r->dir));
    assert_int_equal(log_durable_end(metadata), 1);
    rig_crash(r, SIM_KILL);
    log_free(metadata);
    rig_free(r);
}

/* A segment roll or checkpoint that hits ENOSPC releases the space of its partial files. */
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
        struct rig *r = rig_new(7);
        struct log_append_result result;
        bool opened = false;
        assert_true(rig_open(r));
        struct log *metadata = log_open(r->dir, name, 0, &id, &r->config, ENV_WORKER_META,
                                        ENV_WORKER_META, &events, note_opened, &opened);
        for (int i = 0; i < RIG_PRODUCERS; i++) {
            assert_int_equal(rig_append(r, 2, 300, i), 0);
        }
        struct buf *buf = rig_build(r, 1, 10, -1, 1000);
        assert_true(rig_run(r, 70000) && opened);
        sim_disk_limit(r->node, sim_disk_used(r->node) + 150);
        if (variant == ROLL) {
            r->config.segment_ms = 1;
            log_configure(r->log, &r->config);
            log_tend(r->log, 0);
        } else {
            log_note_high_watermark(r->log, log_end(r->log));
        }
        assert_true(rig_run(r, 10000));
        assert_true(log_dir_full(r->dir));
        log_append_as_leader(metadata, buf, 0, buf->size, 0, &result);
        buf_unref(buf);
        assert_true(rig_run(r, 3000));
        assert_int_equal(log_durable_end(metadata), 1);
        rig_crash(r, SIM_KILL);
        log_free(metadata);
        rig_free(r);
    }
}

/* A partition directory is removed again if its creation hits ENOSPC. */
static void test_partial_directory_is_removed(void **state)
{
    (void)state;
    struct rig *r = rig_new(7);
    assert_true(rig_open(r));
    sim_disk_fail(r->node, 1U << SIM_WRITE, "partition.metadata", 1, ERR_NO_SPACE, true);
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_run(r, 500) && log_dir_full(r->dir));
    assert_false(sim_disk_exists(r->node, "/data/logs/topic-3"));
    sim_disk_heal(r->node);
    assert_true(rig_run(r, 1500) && rig_wait_durable(r) && rig_check_exact(r));
    rig_free(r);
}

static void on_line(void *ctx, enum trace_level level, const char *line)
{
    (void)level;
    *(int *)ctx += strstr(line, "is full") != NULL || strstr(line, "accepts writes again") != NULL;
}

/* Inode exhaustion does not show in the free byte count, so the write is retried every second. The
 * resulting log messages must be rate-limited. */
static void test_no_inode(void **state)
{
    (void)state;
    int lines = 0;
    struct rig *r = rig_new(8);
    assert_true(rig_open(r));
    r->env->trace->level = TRACE_INFO;
    r->env->trace->sink = on_line;
    r->env->trace->ctx = &lines;
    sim_disk_fail(r->node, 1U << SIM_MKDIR, "topic-3", 1, ERR_NO_SPACE, true);
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_run(r, 600000));
    assert_in_range(lines, 10, 20);
    sim_disk_heal(r->node);
    assert_true(rig_run(r, 1500) && rig_wait_durable(r) && rig_check_exact(r));
    rig_free(r);
}

/* Truncating the metadata log must not wait for free space, even though it first has to checkpoint
 * a lower recovery point. */
static void test_metadata_log_truncation(void **state)
{
    (void)state;
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    struct rig *r = rig_new(7);
    struct log_append_result result;
    bool opened = false;
    assert_true(rig_open(r));
    struct log *metadata = log_open(r->dir, "metadata", 0, &id, &r->config, ENV_WORKER_META,
                                    ENV_WORKER_META, &events, note_opened, &opened);
    assert_true(rig_run(r, 1000) && opened);
    struct buf *buf = rig_build(r, 1, 10, -1, 1000);
    for (int i = 0; i < 3; i++) {
        struct buf *copy = buf_copy(buf->data, buf->size);
        log_append_as_leader(metadata, copy, 0, copy->size, 0, &result);
        buf_unref(copy);
    }
    assert_true(rig_run(r, 70000)); /* Wait for the recovery point checkpoint. */
    sim_disk_limit(r->node, 40000);
    fill_up(r);
    assert_true(rig_run(r, 3000) && log_dir_full(r->dir));
    log_truncate(metadata, 1);
    log_append_as_leader(metadata, buf, 0, buf->size, 1, &result);
    buf_unref(buf);
    assert_true(rig_run(r, 3000));
    assert_true(log_dir_full(r->dir));
    assert_int_equal(log_durable_end(metadata), 2);
    rig_crash(r, SIM_KILL);
    log_free(metadata);
    rig_free(r);
}

int main(void)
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
