/* Completes prepared transactions (Kafka's TransactionMarkerChannelManager).
 *
 * Happy path: once the decision is committed, each partition's leader is asked to write a marker.
 * When all markers are committed, the CompleteCommit or CompleteAbort record is appended.
 *
 * Failure modes: a marker is sent again after an error or a leader change, for as long as its
 * partition exists. A new coordinator sends all markers again, and its higher epoch fences the
 * markers of its predecessor. held_markers.c keeps the markers of deleted topics. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/rpc/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/transaction_log_value.h"
#include "common/wire/messages/write_txn_markers.h"

enum { RETRY_MS = 100, WARN_AFTER_MS = 5000 };

struct txn_completion {
    struct transaction *txn;
    int64_t started_ms;
    struct coordinator_wait decision;
    struct coordinator_timer retry;
    struct list requests; /* The entries that have no response yet. */
    /* A producer usually begins its next transaction while the markers are being written. Until the
     * first retry, its request waits here, which saves it a backoff for CONCURRENT_TRANSACTIONS. */
    struct list delayed_calls;
    bool retried;
};

struct marker_entry {
    struct rpc_entry base;
    struct write_txn_markers_request_marker marker;
    bool is_held;
};

static void resume_calls(struct txn_completion *completion)
{
    LIST_DRAIN(post, &completion->delayed_calls, struct env_post, node) {
        env_post(completion->txn->shard->service->env, post);
    }
}

bool txn_await_completion(struct transaction *txn, struct coordinator_call *call,
                          void (*handle)(struct transactions *, struct coordinator_call *))
{
    if (txn == NULL || txn->completion == NULL || txn->completion->retried) {
        return false;
    }
    ASSERT(txn_is_prepared(txn));
    list_push(&txn->completion->delayed_calls,
              &txn_retry_later(txn->shard->service, call, handle)->node);
    return true;
}

void txn_completion_free(struct transaction *txn)
{
    struct txn_completion *completion = txn->completion;
    if (completion != NULL) {
        ASSERT(completion->txn == txn);
        resume_calls(completion);
        rpc_cancel_entries(&completion->requests);
        coordinator_wait_cancel(&completion->decision);
        coordinator_timer_cancel(&completion->retry);
        mem_free(completion);
        txn->completion = NULL;
    }
}

/* Returns the partition's topic, or NULL if it was deleted. It existed when it was added, and this
 * coordinator's metadata is at least as recent as that of the coordinator that added it. If another
 * topic has taken the name, as by an undelete, the marker is due again. */
static const struct image_topic *resolve_topic(const struct transaction *txn,
                                               struct txn_partition *partition)
{
    const struct image_topic *topic =
        txn_find_topic(txn->shard->service, partition->topic, partition->partition);
    if (topic != NULL && !uuid_equal(&topic->id, &partition->topic_id)) {
        partition->topic_id = topic->id;
        partition->sent_to = -1;
        partition->marker_written = false;
    }
    return topic;
}

static void complete_if_written(struct transaction *txn)
{
    ASSERT(txn->completion != NULL && txn_is_prepared(txn));
    for (int32_t i = 0; i < txn->partitions.count; i++) {
        if (resolve_topic(txn, &txn->partitions.items[i]) != NULL &&
            !txn->partitions.items[i].marker_written) {
            return;
        }
    }
    struct transaction_log_value state = txn->state;
    state.transaction_status =
        state.transaction_status == TXN_PREPARE_COMMIT ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT;
    if (state.next_producer_id >= 0) {
        state.producer_id = state.next_producer_id;
        state.producer_epoch = 0;
        state.next_producer_id = -1;
    }
    if (txn_write(txn->shard, wire_str(txn->id), state, (struct txn_partitions){0}) == KAFKA_NONE) {
        txn_completion_free(txn);
    }
}

static void report_delay(struct transaction *txn, const struct txn_partition *partition,
                         const char *reason)
{
    struct transactions *service = txn->shard->service;
    int64_t age_ms = env_now_ms(service->env) - txn->completion->started_ms;
    env_log(service->env, age_ms >= WARN_AFTER_MS ? txn_warning_level(service) : LOGGER_DEBUG,
            "transaction %s: cannot write its marker to %.*s-%d after %lld ms: %s; retrying",
            txn->id, partition->topic.size, partition->topic.data, partition->partition,
            (long long)age_ms, reason);
}

static void apply_result(struct transaction *txn, struct txn_partition *partition,
                         enum kafka_error error)
{
    struct transactions *service = txn->shard->service;
    if (error == KAFKA_INVALID_PRODUCER_EPOCH) {
        /* No retry can succeed. Usually a newer coordinator has completed the transaction, and this
         * one can no longer commit a record. */
        env_log(service->env, txn_warning_level(service),
                "transaction %s: %.*s-%d rejected its marker because producer %lld has a newer "
                "epoch there; check the partition for a hanging transaction",
                txn->id, partition->topic.size, partition->topic.data, partition->partition,
                (long long)txn->state.producer_id);
    } else if (error != KAFKA_NONE) {
        report_delay(txn, partition, kafka_error_name(error));
        return;
    }
    partition->marker_written = true;
}

static const struct write_txn_markers_response_marker *
find_result(const struct write_txn_markers_response *response, int64_t producer_id)
{
    return response == NULL ? NULL
                            : ARRAY_FIND(marker, response->markers.items, response->markers.count,
                                         marker->producer_id == producer_id);
}

static void on_response(struct rpc_entry *base, const struct client_result *result)
{
    const struct marker_entry *entry = CONTAINER_OF(base, struct marker_entry, base);
    struct transaction *txn = base->ctx;
    const struct write_txn_markers_response_marker *marker =
        find_result(result->response, entry->marker.producer_id);
    if (entry->is_held) {
        held_markers_on_response(txn, &entry->marker.topics.items->topic_id, marker);
        return;
    }
    bool is_outdated = false; /* The name of a topic in the request now belongs to another. */
    const char *failure =
        result->response != NULL ? "the response omits the transaction" : result->error_message;
    ASSERT(txn->completion != NULL && entry->marker.producer_id == txn->state.producer_id);
    ASSERT(entry->marker.producer_epoch == txn->state.producer_epoch);
    FOR_EACH_ITEM(topic, entry->marker.topics) {
        for (int32_t j = 0; j < topic->partition_indexes.count; j++) {
            struct txn_partition *partition = txn_partitions_find(
                txn->partitions, topic->name, topic->partition_indexes.items[j]);
            ASSERT(partition != NULL);
            is_outdated |= !uuid_equal(&topic->topic_id, &partition->topic_id);
            if (partition->sent_to == base->broker_id) {
                partition->sent_to = -1;
            }
            if (marker == NULL) {
                report_delay(txn, partition, failure);
            }
        }
    }
    for (int32_t i = 0; marker != NULL && !is_outdated && i < marker->topics.count; i++) {
        const struct write_txn_markers_response_topic *topic = &marker->topics.items[i];
        for (int32_t j = 0; j < topic->partitions.count; j++) {
            struct txn_partition *partition = txn_partitions_find(
                txn->partitions, topic->name, topic->partitions.items[j].partition_index);
            if (partition != NULL) {
                apply_result(txn, partition, topic->partitions.items[j].error_code);
            }
        }
    }
    complete_if_written(txn);
}

static const struct write_txn_markers_request_marker *marker_of(const struct rpc_entry *entry)
{
    return &((const struct marker_entry *)entry)->marker;
}

/* A response identifies its results by producer ID. */
static bool may_share(const struct rpc_entry *a, const struct rpc_entry *b)
{
    return marker_of(a)->producer_id != marker_of(b)->producer_id;
}

static const void *build_request(struct rpc_entry *const *entries, int32_t count,
                                 struct arena *arena)
{
    struct write_txn_markers_request *request = arena_alloc(arena, sizeof *request);
    ALLOC_ITEMS(arena, request->markers, count);
    for (int32_t i = 0; i < count; i++) {
        request->markers.items[i] = *marker_of(entries[i]);
    }
    return request;
}

static const struct rpc_entry_type marker_type = {.api_key = WIRE_WRITE_TXN_MARKERS,
                                                  .min_version = 1,
                                                  .max_version = 2,
                                                  .channel = RPC_CHANNEL_TXN_MARKERS,
                                                  .entry_bytes = sizeof(struct marker_entry),
                                                  .may_share = may_share,
                                                  .build_request = build_request,
                                                  .done = on_response};

/* A marker and the partitions that need it. */
struct marker_round {
    struct transaction *txn;
    struct write_txn_markers_request_marker marker;
    struct txn_partitions partitions;
    struct list *requests;
    bool is_held;
};

/* Returns the broker to which the partition's marker must be sent now, or -1. */
static int32_t next_destination(const struct marker_round *round, struct txn_partition *partition)
{
    const struct image_topic *topic = resolve_topic(round->txn, partition);
    if (topic == NULL || partition->marker_written) {
        return -1;
    }
    int32_t leader = topic->partitions[partition->partition]->leader;
    if (!round->is_held &&
        (leader < 0 || held_markers_include(round->txn, &topic->id, partition->partition))) {
        report_delay(round->txn, partition,
                     leader < 0 ? "the partition has no leader" : "an earlier marker is pending");
        return -1;
    }
    return leader != partition->sent_to ? leader : -1;
}

/* Sends one broker the markers that are due for the partitions from index `first` on. */
static void send_to_broker(const struct marker_round *round, int32_t broker_id, int32_t first)
{
    struct txn_shard *shard = round->txn->shard;
    struct txn_partitions all = round->partitions;
    struct marker_entry *entry =
        rpc_enqueue(shard->service->config.batcher, &marker_type, round->requests);
    struct txn_partitions due = {
        arena_array(&entry->base.arena, (size_t)all.count, sizeof *due.items), 0};
    for (int32_t i = first; i < all.count; i++) {
        if (next_destination(round, &all.items[i]) == broker_id) {
            all.items[i].sent_to = broker_id;
            due.items[due.count++] = all.items[i];
        }
    }
    ASSERT(due.count > 0);
    entry->base.broker_id = broker_id;
    entry->base.ctx = round->txn;
    entry->is_held = round->is_held;
    entry->marker = round->marker;
    entry->marker.coordinator_epoch = shard->base.epoch;
    TXN_FILL_TOPICS(&entry->base.arena, entry->marker.topics, name, partition_indexes, due);
    FOR_EACH_MUTABLE(topic, entry->marker.topics.items, entry->marker.topics.count) {
        topic->topic_id = due.items->topic_id;
        due.items += topic->partition_indexes.count;
    }
}

static void send_round(const struct marker_round *round)
{
    for (int32_t i = 0; i < round->partitions.count; i++) {
        int32_t broker_id = next_destination(round, &round->partitions.items[i]);
        if (broker_id >= 0) {
            send_to_broker(round, broker_id, i);
        }
    }
}

void txn_send_held_marker(struct transaction *txn,
                          const struct transaction_log_value_held_marker *held,
                          struct txn_partitions partitions, struct list *requests)
{
    struct write_txn_markers_request_marker marker = {.producer_id = held->producer_id,
                                                      .producer_epoch = held->producer_epoch,
                                                      .transaction_result = held->commits,
                                                      .transaction_version =
                                                          held->transaction_version};
    send_round(&(struct marker_round){txn, marker, partitions, requests, true});
}

static void send_markers(struct transaction *txn)
{
    if (!txn_is_committed(txn)) {
        /* If this broker failed now, its successor could load the transaction as Ongoing and abort
         * it, although some partitions already had a commit marker
         * (tests/scenarios/coordinator/decision-before-markers.txt). */
        return;
    }
    struct write_txn_markers_request_marker marker = {
        .producer_id = txn->state.producer_id,
        .producer_epoch = txn->state.producer_epoch,
        .transaction_result = txn->state.transaction_status == TXN_PREPARE_COMMIT,
        .transaction_version = (int8_t)txn->state.client_transaction_version};
    send_round(
        &(struct marker_round){txn, marker, txn->partitions, &txn->completion->requests, false});
    complete_if_written(txn);
}

static bool on_retry(struct coordinator_timer *timer)
{
    struct txn_completion *completion = CONTAINER_OF(timer, struct txn_completion, retry);
    completion->retried = true;
    resume_calls(completion);
    coordinator_timer_after(&completion->txn->shard->base, timer, RETRY_MS);
    send_markers(completion->txn);
    return true;
}

static void on_decided(struct coordinator_wait *wait, enum kafka_error error)
{
    /* After an error, the retry timer notices if the record is committed after all. */
    if (error == KAFKA_NONE) {
        send_markers(CONTAINER_OF(wait, struct txn_completion, decision)->txn);
    }
}

void txn_completion_start(struct transaction *txn)
{
    ASSERT(txn->completion == NULL && txn_is_prepared(txn));
    struct txn_completion *completion = MEM_NEW(
        struct txn_completion, .txn = txn, .started_ms = env_now_ms(txn->shard->service->env),
        .decision.done = on_decided, .retry.fire = on_retry);
    list_init(&completion->requests);
    list_init(&completion->delayed_calls);
    txn->completion = completion;
    coordinator_timer_after(&txn->shard->base, &completion->retry, RETRY_MS);
    coordinator_await(&txn->shard->base, &completion->decision);
}
