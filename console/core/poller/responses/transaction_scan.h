/* Combines one poll's responses about transactions, and finds the hanging ones (KIP-664). The
 * caller does the I/O, and sends the requests of each step only after the previous step has ended:
 *   1. DescribeProducers finds the open transactions in partitions.
 *   2. ListTransactions finds their transactional ids.
 *   3. DescribeTransactions shows which partitions the coordinators own.
 *   4. DescribeProducers is repeated for the partitions without an owner.
 *
 * A coordinator owns a partition from before the first record until after the marker. A transaction
 * that is open in steps 1 and 4 but has no owner in between therefore cannot be an ordinary one.
 * A coordinator that is moving can be missed in step 2, so the finding must also last for
 * TRANSACTION_CONFIRM_MS without a change of coordinators. */
#pragma once

#include "common/wire/messages/describe_producers.h"
#include "common/wire/messages/describe_transactions.h"
#include "common/wire/messages/list_transactions.h"
#include "console/core/snapshot/transactions.h"

#define TRANSACTION_STATE_TOPIC "__transaction_state"

struct scanned_partition {
    struct transaction_partition value;
    bool owned;
    bool open;       /* Step 1 found it open. */
    bool still_open; /* Step 4 found the same transaction open. */
};

struct scanned_producer {
    struct model_transaction value; /* Its partitions are filled in by transaction_scan_finish(). */
    bool disputed;                  /* Two brokers claim to be its coordinator. */
    struct scanned_partition *partitions;
    size_t count;
};

/* Zero-initialize the scan, and release it with transaction_scan_free(). */
struct transaction_scan {
    struct arena arena;
    int64_t began_ms;
    struct producer_index *by_id;
    struct partition_reads *reads;
    struct scanned_producer **producers;
    size_t count;
    int32_t *listed; /* The brokers that have listed the producers of step 1. */
    size_t listed_count;
    int unchecked; /* The caller counts the partitions of step 1, and responses count them down. */
    int denied;    /* Those of them that the user may not read. */
    /* The caller has established that no ACL hides a transactional id from ListTransactions. */
    bool sees_all_ids;
    bool omit_idle; /* Idle producers are left out, because there are too many. */
};

/* Applies a response of step 1 or, with `repeated`, of step 4. */
void transaction_scan_add_producers(struct transaction_scan *s,
                                    const struct describe_producers_response *r, bool repeated);
/* `complete` says that the request's filters match all producers of step 1. */
void transaction_scan_add_listing(struct transaction_scan *s, int32_t broker,
                                  const struct list_transactions_response *r, bool complete);
void transaction_scan_add_descriptions(struct transaction_scan *s,
                                       const struct describe_transactions_response *r);
/* Returns true if every partition of __transaction_state has a leader that responded in step 2. */
bool transaction_scan_is_complete(const struct transaction_scan *s, const struct model *m);
/* Replaces the draft's transactions, and names those that its groups are waiting at. */
void transaction_scan_finish(struct transaction_scan *s, struct model *draft);
void transaction_scan_free(struct transaction_scan *s);
