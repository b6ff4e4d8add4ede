/* Partition verification (KIP-890). Before a leader appends the first batch of a transaction, the
 * coordinator must confirm that the transaction includes the partition. Otherwise no marker would
 * follow, and the last stable offset would never advance.
 *
 * Source: Kafka's AddPartitionsToTxnManager and VerificationGuard. */
#pragma once

#include "broker/env/env.h"
#include "common/wire/wire.h"

/* The part of KIP-890 that the version of the producer's request supports. */
enum txn_client_level {
    TXN_CLIENT_ORIGINAL,
    TXN_CLIENT_ABORTABLE, /* The producer understands TRANSACTION_ABORTABLE. */
    TXN_CLIENT_V2,        /* The leader adds the partition to the transaction. */
};

struct txn_verified_partition {
    struct uuid topic_id;
    int32_t partition;
    /* The result, as a Kafka error code. COORDINATOR_NOT_AVAILABLE stands for every failure to
     * reach the coordinator. */
    enum kafka_error error;
    /* Private. The last two fields describe the partition when the coordinator was asked. */
    bool pending;
    int32_t leader_epoch;
    int64_t marker_offset;
};

/* The caller owns and zeroes the struct, sets the fields up to `done`, and keeps it and everything
 * that it points to valid until `done` runs or the verification is cancelled. */
struct txn_verification {
    struct wire_str transactional_id;
    int64_t producer_id;
    int16_t producer_epoch;
    enum txn_client_level level;
    struct txn_verified_partition *partitions;
    int32_t count;
    void (*done)(struct txn_verification *verification);
    /* Private. */
    struct transactions *service;
    struct list requests;
    struct env_timer timer;
    int64_t started_ms;
    bool enabled;
};

/* Returns true if the results are final; `done` is then not called. Otherwise `done` runs later,
 * within a few seconds. */
bool txn_verify(struct transactions *service, struct txn_verification *verification);
/* Does nothing if the verification has finished or was never started. */
void txn_verification_cancel(struct txn_verification *verification);
/* Returns the error for appending to a verified partition now. The transaction may have ended since
 * `done` ran, so a caller that has returned to the event loop must check this. */
enum kafka_error txn_verification_recheck(const struct txn_verification *verification,
                                          const struct txn_verified_partition *partition);
