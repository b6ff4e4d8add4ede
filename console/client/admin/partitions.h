/* Questions and changes about partitions. A result has an entry or an item for each partition. See
 * admin.h for the rules. */
#pragma once

#include "console/client/admin/admin.h"

/* Each function says which of the optional members it reads. */
struct admin_partition {
    const char *topic;
    int32_t partition;
    int64_t offset;
    const int32_t *replicas;
    int replica_count;
    const char *dir;
    int32_t epoch;
};

/* The partitions of a topic must be adjacent. */
struct admin_partitions {
    struct admin_partition *items;
    int count;
};

/* Appends a partition to a list that has grown only in this way. Further arguments set its other
 * members. */
#define ADMIN_ADD_PARTITION(arena, list, name, index, ...)                                         \
    (*PUSH_ITEM(arena, list) =                                                                     \
         (struct admin_partition){.topic = (name), .partition = (index), __VA_ARGS__})

enum admin_log_position {
    ADMIN_LOG_START,
    ADMIN_HIGH_WATERMARK,
    ADMIN_REPLICA_END /* The end of the broker's own log, even if it does not lead. */
};

/* Sets the `offset` and `leader_epoch` of each entry. */
const struct admin_result *admin_list_offsets(struct admin admin, int32_t broker,
                                              struct admin_partitions partitions,
                                              enum admin_log_position position);
struct admin_log {
    const char *topic;
    int32_t partition;
    enum kafka_error code;
    int64_t start_offset;
    int64_t high_watermark;
    int64_t epoch_end_offset; /* Where the log diverges from the given epoch and offset, or -1. */
    struct wire_records records;
};

struct admin_logs {
    struct admin_result result;
    struct admin_log *items; /* A throttled response has none. */
    int count;
};

/* Reads the one batch at the partition's `offset` from its leader. */
const struct admin_logs *admin_read_batch(struct admin admin, int32_t leader,
                                          struct admin_partition partition);
/* Asks any replica whether `epoch` reaches `offset` in its own logs (KIP-595). */
const struct admin_logs *admin_compare_epochs(struct admin admin, int32_t broker,
                                              struct admin_partitions partitions);
/* Deletes the records before each `offset`. */
const struct admin_result *admin_delete_records(struct admin admin, int32_t leader,
                                                struct admin_partitions partitions);
/* Assigns the `replicas`. Without any, it cancels the partition's reassignment. */
const struct admin_result *admin_reassign(struct admin admin, struct admin_partitions partitions);
/* Moves the broker's replicas to the log directories `dir`. */
const struct admin_result *admin_move_replicas(struct admin admin, int32_t broker,
                                               struct admin_partitions partitions);

struct admin_election {
    bool is_unclean; /* Otherwise the preferred replica is elected. */
    bool skips_handover;
    int32_t extra_ms; /* Added to the timeouts of the controller and of the client. */
};

const struct admin_result *admin_elect_leaders(struct admin admin,
                                               struct admin_partitions partitions,
                                               struct admin_election election);

struct admin_transaction {
    int64_t producer_id;
    int16_t producer_epoch;
    int32_t coordinator_epoch;
};

/* Has the partition's leader write an abort marker (KIP-664). */
const struct admin_result *admin_abort_transaction(struct admin admin, int32_t leader,
                                                   struct admin_partition partition,
                                                   struct admin_transaction transaction);
/* Bumps a producer's epoch, which aborts its transaction. The result has no entries. */
const struct admin_result *admin_fence_producer(struct admin admin, int32_t coordinator,
                                                const char *transactional_id,
                                                int32_t transaction_timeout_ms);
