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
#include "tests/unit/log/together.h"

enum { RUNS = 4, STEPS = 200 };

static int64_t lower(int64_t a, int64_t b)
{
    return a < b ? a : b;
}

static int64_t higher(int64_t a, int64_t b)
{
    return a > b ? a : b;
}

static void mark_closed(struct one *o)
{
    o->log = NULL;
    o->open = false;
    o->going = false;
}

static void on_opened(void *ctx, struct log *log, const struct log_opened *opened)
{
    struct one *o = ctx;
    if (opened->error != ERR_NONE) {
        if (!o->world->broken && !(opened->error == ERR_NO_SPACE && o->world->full)) {
            fail_msg("%s", opened->text.text);
        }
        log_free(log);
        mark_closed(o);
        return;
    }
    if (o->deleting && log_end(log) == 0) {
        had_forget(&o->had);
        o->durable = 0;
    }
    o->deleting = false;
    /* After a truncation in a gap, the log start offset can lie past the last record. A crash may
     * revert that start offset. */
    if (log_end(log) < o->durable || (!o->blind && log_end(log) != higher(o->durable, o->start))) {
        fail_msg("log %d has end offset %lld, expected %lld", o->number, (long long)log_end(log),
                 (long long)o->durable);
    }
    o->open = true;
    log_begin_epoch(log, ++o->epoch);
}

static void on_full(void *ctx, struct log *log)
{
    const struct one *o = ctx;
    assert_true(o->log == log && o->world->full);
}

/* On a full disk, even-numbered logs reject appends. The others queue them, like the metadata
 * log. */
static void open_log(struct one *o)
{
    const struct log_events events = {.full = o->number % 2 == 0 ? on_full : NULL};
    o->log = log_open(o->world->r->dir, "topic", o->number, &o->id, &o->config, ENV_WORKER_APPEND,
                      ENV_WORKER_COMMIT, &events, on_opened, o);
}

static void note_start(struct one *o)
{
    o->start = log_start(o->log);
    o->epochs_from = higher(o->epochs_from, o->start);
}

/* Records the offsets to expect when the log is reopened after a close, deletion or crash. */
static void note_end(struct one *o, bool is_exact)
{
    int64_t durable = log_shown_end(o->log);
    if (o->log->truncation.state == TRUNCATION_FULL) {
        durable = 0; /* The old records may reappear. */
        o->strangers = true;
    }
    o->durable = o->blind && o->number != COMPACTED ? lower(o->durable, durable) : durable;
    note_start(o);
    o->blind = o->blind || !is_exact;
}

static void on_closed(void *ctx, enum err error, const struct err_text *text)
{
    struct one *o = ctx;
    if (error != ERR_NONE && !o->world->full && !o->world->broken) {
        fail_msg("%s", text->text);
    }
    check_answered(o);
    note_end(o, error == ERR_NONE);
    o->unsure = o->unsure || error != ERR_NONE;
    log_free(o->log);
    mark_closed(o);
}

static void close_log(struct one *o)
{
    o->going = true;
    log_close(o->log, on_closed, o);
}

static void on_deleted(void *ctx, enum err error)
{
    struct one *o = ctx;
    check_answered(o);
    mark_closed(o);
    if (error != ERR_NONE) {
        assert_true(o->world->broken);
        return;
    }
    had_forget(&o->had);
    o->deleting = false;
    o->strangers = false;
    o->blind = o->number == COMPACTED;
    o->durable = 0;
    o->start = 0;
    o->epochs_from = 0;
    o->mark = 0;
    o->unsure = false;
    o->epoch = 0;
    o->id = uuid_from_number(100 * ++o->lives + (uint64_t)o->number);
}

static void delete_log(struct one *o)
{
    note_end(o, false);
    o->going = true;
    o->deleting = true;
    log_delete(o->log, on_deleted, o);
}

static void configure(struct one *o)
{
    struct world *w = o->world;
    struct log_config *c = &o->config;
    c->segment_bytes = (chance(w, 4) == 0 ? 300 : 1700) + (int32_t)chance(w, 6000);
    c->segment_ms = chance(w, 2) == 0 ? 1000 : log_config_default().segment_ms;
    c->index_interval_bytes = 100 + (int32_t)chance(w, 1000);
    c->flush_messages = chance(w, 2) == 0 ? 1 : chance(w, 2) == 0 ? 20 : INT64_MAX;
    c->flush_ms = chance(w, 2) == 0 ? INT64_MAX : (int64_t)chance(w, 1000);
    c->retention_bytes = chance(w, 2) == 0 ? -1 : 10000 + (int64_t)chance(w, 20000);
    c->file_delete_delay_ms = (int64_t)chance(w, 3000);
    c->compacted = o->number == COMPACTED && chance(w, 5) != 0;
    c->cleanup_delete = !c->compacted || chance(w, 2) == 0;
    c->retention_ms = chance(w, 3) == 0 ? 1000 + (int64_t)chance(w, 100000) : -1;
    c->log_append_time = chance(w, 5) == 0;
    c->min_cleanable_dirty_ratio = 0.01;
    c->delete_retention_ms = (int64_t)chance(w, 2000);
    if (o->open) {
        log_configure(o->log, c);
    }
}

/* A compacted log can remember a higher sequence number than it contains, if the producer's last
 * batch was compacted away and the superseding batch was then truncated. */
static int32_t next_sequence(const struct one *o, const struct had *last)
{
    struct log_producer known[RIG_PRODUCERS];
    int32_t sequence = last->last_sequence;
    size_t count = o->number == COMPACTED ? log_producers(o->log, known) : 0;
    for (size_t i = 0; i < count; i++) {
        if (known[i].id == last->producer_id && known[i].last_sequence > sequence) {
            sequence = known[i].last_sequence;
        }
    }
    return sequence + 1;
}

/* Returns a record timestamp: usually the current time, occasionally an extreme value. */
static int64_t random_timestamp(struct world *w)
{
    int64_t now = env_wall_ms(w->r->env);
    switch (chance(w, 40)) {
    case 0:
        return -1; /* The first record has no timestamp. */
    case 1:
        return now + INT64_C(1000000000000);
    case 2:
        return (int64_t)chance(w, 5);
    default:
        return now - (chance(w, 4) == 0 ? (int64_t)chance(w, 3000) : 0);
    }
}

static struct buf *build(struct one *o, int *producer)
{
    struct rig *r = o->world->r;
    bool compacted = o->number == COMPACTED;
    *producer = (compacted ? o->unsure : o->blind) ? -1 : (int)chance(o->world, 3) - 1;
    if (*producer >= 0) {
        const struct had *last = had_last_of(&o->had, 1000 + *producer);
        r->next_sequence[*producer] = last == NULL ? 0 : next_sequence(o, last);
        if (last == NULL && (o->strangers || compacted) &&
            log_knows_producer(o->log, 1000 + *producer)) {
            *producer = -1;
        }
    }
    return rig_build(r, 1 + (int)chance(o->world, 4), chance(o->world, 400), *producer,
                     random_timestamp(o->world));
}

static void append(struct one *o)
{
    struct world *w = o->world;
    struct log_append_result result;
    int producer = -1;
    struct buf *buf = build(o, &producer);
    log_append_as_leader(o->log, buf, 0, buf->size, o->epoch, &result);
    if (result.error == 0) {
        assert_false(result.duplicate);
        had_add(&o->had, buf);
    } else if (result.error != KAFKA_RECORD_LIST_TOO_LARGE) {
        bool expected = w->full || w->broken || (producer >= 0 && !o->log->producers_known);
        if (result.error != KAFKA_KAFKA_STORAGE_ERROR || !expected) {
            fail_msg("log %d: append rejected with error code %d", o->number, result.error);
        }
    }
    buf_unref(buf);
}

/* Retries a producer's last batch, which must be detected as a duplicate. */
static void retry_last_batch(struct one *o)
{
    const struct had *had = o->blind ? NULL : had_last_of(&o->had, 1000);
    struct log_append_result result;
    struct batch b;
    if (had == NULL || had->base < log_start(o->log) ||
        batch_parse(had->bytes->data, had->bytes->size, &b, NULL) != ERR_NONE ||
        (b.attributes & BATCH_LOG_APPEND_TIME) != 0) { /* The broker rewrote this batch. */
        return;
    }
    struct buf *buf = buf_copy(had->bytes->data, had->bytes->size);
    log_append_as_leader(o->log, buf, 0, buf->size, o->epoch, &result);
    if (result.error == 0) {
        assert_true(result.duplicate);
        assert_int_equal(result.base_offset, had->base);
    } else if (result.error != KAFKA_RECORD_LIST_TOO_LARGE) {
        assert_int_equal(result.error, KAFKA_KAFKA_STORAGE_ERROR);
    }
    buf_unref(buf);
}

static void append_as_follower(struct one *o)
{
    struct world *w = o->world;
    struct err_text text;
    int producer = -1;
    int64_t next = 0;
    struct buf *buf = build(o, &producer);
    int64_t gap = chance(w, 3) == 0 ? (int64_t)chance(w, 40) : 0;
    batch_set_base_offset(buf->data, log_assigned_end(o->log) + gap);
    batch_set_leader_epoch(buf->data, o->epoch);
    if (log_append_as_follower(o->log, buf, 0, buf->size, &next, &text) == ERR_NONE) {
        had_add(&o->had, buf);
    } else if (!w->broken && !w->full) {
        fail_msg("%s", text.text);
    }
    buf_unref(buf);
}

static void truncate_log(struct one *o, bool fully)
{
    int64_t start = log_start(o->log);
    uint64_t length = (uint64_t)(log_assigned_end(o->log) - start);
    int64_t at = start + (int64_t)chance(o->world, length + 1);
    if (log_failed(o->log)) {
        return;
    }
    note_start(o);
    at = o->number == COMPACTED ? higher(at, o->mark) : at;
    if (fully) {
        at += chance(o->world, 3) == 0 ? 10 : 0;
        o->mark = at;
        log_truncate_fully(o->log, at);
    } else if (o->number == COMPACTED) {
        log_truncate(o->log, at);
    } else {
        at = chance(o->world, 6) == 0 ? (int64_t)chance(o->world, (uint64_t)start + 1) : at;
        log_truncate(o->log, at);
    }
    fully = fully || log_assigned_end(o->log) < start;
    had_cut(&o->had, fully ? 0 : at);
    o->durable = lower(o->durable, fully ? 0 : log_assigned_end(o->log));
    log_begin_epoch(o->log, ++o->epoch);
}

static void move_start(struct one *o)
{
    int64_t start = log_start(o->log);
    /* Without an fsync per write, the high watermark can exceed the durable offset. */
    int64_t durable = chance(o->world, 2) == 0 ? log_durable_end(o->log) : log_end(o->log);
    log_note_high_watermark(o->log, durable);
    o->mark = higher(o->mark, durable);
    if (chance(o->world, 2) == 0) {
        log_tend(o->log, durable);
    } else if (durable > start) {
        log_advance_start(o->log, start + (int64_t)chance(o->world, (uint64_t)(durable - start)));
    }
}

static void run_random_action(struct one *o)
{
    uint64_t action = chance(o->world, o->world->calm ? 100 : 160);
    if (o->log == NULL) {
        open_log(o);
    } else if (!o->open || o->going) {
        return;
    } else if (action < 5) {
        truncate_log(o, action == 0);
    } else if (action < 25) {
        move_start(o);
    } else if (action < 29) {
        configure(o);
    } else if (action < 55) {
        start_reading(o);
    } else if (action == 55) {
        close_log(o);
    } else if (action == 56 && chance(o->world, 2) == 0) {
        delete_log(o);
    } else if (action == 57) {
        log_sync_apart(o->log, chance(o->world, 2) == 0);
    } else if (action < 62) {
        retry_last_batch(o);
    } else if (action < 85) {
        append_as_follower(o);
    } else {
        append(o);
    }
}

static void check_all(struct world *w)
{
    assert_true(sim_run_until(w->r->sim, at_rest, w, PATIENCE_MS, 0));
    assert_false(log_dir_failed(w->r->dir));
    for (int i = 0; i < LOGS; i++) {
        if (w->logs[i].log != NULL) {
            assert_false(log_failed(w->logs[i].log));
            check_log(&w->logs[i]);
        }
    }
}

static void free_disk_space(struct world *w)
{
    sim_disk_limit(w->r->node, 1 << 30);
    if (!w->broken) {
        sim_disk_heal(w->r->node);
    }
}

static void fill_or_free(struct world *w)
{
    struct rig *r = w->r;
    if (!w->full && chance(w, 150) == 0) {
        if (w->broken || chance(w, 3) != 0) {
            sim_disk_limit(r->node, sim_disk_used(r->node) + (int64_t)chance(w, 3000));
        } else { /* Inject ENOSPC into one type of operation, once or persistently. */
            static const enum sim_op ops[] = {SIM_WRITE, SIM_TRUNCATE, SIM_MKDIR, SIM_RENAME,
                                              SIM_UNLINK};
            sim_disk_fail(r->node, 1U << ops[chance(w, 5)], NULL, 1 + chance(w, 10), ERR_NO_SPACE,
                          chance(w, 2) == 0);
        }
        w->full = true;
    } else if (w->full && chance(w, 40) == 0) {
        free_disk_space(w);
        assert_true(rig_run(r, 3000));
        w->full = false;
    }
}

static void break_disk(struct world *w)
{
    unsigned ops = chance(w, 2) == 0 ? SIM_ANY_OP : 1 + (unsigned)chance(w, SIM_ANY_OP);
    w->broken = true;
    w->broken_for_good = chance(w, 2) == 0;
    sim_disk_heal(w->r->node); /* Clear any ENOSPC fault from fill_or_free(). */
    sim_disk_fail(w->r->node, ops, NULL, 1 + chance(w, 200), ERR_IO, w->broken_for_good);
}

static void slow_disk_down(struct world *w)
{
    const struct sim_latency slow = {.min_us = 1000, .max_us = 30000};
    for (int op = 0; op < SIM_OPS; op++) {
        if (chance(w, 3) == 0) {
            sim_disk_latency(w->r->node, (enum sim_op)op, slow);
        }
    }
}

static bool all_closed(void *ctx)
{
    struct world *w = ctx;
    bool closed = true;
    end_readings(w, false);
    for (int i = 0; i < LOGS; i++) {
        struct one *o = &w->logs[i];
        if (o->open && !o->going) {
            close_log(o);
        }
        closed = closed && o->log == NULL;
    }
    LIST_FOREACH(node, &w->readings) {
        closed = closed && CONTAINER_OF(node, struct reading, node)->done;
    }
    return closed;
}

/* Closes all logs. Every pending operation must complete, even on a failed disk. */
static void close_all(struct world *w)
{
    assert_true(sim_run_until(w->r->sim, all_closed, w, PATIENCE_MS, 0));
    end_readings(w, true);
}

static void crash(struct world *w, enum sim_crash how)
{
    struct rig *r = w->r;
    sim_node_crash(r->node, how);
    end_readings(w, true);
    for (int i = 0; i < LOGS; i++) {
        struct one *o = &w->logs[i];
        if (o->open && !o->deleting) {
            note_end(o, false);
        }
        if (o->log != NULL) {
            log_free(o->log);
        }
        o->blind = true;
        mark_closed(o);
    }
    r->crashed = true;
}

static void end_run(struct world *w)
{
    struct rig *r = w->r;
    if (!w->broken && chance(w, 3) == 0) { /* Otherwise stop with work in progress. */
        free_disk_space(w);
        assert_true(rig_run(r, 3000));
        check_rest(w);
    }
    uint64_t how = chance(w, 4);
    if (w->broken || how == 0) {
        free_disk_space(w);
        close_all(w);
    }
    if (how == 0 && !w->broken) {
        assert_true(rig_close_dir(r));
    } else {
        /* A permanently failed disk cannot store the write-failure marker file. Simulate a remount,
         * which drops the page cache like a power loss. */
        crash(w, how % 2 == 0 && !w->broken_for_good ? SIM_KILL : SIM_POWER);
        sim_disk_limit(r->node, 1 << 30);
        sim_disk_heal(r->node);
        rig_restart(r);
    }
    w->full = false;
    w->broken = false;
    w->broken_for_good = false;
}

static void run_workload(struct world *w, bool fills, bool breaks)
{
    struct rig *r = w->r;
    struct log_cleaner cleaner = log_cleaner_default();
    cleaner.backoff_ms = 100;
    cleaner.io_max_bytes_per_second = chance(w, 3) == 0 ? 50000 : cleaner.io_max_bytes_per_second;
    log_dir_configure_cleaner(r->dir, &cleaner);
    log_dir_configure_checkpoints(r->dir, 100 + (int64_t)chance(w, 2000),
                                  100 + (int64_t)chance(w, 5000));
    w->calm = chance(w, 2) == 0;
    for (int step = 0; step < STEPS; step++) {
        if (step % 100 == 0) {
            log_dir_limit_open_files(r->dir, 4 + (int)chance(w, 8));
        }
        if (breaks && !w->broken && chance(w, 200) == 0) {
            break_disk(w);
        }
        for (uint64_t n = chance(w, 15); n > 0; n--) {
            run_random_action(&w->logs[chance(w, LOGS)]);
        }
        assert_true(rig_run(r, (int64_t)chance(w, chance(w, w->calm ? 8 : 50) == 0 ? 70000 : 8)));
        end_readings(w, false);
        for (int i = 0; i < LOGS; i++) {
            if (w->logs[i].open && !w->logs[i].going && !log_failed(w->logs[i].log)) {
                check_size(&w->logs[i]);
            }
        }
        if (fills) {
            fill_or_free(w);
        }
    }
}

static void run_seed(uint64_t seed, bool fills, bool breaks)
{
    struct world w = {.r = rig_new(seed)};
    w.r->keyed = true;
    list_init(&w.readings);
    for (int i = 0; i < LOGS; i++) {
        w.logs[i] = (struct one){.world = &w,
                                 .number = i,
                                 .id = uuid_from_number((uint64_t)i + 1),
                                 .config = w.r->config,
                                 .blind = i == COMPACTED};
        configure(&w.logs[i]);
    }
    if (seed % 3 == 0) {
        slow_disk_down(&w);
    }
    for (int i = 0; i <= RUNS; i++) {
        assert_true(rig_open_dir(w.r));
        for (int k = 0; k < LOGS; k++) {
            open_log(&w.logs[k]);
        }
        check_all(&w);
        if (i < RUNS) {
            run_workload(&w, fills, breaks);
            end_run(&w);
        }
    }
    crash(&w, SIM_KILL);
    for (int i = 0; i < LOGS; i++) {
        had_forget(&w.logs[i].had);
    }
    rig_free(w.r);
}

/* To try other seeds, run: test_log_multi_log FIRST_SEED COUNT */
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

int main(int argc, char **argv)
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
