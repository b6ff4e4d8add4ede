
#include "broker/coordinator/transaction/txn_scan.h"

#include "broker/coordinator/transaction/transaction_internal.h"

bool txn_scan_next(struct transactions *service, struct txn_scan *scan)
{
    enum kafka_error error;
    struct coordinator_shard *base =
        coordinator_shard_at(&service->coordinator, scan->next_shard - 1, &error);
    const struct transaction *txn = base != NULL ? txn_shard_of(base)->scan.current : NULL;
    if (txn == NULL) {
        base = coordinator_shard_at(&service->coordinator, scan->next_shard++, &error);
        if (base != NULL) {
            shard_scan_begin(base, &txn_shard_of(base)->scan);
        }
        return scan->next_shard <= service->coordinator.partition_count;
    }
    scan->id_count++;
    if (txn->state.transaction_status == TXN_ONGOING || txn_is_prepared(txn)) {
        int64_t start_ms = txn->state.transaction_start_timestamp_ms;
        int64_t age_ms = start_ms > 0 ? env_timestamp_ms(service->env) - start_ms : 0;
        scan->oldest_age_ms = age_ms > scan->oldest_age_ms ? age_ms : scan->oldest_age_ms;
        scan->open_count++;
    }
    shard_scan_next(&txn->shard->scan);
    return true;
}
