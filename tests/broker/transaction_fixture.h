/* Test fixture: a producer with transactional ID "x" on a simulated cluster. It writes to t-0, and
 * commits offsets of t-0 for group "g". Functions return Kafka error codes unless stated. */
#pragma once

#include "common/wire/messages/fetch.h"
#include "common/wire/messages/produce.h"
#include "tests/broker/three_broker_fixture.h"

enum { ABORT, COMMIT };

struct txn_fixture {
    struct three_brokers *cluster;
    struct arena arena;
    int32_t timeout_ms;
    int64_t id; /* The producer ID that requests carry. A successful response updates it. */
    /* The producer ID and epoch in the last InitProducerId or EndTxn response. */
    int64_t returned_id;
    int16_t returned_epoch;
};

/* Starts 1 or 3 brokers, and initializes the producer with epoch 0. With 3 brokers, the transaction
 * coordinator does not lead t-0. */
struct txn_fixture *txn_fixture_new(int brokers);
struct txn_fixture *txn_fixture_new_on(struct three_brokers *cluster); /* Takes over `cluster`. */
void txn_fixture_free(struct txn_fixture *f);
/* Sends a request to the leader of the topic's partition 0, and returns the response. */
void *call_leader(struct txn_fixture *f, const char *topic, int16_t key, int16_t version,
                  const void *request);

/* Epoch -1 stands for a new instance of the producer. */
int16_t init_producer(struct txn_fixture *f, int epoch);
int16_t add_partition(struct txn_fixture *f, int epoch);
struct produce_request *txn_produce_request(struct txn_fixture *f, int epoch, int32_t sequence,
                                            uint16_t flags);
int16_t produce_error(const struct produce_response *response);
int16_t produce(struct txn_fixture *f, int16_t version, int epoch, int32_t sequence);
int16_t end_txn(struct txn_fixture *f, int16_t version, int epoch, bool commit);
int16_t write_abort_marker(struct txn_fixture *f, int epoch, int32_t coordinator_epoch,
                           int8_t transaction_version);
int16_t commit_offset(struct txn_fixture *f, int16_t version, int epoch, int32_t generation,
                      int64_t offset);
/* Returns the offset with RequireStable, -1 if there is none, or a negated error code. */
int64_t stable_offset(struct txn_fixture *f);
/* Waits a second for markers, and returns the transaction's state or the name of the error. */
const char *txn_state(struct txn_fixture *f);
const struct fetch_response_partition *fetch_committed(struct txn_fixture *f, int64_t offset);
/* Returns the result of ListOffsets with read_committed. */
int64_t list_committed(struct txn_fixture *f, int64_t timestamp);
