/* Fuzzes log recovery by opening an arbitrary partition directory on the simulated disk.
 *
 * The input starts with a struct plan, which selects the files, the offset checkpoint values and an
 * optional power loss during recovery. The file contents follow. Checksums can be corrected so that
 * the fuzzer gets past the CRC checks.
 *
 * A failed open must give an error message and leave the segments unchanged. After a successful
 * open, the log must reach its checkpointed offsets, return valid batches in order, accept an
 * append, and reopen at the same offsets after a clean shutdown. */
#include <endian.h>
#include <stddef.h>
#include <stdint.h>
#include <stdio.h>
#include <string.h>

#include "broker/log/format/format.h"
#include "broker/log/log.h"
#include "common/base/assert.h"
#include "common/base/crc32c.h"
#include "tests/sim/env/sim.h"

enum { CLEAN = 1, COMPACTED = 2, FIX_CRC = 4, SWAP = 8 };
enum {
    HEAD_BYTES = 12,
    INPUT_MAX = 16 << 10,
    CRC_AT = 17,
    SNAPSHOT_CRC_AT = 2,
    SNAPSHOT_SUM_AT = 6
};
#define DIR  "/data/logs"
#define PART DIR "/t-0"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* The input header. A checkpoint value of 255 omits the partition from that checkpoint file. */
struct plan {
    uint8_t flags;
    uint8_t recovery_point;
    uint8_t high_watermark;
    uint8_t start;
    uint8_t first_size[2];
    uint8_t second_base; /* Base offset of the second segment; 0 if there is none. */
    uint8_t index_size;
    uint8_t timeindex_size;
    uint8_t snapshot_size;
    uint8_t epochs_size;
    uint8_t crash_at; /* The file operation at which the first open loses power; 0 for none. */
};

struct fixture {
    struct sim *sim;
    struct sim_node *node;
    struct log_dir *dir;
    struct log *log;
    struct log_config config;
    struct log_dir_open_result found;
    struct log_open_result opened;
    enum err error;
    bool completed;
    bool crashed;
};

static bool is_completed(void *ctx)
{
    const struct fixture *fx = ctx;
    return fx->completed || fx->crashed;
}

static bool wait_for_completion(struct fixture *fx)
{
    bool came = sim_run_until(fx->sim, is_completed, fx, 600000, 0);
    ASSERT(came);
    return !fx->crashed;
}

static void on_dir(void *ctx, struct log_dir *dir, const struct log_dir_open_result *found)
{
    struct fixture *fx = ctx;
    (void)dir;
    fx->found = *found;
    fx->completed = true;
}

static void on_opened(void *ctx, struct log *log, const struct log_open_result *opened)
{
    struct fixture *fx = ctx;
    (void)log;
    fx->opened = *opened;
    fx->completed = true;
}

static void on_done(void *ctx, enum err error, const struct err_text *text)
{
    struct fixture *fx = ctx;
    (void)text;
    fx->error = error;
    fx->completed = true;
}

static void on_read(struct log_read *read)
{
    ((struct fixture *)read->ctx)->completed = true;
}

static void on_crash(void *ctx, struct sim_node *node)
{
    (void)node;
    ((struct fixture *)ctx)->crashed = true;
}

static void free_log_and_dir(struct fixture *fx)
{
    if (fx->log != NULL) {
        log_free(fx->log);
    }
    if (fx->dir != NULL) {
        log_dir_free(fx->dir);
    }
    fx->log = NULL;
    fx->dir = NULL;
}

static void on_end(void *ctx, struct log *log)
{
    (void)ctx;
    (void)log;
}

static void on_failed(void *ctx, struct log *log, enum err error, const struct err_text *text)
{
    (void)ctx;
    ASSERT(log_failed(log) && error != ERR_NONE && text->text[0] != '\0');
}

/* Opens the log directory and the log. Returns false if the simulated node crashed meanwhile. */
static bool open_log(struct fixture *fx)
{
    static const struct log_events events = {
        .written = on_end, .durable = on_end, .failed = on_failed, .full = NULL};
    struct uuid topic_id = uuid_zero();
    fx->completed = false;
    fx->dir = log_dir_open(sim_node_env(fx->node), DIR, on_dir, fx);
    if (!wait_for_completion(fx)) {
        return false;
    }
    ASSERT(fx->found.error == ERR_NONE && fx->found.formatted);
    fx->completed = false;
    fx->log = log_open(fx->dir, "t", 0, &topic_id, &fx->config, ENV_WORKER_APPEND,
                       ENV_WORKER_COMMIT, &events, on_opened, fx);
    return wait_for_completion(fx);
}

static bool close_log(struct fixture *fx)
{
    fx->completed = false;
    log_close(fx->log, on_done, fx);
    (void)wait_for_completion(fx);
    enum err closed = fx->error;
    log_free(fx->log);
    fx->log = NULL;
    fx->completed = false;
    log_dir_close(fx->dir, 1, on_done, fx);
    (void)wait_for_completion(fx);
    ASSERT(fx->error == ERR_NONE || closed != ERR_NONE);
    free_log_and_dir(fx);
    return closed == ERR_NONE;
}

static void fix_batch_crcs(uint8_t *data, size_t size)
{
    struct batch batch;
    for (size_t at = 0; batch_parse(data + at, size - at, &batch, NULL) == ERR_NONE;
         at += batch.size) {
        uint8_t *from = data + at;
        uint32_t crc = htobe32(crc32c(from + BATCH_CRC_START, batch.size - BATCH_CRC_START));
        memcpy(from + CRC_AT, &crc, sizeof crc);
    }
}

/* Writes the next `want` bytes of input, or all that remain, to the file `name`. */
static void put_next(struct fixture *fx, const char *name, size_t want, const uint8_t **at,
                     const uint8_t *end, bool fix_crc)
{
    size_t left = (size_t)(end - *at);
    size_t size = want < left ? want : left;
    char path[64];
    uint8_t *copy = mem_alloc(size + 1);
    memcpy(copy, *at, size);
    if (fix_crc && strstr(name, ".snapshot") != NULL && size > SNAPSHOT_SUM_AT) {
        uint32_t crc = htobe32(crc32c(copy + SNAPSHOT_SUM_AT, size - SNAPSHOT_SUM_AT));
        memcpy(copy + SNAPSHOT_CRC_AT, &crc, sizeof crc);
    } else if (fix_crc && strstr(name, ".log") != NULL) {
        fix_batch_crcs(copy, size);
    }
    snprintf(path, sizeof path, PART "/%s", name);
    sim_disk_put(fx->node, path, copy, size);
    mem_free(copy);
    *at += size;
}

static void put_text(struct fixture *fx, const char *path, struct bytes *text)
{
    sim_disk_put(fx->node, path, text->data, text->size);
    bytes_free(text);
}

static void put_checkpoint(struct fixture *fx, const char *path, uint8_t offset)
{
    struct offset_checkpoint c = {0};
    struct bytes out = {0};
    if (offset != UINT8_MAX) {
        offset_checkpoint_add(&c, "t", 0, offset);
    }
    offset_checkpoint_format(&c, &out);
    put_text(fx, path, &out);
    offset_checkpoint_free(&c);
}

static void put_dir(struct fixture *fx, const struct plan *plan)
{
    struct log_dir_meta meta = {.cluster_id = "c", .node_id = 1};
    struct bytes out = {0};
    meta.directory_id = uuid_from_number(5);
    sim_disk_mkdir(fx->node, DIR);
    sim_disk_mkdir(fx->node, PART);
    struct uuid topic_id = uuid_zero();
    struct bytes named = {0};
    meta_format(&meta, &out);
    put_text(fx, DIR "/meta.properties", &out);
    /* Always write partition.metadata, because recovery treats an empty partition directory as a
     * half-deleted partition. */
    partition_metadata_format(&topic_id, &named);
    put_text(fx, PART "/partition.metadata", &named);
    put_checkpoint(fx, DIR "/recovery-point-offset-checkpoint", plan->recovery_point);
    put_checkpoint(fx, DIR "/replication-offset-checkpoint", plan->high_watermark);
    put_checkpoint(fx, DIR "/log-start-offset-checkpoint", plan->start);
    if (plan->flags & CLEAN) {
        struct bytes mark = {0};
        clean_shutdown_format(7, &mark);
        put_text(fx, DIR "/.kafka_cleanshutdown", &mark);
    }
}

static void put_all(struct fixture *fx, const struct plan *plan, const uint8_t *at,
                    const uint8_t *end)
{
    char name[64];
    bool fix_crc = plan->flags & FIX_CRC;
    size_t first = (size_t)plan->first_size[0] << 8 | plan->first_size[1];
    put_dir(fx, plan);
    if (plan->index_size > 0) {
        put_next(fx, "00000000000000000000.index", plan->index_size, &at, end, fix_crc);
        put_next(fx, "00000000000000000000.timeindex", plan->timeindex_size, &at, end, fix_crc);
    }
    if (plan->snapshot_size > 0) {
        snprintf(name, sizeof name, "%020d.snapshot", plan->second_base);
        put_next(fx, name, plan->snapshot_size, &at, end, fix_crc);
    }
    if (plan->epochs_size > 0) {
        put_next(fx, "leader-epoch-checkpoint", plan->epochs_size, &at, end, fix_crc);
    }
    if (plan->second_base > 0) {
        put_next(fx, "00000000000000000000.log", first, &at, end, fix_crc);
        snprintf(name, sizeof name, "%020d.log%s", plan->second_base,
                 plan->flags & SWAP ? ".swap" : "");
    } else {
        snprintf(name, sizeof name, "%020d.log%s", 0, plan->flags & SWAP ? ".swap" : "");
    }
    put_next(fx, name, INPUT_MAX, &at, end, fix_crc);
}

static void sum_segment(void *ctx, const char *path, const uint8_t *data, size_t size)
{
    uint32_t *sum = ctx;
    size_t length = strlen(path);
    if (length > 4 && strcmp(path + length - 4, ".log") == 0) {
        *sum = *sum * 31 + crc32c(path, length);
        *sum = *sum * 31 + (size > 0 ? crc32c(data, size) : 0);
    }
}

static uint32_t checksum_segments(const struct fixture *fx)
{
    uint32_t sum = 0;
    sim_disk_walk(fx->node, PART, sum_segment, &sum);
    return sum;
}

/* Reads and verifies the whole log. `trusted` means that recovery may have skipped the CRC check of
 * some segments, so a read is allowed to report corruption. */
static void read_all(struct fixture *fx, bool trusted)
{
    int64_t at = log_start(fx->log);
    int64_t last = -1;
    while (at < log_end(fx->log) && !log_failed(fx->log)) {
        struct log_read read = {.offset = at,
                                .limit_offset = log_end(fx->log),
                                .max_bytes = 300,
                                .min_one_batch = true,
                                .want_bytes = true,
                                .done = on_read,
                                .ctx = fx};
        fx->completed = false;
        if (!log_read(fx->log, &read)) {
            (void)wait_for_completion(fx);
        }
        env_file_unref(read.file);
        if (read.error != ERR_NONE) {
            ASSERT(trusted && read.text.text[0] != '\0');
            buf_unref(read.bytes);
            return;
        }
        if (read.size == 0) {
            /* No batches remain between this offset and the log end offset. */
            ASSERT(read.next_offset == at);
            return;
        }
        ASSERT(read.next_offset > at && read.bytes != NULL);
        for (size_t i = 0; i < read.size;) {
            struct batch b;
            ASSERT(batch_parse(read.bytes->data + i, read.size - i, &b, NULL) == ERR_NONE);
            ASSERT(trusted ||
                   (batch_crc_ok(read.bytes->data + i, &b) && batch_last_offset(&b) > last));
            last = batch_last_offset(&b);
            i += b.size;
        }
        at = read.next_offset;
        buf_unref(read.bytes);
    }
}

static bool is_durable(void *ctx)
{
    const struct fixture *fx = ctx;
    return log_failed(fx->log) || log_durable_end(fx->log) == log_assigned_end(fx->log);
}

static void append_one(struct fixture *fx)
{
    struct batch_builder builder;
    struct bytes out = {0};
    struct log_append_result result;
    struct wire_bytes key = {.data = (const uint8_t *)"k", .size = 1};
    if (log_failed(fx->log) || log_end(fx->log) > INT64_MAX / 2) {
        return;
    }
    batch_builder_init(&builder);
    batch_builder_add(&builder, 5, key, key, NULL, 0);
    ASSERT(batch_build(&builder, &out, NULL) == ERR_NONE);
    struct buf *buf = buf_copy(out.data, out.size);
    log_append_as_leader(fx->log, buf, 0, buf->size, INT32_MAX, &result);
    ASSERT(result.error == 0 && result.base_offset == fx->opened.end_offset);
    buf_unref(buf);
    bytes_free(&out);
    batch_builder_free(&builder);
    bool durable = sim_run_until(fx->sim, is_durable, fx, 60000, 0);
    ASSERT(durable);
}

static void check_recovered_log(struct fixture *fx, const struct plan *plan)
{
    bool trusted = (plan->flags & CLEAN) || plan->recovery_point != 0 || plan->crash_at != 0;
    ASSERT(log_start(fx->log) == fx->opened.start_offset &&
           log_end(fx->log) == fx->opened.end_offset);
    ASSERT(log_start(fx->log) <= log_end(fx->log));
    ASSERT(log_durable_end(fx->log) == log_end(fx->log));
    ASSERT(plan->recovery_point == UINT8_MAX || log_end(fx->log) >= plan->recovery_point);
    ASSERT(plan->high_watermark == UINT8_MAX || log_end(fx->log) >= plan->high_watermark);
    read_all(fx, trusted);
    append_one(fx);
    int64_t start = log_start(fx->log);
    int64_t end = log_end(fx->log);
    if (!log_failed(fx->log) && close_log(fx)) {
        bool opened = open_log(fx);
        ASSERT(opened && fx->found.clean_shutdown);
        ASSERT(trusted || fx->opened.error == ERR_NONE);
        if (fx->opened.error == ERR_NONE) {
            ASSERT(trusted || fx->opened.recovered_bytes == 0);
            ASSERT(fx->opened.truncated_bytes == 0);
            ASSERT(fx->opened.start_offset == start && fx->opened.end_offset == end);
            read_all(fx, trusted);
        }
    }
}

static void open_first(struct fixture *fx, const struct plan *plan)
{
    if (plan->crash_at > 0) {
        sim_node_crash_at_op(fx->node, plan->crash_at, SIM_POWER, on_crash, fx);
    }
    bool opened = open_log(fx);
    sim_node_crash_at_op(fx->node, 0, SIM_POWER, NULL, NULL);
    if (!opened) {
        free_log_and_dir(fx);
        sim_node_restart(fx->node);
        fx->crashed = false;
        opened = open_log(fx);
    }
    ASSERT(opened);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct plan plan;
    struct sim_options options = {.seed = 1};
    struct fixture fx = {0};
    _Static_assert(sizeof plan == HEAD_BYTES, "struct plan must have no padding");
    if (size < sizeof plan || size > INPUT_MAX) {
        return 0;
    }
    memcpy(&plan, data, sizeof plan);
    fx.sim = sim_new(&options);
    fx.node = sim_node_new(fx.sim, "one", "10.0.0.1");
    fx.config = log_config_default();
    fx.config.compacted = (plan.flags & COMPACTED) != 0;
    fx.config.index_interval_bytes = 100;
    put_all(&fx, &plan, data + sizeof plan, data + size);
    uint32_t before = checksum_segments(&fx);
    open_first(&fx, &plan);
    ASSERT((fx.opened.error == ERR_NONE) == (fx.opened.text.text[0] == '\0'));
    if (fx.opened.error == ERR_NONE) {
        check_recovered_log(&fx, &plan);
    } else if (!(plan.flags & SWAP) && plan.crash_at == 0) {
        ASSERT(checksum_segments(&fx) == before);
    }
    if (sim_node_up(fx.node) && fx.dir != NULL) {
        sim_node_crash(fx.node, SIM_KILL);
    }
    free_log_and_dir(&fx);
    sim_free(fx.sim);
    return 0;
}
