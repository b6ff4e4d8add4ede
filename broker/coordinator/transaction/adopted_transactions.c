/* Ends the transactions that were open in an adopted topic (controller/topics/adopt_topic.c), whose
 * producers no coordinator knows.
 *
 * Happy path: the broker becomes the leader of an adopted partition -> it finds a transaction of
 * STORED_ADOPTED_TRANSACTIONS still open -> it sends itself the marker, whose higher epoch also
 * fences the producer.
 *
 * Failure modes: the check is repeated while such a transaction is open, and by every later leader,
 * so a marker that is rejected or truncated is written again. */
#include "broker/coordinator/transaction/adopted_transactions.h"

#include "broker/coordinator/transaction/transaction_internal.h"
#include "broker/metadata/stored_tables.h"
#include "broker/rpc/batch.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/stored_values.h"
#include "common/wire/messages/write_txn_markers.h"

enum { CHECK_INTERVAL_MS = 200, MARKERS_PER_CHECK = 1000 };

struct adopted_marker {
    struct rpc_entry base;
    struct write_txn_markers_request request;
    struct write_txn_markers_request_marker marker;
    struct write_txn_markers_request_topic topic;
};

static const void *build_adopted_request(struct rpc_entry *const *entries, int32_t count,
                                         UNUSED struct arena *arena)
{
    ASSERT(count == 1);
    return &CONTAINER_OF(entries[0], struct adopted_marker, base)->request;
}

static void on_adopted_response(struct rpc_entry *base, const struct client_result *result)
{
    const struct adopted_marker *entry = CONTAINER_OF(base, struct adopted_marker, base);
    const struct write_txn_markers_response *response = result->response;
    struct transactions *service = base->ctx;
    enum kafka_error error = KAFKA_NETWORK_EXCEPTION;
    FOR_EACH(marker, response != NULL ? response->markers.items : NULL,
             response != NULL ? response->markers.count : 0) {
        FOR_EACH_ITEM(topic, marker->topics) {
            error = topic->partitions.count > 0 ? topic->partitions.items->error_code : error;
        }
    }
    env_log(service->env, error == KAFKA_NONE ? LOGGER_INFO : txn_warning_level(service),
            "%s-%d: the %s marker for the adopted transaction of producer %" PRId64 " %s%s",
            base->topic, (int)base->partition,
            entry->marker.transaction_result ? "commit" : "abort", entry->marker.producer_id,
            error == KAFKA_NONE ? "was written" : "will be retried: ",
            error == KAFKA_NONE ? "" : kafka_error_name(error));
}

static void send_adopted_marker(struct transactions *service, const struct replica *replica,
                                const struct stored_adopted_transaction *open,
                                struct log_producer producer)
{
    static const struct rpc_entry_type type = {.api_key = WIRE_WRITE_TXN_MARKERS,
                                               .min_version = 1,
                                               .max_version = 1,
                                               .channel = RPC_CHANNEL_TXN_MARKERS,
                                               .entry_bytes = sizeof(struct adopted_marker),
                                               .build_request = build_adopted_request,
                                               .done = on_adopted_response};
    struct adopted_marker *entry =
        rpc_enqueue(service->config.batcher, &type, &service->adopted_markers);
    entry->base.topic = arena_strdup(&entry->base.arena, replica_topic(replica));
    entry->base.partition = open->partition;
    entry->base.ctx = service;
    entry->topic =
        (struct write_txn_markers_request_topic){.name = wire_str(entry->base.topic),
                                                 .partition_indexes = {&entry->base.partition, 1},
                                                 .topic_id = *replica_topic_id(replica)};
    entry->marker = (struct write_txn_markers_request_marker){
        .producer_id = open->producer_id,
        .producer_epoch = (int16_t)MIN(producer.epoch + 1, INT16_MAX),
        .transaction_result = open->commits,
        .topics = {&entry->topic, 1},
        .coordinator_epoch = MAX(producer.coordinator_epoch, 0)};
    entry->request = (struct write_txn_markers_request){.markers = {&entry->marker, 1}};
}

static void check_adopted(struct env_timer *timer)
{
    struct transactions *service = CONTAINER_OF(timer, struct transactions, adopted_check);
    LOCAL_ARENA(arena);
    int markers_left = list_empty(&service->adopted_markers) ? MARKERS_PER_CHECK : 0;
    FOR_EACH_ROW(row, service->image, STORED_ADOPTED_TRANSACTIONS, "") {
        struct stored_adopted_transaction open;
        struct replica *replica =
            replicas_find(service->config.replicas, &row->parts.topic_id, (int32_t)row->number);
        if (replica == NULL || replica_check(replica, -1, true) != KAFKA_NONE ||
            !stored_row_read(row, &arena, &open)) {
            continue;
        }
        struct log_producer producer = log_find_producer(replica_log(replica), open.producer_id);
        if (producer.txn_first_offset < 0 || producer.txn_first_offset > open.first_offset) {
            continue;
        }
        adopted_transactions_end(service);
        if (markers_left-- > 0) {
            send_adopted_marker(service, replica, &open, producer);
        }
    }
}

void adopted_transactions_end(struct transactions *service)
{
    if (!service->is_stopped && !env_timer_armed(&service->adopted_check)) {
        service->adopted_check.fire = check_adopted;
        env_timer_after(service->env, &service->adopted_check, CHECK_INTERVAL_MS);
    }
}
