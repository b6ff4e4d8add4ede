/* Tests reads from more logs than the open file limit allows. A read pins a file for zero-copy
 * sending, or copies the data if no more files can be pinned. Readers must not starve writers. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/sim/env/sim_internal.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/fixture.h"

enum { LOG_COUNT = 40, FILES_MAX = 8, CONCURRENT_OPENS_MAX = 16, VALUE_BYTES = 1000 };
enum { IDLE_MS = 130 * 1000 };

struct log_set {
    struct log_fixture *fx;
    struct log *logs[LOG_COUNT];
    struct log_read reads[LOG_COUNT];
    int waiting; /* Number of pending opens, closes and reads. */
    int errors;
};

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct log_set *s = ctx;
    (void)log;
    s->errors += opened->error != ERR_NONE;
    s->waiting--;
}

static void on_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct log_set *s = ctx;
    (void)text;
    s->errors += error != ERR_NONE;
    s->waiting--;
}

static void on_read(struct log_read *read)
{
    struct log_set *s = read->ctx;
    s->errors += read->error != ERR_NONE;
    s->waiting--;
}

static bool all_completed(void *ctx)
{
    return ((struct log_set *)ctx)->waiting == 0;
}

static bool all_durable(void *ctx)
{
    struct log_set *s = ctx;
    for (int i = 0; i < LOG_COUNT; i++) {
        if (log_durable_end(s->logs[i]) < log_assigned_end(s->logs[i])) {
            return false;
        }
    }
    return true;
}

static void wait_for(struct log_set *s, bool (*until)(void *ctx))
{
    assert_true(sim_run_until(s->fx->sim, until, s, 60000, 0));
    assert_int_equal(s->errors, 0);
}

static const struct log_events no_events = {0};

static void open_logs(struct log_set *s)
{
    assert_true(fixture_open_dir(s->fx));
    log_dir_limit_open_files(s->fx->dir, FILES_MAX);
    for (int i = 0; i < LOG_COUNT; i++) {
        s->waiting++;
        s->logs[i] = log_open(s->fx->dir, "shelf", i, &s->fx->topic_id, &s->fx->config,
                              ENV_WORKER_APPEND, ENV_WORKER_COMMIT, &no_events, on_opened, s);
    }
    wait_for(s, all_completed);
}

static void close_logs(struct log_set *s)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        s->waiting++;
        log_close(s->logs[i], on_closed, s);
    }
    wait_for(s, all_completed);
    for (int i = 0; i < LOG_COUNT; i++) {
        log_free(s->logs[i]);
    }
    assert_true(fixture_close_dir(s->fx));
}

static void append_batch(const struct log_set *s, struct log *log)
{
    struct log_append_result result;
    struct buf *buf = fixture_build(s->fx, 1, VALUE_BYTES, -1, 1000);
    log_append_as_leader(log, buf, 0, buf->size, 0, &result);
    assert_int_equal(result.error, 0);
    buf_unref(buf);
}

/* Appends one batch to every log and waits until all are durable. */
static void append_to_all(struct log_set *s)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        append_batch(s, s->logs[i]);
    }
    wait_for(s, all_durable);
}

/* Reads from every log without releasing the results, which keeps their segment files open. Log 0
 * is read last, when reads may keep no more files open. */
static void read_from_all(struct log_set *s, uint32_t copy_max_bytes, bool whole_first)
{
    for (int i = LOG_COUNT - 1; i >= 0; i--) {
        s->reads[i] = (struct log_read){.offset = 0,
                                        .limit_offset = log_end(s->logs[i]),
                                        .max_bytes = 1 << 20,
                                        .min_one_batch = whole_first,
                                        .copy_max_bytes = copy_max_bytes,
                                        .done = on_read,
                                        .ctx = s};
        s->waiting += !log_read(s->logs[i], &s->reads[i]);
    }
    assert_in_range(s->fx->dir->files.reads_opening, 0, CONCURRENT_OPENS_MAX);
    wait_for(s, all_completed);
    assert_int_equal(s->fx->dir->files.reads_opening, 0);
}

/* Counts the reads that returned an open file for zero-copy sending (`pinned`), a copy of the data,
 * or no data. */
static void count(const struct log_set *s, int *pinned, int *copied, int *none)
{
    *pinned = *copied = *none = 0;
    for (int i = 0; i < LOG_COUNT; i++) {
        const struct log_read *read = &s->reads[i];
        *pinned += read->file != NULL;
        *copied += read->bytes != NULL;
        *none += read->size == 0;
        assert_true(read->size == 0 || (read->file == NULL) != (read->bytes == NULL));
        if (read->size == 0) {
            assert_int_equal(read->next_offset, 0);
            continue;
        }
        assert_true(read->next_offset > 0 && read->size > VALUE_BYTES);
        uint8_t head[BATCH_HEADER_BYTES];
        struct batch batch;
        if (read->file != NULL) {
            assert_int_equal(sim_file_peek(read->file, head, sizeof head, read->at), sizeof head);
        } else {
            assert_int_equal(read->bytes->size, read->size);
            memcpy(head, read->bytes->data, sizeof head);
        }
        assert_int_equal(batch_parse_header(head, sizeof head, &batch, NULL), ERR_NONE);
        assert_int_equal(batch.base_offset, 0);
    }
}

static void release_reads(struct log_set *s)
{
    for (int i = 0; i < LOG_COUNT; i++) {
        env_file_unref(s->reads[i].file);
        buf_unref(s->reads[i].bytes);
        s->reads[i].file = NULL;
        s->reads[i].bytes = NULL;
    }
}

static void log_set_init(struct log_set *s, uint64_t seed, bool cold)
{
    *s = (struct log_set){.fx = fixture_new(seed)};
    open_logs(s);
    append_to_all(s);
    if (cold) {
        close_logs(s);
        open_logs(s);
    }
}

static void log_set_free(struct log_set *s)
{
    release_reads(s);
    close_logs(s);
    fixture_free(s->fx);
}

enum { DIR_FILES = 2 }; /* The lock file and the commit points are always open. */

static void check_open(const struct log_set *s)
{
    assert_true(fixture_run(s->fx, 2000)); /* Let background jobs close their files. */
    assert_in_range(sim_disk_open_files(s->fx->node), 0, FILES_MAX + DIR_FILES);
}

/* Asserts that all segment files are closed after an idle period. */
static void check_closed(const struct log_set *s)
{
    assert_true(fixture_run(s->fx, IDLE_MS));
    assert_int_equal(sim_disk_open_files(s->fx->node), DIR_FILES);
}

/* Unsent responses can pin at most half of the open file limit. Further reads return no data until
 * those files are released, while writes continue. */
static void check_pin_limit(uint64_t seed, bool cold)
{
    struct log_set s;
    int pinned = 0;
    int copied = 0;
    int none = 0;
    log_set_init(&s, seed, cold);
    read_from_all(&s, 1, false);
    count(&s, &pinned, &copied, &none);
    assert_int_equal(pinned, FILES_MAX / 2);
    assert_int_equal(none, LOG_COUNT - pinned);
    check_open(&s);
    release_reads(&s);
    assert_true(fixture_run(s.fx, 5));
    s.reads[0].offset = 0;
    s.waiting += !log_read(s.logs[0], &s.reads[0]); /* Retry a read that got no data. */
    wait_for(&s, all_completed);
    assert_true(s.reads[0].file != NULL && s.reads[1].file == NULL);
    for (int i = 0; i < 3; i++) {
        append_to_all(&s);
        check_open(&s);
    }
    release_reads(&s);
    assert_true(fixture_run(s.fx, 5));
    read_from_all(&s, 1, false);
    count(&s, &pinned, &copied, &none);
    assert_int_equal(pinned, FILES_MAX / 2);
    check_open(&s);
    log_set_free(&s);
}

static void test_pin_limit_cold(void **state)
{
    (void)state;
    check_pin_limit(1, true);
}

static void test_pin_limit_hot(void **state)
{
    (void)state;
    check_pin_limit(2, false);
}

/* Once no more files can be pinned for zero-copy sending, reads must fall back to copying the
 * data. */
static void test_copy_fallback(void **state)
{
    (void)state;
    struct log_set s;
    int pinned = 0;
    int copied = 0;
    int none = 0;
    log_set_init(&s, 3, false);
    append_to_all(&s);
    read_from_all(&s, 2 * VALUE_BYTES, false);
    count(&s, &pinned, &copied, &none);
    assert_int_equal(none, 0);
    assert_true(copied >= LOG_COUNT - FILES_MAX / 2);
    check_open(&s);
    release_reads(&s);
    close_logs(&s);
    open_logs(&s);
    read_from_all(&s, 4 * VALUE_BYTES, false);
    count(&s, &pinned, &copied, &none);
    /* If the segment file is not already open, a small read copies the data instead of using
     * zero-copy. */
    assert_int_equal(copied, LOG_COUNT);
    log_set_free(&s);
}

/* A read that requires at least one batch gets it even if the batch exceeds copy_max_bytes. */
static void test_min_one_batch(void **state)
{
    (void)state;
    struct log_set s;
    int pinned = 0;
    int copied = 0;
    int none = 0;
    log_set_init(&s, 4, true);
    read_from_all(&s, 1, true);
    count(&s, &pinned, &copied, &none);
    assert_int_equal(pinned, FILES_MAX / 2);
    assert_int_equal(copied, LOG_COUNT - pinned);
    log_set_free(&s);
}

/* A segment file that a read holds open counts toward the open file limit, even after the segment
 * is deleted. */
static void test_pin_outlives_segment(void **state)
{
    (void)state;
    struct log_set s;
    int pinned = 0;
    int none = 0;
    log_set_init(&s, 5, true);
    read_from_all(&s, 1, false);
    for (int i = 0; i < LOG_COUNT; i++) {
        log_truncate_fully(s.logs[i], 100);
    }
    append_to_all(&s);
    struct log_read first[LOG_COUNT];
    memcpy(first, s.reads, sizeof first);
    for (int i = 0; i < LOG_COUNT; i++) {
        s.reads[i].file = NULL;
    }
    append_to_all(&s);
    check_open(&s);
    for (int i = 0; i < LOG_COUNT; i++) {
        s.reads[i].offset = 100;
        s.reads[i].limit_offset = log_end(s.logs[i]);
        s.waiting += !log_read(s.logs[i], &s.reads[i]);
    }
    wait_for(&s, all_completed);
    for (int i = 0; i < LOG_COUNT; i++) {
        pinned += s.reads[i].file != NULL;
        none += s.reads[i].size == 0;
    }
    /* The earlier reads still hold the deleted segments' files open, so the new reads cannot open
     * any file and return no data. */
    assert_int_equal(pinned, 0);
    assert_int_equal(none, LOG_COUNT);
    for (int i = 0; i < LOG_COUNT; i++) {
        env_file_unref(first[i].file);
    }
    /* The deleted segments' files must now be closed, or their disk space would stay allocated. */
    check_closed(&s);
    log_set_free(&s);
}

/* Continuously written logs that use up the open file limit must not starve another log. */
static void test_busy_writers_let_others_in(void **state)
{
    (void)state;
    struct log_set s;
    log_set_init(&s, 9, false);
    struct log *other = s.logs[LOG_COUNT - 1];
    struct log_config config = s.fx->config;
    config.segment_bytes = 1 << 30;
    for (int i = 0; i < FILES_MAX; i++) {
        log_configure(s.logs[i], &config);
    }
    sim_disk_latency(s.fx->node, SIM_WRITE, (struct sim_latency){.min_us = 2000, .max_us = 4000});
    sim_disk_latency(s.fx->node, SIM_SYNC_ALL,
                     (struct sim_latency){.min_us = 3000, .max_us = 6000});
    for (int ms = 0; ms < 1000; ms++) {
        for (int i = 0; i < FILES_MAX; i++) {
            append_batch(&s, s.logs[i]);
        }
        if (ms == 500) {
            append_batch(&s, other);
        }
        assert_true(fixture_run(s.fx, 1));
    }
    assert_int_equal(log_durable_end(other), log_assigned_end(other));
    log_set_free(&s);
}

static void on_held(struct log_read *read)
{
    ((struct log_fixture *)read->ctx)->completed = true;
}

/* A write that is blocked by the open file limit resumes as soon as readers release their files. */
static void test_write_waits_for_readers(void **state)
{
    (void)state;
    enum { HELD = 4 };
    struct log_read reads[HELD];
    struct log_fixture *fx = fixture_new(8);
    assert_true(fixture_open(fx));
    log_dir_limit_open_files(fx->dir, HELD);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    }
    assert_true(fixture_wait_durable(fx) && fixture_run(fx, 1000));
    for (int i = 0; i < HELD; i++) {
        reads[i] = (struct log_read){.offset = fx->log->segments[i]->base_offset,
                                     .limit_offset = log_end(fx->log),
                                     .max_bytes = 1000,
                                     .done = on_held,
                                     .ctx = fx};
        fx->completed = log_read(fx->log, &reads[i]);
        assert_true(fixture_wait(fx));
        assert_non_null(reads[i].file);
    }
    log_truncate_fully(fx->log, 1000);
    assert_true(fixture_run(fx, 1000));
    assert_int_equal(fixture_append(fx, 2, 300, -1), 0);
    assert_true(fixture_run(fx, 10000));
    assert_int_equal(log_end(fx->log), 1000);
    for (int i = 0; i < HELD; i++) {
        env_file_unref(reads[i].file);
    }
    assert_true(fixture_run(fx, 100));
    assert_int_equal(log_durable_end(fx->log), 1002);
    fixture_free(fx);
}

/* Idle files are closed, and reopened on demand. */
static void test_idle_files_are_closed(void **state)
{
    (void)state;
    struct log_set s;
    log_set_init(&s, 6, false);
    assert_true(sim_disk_open_files(s.fx->node) > DIR_FILES);
    check_closed(&s);
    append_to_all(&s);
    read_from_all(&s, 1, false);
    release_reads(&s);
    check_closed(&s);
    log_set_free(&s);
}

/* A file that is written occasionally stays open. */
static void test_used_file_stays_open(void **state)
{
    (void)state;
    struct log_set s;
    log_set_init(&s, 7, false);
    check_closed(&s);
    for (int i = 0; i < 10; i++) {
        append_batch(&s, s.logs[0]);
        assert_true(fixture_run(s.fx, IDLE_MS / 4));
        assert_non_null(log_active_segment(s.logs[0])->file);
    }
    log_set_free(&s);
}

static void on_time(struct log_lookup *lookup)
{
    struct log_set *s = lookup->ctx;
    s->errors += lookup->error != ERR_NONE;
    s->waiting--;
}

static void replicate_at(struct log_fixture *fx, int64_t base)
{
    int64_t next = 0;
    struct buf *buf = fixture_build(fx, 2, 10, -1, 1000 + base);
    batch_set_base_offset(buf->data, base);
    assert_int_equal(log_append_as_follower(fx->log, buf, 0, buf->size, &next, &fx->text), 0);
    buf_unref(buf);
}

/* A read reaches the end of a segment while appends to that segment and the next are pending. It
 * must not skip the batch that is added to the first segment. */
static void test_no_batch_is_skipped(void **state)
{
    (void)state;
    const struct sim_latency slow = {.min_us = 9000, .max_us = 9000};
    for (int ms = 0; ms < 60; ms++) {
        struct log_fixture *fx = fixture_new(1);
        struct log_set s = {.fx = fx, .waiting = 2};
        struct log_read read = {.offset = 2,
                                .limit_offset = INT64_MAX,
                                .max_bytes = 1000,
                                .want_bytes = true,
                                .done = on_read,
                                .ctx = &s};
        struct log_lookup lookup = {
            .timestamp_ms = 1012, .limit_offset = INT64_MAX, .done = on_time, .ctx = &s};
        fx->config.segment_bytes = 250;
        assert_true(fixture_open(fx));
        replicate_at(fx, 0);
        replicate_at(fx, 20);
        assert_true(fixture_close(fx) && fixture_open(fx));
        sim_disk_latency(fx->node, SIM_WRITE, slow);
        sim_disk_latency(fx->node, SIM_READ, slow);
        /* Truncate to offset 10, between the two batches, so that the read from offset 2 is not out
         * of range. */
        log_truncate(fx->log, 10);
        replicate_at(fx, 12);
        replicate_at(fx, 30);
        assert_true(fixture_run(fx, ms));
        s.waiting -= log_read(fx->log, &read);
        log_lookup(fx->log, &lookup);
        wait_for(&s, all_completed);
        assert_true(read.next_offset == 2 || read.next_offset == 14);
        assert_true(lookup.offset == -1 || lookup.offset == 12);
        buf_unref(read.bytes);
        fixture_free(fx);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_pin_limit_cold),
        cmocka_unit_test(test_pin_limit_hot),
        cmocka_unit_test(test_copy_fallback),
        cmocka_unit_test(test_min_one_batch),
        cmocka_unit_test(test_pin_outlives_segment),
        cmocka_unit_test(test_idle_files_are_closed),
        cmocka_unit_test(test_used_file_stays_open),
        cmocka_unit_test(test_write_waits_for_readers),
        cmocka_unit_test(test_busy_writers_let_others_in),
        cmocka_unit_test(test_no_batch_is_skipped),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
