/* Transactions: the coordinator, a state machine replicated through __transaction_state, and the
 * partition leader's side of the protocol. Event-loop thread only.
 *
 * Each producer chooses between two protocols by its request versions. In the original one
 * (KIP-98), it adds partitions with AddPartitionsToTxn, and their leaders verify that it did. With
 * transaction.version 2 (KIP-890), the leaders add the partitions, and every transaction ends by
 * bumping the producer epoch.
 *
 * Source: Kafka's TransactionCoordinator; KIP-360, KIP-447, KIP-664. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"

struct transactions;

struct transactions_config {
    int32_t max_timeout_ms;    /* transaction.max.timeout.ms */
    int32_t timeout_check_ms;  /* transaction.abort.timed.out.transaction.cleanup.interval.ms */
    int32_t id_expiration_ms;  /* transactional.id.expiration.ms */
    int32_t expiry_check_ms;   /* transaction.remove.expired.transaction.cleanup.interval.ms */
    int32_t load_buffer_bytes; /* transaction.state.log.load.buffer.size */
    int32_t add_backoff_ms;    /* add.partitions.to.txn.retry.backoff.ms */
    int32_t add_retry_max_ms;  /* add.partitions.to.txn.retry.backoff.max.ms */
    /* These four must outlive the transaction coordinator. */
    struct replica_manager *replicas;
    struct rpc_batcher *batcher;
    struct topic_creator *topic_creator;
    struct coordinator *group_coordinator;
    /* Returns an unused producer ID, or -1 if the broker has none left. wait_producer_ids then
     * requests more, and posts `ready` when they arrive. */
    int64_t (*next_producer_id)(void *ctx);
    void (*wait_producer_ids)(void *ctx, struct env_post *ready);
    void *ctx;
};

/* Creates a coordinator that leads no partitions. `config` is copied. */
struct transactions *transactions_new(struct env *env, const struct transactions_config *config);
/* Unloads all partitions and cancels the requests to other brokers. The caller has cancelled all
 * calls and verifications, and starts no more. */
void transactions_stop(struct transactions *service);
/* Stops the coordinator if necessary, and frees it. */
void transactions_free(struct transactions *service);
/* Returns the runtime, which the caller notifies of leadership changes. */
struct coordinator *transactions_coordinator(struct transactions *service);
/* Sets the metadata image, which must stay valid until the next call, and the current values of
 * transaction.partition.verification.enable and producer.id.expiration.ms. Call this before
 * submitting any request. */
void transactions_set_image(struct transactions *service, const struct image *image,
                            const struct image_delta *delta, bool verify_partitions,
                            int64_t producer_expiration_ms);

/* Handles InitProducerId, AddPartitionsToTxn, AddOffsetsToTxn, EndTxn, WriteTxnMarkers,
 * DescribeTransactions or ListTransactions. The response must hold its schema's defaults. `done`
 * runs once, possibly before this function returns. */
void transactions_submit(struct transactions *service, struct coordinator_call *call);
