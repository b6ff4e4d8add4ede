/* The decisions of `topic undelete --strays` (common/docs/runbooks.md). All functions are pure. */
#pragma once

#include "common/wire/messages/inspect_stray.h"

struct transaction_log_value;

/* The open transactions of one request, and of all adopted topics; each partition counts. */
enum { ADOPTION_TRANSACTIONS_MAX = 32768 };
/* A client can put any producer id into a batch. Ids from this one on are disregarded. */
#define ADOPTION_PRODUCER_ID_MAX (INT64_MAX / 2)
/* A cluster that is formatted for an adoption starts its producer ids above this one. */
#define ADOPTION_FIRST_PRODUCER_ID ((int64_t)1 << 48)

/* What the transaction log has recorded. The values are those of InspectStray. */
enum adoption_outcome { ADOPTION_UNDECIDED, ADOPTION_ABORTED, ADOPTION_COMMITTED };

/* Returns the index of the stray that becomes the leader, among `count` > 0 of one partition: the
 * one with the highest last epoch, and then with the highest end offset. A stray without batches
 * has no epoch, and wins only by its end offset. Among equals, an undamaged one wins, and then the
 * first from index `rotation` % count on. Source: the unclean recovery of KIP-966. */
int adoption_choose_leader(const struct inspect_stray_response *strays, int count, int rotation);

/* Returns the outcome of a transaction that is open in a partition, after one more `record` of its
 * producer id in __transaction_state. `so_far` starts as ADOPTION_UNDECIDED. Source: KIP-98,
 * KIP-890. */
enum adoption_outcome adoption_update_outcome(enum adoption_outcome so_far,
                                              const struct inspect_stray_request_transaction *open,
                                              const struct transaction_log_value *record);
