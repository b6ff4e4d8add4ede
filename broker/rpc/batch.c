#include "broker/rpc/batch.h"

#include "broker/metadata/image.h"
#include "broker/rpc/topic_creator.h"
#include "common/base/hash.h"

enum { ENTRIES_PER_REQUEST_MAX = 256, REQUEST_TIMEOUT_MS = 10000 };
enum { BACKOFF_MS = 25, BACKOFF_DOUBLINGS_MAX = 4 };

/* What a queue for another broker is found by. It has no padding. */
struct queue_key {
    const struct rpc_entry_type *type;
    int64_t broker_id;
    char lane[];
};

/* The entries of one type and lane for another broker or, if `is_local`, one entry for this broker.
 * A queue exists only while it has entries. */
struct batch_queue {
    UT_hash_handle hh;
    struct list ready_node;
    struct rpc_batcher *batcher;
    const struct rpc_entry_type *type;
    struct queue_key *key; /* NULL if `is_local`. */
    bool is_local;
    struct list waiting;
    struct list sent;
    struct rpc_call call;
    struct arena arena; /* Holds the request. */
};

struct rpc_batcher {
    struct env *env;
    int32_t broker_id;
    const struct image *image;
    struct rpc *rpc;
    struct topic_creator *creator;
    struct list unrouted;
    struct batch_queue *remote_queues; /* A hash table. */
    struct list ready_queues;          /* Those of them that have no request in flight. */
    struct env_post flush;
    struct env_post check_routes;
};

static struct rpc_entry *entry_of(struct list *node)
{
    return CONTAINER_OF(node, struct rpc_entry, node);
}

static void free_entry(struct rpc_entry *entry)
{
    struct arena arena = entry->arena; /* The entry is in its own arena. */
    env_timer_cancel(entry->batcher->env, &entry->timer);
    list_remove(&entry->node);
    arena_free(&arena);
}

static void free_queue(struct batch_queue *queue)
{
    ASSERT(list_empty(&queue->waiting));
    rpc_cancel(&queue->call);
    LIST_FOREACH(node, &queue->sent) {
        ASSERT(list_empty(&entry_of(node)->owner_node)); /* The entry has been cancelled. */
        free_entry(entry_of(node));
    }
    if (!queue->is_local) {
        HASH_DEL(queue->batcher->remote_queues, queue);
    }
    list_remove(&queue->ready_node);
    arena_free(&queue->arena);
    mem_free(queue->key);
    mem_free(queue);
}

static void route_later(struct rpc_entry *entry)
{
    list_push(&entry->batcher->unrouted, &entry->node);
    env_post(entry->batcher->env, &entry->batcher->flush);
}

static void on_backoff_end(struct env_timer *timer)
{
    route_later(CONTAINER_OF(timer, struct rpc_entry, timer));
}

/* Retries or completes an entry that is in no queue. */
static void end_attempt(struct rpc_entry *entry, const struct client_result *result)
{
    struct env *env = entry->batcher->env;
    const struct rpc_entry_type *type = entry->type;
    int32_t doublings = MIN(entry->attempts, BACKOFF_DOUBLINGS_MAX);
    int64_t retry_at_ms = env_now_ms(env) + (BACKOFF_MS << doublings);
    entry->attempts++;
    if (list_empty(&entry->owner_node)) {
        free_entry(entry);
    } else if (retry_at_ms - entry->queued_ms <= entry->retry_ms &&
               (result->error != ERR_NONE ||
                (type->should_retry != NULL && type->should_retry(entry, result->response)))) {
        env_timer_set(env, &entry->timer, retry_at_ms);
    } else {
        list_remove(&entry->owner_node);
        type->done(entry, result);
        free_entry(entry);
    }
}

static void on_response(struct rpc_call *call, const struct client_result *result)
{
    struct batch_queue *queue = CONTAINER_OF(call, struct batch_queue, call);
    struct rpc_batcher *batcher = queue->batcher;
    LIST_DRAIN(entry, &queue->sent, struct rpc_entry, node) {
        entry->queue = NULL;
        end_attempt(entry, result);
    }
    arena_free(&queue->arena);
    if (result->error != ERR_NONE) {
        /* The waiting entries may have another destination by now. */
        list_splice(&batcher->unrouted, &queue->waiting);
    }
    if (!list_empty(&queue->waiting) || !list_empty(&batcher->unrouted)) {
        env_post(batcher->env, &batcher->flush);
    }
    if (list_empty(&queue->waiting)) {
        free_queue(queue);
    } else {
        list_push(&batcher->ready_queues, &queue->ready_node);
    }
}

static bool may_join(struct rpc_entry *const *entries, int32_t count, const struct rpc_entry *entry)
{
    return !ARRAY_ANY(item, entries, count,
                      entry->type->may_share == NULL || !entry->type->may_share(*item, entry));
}

static void send_request(struct batch_queue *queue)
{
    struct rpc_entry *entries[ENTRIES_PER_REQUEST_MAX];
    int32_t count = 0;
    LIST_FOREACH(node, &queue->waiting) {
        if (count == ENTRIES_PER_REQUEST_MAX) {
            break;
        }
        if (may_join(entries, count, entry_of(node))) {
            list_remove(node);
            list_push(&queue->sent, node);
            entry_of(node)->queue = queue;
            entries[count++] = entry_of(node);
        }
    }
    ASSERT(count > 0);
    queue->call.request = queue->type->build_request(entries, count, &queue->arena);
    rpc_send(queue->batcher->rpc, &queue->call);
}

static struct batch_queue *queue_for(const struct rpc_entry *entry)
{
    struct rpc_batcher *batcher = entry->batcher;
    const struct rpc_entry_type *type = entry->type;
    bool is_local = entry->broker_id == batcher->broker_id;
    struct queue_key *key = NULL;
    size_t key_bytes = 0;
    if (!is_local) {
        struct wire_str lane = type->lane != NULL ? type->lane(entry) : wire_str("");
        key_bytes = sizeof *key + (size_t)lane.size;
        key = mem_alloc(key_bytes);
        *key = (struct queue_key){type, entry->broker_id};
        memcpy(key->lane, lane.data, (size_t)lane.size);
        struct batch_queue *queue = HASH_GET(batcher->remote_queues, key, key_bytes);
        if (queue != NULL) {
            mem_free(key);
            return queue;
        }
    }
    int32_t timeout_ms = type->timeout_ms > 0 ? type->timeout_ms : REQUEST_TIMEOUT_MS;
    struct batch_queue *queue = mem_alloc(sizeof *queue);
    *queue = (struct batch_queue){.batcher = batcher,
                                  .type = type,
                                  .key = key,
                                  .is_local = is_local,
                                  .call = {.broker_id = entry->broker_id,
                                           .channel = type->channel,
                                           .api_key = type->api_key,
                                           .min_version = type->min_version,
                                           .max_version = type->max_version,
                                           .timeout_ms = timeout_ms,
                                           .done = on_response}};
    list_init(&queue->ready_node);
    list_init(&queue->waiting);
    list_init(&queue->sent);
    if (!queue->is_local) {
        HASH_ADD_KEYPTR(hh, batcher->remote_queues, key, (unsigned)key_bytes, queue);
        list_push(&batcher->ready_queues, &queue->ready_node);
    }
    return queue;
}

static int32_t find_destination(const struct rpc_entry *entry)
{
    const struct rpc_batcher *batcher = entry->batcher;
    if (entry->coordinator != NULL) {
        if (image_topic_by_name(batcher->image, entry->coordinator->name) == NULL) {
            struct topic_creation creation = {.name = entry->coordinator->name,
                                              .requester = "the broker"};
            topic_creator_create(batcher->creator, &creation);
        }
        return internal_topic_coordinator(entry->coordinator, batcher->image, entry->key);
    }
    if (entry->topic != NULL) {
        const struct image_topic *topic = image_topic_by_name(batcher->image, entry->topic);
        bool exists = topic != NULL && entry->partition >= 0 &&
                      entry->partition < topic->partition_count &&
                      topic->partitions[entry->partition] != NULL;
        return exists ? topic->partitions[entry->partition]->leader : -1;
    }
    return entry->broker_id;
}

static void route(struct rpc_entry *entry)
{
    entry->broker_id = find_destination(entry);
    if (entry->broker_id < 0) {
        end_attempt(entry, &(struct client_result){
                               .error = ERR_UNREACHABLE,
                               .error_message = "the partition does not exist or has no leader",
                               .not_sent = true});
        return;
    }
    struct batch_queue *queue = queue_for(entry);
    list_push(&queue->waiting, &entry->node);
    if (queue->is_local) {
        send_request(queue);
    }
}

static void on_flush(struct env_post *post)
{
    struct rpc_batcher *batcher = CONTAINER_OF(post, struct rpc_batcher, flush);
    /* A separate list ends the loop, even if every failure queues another entry. */
    struct list unrouted;
    list_init(&unrouted);
    list_splice(&unrouted, &batcher->unrouted);
    LIST_DRAIN(entry, &unrouted, struct rpc_entry, node) {
        route(entry);
    }
    LIST_DRAIN(queue, &batcher->ready_queues, struct batch_queue, ready_node) {
        ASSERT(list_empty(&queue->sent));
        if (list_empty(&queue->waiting)) {
            free_queue(queue);
        } else {
            send_request(queue);
        }
    }
}

static bool has_moved_entry(struct batch_queue *queue)
{
    return LIST_FIND(entry, &queue->sent, struct rpc_entry, node,
                     find_destination(entry) != queue->call.broker_id) != NULL;
}

/* A former leader may be frozen, in which case only the timeout would end its requests. */
static void on_check_routes(struct env_post *post)
{
    struct rpc_batcher *batcher = CONTAINER_OF(post, struct rpc_batcher, check_routes);
    HASH_FOREACH(queue, batcher->remote_queues) {
        if (has_moved_entry(queue)) {
            rpc_cancel(&queue->call);
            on_response(&queue->call,
                        &(struct client_result){.error = ERR_STALE,
                                                .error_message = "the leader has changed"});
        }
    }
}

void rpc_batcher_image_changed(struct rpc_batcher *batcher)
{
    if (batcher->remote_queues != NULL) {
        env_post(batcher->env, &batcher->check_routes);
    }
}

void *rpc_enqueue(struct rpc_batcher *batcher, const struct rpc_entry_type *type,
                  struct list *owner)
{
    ASSERT(type->entry_bytes >= sizeof(struct rpc_entry));
    struct arena arena = {0};
    struct rpc_entry *entry = arena_alloc(&arena, type->entry_bytes);
    entry->arena = arena;
    entry->type = type;
    entry->batcher = batcher;
    entry->queued_ms = env_now_ms(batcher->env);
    entry->timer.fire = on_backoff_end;
    list_push(owner, &entry->owner_node);
    route_later(entry);
    return entry;
}

void rpc_cancel_entries(struct list *owner)
{
    LIST_DRAIN(entry, owner, struct rpc_entry, owner_node) {
        if (entry->queue == NULL) {
            free_entry(entry);
        } else if (entry->queue->is_local) {
            free_queue(entry->queue);
        }
    }
}

struct rpc_batcher *rpc_batcher_new(struct env *env, int32_t broker_id, const struct image *image,
                                    struct rpc *rpc, struct topic_creator *creator)
{
    struct rpc_batcher *batcher = MEM_NEW(struct rpc_batcher, .env = env, .broker_id = broker_id,
                                          .image = image, .rpc = rpc, .creator = creator);
    list_init(&batcher->unrouted);
    list_init(&batcher->ready_queues);
    env_post_init(&batcher->flush, on_flush);
    env_post_init(&batcher->check_routes, on_check_routes);
    return batcher;
}

void rpc_batcher_free(struct rpc_batcher *batcher)
{
    if (batcher == NULL) {
        return;
    }
    ASSERT(list_empty(&batcher->unrouted));
    HASH_FOREACH(queue, batcher->remote_queues) {
        free_queue(queue);
    }
    env_post_cancel(batcher->env, &batcher->flush);
    env_post_cancel(batcher->env, &batcher->check_routes);
    mem_free(batcher);
}
