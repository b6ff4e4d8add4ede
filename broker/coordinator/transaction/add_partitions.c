/* AddPartitionsToTxn and AddOffsetsToTxn. Producers send AddPartitionsToTxn up to version 3.
 * Partition leaders send the later versions, which carry several transactions (KIP-890).
 *
 * A partition is confirmed only once the record that adds it is committed. Otherwise the next
 * coordinator might not send it a marker. */
#include "broker/coordinator/runtime/string_set.h"
#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/metadata/internal_topics.h"
#include "broker/rpc/topic_creator.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/add_offsets_to_txn.h"
#include "common/wire/messages/add_partitions_to_txn.h"
#include "common/wire/messages/transaction_log_value.h"

enum { BROKER_VERSION = 4 };

static enum kafka_error check_producer(const struct transaction *txn, int64_t producer_id,
                                       int16_t producer_epoch)
{
    /* This check comes first. A producer whose epochs ran out gets its next ID from EndTxn, but the
     * state has the old ID until the markers are written. It must retry, not fail with
     * INVALID_PRODUCER_ID_MAPPING. */
    if (txn != NULL && txn_is_prepared(txn)) {
        return KAFKA_CONCURRENT_TRANSACTIONS;
    }
    if (txn == NULL || txn->state.producer_id != producer_id) {
        return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    }
    return txn->state.producer_epoch == producer_epoch ? KAFKA_NONE : KAFKA_PRODUCER_FENCED;
}

static bool has_all_partitions(const struct transaction *txn,
                               const struct add_partitions_to_txn_request_topic *topics,
                               int32_t topic_count)
{
    for (int32_t i = 0; i < topic_count; i++) {
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            if (txn_partitions_find(txn->partitions, topics[i].name,
                                    topics[i].partitions.items[j]) == NULL) {
                return false;
            }
        }
    }
    return true;
}

/* Adds partitions, and begins the transaction if necessary. `account` is NULL if the request comes
 * from a partition's leader, so that the owner of the transactional ID pays. */
static enum kafka_error add_topics(struct transaction *txn, struct memory_account *account,
                                   const struct add_partitions_to_txn_request_topic *topics,
                                   int32_t topic_count, int16_t version)
{
    if (txn->state.transaction_status == TXN_ONGOING &&
        has_all_partitions(txn, topics, topic_count)) {
        return KAFKA_NONE;
    }
    AUTO_FREE struct txn_partition *items = NULL;
    size_t count = 0;
    size_t capacity = 0;
    for (int32_t i = 0; i < txn->partitions.count; i++) {
        *MEM_PUSH(items, count, capacity) = txn->partitions.items[i];
    }
    for (int32_t i = 0; i < topic_count; i++) {
        for (int32_t j = 0; j < topics[i].partitions.count; j++) {
            *MEM_PUSH(items, count, capacity) = (struct txn_partition){
                .topic = topics[i].name, .partition = topics[i].partitions.items[j]};
        }
    }
    struct txn_partitions all = {items, (int32_t)count};
    txn_partitions_sort(&all);
    ASSERT(!txn_is_prepared(txn) && all.count >= txn->partitions.count);
    struct transaction_log_value state = txn->state;
    bool begins = state.transaction_status != TXN_ONGOING;
    if (begins) {
        state.transaction_start_timestamp_ms = env_timestamp_ms(txn->shard->service->env);
        state.known_deletion_offset = held_markers_newest_deletion(txn->shard->service);
    }
    state.transaction_status = TXN_ONGOING;
    state.client_transaction_version = version;
    enum kafka_error error = KAFKA_NONE;
    if (begins || all.count > txn->partitions.count) {
        struct marker_targets added = marker_memory_prepare(txn, all);
        int64_t bytes =
            txn_bytes(0, all) - txn_bytes(0, txn->partitions) + marker_memory_bytes(&added);
        error = coordinator_admit(&txn->charge, &txn->shard->base, account, bytes, ADMIT_GROWTH)
                    ? txn_write(txn->shard, wire_str(txn->id), state, all)
                    : KAFKA_COORDINATOR_NOT_AVAILABLE;
        if (error == KAFKA_NONE) {
            marker_memory_add(txn, &added);
        }
        mem_free(added.items);
    }
    return error;
}

/* Lists the requested partitions in the result. Returns false if any of them cannot be added. */
static bool check_partitions(struct transactions *service, struct coordinator_call *call,
                             const struct add_partitions_to_txn_request_transaction *in,
                             struct add_partitions_to_txn_response_transaction *out)
{
    bool valid = call->rejection == KAFKA_NONE;
    out->transactional_id = in->transactional_id;
    ALLOC_ITEMS(call->arena, out->topic_results, in->topics.count);
    for (int32_t i = 0; i < in->topics.count; i++) {
        const struct add_partitions_to_txn_request_topic *topic = &in->topics.items[i];
        struct add_partitions_to_txn_response_topic *result = &out->topic_results.items[i];
        enum kafka_error denied = call->rejection;
        if (denied == KAFKA_NONE && call->authorize_topic != NULL) {
            denied = call->authorize_topic(call, topic->name);
        }
        result->name = topic->name;
        ALLOC_ITEMS(call->arena, result->results_by_partition, topic->partitions.count);
        for (int32_t j = 0; j < topic->partitions.count; j++) {
            int32_t partition = topic->partitions.items[j];
            bool exists =
                txn_find_topic_with_id(service, topic->name, &topic->topic_id, partition) != NULL;
            enum kafka_error error =
                denied != KAFKA_NONE || exists ? denied : KAFKA_UNKNOWN_TOPIC_OR_PARTITION;
            result->results_by_partition.items[j] =
                (struct add_partitions_to_txn_response_partition){partition, error};
            valid = valid && error == KAFKA_NONE;
        }
    }
    return valid;
}

/* Sets `error` for the partitions that have none yet, except for those in `except`. */
static void fail_partitions(struct add_partitions_to_txn_response_transaction *out,
                            enum kafka_error error, struct txn_partitions except)
{
    FOR_EACH_MUTABLE(topic, out->topic_results.items, out->topic_results.count) {
        FOR_EACH_MUTABLE(result, topic->results_by_partition.items,
                         topic->results_by_partition.count) {
            if (result->partition_error_code == KAFKA_NONE &&
                txn_partitions_find(except, topic->name, result->partition_index) == NULL) {
                result->partition_error_code = error;
            }
        }
    }
}

static void fail_transaction(void *result, enum kafka_error error)
{
    fail_partitions(result, error, (struct txn_partitions){0});
}

/* An undeleted partition may still lack the marker of the producer's earlier transaction
 * (held_markers.c). A marker ends whichever transaction is open, so an abort marker that arrived
 * late would abort the new one. The partition is therefore refused until the marker is written, and
 * the log must say so, or the next coordinator would send it again. */
static enum kafka_error
check_held_markers(struct transaction *txn,
                   const struct add_partitions_to_txn_request_transaction *in)
{
    FOR_EACH_ITEM(topic, in->topics) {
        const struct image_topic *live = txn_find_topic(txn->shard->service, topic->name, 0);
        FOR_EACH_ITEM(partition, topic->partitions) {
            if (held_markers_include(txn, &live->id, *partition)) {
                return KAFKA_CONCURRENT_TRANSACTIONS;
            }
        }
    }
    return held_markers_save(txn);
}

/* `written` has the transactions that the request has already changed. Each change rewrites all of
 * a transaction's partitions, so a second one has to be retried, as in Kafka. */
static void add_or_verify(struct transactions *service, struct coordinator_call *call,
                          struct string_set *written,
                          const struct add_partitions_to_txn_request_transaction *in,
                          struct add_partitions_to_txn_response_transaction *out)
{
    enum kafka_error error = KAFKA_OPERATION_NOT_ATTEMPTED;
    struct txn_shard *shard = check_partitions(service, call, in, out)
                                  ? txn_find_shard(service, in->transactional_id, &error)
                                  : NULL;
    if (shard == NULL) {
        fail_transaction(out, error);
        return;
    }
    struct transaction *txn = txn_find(shard, in->transactional_id);
    error = check_producer(txn, in->producer_id, in->producer_epoch);
    if (error == KAFKA_NONE && txn->held != NULL) {
        error = check_held_markers(txn, in);
    }
    if (error == KAFKA_NONE && in->verify_only) {
        fail_partitions(out, KAFKA_TRANSACTION_ABORTABLE, txn->partitions);
    } else if (error == KAFKA_NONE && string_set_contains(written, in->transactional_id)) {
        error = KAFKA_CONCURRENT_TRANSACTIONS;
    } else if (error == KAFKA_NONE) {
        bool from_broker = call->api_version >= BROKER_VERSION;
        int64_t end_offset = coordinator_end_offset(&shard->base);
        error = add_topics(txn, from_broker ? NULL : call->account, in->topics.items,
                           in->topics.count, from_broker ? TXN_VERSION_2 : 0);
        if (from_broker &&
            (error != KAFKA_NONE || coordinator_end_offset(&shard->base) != end_offset)) {
            string_set_add(written, in->transactional_id);
        }
    }
    if (error != KAFKA_NONE) {
        fail_transaction(out, txn_client_error(call, 2, error));
    } else if (!txn_is_committed(txn)) {
        coordinator_call_await_part(call, &shard->base, fail_transaction, out);
    }
}

void txn_add_partitions(struct transactions *service, struct coordinator_call *call)
{
    const struct add_partitions_to_txn_request *request = call->request;
    struct add_partitions_to_txn_response *response = call->response;
    struct add_partitions_to_txn_request_transaction single = {
        .transactional_id = request->v3_and_below_transactional_id,
        .producer_id = request->v3_and_below_producer_id,
        .producer_epoch = request->v3_and_below_producer_epoch,
        .topics = {.items = request->v3_and_below_topics.items,
                   .count = request->v3_and_below_topics.count}};
    bool batched = call->api_version >= BROKER_VERSION;
    const struct add_partitions_to_txn_request_transaction *in =
        batched ? request->transactions.items : &single;
    int32_t count = batched ? request->transactions.count : 1;
    /* Until there are results, their count is the position at which a delayed call continues. */
    int32_t *next = &response->results_by_transaction.count;
    for (; *next < count; ++*next) {
        enum kafka_error error;
        struct wire_str id = in[*next].transactional_id;
        if (txn_await_completion(txn_find(txn_find_shard(service, id, &error), id), call,
                                 txn_add_partitions)) {
            return;
        }
    }
    *next = 0;
    struct add_partitions_to_txn_response_transaction *out =
        arena_array(call->arena, (size_t)count, sizeof *out);
    struct string_set written = {0};
    for (int32_t i = 0; i < count; i++) {
        add_or_verify(service, call, &written, &in[i], &out[i]);
    }
    string_set_free(&written);
    if (batched) {
        response->results_by_transaction.items = out;
        response->results_by_transaction.count = count;
    } else {
        response->results_by_topic_v3_and_below.items = out->topic_results.items;
        response->results_by_topic_v3_and_below.count = out->topic_results.count;
    }
    coordinator_call_done(call);
}

static enum kafka_error add_group_partition(struct transaction *txn, struct memory_account *account,
                                            struct wire_str group_id)
{
    const struct transactions_config *config = &txn->shard->service->config;
    const struct coordinator *groups = config->group_coordinator;
    int32_t count = groups->partition_count;
    if (count == 0) {
        /* The producer creates the topic afterwards, when it looks for the group coordinator, but
         * a partition must exist before it is added. */
        topic_creator_create(config->topic_creator,
                             &(struct topic_creation){.name = groups->machine->topic,
                                                      .requester = "the transaction coordinator"});
        return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
    }
    int32_t partition = coordinator_partition_for(group_id, count);
    struct add_partitions_to_txn_request_topic topic = {
        .name = wire_str(groups->machine->topic), .partitions = {.items = &partition, .count = 1}};
    return add_topics(txn, account, &topic, 1, 0);
}

void txn_add_offsets(struct transactions *service, struct coordinator_call *call)
{
    const struct add_offsets_to_txn_request *request = call->request;
    struct add_offsets_to_txn_response *response = call->response;
    struct txn_shard *shard =
        txn_find_shard(service, request->transactional_id, &response->error_code);
    struct transaction *txn = txn_find(shard, request->transactional_id);
    if (txn_await_completion(txn, call, txn_add_offsets)) {
        return;
    }
    if (shard != NULL) {
        enum kafka_error error = check_producer(txn, request->producer_id, request->producer_epoch);
        response->error_code = error != KAFKA_NONE
                                   ? txn_client_error(call, 2, error)
                                   : add_group_partition(txn, call->account, request->group_id);
        coordinator_call_await(call, &shard->base, &response->error_code);
    }
    coordinator_call_done(call);
}
