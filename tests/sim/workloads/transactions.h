/* The transaction workloads, and the topics and names that they share. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"
#include "common/wire/messages/fetch.h"
#include "tests/sim/checkers/transactions.h"
#include "tests/sim/simulation.h"

#define TXN_STATE_TOPIC   "__transaction_state"
#define TXN_TABLE_TOPIC   "txn-table"
#define TXN_OFFSETS_TOPIC "__consumer_offsets"

/* There are more producers than transactional IDs, so two of them keep fencing each other. */
enum { TXN_PRODUCERS = TXN_IDS + 1, TXN_STATE_PARTITIONS = 2, TXN_REQUEST_TIMEOUT_MS = 2000 };

struct txn_part {
    const char *topic;
    int32_t partition;
    bool compacted;
};

extern const struct txn_part txn_parts[TXN_PARTS];
/* Each transactional ID commits an offset for txn_parts[0] to the group with the same name. */
extern const char *const txn_ids[TXN_IDS];

/* The cluster is downgraded if `transaction_version` is below 2. */
struct actor *txn_admin_new(struct simulation *run, int16_t transaction_version);
struct actor *txn_producer_new(struct simulation *run, int index, int16_t transaction_version);
struct actor *txn_consumer_new(struct simulation *run);
struct actor *key_deleter_new(struct simulation *run);

/* An entry of the response's aborted transactions applies from its first offset until the
 * producer's next abort marker. `ended` has a flag for each entry. */
bool txn_is_aborted(const struct fetch_response_partition *in, bool *ended,
                    const struct batch *batch, const struct record *record);
/* Returns the number in a record's key or value, or -1. */
int txn_decode_int(struct wire_bytes bytes);
/* Returns the partition's leader, or -1 after scheduling a metadata refresh. */
int32_t txn_leader(struct actor *actor, const char *topic, int32_t partition);
