/* Writes coordinator records to __consumer_offsets. Each write is one batch with acks=all.
 *
 * Failure modes: `done` receives a Kafka error code if the append fails, leadership is lost or
 * offsets.commit.timeout.ms expires. After a timeout the record may still be committed, and the
 * next load would then apply it. */
#include "broker/coordinator/group_internal.h"
#include "common/base/assert.h"
#include "common/base/mem.h"
#include "common/wire/batch.h"

enum { STORE_BATCH_BYTES = 256 << 10 };

static void complete_write(struct group_write *write, int16_t error)
{
    env_timer_cancel(write->shard->service->env, &write->timeout);
    list_remove(&write->node);
    write->done(write, error);
    write->free_extra(write->extra);
    mem_free(write->group_id);
    mem_free(write);
}

static void on_appended(struct replica_append *append)
{
    complete_write(CONTAINER_OF(append, struct group_write, append), append->error);
}

static void on_timeout(struct env_timer *timer)
{
    struct group_write *write = CONTAINER_OF(timer, struct group_write, timeout);
    replica_append_cancel(&write->append);
    complete_write(write, KAFKA_REQUEST_TIMED_OUT);
}

static struct buf *build_batch(struct group_shard *shard, const struct group_record *records,
                               int count)
{
    struct batch_builder builder;
    batch_builder_init(&builder);
    for (int i = 0; i < count; i++) {
        struct wire_bytes key = {records[i].key.data, (int32_t)records[i].key.size};
        struct wire_bytes value = {records[i].value.data, (int32_t)records[i].value.size};
        if (records[i].value.size == 0) {
            value.size = -1;
        }
        batch_builder_add(&builder, env_wall_ms(shard->service->env), key, value, NULL, 0);
    }
    struct bytes bytes = {0};
    enum err error = batch_build(&builder, &bytes, NULL);
    ASSERT(error == ERR_NONE); /* Building an uncompressed batch cannot fail. */
    struct buf *buf = buf_copy(bytes.data, bytes.size);
    bytes_free(&bytes);
    batch_builder_free(&builder);
    return buf;
}

static bool append_all(struct group_write *write, const struct group_record *records, int count)
{
    struct replica *replica = write->shard->replica;
    if (count == 0) {
        return replica_await_replication(replica, &write->append);
    }
    struct buf *buf = build_batch(write->shard, records, count);
    bool completed = replica_append(replica, buf, 0, buf->size, -1, &write->append);
    buf_unref(buf);
    return completed;
}

bool group_store(struct group_shard *shard, const char *group_id, struct group_record *records,
                 int count, void (*done)(struct group_write *write, int16_t error), void *extra,
                 void (*free_extra)(void *extra))
{
    ASSERT(count >= 0 && shard->state == SHARD_ACTIVE);
    struct group_write *write = mem_zalloc(sizeof *write);
    write->shard = shard;
    write->group_id = mem_strdup(group_id);
    write->done = done;
    write->extra = extra;
    write->free_extra = free_extra;
    write->append.done = on_appended;
    write->timeout.fire = on_timeout;
    list_push(&shard->writes, &write->node);
    if (append_all(write, records, count)) {
        write->rejected = true;
        complete_write(write, write->append.error);
        return false;
    }
    env_timer_after(shard->service->env, &write->timeout, shard->service->config.commit_timeout_ms);
    return true;
}

void group_store_state(struct group *group, void (*done)(struct group_write *, int16_t),
                       void *extra)
{
    struct group_record record = {0};
    group_record_of_group(group, &record);
    group_store(group->shard, group->id, &record, 1, done, extra, mem_free);
    group_record_free(&record);
}

/* Returns how many records from the start of `records` go into one batch; at least 1. */
static int batch_record_count(const struct group_record *records, size_t count)
{
    size_t bytes = 0;
    int n = 0;
    while ((size_t)n < count && (n == 0 || bytes < STORE_BATCH_BYTES)) {
        bytes += records[n].key.size + records[n].value.size;
        n++;
    }
    return n;
}

struct group_removals {
    struct group_call *call; /* The delete request, or NULL once its client has disconnected. */
    int waiting;
};

struct removal_batch {
    /* The request that waits for this batch of tombstones, or NULL if there is none. */
    struct group_removals *removals;
    int16_t *error;
};

struct group_removals *group_removals_begin(struct group_call *call)
{
    struct group_removals *removals = mem_zalloc(sizeof *removals);
    removals->waiting = 1;
    group_call_delay(call, &removals->call);
    return removals;
}

void group_removals_end(struct group_removals *removals)
{
    if (--removals->waiting > 0) {
        return;
    }
    if (removals->call != NULL) {
        group_call_done(removals->call);
    }
    mem_free(removals);
}

static void on_removed(struct group_write *write, int16_t error)
{
    const struct removal_batch *batch = write->extra;
    if (error != KAFKA_NONE) {
        logger_warn(env_logger(write->shard->service->env),
                    "group %s: cannot commit tombstones to __consumer_offsets: %s", write->group_id,
                    kafka_error_name(error));
    }
    if (batch->removals == NULL) {
        return;
    }
    if (batch->removals->call != NULL && error != KAFKA_NONE) {
        *batch->error = group_store_error(error);
    }
    group_removals_end(batch->removals);
}

bool group_store_removal(struct group_shard *shard, const char *group_id,
                         struct group_record *records, size_t count,
                         struct group_removals *removals, int16_t *error)
{
    for (size_t i = 0; i < count;) {
        struct removal_batch *batch = mem_zalloc(sizeof *batch);
        batch->removals = removals;
        batch->error = error;
        if (removals != NULL) {
            removals->waiting++;
        }
        int n = batch_record_count(&records[i], count - i);
        if (!group_store(shard, group_id, &records[i], n, on_removed, batch, mem_free)) {
            return false;
        }
        i += (size_t)n;
    }
    return true;
}

void group_await_writes(struct group_shard *shard, struct group_removals *removals, int16_t *error)
{
    struct removal_batch *batch = mem_zalloc(sizeof *batch);
    batch->removals = removals;
    batch->error = error;
    removals->waiting++;
    (void)group_store(shard, "(any)", NULL, 0, on_removed, batch, mem_free);
}

int16_t group_store_error(int16_t error)
{
    switch (error) {
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
    case KAFKA_NOT_ENOUGH_REPLICAS:
    case KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND:
    case KAFKA_REQUEST_TIMED_OUT:
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    case KAFKA_NOT_LEADER_OR_FOLLOWER:
    case KAFKA_KAFKA_STORAGE_ERROR:
        return KAFKA_NOT_COORDINATOR;
    case KAFKA_MESSAGE_TOO_LARGE:
    case KAFKA_RECORD_LIST_TOO_LARGE:
    case KAFKA_INVALID_FETCH_SIZE:
        return KAFKA_UNKNOWN_SERVER_ERROR;
    default:
        return error;
    }
}

void group_cancel_writes(struct group_shard *shard, int16_t error)
{
    while (!list_empty(&shard->writes)) {
        struct group_write *write = CONTAINER_OF(shard->writes.next, struct group_write, node);
        replica_append_cancel(&write->append);
        complete_write(write, error);
    }
}
