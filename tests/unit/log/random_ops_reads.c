/* Random reads and timestamp lookups for test_log_random_ops, checked against the reference
 * model. */
#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include <cmocka.h>

#include "common/wire/record_iterator.h"
#include "tests/sim/env/sim_internal.h"
#include "tests/unit/log/random_ops_fixture.h"

enum { READ_TIMEOUT_MS = 100000 };

uint64_t random_below(struct scenario *s, uint64_t below)
{
    return rng_below(&s->fx->rng, below);
}

static void check_bytes(const struct partition *p, int64_t offset, const uint8_t *data, size_t size)
{
    int64_t next = -1;
    struct batch b;
    for (size_t at = 0; at < size; at += b.size) {
        assert_int_equal(batch_parse(data + at, size - at, &b, NULL), ERR_NONE);
        assert_true(batch_crc_ok(data + at, &b));
        assert_true(b.base_offset >= next && batch_last_offset(&b) >= offset);
        next = batch_next_offset(&b);
    }
    if (!p->model_stale) {
        model_check_read(&p->model, offset, data, size);
    }
}

/* Reads the whole log and appends it to `out`. */
static void read_log(struct partition *p, struct bytes *out)
{
    struct log_fixture *fx = p->scenario->fx;
    int64_t next = 0;
    for (int64_t at = log_start(p->log); at < log_end(p->log); at = next) {
        fx->log = p->log;
        struct buf *bytes = fixture_read(fx, at, 3000, &next);
        fx->log = NULL;
        if (fx->error != ERR_NONE) {
            fail_msg("log %d: %s", p->number, fx->text.text);
        }
        if (bytes == NULL && p->number == COMPACTED) {
            return; /* A compacted log can end in a range of offsets that has no records. */
        }
        assert_non_null(bytes);
        check_bytes(p, at, bytes->data, bytes->size);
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

void check_size(const struct partition *p)
{
    char path[64];
    int64_t size = 0;
    if (!list_empty(&p->log->activity->tasks) || p->log->activity->writer.busy ||
        !list_empty(&p->log->activity->writer.batches) || log_is_truncating(p->log)) {
        return;
    }
    snprintf(path, sizeof path, "/data/logs/topic-%d", p->number);
    sim_disk_walk(p->scenario->fx->node, path, add_size, &size);
    assert_int_equal(log_bytes(p->log), size);
}

void check_log(struct partition *p)
{
    struct bytes all = {0};
    read_log(p, &all);
    if (p->model_stale && p->number != COMPACTED) {
        p->has_old_producers = p->has_old_producers || p->durable < log_start(p->log);
        model_reconcile(&p->model, log_start(p->log), p->durable, all.data, all.size);
        p->model_stale = false;
    }
    if (p->number == COMPACTED) {
        check_latest(p, all.data, all.size);
    }
    bytes_free(&all);
    for (size_t i = model_index_of(&p->model, log_start(p->log));
         !p->model_stale && i < p->model.current.count; i++) {
        const struct model_batch *entry = &p->model.current.items[i];
        if (entry->base >= log_start(p->log) && entry->base >= p->epochs_from) {
            assert_int_equal(log_epoch_at(p->log, entry->base), entry->epoch);
        }
    }
}

/* Returns true if the log was not truncated and its start offset did not move during the read. */
static bool log_is_unchanged(const struct reader *reader)
{
    const struct log *log = reader->partition->log;
    return !reader->partition->model_stale && !reader->truncation_pending &&
           log->generation == reader->generation && log_start(log) == reader->start;
}

static void on_bytes(struct reader *reader)
{
    struct log_read *read = &reader->read;
    reader->done = true;
    if (read->error != ERR_NONE) {
        if (read->error != ERR_OUT_OF_RANGE && read->error != ERR_CANCELLED &&
            !reader->partition->scenario->broken) {
            fail_msg("%s", read->text.text);
        }
        return;
    }
    if (read->bytes != NULL) {
        check_bytes(reader->partition, read->offset, read->bytes->data, read->bytes->size);
        buf_unref(read->bytes);
    } else if (read->size > 0) {
        struct buf *copy = buf_new(read->size);
        copy->size = sim_file_peek(read->file, copy->data, read->size, read->at);
        assert_int_equal(copy->size, read->size);
        check_bytes(reader->partition, read->offset, copy->data, copy->size);
        buf_unref(copy);
        reader->held = read->file;
    } else if (read->min_one_batch && read->limit_offset == INT64_MAX && log_is_unchanged(reader)) {
        const struct model_batches *now = &reader->partition->model.current;
        size_t i = model_index_of(&reader->partition->model, read->offset);
        assert_true(i == now->count || now->items[i].last >= reader->end);
    }
}

static void on_read(struct log_read *read)
{
    on_bytes(read->ctx);
}

/* Returns the offset that a lookup of `timestamp_ms` should find according to the model, or -1. */
static int64_t find_time(const struct reader *reader, int64_t timestamp_ms)
{
    const struct reference_model *entry = &reader->partition->model;
    int64_t found = -1;
    int64_t latest = timestamp_ms == LOG_MAX_TIMESTAMP ? -1 : timestamp_ms - 1;
    for (size_t i = model_index_of(entry, reader->start); i < entry->current.count; i++) {
        struct record_iterator iterator;
        struct record record;
        const struct buf *bytes = entry->current.items[i].bytes;
        if (entry->current.items[i].max_timestamp <= latest) {
            continue;
        }
        assert_int_equal(record_iterator_init(&iterator, bytes->data, bytes->size, 1 << 20, NULL),
                         ERR_NONE);
        while (record_iterator_next(&iterator, &record)) {
            if (record.offset >= reader->start && record.offset < reader->end &&
                record.timestamp > latest) {
                found = record.offset;
                latest = timestamp_ms == LOG_MAX_TIMESTAMP ? record.timestamp : INT64_MAX;
            }
        }
        record_iterator_free(&iterator);
    }
    return found;
}

static void on_time(struct log_lookup *lookup)
{
    struct reader *reader = lookup->ctx;
    reader->done = true;
    if (lookup->error == ERR_NONE) {
        if (log_is_unchanged(reader)) {
            assert_int_equal(lookup->offset, find_time(reader, lookup->timestamp_ms));
        }
    } else if (lookup->error != ERR_CANCELLED && !reader->partition->scenario->broken) {
        fail_msg("%s", lookup->text.text);
    }
}

void start_reader(struct partition *p)
{
    struct scenario *s = p->scenario;
    struct reader *reader = mem_zalloc(sizeof *reader);
    uint64_t length = (uint64_t)(log_end(p->log) - log_start(p->log));
    reader->partition = p;
    reader->start = log_start(p->log);
    reader->end = log_end(p->log);
    reader->generation = p->log->generation;
    reader->truncation_pending = log_is_truncating(p->log);
    reader->until_ms = env_now_ms(s->fx->env) + (int64_t)random_below(s, 300);
    list_init(&reader->node);
    list_push(&s->readers, &reader->node);
    if (random_below(s, 4) == 0) {
        const struct model_batches *now = &p->model.current;
        reader->lookup = (struct log_lookup){.timestamp_ms = LOG_MAX_TIMESTAMP,
                                             .limit_offset = INT64_MAX,
                                             .done = on_time,
                                             .ctx = reader};
        if (now->count > 0 && random_below(s, 3) != 0) {
            int64_t batch_ms = now->items[random_below(s, now->count)].max_timestamp;
            reader->lookup.timestamp_ms =
                batch_ms > 0 ? batch_ms + (int64_t)random_below(s, 3) - 1 : 0;
        }
        log_lookup(p->log, &reader->lookup);
        return;
    }
    reader->read = (struct log_read){
        .offset = log_start(p->log) + (int64_t)random_below(s, length + 1),
        .limit_offset = random_below(s, 2) == 0 ? INT64_MAX : log_durable_end(p->log),
        .max_bytes = (uint32_t)random_below(s, 6000),
        .min_one_batch = random_below(s, 2) == 0,
        .want_bytes = random_below(s, 4) == 0,
        .copy_max_bytes = (uint32_t)random_below(s, 3) * 700,
        .done = on_read,
        .ctx = reader};
    if (log_read(p->log, &reader->read)) {
        on_bytes(reader);
    }
}

void check_no_pending_reads(const struct partition *p)
{
    LIST_FOREACH(node, &p->scenario->readers) {
        const struct reader *reader = CONTAINER_OF(node, struct reader, node);
        assert_true(reader->partition != p || reader->done);
    }
}

void release_readers(struct scenario *s, bool all)
{
    LIST_FOREACH(node, &s->readers) {
        struct reader *reader = CONTAINER_OF(node, struct reader, node);
        assert_true(all || reader->done ||
                    env_now_ms(s->fx->env) < reader->until_ms + READ_TIMEOUT_MS);
        if (all || (reader->done && env_now_ms(s->fx->env) >= reader->until_ms)) {
            env_file_unref(reader->held);
            list_remove(&reader->node);
            mem_free(reader);
        }
    }
}
