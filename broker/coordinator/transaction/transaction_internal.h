/* Private declarations of the transaction coordinator.
 *
 *   Empty or Complete* --add partitions--> Ongoing --end--> Prepare* --markers--> Complete*
 *
 * A transaction is decided once its PrepareCommit or PrepareAbort record is committed. */
#pragma once

#include "broker/coordinator/runtime/charge.h"
#include "broker/coordinator/runtime/pattern_match.h"
#include "broker/coordinator/transaction/transaction.h"
#include "common/wire/messages/held_topic.h"
#include "common/wire/messages/transaction_log_value.h"
#include "common/wire/messages/write_txn_markers.h"

/* The values of TransactionLogValue.TransactionStatus. */
enum txn_status {
    TXN_EMPTY,
    TXN_ONGOING,
    TXN_PREPARE_COMMIT,
    TXN_PREPARE_ABORT,
    TXN_COMPLETE_COMMIT,
    TXN_COMPLETE_ABORT,
};

enum {
    TXN_VERSION_2 = 2,
    /* The last epoch that a producer is given. The one above it is reserved for fencing. */
    TXN_LAST_EPOCH = INT16_MAX - 1,
    /* How long a response waits for the replication of a record or marker. */
    TXN_COMMIT_TIMEOUT_MS = 5000,
};

/* A decoded copy of the held topics, newest first. */
struct txn_deletions {
    struct arena arena;
    struct held_topic *items;
    size_t count;
    size_t row_count;
    bool is_stale;
};

struct transactions {
    struct coordinator coordinator;
    struct env *env;
    struct transactions_config config;
    const struct image *image;
    int16_t transaction_version;
    bool verify_partitions;
    int64_t producer_expiration_ms; /* producer.id.expiration.ms */
    struct env_post producer_ids_ready;
    struct logger_limit warning;
    struct pattern_matcher patterns;
    struct txn_deletions deletions;
    struct env_timer adopted_check; /* See adopted_transactions.c. */
    struct list adopted_markers;
    bool is_stopped;
};

/* A pass over all transactional IDs of a shard, in slices. */
struct txn_sweep {
    struct coordinator_turn turn;
    struct shard_scan scan;
};

struct txn_shard {
    struct coordinator_shard base;
    struct transactions *service;
    struct transaction *txns;           /* Keyed by transactional ID. */
    struct memory_account *initializer; /* Set while InitProducerId writes its record. */
    struct coordinator_timer timeout_check;
    struct coordinator_timer expiry_check;
    struct txn_sweep load_sweep;
    struct txn_sweep timeout_sweep;
    struct txn_sweep expiry_sweep;
    bool abort_failed;      /* The timeout sweep must be repeated soon. */
    struct shard_scan scan; /* For metrics. */
};

struct txn_partition {
    struct wire_str topic;
    int32_t partition;
    /* The progress of the partition's marker, which is not stored in the log. */
    int32_t sent_to; /* The broker that is writing the marker, or -1. */
    bool marker_written;
    struct uuid topic_id; /* The topic to which the progress refers. */
};

/* Sorted by topic and partition, without duplicates. */
struct txn_partitions {
    struct txn_partition *items;
    int32_t count;
};

/* The partitions that may have producer state because of one transactional ID's markers. */
struct marker_targets {
    struct marker_target *items;
    size_t count;
};

/* The state of one transactional ID. */
struct transaction {
    struct txn_shard *shard;
    struct transaction_log_value state; /* The latest record, without its partitions. */
    struct txn_partitions partitions;
    int64_t log_offset; /* The offset of the latest record. */
    /* The epoch before the last bump, with which the producer may retry InitProducerId, or -1. */
    int16_t previous_epoch;
    int64_t deadline_ms;                  /* When an ongoing transaction times out (monotonic). */
    struct txn_completion *completion;    /* Not NULL while markers are being sent. */
    struct marker_targets marker_targets; /* Not stored in the log. */
    struct held_markers *held;            /* NULL if state.held_markers is empty. */
    struct coordinator_charge charge;
    UT_hash_handle hh;
    char id[];
};

static inline struct txn_shard *txn_shard_of(struct coordinator_shard *base)
{
    return CONTAINER_OF(base, struct txn_shard, base);
}

static inline bool txn_is_prepared(const struct transaction *txn)
{
    return txn->state.transaction_status == TXN_PREPARE_COMMIT ||
           txn->state.transaction_status == TXN_PREPARE_ABORT;
}

/* txn_state.c */

/* Returns the active shard of a transactional ID. Otherwise returns NULL and sets *error to
 * INVALID_REQUEST or as coordinator_shard_for does. */
struct txn_shard *txn_find_shard(struct transactions *service, struct wire_str id,
                                 enum kafka_error *error);
/* Returns NULL if the ID is unknown or `shard` is NULL. */
struct transaction *txn_find(struct txn_shard *shard, struct wire_str id);
void txn_free(struct transaction *txn);
/* Returns the memory of a transactional ID with these sorted partitions. */
int64_t txn_bytes(size_t id_size, struct txn_partitions partitions);
bool txn_record_replay(struct coordinator_shard *base, struct coordinator_record *record);
/* Appends and replays the new state of a transactional ID. Returns a Kafka error code. */
enum kafka_error txn_write(struct txn_shard *shard, struct wire_str id,
                           struct transaction_log_value state, struct txn_partitions partitions);
/* Like txn_write, for a record that is no transition. Only its held markers are updated. */
enum kafka_error txn_store(struct txn_shard *shard, struct wire_str id,
                           struct transaction_log_value state, struct txn_partitions partitions);
void txn_add_tombstone(struct coordinator_batch *batch, const struct transaction *txn);
/* Returns true if a response that depends on the transaction's state need not wait. */
bool txn_is_committed(const struct transaction *txn);
/* Sorts the partitions and removes duplicates. */
void txn_partitions_sort(struct txn_partitions *partitions);
struct txn_partition *txn_partitions_find(struct txn_partitions partitions, struct wire_str topic,
                                          int32_t partition);
bool txn_partitions_have_topic(struct txn_partitions partitions, struct wire_str topic);

/* A topic and its partition numbers, from which the arrays of the wire messages are filled. */
struct txn_topic {
    struct wire_str name;
    int32_t *partitions;
    int32_t count;
};

/* Copies sorted partitions into `arena`, grouped by topic, and returns the number of topics. */
int32_t txn_partitions_by_topic(struct txn_partitions partitions, struct arena *arena,
                                struct txn_topic **topics);

/* Fills a message's topic array, whose items have the fields `name_field` and `numbers_field`. */
#define TXN_FILL_TOPICS(arena, array, name_field, numbers_field, from)                             \
    do {                                                                                           \
        struct txn_topic *topics_;                                                                 \
        int32_t count_ = txn_partitions_by_topic(from, arena, &topics_);                           \
        ALLOC_ITEMS(arena, array, count_);                                                         \
        for (int32_t i_ = 0; i_ < count_; i_++) {                                                  \
            (array).items[i_].name_field = topics_[i_].name;                                       \
            (array).items[i_].numbers_field.items = topics_[i_].partitions;                        \
            (array).items[i_].numbers_field.count = topics_[i_].count;                             \
        }                                                                                          \
    } while (0)

/* Returns the topic if it exists and has this partition, or else NULL. */
const struct image_topic *txn_find_topic(const struct transactions *service, struct wire_str name,
                                         int32_t partition);
/* Also returns NULL if the topic has another id, unless `id` is zero. */
const struct image_topic *txn_find_topic_with_id(const struct transactions *service,
                                                 struct wire_str name, const struct uuid *id,
                                                 int32_t partition);
/* Returns WARN at most once every few seconds, and otherwise DEBUG. */
enum logger_level txn_warning_level(struct transactions *service);
/* Returns a callback that runs `handle` again for the call when it is posted. Cancelling the call
 * removes the callback from the list that it is in. */
struct env_post *txn_retry_later(struct transactions *service, struct coordinator_call *call,
                                 void (*handle)(struct transactions *, struct coordinator_call *));
/* Replaces PRODUCER_FENCED for request versions below `since`, which predate it (KIP-588). */
enum kafka_error txn_client_error(const struct coordinator_call *call, int16_t since,
                                  enum kafka_error error);

/* marker_memory.c */

/* `partitions` is sorted, and includes those of the transaction. Returns the others that are not
 * charged yet, and renews the charge of the rest. The caller frees the result's `items`. */
struct marker_targets marker_memory_prepare(struct transaction *txn,
                                            struct txn_partitions partitions);
int64_t marker_memory_bytes(const struct marker_targets *targets);
/* Charges for the result of marker_memory_prepare, which it sorts. */
void marker_memory_add(struct transaction *txn, struct marker_targets *added);
/* Releases the charges for producer state that the partitions' leaders may have expired. */
void marker_memory_expire(struct transaction *txn);
void marker_memory_free(struct transaction *txn);

/* held_markers.c */

/* Returns the known_deletion_offset of a transaction that begins now. */
int64_t held_markers_newest_deletion(struct transactions *service);
/* Returns true if a live partition still lacks the marker of an earlier transaction. */
bool held_markers_include(const struct transaction *txn, const struct uuid *topic_id,
                          int32_t partition);
int64_t held_markers_bytes(const struct transaction_log_value *state);
/* Sets the held markers of the transactional ID's next record, which may point into `txn`. */
void held_markers_fill(const struct transaction *txn, struct transaction_log_value *next,
                       struct arena *arena);
/* Appends a record if markers were written since the last one. Returns a Kafka error code. */
enum kafka_error held_markers_save(struct transaction *txn);
/* `result` is NULL if the request has failed. */
void held_markers_on_response(struct transaction *txn, const struct uuid *topic_id,
                              const struct write_txn_markers_response_marker *result);
void held_markers_schedule(struct transaction *txn);
/* Replaces txn->state.held_markers, which points into a replayed record, with a copy. */
void held_markers_replay(struct transaction *txn);
void held_markers_free(struct transaction *txn);

/* marker_sender.c */

/* Sends a held marker to the partitions that have a leader. `requests` owns the RPC entries. */
void txn_send_held_marker(struct transaction *txn,
                          const struct transaction_log_value_held_marker *held,
                          struct txn_partitions partitions, struct list *requests);
/* Sends the markers of a prepared transaction once its state is committed, then completes it. */
void txn_completion_start(struct transaction *txn);
void txn_completion_free(struct transaction *txn);
/* If the transaction is about to complete, delays the call until then and returns true. `txn` may
 * be NULL. */
bool txn_await_completion(struct transaction *txn, struct coordinator_call *call,
                          void (*handle)(struct transactions *, struct coordinator_call *));

/* Request handlers */

/* Aborts an ongoing transaction and fences its producer. Returns a Kafka error code. */
enum kafka_error txn_fence(struct transaction *txn);
void txn_init_producer_id(struct transactions *service, struct coordinator_call *call);
void txn_end(struct transactions *service, struct coordinator_call *call);
void txn_add_partitions(struct transactions *service, struct coordinator_call *call);
void txn_add_offsets(struct transactions *service, struct coordinator_call *call);
void txn_write_markers(struct transactions *service, struct coordinator_call *call);
void txn_describe(struct transactions *service, struct coordinator_call *call);
void txn_list(struct transactions *service, struct coordinator_call *call);
