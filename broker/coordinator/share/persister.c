#include "broker/coordinator/share/persister.h"

#include "broker/coordinator/share/share_coordinator.h"
#include "broker/coordinator/share/state_batches.h"
#include "broker/coordinator/share/state_messages.h"
#include "broker/rpc/batch.h"
#include "common/base/logger_limit.h"
#include "common/base/quantity.h"
#include "common/wire/kafka_error.h"
#include "common/wire/message_keys.h"

enum {
    DEFAULT_TIMEOUT_MS = 60000,
    /* Each entry copies the group ID, so a large call queues only this many at a time. */
    ENTRIES_PER_CALL_MAX = 512,
    /* A write with more batches gets its own request, which bounds the size of a request. */
    SHARED_BATCHES_MAX = 256,
    WARNING_INTERVAL_MS = 10000,
};

struct persister {
    struct env *env;
    const struct image *image;
    struct rpc_batcher *batcher;
    int64_t pending_count;
    int64_t timeout_count;
    struct logger_limit warning;
};

struct pending_state_call {
    struct persister *persister;
    struct persister_call *call;
    struct list entries;
    int32_t queued_count; /* The partitions before this index have been queued. */
    int64_t deadline_ms;
    struct arena results;
};

/* One partition of a call. It outlives a call that is cancelled, and therefore holds copies. */
struct state_entry {
    struct rpc_entry base; /* Its ctx is the struct pending_state_call. */
    const struct image *image;
    int16_t api_key;
    struct wire_str group_id;
    struct share_state requested;
    int32_t index;
};

static const struct state_entry *entry_of(const struct rpc_entry *base)
{
    return (const struct state_entry *)base;
}

/* A request names one group. */
static struct wire_str lane_of(const struct rpc_entry *entry)
{
    return entry_of(entry)->group_id;
}

/* Kafka gives one result for a partition that is named twice. */
static bool may_share(const struct rpc_entry *a, const struct rpc_entry *b)
{
    const struct share_state *x = &entry_of(a)->requested;
    const struct share_state *y = &entry_of(b)->requested;
    return (x->partition != y->partition || !uuid_equal(&x->topic_id, &y->topic_id)) &&
           x->batch_count <= SHARED_BATCHES_MAX && y->batch_count <= SHARED_BATCHES_MAX;
}

/* Returns how many of the entries, from the first on, belong to one topic. */
static int32_t count_same_topic(struct rpc_entry *const *entries, int32_t count)
{
    const struct uuid *topic_id = &entry_of(entries[0])->requested.topic_id;
    int32_t same = 1;
    while (same < count && uuid_equal(&entry_of(entries[same])->requested.topic_id, topic_id)) {
        same++;
    }
    return same;
}

static const void *build_request(struct rpc_entry *const *entries, int32_t count,
                                 struct arena *arena)
{
    const struct wire_message *schema = wire_api_of(entry_of(entries[0])->api_key)->request;
    void *request = arena_alloc(arena, wire_message_size(schema));
    struct wire_value topics = state_message_topics(schema, wire_message_max(schema), request);
    int32_t topic_count = 0;
    for (int32_t i = 0; i < count; i += count_same_topic(entries + i, count - i)) {
        topic_count++;
    }
    *state_message_group_id(schema, request) = lane_of(entries[0]);
    wire_value_extend(topics, topic_count, arena);
    for (int32_t t = 0, i = 0; t < topic_count; t++) {
        struct wire_value topic = wire_value_item(topics, t);
        struct wire_value partitions = state_message_partitions(topic);
        *state_message_topic_id(topic) = entry_of(entries[i])->requested.topic_id;
        wire_value_extend(partitions, count_same_topic(entries + i, count - i), arena);
        for (int32_t p = 0; p < wire_value_count(partitions); p++, i++) {
            state_message_write(wire_value_item(partitions, p), &entry_of(entries[i])->requested);
        }
    }
    return request;
}

/* Returns the entry's part of a response, which has a NULL `at` if it is missing. The fields that
 * the response's version lacks have their defaults. */
static struct wire_value find_result(const struct state_entry *entry, const void *response)
{
    const struct wire_message *schema = wire_api_of(entry->api_key)->response;
    struct wire_value topics = state_message_topics(schema, wire_message_max(schema), response);
    for (int32_t t = 0; t < wire_value_count(topics); t++) {
        struct wire_value topic = wire_value_item(topics, t);
        if (!uuid_equal(state_message_topic_id(topic), &entry->requested.topic_id)) {
            continue;
        }
        struct wire_value partitions = state_message_partitions(topic);
        for (int32_t p = 0; p < wire_value_count(partitions); p++) {
            struct wire_value result = wire_value_item(partitions, p);
            if (*(const int32_t *)wire_value_field(result, "partition").at ==
                entry->requested.partition) {
                return result;
            }
        }
    }
    return (struct wire_value){0};
}

static bool is_retriable(const struct state_entry *entry, enum kafka_error error)
{
    if (error == KAFKA_UNKNOWN_TOPIC_OR_PARTITION) {
        /* One of the two brokers has older metadata, and will catch up. */
        return image_partition_of(entry->image, &entry->requested.topic_id,
                                  entry->requested.partition) != NULL;
    }
    return error == KAFKA_NOT_COORDINATOR || error == KAFKA_COORDINATOR_NOT_AVAILABLE ||
           error == KAFKA_COORDINATOR_LOAD_IN_PROGRESS || error == KAFKA_REQUEST_TIMED_OUT;
}

static bool should_retry(struct rpc_entry *base, const void *response)
{
    struct wire_value result = find_result(entry_of(base), response);
    return result.at != NULL &&
           is_retriable(entry_of(base),
                        *(const enum kafka_error *)wire_value_field(result, "error_code").at);
}

static void report_timeout(struct pending_state_call *pending, const struct state_entry *entry,
                           struct share_state *state, const char *reason)
{
    struct persister *persister = pending->persister;
    persister->timeout_count++;
    state->error = KAFKA_COORDINATOR_NOT_AVAILABLE;
    state->error_message =
        arena_printf(&pending->results, "the share coordinator is not available: %.300s", reason);
    if (logger_limit_is_first(&persister->warning, env_now_ms(persister->env),
                              WARNING_INTERVAL_MS)) {
        env_warn(persister->env,
                 "share group %.200s: %s failed after %d attempt%s: %s; check the leaders and "
                 "in-sync replicas of __share_group_state",
                 pending->call->group_id, wire_api_of(entry->api_key)->name,
                 QUANTITY(entry->base.attempts), state->error_message);
    }
}

static void store_result(struct pending_state_call *pending, const struct state_entry *entry,
                         const void *response, struct share_state *state)
{
    struct wire_value result = find_result(entry, response);
    if (result.at == NULL) {
        state->error = KAFKA_UNKNOWN_SERVER_ERROR;
        state->error_message = "the response of the share coordinator omits the partition";
        return;
    }
    state_message_read(result, state);
    state->error_message = NULL;
    if (state->error != KAFKA_NONE) {
        struct wire_str text =
            *(const struct wire_str *)wire_value_field(result, "error_message").at;
        state->error_message =
            text.size > 0 ? wire_str_dup(&pending->results, text) : kafka_error_name(state->error);
    }
    if (is_retriable(entry, state->error)) {
        report_timeout(pending, entry, state, state->error_message);
    }
    if (entry->api_key == WIRE_READ_SHARE_GROUP_STATE) {
        /* Kafka may return overlapping batches, or some below the start offset. */
        struct state_batches batches = state_batches_merge(
            (struct state_batches){0}, state->batches, state->batch_count, state->start_offset);
        size_t size = (size_t)batches.count * sizeof *batches.items;
        state->batches = size > 0 ? arena_dup(&pending->results, batches.items, size) : NULL;
        state->batch_count = batches.count;
        mem_free(batches.items);
    }
}

static void queue_next_partition(struct pending_state_call *pending);

/* Ends the call, and returns the memory of its results. */
static struct arena end_call(struct pending_state_call *pending)
{
    struct arena results = pending->results;
    rpc_cancel_entries(&pending->entries);
    pending->call->pending = NULL;
    pending->persister->pending_count--;
    mem_free(pending);
    return results;
}

static void on_entry_done(struct rpc_entry *base, const struct client_result *result)
{
    struct pending_state_call *pending = base->ctx;
    struct persister_call *call = pending->call;
    struct share_state *state = &call->partitions[entry_of(base)->index];
    if (result->error == ERR_NONE) {
        store_result(pending, entry_of(base), result->response, state);
    } else {
        report_timeout(pending, entry_of(base), state, result->error_message);
    }
    if (pending->queued_count < call->partition_count) {
        queue_next_partition(pending);
    } else if (list_empty(&pending->entries)) {
        struct arena results = end_call(pending);
        call->done(call);
        arena_free(&results);
    }
}

#define ENTRY_TYPE(key, version)                                                                   \
    [(key)-WIRE_INITIALIZE_SHARE_GROUP_STATE] = {.api_key = (key),                                 \
                                                 .max_version = (version),                         \
                                                 .channel = RPC_CHANNEL_SHARE_STATE,               \
                                                 .entry_bytes = sizeof(struct state_entry),        \
                                                 .lane = lane_of,                                  \
                                                 .may_share = may_share,                           \
                                                 .build_request = build_request,                   \
                                                 .should_retry = should_retry,                     \
                                                 .done = on_entry_done}
static const struct rpc_entry_type entry_types[] = {
    ENTRY_TYPE(WIRE_INITIALIZE_SHARE_GROUP_STATE, 0),
    ENTRY_TYPE(WIRE_READ_SHARE_GROUP_STATE, 0),
    ENTRY_TYPE(WIRE_WRITE_SHARE_GROUP_STATE, 1),
    ENTRY_TYPE(WIRE_DELETE_SHARE_GROUP_STATE, 0),
    ENTRY_TYPE(WIRE_READ_SHARE_GROUP_STATE_SUMMARY, 1),
};

static void queue_next_partition(struct pending_state_call *pending)
{
    const struct persister *persister = pending->persister;
    const struct persister_call *call = pending->call;
    struct state_entry *entry = rpc_enqueue(
        persister->batcher, &entry_types[call->api_key - WIRE_INITIALIZE_SHARE_GROUP_STATE],
        &pending->entries);
    struct share_state *requested = &entry->requested;
    struct wire_str group_id = wire_str(call->group_id);
    int64_t remaining_ms = pending->deadline_ms - env_now_ms(persister->env);
    entry->image = persister->image;
    entry->api_key = call->api_key;
    entry->index = pending->queued_count++;
    *requested = call->partitions[entry->index];
    if (call->api_key == WIRE_WRITE_SHARE_GROUP_STATE && requested->batch_count > 0) {
        requested->batches = arena_dup(&entry->base.arena, requested->batches,
                                       (size_t)requested->batch_count * sizeof *requested->batches);
    } else {
        requested->batch_count = 0;
    }
    entry->base.coordinator = &internal_topics[COORDINATOR_SHARE];
    entry->base.key = share_coordinator_key(&entry->base.arena, group_id, &requested->topic_id,
                                            requested->partition);
    entry->base.retry_ms = remaining_ms > 0 ? remaining_ms : 0;
    entry->base.ctx = pending;
    entry->group_id = (struct wire_str){entry->base.key.data, group_id.size};
}

void persister_submit(struct persister *persister, struct persister_call *call)
{
    ASSERT(call->pending == NULL && call->partition_count > 0 && call->group_id[0] != '\0');
    ASSERT(call->api_key >= WIRE_INITIALIZE_SHARE_GROUP_STATE &&
           call->api_key <= WIRE_READ_SHARE_GROUP_STATE_SUMMARY);
    struct pending_state_call *pending = mem_zalloc(sizeof *pending);
    pending->persister = persister;
    pending->call = call;
    pending->deadline_ms =
        env_now_ms(persister->env) + (call->timeout_ms > 0 ? call->timeout_ms : DEFAULT_TIMEOUT_MS);
    list_init(&pending->entries);
    call->pending = pending;
    persister->pending_count++;
    while (pending->queued_count < call->partition_count &&
           pending->queued_count < ENTRIES_PER_CALL_MAX) {
        queue_next_partition(pending);
    }
}

void persister_cancel(struct persister_call *call)
{
    if (call->pending != NULL) {
        struct arena results = end_call(call->pending);
        arena_free(&results);
    }
}

struct persister *persister_new(struct env *env, const struct image *image,
                                struct rpc_batcher *batcher)
{
    struct persister persister = {.env = env, .image = image, .batcher = batcher};
    return mem_dup(&persister, sizeof persister);
}

void persister_free(struct persister *persister)
{
    ASSERT(persister == NULL || persister->pending_count == 0);
    mem_free(persister);
}

int64_t persister_timeout_count(const struct persister *persister)
{
    return persister->timeout_count;
}
