/* Happy path: the broker loses a partition's leadership -> a batch with acks=0 arrives and joins
 * the partition's queue -> one Produce request takes the queued batches to the leader that the
 * metadata names -> its response lets the next request start. That leader may be this broker again.
 *
 * Only one request of a partition is in flight. With two, a new leader that had not yet seen its
 * election could refuse batch a, accept batch b, and then store the retry of a after it.
 *
 * Failure modes:
 * - The receiver does not lead yet or any more, or cannot be connected to. Nothing was appended, so
 *   the batches are sent again until they are PRODUCE_FORWARDING_MS old.
 * - The response does not arrive. The batches may be in the log, so they are never sent again.
 * - The leader rejects a batch, or the partition has no leader. The batch is dropped.
 * Every batch that is not confirmed is counted as dropped. */
#include "broker/api/produce_forwarding.h"

#include "broker/config/memory_plan.h"
#include "broker/env/warning_limit.h"
#include "broker/metadata/release_level.h"
#include "broker/metrics/counters.h"
#include "broker/rpc/rpc.h"
#include "common/base/hash.h"
#include "common/wire/kafka_error.h"
#include "common/wire/message_keys.h"
#include "common/wire/messages/produce.h"

enum {
    RETRY_MS = 20,
    /* A client is told of the move after its batch has been appended, so that its next batch does
     * not overtake that one. If forwarding is stuck, the client is told after this time. */
    CLIENT_WAIT_MAX_MS = 1000,
    /* A stopping broker waits this long for another write. kafka-go sends a batch every second. */
    QUIET_MS = 1500,
    REQUEST_BATCHES_MAX = 1024,
    REQUEST_RECORDS_MAX_BYTES = 1 << 20 /* A larger batch travels alone. */
};

struct queued_batch {
    struct list node;
    struct slice bytes;
    int64_t expires_ms;
    struct list sent; /* The request's struct replica_watch, until it fires or is cancelled. */
};

struct queue_key {
    struct uuid topic_id;
    int32_t partition;
};

/* Exists until ends_ms, and after that while it has batches. */
struct forwarding_queue {
    struct queue_key key;
    struct produce_forwarding *forwarding;
    int64_t ends_ms;
    struct list batches;
    struct list deferred; /* struct replica_watch, from produce_forwarding_defer(). */
    struct rpc_call call; /* While pending, it carries the first sent_count batches. */
    int32_t sent_count;
    struct arena arena;     /* Holds the request of `call`. */
    struct env_timer timer; /* Runs advance(), unless `call` is pending. */
    struct env_timer client_timer;
    UT_hash_handle hh;
};

struct produce_forwarding {
    struct api_context *api;
    struct rpc *rpc;
    struct forwarding_queue *queues;
    int64_t batch_count;     /* In all queues. */
    int64_t restart_ends_ms; /* Until then, the partitions of the previous process are forwarded. */
    int64_t latest_ends_ms;  /* The maximum ends_ms of any queue. */
    int64_t quiet_ms;        /* QUIET_MS after the latest write. */
    bool is_stopped;
    struct warning_limit warning;
};

static struct forwarding_queue *find_queue(const struct produce_forwarding *forwarding,
                                           const struct uuid *topic_id, int32_t partition)
{
    struct queue_key key = {*topic_id, partition};
    return HASH_GET(forwarding->queues, &key, sizeof key);
}

static void fire_all(struct list *watches)
{
    LIST_DRAIN(watch, watches, struct replica_watch, node) {
        watch->fire(watch);
    }
}

/* Moves the batch's watch to `finished`. `drop_reason` is NULL if the leader has appended it. */
static void remove_batch(struct forwarding_queue *queue, struct queued_batch *batch,
                         const char *drop_reason, struct list *finished)
{
    struct produce_forwarding *forwarding = queue->forwarding;
    struct env *env = forwarding->api->env;
    counters_add(env->counters,
                 drop_reason == NULL ? METRIC_FORWARDED_BATCHES : METRIC_FORWARDED_BATCHES_DROPPED,
                 1);
    if (drop_reason != NULL) {
        const struct image_topic *topic =
            image_topic_by_id(forwarding->api->image, &queue->key.topic_id);
        env_log(env, warning_limit_level(env, &forwarding->warning, KAFKA_NONE),
                "%s-%d: a batch with acks=0 may be lost, because forwarding it to the new leader "
                "failed: %s; use acks=all so that the producer retries",
                topic != NULL ? topic->name : "(deleted topic)", queue->key.partition, drop_reason);
    }
    forwarding->batch_count--;
    list_splice(finished, &batch->sent);
    list_remove(&batch->node);
    slice_unref(batch->bytes);
    mem_free(batch);
}

/* Drops the batches that expire by `time_ms`. */
static void drop_until(struct forwarding_queue *queue, int64_t time_ms, const char *reason,
                       struct list *finished)
{
    LIST_FOREACH_ENTRY(batch, &queue->batches, struct queued_batch, node) {
        if (batch->expires_ms > time_ms) {
            break;
        }
        remove_batch(queue, batch, reason, finished);
    }
}

static void free_queue(struct forwarding_queue *queue)
{
    struct env *env = queue->forwarding->api->env;
    ASSERT(list_empty(&queue->batches) && list_empty(&queue->deferred));
    env_timer_cancel(env, &queue->timer);
    env_timer_cancel(env, &queue->client_timer);
    HASH_DEL(queue->forwarding->queues, queue);
    arena_free(&queue->arena);
    mem_free(queue);
}

/* Kafka stores only one of a request's batches for one partition. */
static int32_t batch_limit(const struct api_context *api, int32_t leader_id)
{
    const struct image_broker *leader = image_broker(api->image, leader_id);
    if (leader == NULL || release_level_is_kafka(leader->features, leader->feature_count)) {
        return 1;
    }
    return MIN(REQUEST_BATCHES_MAX, api->max_request_entries);
}

static void send_batches(struct forwarding_queue *queue, int32_t leader_id)
{
    const struct api_context *api = queue->forwarding->api;
    int32_t limit = (int32_t)MIN(batch_limit(api, leader_id), queue->forwarding->batch_count);
    int64_t room_bytes = MIN(REQUEST_RECORDS_MAX_BYTES,
                             memory_plan_value(api->settings, PLANNED_LARGEST_REQUEST) / 2);
    struct produce_request_partition *entries =
        arena_array(&queue->arena, (size_t)limit, sizeof *entries);
    queue->sent_count = 0;
    LIST_FOREACH_ENTRY(batch, &queue->batches, const struct queued_batch, node) {
        room_bytes -= (int64_t)batch->bytes.size;
        if (queue->sent_count == limit || (queue->sent_count > 0 && room_bytes < 0)) {
            break;
        }
        entries[queue->sent_count++] = (struct produce_request_partition){
            .index = queue->key.partition,
            .records = {.data = batch->bytes.data, .size = (int32_t)batch->bytes.size}};
    }
    const char *name = image_topic_by_id(api->image, &queue->key.topic_id)->name;
    struct produce_request_topic topic = {.name = wire_str(arena_strdup(&queue->arena, name)),
                                          .topic_id = queue->key.topic_id,
                                          .partition_data = {entries, queue->sent_count}};
    struct produce_request request = {
        .transactional_id = WIRE_STR_NULL,
        .acks = 1,
        .timeout_ms = PRODUCE_FORWARDING_MS,
        .topic_data = {arena_dup(&queue->arena, &topic, sizeof topic), 1},
        .is_forwarded = true};
    queue->call.broker_id = leader_id;
    queue->call.request = arena_dup(&queue->arena, &request, sizeof request);
    env_timer_cancel(api->env, &queue->timer);
    rpc_send(queue->forwarding->rpc, &queue->call);
}

/* Returns -1 if the partition has no leader or does not exist. */
static int32_t leader_of(const struct api_context *api, const struct uuid *topic_id, int32_t index)
{
    const struct image_partition *partition = image_partition_of(api->image, topic_id, index);
    return partition != NULL ? partition->leader : -1;
}

/* Sends the next request, or else ends the waits for the queue, which it may free. */
static void advance(struct forwarding_queue *queue, struct list *finished)
{
    const struct api_context *api = queue->forwarding->api;
    int32_t leader_id = leader_of(api, &queue->key.topic_id, queue->key.partition);
    if (leader_id < 0) {
        drop_until(queue, INT64_MAX, "the partition has no leader", finished);
    }
    if (!list_empty(&queue->batches)) {
        send_batches(queue, leader_id);
        return;
    }
    list_splice(finished, &queue->deferred);
    env_timer_cancel(api->env, &queue->client_timer);
    if (env_now_ms(api->env) < queue->ends_ms) {
        env_timer_set(api->env, &queue->timer, queue->ends_ms);
    } else {
        free_queue(queue);
    }
}

static void on_timer(struct env_timer *timer)
{
    struct list finished;
    list_init(&finished);
    advance(CONTAINER_OF(timer, struct forwarding_queue, timer), &finished);
    fire_all(&finished);
}

static void on_client_timer(struct env_timer *timer)
{
    struct forwarding_queue *queue = CONTAINER_OF(timer, struct forwarding_queue, client_timer);
    struct list waiting;
    list_init(&waiting);
    LIST_FOREACH_ENTRY(batch, &queue->batches, struct queued_batch, node) {
        list_splice(&waiting, &batch->sent);
    }
    fire_all(&waiting);
}

struct batch_outcome {
    const char *failure; /* NULL if the batch was appended. */
    bool may_retry;      /* The batch is in no log, and the failure may pass. */
};

static struct batch_outcome outcome_of(const struct client_result *result, int32_t index)
{
    const struct produce_response *response = result->response;
    if (response == NULL) {
        return (struct batch_outcome){result->error_message, result->not_sent};
    }
    if (response->responses.count != 1 ||
        index >= response->responses.items->partition_responses.count) {
        return (struct batch_outcome){"the response is incomplete", false};
    }
    const struct produce_response_partition_response *entry =
        &response->responses.items->partition_responses.items[index];
    /* 0.13.0 also gives this error if it stops leading while it writes the batch. Its followers may
     * have the batch by then. Only that response has a log start offset. */
    bool was_refused =
        entry->error_code == KAFKA_NOT_LEADER_OR_FOLLOWER && entry->log_start_offset < 0;
    return (struct batch_outcome){
        entry->error_code != KAFKA_NONE ? kafka_error_name(entry->error_code) : NULL, was_refused};
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct forwarding_queue *queue = CONTAINER_OF(call, struct forwarding_queue, call);
    struct env *env = queue->forwarding->api->env;
    struct list finished;
    list_init(&finished);
    const char *retry_reason = NULL;
    int32_t index = 0;
    LIST_FOREACH_ENTRY(batch, &queue->batches, struct queued_batch, node) {
        if (index == queue->sent_count) {
            break;
        }
        struct batch_outcome outcome = outcome_of(result, index++);
        if (outcome.may_retry) {
            retry_reason = outcome.failure;
        } else {
            remove_batch(queue, batch, outcome.failure, &finished);
        }
    }
    arena_free(&queue->arena);
    if (retry_reason != NULL) {
        drop_until(queue, env_now_ms(env), retry_reason, &finished);
        env_timer_after(env, &queue->timer, RETRY_MS);
    } else {
        advance(queue, &finished);
    }
    fire_all(&finished);
}

/* Creates the partition's queue if need be, and makes it last until at least `ends_ms`. */
static struct forwarding_queue *open_queue(struct produce_forwarding *forwarding,
                                           const struct uuid *topic_id, int32_t partition,
                                           int64_t ends_ms)
{
    struct forwarding_queue *queue = find_queue(forwarding, topic_id, partition);
    if (queue == NULL) {
        queue = MEM_NEW(struct forwarding_queue, .key = {*topic_id, partition},
                        .forwarding = forwarding, .timer.fire = on_timer,
                        .client_timer.fire = on_client_timer,
                        .call = {.channel = RPC_CHANNEL_FORWARDING,
                                 .api_key = WIRE_PRODUCE,
                                 .min_version = 9,
                                 .max_version = 13,
                                 .timeout_ms = PRODUCE_FORWARDING_MS,
                                 .done = on_response});
        list_init(&queue->batches);
        list_init(&queue->deferred);
        HASH_ADD(hh, forwarding->queues, key, sizeof queue->key, queue);
        env_timer_set(forwarding->api->env, &queue->timer, ends_ms);
    }
    queue->ends_ms = MAX(queue->ends_ms, ends_ms);
    forwarding->latest_ends_ms = MAX(forwarding->latest_ends_ms, ends_ms);
    return queue;
}

/* A producer still writes to the deleted topic's leader after a topic has been recreated, which a
 * creation epoch above 0 shows. The forwarding period counts from the birth time on the
 * controller's clock, so it starts or ends at another time if this broker's clock differs. */
static int64_t recreation_ends_ms(const struct api_context *api,
                                  const struct image_partition *partition)
{
    int64_t age_ms = env_timestamp_ms(api->env) - partition->birth_ms;
    if (partition->creation_epoch == 0 || age_ms < -PRODUCE_FORWARDING_MS) {
        return 0;
    }
    return env_now_ms(api->env) + PRODUCE_FORWARDING_MS - MAX(age_ms, 0);
}

/* Returns the time until which the batch's partition is forwarded, which may have passed. */
static int64_t forwarding_ends_ms(const struct produce_forwarding *forwarding,
                                  const struct forwardable_batch *batch)
{
    const struct api_context *api = forwarding->api;
    const struct forwarding_queue *queue =
        find_queue(forwarding, &batch->topic_id, batch->partition);
    const struct replica *replica =
        replicas_find(api->replicas, &batch->topic_id, batch->partition);
    const struct image_partition *partition =
        image_partition_of(api->image, &batch->topic_id, batch->partition);
    /* An isolated leader does not know its successor. */
    if (partition == NULL || partition->leader < 0 ||
        (replica != NULL && replica_is_isolated(replica))) {
        return 0;
    }
    if (queue != NULL && queue->ends_ms > env_now_ms(api->env)) {
        return queue->ends_ms;
    }
    /* The client has learned of this broker's election before the broker itself. */
    if (replica != NULL && replica_may_take_over(replica)) {
        return env_now_ms(api->env) + PRODUCE_FORWARDING_MS;
    }
    bool may_have_led = replica != NULL && replica_initial_epoch(replica) > 0;
    return MAX(may_have_led ? forwarding->restart_ends_ms : 0, recreation_ends_ms(api, partition));
}

int64_t produce_forwarding_add(struct produce_forwarding *forwarding,
                               const struct forwardable_batch *batch, struct replica_watch *sent)
{
    struct env *env = forwarding->api->env;
    int64_t ends_ms = forwarding_ends_ms(forwarding, batch);
    if (forwarding->is_stopped || ends_ms <= env_now_ms(env)) {
        return 0;
    }
    struct forwarding_queue *queue =
        open_queue(forwarding, &batch->topic_id, batch->partition, ends_ms);
    if (list_empty(&queue->batches)) {
        env_timer_after(env, &queue->timer, 0);
    }
    if (!env_timer_armed(&queue->client_timer)) {
        env_timer_after(env, &queue->client_timer, CLIENT_WAIT_MAX_MS);
    }
    struct queued_batch *queued = MEM_NEW(struct queued_batch, .bytes = batch->bytes,
                                          .expires_ms = env_now_ms(env) + PRODUCE_FORWARDING_MS);
    buf_ref(batch->bytes.owner);
    list_init(&queued->sent);
    list_push(&queued->sent, &sent->node);
    list_push(&queue->batches, &queued->node);
    forwarding->batch_count++;
    return ends_ms;
}

bool produce_forwarding_defer(struct produce_forwarding *forwarding, const struct uuid *topic_id,
                              int32_t partition, struct replica_watch *watch)
{
    struct forwarding_queue *queue =
        forwarding->batch_count > 0 ? find_queue(forwarding, topic_id, partition) : NULL;
    if (queue == NULL || list_empty(&queue->batches)) {
        return false;
    }
    list_push(&queue->deferred, &watch->node);
    return true;
}

void produce_forwarding_on_serving(struct produce_forwarding *forwarding)
{
    forwarding->restart_ends_ms = env_now_ms(forwarding->api->env) + PRODUCE_FORWARDING_MS;
}

void produce_forwarding_on_lost_leadership(struct produce_forwarding *forwarding, const char *topic,
                                           int32_t partition)
{
    const struct image_topic *known = image_topic_by_name(forwarding->api->image, topic);
    if (known != NULL && !forwarding->is_stopped) {
        (void)open_queue(forwarding, &known->id, partition,
                         env_now_ms(forwarding->api->env) + PRODUCE_FORWARDING_MS);
    }
}

void produce_forwarding_on_write(struct produce_forwarding *forwarding)
{
    forwarding->quiet_ms = env_now_ms(forwarding->api->env) + QUIET_MS;
}

bool produce_forwarding_delays_shutdown(const struct produce_forwarding *forwarding)
{
    int64_t now_ms = env_now_ms(forwarding->api->env);
    return now_ms < forwarding->latest_ends_ms &&
           (forwarding->batch_count > 0 || now_ms < forwarding->quiet_ms);
}

struct produce_forwarding *produce_forwarding_new(struct api_context *api, struct rpc *rpc)
{
    return MEM_NEW(struct produce_forwarding, .api = api, .rpc = rpc);
}

void produce_forwarding_stop(struct produce_forwarding *forwarding)
{
    if (forwarding == NULL) {
        return;
    }
    forwarding->is_stopped = true;
    HASH_FOREACH(queue, forwarding->queues) {
        struct list finished;
        list_init(&finished);
        rpc_cancel(&queue->call);
        drop_until(queue, INT64_MAX, "this broker is stopping", &finished);
        ASSERT(list_empty(&finished));
        free_queue(queue);
    }
}

void produce_forwarding_free(struct produce_forwarding *forwarding)
{
    produce_forwarding_stop(forwarding);
    mem_free(forwarding);
}
