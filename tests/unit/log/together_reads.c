/* Random reads and timestamp lookups for test_log_multi_log, checked against the reference
 * model. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "tests/sim/env/sim_internal.h"
#include "tests/unit/log/together.h"

enum { READ_TIMEOUT_MS = 100000 };

uint64_t chance(struct world *w, uint64_t below)
{
    return rng_below(&w->r->rng, below);
}

static void check_bytes(const struct one *o, int64_t offset, const uint8_t *data, size_t size)
{
    int64_t next = -1;
    struct batch b;
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        assert_true(batch_crc_ok(data + at, &b));
        assert_true(b.base_offset >= next && batch_last_offset(&b) >= offset);
        next = batch_next_offset(&b);
    }
    if (!o->blind) {
        had_check(&o->had, offset, data, size);
    }
}

/* Reads the whole log and appends it to `out`. */
static void read_log(struct one *o, struct bytes *out)
{
    struct rig *r = o->world->r;
    int64_t next = 0;
    for (int64_t at = log_start(o->log); at < log_end(o->log); at = next) {
        r->log = o->log;
        struct buf *bytes = rig_read(r, at, 3000, &next);
        r->log = NULL;
        if (r->error != ERR_NONE) {
            fail_msg("log %d: %s", o->number, r->text.text);
        }
        if (bytes == NULL && o->number == COMPACTED) {
            return; /* The log was truncated inside a compaction gap. */
        }
        assert_non_null(bytes);
        check_bytes(o, at, bytes->data, bytes->size);
        bytes_append(out, bytes->data, bytes->size);
        buf_unref(bytes);
        assert_true(next > at);
    }
}

static void add_size(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    size_t length = strlen(path);
    (void)data;
    *(int64_t *)ctx += length > 4 && strcmp(path + length - 4, ".log") == 0 ? (int64_t)size : 0;
}

void check_size(const struct one *o)
{
    char path[64];
    int64_t size = 0;
    if (!list_empty(&o->log->tasks) || !list_empty(&o->log->writer.batches) ||
        log_is_truncating(o->log)) {
        return;
    }
    snprintf(path, sizeof path, "/data/logs/topic-%d", o->number);
    sim_disk_walk(o->world->r->node, path, add_size, &size);
    assert_int_equal(log_bytes(o->log), size);
}

void check_log(struct one *o)
{
    struct bytes all = {0};
    read_log(o, &all);
    if (o->blind && o->number != COMPACTED) {
        o->strangers = o->strangers || o->durable < log_start(o->log);
        had_adopt(&o->had, log_start(o->log), o->durable, all.data, all.size);
        o->blind = false;
    }
    if (o->number == COMPACTED) {
        check_latest(o, all.data, all.size);
    }
    bytes_free(&all);
    for (size_t i = had_from(&o->had, log_start(o->log)); !o->blind && i < o->had.now.count; i++) {
        const struct had *had = &o->had.now.items[i];
        if (had->base >= log_start(o->log) && had->base >= o->epochs_from) {
            assert_int_equal(log_epoch_at(o->log, had->base), had->epoch);
        }
    }
}

/* Returns true if the log was not truncated and its start offset did not move during the read. */
static bool log_is_unchanged(const struct reading *g)
{
    const struct log *log = g->one->log;
    return !g->one->blind && !g->cut_waits && log->generation == g->generation &&
           log_start(log) == g->start;
}

static void on_bytes(struct reading *g)
{
    struct log_read *read = &g->read;
    g->done = true;
    if (read->error != ERR_NONE) {
        if (read->error != ERR_OUT_OF_RANGE && read->error != ERR_CANCELLED &&
            !g->one->world->broken) {
            fail_msg("%s", read->text.text);
        }
        return;
    }
    if (read->bytes != NULL) {
        check_bytes(g->one, read->offset, read->bytes->data, read->bytes->size);
        buf_unref(read->bytes);
    } else if (read->size > 0) {
        struct buf *copy = buf_new(read->size);
        copy->size = sim_file_peek(read->file, copy->data, read->size, read->at);
        assert_int_equal(copy->size, read->size);
        check_bytes(g->one, read->offset, copy->data, copy->size);
        buf_unref(copy);
        g->held = read->file;
    } else if (read->whole_first && read->limit_offset == INT64_MAX && log_is_unchanged(g)) {
        const struct had_list *now = &g->one->had.now;
        size_t i = had_from(&g->one->had, read->offset);
        assert_true(i == now->count || now->items[i].last >= g->end);
    }
}

static void on_read(struct log_read *read)
{
    on_bytes(read->ctx);
}

/* Returns the offset that a lookup of `timestamp_ms` should find according to the model, or -1. */
static int64_t find_time(const struct reading *g, int64_t timestamp_ms)
{
    const struct had_model *had = &g->one->had;
    int64_t found = -1;
    int64_t latest = timestamp_ms == LOG_MAX_TIMESTAMP ? -1 : timestamp_ms - 1;
    for (size_t i = had_from(had, g->start); i < had->now.count; i++) {
        struct record_walk iterator;
        struct record record;
        const struct buf *bytes = had->now.items[i].bytes;
        if (had->now.items[i].max_timestamp <= latest) {
            continue;
        }
        assert_int_equal(record_walk_init(&iterator, bytes->data, bytes->size, 1 << 20, NULL),
                         ERR_NONE);
        while (record_walk_next(&iterator, &record)) {
            if (record.offset >= g->start && record.offset < g->end && record.timestamp > latest) {
                found = record.offset;
                latest = timestamp_ms == LOG_MAX_TIMESTAMP ? record.timestamp : INT64_MAX;
            }
        }
        record_walk_free(&iterator);
    }
    return found;
}

static void on_time(struct log_lookup *lookup)
{
    struct reading *g = lookup->ctx;
    g->done = true;
    if (lookup->error == ERR_NONE) {
        if (log_is_unchanged(g)) {
            assert_int_equal(lookup->offset, find_time(g, lookup->timestamp_ms));
        }
    } else if (lookup->error != ERR_CANCELLED && !g->one->world->broken) {
        fail_msg("%s", lookup->text.text);
    }
}

void start_reading(struct one *o)
{
    struct world *w = o->world;
    struct reading *g = mem_zalloc(sizeof *g);
    uint64_t length = (uint64_t)(log_end(o->log) - log_start(o->log));
    g->one = o;
    g->start = log_start(o->log);
    g->end = log_end(o->log);
    g->generation = o->log->generation;
    g->cut_waits = log_is_truncating(o->log);
    g->until_ms = env_now_ms(w->r->env) + (int64_t)chance(w, 300);
    list_init(&g->node);
    list_push(&w->readings, &g->node);
    if (chance(w, 4) == 0) {
        const struct had_list *now = &o->had.now;
        g->lookup = (struct log_lookup){.timestamp_ms = LOG_MAX_TIMESTAMP,
                                        .limit_offset = INT64_MAX,
                                        .done = on_time,
                                        .ctx = g};
        if (now->count > 0 && chance(w, 3) != 0) {
            int64_t batch_ms = now->items[chance(w, now->count)].max_timestamp;
            g->lookup.timestamp_ms = batch_ms > 0 ? batch_ms + (int64_t)chance(w, 3) - 1 : 0;
        }
        log_lookup(o->log, &g->lookup);
        return;
    }
    g->read =
        (struct log_read){.offset = log_start(o->log) + (int64_t)chance(w, length + 1),
                          .limit_offset = chance(w, 2) == 0 ? INT64_MAX : log_durable_end(o->log),
                          .max_bytes = (uint32_t)chance(w, 6000),
                          .whole_first = chance(w, 2) == 0,
                          .want_bytes = chance(w, 4) == 0,
                          .copy_max_bytes = (uint32_t)chance(w, 3) * 700,
                          .done = on_read,
                          .ctx = g};
    if (log_read(o->log, &g->read)) {
        on_bytes(g);
    }
}

void check_answered(const struct one *o)
{
    LIST_FOREACH(node, &o->world->readings) {
        const struct reading *g = CONTAINER_OF(node, struct reading, node);
        assert_true(g->one != o || g->done);
    }
}

void end_readings(struct world *w, bool all)
{
    LIST_FOREACH(node, &w->readings) {
        struct reading *g = CONTAINER_OF(node, struct reading, node);
        assert_true(all || g->done || env_now_ms(w->r->env) < g->until_ms + READ_TIMEOUT_MS);
        if (all || (g->done && env_now_ms(w->r->env) >= g->until_ms)) {
            env_file_unref(g->held);
            list_remove(&g->node);
            mem_free(g);
        }
    }
}
