/* Leader appends, and the list of appends that wait for their acknowledgement. */
#include "broker/metrics/counters.h"
#include "broker/replica/leader/disk_full_handoff.h"
#include "broker/replica/state/new_partition.h"
#include "broker/replica/replica_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/mirror.h"

const char *const replica_mirror_message =
    "the topic is a read-only mirror of another cluster; write to that cluster, or run `barnabas "
    "mirror promote` or `barnabas mirror failover` first";

bool replica_is_mirror(const struct replica *replica)
{
    /* A promotion applies before a metadata update reaches the replica, because `barnabas mirror
     * failover` reports success as soon as the leader's DescribeConfigs omits the setting. */
    const struct image *next = replica->settings->is_mirror ? replica->manager->update.image : NULL;
    const struct image_topic *topic =
        next != NULL ? image_topic_by_id(next, &replica->key.topic_id) : NULL;
    return topic == NULL ? replica->settings->is_mirror
                         : image_config_value(next, IMAGE_RESOURCE_TOPIC, topic->name,
                                              MIRROR_SOURCE_SETTING) != NULL;
}

static const char *wrong_kind_message(const struct replica_append *append)
{
    return append->from_mirror ? "the topic is not a mirror topic, or has been promoted, so a "
                                 "mirror cannot append to it"
                               : replica_mirror_message;
}

static bool reject_append(struct replica_append *append, enum kafka_error error,
                          const char *message)
{
    append->error = error;
    append->message = message;
    append->base_offset = -1;
    return true;
}

/* Adds the append to the list of appends that wait to be acknowledged, which is sorted by offset.
 * The search starts at the tail, because only a producer's retry of an older batch sorts
 * earlier. */
static void delay_append(struct replica *replica, struct replica_append *append)
{
    struct list *appends =
        append->wait_high_watermark ? &replica->replicating_appends : &replica->local_appends;
    struct list *before = appends;
    while (before->prev != appends) {
        struct replica_append *other = CONTAINER_OF(before->prev, struct replica_append, node);
        if (other->wait_offset <= append->wait_offset) {
            break;
        }
        before = before->prev;
    }
    list_push(before, &append->node);
}

/* Resets the result fields of `append`. Returns KAFKA_NONE if this broker leads the partition and
 * can accept appends, or else the Kafka error code. */
static enum kafka_error init_append(struct replica *replica, struct replica_append *append)
{
    ASSERT(append->done != NULL);
    list_init(&append->node);
    append->replica = replica;
    append->error = KAFKA_NONE;
    append->message = NULL;
    append->log_append_time_ms = -1;
    append->log_start_offset = -1;
    return replica_check(replica, -1, true);
}

static void count_append(struct replica *replica, const struct log_append_result *result,
                         const uint8_t *data, size_t size)
{
    if (result->duplicate) {
        return;
    }
    struct counters *counters = replica->manager->env->counters;
    /* A mirror's first placeholder may cover billions of offsets. */
    int64_t records = replica_is_mirror(replica) ? mirror_count_batches(data, size).records
                                                 : result->last_offset - result->base_offset + 1;
    replica_note_change(replica, &replica->manager->traffic_samples, &replica->bytes_in_trail,
                        replica->traffic.bytes_in);
    replica->traffic.bytes_in += (int64_t)size;
    replica->traffic.records_in += records;
    replica_mark_changed(replica);
    counters_add_topic(counters, &replica->key.topic_id, METRIC_BYTES_IN, (int64_t)size);
    counters_add_topic(counters, &replica->key.topic_id, METRIC_MESSAGES_IN, records);
}

/* A producer may reach a new leader before it retries a batch that the old one rejected.
 * OUT_OF_ORDER_SEQUENCE_NUMBER would make librdkafka fail, or duplicate its unacknowledged batches
 * (api/producer_sequence_guard.c). */
static bool expects_retries(const struct replica *replica)
{
    enum { RETRIES_MS = 3000 };
    return !new_partition_has_first_leader(replica) && replica->replica_count > 1 &&
           env_now_ms(replica->manager->env) - replica->epoch_start_ms < RETRIES_MS;
}

static struct log_append_result append_to_log(struct replica *replica, struct buf *buf,
                                              size_t offset, size_t size,
                                              const struct replica_append *append)
{
    struct log_append_result result = {0};
    log_set_has_followers(replica->log, replica->replica_count > 1);
    if (append->from_coordinator) {
        log_append_as_coordinator(replica->log, buf, offset, size, replica->leader_epoch, &result);
    } else if (append->from_mirror) {
        log_append_mirrored(replica->log, buf, offset, size, replica->leader_epoch, &result);
    } else {
        log_append_for_client(replica->log, buf, offset, size, replica->leader_epoch,
                              append->account, &result);
    }
    return result;
}

bool replica_append(struct replica *replica, struct buf *buf, size_t offset, size_t size,
                    int16_t acks, struct replica_append *append)
{
    ASSERT(acks >= -1 && acks <= 1);
    ASSERT(!replica_is_paused(replica));
    enum kafka_error error = init_append(replica, append);
    if (error != KAFKA_NONE) {
        return reject_append(append, error, NULL);
    }
    if (append->from_mirror != replica_is_mirror(replica)) {
        return reject_append(append, MIRROR_ERROR_WRONG_KIND, wrong_kind_message(append));
    }
    if (replica_is_isolated(replica)) {
        return reject_append(append, KAFKA_NOT_LEADER_OR_FOLLOWER, NULL);
    }
    if (acks == -1 && replica->isr.count < replica_min_isr(replica)) {
        return reject_append(append, KAFKA_NOT_ENOUGH_REPLICAS, NULL);
    }
    if (hung_disk_blocks_append(replica)) {
        return reject_append(append, KAFKA_KAFKA_STORAGE_ERROR,
                             "the leader's disk does not respond; retry later");
    }
    struct log_append_result result = append_to_log(replica, buf, offset, size, append);
    if (result.error == KAFKA_OUT_OF_ORDER_SEQUENCE_NUMBER && expects_retries(replica)) {
        return reject_append(append, KAFKA_NOT_LEADER_OR_FOLLOWER,
                             "the leader has changed; retry this producer's earlier batches first");
    }
    if (result.error != KAFKA_NONE) {
        if (log_full(replica->log)) {
            handoff_request(replica);
        }
        return reject_append(append, result.error, result.message);
    }
    count_append(replica, &result, buf->data + offset, size);
    append->is_duplicate = result.duplicate;
    append->base_offset = result.base_offset;
    append->log_append_time_ms = result.append_time_ms;
    append->log_start_offset = log_start(replica->log);
    if (acks == 0) {
        return true;
    }
    append->wait_offset = result.last_offset + 1;
    append->wait_high_watermark = acks == -1;
    if (acks == -1) {
        replica->awaited_offset = log_assigned_end(replica->log);
    }
    delay_append(replica, append);
    if (result.duplicate) {
        /* The producer retried a batch that is already in the log, so nothing new is written.
         * Appends are normally acknowledged when a write completes, so schedule that step
         * explicitly. */
        env_post(replica->manager->env, &replica->advance_post);
    }
    return false;
}

bool replica_await_replication(struct replica *replica, struct replica_append *append)
{
    enum kafka_error error = init_append(replica, append);
    if (error != KAFKA_NONE) {
        return reject_append(append, error, NULL);
    }
    append->base_offset = -1;
    append->wait_offset = log_assigned_end(replica->log);
    append->wait_high_watermark = true;
    if (replica_high_watermark(replica) >= append->wait_offset) {
        return true;
    }
    delay_append(replica, append);
    return false;
}

/* Moves the appends that end at or below `offset` to `completed`. */
static void take_completed(struct replica *replica, struct list *appends, int64_t offset,
                           struct list *completed)
{
    LIST_FOREACH_ENTRY(append, appends, struct replica_append, node) {
        if (append->wait_offset > offset) {
            break; /* The list is sorted, so no later append can be complete. */
        }
        list_remove(&append->node);
        list_push(completed, &append->node);
        append->log_start_offset = log_start(replica->log);
        if (append->wait_high_watermark && isr_maximal_count(replica) < replica_min_isr(replica)) {
            append->error = KAFKA_NOT_ENOUGH_REPLICAS_AFTER_APPEND;
        }
    }
}

void replica_complete_appends(struct replica *replica)
{
    ASSERT(replica->role == REPLICA_LEADER ||
           (list_empty(&replica->replicating_appends) && list_empty(&replica->local_appends)));
    int64_t local_end = replica_local_end(replica);
    int64_t replicated_end = MIN(local_end, replica->high_watermark);
    /* Move the appends to a local list before running their callbacks, because a callback may
     * cancel another append. */
    struct list completed;
    list_init(&completed);
    /* An append with acks=1 must not be acknowledged after a later one with acks=all. */
    take_completed(replica, &replica->local_appends, local_end, &completed);
    take_completed(replica, &replica->replicating_appends, replicated_end, &completed);
    struct list *node;
    while ((node = list_pop(&completed)) != NULL) {
        struct replica_append *append = CONTAINER_OF(node, struct replica_append, node);
        append->done(append);
    }
}

void replica_append_cancel(struct replica_append *append)
{
    if (append->node.next != NULL) {
        list_remove(&append->node);
    }
}

bool replica_append_is_local_done(const struct replica_append *append)
{
    return append->wait_offset <= replica_local_end(append->replica);
}

bool replica_append_may_commit(const struct replica_append *append, int64_t waited_ms)
{
    const struct replica *replica = append->replica;
    return replica->isr.count >= replica_min_isr(replica) &&
           waited_ms < replica->manager->config.replication.lag_time_max_ms;
}

static bool is_unwritten(const struct replica_append *append)
{
    return append->wait_offset > log_end(append->replica->log);
}

static bool awaits_replication(const struct replica_append *append)
{
    return append->wait_high_watermark;
}

/* Fails the waiting appends that `matches` selects, or all of them if it is NULL. */
static void reject_delayed(struct replica *replica, bool (*matches)(const struct replica_append *),
                           enum kafka_error error, const char *message)
{
    /* Move the appends to a local list before running their callbacks, because a callback may
     * cancel another append. */
    struct list rejected;
    list_init(&rejected);
    struct list *lists[] = {&replica->replicating_appends, &replica->local_appends};
    for (size_t i = 0; i < ARRAY_LENGTH(lists); i++) {
        LIST_FOREACH(node, lists[i]) {
            if (matches == NULL || matches(CONTAINER_OF(node, struct replica_append, node))) {
                list_remove(node);
                list_push(&rejected, node);
            }
        }
    }
    struct list *node;
    while ((node = list_pop(&rejected)) != NULL) {
        struct replica_append *append = CONTAINER_OF(node, struct replica_append, node);
        (void)reject_append(append, error, message);
        append->done(append);
    }
}

void replica_fail_appends(struct replica *replica, enum kafka_error error)
{
    reject_delayed(replica, NULL, error, NULL);
}

void replica_reject_unwritten(struct replica *replica)
{
    reject_delayed(replica, is_unwritten, KAFKA_KAFKA_STORAGE_ERROR, log_full_message);
}

void replica_reject_acks_all(struct replica *replica)
{
    reject_delayed(replica, awaits_replication, KAFKA_NOT_LEADER_OR_FOLLOWER, NULL);
}
