/* The five APIs of the share coordinator.
 *
 * Happy path: each partition of a request is checked, applied and appended on its own, in slices.
 * The response waits until everything that it depends on is committed.
 *
 * Failure modes: errors are per partition. As in Kafka, a request with an empty group ID, or with a
 * topic without partitions, gets a response without results. */
#include "broker/coordinator/share/share_internal.h"
#include "broker/coordinator/share/state_messages.h"
#include "broker/metadata/held_topics.h"
#include "common/wire/kafka_error.h"

enum {
    ENCODED_BATCH_BYTES = 20,
    SNAPSHOT_OVERHEAD_BYTES = 176, /* An upper bound for the record and its batch header. */
    /* A request can name a large state many times. */
    RESPONSE_MAX_BYTES = 32 << 20,
};

struct state_call {
    struct share_coordinator *service;
    struct wire_str group_id;
    struct wire_value topics;
    struct wire_value results;
    int32_t next_topic;
    int32_t next_partition;
};

/* One partition of a request. */
struct operation {
    struct coordinator_call *call;
    struct share_shard *shard;
    struct wire_str group_id;
    struct wire_str key;
    struct share_state requested;
    struct stored_state *stored; /* NULL if the partition is not initialized. */
    struct share_state result;
};

static const char *message_of(enum kafka_error error)
{
    switch (error) {
    case KAFKA_NOT_COORDINATOR:
        return "this broker is not the share coordinator of the partition";
    case KAFKA_COORDINATOR_LOAD_IN_PROGRESS:
        return "the share coordinator is loading, or has no memory for more state";
    case KAFKA_COORDINATOR_NOT_AVAILABLE:
        return "__share_group_state does not exist, or has too few in-sync replicas";
    case KAFKA_FENCED_LEADER_EPOCH:
        return "a leader with a higher epoch has read the share partition";
    case KAFKA_FENCED_STATE_EPOCH:
        return "the share partition was initialized with a higher state epoch";
    case KAFKA_UNKNOWN_TOPIC_OR_PARTITION:
        return "the share coordinator does not know the topic or partition";
    case KAFKA_UNKNOWN_SERVER_ERROR:
        return "the share partition's state exceeds max.message.bytes of __share_group_state";
    default:
        return kafka_error_name(error);
    }
}

static enum kafka_error reject(struct operation *op, const char *message)
{
    op->result.error_message = message;
    return KAFKA_INVALID_REQUEST;
}

static bool is_partition_known(const struct operation *op)
{
    const struct image *image = op->shard->service->image;
    return image_partition_of(image, &op->requested.topic_id, op->requested.partition) != NULL ||
           held_topic_exists(image, &op->requested.topic_id) ||
           (op->stored != NULL && stored_state_awaits_topic(op->stored));
}

/* The order of the checks is that of Kafka 4.4.0. */
static enum kafka_error check(struct operation *op)
{
    int16_t api_key = op->call->api_key;
    bool is_write = api_key == WIRE_WRITE_SHARE_GROUP_STATE;
    bool is_from_leader = is_write || api_key == WIRE_READ_SHARE_GROUP_STATE;
    bool has_state_epoch = is_write || api_key == WIRE_INITIALIZE_SHARE_GROUP_STATE;
    const struct share_state *requested = &op->requested;
    const struct stored_state *stored = op->stored;
    if (requested->partition < 0) {
        return reject(op, "the partition must not be negative");
    }
    if (is_from_leader && requested->leader_epoch < 0) {
        return reject(op, "the leader epoch must not be negative");
    }
    if (has_state_epoch && requested->state_epoch < 0) {
        return reject(op, "the state epoch must not be negative");
    }
    if (is_from_leader && stored == NULL) {
        return reject(op, "the share partition is not initialized");
    }
    if (is_from_leader && requested->leader_epoch < stored->fencing_leader_epoch) {
        return KAFKA_FENCED_LEADER_EPOCH;
    }
    if (has_state_epoch && stored != NULL && requested->state_epoch < stored->value.state_epoch) {
        return KAFKA_FENCED_STATE_EPOCH;
    }
    return is_partition_known(op) ? KAFKA_NONE : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
}

static enum kafka_error append(struct operation *op, struct coordinator_batch *batch)
{
    op->shard->has_new_records = true;
    enum kafka_error error = share_shard_append(batch);
    return error == KAFKA_MESSAGE_TOO_LARGE ? KAFKA_UNKNOWN_SERVER_ERROR : error;
}

static enum kafka_error initialize_state(struct operation *op)
{
    struct share_state value = op->requested;
    /* A delayed copy of the first initialization, which is at offset -1 or 0, must not erase the
     * acknowledgements since then: a group at start offset 500 would begin again. An operator's
     * reset to offset 0 must still succeed. Barnabas marks it with is_reset. Kafka does not, but
     * its members have left before a reset, which raises the state epoch. */
    if (op->stored != NULL && op->stored->has_progress && !value.is_reset &&
        value.state_epoch == op->stored->value.state_epoch && value.start_offset <= 0) {
        return KAFKA_NONE;
    }
    value.leader_epoch = 0;
    value.delivery_complete_count = value.start_offset == -1 ? -1 : 0;
    struct coordinator_batch batch = coordinator_batch_of(&op->shard->base);
    stored_state_add_snapshot(&batch, op->group_id, op->stored, &value);
    return append(op, &batch);
}

/* Returns an error unless the state may have `batch_count` batches. A state that does not fit into
 * a snapshot would stop the pruning of the log for ever. */
static enum kafka_error admit_batches(struct operation *op, int32_t batch_count)
{
    struct coordinator_shard *base = &op->shard->base;
    size_t key_size = (size_t)op->key.size;
    int64_t growth =
        stored_state_bytes(batch_count) - stored_state_bytes(op->stored->batches.count);
    if (growth > 0 &&
        SNAPSHOT_OVERHEAD_BYTES + key_size + (size_t)batch_count * ENCODED_BATCH_BYTES >
            coordinator_max_batch_bytes(base)) {
        return KAFKA_UNKNOWN_SERVER_ERROR;
    }
    struct memory_account *owner =
        memory_account_of_owner(base->coordinator->env, op->requested.owner_id);
    bool is_admitted = coordinator_admit(&op->stored->charge, base, owner, growth, ADMIT_GROWTH);
    memory_account_unref(owner);
    return is_admitted ? KAFKA_NONE : KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
}

/* Stores the new numbers in `value`, and adds its batches: as an update, or as a snapshot if enough
 * updates precede it. */
static enum kafka_error store_change(struct operation *op, struct share_state value)
{
    const struct stored_state *stored = op->stored;
    struct state_batches added = state_batches_merge((struct state_batches){0}, value.batches,
                                                     value.batch_count, value.start_offset);
    struct state_batches merged =
        state_batches_merge(stored->batches, added.items, added.count, value.start_offset);
    enum kafka_error error = admit_batches(op, merged.count);
    if (error == KAFKA_NONE) {
        struct coordinator_batch batch = coordinator_batch_of(&op->shard->base);
        bool is_snapshot = stored->update_count >= op->shard->service->config.updates_per_snapshot;
        value.batches = is_snapshot ? merged.items : added.items;
        value.batch_count = is_snapshot ? merged.count : added.count;
        if (is_snapshot) {
            stored_state_add_snapshot(&batch, op->group_id, stored, &value);
        } else {
            stored_state_add_update(&batch, stored, &value);
        }
        error = append(op, &batch);
    }
    mem_free(added.items);
    mem_free(merged.items);
    return error;
}

/* Writes can arrive out of order, so the start offset and its count only advance. */
static enum kafka_error write_state(struct operation *op)
{
    const struct share_state *requested = &op->requested;
    struct share_state value = op->stored->value;
    if (requested->start_offset > value.start_offset ||
        (requested->start_offset == value.start_offset &&
         requested->delivery_complete_count > value.delivery_complete_count)) {
        value.start_offset = requested->start_offset;
        value.delivery_complete_count = requested->delivery_complete_count;
    }
    value.batches = requested->batches;
    value.batch_count = requested->batch_count;
    bool advances = value.start_offset > op->stored->value.start_offset;
    enum kafka_error error = store_change(op, value);
    /* Replay cannot tell a snapshot without batches from an initialization. */
    op->stored->has_progress |= advances && error == KAFKA_NONE;
    return error;
}

static enum kafka_error read_state(struct operation *op)
{
    struct arena *arena = op->call->arena;
    if (arena->used_bytes > RESPONSE_MAX_BYTES) {
        op->result.error_message = "the response is too large; read the partition again";
        return KAFKA_COORDINATOR_NOT_AVAILABLE;
    }
    if (op->requested.leader_epoch != op->stored->fencing_leader_epoch) {
        struct share_state value = op->stored->value;
        value.leader_epoch = op->requested.leader_epoch;
        value.batch_count = 0;
        RETURN_IF_ERROR(store_change(op, value));
    }
    struct state_batches batches = op->stored->batches;
    op->result = op->stored->value;
    if (batches.count > 0) {
        op->result.batches =
            arena_dup(arena, batches.items, (size_t)batches.count * sizeof *batches.items);
    }
    return KAFKA_NONE;
}

static enum kafka_error read_summary(struct operation *op)
{
    if (op->stored != NULL) {
        op->result = op->stored->value;
    } else {
        op->result.start_offset = -1;
    }
    return KAFKA_NONE;
}

static enum kafka_error delete_state(struct operation *op)
{
    if (op->stored == NULL) {
        return KAFKA_NONE;
    }
    struct coordinator_batch batch = coordinator_batch_of(&op->shard->base);
    stored_state_add_tombstone(&batch, op->stored);
    return append(op, &batch);
}

static enum kafka_error apply(struct operation *op)
{
    switch (op->call->api_key) {
    case WIRE_INITIALIZE_SHARE_GROUP_STATE:
        return initialize_state(op);
    case WIRE_READ_SHARE_GROUP_STATE:
        return read_state(op);
    case WIRE_WRITE_SHARE_GROUP_STATE:
        return write_state(op);
    case WIRE_DELETE_SHARE_GROUP_STATE:
        return delete_state(op);
    default:
        ASSERT(op->call->api_key == WIRE_READ_SHARE_GROUP_STATE_SUMMARY);
        return read_summary(op);
    }
}

/* Replaces a partition's result. `part` is its struct wire_value. */
static void fail_partition(void *part, enum kafka_error error)
{
    const struct wire_value *result = part;
    struct share_state state = {0};
    state_message_read(*result, &state);
    state_message_write(*result, &(struct share_state){.partition = state.partition,
                                                       .delivery_complete_count = -1,
                                                       .error = error,
                                                       .error_message = message_of(error)});
}

static void handle_partition(struct coordinator_call *call, const struct uuid *topic_id,
                             struct wire_value partition, struct wire_value result)
{
    struct state_call *state = call->state;
    LOCAL_ARENA(scratch);
    struct operation op = {.call = call,
                           .group_id = state->group_id,
                           .requested = {.topic_id = *topic_id, .delivery_complete_count = -1}};
    state_message_read(partition, &op.requested);
    op.result =
        (struct share_state){.partition = op.requested.partition, .delivery_complete_count = -1};
    op.key = share_coordinator_key(&scratch, op.group_id, topic_id, op.requested.partition);
    enum kafka_error error;
    struct coordinator_shard *base =
        coordinator_shard_for(&state->service->runtime, op.key, &error);
    if (base != NULL) {
        op.shard = share_shard_of(base);
        op.stored = stored_state_find(op.shard, op.key);
        error = check(&op);
        if (error == KAFKA_NONE) {
            error = apply(&op);
        }
    }
    op.result.error = error;
    if (error != KAFKA_NONE && op.result.error_message == NULL) {
        op.result.error_message = message_of(error);
    }
    state_message_write(result, &op.result);
    /* A rejection waits too, because the record that causes it may yet be lost. */
    if (base != NULL) {
        coordinator_call_await_part(call, base, fail_partition,
                                    arena_dup(call->arena, &result, sizeof result));
    }
}

static void handle_partitions(struct coordinator_call *call)
{
    struct state_call *state = call->state;
    struct env *env = state->service->runtime.env;
    for (; state->next_topic < wire_value_count(state->topics); state->next_topic++) {
        struct wire_value topic = wire_value_item(state->topics, state->next_topic);
        struct wire_value partitions = state_message_partitions(topic);
        struct wire_value result = wire_value_item(state->results, state->next_topic);
        struct wire_value results = state_message_partitions(result);
        if (wire_value_count(results) == 0) {
            *state_message_topic_id(result) = *state_message_topic_id(topic);
            wire_value_extend(results, wire_value_count(partitions), call->arena);
        }
        for (; state->next_partition < wire_value_count(partitions); state->next_partition++) {
            if (scheduler_turn_is_over(env)) {
                coordinator_call_yield(call, env, handle_partitions);
                return;
            }
            handle_partition(call, state_message_topic_id(topic),
                             wire_value_item(partitions, state->next_partition),
                             wire_value_item(results, state->next_partition));
        }
        state->next_partition = 0;
    }
    coordinator_call_done(call);
}

static bool has_empty_topic(struct wire_value topics)
{
    return FIND_INDEX(i, wire_value_count(topics),
                      wire_value_count(state_message_partitions(wire_value_item(topics, i))) ==
                          0) >= 0;
}

void share_coordinator_submit(struct share_coordinator *service, struct coordinator_call *call)
{
    ASSERT(service->image != NULL);
    const struct wire_api *api = wire_api_of(call->api_key);
    struct state_call *state = arena_alloc(call->arena, sizeof *state);
    *state = (struct state_call){
        .service = service,
        .group_id = *state_message_group_id(api->request, call->request),
        .topics = state_message_topics(api->request, call->api_version, call->request),
        .results = state_message_topics(api->response, call->api_version, call->response)};
    if (state->group_id.size <= 0 ||
        (call->api_key != WIRE_INITIALIZE_SHARE_GROUP_STATE && has_empty_topic(state->topics))) {
        coordinator_call_done(call);
        return;
    }
    call->state = state;
    wire_value_extend(state->results, wire_value_count(state->topics), call->arena);
    handle_partitions(call);
}
