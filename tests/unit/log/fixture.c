#include "tests/unit/log/fixture.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

#include "broker/log/log_internal.h"
#include "common/base/mem.h"
#include "tests/sim/env/sim_internal.h"

static void batches_free(struct fixture_batches *b)
{
    for (size_t i = 0; i < b->count; i++) {
        buf_unref(b->items[i].bytes);
    }
    mem_free(b->items);
    *b = (struct fixture_batches){0};
}

static void batches_add(struct fixture_batches *b, const struct fixture_batch *batch)
{
    struct fixture_batch copy = *batch;
    copy.bytes = buf_ref(batch->bytes);
    *MEM_PUSH(b->items, b->count, b->capacity) = copy;
}

static void batches_truncate(struct fixture_batches *b, int64_t offset)
{
    while (b->count > 0 && b->items[b->count - 1].last >= offset) {
        buf_unref(b->items[--b->count].bytes);
    }
}

struct log_fixture *fixture_new(uint64_t seed)
{
    struct log_fixture *fx = mem_zalloc(sizeof *fx);
    struct sim_options options = {.seed = seed};
    fx->sim = sim_new(&options);
    fx->node = sim_node_new(fx->sim, "one", "10.0.0.1");
    fx->env = sim_node_env(fx->node);
    rng_seed(&fx->rng, seed);
    fx->config = log_config_default();
    fx->config.segment_bytes = 4000;
    fx->config.index_interval_bytes = 300;
    fx->config.timestamp_after_max_ms = INT64_MAX;
    fx->topic_id = uuid_from_number(77);
    return fx;
}

static void free_log_and_dir(struct log_fixture *fx)
{
    if (fx->log != NULL) {
        log_free(fx->log);
        fx->log = NULL;
    }
    if (fx->dir != NULL) {
        log_dir_free(fx->dir);
        fx->dir = NULL;
    }
    batch_cache_free(fx->batch_cache);
    fx->batch_cache = NULL;
}

void fixture_free(struct log_fixture *fx)
{
    if (sim_node_up(fx->node) && (fx->log != NULL || fx->dir != NULL)) {
        sim_node_crash(fx->node, SIM_KILL);
    }
    free_log_and_dir(fx);
    sim_free(fx->sim);
    batches_free(&fx->model);
    batches_free(&fx->history);
    mem_free(fx);
}

static bool reached_completion(void *ctx)
{
    struct log_fixture *fx = ctx;
    return fx->completed || fx->crashed;
}

bool fixture_wait(struct log_fixture *fx)
{
    sim_run_until(fx->sim, reached_completion, fx, 600000, 0);
    if (fx->crashed) {
        return false;
    }
    assert_true(fx->completed);
    return fx->error == ERR_NONE;
}

static bool reached_durable(void *ctx)
{
    struct log_fixture *fx = ctx;
    return fx->crashed || log_failed(fx->log) ||
           log_durable_end(fx->log) == log_assigned_end(fx->log);
}

static bool reached_written(void *ctx)
{
    struct log_fixture *fx = ctx;
    return fx->crashed || log_failed(fx->log) || log_end(fx->log) == log_assigned_end(fx->log);
}

static bool wait_for(struct log_fixture *fx, bool (*reached)(void *ctx))
{
    if (!fx->crashed) {
        bool done = sim_run_until(fx->sim, reached, fx, 600000, 0);
        assert_true(done || fx->crashed);
    }
    return !fx->crashed && !log_failed(fx->log);
}

bool fixture_wait_durable(struct log_fixture *fx)
{
    return wait_for(fx, reached_durable);
}

void fixture_write_deferred_files(struct log_fixture *fx)
{
    assert_true(fixture_wait_durable(fx));
    while (log_write_deferred_files(fx->log)) {
        assert_true(sim_step(fx->sim));
    }
}

bool fixture_wait_written(struct log_fixture *fx)
{
    return wait_for(fx, reached_written);
}

static bool reached_crash(void *ctx)
{
    return ((struct log_fixture *)ctx)->crashed;
}

bool fixture_run(struct log_fixture *fx, int64_t for_ms)
{
    if (!fx->crashed) {
        sim_run_until(fx->sim, reached_crash, fx, for_ms, 0);
    }
    return !fx->crashed;
}

static void on_dir(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    struct log_fixture *fx = ctx;
    (void)dir;
    fx->found = *found;
    fx->error = found->error;
    fx->text = found->text;
    fx->completed = true;
}

static void on_done(void *ctx, enum err error, const struct err_text *text)
{
    struct log_fixture *fx = ctx;
    fx->error = error;
    fx->text = *text;
    fx->completed = true;
}

void fixture_on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct log_fixture *fx = ctx;
    fx->opened = *opened;
    fx->error = opened->error;
    fx->text = opened->text;
    fx->completed = true;
    fx->ready = opened->error == ERR_NONE;
    if (opened->error != ERR_NONE) {
        log_free(log);
        fx->log = NULL;
    }
}

static void on_written(void *ctx, struct log *log)
{
    struct log_fixture *fx = ctx;
    assert_ptr_equal(log, fx->log);
    fx->written_events++;
}

static void on_durable(void *ctx, struct log *log)
{
    struct log_fixture *fx = ctx;
    assert_true(log_durable_end(log) <= log_end(log));
    fx->durable_events++;
}

static void on_failed(void *ctx, struct log *log, enum err error, const struct err_text *text)
{
    struct log_fixture *fx = ctx;
    (void)text;
    assert_true(log_failed(log));
    assert_int_not_equal(error, ERR_NONE);
    fx->failed_events++;
}

static void on_full(void *ctx, struct log *log)
{
    struct log_fixture *fx = ctx;
    assert_false(log_failed(log));
    fx->full_events++;
}

static void on_damaged(void *ctx, struct log *log)
{
    assert_ptr_equal(((struct log_fixture *)ctx)->log, log);
}

bool fixture_open_dir(struct log_fixture *fx)
{
    fx->completed = false;
    fx->dir = log_dir_open(fx->env, "/data/logs", on_dir, fx);
    log_dir_configure_journal(fx->dir, fx->journal_bytes, 16 << 20);
    batch_cache_free(fx->batch_cache);
    fx->batch_cache = batch_cache_new(fx->env, fx->batch_cache_bytes);
    log_dir_set_batch_cache(fx->dir, fx->batch_cache);
    if (!fixture_wait(fx)) {
        return false;
    }
    if (!fx->found.formatted) {
        struct log_dir_meta meta = {.cluster_id = "a-cluster", .node_id = 1};
        meta.directory_id = uuid_from_number(42);
        fx->completed = false;
        log_dir_format(fx->dir, &meta, on_done, fx);
        return fixture_wait(fx);
    }
    return true;
}

bool fixture_open_log(struct log_fixture *fx)
{
    const struct log_events events = {.written = on_written,
                                      .durable = on_durable,
                                      .failed = on_failed,
                                      .full = on_full,
                                      .damaged = fx->repairs_damage ? on_damaged : NULL};
    fx->completed = false;
    fx->log = log_open(fx->dir, "topic", 3, &fx->topic_id, &fx->config, ENV_WORKER_APPEND,
                       ENV_WORKER_COMMIT, &events, fixture_on_opened, fx);
    return fixture_wait(fx);
}

bool fixture_open(struct log_fixture *fx)
{
    return fixture_open_dir(fx) && fixture_open_log(fx);
}

bool fixture_close_log(struct log_fixture *fx)
{
    fx->completed = false;
    log_close(fx->log, on_done, fx);
    return fixture_wait(fx);
}

bool fixture_close(struct log_fixture *fx)
{
    if (fx->crashed || !fixture_close_log(fx)) {
        return false;
    }
    fx->durable = log_durable_end(fx->log);
    fx->start = log_start(fx->log);
    return fixture_close_dir(fx);
}

bool fixture_close_dir(struct log_fixture *fx)
{
    fx->ready = false;
    if (fx->log != NULL) {
        log_free(fx->log);
        fx->log = NULL;
    }
    fx->completed = false;
    log_dir_close(fx->dir, 9, on_done, fx);
    if (!fixture_wait(fx)) {
        return false;
    }
    log_dir_free(fx->dir);
    fx->dir = NULL;
    return true;
}

void fixture_clear_model(struct log_fixture *fx)
{
    batches_free(&fx->model);
    batches_free(&fx->history);
    memset(fx->next_sequence, 0, sizeof fx->next_sequence);
    fx->start = 0;
    fx->min_start = 0;
    fx->epochs_from = 0;
    fx->durable = 0;
}

struct buf *fixture_build(struct log_fixture *fx, int records, size_t value_bytes, int producer,
                          int64_t timestamp_ms)
{
    struct batch_builder b;
    struct bytes out = {0};
    uint8_t *value = mem_alloc(value_bytes + 1);
    batch_builder_init(&b);
    b.codec = rng_below(&fx->rng, 4) == 0 ? BATCH_LZ4 : BATCH_NONE;
    if (producer >= 0) {
        b.producer_id = 1000 + producer;
        b.producer_epoch = 0;
        b.base_sequence = fx->next_sequence[producer];
    }
    for (int i = 0; i < records; i++) {
        for (size_t k = 0; k < value_bytes; k++) {
            value[k] = (uint8_t)rng_next(&fx->rng);
        }
        uint32_t number =
            fx->keyed ? (uint32_t)rng_below(&fx->rng, fx->keys > 0 ? fx->keys : FIXTURE_KEYS) : 0;
        struct wire_bytes key = {.data = (const uint8_t *)(fx->keyed ? (void *)&number : "key"),
                                 .size = fx->keyed ? 4 : 3};
        bool tombstone = fx->keyed && rng_below(&fx->rng, 6) == 0;
        struct wire_bytes v = {.data = value, .size = tombstone ? -1 : (int32_t)value_bytes};
        batch_builder_add(&b, timestamp_ms + i, key, v, NULL, 0);
    }
    assert_int_equal(batch_build(&b, &out, NULL), ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    batch_builder_free(&b);
    bytes_free(&out);
    mem_free(value);
    return buf;
}

int16_t fixture_append_at(struct log_fixture *fx, int records, size_t value_bytes, int producer,
                          int64_t timestamp_ms)
{
    struct buf *buf = fixture_build(fx, records, value_bytes, producer, timestamp_ms);
    struct log_append_result result;
    int64_t expected = log_assigned_end(fx->log);
    log_append_as_leader(fx->log, buf, 0, buf->size, fx->epoch, &result);
    if (result.error == 0) {
        struct batch parsed;
        assert_false(result.duplicate);
        assert_int_equal(result.base_offset, expected);
        assert_int_equal(batch_parse(buf->data, buf->size, &parsed, NULL), ERR_NONE);
        assert_int_equal(parsed.base_offset, expected);
        struct fixture_batch batch = {.base = expected,
                                      .last = result.last_offset,
                                      .epoch = fx->epoch,
                                      .producer_id = parsed.producer_id,
                                      .first_sequence = parsed.base_sequence,
                                      .last_sequence = batch_last_sequence(&parsed),
                                      .max_timestamp = parsed.max_timestamp,
                                      .bytes = buf};
        batches_add(&fx->model, &batch);
        batches_add(&fx->history, &batch);
        if (producer >= 0) {
            fx->next_sequence[producer] += records;
        }
    }
    buf_unref(buf);
    return result.error;
}

int16_t fixture_append(struct log_fixture *fx, int records, size_t value_bytes, int producer)
{
    return fixture_append_at(fx, records, value_bytes, producer, env_wall_ms(fx->env));
}

static void rebuild_sequences(struct log_fixture *fx)
{
    for (int p = 0; p < FIXTURE_PRODUCERS; p++) {
        fx->next_sequence[p] = 0;
        for (size_t i = 0; i < fx->model.count; i++) {
            if (fx->model.items[i].producer_id == 1000 + p) {
                fx->next_sequence[p] = fx->model.items[i].last_sequence + 1;
            }
        }
    }
}

void fixture_truncate(struct log_fixture *fx, int64_t offset)
{
    log_truncate(fx->log, offset);
    batches_truncate(&fx->model, offset);
    rebuild_sequences(fx);
    fx->epoch++;
    log_begin_epoch(fx->log, fx->epoch);
}

void fixture_trim_model(struct log_fixture *fx)
{
    batches_truncate(&fx->model, log_end(fx->log));
    rebuild_sequences(fx);
    fx->durable = log_durable_end(fx->log);
    fx->unchecked = false;
}

static void note_crash(struct log_fixture *fx)
{
    if (fx->ready && !fx->unchecked) {
        fx->durable = log_durable_end(fx->log);
        fx->start = log_start(fx->log);
        fx->epochs_from = fx->start > fx->epochs_from ? fx->start : fx->epochs_from;
    }
    fx->crashed = true;
    fx->ready = false;
}

static void on_crash(void *ctx, struct sim_node *node)
{
    (void)node;
    note_crash(ctx);
}

void fixture_forget_commits(struct log_fixture *fx)
{
    sim_disk_remove(fx->node, "/data/logs/.barnabas-commits");
}

void fixture_crash_at(struct log_fixture *fx, uint64_t k, enum sim_crash how)
{
    sim_node_crash_at_op(fx->node, k, how, on_crash, fx);
}

void fixture_crash(struct log_fixture *fx, enum sim_crash how)
{
    sim_node_crash(fx->node, how);
    note_crash(fx);
}

void fixture_restart(struct log_fixture *fx)
{
    assert_true(fx->crashed);
    free_log_and_dir(fx);
    sim_node_restart(fx->node);
    fx->env = sim_node_env(fx->node);
    fx->crashed = false;
    fx->unchecked = true;
}

static void on_read(struct log_read *read)
{
    ((struct log_fixture *)read->ctx)->completed = true;
}

struct buf *fixture_read(struct log_fixture *fx, int64_t offset, uint32_t max_bytes,
                         int64_t *next_offset)
{
    struct log_read read = {.offset = offset,
                            .limit_offset = log_end(fx->log),
                            .max_bytes = max_bytes,
                            .min_one_batch = true,
                            .want_bytes = rng_below(&fx->rng, 2) == 0,
                            .copy_max_bytes = (uint32_t)rng_below(&fx->rng, 3) * 600,
                            .for_consumer = fx->reads_as_consumer,
                            .done = on_read,
                            .ctx = fx};
    fx->completed = false;
    fx->error = ERR_NONE;
    if (!log_read(fx->log, &read)) {
        sim_run_until(fx->sim, reached_completion, fx, 600000, 0);
        if (fx->crashed) {
            return NULL;
        }
    }
    fx->error = read.error;
    fx->text = read.text;
    *next_offset = read.next_offset;
    struct buf *bytes = read.bytes;
    if (read.error == ERR_NONE && read.size > 0 && bytes == NULL) {
        bytes = buf_new(read.size);
        bytes->size = sim_file_peek(read.file, bytes->data, read.size, read.at);
    }
    if (bytes != NULL) {
        assert_int_equal(bytes->size, read.size);
    }
    env_file_unref(read.file);
    return bytes;
}

static const struct fixture_batch *find(const struct fixture_batches *in, int64_t base,
                                        const uint8_t *data, size_t size)
{
    for (size_t i = in->count; i > 0; i--) {
        const struct fixture_batch *b = &in->items[i - 1];
        if (b->base == base && b->bytes->size == size && memcmp(b->bytes->data, data, size) == 0) {
            return b;
        }
    }
    return NULL;
}

/* Reads and verifies every batch of the log. Returns false if the node crashed. */
static bool read_all(struct log_fixture *fx, struct fixture_batches *out)
{
    int64_t at = log_start(fx->log);
    int64_t end = log_end(fx->log);
    while (at < end) {
        int64_t next = 0;
        struct buf *bytes = fixture_read(fx, at, (uint32_t)rng_below(&fx->rng, 3000), &next);
        if (fx->crashed) {
            return false;
        }
        if (fx->error != ERR_NONE) {
            print_message("read at offset %lld failed: %s\n", (long long)at, fx->text.text);
        }
        assert_int_equal(fx->error, ERR_NONE);
        assert_non_null(bytes);
        for (size_t i = 0; i < bytes->size;) {
            struct batch b;
            assert_int_equal(batch_parse(bytes->data + i, bytes->size - i, &b, NULL), ERR_NONE);
            assert_true(batch_crc_ok(bytes->data + i, &b));
            const struct fixture_batch *known =
                find(&fx->history, b.base_offset, bytes->data + i, b.size);
            if (known == NULL) {
                print_message("batch at %lld was never appended\n", (long long)b.base_offset);
            }
            assert_non_null(known);
            if (out->count > 0) {
                assert_int_equal(known->base, out->items[out->count - 1].last + 1);
                assert_true(known->epoch >= out->items[out->count - 1].epoch);
            }
            batches_add(out, known);
            i += b.size;
        }
        assert_true(next > at);
        at = next;
        buf_unref(bytes);
    }
    assert_int_equal(at, end);
    for (size_t i = 0; i < out->count; i++) {
        if (out->items[i].base >= log_start(fx->log) && out->items[i].base >= fx->epochs_from) {
            assert_int_equal(log_epoch_at(fx->log, out->items[i].base), out->items[i].epoch);
        }
    }
    return true;
}

static const struct fixture_batch *model_at(const struct log_fixture *fx, int64_t base)
{
    for (size_t i = 0; i < fx->model.count; i++) {
        if (fx->model.items[i].base == base) {
            return &fx->model.items[i];
        }
    }
    return NULL;
}

bool fixture_check(struct log_fixture *fx)
{
    struct fixture_batches seen = {0};
    int64_t end = log_end(fx->log);
    assert_int_equal(end, log_assigned_end(fx->log));
    assert_int_equal(end, log_durable_end(fx->log));
    assert_true(log_start(fx->log) <= fx->start || fx->start == end);
    assert_true(log_start(fx->log) >= fx->min_start);
    if (end < fx->durable) {
        print_message("log end offset %lld is below the durable offset %lld\n", (long long)end,
                      (long long)fx->durable);
    }
    assert_true(end >= fx->durable);
    bool done = read_all(fx, &seen);
    for (size_t i = 0; done && i < seen.count; i++) {
        if (seen.items[i].last < fx->durable) {
            const struct fixture_batch *was = model_at(fx, seen.items[i].base);
            assert_non_null(was);
            /* The NULL check silences a warning: the compiler does not know that a failed assertion
             * never returns. */
            assert_ptr_equal(was != NULL ? was->bytes : NULL, seen.items[i].bytes);
        }
    }
    if (done) {
        /* Keep the batches below the log start offset in the reference model. The log still
         * remembers their producers' sequence numbers, so the model must too. */
        struct fixture_batches model = {0};
        for (size_t i = 0; i < fx->model.count && fx->model.items[i].last < log_start(fx->log);
             i++) {
            batches_add(&model, &fx->model.items[i]);
        }
        for (size_t i = 0; i < seen.count; i++) {
            batches_add(&model, &seen.items[i]);
        }
        batches_free(&seen);
        batches_free(&fx->model);
        fx->model = model;
        rebuild_sequences(fx);
        fx->durable = end;
        fx->unchecked = false;
        fx->epoch++;
        log_begin_epoch(fx->log, fx->epoch);
    } else {
        batches_free(&seen);
    }
    return done;
}

bool fixture_check_exact(struct log_fixture *fx)
{
    struct fixture_batches seen = {0};
    bool done = read_all(fx, &seen);
    size_t skip = 0;
    while (done && skip < fx->model.count && fx->model.items[skip].last < log_start(fx->log)) {
        skip++;
    }
    if (done) {
        assert_int_equal(seen.count, fx->model.count - skip);
        for (size_t i = 0; i < seen.count; i++) {
            assert_ptr_equal(seen.items[i].bytes, fx->model.items[skip + i].bytes);
        }
    }
    batches_free(&seen);
    return done;
}
