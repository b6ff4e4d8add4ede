/* Reads a replica's records for clients, whether they are in the local log or in remote storage.
 * Event-loop thread only. The replica must have a log (replica_check).
 *
 * Source: KIP-405; Kafka's ReplicaManager.readFromLog and UnifiedLog.fetchOffsetByTimestamp. */
#pragma once

#include "broker/log/log.h"
#include "broker/tier/reader/remote_reader.h"

struct replica;

/* The caller owns the struct, and must not move it until the read completes or is cancelled. */
struct replica_read {
    /* The inputs and results of log_read(), except for `done`. If the result is in log.bytes, it
     * begins at log.at, which is 0 with want_bytes. Cancel with log_read_cancel(). */
    struct log_read log;
    struct remote_requester requester;
    bool needs_aborted; /* The caller will use replica_read_each_aborted(). */
    void (*done)(struct replica_read *read);
    bool is_remote; /* Result: the offset is only in remote storage. */
    /* Private. */
    struct replica_manager *manager;
    struct uuid topic_id;
    int32_t partition;
    const struct txns *remote_aborted;
    int64_t local_marker_offset;
};

/* Like log_read(), for any offset from the log start offset on. It never waits for remote storage:
 * as for a batch that is being repaired, the error is then ERR_BUSY, and the replica's watches fire
 * when the caller should try again. remote_read() lists the other errors of a remote read. */
bool replica_read(struct replica *replica, struct replica_read *read);
/* Like log_each_aborted_txn(), for the result of a successful read of `log`. Call this before the
 * next read, in the callback in which the read completed. */
size_t replica_read_each_aborted(const struct replica_read *read, const struct log *log,
                                 int64_t from_offset,
                                 void (*each)(void *ctx, int64_t producer_id, int64_t first_offset),
                                 void *ctx);

/* The caller owns the struct, and keeps it at the same address until `done` runs or the replica
 * manager is freed. */
struct replica_lookup {
    /* The inputs and results of log_lookup(), except for `done` and `error`. */
    struct log_lookup log;
    struct remote_requester requester;
    int64_t timeout_ms; /* For remote storage. If this is not positive, the broker's setting. */
    void (*done)(struct replica_lookup *lookup);
    /* Result: NOT_LEADER_OR_FOLLOWER, KAFKA_STORAGE_ERROR, and for remote storage
     * UNKNOWN_SERVER_ERROR or REQUEST_TIMED_OUT. */
    enum kafka_error error;
    /* Private. */
    struct remote_lookup *remote; /* NULL unless the replica is tiered. */
};

/* Like log_lookup(), for the whole log. As in Kafka, LOG_MAX_TIMESTAMP covers only the local log.
 * `done` runs once, later. */
void replica_lookup(struct replica *replica, struct replica_lookup *lookup);
/* Makes a lookup time out at once if it needs remote storage. Does nothing once it is done. */
void replica_lookup_abandon(struct replica_lookup *lookup);

/* Returns the highest offset in remote storage, or -1 if there is none or it is not known yet. */
int64_t replica_highest_remote_offset(const struct replica *replica);
/* Returns the first offset that has not been copied to remote storage, or -1 if the replica is not
 * tiered or the offset is not known yet (KIP-1023). */
int64_t replica_pending_upload_offset(const struct replica *replica);
