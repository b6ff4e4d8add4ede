/* Tracks transactions during one compaction pass (Kafka's CleanedTransactionMetadata). All of them
 * are decided, because compaction stays below the last stable offset. */
#pragma once

#include "broker/log/format/format.h"

struct txn_tracker {
    struct tracked_abort *aborts; /* Sorted by producer ID and offset. */
    size_t abort_count;
    struct txns empty;                    /* The aborted transactions that had no batches left. */
    struct producer_with_data *with_data; /* The producers with a batch since their last marker. */
};

void txn_tracker_init(struct txn_tracker *tracker, const struct txns *aborted);
void txn_tracker_free(struct txn_tracker *tracker);
/* Returns true if the batch holds records of an aborted transaction. */
bool txn_tracker_is_aborted(const struct txn_tracker *tracker, const struct batch *batch);
/* Must see every batch from the start of the log, in order. Returns true for a marker whose
 * transaction had no batches left when the pass began. */
bool txn_tracker_visit(struct txn_tracker *tracker, const struct batch *batch);
/* Removes the transactions of those markers from `aborted`. An entry must not outlive its marker,
 * or consumers would also skip the producer's later transactions. */
void txn_tracker_prune(const struct txn_tracker *tracker, struct txns *aborted);
