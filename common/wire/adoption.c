#include "common/wire/adoption.h"

#include "common/wire/messages/transaction_log_value.h"

/* Kafka's TransactionState. */
enum { PREPARE_COMMIT = 2, PREPARE_ABORT, COMPLETE_COMMIT, COMPLETE_ABORT };

DEFINE_ORDER(by_completeness, struct inspect_stray_response, COMPARE(a->last_epoch, b->last_epoch),
             COMPARE(a->end_offset, b->end_offset), COMPARE(b->is_damaged, a->is_damaged))

int adoption_choose_leader(const struct inspect_stray_response *strays, int count, int rotation)
{
    ASSERT(count > 0 && rotation >= 0);
    int first = rotation % count;
    int best = first;
    for (int i = 1; i < count; i++) {
        int next = (first + i) % count;
        best = by_completeness(&strays[next], &strays[best]) > 0 ? next : best;
    }
    /* Retention has emptied such a log, so the records of the shorter ones have expired too. */
    for (int i = 0; i < count; i++) {
        if (strays[i].last_epoch < 0 && strays[i].end_offset > strays[best].end_offset) {
            best = i;
        }
    }
    return best;
}

static bool lists_partition(const struct transaction_log_value *record,
                            const struct inspect_stray_request_transaction *open)
{
    return ARRAY_ANY(topic, record->transaction_partitions.items,
                     MAX(record->transaction_partitions.count, 0),
                     wire_str_equal(topic->topic, open->topic) &&
                         ARRAY_CONTAINS(topic->partition_ids.items, topic->partition_ids.count,
                                        open->partition));
}

enum adoption_outcome adoption_update_outcome(enum adoption_outcome so_far,
                                              const struct inspect_stray_request_transaction *open,
                                              const struct transaction_log_value *record)
{
    ASSERT(record->producer_id == open->producer_id);
    /* In version 2, each decision raises the epoch, so an epoch identifies one transaction. In
     * earlier versions, the last transaction that lists the partition counts. */
    bool has_raised_epoch =
        record->client_transaction_version >= 2 && record->transaction_status >= PREPARE_COMMIT;
    if (record->producer_epoch - has_raised_epoch != open->producer_epoch) {
        return so_far;
    }
    bool is_listed = lists_partition(record, open);
    switch (record->transaction_status) {
    case PREPARE_COMMIT:
        return is_listed ? ADOPTION_COMMITTED : so_far;
    case PREPARE_ABORT:
        return is_listed ? ADOPTION_ABORTED : so_far;
    case COMPLETE_COMMIT:
        if (has_raised_epoch) {
            return ADOPTION_COMMITTED;
        }
        /* The stray may have lost its tail with the marker, so the decision stands. A later batch
         * belongs to a transaction that this log has not recorded. */
        return open->last_timestamp_ms <= record->transaction_last_update_timestamp_ms
                   ? so_far
                   : ADOPTION_UNDECIDED;
    case COMPLETE_ABORT:
        return has_raised_epoch ? ADOPTION_ABORTED : so_far;
    default:
        return is_listed ? ADOPTION_UNDECIDED : so_far;
    }
}
