/* The partition leader's side of share groups: share sessions, and share partitions, which hand out
 * the records of one partition to the members of one group. Event-loop thread only.
 *
 * Happy path: the first fetch loads a share partition from the share coordinator. Members acquire
 * records, which locks them, and acknowledge them. An acknowledgement is confirmed once the share
 * coordinator has committed it. A share partition is freed when no session lists it and it has no
 * locks or unstored changes.
 *
 * Failure modes: the end of a lock or of its session releases the records. Locks are not stored, so
 * they are lost when leadership moves or the coordinator fences the state. While the coordinator is
 * unavailable, changed records are not delivered and their write is repeated.
 *
 * Source: KIP-932; Kafka's SharePartitionManager and ShareSessionCache. */
#pragma once

#include "broker/config/group_config.h"
#include "broker/share/delivery_table.h"
#include "broker/share/in_flight.h"
#include "broker/share/waiters.h"
#include "common/base/hash.h"
#include "common/base/list.h"
#include "common/wire/messages/share_fetch.h"

struct image_delta;
struct replica;
struct shares;
struct share_session;

/* Everything must outlive shares_stop(). */
struct shares_config {
    const struct broker_settings *settings;
    const struct image *image;
    struct replica_manager *replicas;
    struct persister *persister;
    struct rpc_batcher *batcher;
    struct topic_creator *topic_creator;
};

struct shares *shares_new(struct env *env, const struct shares_config *config);
/* Frees all sessions and share partitions without storing anything. No request may be in progress.
 * Call it before the replicas are closed or freed. It may be repeated, and accepts NULL. */
void shares_stop(struct shares *shares);
/* Call this after shares_stop(), once the logs have been freed. Accepts NULL. */
void shares_free(struct shares *shares);
/* Returns true if share.version is at least 1. */
bool shares_are_enabled(const struct shares *shares);
/* Closes all sessions if `delta` has disabled share groups. */
void shares_apply(struct shares *shares, const struct image_delta *delta);
/* Closes the sessions of a connection that has ended, in a later callback. Empties the list. */
void shares_on_disconnect(struct shares *shares, struct list *sessions);

struct share_statistics {
    int64_t sessions;
    int64_t partitions;
    /* The remaining fields count records since the start. */
    int64_t acknowledged[SHARE_ACK_TYPES];
    int64_t expired_locks;
    int64_t dead_letters_written;
    int64_t dead_letters_dropped;
};

const struct share_statistics *shares_statistics(const struct shares *shares);
/* Returns the counts of each group and partition, without the entries that have expired. The
 * table is valid until shares_free(). */
struct delivery_table *shares_deliveries(struct shares *shares);

enum { SHARE_EPOCH_OPEN = 0, SHARE_EPOCH_CLOSE = -1 };

/* The request that is using a session. */
struct share_request {
    /* Called when a partition has become due, or its read has ended. It must only schedule work.
     * Returns true if the request is waiting for records. */
    bool (*wake)(struct share_request *request);
    /* Called when the session ends or another request takes it. It must detach and respond. */
    void (*abort)(struct share_request *request, enum kafka_error error);
};

/* Identifies the session of a request. */
struct share_session_key {
    struct wire_str group_id;  /* Not empty. */
    struct wire_str member_id; /* Not empty. */
    int32_t epoch;
    struct list *connection; /* The list that the server passes to shares_on_disconnect(). */
    struct memory_account *account;
};

/* Finds the session and advances its epoch, or opens one for SHARE_EPOCH_OPEN. A member that opens
 * its session again keeps its locks. `request` is attached to the session.
 *
 * Errors: SHARE_SESSION_NOT_FOUND, INVALID_SHARE_SESSION_EPOCH, SHARE_SESSION_LIMIT_REACHED. */
enum kafka_error share_session_attach(struct shares *shares, const struct share_session_key *key,
                                      struct share_request *request, struct share_session **out);
void share_session_detach(struct share_session *session);
/* Releases the session's records and frees it. An attached request is aborted. */
void share_session_close(struct share_session *session);
/* The result is valid until the caller returns to the event loop. */
const struct share_group_settings *share_session_settings(struct share_session *session);

/* A partition that a session fetches from. */
struct share_session_part {
    struct share_partition_key key;
    /* Entry in share_session_due(). The attached request may move it to a list of its own, and
     * unlinks it if the partition has nothing to deliver. */
    struct list due;
    enum kafka_error sent_error; /* For the handler: the error in the partition's last result. */
    /* Private. */
    UT_hash_handle hh;
    struct share_session *session;
    struct share_partition *partition; /* NULL until the partition is first fetched. */
    struct list user_node;
    struct share_waiter waiter;
    int64_t measured_bytes; /* If positive, `due` is an entry in the session's measured list. */
};

/* Adds a partition unless the session has it, and makes it due. Returns false if the session is
 * full or the client has no memory left. */
bool share_session_add(struct share_session *session, const struct share_partition_key *key);
void share_session_forget(struct share_session *session, const struct share_partition_key *key);
bool share_session_is_empty(const struct share_session *session);
/* Returns the list of the partitions that may have records or an error, in the order in which they
 * should be served. Idle partitions therefore cost a request nothing. */
struct list *share_session_due(struct share_session *session);

/* The partitions of a session that the attached request has measured and found records in. One
 * leaves this set when it becomes due. */
struct share_measured {
    int64_t count;
    int64_t bytes; /* Other members may have acquired some of them since. */
};

/* Adds a partition that is in no list. `bytes` is positive. */
void share_session_add_measured(struct share_session_part *part, int64_t bytes);
struct share_measured share_session_measured(const struct share_session *session);
/* Makes those partitions due, ahead of the others. share_session_detach() does this too. */
void share_session_clear_measured(struct share_session *session);

struct share_fetch {
    struct in_flight_limits limits;
    /* Acquire nothing, and only estimate available_bytes. An estimate of limits.max_bytes may stand
     * for more. If it is positive, the partition becomes due once it has grown by over
     * slack_bytes. */
    bool only_measures;
    int64_t slack_bytes;
    /* Results. The caller frees acquired.items and releases `records`. */
    enum kafka_error error;
    const char *message; /* Static, or NULL. */
    int64_t available_bytes;
    struct in_flight_ranges acquired;
    struct slice records; /* The batches that hold the acquired records, if there are any. */
};

/* Acquires records from a partition that `replica` leads. Returns false if the log is being read;
 * the caller repeats the call after the next `wake`. If the result is empty, the partition becomes
 * due when that may have changed.
 *
 * Errors: NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION, CORRUPT_MESSAGE, KAFKA_STORAGE_ERROR,
 * and UNKNOWN_SERVER_ERROR if the group has no state for the partition or memory is short. */
bool share_acquire(struct share_session_part *part, struct replica *replica,
                   struct share_fetch *fetch);

/* The caller owns the struct, and may cancel the wait by unlinking `node`. */
struct share_acknowledgement {
    struct list node;
    /* Called with the final result. It must only schedule work. */
    void (*done)(struct share_acknowledgement *acknowledgement);
    enum kafka_error error;
    const char *message; /* Static, or NULL. */
};

/* Applies validated acknowledgements, like in_flight_acknowledge(). Returns true if the result is
 * final; otherwise `done` runs later.
 *
 * Errors on return, with nothing changed: INVALID_RECORD_STATE; INVALID_REQUEST, also for a
 * request's second call for a partition; UNKNOWN_TOPIC_OR_PARTITION if the share partition is not
 * loaded; UNKNOWN_SERVER_ERROR if memory is short. In `done`, when the change may still be stored:
 * COORDINATOR_NOT_AVAILABLE, NOT_LEADER_OR_FOLLOWER, UNKNOWN_TOPIC_OR_PARTITION and
 * UNKNOWN_SERVER_ERROR. */
bool share_acknowledge(struct share_session *session, const struct share_partition_key *key,
                       const struct share_fetch_request_acknowledgement_batch *batches,
                       int32_t batch_count, struct share_acknowledgement *acknowledgement);
