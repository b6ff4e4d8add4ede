/* A randomized test of five logs that share a directory and a low open file limit. It mixes leader
 * and follower appends, producer retries, truncation, retention, compaction, config changes, reads,
 * closes and deletions. The disk may be slow, full or failing, and each run ends in a crash or
 * shutdown.
 *
 * Every operation must complete, a log may fail only after an injected fault, reads must match the
 * reference model, and durable data must never be lost. */
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdlib.h>

#include <cmocka.h>

#include "common/wire/kafka_error.h"
#include "tests/support/test_main.h"
#include "tests/unit/log/random_ops_fixture.h"

enum { RUNS = 4, STEPS = 200 };

static int64_t lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t higher(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static void mark_closed(struct partition *p)
{
    p->log = NULL;
    p->open = false;
    p->closing = false;
}

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct partition *p = ctx;
    if (opened->error != ERR_NONE) {
        if (!p->scenario->broken && !(opened->error == ERR_NO_SPACE && p->scenario->full)) {
            fail_msg("%s", opened->text.text);
        }
        log_free(log);
        mark_closed(p);
        return;
    }
    if (p->deleting && log_end(log) == 0) {
        model_clear(&p->model);
        p->durable = 0;
    }
    p->deleting = false;
    /* The reopened log must contain all fsynced records. After a clean close, it must end exactly
     * after the last record, or at the log start offset if that is higher. */
    if (log_end(log) < p->durable ||
        (!p->model_stale && log_end(log) != higher(p->durable, p->start))) {
        fail_msg("log %d has end offset %lld, expected %lld", p->number, (long long)log_end(log),
                 (long long)p->durable);
    }
    p->open = true;
    log_begin_epoch(log, ++p->epoch);
}

static void on_full(void *ctx, struct log *log)
{
    const struct partition *p = ctx;
    assert_true(p->log == log && p->scenario->full);
}

/* On a full disk, even-numbered logs reject appends. The others queue them, like the metadata
 * log. */
static void open_log(struct partition *p)
{
    const struct log_events events = {.full = p->number % 2 == 0 ? on_full : NULL};
    p->log = log_open(p->scenario->fx->dir, "topic", p->number, &p->id, &p->config,
                      ENV_WORKER_APPEND, ENV_WORKER_COMMIT, &events, on_opened, p);
}

static void note_start(struct partition *p)
{
    p->start = log_start(p->log);
    p->epochs_from = higher(p->epochs_from, p->start);
}

/* Records the offsets to expect when the log is reopened after a close, deletion or crash. */
static void note_end(struct partition *p, bool is_exact)
{
    int64_t durable = log_recoverable_end(p->log);
    if (p->log->truncation->state == TRUNCATION_FULL) {
        /* The full truncation is unfinished, so the old records may or may not be there on
         * reopening. */
        durable = 0;
        p->has_old_producers = true;
    }
    p->durable = p->model_stale && p->number != COMPACTED ? lower(p->durable, durable) : durable;
    note_start(p);
    p->model_stale = p->model_stale || !is_exact;
}

static void on_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct partition *p = ctx;
    if (error != ERR_NONE && !p->scenario->full && !p->scenario->broken) {
        fail_msg("%s", text->text);
    }
    check_no_pending_reads(p);
    note_end(p, error == ERR_NONE);
    p->close_failed = p->close_failed || error != ERR_NONE;
    log_free(p->log);
    mark_closed(p);
}

static void close_log(struct partition *p)
{
    p->closing = true;
    log_close(p->log, on_closed, p);
}

static void on_deleted(void *ctx, enum err error)
{
    struct partition *p = ctx;
    check_no_pending_reads(p);
    mark_closed(p);
    if (error != ERR_NONE) {
        assert_true(p->scenario->broken);
        return;
    }
    model_clear(&p->model);
    p->deleting = false;
    p->has_old_producers = false;
    p->model_stale = p->number == COMPACTED;
    p->durable = 0;
    p->start = 0;
    p->epochs_from = 0;
    p->high_watermark = 0;
    p->close_failed = false;
    p->epoch = 0;
    p->id = uuid_from_number(100 * ++p->deletions + (uint64_t)p->number);
}

static void delete_log(struct partition *p)
{
    note_end(p, false);
    p->closing = true;
    p->deleting = true;
    log_delete(p->log, on_deleted, p);
}

static void configure(struct partition *p)
{
    struct scenario *s = p->scenario;
    struct log_config *c = &p->config;
    c->segment_bytes = (random_below(s, 4) == 0 ? 300 : 1700) + (int32_t)random_below(s, 6000);
    c->checkpoint_bytes = c->segment_bytes % 2 == 0 ? 16 : INT32_MAX;
    c->segment_ms = random_below(s, 2) == 0 ? 1000 : log_config_default().segment_ms;
    c->index_interval_bytes = 100 + (int32_t)random_below(s, 1000);
    c->flush_messages = random_below(s, 2) == 0 ? 1 : random_below(s, 2) == 0 ? 20 : INT64_MAX;
    c->flush_ms = random_below(s, 2) == 0 ? INT64_MAX : (int64_t)random_below(s, 1000);
    c->retention_bytes = random_below(s, 2) == 0 ? -1 : 10000 + (int64_t)random_below(s, 20000);
    c->file_delete_delay_ms = (int64_t)random_below(s, 3000);
    c->compacted = p->number == COMPACTED && random_below(s, 5) != 0;
    c->cleanup_delete = !c->compacted || random_below(s, 2) == 0;
    c->retention_ms = random_below(s, 3) == 0 ? 1000 + (int64_t)random_below(s, 100000) : -1;
    c->log_append_time = random_below(s, 5) == 0;
    c->min_cleanable_dirty_ratio = 0.01;
    c->delete_retention_ms = (int64_t)random_below(s, 2000);
    if (p->open) {
        log_configure(p->log, c);
    }
}

/* Returns a producer's next sequence number. For a compacted log, the log's own producer state is
 * consulted too, because it may remember a batch that compaction has removed. */
static int32_t next_sequence(const struct partition *p, const struct model_batch *last)
{
    struct log_producer known[FIXTURE_PRODUCERS];
    int32_t sequence = last->last_sequence;
    size_t count = p->number == COMPACTED ? log_producers(p->log, known) : 0;
    for (size_t i = 0; i < count; i++) {
        if (known[i].id == last->producer_id && known[i].last_sequence > sequence) {
            sequence = known[i].last_sequence;
        }
    }
    return sequence + 1;
}

/* Returns a record timestamp: usually the current time, occasionally an extreme value. */
static int64_t random_timestamp(struct scenario *s)
{
    int64_t now = env_wall_ms(s->fx->env);
    switch (random_below(s, 40)) {
    case 0:
        return -1; /* The first record has no timestamp. */
    case 1:
        return now + INT64_C(1000000000000);
    case 2:
        return (int64_t)random_below(s, 5);
    default:
        return now - (random_below(s, 4) == 0 ? (int64_t)random_below(s, 3000) : 0);
    }
}

static struct buf *build(struct partition *p, int *producer)
{
    struct log_fixture *fx = p->scenario->fx;
    bool compacted = p->number == COMPACTED;
    *producer =
        (compacted ? p->close_failed : p->model_stale) ? -1 : (int)random_below(p->scenario, 3) - 1;
    if (*producer >= 0) {
        const struct model_batch *last = model_last_batch_of(&p->model, 1000 + *producer);
        fx->next_sequence[*producer] = last == NULL ? 0 : next_sequence(p, last);
        if (last == NULL && (p->has_old_producers || compacted) &&
            log_has_producer(p->log, 1000 + *producer)) {
            *producer = -1;
        }
    }
    return fixture_build(fx, 1 + (int)random_below(p->scenario, 4), random_below(p->scenario, 400),
                         *producer, random_timestamp(p->scenario));
}

static void append(struct partition *p)
{
    struct scenario *s = p->scenario;
    struct log_append_result result;
    int producer = -1;
    struct buf *buf = build(p, &producer);
    log_append_as_leader(p->log, buf, 0, buf->size, p->epoch, &result);
    if (result.error == 0) {
        assert_false(result.duplicate);
        model_add(&p->model, buf);
    } else if (result.error != KAFKA_RECORD_LIST_TOO_LARGE) {
        bool expected = s->full || s->broken || (producer >= 0 && !p->log->producers_loaded);
        if (result.error != KAFKA_KAFKA_STORAGE_ERROR || !expected) {
            fail_msg("log %d: append rejected with error code %d", p->number, result.error);
        }
    }
    buf_unref(buf);
}

/* Retries a producer's last batch, which must be detected as a duplicate. */
static void retry_last_batch(struct partition *p)
{
    const struct model_batch *entry = p->model_stale ? NULL : model_last_batch_of(&p->model, 1000);
    struct log_append_result result;
    struct batch b;
    /* Skip the retry if the original batch is unavailable: it was deleted, or the log overwrote its
     * timestamp (LogAppendTime). */
    if (entry == NULL || entry->base < log_start(p->log) ||
        batch_parse(entry->bytes->data, entry->bytes->size, &b, NULL) != ERR_NONE ||
        (b.attributes & BATCH_LOG_APPEND_TIME) != 0) {
        return;
    }
    struct buf *buf = buf_copy(entry->bytes->data, entry->bytes->size);
    log_append_as_leader(p->log, buf, 0, buf->size, p->epoch, &result);
    if (result.error == 0) {
        assert_true(result.duplicate);
        assert_int_equal(result.base_offset, entry->base);
    } else if (result.error != KAFKA_RECORD_LIST_TOO_LARGE) {
        assert_int_equal(result.error, KAFKA_KAFKA_STORAGE_ERROR);
    }
    buf_unref(buf);
}

static void append_as_follower(struct partition *p)
{
    struct scenario *s = p->scenario;
    struct err_text text;
    int producer = -1;
    int64_t next = 0;
    struct buf *buf = build(p, &producer);
    int64_t gap = random_below(s, 3) == 0 ? (int64_t)random_below(s, 40) : 0;
    batch_set_base_offset(buf->data, log_assigned_end(p->log) + gap);
    batch_set_leader_epoch(buf->data, p->epoch);
    if (log_append_as_follower(p->log, buf, 0, buf->size, &next, &text) == ERR_NONE) {
        model_add(&p->model, buf);
    } else if (!s->broken && !s->full) {
        fail_msg("%s", text.text);
    }
    buf_unref(buf);
}

static void truncate_log(struct partition *p, bool fully)
{
    int64_t start = log_start(p->log);
    uint64_t length = (uint64_t)(log_assigned_end(p->log) - start);
    int64_t at = start + (int64_t)random_below(p->scenario, length + 1);
    if (log_failed(p->log)) {
        return;
    }
    note_start(p);
    at = p->number == COMPACTED ? higher(at, p->high_watermark) : at;
    if (fully) {
        at += random_below(p->scenario, 3) == 0 ? 10 : 0;
        p->high_watermark = at;
        log_truncate_fully(p->log, at);
    } else if (p->number == COMPACTED) {
        log_truncate(p->log, at);
    } else {
        at = random_below(p->scenario, 6) == 0
                 ? (int64_t)random_below(p->scenario, (uint64_t)start + 1)
                 : at;
        log_truncate(p->log, at);
    }
    fully = fully || log_assigned_end(p->log) < start;
    model_truncate(&p->model, fully ? 0 : at);
    p->durable = lower(p->durable, fully ? 0 : log_assigned_end(p->log));
    log_begin_epoch(p->log, ++p->epoch);
}

static void move_start(struct partition *p)
{
    int64_t start = log_start(p->log);
    /* Without an fsync per write, the high watermark can exceed the durable offset. */
    int64_t durable = random_below(p->scenario, 2) == 0 ? log_durable_end(p->log) : log_end(p->log);
    log_set_high_watermark(p->log, durable);
    p->high_watermark = higher(p->high_watermark, durable);
    if (random_below(p->scenario, 2) == 0) {
        log_apply_retention(p->log, durable);
    } else if (durable > start) {
        log_advance_start(p->log,
                          start + (int64_t)random_below(p->scenario, (uint64_t)(durable - start)));
    }
}

static void run_random_action(struct partition *p)
{
    uint64_t action = random_below(p->scenario, p->scenario->low_traffic ? 100 : 160);
    if (p->log == NULL) {
        open_log(p);
    } else if (!p->open || p->closing) {
        return;
    } else if (action < 5) {
        truncate_log(p, action == 0);
    } else if (action < 25) {
        move_start(p);
    } else if (action < 29) {
        configure(p);
    } else if (action < 55) {
        start_reader(p);
    } else if (action == 55) {
        close_log(p);
    } else if (action == 56 && random_below(p->scenario, 2) == 0) {
        delete_log(p);
    } else if (action == 57) {
        log_set_has_followers(p->log, random_below(p->scenario, 2) == 0);
        log_set_separate_commit(p->log, random_below(p->scenario, 2) == 0);
    } else if (action < 62) {
        retry_last_batch(p);
    } else if (action < 85) {
        append_as_follower(p);
    } else {
        append(p);
    }
}

static void check_all(struct scenario *s)
{
    assert_true(sim_run_until(s->fx->sim, all_idle, s, TIMEOUT_MS, 0));
    assert_false(log_dir_failed(s->fx->dir));
    for (int i = 0; i < LOGS; i++) {
        if (s->logs[i].log != NULL) {
            assert_false(log_failed(s->logs[i].log));
            check_log(&s->logs[i]);
        }
    }
}

static void free_disk_space(struct scenario *s)
{
    sim_disk_limit(s->fx->node, 1 << 30);
    if (!s->broken) {
        sim_disk_heal(s->fx->node);
    }
}

static void fill_or_free(struct scenario *s)
{
    struct log_fixture *fx = s->fx;
    if (!s->full && random_below(s, 150) == 0) {
        if (s->broken || random_below(s, 3) != 0) {
            sim_disk_limit(fx->node, sim_disk_used(fx->node) + (int64_t)random_below(s, 3000));
        } else { /* Inject ENOSPC into one type of operation, once or persistently. */
            static const enum sim_op ops[] = {SIM_WRITE, SIM_TRUNCATE, SIM_MKDIR, SIM_RENAME,
                                              SIM_UNLINK};
            sim_disk_fail(fx->node, 1U << ops[random_below(s, 5)], NULL, 1 + random_below(s, 10),
                          ERR_NO_SPACE, random_below(s, 2) == 0);
        }
        s->full = true;
    } else if (s->full && random_below(s, 40) == 0) {
        free_disk_space(s);
        assert_true(fixture_run(fx, 3000));
        s->full = false;
    }
}

static void break_disk(struct scenario *s)
{
    unsigned ops = random_below(s, 2) == 0 ? SIM_ANY_OP : 1 + (unsigned)random_below(s, SIM_ANY_OP);
    s->broken = true;
    s->broken_permanently = random_below(s, 2) == 0;
    sim_disk_heal(s->fx->node); /* Clear any ENOSPC fault from fill_or_free(). */
    sim_disk_fail(s->fx->node, ops, NULL, 1 + random_below(s, 200), ERR_IO, s->broken_permanently);
}

static void slow_disk_down(struct scenario *s)
{
    const struct sim_latency slow = {.min_us = 1000, .max_us = 30000};
    for (int op = 0; op < SIM_OPS; op++) {
        if (random_below(s, 3) == 0) {
            sim_disk_latency(s->fx->node, (enum sim_op)op, slow);
        }
    }
}

static bool all_closed(void *ctx)
{
    struct scenario *s = ctx;
    bool closed = true;
    release_readers(s, false);
    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &s->logs[i];
        if (p->open && !p->closing) {
            close_log(p);
        }
        closed = closed && p->log == NULL;
    }
    LIST_FOREACH(node, &s->readers) {
        closed = closed && CONTAINER_OF(node, struct reader, node)->done;
    }
    return closed;
}

/* Closes all logs. Every pending operation must complete, even on a failed disk. */
static void close_all(struct scenario *s)
{
    assert_true(sim_run_until(s->fx->sim, all_closed, s, TIMEOUT_MS, 0));
    release_readers(s, true);
}

static void crash(struct scenario *s, enum sim_crash how)
{
    struct log_fixture *fx = s->fx;
    sim_node_crash(fx->node, how);
    release_readers(s, true);
    for (int i = 0; i < LOGS; i++) {
        struct partition *p = &s->logs[i];
        if (p->open && !p->deleting) {
            note_end(p, false);
        }
        if (p->log != NULL) {
            log_free(p->log);
        }
        p->model_stale = true;
        mark_closed(p);
    }
    fx->crashed = true;
}

static void end_run(struct scenario *s)
{
    struct log_fixture *fx = s->fx;
    /* In a third of the runs, let background work finish and verify it. The other runs stop with
     * work in progress. */
    if (!s->broken && random_below(s, 3) == 0) {
        free_disk_space(s);
        assert_true(fixture_run(fx, 3000));
        check_idle_state(s);
    }
    uint64_t how = random_below(s, 4);
    if (s->broken || how == 0) {
        free_disk_space(s);
        close_all(s);
    }
    if (how == 0 && !s->broken) {
        assert_true(fixture_close_dir(fx));
    } else {
        /* If the disk failed permanently, simulate a power loss rather than a process kill. The
         * broker could not record the write failure on disk, so it would otherwise trust data that
         * is only in the page cache. */
        crash(s, how % 2 == 0 && !s->broken_permanently ? SIM_KILL : SIM_POWER);
        sim_disk_limit(fx->node, 1 << 30);
        sim_disk_heal(fx->node);
        fixture_restart(fx);
    }
    s->full = false;
    s->broken = false;
    s->broken_permanently = false;
}

static void run_workload(struct scenario *s, bool fills, bool breaks)
{
    struct log_fixture *fx = s->fx;
    struct log_cleaner_config cleaner = log_cleaner_config_default();
    cleaner.backoff_ms = 100;
    cleaner.threads = 1 + (int)random_below(s, 3);
    cleaner.io_max_bytes_per_second =
        random_below(s, 3) == 0 ? 50000 : cleaner.io_max_bytes_per_second;
    log_dir_configure_cleaner(fx->dir, &cleaner);
    log_dir_configure_offset_checkpoints(fx->dir, 100 + (int64_t)random_below(s, 2000),
                                         100 + (int64_t)random_below(s, 5000));
    s->low_traffic = random_below(s, 2) == 0;
    for (int step = 0; step < STEPS; step++) {
        if (step % 100 == 0) {
            log_dir_limit_open_files(fx->dir, 4 + (int)random_below(s, 8));
        }
        if (breaks && !s->broken && random_below(s, 200) == 0) {
            break_disk(s);
        }
        for (uint64_t n = random_below(s, 15); n > 0; n--) {
            run_random_action(&s->logs[random_below(s, LOGS)]);
        }
        env_post(fx->env, &fx->dir->active.release_post);
        assert_true(fixture_run(
            fx,
            (int64_t)random_below(s, random_below(s, s->low_traffic ? 8 : 50) == 0 ? 70000 : 8)));
        release_readers(s, false);
        for (int i = 0; i < LOGS; i++) {
            if (s->logs[i].open && !s->logs[i].closing && !log_failed(s->logs[i].log)) {
                check_size(&s->logs[i]);
            }
        }
        if (fills) {
            fill_or_free(s);
        }
    }
}

static void run_seed(uint64_t seed, bool fills, bool breaks)
{
    struct scenario s = {.fx = fixture_new(seed)};
    s.fx->keyed = true;
    s.fx->batch_cache_bytes = (int32_t)random_below(&s, 1024U << seed % 10);
    s.fx->journal_bytes = (int32_t)((seed + fills + breaks) % 4) * LOG_JOURNAL_MIN_BYTES;
    list_init(&s.readers);
    for (int i = 0; i < LOGS; i++) {
        s.logs[i] = (struct partition){.scenario = &s,
                                       .number = i,
                                       .id = uuid_from_number((uint64_t)i + 1),
                                       .config = s.fx->config,
                                       .model_stale = i == COMPACTED};
        configure(&s.logs[i]);
    }
    if (seed % 3 == 0) {
        slow_disk_down(&s);
    }
    for (int i = 0; i <= RUNS; i++) {
        assert_true(fixture_open_dir(s.fx));
        for (int k = 0; k < LOGS; k++) {
            open_log(&s.logs[k]);
        }
        check_all(&s);
        if (i < RUNS) {
            run_workload(&s, fills, breaks);
            end_run(&s);
        }
    }
    crash(&s, SIM_KILL);
    for (int i = 0; i < LOGS; i++) {
        model_clear(&s.logs[i].model);
    }
    fixture_free(s.fx);
}

/* To try other seeds, run: test_log_random_ops FIRST_SEED COUNT */
static uint64_t first_seed = 1;
static uint64_t seed_count = 3;

static void run_seeds(bool fills, bool breaks)
{
    for (uint64_t i = 0; i < seed_count; i++) {
        print_message("seed %d\n", (int)(first_seed + i));
        run_seed(first_seed + i, fills, breaks);
    }
}

static void test_healthy_disk(void **state)
{
    (void)state;
    run_seeds(false, false);
}

static void test_intermittently_full_disk(void **state)
{
    (void)state;
    run_seeds(true, false);
}

static void test_failing_disk(void **state)
{
    (void)state;
    run_seeds(true, true);
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_healthy_disk),
        cmocka_unit_test(test_intermittently_full_disk),
        cmocka_unit_test(test_failing_disk),
    };
    if (argc == 3) {
        first_seed = strtoull(argv[1], NULL, 10);
        seed_count = strtoull(argv[2], NULL, 10);
    }
    return cmocka_run_group_tests(tests, NULL, NULL);
}
