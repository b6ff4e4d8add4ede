/* Reads of many logs in one directory, of which few may have files open: ranges lent to answers,
 * copies where none can be lent, and writers that wait for neither. */
#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "tests/sim/env/sim_internal.h"
#include "tests/unit/log/rig.h"

enum { MANY = 40, FILES_MAX = 8, OPENING_MOST = 16, VALUE_BYTES = 1000 };
enum { IDLE_MS = 130 * 1000 };

struct shelf {
    struct rig *r;
    struct log *logs[MANY];
    struct log_read reads[MANY];
    int waiting; /* opens, closes and reads that have not answered */
    int errors;
};

static void on_opened(void *ctx, struct log *log, const struct log_opened *opened)
{
    struct shelf *s = ctx;
    (void)log;
    s->errors += opened->error != ERR_NONE;
    s->waiting--;
}

static void on_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct shelf *s = ctx;
    (void)text;
    s->errors += error != ERR_NONE;
    s->waiting--;
}

static void on_read(struct log_read *read)
{
    struct shelf *s = read->ctx;
    s->errors += read->error != ERR_NONE;
    s->waiting--;
}

static bool nothing_waits(void *ctx)
{
    return ((struct shelf *)ctx)->waiting == 0;
}

static bool all_durable(void *ctx)
{
    struct shelf *s = ctx;
    for (int i = 0; i < MANY; i++) {
        if (log_durable_end(s->logs[i]) < log_assigned_end(s->logs[i])) {
            return false;
        }
    }
    return true;
}

static void wait_for(struct shelf *s, bool (*until)(void *ctx))
{
    assert_true(sim_run_until(s->r->sim, until, s, 60000, 0));
    assert_int_equal(s->errors, 0);
}

static const struct log_events silence = {NULL, NULL, NULL, NULL};

static void shelf_open(struct shelf *s)
{
    assert_true(rig_open_dir(s->r));
    log_dir_limit_open_files(s->r->dir, FILES_MAX);
    for (int i = 0; i < MANY; i++) {
        s->waiting++;
        s->logs[i] = log_open(s->r->dir, "shelf", i, &s->r->topic_id, &s->r->config,
                              ENV_WORKER_APPEND, ENV_WORKER_COMMIT, &silence, on_opened, s);
    }
    wait_for(s, nothing_waits);
}

static void shelf_close(struct shelf *s)
{
    for (int i = 0; i < MANY; i++) {
        s->waiting++;
        log_close(s->logs[i], on_closed, s);
    }
    wait_for(s, nothing_waits);
    for (int i = 0; i < MANY; i++) {
        log_free(s->logs[i]);
    }
    assert_true(rig_close_dir(s->r));
}

static void append_batch(const struct shelf *s, struct log *log)
{
    struct log_append_result result;
    struct buf *buf = rig_build(s->r, 1, VALUE_BYTES, -1, 1000);
    log_append_as_leader(log, buf, 0, buf->size, 0, &result);
    assert_int_equal(result.error, 0);
    buf_unref(buf);
}

/* One batch to every log, on the disk. */
static void shelf_append(struct shelf *s)
{
    for (int i = 0; i < MANY; i++) {
        append_batch(s, s->logs[i]);
    }
    wait_for(s, all_durable);
}

/* The last first: which is lent, and the first is not. */
static void shelf_read(struct shelf *s, uint32_t copy_max_bytes, bool whole_first)
{
    for (int i = MANY - 1; i >= 0; i--) {
        s->reads[i] = (struct log_read){.offset = 0,
                                        .limit_offset = log_end(s->logs[i]),
                                        .max_bytes = 1 << 20,
                                        .whole_first = whole_first,
                                        .copy_max_bytes = copy_max_bytes,
                                        .done = on_read,
                                        .ctx = s};
        s->waiting += !log_read(s->logs[i], &s->reads[i]);
    }
    assert_in_range(s->r->dir->files.reads_opening, 0, OPENING_MOST);
    wait_for(s, nothing_waits);
    assert_int_equal(s->r->dir->files.reads_opening, 0);
}

/* How many came as ranges of files, as copies, or not at all. */
static void count(const struct shelf *s, int *lent, int *copied, int *none)
{
    *lent = *copied = *none = 0;
    for (int i = 0; i < MANY; i++) {
        const struct log_read *read = &s->reads[i];
        *lent += read->file != NULL;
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

static void give_back(struct shelf *s)
{
    for (int i = 0; i < MANY; i++) {
        env_file_unref(s->reads[i].file);
        buf_unref(s->reads[i].bytes);
        s->reads[i].file = NULL;
        s->reads[i].bytes = NULL;
    }
}

static void shelf_new(struct shelf *s, uint64_t seed, bool cold)
{
    *s = (struct shelf){.r = rig_new(seed)};
    shelf_open(s);
    shelf_append(s);
    if (cold) {
        shelf_close(s);
        shelf_open(s);
    }
}

static void shelf_free(struct shelf *s)
{
    give_back(s);
    shelf_close(s);
    rig_free(s->r);
}

enum { BESIDES = 1 }; /* the directory's lock */

static void check_open(const struct shelf *s)
{
    assert_true(rig_run(s->r, 2000)); /* jobs that have other files open end */
    assert_in_range(sim_disk_open_files(s->r->node), 0, FILES_MAX + BESIDES);
}

/* Once nothing was written or read for a while. */
static void check_closed(const struct shelf *s)
{
    assert_true(rig_run(s->r, IDLE_MS));
    assert_int_equal(sim_disk_open_files(s->r->node), BESIDES);
}

/* More logs are read than files may be open, and nobody has sent what was read yet: half of the
 * files are lent at most, the others are told to come again, and writers go on. Once what was lent
 * is sent the next are served. */
static void lend_few(uint64_t seed, bool cold)
{
    struct shelf s;
    int lent = 0;
    int copied = 0;
    int none = 0;
    shelf_new(&s, seed, cold);
    shelf_read(&s, 1, false);
    count(&s, &lent, &copied, &none);
    assert_int_equal(lent, FILES_MAX / 2);
    assert_int_equal(none, MANY - lent);
    check_open(&s);
    give_back(&s);
    assert_true(rig_run(s.r, 5));
    s.reads[0].offset = 0;
    s.waiting += !log_read(s.logs[0], &s.reads[0]); /* which had none */
    wait_for(&s, nothing_waits);
    assert_true(s.reads[0].file != NULL && s.reads[1].file == NULL);
    for (int i = 0; i < 3; i++) {
        shelf_append(&s);
        check_open(&s);
    }
    give_back(&s);
    assert_true(rig_run(s.r, 5));
    shelf_read(&s, 1, false);
    count(&s, &lent, &copied, &none);
    assert_int_equal(lent, FILES_MAX / 2);
    check_open(&s);
    shelf_free(&s);
}

static void test_lend_few_cold(void **state)
{
    (void)state;
    lend_few(1, true);
}

static void test_lend_few_hot(void **state)
{
    (void)state;
    lend_few(2, false);
}

/* Where a copy is allowed nobody goes without. */
static void test_copy_the_others(void **state)
{
    (void)state;
    struct shelf s;
    int lent = 0;
    int copied = 0;
    int none = 0;
    shelf_new(&s, 3, false);
    shelf_append(&s);
    shelf_read(&s, 2 * VALUE_BYTES, false);
    count(&s, &lent, &copied, &none);
    assert_int_equal(none, 0);
    assert_true(copied >= MANY - FILES_MAX / 2);
    check_open(&s);
    give_back(&s);
    shelf_close(&s);
    shelf_open(&s);
    shelf_read(&s, 4 * VALUE_BYTES, false);
    count(&s, &lent, &copied, &none);
    assert_int_equal(copied, MANY); /* cold and small: no file is worth it */
    shelf_free(&s);
}

/* A batch that has to come whole does, however large. */
static void test_first_comes_whole(void **state)
{
    (void)state;
    struct shelf s;
    int lent = 0;
    int copied = 0;
    int none = 0;
    shelf_new(&s, 4, true);
    shelf_read(&s, 1, true);
    count(&s, &lent, &copied, &none);
    assert_int_equal(lent, FILES_MAX / 2);
    assert_int_equal(copied, MANY - lent);
    shelf_free(&s);
}

/* Files that were lent stay counted when their logs are closed under them. */
static void test_lent_outlives_its_log(void **state)
{
    (void)state;
    struct shelf s;
    int lent = 0;
    int none = 0;
    shelf_new(&s, 5, true);
    shelf_read(&s, 1, false);
    for (int i = 0; i < MANY; i++) {
        log_truncate_fully(s.logs[i], 100);
    }
    shelf_append(&s);
    struct log_read first[MANY];
    memcpy(first, s.reads, sizeof first);
    for (int i = 0; i < MANY; i++) {
        s.reads[i].file = NULL;
    }
    shelf_append(&s);
    check_open(&s);
    for (int i = 0; i < MANY; i++) {
        s.reads[i].offset = 100;
        s.reads[i].limit_offset = log_end(s.logs[i]);
        s.waiting += !log_read(s.logs[i], &s.reads[i]);
    }
    wait_for(&s, nothing_waits);
    for (int i = 0; i < MANY; i++) {
        lent += s.reads[i].file != NULL;
        none += s.reads[i].size == 0;
    }
    assert_int_equal(lent, 0); /* all that may be lent still is */
    assert_int_equal(none, MANY);
    for (int i = 0; i < MANY; i++) {
        env_file_unref(first[i].file);
    }
    check_closed(&s); /* or the disk would keep what was deleted */
    shelf_free(&s);
}

/* As many logs as files may be open, written to without end: another has its turn all the same. */
static void test_busy_writers_let_others_in(void **state)
{
    (void)state;
    struct shelf s;
    shelf_new(&s, 9, false);
    struct log *other = s.logs[MANY - 1];
    struct log_config config = s.r->config;
    config.segment_bytes = 1 << 30;
    for (int i = 0; i < FILES_MAX; i++) {
        log_configure(s.logs[i], &config);
    }
    sim_disk_latency(s.r->node, SIM_WRITE, (struct sim_latency){.min_us = 2000, .max_us = 4000});
    sim_disk_latency(s.r->node, SIM_SYNC_ALL, (struct sim_latency){.min_us = 3000, .max_us = 6000});
    for (int ms = 0; ms < 1000; ms++) {
        for (int i = 0; i < FILES_MAX; i++) {
            append_batch(&s, s.logs[i]);
        }
        if (ms == 500) {
            append_batch(&s, other);
        }
        assert_true(rig_run(s.r, 1));
    }
    assert_int_equal(log_durable_end(other), log_assigned_end(other));
    shelf_free(&s);
}

static void on_held(struct log_read *read)
{
    ((struct rig *)read->ctx)->answered = true;
}

/* A write that may open no file because of readers goes on when they have let go, without news from
 * anybody else. */
static void test_write_waits_for_readers(void **state)
{
    (void)state;
    enum { HELD = 4 };
    struct log_read reads[HELD];
    struct rig *r = rig_new(8);
    assert_true(rig_open(r));
    log_dir_limit_open_files(r->dir, HELD);
    for (int i = 0; i < 60; i++) {
        assert_int_equal(rig_append(r, 2, 300, -1), 0);
    }
    assert_true(rig_wait_durable(r) && rig_run(r, 1000));
    for (int i = 0; i < HELD; i++) {
        reads[i] = (struct log_read){.offset = r->log->segments[i]->base_offset,
                                     .limit_offset = log_end(r->log),
                                     .max_bytes = 1000,
                                     .done = on_held,
                                     .ctx = r};
        r->answered = log_read(r->log, &reads[i]);
        assert_true(rig_wait_answer(r));
        assert_non_null(reads[i].file);
    }
    log_truncate_fully(r->log, 1000);
    assert_true(rig_run(r, 1000));
    assert_int_equal(rig_append(r, 2, 300, -1), 0);
    assert_true(rig_run(r, 10000));
    assert_int_equal(log_end(r->log), 1000);
    for (int i = 0; i < HELD; i++) {
        env_file_unref(reads[i].file);
    }
    assert_true(rig_run(r, 100));
    assert_int_equal(log_durable_end(r->log), 1002);
    rig_free(r);
}

/* Files that nobody wants are closed, and opened again for who does. */
static void test_idle_files_are_closed(void **state)
{
    (void)state;
    struct shelf s;
    shelf_new(&s, 6, false);
    assert_true(sim_disk_open_files(s.r->node) > BESIDES);
    check_closed(&s);
    shelf_append(&s);
    shelf_read(&s, 1, false);
    give_back(&s);
    check_closed(&s);
    shelf_free(&s);
}

/* One that is written to now and then is not. */
static void test_used_file_stays_open(void **state)
{
    (void)state;
    struct shelf s;
    shelf_new(&s, 7, false);
    check_closed(&s);
    for (int i = 0; i < 10; i++) {
        append_batch(&s, s.logs[0]);
        assert_true(rig_run(s.r, IDLE_MS / 4));
        assert_non_null(log_active(s.logs[0])->file);
    }
    shelf_free(&s);
}

static void on_time(struct log_lookup *lookup)
{
    struct shelf *s = lookup->ctx;
    s->errors += lookup->error != ERR_NONE;
    s->waiting--;
}

static void copy_at(struct rig *r, int64_t base)
{
    int64_t next = 0;
    struct buf *buf = rig_build(r, 2, 10, -1, 1000 + base);
    batch_set_base_offset(buf->data, base);
    assert_int_equal(log_append_as_follower(r->log, buf, 0, buf->size, &next, &r->text), 0);
    buf_unref(buf);
}

/* A reader finds nothing more in one segment; before it comes to the next, what belongs into the
 * first is written, and more behind it. That is not to be passed over. */
static void test_nothing_is_passed_over(void **state)
{
    (void)state;
    const struct sim_latency slow = {.min_us = 9000, .max_us = 9000};
    for (int ms = 0; ms < 60; ms++) {
        struct rig *r = rig_new(1);
        struct shelf s = {.r = r, .waiting = 2};
        struct log_read read = {.offset = 2,
                                .limit_offset = INT64_MAX,
                                .max_bytes = 1000,
                                .want_bytes = true,
                                .done = on_read,
                                .ctx = &s};
        struct log_lookup lookup = {
            .timestamp_ms = 1012, .limit_offset = INT64_MAX, .done = on_time, .ctx = &s};
        r->config.segment_bytes = 250;
        assert_true(rig_open(r));
        copy_at(r, 0);
        copy_at(r, 20);
        assert_true(rig_close(r) && rig_open(r));
        sim_disk_latency(r->node, SIM_WRITE, slow);
        sim_disk_latency(r->node, SIM_READ, slow);
        log_truncate(r->log, 10); /* in a gap: 2 is a place to read from */
        copy_at(r, 12);
        copy_at(r, 30);
        assert_true(rig_run(r, ms));
        s.waiting -= log_read(r->log, &read);
        log_lookup(r->log, &lookup);
        wait_for(&s, nothing_waits);
        assert_true(read.next_offset == 2 || read.next_offset == 14);
        assert_true(lookup.offset == -1 || lookup.offset == 12);
        buf_unref(read.bytes);
        rig_free(r);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_lend_few_cold),
        cmocka_unit_test(test_lend_few_hot),
        cmocka_unit_test(test_copy_the_others),
        cmocka_unit_test(test_first_comes_whole),
        cmocka_unit_test(test_lent_outlives_its_log),
        cmocka_unit_test(test_idle_files_are_closed),
        cmocka_unit_test(test_used_file_stays_open),
        cmocka_unit_test(test_write_waits_for_readers),
        cmocka_unit_test(test_busy_writers_let_others_in),
        cmocka_unit_test(test_nothing_is_passed_over),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
