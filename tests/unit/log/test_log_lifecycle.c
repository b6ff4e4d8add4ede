/* Tests the basic log operations (append, retention, reopen, delete) and the reporting of disk
 * errors. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

#define SEGMENT_0 "/data/logs/topic-3/00000000000000000000.log"

static void fill(struct log_fixture *fx, int batches)
{
    for (int i = 0; i < batches; i++) {
        assert_int_equal(fixture_append(fx, 2, 100, i % FIXTURE_PRODUCERS), 0);
    }
}

static struct log_fixture *open_new_log(uint64_t seed)
{
    struct log_fixture *fx = fixture_new(seed);
    assert_true(fixture_open(fx));
    assert_true(fx->opened.created);
    log_begin_epoch(fx->log, 0);
    return fx;
}

static void test_end_offsets(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(1);
    fill(fx, 3);
    assert_int_equal(log_assigned_end(fx->log), 6);
    assert_int_equal(log_end(fx->log), 0);
    assert_true(fixture_wait_written(fx));
    assert_int_equal(log_durable_end(fx->log), 0);
    assert_true(fixture_wait_durable(fx));
    assert_true(fixture_run(fx, 10));
    assert_int_equal(fx->written_events, 1); /* The three appends share one write. */
    assert_int_equal(fx->durable_events, 1);
    assert_true(fixture_check_exact(fx));
    fixture_free(fx);
}

static struct buf *copy_of(const struct log_fixture *fx, size_t at)
{
    return buf_copy(fx->model.items[at].bytes->data, fx->model.items[at].bytes->size);
}

static int16_t append_buf_to(struct log *log, struct buf *buf, int32_t epoch,
                             struct log_append_result *result)
{
    log_append_as_leader(log, buf, 0, buf->size, epoch, result);
    buf_unref(buf);
    return result->error;
}

static int16_t append_buf(struct log_fixture *fx, struct buf *buf, struct log_append_result *result)
{
    return append_buf_to(fx->log, buf, fx->epoch, result);
}

static void test_rejected_appends(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(3);
    struct log_append_result result;
    fill(fx, 1);
    struct buf *bad = copy_of(fx, 0);
    bad->size -= 1;
    assert_int_equal(append_buf(fx, bad, &result), KAFKA_CORRUPT_MESSAGE);
    bad = copy_of(fx, 0);
    bad->data[16] = 1; /* Set the magic byte to the unsupported message format v1. */
    assert_int_equal(append_buf(fx, bad, &result), KAFKA_INVALID_RECORD);
    assert_int_equal(fixture_append(fx, 4, 1100, -1), KAFKA_RECORD_LIST_TOO_LARGE);
    fx->config.max_message_bytes = 1000;
    log_configure(fx->log, &fx->config);
    assert_int_equal(fixture_append(fx, 4, 1100, -1), KAFKA_MESSAGE_TOO_LARGE);
    assert_int_equal(fixture_append(fx, 1, 1100, -1), KAFKA_MESSAGE_TOO_LARGE);
    assert_int_equal(log_assigned_end(fx->log), 2);
    fx->next_sequence[0] += 5;
    assert_int_equal(fixture_append(fx, 1, 10, 0), KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER);
    fixture_free(fx);
}

static void test_duplicates(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(4);
    struct log_append_result result;
    fill(fx, 8);
    /* Duplicates are detected for a queued batch, a durable batch and a batch restored from a
     * snapshot. */
    assert_int_equal(append_buf(fx, copy_of(fx, 7), &result), 0);
    assert_true(result.duplicate);
    assert_int_equal(result.base_offset, 14);
    assert_int_equal(log_assigned_end(fx->log), 16);
    assert_true(fixture_wait_durable(fx));
    assert_int_equal(append_buf(fx, copy_of(fx, 3), &result), 0);
    assert_true(result.duplicate);
    assert_int_equal(result.base_offset, 6);
    assert_true(fixture_close(fx) && fixture_open(fx));
    assert_int_equal(append_buf(fx, copy_of(fx, 7), &result), 0);
    assert_true(result.duplicate);
    assert_int_equal(result.base_offset, 14);
    assert_int_equal(result.last_offset, 15);
    fx->config.log_append_time = true; /* A duplicate reports the original append time. */
    log_configure(fx->log, &fx->config);
    int64_t at = env_wall_ms(fx->env);
    struct buf *again = fixture_build(fx, 1, 100, 0, at);
    assert_int_equal(append_buf(fx, buf_copy(again->data, again->size), &result), 0);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(append_buf(fx, again, &result), 0);
    assert_true(result.duplicate);
    assert_int_equal(result.append_time_ms, at);
    fixture_free(fx);
}

/* A retry of a truncated batch must be appended, not treated as a duplicate. */
static void test_truncation_reverts_producer_state(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(5);
    for (int i = 0; i < 20; i++) {
        assert_int_equal(fixture_append(fx, 1, 100, 0), 0);
    }
    assert_true(fixture_wait_durable(fx));
    struct log_append_result result;
    struct buf *again = copy_of(fx, 6);
    fixture_truncate(fx, 6);
    assert_int_equal(append_buf(fx, copy_of(fx, 5), &result), KAFKA_KAFKA_STORAGE_ERROR);
    assert_true(fixture_run(fx, 100));
    assert_int_equal(append_buf(fx, copy_of(fx, 5), &result), 0);
    assert_true(result.duplicate);
    assert_int_equal(append_buf(fx, again, &result), 0);
    assert_false(result.duplicate);
    assert_int_equal(result.base_offset, 6);
    fixture_free(fx);
}

static void test_retention(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(7);
    fx->config.retention_ms = 10000;
    fx->config.file_delete_delay_ms = 500;
    assert_true(fixture_open(fx));
    fill(fx, 40);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 20000));
    log_apply_retention(fx->log, 10);
    /* Retention deletes nothing, because no whole segment is below the high watermark of 10. */
    assert_int_equal(log_start(fx->log), 0);
    log_apply_retention(fx->log, log_end(fx->log));
    assert_int_equal(log_start(fx->log), log_end(fx->log));
    assert_true(fixture_run(fx, 300));
    assert_false(sim_disk_exists(fx->node, SEGMENT_0));
    assert_true(sim_disk_exists(fx->node, SEGMENT_0 ".deleted"));
    assert_true(fixture_run(fx, 2000));
    assert_false(sim_disk_exists(fx->node, SEGMENT_0 ".deleted"));
    assert_int_equal(log_bytes(fx->log), 0);
    int64_t end = log_end(fx->log);
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_end(fx->log), end);
    assert_int_equal(log_start(fx->log), end);
    fx->config.retention_ms = -1;
    fx->config.retention_bytes = 9000;
    log_configure(fx->log, &fx->config);
    fx->epoch++;
    for (int i = 0; i < 80; i++) {
        assert_int_equal(fixture_append(fx, 2, 100, -1), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 100));
    log_apply_retention(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 2000));
    assert_true(log_bytes(fx->log) >= 9000 && log_bytes(fx->log) < 13000);
    assert_true(fixture_check_exact(fx));
    fixture_free(fx);
}

/* A bit flip below the checkpointed high watermark fails the open. The error names the file and
 * offset, and the segment is not truncated. */
static void test_corruption_is_not_a_torn_tail(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(8);
    fill(fx, 10);
    assert_true(fixture_wait_durable(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 6000));
    int64_t last = fx->model.items[9].base;
    fixture_crash(fx, SIM_KILL);
    struct bytes before = {0};
    assert_true(sim_disk_get(fx->node, SEGMENT_0, &before));
    assert_true(sim_disk_flip(fx->node, SEGMENT_0, (int64_t)before.size - 20, 8));
    fixture_restart(fx);
    assert_false(fixture_open(fx));
    assert_int_equal(fx->error, ERR_CORRUPT);
    char offset[64];
    snprintf(offset, sizeof offset, "at offset %lld", (long long)last);
    assert_non_null(strstr(fx->text.text, SEGMENT_0));
    assert_non_null(strstr(fx->text.text, offset));
    struct bytes after = {0};
    assert_true(sim_disk_get(fx->node, SEGMENT_0, &after));
    assert_int_equal(after.size, before.size);
    bytes_free(&before);
    bytes_free(&after);
    fixture_free(fx);
}

static void on_other(void *ctx, struct log *log, const struct log_open_result *opened)
{
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
    *(bool *)ctx = true;
}

/* Corruption found by a read takes only that log offline. The error names the file and offset. */
static void test_damage_is_found_by_reading(void **state)
{
    (void)state;
    for (int round = 0; round < 3; round++) {
        struct log_fixture *fx = open_new_log(20);
        bool other_open = false;
        static const struct log_events none = {0};
        fill(fx, 30);
        /* Reopen the log to empty its batch position cache, so that reads check the
         * batches on disk. */
        assert_true(fixture_wait_durable(fx) && fixture_close(fx) && fixture_open(fx));
        struct log *other =
            log_open(fx->dir, "other", 0, &fx->topic_id, &fx->config, ENV_WORKER_APPEND,
                     ENV_WORKER_COMMIT, &none, on_other, &other_open);
        assert_true(fixture_run(fx, 100) && other_open);
        /* Corrupt the batch length, a record byte or the magic byte. */
        int64_t batch = fx->model.items[4].base;
        int64_t at = 4 * (int64_t)fx->model.items[0].bytes->size;
        assert_true(sim_disk_flip(fx->node, SEGMENT_0,
                                  at + (round == 0   ? 9
                                        : round == 1 ? 80
                                                     : 16),
                                  0x10));
        int64_t next = 0;
        struct buf *bytes = fixture_read(fx, 0, 100000, &next);
        assert_int_equal(fx->error, ERR_NONE); /* The read stops before the corrupt batch. */
        assert_int_equal(next, batch);
        buf_unref(bytes);
        assert_null(fixture_read(fx, next, 100000, &next));
        assert_int_equal(fx->error, ERR_CORRUPT);
        char offset[64];
        snprintf(offset, sizeof offset, "at offset %lld", (long long)batch);
        assert_non_null(strstr(fx->text.text, SEGMENT_0));
        assert_non_null(strstr(fx->text.text, offset));
        assert_true(fixture_run(fx, 10));
        assert_int_equal(fx->failed_events, 1);
        assert_true(log_failed(fx->log));
        assert_false(log_dir_failed(fx->dir) || log_failed(other));
        assert_int_equal(fixture_append(fx, 1, 10, -1), KAFKA_KAFKA_STORAGE_ERROR);
        struct log_append_result result;
        assert_int_equal(append_buf_to(other, copy_of(fx, 0), 0, &result), 0);
        assert_true(fixture_run(fx, 1000));
        assert_int_equal(log_durable_end(other), 2);
        log_free(other);
        fixture_free(fx);
    }
}

/* Wherever the segment is torn, recovery truncates it to the last complete batch. */
static void test_torn_tail(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(9);
    fill(fx, 6);
    assert_true(fixture_wait_durable(fx));
    fixture_crash(fx, SIM_KILL);
    struct bytes whole = {0};
    assert_true(sim_disk_get(fx->node, SEGMENT_0, &whole));
    size_t ends[7] = {0};
    for (int i = 0; i < 6; i++) {
        ends[i + 1] = ends[i] + fx->model.items[i].bytes->size;
    }
    assert_int_equal(ends[6], whole.size);
    for (size_t length = ends[3]; length <= whole.size; length++) {
        sim_disk_put(fx->node, SEGMENT_0, whole.data, length);
        fixture_forget_commits(fx);
        fixture_restart(fx);
        assert_true(fixture_open(fx));
        int full = length == ends[6] ? 6 : length >= ends[5] ? 5 : length >= ends[4] ? 4 : 3;
        assert_int_equal(log_end(fx->log), full * 2);
        assert_int_equal(fx->opened.truncated_bytes, length - ends[full]);
        fixture_crash(fx, SIM_KILL);
    }
    bytes_free(&whole);
    fixture_free(fx);
}

static void test_failed_disk(unsigned ops, enum err error)
{
    struct log_fixture *fx = open_new_log(10);
    fill(fx, 3);
    assert_true(fixture_wait_durable(fx));
    sim_disk_fail(fx->node, ops, ".log", 1, error, false);
    fill(fx, 2);
    int64_t durable = log_durable_end(fx->log);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(fx->failed_events, 1);
    assert_true(log_failed(fx->log) && log_dir_failed(fx->dir));
    assert_int_equal(log_durable_end(fx->log), durable);
    assert_int_equal(log_assigned_end(fx->log), log_end(fx->log));
    assert_int_equal(fixture_append(fx, 1, 10, -1), KAFKA_KAFKA_STORAGE_ERROR);
    fx->durable = durable;
    /* Closing a failed log returns an error and writes no clean shutdown file. */
    assert_false(fixture_close(fx));
    fixture_crash(fx, SIM_POWER);
    fx->durable = durable;
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_false(fx->found.clean_shutdown);
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

/* An I/O error while opening a log is reported as a disk failure, not as corruption. */
static void test_failing_open(void **state)
{
    (void)state;
    static const unsigned ops[] = {1U << SIM_LIST, 1U << SIM_OPEN, 1U << SIM_READ};
    for (size_t i = 0; i < sizeof ops / sizeof ops[0]; i++) {
        struct log_fixture *fx = open_new_log(11 + i);
        fill(fx, 20);
        assert_true(fixture_wait_durable(fx));
        fixture_crash(fx, SIM_KILL);
        fixture_restart(fx);
        assert_true(fixture_open_dir(fx));
        sim_disk_fail(fx->node, ops[i], "topic-3", 1, ERR_IO, false);
        assert_false(fixture_open_log(fx));
        assert_int_equal(fx->error, ERR_IO);
        assert_non_null(strstr(fx->text.text, "topic-3"));
        assert_true(log_dir_failed(fx->dir));
        fixture_free(fx);
    }
}

static void test_failures(void **state)
{
    (void)state;
    test_failed_disk(1U << SIM_WRITE, ERR_IO);
    test_failed_disk(1U << SIM_SYNC, ERR_IO);
}

/* The next offset checkpoint persists a log start offset that DeleteRecords moved into a segment.
 */
static void test_start_offset_is_checkpointed(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(13);
    fill(fx, 5);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 61000));
    log_advance_start(fx->log, 4);
    assert_true(fixture_run(fx, 61000));
    fixture_crash(fx, SIM_POWER);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_start(fx->log), 4);
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

/* The new log start offset must be checkpointed before old segments are deleted. Otherwise a crash
 * would reset it to the first remaining segment's base offset and expose deleted records. */
static void test_checkpoint_precedes_deletion(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(16);
    fill(fx, 60);
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    sim_disk_latency(fx->node, SIM_SYNC, (struct sim_latency){.min_us = 50000, .max_us = 50000});
    log_advance_start(fx->log, 75);
    fill(fx, 1);
    while (sim_disk_exists(fx->node, SEGMENT_0)) {
        assert_true(fixture_run(fx, 1));
    }
    fixture_crash(fx, SIM_KILL);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_int_equal(log_start(fx->log), 75);
    fixture_free(fx);
}

/* After an unclean election, a follower may truncate below its log start offset. After a power
 * loss, the old checkpointed start offset must not hide the records written since. */
static void test_truncate_below_start_offset(void **state)
{
    (void)state;
    bool crashed = true;
    for (uint64_t k = 1; crashed; k++) {
        struct log_fixture *fx = open_new_log(13);
        fill(fx, 60);
        assert_true(fixture_wait_durable(fx));
        log_set_high_watermark(fx->log, log_end(fx->log));
        log_advance_start(fx->log, 100);
        assert_true(fixture_run(fx, 130000));
        fixture_crash_at(fx, k, SIM_POWER);
        fixture_truncate(fx, 30);
        fill(fx, 5);
        crashed = !fixture_wait_durable(fx) || !fixture_run(fx, 1000);
        if (!crashed) {
            assert_int_equal(log_start(fx->log), 30);
            assert_int_equal(log_end(fx->log), 40);
            fixture_crash(fx, SIM_POWER);
        }
        fixture_restart(fx);
        assert_true(fixture_open(fx));
        assert_true(log_end(fx->log) >= fx->durable);
        assert_true(crashed || log_end(fx->log) == 40);
        assert_true(fx->durable == 30 || log_start(fx->log) == 30);
        fixture_free(fx);
    }
}

/* Without fsync the high watermark can exceed the durable offset, but its checkpoint must not. */
static void test_checkpoint_excludes_unsynced_data(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(15);
    fx->config.flush_messages = INT64_MAX;
    assert_true(fixture_open(fx));
    fill(fx, 10);
    assert_true(fixture_wait_written(fx));
    log_set_high_watermark(fx->log, log_end(fx->log));
    assert_true(fixture_run(fx, 6000));
    fixture_crash(fx, SIM_POWER);
    sim_disk_put(fx->node, SEGMENT_0, "", 0);
    fixture_restart(fx);
    assert_true(fixture_open(fx));
    assert_true(fixture_check(fx));
    fixture_free(fx);
}

static void test_log_append_time(void **state)
{
    (void)state;
    struct log_fixture *fx = fixture_new(14);
    fx->config.compacted = true;
    fx->config.log_append_time = true;
    assert_true(fixture_open(fx));
    struct batch_builder b;
    struct log_append_result result;
    struct bytes out = {0};
    batch_builder_init(&b);
    b.codec = BATCH_ZSTD;
    struct wire_bytes key = {.data = (const uint8_t *)"k", .size = 1};
    struct wire_bytes value = {.data = (const uint8_t *)"v", .size = 1};
    batch_builder_add(&b, 5, key, value, NULL, 0);
    assert_int_equal(batch_build(&b, &out, NULL), ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    log_append_as_leader(fx->log, buf, 0, buf->size, 0, &result);
    assert_int_equal(result.error, KAFKA_NONE);
    struct batch parsed;
    assert_int_equal(result.append_time_ms, env_wall_ms(fx->env));
    assert_int_equal(batch_parse(buf->data, buf->size, &parsed, NULL), ERR_NONE);
    assert_true(batch_crc_ok(buf->data, &parsed));
    assert_int_equal(parsed.max_timestamp, result.append_time_ms);
    assert_true((parsed.attributes & BATCH_LOG_APPEND_TIME) != 0);
    buf_unref(buf);
    batch_builder_free(&b);
    bytes_free(&out);
    fixture_free(fx);
}

static void on_deleted(void *ctx, enum err error)
{
    struct log_fixture *fx = ctx;
    assert_int_equal(error, ERR_NONE);
    fx->completed = true;
    fx->log = NULL;
}

static void test_delete_and_recreate(void **state)
{
    (void)state;
    struct log_fixture *fx = open_new_log(12);
    fill(fx, 30);
    fx->completed = false;
    log_delete(fx->log, on_deleted, fx);
    assert_true(fixture_run(fx, 1000));
    assert_true(fx->completed);
    assert_false(sim_disk_exists(fx->node, "/data/logs/topic-3"));
    fx->topic_id = uuid_from_number(78);
    assert_true(fixture_open_log(fx));
    assert_true(fx->opened.created);
    assert_int_equal(log_end(fx->log), 0);
    fixture_clear_model(fx);
    fill(fx, 1);
    assert_true(fixture_run(fx, 70000));
    assert_true(fixture_close(fx));
    fx->topic_id = uuid_from_number(79);
    assert_false(fixture_open(fx));
    assert_int_equal(fx->error, ERR_STALE);
    fixture_free(fx);
}

static void note_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    (void)log;
    assert_int_equal(opened->error, ERR_NONE);
    *(bool *)ctx = true;
}

static void note_deleted(void *ctx, enum err error)
{
    assert_int_equal(error, ERR_NONE);
    *(bool *)ctx = true;
}

/* A partition that is deleted while its directory creation is queued or running leaves no files. */
static void test_delete_during_creation(void **state)
{
    (void)state;
    const struct log_events events = {0};
    const struct uuid id = uuid_from_number(99);
    for (int ms = 0; ms < 15; ms++) {
        struct log_fixture *fx = open_new_log(13);
        sim_disk_latency(fx->node, SIM_MKDIR, (struct sim_latency){.min_us = 5000, .max_us = 5000});
        sim_disk_latency(fx->node, SIM_RENAME,
                         (struct sim_latency){.min_us = 9000, .max_us = 9000});
        bool opened = false;
        bool deleted = false;
        struct log *other = log_open(fx->dir, "other", 0, &id, &fx->config, ENV_WORKER_APPEND,
                                     ENV_WORKER_COMMIT, &events, note_opened, &opened);
        assert_true(fixture_run(fx, 100) && opened);
        fill(fx, 1);
        assert_true(fixture_run(fx, 1));
        struct log_append_result result;
        struct buf *buf = fixture_build(fx, 1, 100, -1, env_wall_ms(fx->env));
        log_append_as_leader(other, buf, 0, buf->size, 0, &result);
        buf_unref(buf);
        assert_int_equal(result.error, 0);
        assert_true(fixture_run(fx, ms));
        log_delete(other, note_deleted, &deleted);
        assert_true(fixture_run(fx, 100) && deleted);
        assert_false(sim_disk_exists(fx->node, "/data/logs/other-0"));
        assert_true(fixture_wait_durable(fx) && fixture_close(fx));
        fixture_free(fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_end_offsets),
        cmocka_unit_test(test_rejected_appends),
        cmocka_unit_test(test_duplicates),
        cmocka_unit_test(test_truncation_reverts_producer_state),
        cmocka_unit_test(test_retention),
        cmocka_unit_test(test_corruption_is_not_a_torn_tail),
        cmocka_unit_test(test_damage_is_found_by_reading),
        cmocka_unit_test(test_torn_tail),
        cmocka_unit_test(test_failures),
        cmocka_unit_test(test_failing_open),
        cmocka_unit_test(test_start_offset_is_checkpointed),
        cmocka_unit_test(test_checkpoint_precedes_deletion),
        cmocka_unit_test(test_truncate_below_start_offset),
        cmocka_unit_test(test_checkpoint_excludes_unsynced_data),
        cmocka_unit_test(test_log_append_time),
        cmocka_unit_test(test_delete_and_recreate),
        cmocka_unit_test(test_delete_during_creation),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
