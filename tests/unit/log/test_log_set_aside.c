/* Tests the lifetime of discarded and skipped records (common/docs/repair.md). Apache Kafka 4.4.0
 * deletes the records that an unclean election discards. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "broker/log/move/log_move.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

enum { BATCHES = 12, PER_SEGMENT = 4, MINUTE_MS = 60000 };

struct search {
    const char *path_part;
    const struct buf *batch;
    int files;
};

static void search_file(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    struct search *s = ctx;
    s->files += strstr(path, s->path_part) != NULL && size > 0 &&
                (s->batch == NULL || memmem(data, size, s->batch->data, s->batch->size) != NULL);
}

/* Counts the files below `dir` that have the batch at `offset`, or any bytes if that is -1. */
static int count_files(struct log_fixture *fx, const char *dir, const char *path_part, int offset)
{
    struct search s = {path_part, offset < 0 ? NULL : fx->history.items[offset].bytes, 0};
    sim_disk_walk(fx->node, dir, search_file, &s);
    return s.files;
}

static void assert_set_aside_from(struct log_fixture *fx, const char *dir, int first)
{
    assert_true(fixture_run(fx, 1000));
    for (int i = 0; i < BATCHES; i++) {
        assert_int_equal(count_files(fx, dir, DISCARDED_SUFFIX, i), i >= first);
    }
}

static struct log_fixture *open_filled_log(uint64_t seed)
{
    struct log_fixture *fx = fixture_new(seed);
    fx->config.segment_bytes = 1 << 20;
    fx->config.set_aside_retention_ms = 10 * MINUTE_MS;
    assert_true(fixture_open(fx));
    for (int i = 0; i < BATCHES; i++) {
        if (i % PER_SEGMENT == 0) {
            log_roll(fx->log);
        }
        assert_int_equal(fixture_append_at(fx, 1, 100, -1, env_wall_ms(fx->env)), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    return fx;
}

/* Returns a restarted log that ends at offset 6, with both kinds of file. */
static struct log_fixture *open_log_with_files(void)
{
    struct log_fixture *fx = open_filled_log(1);
    char *skipped = segment_path(fx->log->path, 2, SKIPPED_SUFFIX);
    sim_disk_put(fx->node, skipped, "bytes", 5);
    mem_free(skipped);
    log_discard(fx->log, 6);
    assert_true(fixture_close(fx) && fixture_open(fx));
    return fx;
}

static void test_discarded_records_are_kept(void **state)
{
    (void)state;
    for (int offset = 0; offset <= BATCHES; offset++) {
        struct log_fixture *fx = open_filled_log(1);
        log_discard(fx->log, offset);
        assert_set_aside_from(fx, "/data", offset);
        assert_int_equal(log_end(fx->log), offset);
        log_truncate(fx->log, 0);
        assert_true(fixture_close(fx) && fixture_open(fx));
        log_apply_retention(fx->log, 0);
        assert_set_aside_from(fx, "/data", offset);
        fixture_free(fx);
    }
}

static void test_crash_loses_no_discarded_record(void **state)
{
    (void)state;
    bool finished = false;
    for (uint64_t operation = 1; !finished; operation++) {
        struct log_fixture *fx = open_filled_log(operation);
        fixture_crash_at(fx, operation, SIM_POWER);
        log_discard(fx->log, 2);
        finished = fixture_run(fx, 1000);
        if (!finished) {
            fixture_restart(fx);
            assert_true(fixture_open(fx));
        }
        for (int i = (int)log_end(fx->log); i < BATCHES; i++) {
            assert_int_equal(count_files(fx, "/data", DISCARDED_SUFFIX, i), 1);
        }
        fixture_free(fx);
    }
}

static void test_full_disk_does_not_block_truncation(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(1);
    sim_disk_fail(fx->node, 1U << SIM_WRITE, DISCARDED_SUFFIX, 1, ERR_NO_SPACE, true);
    log_discard(fx->log, 2);
    assert_set_aside_from(fx, "/data", PER_SEGMENT);
    assert_false(log_is_truncating(fx->log) || log_failed(fx->log));
    fixture_free(fx);
}

static void test_files_expire(void **state)
{
    (void)state;
    for (int minutes = 4; minutes <= 10; minutes += 6) {
        struct log_fixture *fx = open_log_with_files();
        fx->config.retention_ms = minutes == 4 ? 4 * MINUTE_MS : -1;
        log_configure(fx->log, &fx->config);
        for (int expired = 0; expired <= 1; expired++) {
            assert_true(fixture_run(fx, (int64_t)(minutes - 1) * MINUTE_MS));
            log_apply_retention(fx->log, 0);
            assert_set_aside_from(fx, "/data", expired ? BATCHES : 6);
            assert_int_equal(count_files(fx, "/data", SKIPPED_SUFFIX, -1), !expired);
        }
        fixture_free(fx);
    }
}

static void test_delete_records_removes_files(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log_with_files();
    for (int start = 2; start <= 6; start++) {
        log_advance_start(fx->log, start);
        assert_set_aside_from(fx, "/data", start < 6 ? 6 : BATCHES);
        assert_int_equal(count_files(fx, "/data", SKIPPED_SUFFIX, -1), start == 2);
    }
    fixture_free(fx);
}

static void on_dir_opened(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    (void)dir;
    assert_int_equal(found->error, ERR_NONE);
    ((struct log_fixture *)ctx)->completed = true;
}

static void on_copied(void *ctx, int64_t bytes)
{
    (void)ctx;
    assert_true(bytes >= 0);
}

static void on_moved(void *ctx, enum err error, const struct err_text *text)
{
    (void)text;
    assert_int_equal(error, ERR_NONE);
    ((struct log_fixture *)ctx)->completed = true;
}

static void refuse_unopened(UNUSED void *ctx, const char *topic, int32_t partition,
                            UNUSED const struct uuid *topic_id)
{
    fail_msg("%s-%d is being moved, and must not be held or become a stray", topic, partition);
}

static bool check_destination(void *dir)
{
    log_dir_each_unopened(dir, refuse_unopened, NULL);
    return false;
}

static void test_move_takes_the_files_along(void **state)
{
    (void)state;
    static const struct log_move_events events = {on_copied, on_moved};
    struct log_fixture *fx = open_log_with_files();
    struct log_dir *source = fx->dir;
    fx->completed = false;
    struct log_dir *destination = log_dir_open(fx->env, "/data/other", on_dir_opened, fx);
    assert_true(fixture_wait(fx));
    fx->completed = false;
    struct log_move *move = log_move_start(fx->log, destination, &events, fx);
    for (int step = 0; !fx->completed; step++) {
        if (step == 8) {
            log_discard(fx->log, 5);
        }
        (void)log_move_continue(move, 100);
        assert_true(step < 1000);
        (void)sim_run_until(fx->sim, check_destination, destination, 100, UINT64_MAX);
    }
    assert_set_aside_from(fx, "/data/other", 5);
    assert_int_equal(count_files(fx, "/data/other", SKIPPED_SUFFIX, -1), 1);
    fixture_crash(fx, SIM_POWER);
    fx->dir = destination;
    log_dir_free(source);
    fixture_free(fx);
}

static void test_expiry_of_older_records_keeps_files(void **state)
{
    (void)state;
    struct log_fixture *fx = open_filled_log(1);
    fx->config.retention_ms = MINUTE_MS;
    log_configure(fx->log, &fx->config);
    assert_true(fixture_run(fx, MINUTE_MS));
    assert_int_equal(fixture_append_at(fx, 1, 100, -1, env_wall_ms(fx->env)), 0);
    assert_true(fixture_wait_durable(fx));
    log_discard(fx->log, BATCHES);
    assert_true(fixture_run(fx, 1000));
    log_apply_retention(fx->log, BATCHES);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(log_start(fx->log), BATCHES);
    assert_int_equal(count_files(fx, "/data", DISCARDED_SUFFIX, BATCHES), 1);
    fixture_free(fx);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_expiry_of_older_records_keeps_files),
        cmocka_unit_test(test_discarded_records_are_kept),
        cmocka_unit_test(test_crash_loses_no_discarded_record),
        cmocka_unit_test(test_full_disk_does_not_block_truncation),
        cmocka_unit_test(test_files_expire),
        cmocka_unit_test(test_delete_records_removes_files),
        cmocka_unit_test(test_move_takes_the_files_along),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
