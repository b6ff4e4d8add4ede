/* EndTxn, and aborts by the coordinator.
 *
 * Happy path: the decision is written as a PrepareCommit or PrepareAbort record. Once that is
 * committed, the producer gets its response and marker_sender.c takes over. From version 5, the
 * decision bumps the producer epoch, so a request with the preceding epoch is a retry (KIP-890).
 *
 * Failure modes: a retry succeeds if it agrees with the outcome, and otherwise gets
 * INVALID_TXN_STATE. Any other epoch is fenced. */
#include "broker/coordinator/transaction/transaction_internal.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/end_txn.h"
#include "common/wire/messages/transaction_log_value.h"

/* Decides the transaction. `version` is the transaction protocol version. */
static enum kafka_error prepare(struct transaction *txn, bool commit, int16_t version,
                                bool bump_epoch)
{
    struct transactions *service = txn->shard->service;
    struct transaction_log_value state = txn->state;
    int16_t epoch = state.producer_epoch;
    ASSERT(!txn_is_prepared(txn) && txn->completion == NULL);
    /* Only a version 2 abort can end a transaction that has not begun. */
    ASSERT(state.transaction_status == TXN_ONGOING || (!commit && version >= TXN_VERSION_2));
    ASSERT(bump_epoch || version < TXN_VERSION_2);
    if (version >= TXN_VERSION_2 && epoch >= TXN_LAST_EPOCH) {
        /* The markers use the reserved epoch of the old ID, and the producer gets a new ID. */
        state.next_producer_id = service->config.next_producer_id(service->config.ctx);
        if (state.next_producer_id < 0) {
            env_post_cancel(service->env, &service->producer_ids_ready);
            service->config.wait_producer_ids(service->config.ctx, &service->producer_ids_ready);
            return KAFKA_COORDINATOR_LOAD_IN_PROGRESS;
        }
    }
    if (bump_epoch && epoch < INT16_MAX) {
        state.producer_epoch++;
    }
    if (state.transaction_status != TXN_ONGOING) {
        state.transaction_start_timestamp_ms = env_timestamp_ms(service->env);
    }
    state.transaction_status = commit ? TXN_PREPARE_COMMIT : TXN_PREPARE_ABORT;
    state.client_transaction_version = version;
    RETURN_IF_ERROR(txn_write(txn->shard, wire_str(txn->id), state, txn->partitions));
    if (bump_epoch) {
        txn->previous_epoch = version >= TXN_VERSION_2 ? epoch : -1;
    }
    txn_completion_start(txn);
    return KAFKA_NONE;
}

enum kafka_error txn_fence(struct transaction *txn)
{
    ASSERT(txn->state.transaction_status == TXN_ONGOING);
    bool v2 = txn->shard->service->transaction_version >= TXN_VERSION_2;
    return prepare(txn, false, v2 ? TXN_VERSION_2 : 0, true);
}

static enum kafka_error check_retry(const struct transaction *txn, bool commit)
{
    ASSERT(txn->state.transaction_status != TXN_ONGOING && !txn_is_prepared(txn));
    return txn->state.transaction_status == (commit ? TXN_COMPLETE_COMMIT : TXN_COMPLETE_ABORT)
               ? KAFKA_NONE
               : KAFKA_INVALID_TXN_STATE;
}

static enum kafka_error end_original(struct transaction *txn, const struct end_txn_request *request)
{
    if (request->producer_id != txn->state.producer_id) {
        return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    }
    if (request->producer_epoch != txn->state.producer_epoch) {
        return KAFKA_PRODUCER_FENCED;
    }
    if (txn->state.transaction_status == TXN_ONGOING) {
        return prepare(txn, request->committed, 0, false);
    }
    return txn_is_prepared(txn) ? KAFKA_CONCURRENT_TRANSACTIONS
                                : check_retry(txn, request->committed);
}

static enum kafka_error end_v2(struct transaction *txn, const struct end_txn_request *request)
{
    const struct transaction_log_value *state = &txn->state;
    bool missed_new_id = request->producer_id == state->previous_producer_id &&
                         request->producer_epoch == TXN_LAST_EPOCH && state->producer_epoch == 0;
    if (txn_is_prepared(txn)) {
        return KAFKA_CONCURRENT_TRANSACTIONS;
    }
    if (request->producer_id != state->producer_id && !missed_new_id) {
        return KAFKA_INVALID_PRODUCER_ID_MAPPING;
    }
    if (request->producer_epoch == state->producer_epoch) {
        /* A producer may abort without knowing whether any leader has added a partition. */
        return state->transaction_status == TXN_ONGOING || !request->committed
                   ? prepare(txn, request->committed, TXN_VERSION_2, true)
                   : KAFKA_INVALID_TXN_STATE;
    }
    /* A request with epoch 4 is a retry if a version 2 transaction has raised the epoch to 5. The
     * original protocol ends a transaction without raising it. Epoch 4 then belongs to a fenced
     * instance, and a successful response would tell it the epoch of its successor. */
    bool is_retry = state->transaction_status >= TXN_COMPLETE_COMMIT &&
                    state->client_transaction_version >= TXN_VERSION_2 &&
                    (missed_new_id || request->producer_epoch + 1 == state->producer_epoch);
    return is_retry ? check_retry(txn, request->committed) : KAFKA_PRODUCER_FENCED;
}

static void fail_end(struct coordinator_call *call, enum kafka_error error)
{
    struct end_txn_response *response = call->response;
    wire_defaults(&wire_end_txn_response, response);
    response->error_code = txn_client_error(call, 2, error);
}

void txn_end(struct transactions *service, struct coordinator_call *call)
{
    const struct end_txn_request *request = call->request;
    struct end_txn_response *response = call->response;
    enum kafka_error error;
    struct txn_shard *shard = txn_find_shard(service, request->transactional_id, &error);
    struct transaction *txn = txn_find(shard, request->transactional_id);
    if (txn == NULL) {
        fail_end(call, shard != NULL ? KAFKA_INVALID_PRODUCER_ID_MAPPING : error);
        coordinator_call_done(call);
        return;
    }
    if (txn_await_completion(txn, call, txn_end)) {
        return;
    }
    error = call->api_version >= 5 ? end_v2(txn, request) : end_original(txn, request);
    if (error != KAFKA_NONE) {
        fail_end(call, error);
    } else if (txn->state.next_producer_id >= 0) {
        response->producer_id = txn->state.next_producer_id;
        response->producer_epoch = 0;
    } else {
        response->producer_id = txn->state.producer_id;
        response->producer_epoch = txn->state.producer_epoch;
    }
    coordinator_respond(call, &shard->base, fail_end);
}
