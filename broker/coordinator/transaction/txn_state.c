/* The state of transactional IDs, its records in __transaction_state, and shared helpers. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/transaction_log_key.h"
#include "common/wire/messages/transaction_log_value.h"

enum { RECORD_TRANSACTION = 0, WARNING_INTERVAL_MS = 10000 };

DEFINE_ORDER(compare_topic_names, struct txn_partition, wire_str_order(a->topic, b->topic))

DEFINE_ORDER(compare_partitions, struct txn_partition, compare_topic_names(a, b),
             COMPARE(a->partition, b->partition))

void txn_partitions_sort(struct txn_partitions *partitions)
{
    struct txn_partition *items = partitions->items;
    if (partitions->count < 2) {
        return;
    }
    ARRAY_SORT(items, partitions->count, compare_partitions);
    int32_t kept = 1;
    for (int32_t i = 1; i < partitions->count; i++) {
        if (compare_partitions(&items[kept - 1], &items[i]) != 0) {
            items[kept++] = items[i];
        }
    }
    partitions->count = kept;
}

struct txn_partition *txn_partitions_find(struct txn_partitions partitions, struct wire_str topic,
                                          int32_t partition)
{
    struct txn_partition key = {.topic = topic, .partition = partition};
    return ARRAY_SEARCH(&key, partitions.items, partitions.count, compare_partitions);
}

bool txn_partitions_have_topic(struct txn_partitions partitions, struct wire_str topic)
{
    struct txn_partition key = {.topic = topic};
    return ARRAY_SEARCH(&key, partitions.items, partitions.count, compare_topic_names) != NULL;
}

int32_t txn_partitions_by_topic(struct txn_partitions partitions, struct arena *arena,
                                struct txn_topic **topics)
{
    int32_t *numbers = arena_array(arena, (size_t)partitions.count, sizeof *numbers);
    struct txn_topic *out = arena_array(arena, (size_t)partitions.count, sizeof *out);
    int32_t count = 0;
    for (int32_t i = 0; i < partitions.count; i++) {
        ASSERT(i == 0 || compare_partitions(&partitions.items[i - 1], &partitions.items[i]) < 0);
        struct wire_str name = partitions.items[i].topic;
        if (count == 0 || !wire_str_equal(out[count - 1].name, name)) {
            out[count++] =
                (struct txn_topic){{wire_str_dup(arena, name), name.size}, &numbers[i], 0};
        }
        numbers[i] = partitions.items[i].partition;
        out[count - 1].count++;
    }
    *topics = out;
    return count;
}

/* Copies a record's partitions into one allocation, in which the topic names follow the array. */
static struct txn_partitions copy_partitions(const struct transaction_log_value *value)
{
    const struct transaction_log_value_topic *topics = value->transaction_partitions.items;
    struct txn_partitions out = {0};
    size_t count = 0;
    size_t name_bytes = 0;
    for (int32_t i = 0; i < value->transaction_partitions.count; i++) {
        count += (size_t)topics[i].partition_ids.count;
        name_bytes += (size_t)topics[i].topic.size;
    }
    if (count == 0) {
        return out;
    }
    out.items = mem_alloc(count * sizeof *out.items + name_bytes);
    char *name = (char *)(out.items + count);
    for (int32_t i = 0; i < value->transaction_partitions.count; i++) {
        memcpy(name, topics[i].topic.data, (size_t)topics[i].topic.size);
        for (int32_t j = 0; j < topics[i].partition_ids.count; j++) {
            out.items[out.count++] =
                (struct txn_partition){.topic = {name, topics[i].topic.size},
                                       .partition = topics[i].partition_ids.items[j],
                                       .sent_to = -1};
        }
        name += topics[i].topic.size;
    }
    ASSERT((size_t)out.count == count);
    txn_partitions_sort(&out);
    return out;
}

struct txn_shard *txn_find_shard(struct transactions *service, struct wire_str id,
                                 enum kafka_error *error)
{
    *error = KAFKA_INVALID_REQUEST;
    struct coordinator_shard *base =
        id.size > 0 ? coordinator_shard_for(&service->coordinator, id, error) : NULL;
    return base != NULL ? txn_shard_of(base) : NULL;
}

struct transaction *txn_find(struct txn_shard *shard, struct wire_str id)
{
    return shard != NULL ? HASH_GET(shard->txns, id.data, id.size) : NULL;
}

int64_t txn_bytes(size_t id_size, struct txn_partitions partitions)
{
    size_t size = (size_t)partitions.count * sizeof *partitions.items;
    for (int32_t i = 0; i < partitions.count; i++) {
        struct wire_str topic = partitions.items[i].topic;
        if (i == 0 || !wire_str_equal(partitions.items[i - 1].topic, topic)) {
            size += (size_t)topic.size;
        }
    }
    return coordinator_item_bytes(sizeof(struct transaction) + id_size + 1) +
           (size > 0 ? memory_block_bytes(size) : 0);
}

void txn_free(struct transaction *txn)
{
    ASSERT(txn->completion == NULL);
    shard_scans_skip(&txn->shard->base, txn);
    marker_memory_free(txn);
    coordinator_charge_add(&txn->charge, -txn_bytes(txn->hh.keylen, txn->partitions) -
                                             held_markers_bytes(&txn->state));
    held_markers_free(txn);
    coordinator_charge_end(&txn->charge);
    HASH_DEL(txn->shard->txns, txn);
    mem_free(txn->partitions.items);
    mem_free(txn);
}

/* The timeout runs on the monotonic clock. A start time in the future, from a coordinator whose
 * clock is ahead, does not extend it. */
static int64_t deadline_of(struct env *env, const struct transaction_log_value *value)
{
    int64_t start_ms = value->transaction_start_timestamp_ms;
    int64_t age_ms =
        start_ms >= 0 && start_ms < env_expiry_ms(env) ? env_expiry_ms(env) - start_ms : 0;
    return env_now_ms(env) + value->transaction_timeout_ms - age_ms;
}

bool txn_record_replay(struct coordinator_shard *base, struct coordinator_record *record)
{
    struct txn_shard *shard = txn_shard_of(base);
    struct transaction_log_key key;
    struct transaction_log_value value;
    if (record->type != RECORD_TRANSACTION ||
        !coordinator_record_key(record, &wire_transaction_log_key, &key)) {
        return false;
    }
    struct wire_str id = key.transactional_id;
    struct transaction *txn = txn_find(shard, id);
    ASSERT(txn == NULL || txn->completion == NULL || base->state == SHARD_ACTIVE);
    if (record->tombstone) {
        if (txn != NULL) {
            txn_free(txn);
        }
        return true;
    }
    if (!coordinator_record_value(record, &wire_transaction_log_value, &value) ||
        value.transaction_status < TXN_EMPTY || value.transaction_status > TXN_COMPLETE_ABORT) {
        return false;
    }
    if (txn == NULL) {
        txn = mem_zalloc(sizeof *txn + (size_t)id.size + 1);
        txn->shard = shard;
        txn->previous_epoch = -1;
        memcpy(txn->id, id.data, (size_t)id.size);
        HASH_ADD_KEYPTR(hh, shard->txns, txn->id, (unsigned)id.size, txn);
        coordinator_charge_init(&txn->charge, base, MEMORY_TRANSACTIONAL_IDS);
    }
    if (base->state == SHARD_LOADING || txn->state.transaction_status != TXN_ONGOING) {
        txn->deadline_ms = deadline_of(shard->service->env, &value);
    }
    if (base->state == SHARD_LOADING) {
        coordinator_charge_adopt(&txn->charge, base, base->replay_account);
        /* The previous epoch is not stored, but the end of a version 2 transaction implies it. */
        bool bumped = value.transaction_status > TXN_ONGOING &&
                      value.client_transaction_version >= TXN_VERSION_2;
        txn->previous_epoch = (int16_t)(bumped ? value.producer_epoch - 1 : -1);
    }
    mem_free(txn->partitions.items);
    txn->partitions = copy_partitions(&value);
    coordinator_charge_resize(&txn->charge, txn_bytes((size_t)id.size, txn->partitions) +
                                                marker_memory_bytes(&txn->marker_targets) +
                                                held_markers_bytes(&value));
    txn->log_offset = record->log_offset;
    txn->state = value;
    held_markers_replay(txn);
    txn->state.transaction_partitions.items = NULL;
    txn->state.transaction_partitions.count = 0;
    return true;
}

/* Applies to new records only. A log may show any sequence, because compaction removes records.
 * `txn` may be NULL. Source: the valid previous states in Kafka's TransactionState. */
static bool is_valid_transition(const struct transaction *txn, int8_t to)
{
    if (txn == NULL) {
        return to == TXN_EMPTY;
    }
    switch (txn->state.transaction_status) {
    case TXN_ONGOING:
        return to == TXN_ONGOING || to == TXN_PREPARE_COMMIT || to == TXN_PREPARE_ABORT;
    case TXN_PREPARE_COMMIT:
        return to == TXN_COMPLETE_COMMIT;
    case TXN_PREPARE_ABORT:
        return to == TXN_COMPLETE_ABORT;
    default:
        return to == TXN_EMPTY || to == TXN_ONGOING || to == TXN_PREPARE_ABORT;
    }
}

/* Value version 1 adds the tagged fields. */
static int16_t value_version(const struct txn_shard *shard,
                             const struct transaction_log_value *state)
{
    return shard->service->transaction_version >= 1 || state->client_transaction_version > 0 ||
           state->previous_producer_id >= 0 || state->known_deletion_offset > 0 ||
           state->held_markers.count > 0;
}

enum kafka_error txn_write(struct txn_shard *shard, struct wire_str id,
                           struct transaction_log_value state, struct txn_partitions partitions)
{
    const struct transaction *txn = txn_find(shard, id);
    ASSERT(is_valid_transition(txn, state.transaction_status));
    ASSERT(partitions.count == 0 || (state.transaction_status != TXN_EMPTY &&
                                     state.transaction_status < TXN_COMPLETE_COMMIT));
    bool has_tags =
        shard->service->transaction_version >= 1 || state.client_transaction_version > 0;
    state.previous_producer_id = has_tags && txn != NULL ? txn->state.producer_id : -1;
    state.next_producer_epoch = -1;
    state.transaction_last_update_timestamp_ms = env_retention_start_ms(shard->service->env);
    return txn_store(shard, id, state, partitions);
}

enum kafka_error txn_store(struct txn_shard *shard, struct wire_str id,
                           struct transaction_log_value state, struct txn_partitions partitions)
{
    const struct transaction *txn = txn_find(shard, id);
    LOCAL_ARENA(arena);
    if (txn != NULL) {
        held_markers_fill(txn, &state, &arena);
    }
    state.transaction_partitions.count = state.transaction_status == TXN_EMPTY ? -1 : 0;
    if (partitions.count > 0) {
        TXN_FILL_TOPICS(&arena, state.transaction_partitions, topic, partition_ids, partitions);
    }
    struct transaction_log_key key = {id};
    struct coordinator_batch batch = coordinator_batch_of(&shard->base);
    batch.account = txn != NULL ? txn->charge.owned.account : shard->initializer;
    coordinator_batch_add(&batch, RECORD_TRANSACTION, &wire_transaction_log_key, &key,
                          &wire_transaction_log_value, value_version(shard, &state), &state);
    enum kafka_error error = coordinator_append(&batch);
    if (error != KAFKA_NONE) {
        env_log(shard->service->env, txn_warning_level(shard->service),
                "transaction %.*s: cannot write to __transaction_state-%d: %s; check the "
                "partition's in-sync replicas and max.message.bytes",
                id.size, id.data, shard->base.partition, kafka_error_name(error));
    }
    return error == KAFKA_MESSAGE_TOO_LARGE ? KAFKA_UNKNOWN_SERVER_ERROR : error;
}

void txn_add_tombstone(struct coordinator_batch *batch, const struct transaction *txn)
{
    ASSERT(txn->state.transaction_status != TXN_ONGOING && !txn_is_prepared(txn) &&
           txn->held == NULL);
    struct transaction_log_key key = {wire_str(txn->id)};
    coordinator_batch_add(batch, RECORD_TRANSACTION, &wire_transaction_log_key, &key, NULL, 0,
                          NULL);
}

bool txn_is_committed(const struct transaction *txn)
{
    return txn->log_offset < replica_high_watermark(txn->shard->base.replica);
}

const struct image_topic *txn_find_topic(const struct transactions *service, struct wire_str name,
                                         int32_t partition)
{
    const struct image_topic *topic =
        name.size > 0 ? image_topic_by_text(service->image, name.data, (size_t)name.size) : NULL;
    return topic != NULL && partition >= 0 && partition < topic->partition_count ? topic : NULL;
}

const struct image_topic *txn_find_topic_with_id(const struct transactions *service,
                                                 struct wire_str name, const struct uuid *id,
                                                 int32_t partition)
{
    const struct image_topic *topic = txn_find_topic(service, name, partition);
    return topic != NULL && (uuid_is_zero(id) || uuid_equal(id, &topic->id)) ? topic : NULL;
}

enum logger_level txn_warning_level(struct transactions *service)
{
    bool is_first =
        logger_limit_is_first(&service->warning, env_now_ms(service->env), WARNING_INTERVAL_MS);
    return is_first ? LOGGER_WARN : LOGGER_DEBUG;
}

struct call_retry {
    struct env_post post;
    struct transactions *service;
    struct coordinator_call *call;
    void (*handle)(struct transactions *service, struct coordinator_call *call);
};

static void on_retry(struct env_post *post)
{
    struct call_retry *retry = CONTAINER_OF(post, struct call_retry, post);
    retry->call->cancel = NULL;
    retry->handle(retry->service, retry->call);
}

static void cancel_retry(struct coordinator_call *call)
{
    struct call_retry *retry = call->state;
    env_post_cancel(retry->service->env, &retry->post);
}

struct env_post *txn_retry_later(struct transactions *service, struct coordinator_call *call,
                                 void (*handle)(struct transactions *, struct coordinator_call *))
{
    struct call_retry *retry = arena_alloc(call->arena, sizeof *retry);
    *retry = (struct call_retry){.service = service, .call = call, .handle = handle};
    env_post_init(&retry->post, on_retry);
    call->state = retry;
    call->cancel = cancel_retry;
    return &retry->post;
}

enum kafka_error txn_client_error(const struct coordinator_call *call, int16_t since,
                                  enum kafka_error error)
{
    return error == KAFKA_PRODUCER_FENCED && call->api_version < since
               ? KAFKA_INVALID_PRODUCER_EPOCH
               : error;
}
