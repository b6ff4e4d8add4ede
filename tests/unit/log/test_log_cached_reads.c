/* Tests reads that are served from the batch cache or located by the batch position cache.
 * test_log_random_ops combines them with compaction, retention, deletion and disk faults. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#include "broker/env/offload.h"
#include "broker/log/log_internal.h"
#include "broker/log/read/range_check.h"
#include "tests/sim/env/sim_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

enum source { FROM_MEMORY, FROM_FILE, FROM_JOB };
enum { CACHE_BYTES = 50000, READ_BYTES = 300000 };

static struct log_fixture *open_log(void)
{
    struct log_fixture *fx = fixture_new(1);
    fx->config = log_config_default();
    fx->config.segment_bytes = 1 << 20;
    fx->batch_cache_bytes = CACHE_BYTES;
    assert_true(fixture_open(fx));
    return fx;
}

/* Appends batches of one record, so that an offset is also an index into the model. */
static void append(struct log_fixture *fx, int count)
{
    for (int i = 0; i < count; i++) {
        assert_int_equal(fixture_append(fx, 1, 500 + rng_below(&fx->rng, 1000), -1), 0);
    }
    assert_true(fixture_wait_durable(fx));
}

static void on_read(struct log_read *read)
{
    ((struct log_fixture *)read->ctx)->completed = true;
}

/* Reads at *offset, compares the result with the model, and advances *offset. */
static enum source read_next(struct log_fixture *fx, int64_t *offset, uint32_t max_bytes)
{
    struct log_read read = {.offset = *offset,
                            .limit_offset = INT64_MAX,
                            .max_bytes = max_bytes,
                            .copy_max_bytes = BATCH_CACHE_READ_MAX_BYTES,
                            .done = on_read,
                            .ctx = fx};
    fx->completed = false;
    bool immediate = log_read(fx->log, &read);
    assert_true(immediate || fixture_wait(fx));
    assert_int_equal(read.error, ERR_NONE);
    assert_in_range(read.size, 1, max_bytes);
    enum source source = !immediate ? FROM_JOB : read.bytes != NULL ? FROM_MEMORY : FROM_FILE;
    if (read.bytes == NULL) {
        read.bytes = buf_new(read.size);
        sim_file_peek(read.file, read.bytes->data, read.size, read.at);
        env_file_unref(read.file);
    }
    size_t at = 0;
    for (; *offset < read.next_offset; (*offset)++) {
        const struct buf *expected = fx->model.items[*offset].bytes;
        assert_memory_equal(read.bytes->data + at, expected->data, expected->size);
        at += expected->size;
    }
    assert_int_equal(at, read.size);
    buf_unref(read.bytes);
    return source;
}

static int count_jobs_to_end(struct log_fixture *fx, int64_t offset, uint32_t max_bytes)
{
    int jobs = 0;
    while (offset < log_end(fx->log)) {
        jobs += read_next(fx, &offset, max_bytes) == FROM_JOB;
    }
    return jobs;
}

static void test_tailing_reader_is_served_from_memory(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    int64_t offset = 0;
    append(fx, 3);
    assert_int_equal(batch_cache_stats(fx->batch_cache).size_bytes, 0);
    assert_int_equal(read_next(fx, &offset, READ_BYTES), FROM_FILE);
    for (int i = 0; i < 100; i++) {
        append(fx, 3);
        assert_int_equal(read_next(fx, &offset, READ_BYTES), FROM_MEMORY);
        assert_in_range(batch_cache_stats(fx->batch_cache).size_bytes, 1, CACHE_BYTES);
    }
    assert_int_equal(batch_cache_stats(fx->batch_cache).hits, 100);
    assert_int_equal(batch_cache_stats(fx->batch_cache).misses, 1);

    /* New batches replace truncated ones at the same offsets. */
    offset -= 5;
    fixture_truncate(fx, offset + 2);
    append(fx, 5);
    assert_int_equal(read_next(fx, &offset, READ_BYTES), FROM_MEMORY);

    offset = 10; /* This batch has been evicted. */
    assert_int_equal(read_next(fx, &offset, 5000), FROM_FILE);

    /* The cache empties and stays empty once the reader has left. */
    append(fx, 400);
    fixture_run(fx, 2 * BATCH_CACHE_EXPIRY_MS + 1);
    append(fx, 3);
    assert_int_equal(batch_cache_stats(fx->batch_cache).size_bytes, 0);
    fixture_free(fx);
}

static void test_sequential_reader_needs_at_most_one_job(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    append(fx, 3 * POSITION_CACHE_BATCHES_MAX);
    count_jobs_to_end(fx, 0, READ_BYTES); /* This opens the files of the rolled segments. */
    assert_int_equal(count_jobs_to_end(fx, 0, READ_BYTES), 0);
    assert_int_equal(count_jobs_to_end(fx, 7, READ_BYTES), 1);
    /* Reads that are smaller than a span still make progress. */
    assert_true(count_jobs_to_end(fx, 0, 40000) > 1);
    fixture_free(fx);
}

static void test_truncation_inside_a_span(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    append(fx, 2 * POSITION_CACHE_BATCHES_MAX);
    fixture_truncate(fx, 500);
    append(fx, 10);
    assert_int_equal(log_end(fx->log), 510);
    count_jobs_to_end(fx, 0, READ_BYTES);
    fixture_free(fx);
}

static void test_positions_expire(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    append(fx, POSITION_CACHE_BATCHES_MAX + 10);
    log_apply_retention(fx->log, 0);
    assert_non_null(fx->log->positions.items);
    fixture_run(fx, POSITION_CACHE_EXPIRY_MS + 1);
    log_apply_retention(fx->log, 0);
    assert_null(fx->log->positions.items);
    assert_int_equal(fx->log->dir->files.checked_spans.capacity, 0);
    assert_true(count_jobs_to_end(fx, 0, READ_BYTES) > 0);
    fixture_free(fx);
}

#define FIRST_SEGMENT "/data/logs/topic-3/00000000000000000000.log"

static enum source source_at(struct log_fixture *fx, int64_t offset)
{
    return read_next(fx, &offset, 2000);
}

static void test_only_pages_that_stayed_in_memory_are_trusted(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    append(fx, 10);
    assert_int_equal(source_at(fx, 5), FROM_FILE);
    assert_true(sim_disk_evict(fx->node, FIRST_SEGMENT));
    assert_int_equal(source_at(fx, 0), FROM_JOB);
    assert_int_equal(source_at(fx, 5), FROM_JOB); /* Readahead has reloaded this batch. */

    /* Later appends are trusted again, but only for a short time. */
    fixture_run(fx, 2);
    fx->log->cache_credit_bytes = 0;
    append(fx, 10);
    assert_int_equal(source_at(fx, 15), FROM_FILE);
    fixture_run(fx, ENV_CACHE_TRUST_MS);
    assert_int_equal(source_at(fx, 15), FROM_JOB);
    fixture_free(fx);
}

enum { BACKLOG_BATCHES = 3 * POSITION_CACHE_BATCHES_MAX };

/* Returns a log of one watched segment, whose batches are too old to be trusted without the watch.
 * One read has checked those that were appended before the watch began. */
static struct log_fixture *open_backlog(void)
{
    struct log_fixture *fx = fixture_new(1);
    fx->config = log_config_default();
    sim_disk_enable_watches(fx->node);
    assert_true(fixture_open(fx));
    append(fx, 400);
    fixture_run(fx, 2);
    append(fx, BACKLOG_BATCHES - 400);
    fixture_run(fx, ENV_CACHE_TRUST_MS);
    assert_in_range(count_jobs_to_end(fx, 0, READ_BYTES), 1, 2);
    return fx;
}

static void test_watched_backlog_is_not_checked_again(void **state)
{
    (void)state;
    struct log_fixture *fx = open_backlog();
    fixture_run(fx, 10 * ENV_CACHE_TRUST_MS);
    assert_int_equal(count_jobs_to_end(fx, 0, READ_BYTES), 0);
    assert_int_equal(count_jobs_to_end(fx, 7, READ_BYTES), 1);
    assert_int_equal(count_jobs_to_end(fx, 0, READ_BYTES), 0);

    /* New batches replace truncated ones at the same offsets. */
    fixture_truncate(fx, 700);
    append(fx, BACKLOG_BATCHES);
    assert_true(count_jobs_to_end(fx, 0, READ_BYTES) > 0);
    fixture_free(fx);
}

static void test_backlog_is_checked_after_each_load(void **state)
{
    (void)state;
    struct log_fixture *fx = open_backlog();
    for (int is_external = 0; is_external < 2; is_external++) {
        assert_true(sim_disk_evict(fx->node, FIRST_SEGMENT));
        if (is_external) {
            sim_disk_read_externally(fx->node, FIRST_SEGMENT);
        }
        for (int64_t offset = 0; offset < BACKLOG_BATCHES;) {
            assert_int_equal(read_next(fx, &offset, READ_BYTES), FROM_JOB);
            fixture_run(fx, 2);
        }
        /* The first job has begun before the load, or before the new watch. */
        assert_int_equal(count_jobs_to_end(fx, 0, READ_BYTES), 1);
        assert_int_equal(count_jobs_to_end(fx, 0, READ_BYTES), 0);
    }
    fixture_free(fx);
}

/* Each reader begins elsewhere and has another size, so the spans get holes and uneven ends. */
static void test_readers_of_any_size_share_the_spans(void **state)
{
    (void)state;
    struct log_fixture *fx = open_backlog();
    struct checked_span_budget *budget = &fx->log->dir->files.checked_spans;
    for (int round = 0; round < 300; round++) {
        if (round % 50 == 0) {
            sim_disk_read_externally(fx->node, FIRST_SEGMENT);
        }
        budget->max_capacity = round < 200 ? CHECKED_SPANS_MAX : 8;
        int64_t offset = (int64_t)rng_below(&fx->rng, BACKLOG_BATCHES);
        uint32_t max_bytes = 2000 + (uint32_t)rng_below(&fx->rng, READ_BYTES);
        for (int i = 0; i < 3 && offset < BACKLOG_BATCHES; i++) {
            (void)read_next(fx, &offset, max_bytes);
        }
        fixture_run(fx, 2);
    }
    assert_true(budget->capacity <= 8);
    budget->max_capacity = CHECKED_SPANS_MAX;
    (void)count_jobs_to_end(fx, 0, READ_BYTES);
    assert_in_range(count_jobs_to_end(fx, 0, READ_BYTES), 0, 1);
    fixture_free(fx);
}

/* Damages each byte of a range between the read and the send. Nothing covers the leader epoch. */
static void test_range_is_rechecked_before_it_is_sent(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    for (int i = 0; i < 4; i++) {
        assert_int_equal(fixture_append(fx, 1, 10, -1), 0);
    }
    assert_true(fixture_wait_durable(fx));
    struct log_read read = {.offset = 1, .limit_offset = 4, .max_bytes = 1000, .done = on_read};
    assert_true(log_read(fx->log, &read));
    struct env_send_part part = {.file = read.file,
                                 .at = read.at,
                                 .size = read.size,
                                 .validation = log_read_validation(&read, env_now_ms(fx->env))};
    struct buf *copy = buf_new(read.size);
    size_t first_bytes = fx->model.items[1].bytes->size;
    for (size_t i = 0, batch = 1, in_batch = 0; i < read.size; i++) {
        bool is_epoch = in_batch >= 12 && in_batch < 16;
        for (int damaged = 1; damaged >= 0 && !is_epoch; damaged--) {
            assert_true(sim_disk_flip_bit(fx->node, FIRST_SEGMENT, read.at + (int64_t)i, 1, true));
            assert_int_equal(sim_part_may_be_sent(&part, read.at, read.size), !damaged);
            assert_false(damaged && batch == 1 &&
                         sim_part_may_be_sent(&part, read.at, first_bytes));
            copy->size = sim_file_peek(read.file, copy->data, read.size, read.at);
            assert_int_equal(log_check_copy(copy, 1, 4, &fx->text) == ERR_NONE, !damaged);
        }
        if (++in_batch == fx->model.items[batch].bytes->size) {
            batch++;
            in_batch = 0;
        }
    }
    buf_unref(copy);
    env_file_unref(read.file);
    fixture_free(fx);
}

static bool always_offloading(const struct env *env UNUSED)
{
    return true;
}

/* The pages are damaged on the disk and reloaded between the append and the read. */
static void test_busy_loop_leaves_the_test_of_new_batches_to_the_sender(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    append(fx, 40);
    const struct env_ops *ops = fx->env->ops;
    struct env_ops busy_ops = *ops;
    busy_ops.offload = &(struct env_offload_ops){.is_offloading = always_offloading};
    fx->env->ops = &busy_ops;
    fixture_run(fx, 2);
    assert_true(sim_disk_flip_bit(fx->node, FIRST_SEGMENT, 100, 1, true));
    assert_int_equal(source_at(fx, 39), FROM_JOB);
    fixture_run(fx, 2);

    struct log_read read = {
        .limit_offset = 40, .max_bytes = READ_BYTES, .done = on_read, .ctx = fx};
    assert_true(log_read(fx->log, &read));
    assert_non_null(read.file);
    struct env_send_part part = {.file = read.file,
                                 .at = read.at,
                                 .size = read.size,
                                 .validation = log_read_validation(&read, env_now_ms(fx->env))};
    assert_false(sim_part_may_be_sent(&part, read.at, read.size));
    env_file_unref(read.file);

    fixture_run(fx, 200);
    fx->completed = false;
    assert_false(log_read(fx->log, &read));
    assert_true(fixture_wait(fx));
    assert_int_not_equal(read.error, ERR_NONE);
    fx->env->ops = ops;
    fixture_free(fx);
}

enum { LARGE_VALUE_BYTES = 70000, ONE_LARGE_BATCH_BYTES = 100000, LARGE_BATCHES = 12 };

static void append_old_batches(struct log_fixture *fx, size_t value_bytes)
{
    for (size_t i = fx->model.count; i < LARGE_BATCHES; i++) {
        assert_int_equal(fixture_append(fx, 1, value_bytes, -1), 0);
    }
    assert_true(fixture_wait_durable(fx));
    fixture_run(fx, ENV_CACHE_TRUST_MS);
}

static uint64_t count_disk_reads_of_next(struct log_fixture *fx, int64_t *offset)
{
    uint64_t before = sim_disk_ops_of(fx->node, SIM_READ);
    assert_int_equal(read_next(fx, offset, ONE_LARGE_BATCH_BYTES), FROM_JOB);
    return sim_disk_ops_of(fx->node, SIM_READ) - before;
}

static void test_sequential_readers_of_old_data_check_each_batch_once(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    append_old_batches(fx, LARGE_VALUE_BYTES);
    int64_t behind = 0;
    int64_t ahead = LARGE_BATCHES / 2;
    uint64_t one_batch = count_disk_reads_of_next(fx, &behind);
    assert_true(count_disk_reads_of_next(fx, &ahead) > one_batch);
    while (ahead < LARGE_BATCHES) {
        assert_in_range(count_disk_reads_of_next(fx, &behind), 1, one_batch);
        assert_in_range(count_disk_reads_of_next(fx, &ahead), 1, one_batch);
    }
    fixture_free(fx);
}

static void on_cold_read(struct log_read *read)
{
    assert_int_equal(read->error, ERR_NONE);
    assert_int_equal(read->next_offset, LARGE_BATCHES);
    env_file_unref(read->file);
    ++*(int *)read->ctx;
}

static void test_cached_read_overtakes_cold_reads_of_the_same_file(void **state)
{
    (void)state;
    enum { COLD_READS = 6 };
    struct log_fixture *fx = open_log();
    append_old_batches(fx, 100);
    assert_true(sim_disk_evict(fx->node, FIRST_SEGMENT));
    sim_disk_latency(fx->node, SIM_READ,
                     (struct sim_latency){.min_us = 10000000, .max_us = 10000000});
    struct log_read reads[COLD_READS];
    int completed = 0;
    FOR_EACH_MUTABLE(read, reads, COLD_READS) {
        *read = (struct log_read){.limit_offset = INT64_MAX,
                                  .max_bytes = READ_BYTES,
                                  .done = on_cold_read,
                                  .ctx = &completed};
        assert_false(log_read(fx->log, read));
    }
    fixture_run(fx, 500);
    sim_disk_latency(fx->node, SIM_READ, (struct sim_latency){.min_us = 10, .max_us = 10});
    fx->log->cache_credit_bytes = 0;
    append(fx, 30);
    fixture_run(fx, ENV_CACHE_TRUST_MS);
    assert_int_equal(source_at(fx, log_end(fx->log) - 1), FROM_JOB);
    assert_int_equal(completed, 0);
    fixture_run(fx, 10000);
    assert_int_equal(completed, COLD_READS);
    fixture_free(fx);
}

static void test_sequential_reader_seeks_after_a_truncation(void **state)
{
    (void)state;
    struct log_fixture *fx = open_log();
    append_old_batches(fx, LARGE_VALUE_BYTES);
    int64_t offset = 5;
    assert_int_equal(read_next(fx, &offset, ONE_LARGE_BATCH_BYTES), FROM_JOB);
    fixture_truncate(fx, 2);
    append_old_batches(fx, 100);
    assert_int_equal(read_next(fx, &offset, ONE_LARGE_BATCH_BYTES), FROM_JOB);
    fixture_free(fx);
}

/* Damages each byte of the next batch's header, and the first byte of its records. */
static void test_sequential_reader_finds_damage(void **state)
{
    (void)state;
    for (int64_t i = 0; i <= BATCH_HEADER_BYTES; i++) {
        struct log_fixture *fx = open_log();
        append_old_batches(fx, 100);
        uint32_t first_bytes = (uint32_t)fx->model.items[0].bytes->size;
        struct log_read read = {
            .limit_offset = INT64_MAX, .max_bytes = READ_BYTES, .done = on_read, .ctx = fx};
        assert_int_equal(read_next(fx, &read.offset, first_bytes), FROM_JOB);
        assert_true(sim_disk_flip(fx->node, FIRST_SEGMENT, first_bytes + i, 1));
        fx->completed = false;
        assert_true(log_read(fx->log, &read) || fixture_wait(fx));
        assert_int_not_equal(read.error, ERR_NONE);
        assert_int_equal(read.size, 0);
        fixture_free(fx);
    }
}

/* Returns the offset at which the copy ends. */
static int64_t read_checked_copy(struct log_fixture *fx, int64_t offset, int64_t limit_offset,
                                 uint32_t max_bytes)
{
    struct log_read read = {.offset = offset,
                            .limit_offset = limit_offset,
                            .max_bytes = max_bytes,
                            .keep_checked = true,
                            .done = on_read,
                            .ctx = fx};
    fx->completed = false;
    assert_false(log_read(fx->log, &read));
    assert_true(fixture_wait(fx));
    assert_int_equal(read.error, ERR_NONE);
    assert_non_null(read.bytes);
    assert_in_range(read.size, read.bytes->capacity / 4 * 3, max_bytes);
    size_t at = 0;
    for (; offset < read.next_offset; offset++) {
        const struct buf *expected = fx->model.items[offset].bytes;
        assert_memory_equal(read.bytes->data + at, expected->data, expected->size);
        at += expected->size;
    }
    assert_int_equal(at, read.size);
    assert_int_equal(at, read.bytes->size);
    buf_unref(read.bytes);
    return offset;
}

static void test_checked_copy_has_exactly_the_requested_batches(void **state)
{
    (void)state;
    enum { BATCHES = 100 };
    struct log_fixture *fx = open_log();
    for (int i = 0; i < BATCHES; i++) {
        size_t value_bytes = 1 + rng_below(&fx->rng, i % 10 == 0 ? READ_BYTES - 1000 : 20000);
        assert_int_equal(fixture_append(fx, 1, value_bytes, -1), 0);
    }
    assert_true(fixture_wait_durable(fx));
    fixture_run(fx, ENV_CACHE_TRUST_MS);
    for (int64_t offset = 0; offset < BATCHES; offset++) {
        int64_t limit = offset + 1 + (int64_t)rng_below(&fx->rng, 40);
        uint32_t max_bytes = READ_BYTES + (uint32_t)rng_below(&fx->rng, 2 * READ_BYTES);
        assert_true(offset % 3 > 0 || sim_disk_evict(fx->node, FIRST_SEGMENT));
        assert_in_range(read_checked_copy(fx, offset, limit, max_bytes), offset + 1, limit);
    }
    fixture_free(fx);
}

static void on_damaged(void *ctx UNUSED, struct log *log UNUSED)
{
}

static void test_checked_copy_ends_before_damage(void **state)
{
    (void)state;
    static const int64_t places[] = {7, 9, 11, 15, 16, 18, LARGE_VALUE_BYTES};
    FOR_EACH(place, places, ARRAY_LENGTH(places)) {
        struct log_fixture *fx = open_log();
        const struct log_events *interned = fx->log->owner.events;
        struct log_events events = *interned;
        events.damaged = on_damaged; /* Otherwise damage takes the log offline. */
        fx->log->owner.events = &events;
        append_old_batches(fx, LARGE_VALUE_BYTES);
        int64_t at = ARRAY_SUM(int64_t, item, fx->model.items, 6, (int64_t)item->bytes->size);
        assert_true(sim_disk_flip(fx->node, FIRST_SEGMENT, at + *place, 1));
        assert_int_equal(read_checked_copy(fx, 0, INT64_MAX, 2 * READ_BYTES), 6);
        fx->log->owner.events = interned;
        fixture_free(fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_tailing_reader_is_served_from_memory),
        cmocka_unit_test(test_sequential_reader_needs_at_most_one_job),
        cmocka_unit_test(test_truncation_inside_a_span),
        cmocka_unit_test(test_positions_expire),
        cmocka_unit_test(test_checked_copy_has_exactly_the_requested_batches),
        cmocka_unit_test(test_checked_copy_ends_before_damage),
        cmocka_unit_test(test_only_pages_that_stayed_in_memory_are_trusted),
        cmocka_unit_test(test_watched_backlog_is_not_checked_again),
        cmocka_unit_test(test_backlog_is_checked_after_each_load),
        cmocka_unit_test(test_readers_of_any_size_share_the_spans),
        cmocka_unit_test(test_range_is_rechecked_before_it_is_sent),
        cmocka_unit_test(test_busy_loop_leaves_the_test_of_new_batches_to_the_sender),
        cmocka_unit_test(test_sequential_readers_of_old_data_check_each_batch_once),
        cmocka_unit_test(test_cached_read_overtakes_cold_reads_of_the_same_file),
        cmocka_unit_test(test_sequential_reader_seeks_after_a_truncation),
        cmocka_unit_test(test_sequential_reader_finds_damage),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
