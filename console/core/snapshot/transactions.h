/* Transactions, as their coordinators and the leaders of their partitions report them (KIP-664).
 * poller/responses/transaction_scan.h collects them. All memory belongs to the snapshot. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* The status of a transaction, or of its part in one partition, from best to worst. */
enum transaction_status {
    TRANSACTION_IDLE,
    TRANSACTION_OWNED,      /* The coordinator will commit or abort it. */
    TRANSACTION_UNVERIFIED, /* It is open, and the console cannot tell whether it is owned. */
    TRANSACTION_SUSPECT,    /* It is open and not owned, but was first seen so only moments ago. */
    TRANSACTION_HANGING
};
enum {
    TRANSACTION_CONFIRM_MS = 3000
}; /* How long a transaction is suspect before it is hanging. */

struct transaction_partition {
    const char *topic ROW(1, FIELD_NAME, TOPIC);
    int32_t partition ROW(2);
    enum transaction_status status ROW(3, FIELD_BOUNDED, .max = TRANSACTION_HANGING);
    /* The leader reports these four. The first two are MODEL_UNKNOWN if it has reported none. */
    int64_t first_offset ROW(4);
    int64_t last_record_ms ROW(5); /* A record timestamp, which the producer may have chosen. */
    int32_t producer_epoch ROW(6);
    int32_t coordinator_epoch;
    int64_t suspect_ms; /* When it became suspect, or 0. */
};

struct model_transaction {
    /* The transactional id, or "producer:ID" if no coordinator lists one. */
    const char *name ROW(1, FIELD_NAME, HASHED("txn"));
    int64_t producer_id ROW(2);
    /* The worst status of any partition. */
    enum transaction_status status ROW(3, FIELD_BOUNDED, .max = TRANSACTION_HANGING);
    const char *doubt ROW(4, PUBLIC); /* Why the status is TRANSACTION_UNVERIFIED, or NULL. */
    int32_t coordinator ROW(5);       /* MODEL_NO_BROKER if no coordinator lists the producer. */
    /* The coordinator reports these four. They are NULL or MODEL_UNKNOWN if it has not. */
    const char *state ROW(6, PUBLIC);
    int64_t producer_epoch ROW(7);
    int64_t timeout_ms ROW(8);
    int64_t started_ms ROW(9);
    struct transaction_partition *partitions ROW(10); /* Sorted by topic and partition. */
    int partition_count;
};

/* Counts the transactions that have a partition with this status. */
int transactions_count(const struct model *m, enum transaction_status status);
int transaction_count_partitions(const struct model_transaction *t, enum transaction_status status);
/* Finds a transaction by its transactional id or as "producer:ID". Returns NULL if there is none.
 */
const struct model_transaction *transaction_find(const struct model *m, const char *name);
/* Returns the transaction at whose first offset a group waits, or NULL. */
const struct model_transaction *transaction_blocking(const struct model *m,
                                                     const struct model_offset *o);
/* Returns true if group `g` is blocked at the transaction's first offset in `p`. */
bool transaction_blocks_group(const struct transaction_partition *p, const struct model_group *g);
/* Returns true unless the coordinator's state says that no transaction is in progress. */
bool transaction_state_is_active(const char *state);
/* Returns the time since the transaction began or, if it has no owner, since its last record.
 * Returns MODEL_NONE for an idle producer. */
int64_t transaction_age_ms(const struct model *m, const struct model_transaction *t);
const char *transaction_status_name(enum transaction_status status);
/* Appends a list such as "orders-0, orders-1 and 4 more" of the partitions with the worst status.
 */
void transaction_list_partitions(const struct model_transaction *t, char out[TEXT_MAX]);
