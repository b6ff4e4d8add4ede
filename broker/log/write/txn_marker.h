/* Builds the control batch that ends a transaction (KIP-98; Kafka's EndTransactionMarker). */
#pragma once

#include "common/base/prelude.h"

struct txn_marker {
    int64_t producer_id;    /* not negative */
    int16_t producer_epoch; /* not negative */
    int32_t coordinator_epoch;
    bool commits;
    int64_t timestamp_ms; /* Unix time */
};

/* Appends the batch to `out`, with base offset 0 and leader epoch -1. */
void txn_marker_build(const struct txn_marker *marker, struct bytes *out);
