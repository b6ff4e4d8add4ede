/* Loads a shard by replaying its partition.
 *
 * Happy path: the loader reads up to the log end offset at the time of election, in chunks of
 * load_buffer_bytes, waiting for batches that are still being written, and replays each chunk in
 * slices. The shard becomes active once the high watermark reaches that offset. Suppose that the
 * log ends with a group's offset 200, which no other replica has yet. If the shard returned 200
 * now, and this broker then failed, the next coordinator would go back to the offset before it.
 *
 * Failure modes: a failed read is logged and retried. */
#include "broker/coordinator/runtime/runtime_internal.h"
#include "broker/metadata/internal_topics.h"
#include "broker/metrics/counters.h"

enum { LOAD_RETRY_MS = 100, LOAD_ERROR_INTERVAL_MS = 60000 };

struct shard_load {
    struct log_read read;
    struct coordinator_shard *shard;
    struct env_timer retry;
    struct env_post resume;
    struct turn replay;
    size_t position; /* The bytes of read.bytes that have been replayed. */
    /* Resumes the load when the log end offset or the high watermark advances. */
    struct replica_watch watch;
    int64_t next;
    int64_t end;
    int64_t records;
    int64_t started_ms;
    int64_t failed_reads;
    bool reading;
    bool replaying;
};

static void record_load_time(const struct coordinator *coordinator, int64_t duration_ms)
{
    static const enum metric metrics[] = {[COORDINATOR_GROUP] = METRIC_GROUP_LOAD_TIME,
                                          [COORDINATOR_TRANSACTION] = METRIC_TRANSACTION_LOAD_TIME,
                                          [COORDINATOR_SHARE] = METRIC_SHARE_LOAD_TIME};
    const struct internal_topic *topic = internal_topic_by_name(coordinator->machine->topic);
    if (topic != NULL && coordinator->env->counters != NULL) {
        int64_t *longest_ms = &coordinator->env->counters->totals[metrics[topic->type]];
        *longest_ms = MAX(*longest_ms, duration_ms);
    }
}

static void finish_load(struct shard_load *load)
{
    struct coordinator_shard *shard = load->shard;
    struct coordinator *coordinator = shard->coordinator;
    env_log(coordinator->env, load->records > 0 ? LOGGER_INFO : LOGGER_DEBUG,
            "loaded %s-%d as coordinator in %lld ms (records: %lld)", coordinator->machine->topic,
            shard->partition, (long long)(env_now_ms(coordinator->env) - load->started_ms),
            (long long)load->records);
    record_load_time(coordinator, env_now_ms(coordinator->env) - load->started_ms);
    shard_load_free(shard);
    shard->state = SHARD_ACTIVE;
    coordinator->machine->loaded(shard);
}

static void replay_chunk(struct turn *turn)
{
    struct shard_load *load = CONTAINER_OF(turn, struct shard_load, replay);
    struct env *env = load->shard->coordinator->env;
    struct log_read *read = &load->read;
    size_t size = read->bytes != NULL ? read->bytes->size : 0;
    struct batch batch;
    while (load->position < size) {
        const uint8_t *data = read->bytes->data + load->position;
        if (scheduler_turn_is_over(env)) {
            scheduler_request_turn(env, NULL, turn);
            return;
        }
        if (batch_parse(data, size - load->position, &batch, NULL) != ERR_NONE) {
            env_error(env,
                      "%s-%d: skipping %zu bytes after offset %lld that are not a "
                      "valid batch",
                      load->shard->coordinator->machine->topic, load->shard->partition,
                      size - load->position, (long long)load->next);
            break;
        }
        load->records += shard_replay_batch(load->shard, data, batch.size, load->next);
        load->position += batch.size;
    }
    RELEASE_AND_NULL(buf_unref, read->bytes);
    load->replaying = false;
    /* If the read made no progress, no records remain below limit_offset, so skip to that
     * offset. */
    load->next = read->next_offset > load->next ? read->next_offset : read->limit_offset;
    env_post(env, &load->resume);
}

static void on_read(struct log_read *read)
{
    struct shard_load *load = CONTAINER_OF(read, struct shard_load, read);
    load->reading = false;
    /* Release the segment file; the loader uses only the bytes read into memory. */
    RELEASE_AND_NULL(env_file_unref, read->file);
    struct env *env = load->shard->coordinator->env;
    if (read->error != ERR_NONE) {
        bool report = read->error != ERR_BUSY &&
                      load->failed_reads++ % (LOAD_ERROR_INTERVAL_MS / LOAD_RETRY_MS) == 0;
        env_log(env, report ? LOGGER_ERROR : LOGGER_DEBUG,
                "cannot load %s-%d at offset %lld: %s (%s); retrying",
                load->shard->coordinator->machine->topic, load->shard->partition,
                (long long)load->next, read->text.text, err_name(read->error));
        env_timer_after(env, &load->retry, LOAD_RETRY_MS);
        return;
    }
    load->replaying = true;
    load->position = 0;
    scheduler_request_turn(env, NULL, &load->replay);
}

static void read_next_chunk(struct shard_load *load)
{
    struct log *log = replica_log(load->shard->replica);
    if (log == NULL) {
        return; /* The log has failed; coordinator_resign will cancel the load. */
    }
    load->next = MAX(load->next, log_start(log));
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
                          .max_bytes = (uint32_t)load->shard->coordinator->load_buffer_bytes,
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
    struct shard_load *load = CONTAINER_OF(watch, struct shard_load, watch);
    env_post(load->shard->coordinator->env, &load->resume);
}

static void on_retry(struct env_timer *timer)
{
    read_next_chunk(CONTAINER_OF(timer, struct shard_load, retry));
}

static void on_resume(struct env_post *post)
{
    read_next_chunk(CONTAINER_OF(post, struct shard_load, resume));
}

void shard_load_start(struct coordinator_shard *shard)
{
    struct log *log = replica_log(shard->replica);
    ASSERT(shard->load == NULL && log != NULL);
    struct shard_load *load = MEM_NEW(struct shard_load, .shard = shard);
    load->started_ms = env_now_ms(shard->coordinator->env);
    load->next = log_start(log);
    load->end = log_assigned_end(log);
    load->replay =
        (struct turn){.run = replay_chunk, .activity = shard->coordinator->machine->topic};
    load->retry.fire = on_retry;
    load->watch.fire = on_replica_changed;
    list_init(&load->watch.node);
    env_post_init(&load->resume, on_resume);
    shard->load = load;
    read_next_chunk(load);
}

void shard_load_free(struct coordinator_shard *shard)
{
    struct shard_load *load = shard->load;
    if (load == NULL) {
        return;
    }
    shard->load = NULL;
    env_timer_cancel(shard->coordinator->env, &load->retry);
    env_post_cancel(shard->coordinator->env, &load->resume);
    replica_watch_cancel(&load->watch);
    if (load->reading) {
        log_read_cancel(&load->read);
    }
    if (load->replaying) {
        scheduler_cancel_turn(&load->replay);
        buf_unref(load->read.bytes);
    }
    mem_free(load);
}
