/* Loads a shard by replaying its __consumer_offsets partition.
 *
 * Happy path: the loader reads up to the log end offset at the time of election, in chunks of
 * offsets.load.buffer.size, waiting for batches that are still being written. The shard becomes
 * active once the high watermark reaches that offset. Otherwise a client could read a commit that
 * the next leader lacks.
 *
 * Failure modes: a malformed record is logged and skipped, so that it does not make all groups of
 * the partition unavailable. A failed read is logged and retried. */
#include "broker/coordinator/group_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"

enum { LOAD_RETRY_MS = 100, LOAD_ERROR_INTERVAL_MS = 60000, LOAD_BATCH_MAX_BYTES = 64 << 20 };

struct group_load {
    struct log_read read;
    struct group_shard *shard;
    struct env_timer retry;
    struct env_post resume;
    /* Resumes the load when the log end offset or the high watermark advances. */
    struct replica_watch watch;
    int64_t next;
    int64_t end;
    int64_t records;
    int64_t failed_reads;
    bool reading;
};

static void read_next_chunk(struct group_load *load);

static void finish_load(struct group_load *load)
{
    struct group_shard *shard = load->shard;
    struct env *env = shard->service->env;
    shard->state = SHARD_ACTIVE;
    enum logger_level level = load->records > 0 ? LOGGER_INFO : LOGGER_DEBUG;
    logger_line(env_logger(env), level,
                "loaded __consumer_offsets-%d as group coordinator (groups: %u, records: %lld)",
                shard->partition, HASH_COUNT(shard->groups), (long long)load->records);
    for (struct group *group = shard->groups; group != NULL; group = group->hh.next) {
        LIST_FOREACH(node, &group->members) {
            /* Each member gets a full session timeout to find the new coordinator. */
            member_renew_session(CONTAINER_OF(node, struct member, node));
        }
    }
    group_load_free(shard);
    group_remove_stale_offsets(shard);
    txn_offsets_warn_open(shard);
}

/* Replays one __consumer_offsets record or transaction marker. Returns false if it is malformed. */
static bool apply_record(struct group_shard *shard, const struct batch *batch,
                         const struct record *record)
{
    if (batch->attributes & BATCH_CONTROL) {
        int16_t type = record_control_type(record->key);
        if (type == CONTROL_COMMIT || type == CONTROL_ABORT) {
            txn_offsets_complete(shard, batch->producer_id, type == CONTROL_COMMIT);
        }
        return type >= 0;
    }
    int64_t txn_producer_id = (batch->attributes & BATCH_TRANSACTIONAL) ? batch->producer_id : -1;
    return group_record_apply(shard, txn_producer_id, record->key.data, record->key.size,
                              record->value.data, record->value.size);
}

static void apply_batch(struct group_load *load, const uint8_t *data, size_t size)
{
    struct group_shard *shard = load->shard;
    const struct logger *logger = env_logger(shard->service->env);
    struct err_text text = {""};
    struct record_iterator iterator;
    if (record_iterator_init(&iterator, data, size, LOAD_BATCH_MAX_BYTES, &text) != ERR_NONE) {
        logger_error(logger, "__consumer_offsets-%d: skipping an unreadable batch: %s",
                     shard->partition, text.text);
        return;
    }
    struct record record;
    while (record_iterator_next(&iterator, &record)) {
        if (record.offset < load->next) {
            continue; /* A batch may begin below the requested offset. */
        }
        load->records++;
        if (!apply_record(shard, &iterator.batch, &record)) {
            logger_error(logger,
                         "__consumer_offsets-%d: skipping a malformed record at offset %lld",
                         shard->partition, (long long)record.offset);
        }
    }
    if (iterator.in.error != ERR_NONE) {
        logger_error(logger,
                     "__consumer_offsets-%d: skipping the rest of a malformed batch at offset %lld",
                     shard->partition, (long long)iterator.batch.base_offset);
    }
    record_iterator_free(&iterator);
}

static void apply_chunk(struct group_load *load, const struct buf *chunk)
{
    size_t position = 0;
    struct batch batch;
    while (position < chunk->size &&
           batch_parse(chunk->data + position, chunk->size - position, &batch, NULL) == ERR_NONE) {
        apply_batch(load, chunk->data + position, batch.size);
        position += batch.size;
    }
    if (position < chunk->size) {
        logger_error(env_logger(load->shard->service->env),
                     "__consumer_offsets-%d: skipping %zu bytes after offset %lld that are not a "
                     "valid batch",
                     load->shard->partition, chunk->size - position, (long long)load->next);
    }
}

static void on_read(struct log_read *read)
{
    struct group_load *load = CONTAINER_OF(read, struct group_load, read);
    load->reading = false;
    /* Release the segment file; the loader uses only the bytes read into memory. */
    env_file_unref(read->file);
    read->file = NULL;
    struct env *env = load->shard->service->env;
    if (read->error != ERR_NONE) {
        bool report = load->failed_reads++ % (LOAD_ERROR_INTERVAL_MS / LOAD_RETRY_MS) == 0;
        logger_line(env_logger(env), report ? LOGGER_ERROR : LOGGER_DEBUG,
                    "cannot load __consumer_offsets-%d at offset %lld: %s (%s); retrying",
                    load->shard->partition, (long long)load->next, read->text.text,
                    err_name(read->error));
        env_timer_after(env, &load->retry, LOAD_RETRY_MS);
        return;
    }
    if (read->bytes != NULL) {
        apply_chunk(load, read->bytes);
    }
    buf_unref(read->bytes);
    read->bytes = NULL;
    /* If the read made no progress, no records remain below limit_offset, so skip to that
     * offset. */
    load->next = read->next_offset > load->next ? read->next_offset : read->limit_offset;
    env_post(env, &load->resume);
}

static void read_next_chunk(struct group_load *load)
{
    struct log *log = replica_log(load->shard->replica);
    if (log == NULL) {
        return; /* The log has failed; groups_resign will cancel the load. */
    }
    if (load->next < log_start(log)) {
        load->next = log_start(log);
    }
    int64_t readable = log_end(log) < load->end ? log_end(log) : load->end;
    bool loaded = load->next >= load->end;
    if (loaded && replica_high_watermark(load->shard->replica) >= load->end) {
        finish_load(load);
        return;
    }
    if (load->next >= readable) {
        replica_watch_cancel(&load->watch);
        replica_watch(load->shard->replica, &load->watch);
        return;
    }
    load->read =
        (struct log_read){.offset = load->next,
                          .limit_offset = readable,
                          .max_bytes = (uint32_t)load->shard->service->config.load_buffer_bytes,
                          .min_one_batch = true,
                          .want_bytes = true,
                          .done = on_read};
    load->reading = true;
    if (log_read(log, &load->read)) {
        on_read(&load->read);
    }
}

static void on_replica_changed(struct replica_watch *watch)
{
    struct group_load *load = CONTAINER_OF(watch, struct group_load, watch);
    env_post(load->shard->service->env, &load->resume);
}

static void on_retry(struct env_timer *timer)
{
    read_next_chunk(CONTAINER_OF(timer, struct group_load, retry));
}

static void on_resume(struct env_post *post)
{
    read_next_chunk(CONTAINER_OF(post, struct group_load, resume));
}

void group_load_start(struct group_shard *shard)
{
    struct log *log = replica_log(shard->replica);
    ASSERT(shard->load == NULL && log != NULL);
    struct group_load *load = mem_zalloc(sizeof *load);
    load->shard = shard;
    load->next = log_start(log);
    load->end = log_assigned_end(log);
    load->retry.fire = on_retry;
    load->watch.fire = on_replica_changed;
    list_init(&load->watch.node);
    env_post_init(&load->resume, on_resume);
    shard->load = load;
    read_next_chunk(load);
}

void group_load_free(struct group_shard *shard)
{
    struct group_load *load = shard->load;
    if (load == NULL) {
        return;
    }
    shard->load = NULL;
    env_timer_cancel(shard->service->env, &load->retry);
    env_post_cancel(shard->service->env, &load->resume);
    replica_watch_cancel(&load->watch);
    if (load->reading) {
        log_read_cancel(&load->read);
    }
    mem_free(load);
}
