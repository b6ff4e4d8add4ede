/* The in-flight records of a share partition: the delivery state of the offsets from the share
 * partition's start offset up to the last one that has been acquired. It does no I/O.
 *
 * Consecutive offsets in the same state form one range. An operation visits only the ranges from
 * the first to the last one that it changes, so its cost does not depend on how many members hold
 * other records. Only in_flight_release() visits all ranges.
 *
 * A change other than an acquisition has no effect on delivery until the share coordinator has
 * stored it: a released record cannot be acquired, and the start offset does not pass an accepted
 * one. Changes are never undone.
 *
 * Source: KIP-932, KIP-1191, KIP-1206, KIP-1222; Kafka's SharePartition. */
#pragma once

#include "broker/coordinator/share/persister.h"
#include "common/wire/messages/share_fetch.h"

enum share_acknowledge_type {
    SHARE_ACK_GAP,
    SHARE_ACK_ACCEPT,
    SHARE_ACK_RELEASE,
    SHARE_ACK_REJECT,
    SHARE_ACK_RENEW,
    SHARE_ACK_TYPES
};

enum in_flight_write { IN_FLIGHT_STORED, IN_FLIGHT_QUEUED, IN_FLIGHT_SENT };

/* The offsets [first_offset, end_offset). */
struct in_flight_range {
    int64_t first_offset;
    int64_t end_offset;
    /* The session that holds the lock, or whose acknowledgement is being stored. Otherwise 0. */
    uint64_t owner;
    int64_t lock_until_ms; /* On the monotonic clock. 0 unless the state is SHARE_ACQUIRED. */
    int64_t delivered_ms;  /* Likewise: the first acquisition since the load, or 0. */
    /* The first offset and the size of the unit that the range belongs to. A unit consists of the
     * records that were first acquired together, and is also redelivered together. */
    int64_t unit_offset;
    int32_t unit_size;
    int16_t delivery_count;
    uint8_t state;    /* enum share_delivery_state */
    uint8_t write;    /* enum in_flight_write */
    uint8_t ended_by; /* While being stored or archived: the enum share_acknowledge_type. */
    bool is_renewed;  /* The owner has renewed the present lock. */
};

/* Ranges in ascending order. A zeroed struct is empty; the owner frees `items`. */
struct in_flight_ranges {
    struct in_flight_range *items;
    size_t count;
    size_t capacity;
};

/* The kinds of offsets that are counted. An offset can be of several kinds. */
enum in_flight_kind {
    IN_FLIGHT_KIND_AVAILABLE, /* Available, and stored as such. */
    IN_FLIGHT_KIND_ACQUIRED,
    IN_FLIGHT_KIND_DELIVERED, /* Acquired or available, and delivered at least once. */
    IN_FLIGHT_KIND_COMPLETE,  /* Acknowledged or archived. */
    IN_FLIGHT_KIND_ARCHIVING, /* Archiving, and stored as such. */
    IN_FLIGHT_KIND_QUEUED,
    IN_FLIGHT_KIND_SENT,
    IN_FLIGHT_KINDS
};

struct in_flight_tally {
    int64_t count;
    int64_t search_offset; /* If count is positive, no offset of this kind is lower. */
};

/* Only in_flight.c changes the fields. */
struct in_flight {
    int64_t start_offset;
    int64_t end_offset;
    struct in_flight_ranges ranges; /* They cover [start_offset, end_offset) without gaps. */
    struct in_flight_tally tallies[IN_FLIGHT_KINDS];
    int64_t lock_check_ms; /* While records are acquired, no lock ends earlier. */
};

/* The member that acts, and the settings of its group. */
struct in_flight_actor {
    uint64_t owner;
    int64_t now_ms;        /* On the monotonic clock. */
    int64_t lock_until_ms; /* For locks that are acquired or renewed now. */
    int32_t delivery_count_limit;
    int32_t max_record_locks;
    bool may_renew;
    bool has_dead_letters;
};

/* Starts at `start_offset`, with the state that the share coordinator has returned. Batches that
 * are invalid or out of order are ignored, so their records are delivered again. */
void in_flight_load(struct in_flight *records, int64_t start_offset,
                    const struct share_state_batch *batches, int32_t batch_count,
                    int32_t delivery_count_limit);
void in_flight_free(struct in_flight *records);

/* Returns the first offset that may be acquired, or -1 if the limit on record locks prevents any.
 */
int64_t in_flight_next_offset(struct in_flight *records, int32_t max_record_locks);

struct in_flight_summary {
    /* When to call in_flight_release(), or INT64_MAX without locks. No lock ends earlier, but the
     * one that was to end then may have been acknowledged or renewed. */
    int64_t lock_check_ms;
    int32_t complete_count; /* The acknowledged and archived offsets. */
    int64_t acquired_count;
    /* The first range that has been delivered and is acquired or available, or else zero. */
    struct in_flight_range oldest;
    bool has_queued;
    bool has_archiving; /* Some records are ready for their dead letters. */
};

struct in_flight_summary in_flight_summarize(struct in_flight *records);

/* One batch of the log. */
struct in_flight_batch {
    int64_t first_offset;
    int64_t end_offset;
    uint32_t position; /* For the caller. */
    uint32_t size;     /* In bytes. */
    bool is_aborted;
};

/* The limits of a ShareFetch request. */
struct in_flight_limits {
    int64_t max_records; /* Positive. Without is_record_limit, the last batch may exceed it. */
    int64_t max_bytes;   /* For the batches that hold the acquired records. */
    int32_t batch_size;  /* The number of records at which a new unit begins. */
    bool is_record_limit;
    bool min_one_batch; /* The first batch may exceed max_bytes. */
};

/* Acquires records of `batches`, which are all that the log holds in [offset, end_offset). `offset`
 * is in_flight_next_offset(). Archives the available offsets that it passes and that have no
 * batch or an aborted one. Adds the acquired ranges to `acquired`. */
void in_flight_acquire(struct in_flight *records, const struct in_flight_actor *actor,
                       const struct in_flight_limits *limits, const struct in_flight_batch *batches,
                       size_t batch_count, int64_t offset, int64_t end_offset,
                       struct in_flight_ranges *acquired);
/* Archives all available offsets below the log start offset. */
void in_flight_skip_to(struct in_flight *records, int64_t log_start_offset);

struct in_flight_outcome {
    enum kafka_error error; /* INVALID_REQUEST or INVALID_RECORD_STATE; nothing has changed then. */
    const char *message;    /* Static. NULL without an error. */
    bool needs_write;
    int64_t counts[SHARE_ACK_TYPES]; /* The offsets that were acknowledged, by type. */
    int64_t discarded_count;  /* The released offsets that have reached the delivery limit. */
    int64_t discarded_offset; /* The last of them. */
};

/* Applies all of the acknowledgements or none. Their types and order must have been validated.
 * Offsets below the start offset are ignored. A member may repeat an acknowledgement that is not
 * stored yet. */
struct in_flight_outcome
in_flight_acknowledge(struct in_flight *records, const struct in_flight_actor *actor,
                      const struct share_fetch_request_acknowledgement_batch *batches,
                      int32_t batch_count);
/* Releases the locks of actor->owner, and those that end at or before `now_ms`. The outcome has no
 * error, and counts the offsets as SHARE_ACK_RELEASE. */
struct in_flight_outcome in_flight_release(struct in_flight *records,
                                           const struct in_flight_actor *actor, int64_t now_ms);

/* Marks the queued ranges as sent, and returns them in an array that the caller frees. */
struct share_state_batch *in_flight_begin_write(struct in_flight *records, int32_t *count);
/* Makes the sent ranges take effect or, if they may not have been stored, queues them again. */
void in_flight_end_write(struct in_flight *records, bool is_stored);

/* Adds up to `max` ranges that are ready for their dead letters to `out`. */
void in_flight_list_archiving(struct in_flight *records, size_t max, struct in_flight_ranges *out);
/* Archives the offsets of such a list that lie below `end_offset`, and returns their number. */
int64_t in_flight_archive(struct in_flight *records, const struct in_flight_ranges *listed,
                          int64_t end_offset);
