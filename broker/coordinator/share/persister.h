/* The persister: the client with which the group coordinator and the share partitions reach the
 * share coordinator, which may be in this process, on another broker or on an Apache Kafka broker.
 * Event-loop thread only.
 *
 * Happy path: each partition of a call is queued for the leader of its __share_group_state
 * partition. Everything that is queued for one broker, API and group shares a request.
 *
 * Failure modes: the persister creates the topic if it is missing. It retries a partition whose
 * coordinator is unknown, unreachable, loading or has moved, until the call's timeout.
 *
 * Source: KIP-932; Kafka's Persister and PersisterStateManager. */
#pragma once

#include "common/base/uuid.h"
#include "common/wire/kafka_error.h"

struct persister;

/* The values of delivery_state. SHARE_ACQUIRED is never stored. */
enum share_delivery_state {
    SHARE_AVAILABLE,
    SHARE_ACQUIRED,
    SHARE_ACKNOWLEDGED,
    SHARE_ARCHIVING,
    SHARE_ARCHIVED,
};

/* The state of offsets [first_offset, last_offset]. Where stored and written batches overlap, the
 * coordinator keeps the higher delivery count, and at equal counts the higher state. A write must
 * therefore never lower a record's count. */
struct share_state_batch {
    int64_t first_offset;
    int64_t last_offset;
    int8_t delivery_state;
    int16_t delivery_count;
};

/* The stored state of one partition in one share group. The caller sets topic_id and partition.
 *
 * API                                  in                          out, if error is NONE
 * WIRE_INITIALIZE_SHARE_GROUP_STATE    state_epoch, start_offset
 * WIRE_READ_SHARE_GROUP_STATE          leader_epoch                state_epoch, start_offset,
 *                                                                  batches
 * WIRE_WRITE_SHARE_GROUP_STATE         the four numbers, batches
 * WIRE_DELETE_SHARE_GROUP_STATE
 * WIRE_READ_SHARE_GROUP_STATE_SUMMARY                              the four numbers */
struct share_state {
    struct uuid topic_id;
    int32_t partition;
    int32_t state_epoch;  /* The group epoch at the last initialization. */
    int32_t leader_epoch; /* A read stores it, which fences earlier leaders. */
    int64_t start_offset; /* -1 if it is not chosen yet. A write never lowers it. */
    bool is_reset;        /* The initialization is an administrator's, and replaces any progress. */
    int64_t owner_id;     /* For a write: the memory_owner_id() that pays for the batches, or 0. */
    /* The number of acknowledged or archived records from start_offset on. -1 if unknown. */
    int32_t delivery_complete_count;
    /* A read gives them in ascending order, without overlaps, and from start_offset on. */
    const struct share_state_batch *batches;
    int32_t batch_count;
    /* Out, as a Kafka code:
     *   FENCED_LEADER_EPOCH, FENCED_STATE_EPOCH: the stored epoch is higher;
     *   INVALID_REQUEST: a negative epoch, or a read or write of a partition that is not
     *     initialized (a summary gives start_offset -1 instead, and a deletion succeeds);
     *   UNKNOWN_TOPIC_OR_PARTITION: neither the coordinator nor this broker knows the partition;
     *   COORDINATOR_NOT_AVAILABLE: the call timed out, and a change may still take effect;
     *   any other error of the coordinator, such as CLUSTER_AUTHORIZATION_FAILED. */
    enum kafka_error error;
    const char *error_message; /* Out. NULL if error is NONE. */
};

/* The caller owns and zeroes the struct. It keeps the struct, the group ID, the partitions and
 * their batches unchanged until `done` runs or the call is cancelled. */
struct persister_call {
    int16_t api_key;
    const char *group_id; /* Not empty. */
    struct share_state *partitions;
    int32_t partition_count; /* At least 1. */
    int32_t timeout_ms;      /* 0 selects one minute, which outlasts a coordinator's failover. */
    /* Runs once, after every partition has its result and never from inside persister_submit. It
     * may free or resubmit the call. The batches and messages of the results are valid only until
     * it returns. */
    void (*done)(struct persister_call *call);
    void *ctx;
    struct pending_state_call *pending; /* Private. NULL unless the call is pending. */
};

/* Starts a call. A result without an error is committed in __share_group_state.
 *
 * Pending calls are not ordered. A share partition should therefore have one write pending, and put
 * all changes that arrive meanwhile into the next one, which also saves records and syncs. */
void persister_submit(struct persister *persister, struct persister_call *call);
/* Ensures that `done` never runs. A change that was already sent may still take effect. Does
 * nothing unless the call is pending. */
void persister_cancel(struct persister_call *call);

struct env;
struct image;
struct rpc_batcher;
/* The arguments must outlive the persister. */
struct persister *persister_new(struct env *env, const struct image *image,
                                struct rpc_batcher *batcher);
/* Frees a persister whose calls have all ended or been cancelled. Accepts NULL. */
void persister_free(struct persister *persister);
/* Returns how many operations on a partition have timed out. */
int64_t persister_timeout_count(const struct persister *persister);
