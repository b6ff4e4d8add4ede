/* Reads records, and finds offsets by time, in remote segments. Event-loop thread only.
 *
 * Happy path: a call never waits for the object store. It returns batches that are in memory, or
 * starts a download and returns ERR_BUSY. The caller repeats the call after the `ready` callback.
 * A download belongs to the reader and not to a request, so it continues after a Fetch has timed
 * out. The reader downloads ahead of a client that reads in order, and checks every batch.
 *
 * Failure modes: a failed download is reported to the client that waited for it, and is repeated
 * after a delay. When memory, threads or the quota are short, principals take turns, then their
 * clients, then each client's partitions.
 *
 * Source: KIP-405, KIP-956; Kafka's RemoteLogManager.read and findOffsetByTimestamp. */
#pragma once

#include "broker/tier/metadata/remote_metadata.h"

struct object_store;
struct remote_location;
struct remote_reader;
struct remote_storage_config;

/* The pointers must outlive the reader. */
struct remote_reader_config {
    struct object_store *store;
    const struct remote_storage_config *storage;
    /* A call for this partition that returned ERR_BUSY may now succeed. This never runs inside
     * remote_read() or remote_find(), and must not call them. */
    void (*ready)(void *ctx, const struct uuid *topic_id, int32_t partition);
    void (*download_failed)(void *ctx); /* The object store may be unavailable. */
    /* A download has found an object of the segment missing (ERR_NOT_FOUND) or damaged
     * (ERR_CORRUPT). Once its presence says so, reads use another copy if there is one. */
    void (*found_damage)(void *ctx, const struct remote_location *location, enum err error,
                         const char *message);
    void *ctx;
};

struct remote_reader_limits {
    int64_t cache_bytes;       /* For batches; exceeded by at most the running downloads. */
    int64_t index_cache_bytes; /* For manifests, indexes and aborted transactions. */
    int64_t index_ttl_ms;      /* How long unused ones are kept; -1 for no limit. */
    int64_t bytes_per_second;  /* INT64_MAX for no limit. Short lookups by time are exempt. */
    int32_t threads;
};

struct remote_reader *remote_reader_new(struct env *env, const struct remote_reader_config *config,
                                        struct remote_reader_limits limits);
void remote_reader_configure(struct remote_reader *reader, struct remote_reader_limits limits);
/* Cancels all downloads; later calls return ERR_CANCELLED. May be called repeatedly. */
void remote_reader_stop(struct remote_reader *reader);
bool remote_reader_is_idle(const struct remote_reader *reader); /* No job uses the store. */
/* Frees the reader, once it is idle or after a simulated crash. Accepts NULL. */
void remote_reader_free(struct remote_reader *reader);

struct remote_reader_statistics {
    int64_t cache_bytes;
    int64_t index_cache_bytes;
    int64_t queued_reads; /* Those that wait for memory, a thread or the quota. */
    /* The remaining fields are totals since the start. */
    int64_t hits;         /* Reads that returned batches at the first attempt. */
    int64_t misses;       /* Reads that had to wait for a download. */
    int64_t wasted_bytes; /* Downloaded and then dropped unread. */
};

struct remote_reader_statistics remote_reader_statistics(const struct remote_reader *reader);

/* Identifies the client of a call, for its read-ahead and its share of the reader. */
struct remote_requester {
    const void *id;                  /* Any address that is the same in all calls of the client. */
    struct memory_account *account;  /* The principal. May be NULL. */
    struct scheduler_client *client; /* Is charged for checking the batches. May be NULL. */
};

/* The part of a replica's log that only remote storage has. The pointers are borrowed. */
struct remote_range {
    const struct remote_log *log;
    struct remote_lineage lineage;
    int64_t end_offset;        /* The local log start offset. */
    int32_t max_message_bytes; /* The topic's max.message.bytes. */
    bool waits_at_gap;         /* A read waits at a gap, because lost segments may be repaired. */
};

struct remote_read {
    int64_t offset; /* The call advances it past a gap at the end of a segment. */
    int64_t limit_offset;
    uint32_t max_bytes;
    bool min_one_batch;
    bool needs_aborted; /* The caller reads with read_committed. */
    /* Results. `batches` may be empty, and the caller owns its reference. */
    struct slice batches;
    int64_t next_offset;
    /* If needs_aborted is set: the aborted transactions of the segment whose markers are below
     * aborted_end_offset. Later markers are in the local log. NULL if the batches include no
     * transaction. Valid until the next call of this module. */
    const struct txns *aborted;
    int64_t aborted_end_offset;
};

/* Returns whole batches of one segment, starting with the one that contains read->offset. Errors:
 *   ERR_BUSY          Call again after `ready`, or after a timeout.
 *   ERR_OUT_OF_RANGE  The offset is below all remote segments, so it has expired.
 *   ERR_CORRUPT       The batch, or an object that it needs, is damaged.
 *   ERR_CANCELLED     The reader has stopped.
 *   ERR_IO            Any other failure, such as a missing object or an unreachable store.
 * `text` receives the cause, and names the object. The reader logs it. */
enum err remote_read(struct remote_reader *reader, const struct remote_requester *requester,
                     const struct remote_range *range, struct remote_read *read,
                     struct err_text *text);

struct remote_search {
    int64_t timestamp_ms;
    /* The first offset to search. Calls advance it past the segments that have no match. */
    int64_t from_offset;
    /* Results. `offset` is -1 if the range has no match. */
    int64_t offset;
    int64_t found_timestamp_ms;
    int32_t leader_epoch;
};

/* Finds the first record whose timestamp is at least search->timestamp_ms. The errors are those of
 * remote_read(), except for ERR_OUT_OF_RANGE. */
enum err remote_find(struct remote_reader *reader, const struct remote_requester *requester,
                     const struct remote_range *range, struct remote_search *search,
                     struct err_text *text);

/* Charges another download to bytes_per_second. Returns true if the quota has paid for all. */
bool remote_reader_charge(struct remote_reader *reader, int64_t bytes);
