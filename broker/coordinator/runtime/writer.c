/* Appends a state machine's records with acks=all, and waits for their commit.
 *
 * While the leader is paused for a handover, records are replayed at the offsets that they will
 * get, and deferred. If the leader resumes, they are appended before anything else. Otherwise the
 * shard is unloaded, and they are discarded with its state.
 *
 * A round of syncs and fetches costs far more than the records in it. A busy coordinator therefore
 * collects records in one shared batch for each shard, and appends those batches together.
 *
 * Known limit: a tenant that floods the transaction coordinator, or lists everything without a
 * pause, adds a few milliseconds to other clients' worst latencies, unless it has a request
 * quota. */
#include "broker/coordinator/runtime/runtime_internal.h"
#include "broker/memory/account.h"
#include "common/wire/kafka_error.h"

enum {
    FULL_BATCH_BYTES = 256 << 10,
    SHARED_BATCH_BYTES = 16 << 10,
    INITIAL_BUFFER_BYTES = 1 << 10
};
/* An adaptive linger begins if this many requests wait, and lasts for at most this long. */
enum { ADAPTIVE_MIN_WAITS = 8, ADAPTIVE_MAX_MS = 25 };
enum { PENDING_BYTES_MAX = 1 << 20 /* For each shard; one more batch may exceed it. */ };

struct pending_batches {
    struct coordinator_shard *shard;
    struct replica_watch pause_end;
    struct buf **items;
    size_t count;
    size_t capacity;
    size_t bytes;
    int64_t start_offset;
    int64_t end_offset;
};

struct shared_batch {
    struct coordinator_batch batch;
    struct list waits;
};

struct coordinator_batch coordinator_batch_of(struct coordinator_shard *shard)
{
    struct coordinator_batch batch = {.shard = shard};
    batch_builder_init(&batch.builder);
    return batch;
}

void coordinator_batch_set_producer(struct coordinator_batch *batch, int64_t producer_id,
                                    int16_t producer_epoch)
{
    batch->builder.flags = BATCH_TRANSACTIONAL;
    batch->builder.producer_id = producer_id;
    batch->builder.producer_epoch = producer_epoch;
    batch->builder.base_sequence = 0;
}

/* Without a usable log, the result is a placeholder, because every append then fails anyway. */
size_t coordinator_max_batch_bytes(const struct coordinator_shard *shard)
{
    const struct log *log = shard->state == SHARD_ACTIVE ? replica_log(shard->replica) : NULL;
    return log != NULL ? (size_t)log_configuration(log)->max_message_bytes : FULL_BATCH_BYTES;
}

/* The ratio bounds the time that one request can make the event loop spend on compression. */
size_t coordinator_max_uncompressed_bytes(const struct coordinator_shard *shard)
{
    enum { COMPRESSION_RATIO_MAX = 16 };
    size_t bytes = coordinator_max_batch_bytes(shard);
    if (shard->coordinator->codec == BATCH_NONE || bytes >= DECOMPRESSED_BATCH_MAX_BYTES) {
        return bytes;
    }
    return MIN(bytes * COMPRESSION_RATIO_MAX, DECOMPRESSED_BATCH_MAX_BYTES);
}

/* Starts a buffer at a size that holds most batches, which saves about five reallocations. */
static void allocate_initial_buffer(struct bytes *buffer)
{
    if (buffer->data == NULL) {
        *buffer = (struct bytes){mem_alloc(INITIAL_BUFFER_BYTES), 0, INITIAL_BUFFER_BYTES};
    }
}

void coordinator_batch_add(struct coordinator_batch *batch, int16_t type,
                           const struct wire_message *key_schema, const void *key,
                           const struct wire_message *value_schema, int16_t value_version,
                           const void *value)
{
    /* Every record repeats its group ID, so the records can be far larger than their request. A
     * batch stops growing once the log is certain to reject it. */
    if (batch->builder.count > 0 &&
        batch_builder_size(&batch->builder) > coordinator_max_uncompressed_bytes(batch->shard)) {
        batch->encoding_failed = true;
        batch->omitted_count++;
        return;
    }
    struct wire_out *out = &batch->scratch;
    allocate_initial_buffer(&out->bytes);
    allocate_initial_buffer(&batch->builder.records.bytes);
    out->bytes.size = 0;
    wire_put_i16(out, type);
    batch->encoding_failed |= wire_encode(key_schema, 0, key, out) != ERR_NONE;
    int32_t key_size = (int32_t)out->bytes.size;
    int32_t value_size = -1;
    if (value != NULL) {
        wire_put_i16(out, value_version);
        batch->encoding_failed |= wire_encode(value_schema, value_version, value, out) != ERR_NONE;
        value_size = (int32_t)out->bytes.size - key_size;
    }
    uint8_t id[sizeof(int64_t)];
    int64_t owner_id = value != NULL ? memory_owner_id(batch->account) : 0;
    wire_store_be(id, (uint64_t)owner_id, sizeof id);
    struct record_header owner = {wire_str(OWNER_HEADER), {id, sizeof id}};
    batch_builder_add(&batch->builder, env_timestamp_ms(batch->shard->coordinator->env),
                      (struct wire_bytes){out->bytes.data, key_size},
                      (struct wire_bytes){out->bytes.data + key_size, value_size}, &owner,
                      owner_id != 0);
}

bool coordinator_batch_is_full(const struct coordinator_batch *batch)
{
    size_t size = batch_builder_size(&batch->builder);
    return size >= FULL_BATCH_BYTES || size >= coordinator_max_batch_bytes(batch->shard) / 2;
}

void coordinator_batch_discard(struct coordinator_batch *batch)
{
    batch_builder_free(&batch->builder);
    wire_out_free(&batch->scratch);
    *batch = coordinator_batch_of(batch->shard);
}

/* Maps a replica's error to one that makes a client retry or find the new coordinator. */
static enum kafka_error coordinator_error(enum kafka_error error)
{
    switch (error) {
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_NOT_ENOUGH_REPLICAS:
    case KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    case KAFKA_NOT_LEADER_OR_FOLLOWER:
    case KAFKA_KAFKA_STORAGE_ERROR:
        return KAFKA_NOT_COORDINATOR;
    case KAFKA_RECORD_LIST_TOO_LARGE:
        return KAFKA_MESSAGE_TOO_LARGE;
    default:
        return error;
    }
}

void wait_complete(struct coordinator_wait *wait, enum kafka_error error)
{
    coordinator_wait_cancel(wait);
    wait->done(wait, error);
}

static void on_committed(struct replica_append *append)
{
    wait_complete(CONTAINER_OF(append, struct coordinator_wait, append),
                  coordinator_error(append->error));
}

int64_t coordinator_end_offset(const struct coordinator_shard *shard)
{
    if (shard->pending != NULL) {
        return shard->pending->end_offset;
    }
    const struct log *log = replica_log(shard->replica);
    return log != NULL ? log_assigned_end(log) : -1;
}

static enum kafka_error append_batch(struct coordinator_shard *shard, struct buf *buf)
{
    struct replica_append append = {.done = on_committed, .from_coordinator = true};
    (void)replica_append(shard->replica, buf, 0, buf->size, -1, &append);
    replica_append_cancel(&append); /* Callers wait with coordinator_await. */
    return append.error;
}

void shard_drop_pending(struct coordinator_shard *shard)
{
    if (shard->pending != NULL) {
        replica_watch_cancel(&shard->pending->pause_end);
        FOR_EACH_ITEM(buf, *shard->pending) {
            buf_unref(*buf);
        }
        mem_free((void *)shard->pending->items);
        MEM_FREE_AND_NULL(shard->pending);
    }
}

static void await_new_records(struct coordinator_shard *shard, struct list *waits)
{
    LIST_FOREACH_ENTRY(wait, waits, struct coordinator_wait, node) {
        replica_append_cancel(&wait->append);
        bool is_final = replica_await_replication(shard->replica, &wait->append);
        ASSERT(!is_final); /* The high watermark is below the new records. */
    }
}

static void append_pending(struct replica_watch *watch)
{
    struct pending_batches *pending = CONTAINER_OF(watch, struct pending_batches, pause_end);
    struct coordinator_shard *shard = pending->shard;
    ASSERT(log_assigned_end(replica_log(shard->replica)) == pending->start_offset);
    enum kafka_error error = KAFKA_NONE;
    for (size_t i = 0; i < pending->count && error == KAFKA_NONE; i++) {
        error = append_batch(shard, pending->items[i]);
    }
    ASSERT(error != KAFKA_NONE ||
           log_assigned_end(replica_log(shard->replica)) == pending->end_offset);
    shard_drop_pending(shard);
    if (error != KAFKA_NONE) {
        env_info(shard->coordinator->env,
                 "loading %s-%d again: the records that a handover held were rejected with %s",
                 shard->coordinator->machine->topic, shard->partition, kafka_error_name(error));
        shard->reload(shard->coordinator, shard->replica);
        return;
    }
    await_new_records(shard, &shard->waits);
}

/* Keeps a batch for the end of a handover's pause. The batch is replayed at once, so if the log
 * rejected it later, the whole shard would have to be loaded again. The two rejections that a
 * client can cause, an oversized batch and a fenced producer, are therefore checked here. */
static enum kafka_error defer_batch(const struct coordinator_batch *batch, struct buf *buf,
                                    int32_t record_count)
{
    struct coordinator_shard *shard = batch->shard;
    const struct log *log = replica_log(shard->replica);
    if (buf->size > coordinator_max_batch_bytes(shard)) {
        return KAFKA_MESSAGE_TOO_LARGE;
    }
    if (batch->builder.producer_id >= 0 &&
        batch->builder.producer_epoch < log_find_producer(log, batch->builder.producer_id).epoch) {
        return KAFKA_INVALID_PRODUCER_EPOCH;
    }
    if (shard->pending == NULL) {
        shard->pending =
            MEM_NEW(struct pending_batches, .shard = shard, .pause_end.fire = append_pending,
                    .start_offset = log_assigned_end(log), .end_offset = log_assigned_end(log));
        replica_defer_write(shard->replica, &shard->pending->pause_end, true);
    }
    struct pending_batches *pending = shard->pending;
    if (pending->bytes >= PENDING_BYTES_MAX) {
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    batch_set_base_offset(buf->data, pending->end_offset);
    pending->end_offset += record_count;
    pending->bytes += buf->size;
    *MEM_PUSH(pending->items, pending->count, pending->capacity) = buf_ref(buf);
    return KAFKA_NONE;
}

static enum kafka_error fail_append(const struct coordinator_batch *batch, enum kafka_error error,
                                    size_t size)
{
    batch->shard->append_error = error;
    batch->shard->append_bytes = (int64_t)size;
    return coordinator_error(error);
}

static enum kafka_error append_and_replay(struct coordinator_batch *batch)
{
    struct coordinator_shard *shard = batch->shard;
    if (shard->state != SHARD_ACTIVE) {
        return fail_append(batch, KAFKA_NOT_COORDINATOR, 0);
    }
    size_t size = batch_builder_size(&batch->builder);
    /* A larger batch stays uncompressed, because the loader refuses to decompress that much. */
    batch->builder.codec =
        size <= DECOMPRESSED_BATCH_MAX_BYTES ? shard->coordinator->codec : BATCH_NONE;
    if (batch->encoding_failed || size > coordinator_max_uncompressed_bytes(shard)) {
        /* Omitted records are taken to have the average size of the others. */
        size += size * (size_t)batch->omitted_count / (size_t)MAX(batch->builder.count, 1);
        return fail_append(batch, KAFKA_MESSAGE_TOO_LARGE, size);
    }
    int32_t record_count = batch->builder.count; /* batch_build() resets the builder. */
    struct bytes bytes = bytes_for_buf(batch->builder.codec == BATCH_NONE ? size : 0);
    if (batch_build(&batch->builder, &bytes, NULL) != ERR_NONE) {
        bytes_free(&bytes);
        return fail_append(batch, KAFKA_MESSAGE_TOO_LARGE, size);
    }
    struct buf *buf = buf_from_bytes(&bytes);
    size = buf->size;
    enum kafka_error error = replica_is_paused(shard->replica)
                                 ? defer_batch(batch, buf, record_count)
                                 : append_batch(shard, buf);
    if (error == KAFKA_NONE && !batch->already_applied) {
        /* Replay may delete the group or transactional ID that holds the caller's reference to the
         * account, so the replay takes its own. */
        struct memory_account *outer = shard->replay_account;
        shard->replay_account = memory_account_ref(batch->account);
        coordinator_replay_appended(shard, buf);
        memory_account_unref(shard->replay_account);
        shard->replay_account = outer;
    }
    buf_unref(buf);
    return error == KAFKA_NONE ? KAFKA_NONE : fail_append(batch, error, size);
}

/* Moves the shared batch's waits to `waits`. */
static void free_shared(struct coordinator_shard *shard, struct list *waits)
{
    list_splice(waits, &shard->shared->waits);
    coordinator_batch_discard(&shard->shared->batch);
    MEM_FREE_AND_NULL(shard->shared);
}

/* Returns false if the log has rejected the batch. Its waits then fail through their timers,
 * because their callbacks must not run within another request's append. */
static bool append_shared(struct coordinator_shard *shard)
{
    struct shared_batch *shared = shard->shared;
    if (shared == NULL) {
        return true;
    }
    bool is_accepted = append_and_replay(&shared->batch) == KAFKA_NONE;
    shard->coordinator->machine->shared_batch_ended(
        shard, is_accepted ? coordinator_end_offset(shard) - 1 : -1);
    if (!is_accepted) {
        LIST_FOREACH_ENTRY(wait, &shared->waits, struct coordinator_wait, node) {
            env_timer_after(shard->coordinator->env, &wait->timeout, 0);
        }
    } else if (shard->pending == NULL) {
        await_new_records(shard, &shared->waits);
    }
    free_shared(shard, is_accepted ? &shard->waits : &shard->rejected_waits);
    return is_accepted;
}

static void on_linger_end(struct env_timer *timer)
{
    struct coordinator *coordinator = CONTAINER_OF(timer, struct coordinator, linger);
    coordinator->lingering_count = 0;
    for (struct coordinator_shard *shard = coordinator->shards; shard != NULL;
         shard = shard->hh.next) {
        (void)append_shared(shard);
    }
}

/* Counts the waits for a commit, and ends an adaptive linger once the requests from before it have
 * been answered. One slow partition must not delay all others, so a few may remain: with 32
 * requests in shared batches, the linger ends when at most 2 earlier ones still wait. */
static void count_waits(struct coordinator *coordinator, int change)
{
    coordinator->wait_count += change;
    int64_t lingering = coordinator->lingering_count;
    int64_t earlier = coordinator->wait_count - lingering;
    if (coordinator->linger_ms < 0 && lingering > 0 && earlier <= lingering / 16) {
        env_timer_after(coordinator->env, &coordinator->linger, 0);
    }
}

/* While eight or more requests wait for a slow partition of __consumer_offsets, this broker's other
 * commits take up to 25 ms longer. group.coordinator.append.linger.ms=0 and a restart avoid
 * that. */
struct coordinator_batch *coordinator_shared_batch(struct coordinator_shard *shard, size_t bytes)
{
    struct coordinator *coordinator = shard->coordinator;
    bool is_adaptive = coordinator->linger_ms < 0;
    ASSERT(shard->state == SHARD_ACTIVE);
    bytes += shard->shared != NULL ? batch_builder_size(&shard->shared->batch.builder) : 0;
    if (bytes > SHARED_BATCH_BYTES || bytes > coordinator_max_batch_bytes(shard) / 2) {
        return NULL;
    }
    if (shard->shared == NULL) {
        if (coordinator->linger_ms == 0 ||
            (is_adaptive && coordinator->wait_count < ADAPTIVE_MIN_WAITS)) {
            return NULL;
        }
        shard->shared = MEM_NEW(struct shared_batch, .batch = coordinator_batch_of(shard));
        shard->shared->batch.already_applied = true;
        shard->shared->batch.builder.records.bytes =
            (struct bytes){mem_alloc(SHARED_BATCH_BYTES), 0, SHARED_BATCH_BYTES};
        list_init(&shard->shared->waits);
    }
    if (!env_timer_armed(&coordinator->linger)) {
        coordinator->linger.fire = on_linger_end;
        env_timer_after(coordinator->env, &coordinator->linger,
                        is_adaptive ? ADAPTIVE_MAX_MS : coordinator->linger_ms);
    }
    return &shard->shared->batch;
}

enum kafka_error coordinator_append(struct coordinator_batch *batch)
{
    enum kafka_error error = KAFKA_NONE;
    if (batch->builder.count > 0) {
        /* The shared batch goes first, because the handler has already seen its effects. If a
         * lingering commit of offset 200 followed a later commit of 300 in the log, the next
         * coordinator would load 200. */
        error = append_shared(batch->shard) ? append_and_replay(batch)
                                            : KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    coordinator_batch_discard(batch);
    return error;
}

static void on_timeout(struct env_timer *timer)
{
    wait_complete(CONTAINER_OF(timer, struct coordinator_wait, timeout),
                  KAFKA_COORDINATOR_NOT_AVAILABLE);
}

void coordinator_await(struct coordinator_shard *shard, struct coordinator_wait *wait)
{
    ASSERT(wait->shard == NULL);
    wait->append.done = on_committed;
    wait->timeout.fire = on_timeout;
    /* The high watermark says nothing about records that are not in the log yet. With a commit in
     * the shared batch, the log can be fully replicated, and a crash would still lose that commit.
     * Such a wait begins to watch the log when its batch is appended (await_new_records). */
    bool is_in_log = shard->pending == NULL && shard->shared == NULL;
    if (shard->state != SHARD_ACTIVE) {
        wait->done(wait, KAFKA_NOT_COORDINATOR);
    } else if (is_in_log && replica_await_replication(shard->replica, &wait->append)) {
        on_committed(&wait->append);
    } else {
        wait->shard = shard;
        shard->coordinator->lingering_count += shard->shared != NULL;
        count_waits(shard->coordinator, 1);
        list_push(shard->shared != NULL ? &shard->shared->waits : &shard->waits, &wait->node);
        env_timer_after(shard->coordinator->env, &wait->timeout,
                        shard->coordinator->commit_timeout_ms);
    }
}

void coordinator_wait_cancel(struct coordinator_wait *wait)
{
    if (wait->shard != NULL) {
        replica_append_cancel(&wait->append);
        env_timer_cancel(wait->shard->coordinator->env, &wait->timeout);
        list_remove(&wait->node);
        if (wait->read_number == 0) {
            count_waits(wait->shard->coordinator, -1);
        }
        wait->read_number = 0;
        wait->shard = NULL;
    }
}

void shard_fail_waits(struct coordinator_shard *shard, enum kafka_error error)
{
    list_splice(&shard->waits, &shard->rejected_waits);
    if (shard->shared != NULL) {
        free_shared(shard, &shard->waits);
    }
    while (!list_empty(&shard->waits)) {
        wait_complete(CONTAINER_OF(shard->waits.next, struct coordinator_wait, node), error);
    }
}
