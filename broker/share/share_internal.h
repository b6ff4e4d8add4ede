/* Private to the share module.
 *
 * session.c      groups and share sessions
 * partition.c    loading and storing a share partition, its locks and its end
 * acquire.c      reading the log for acquisitions
 * waiters.c      the order in which waiting members are offered records
 * dead_letter.c  writing dead letters */
#pragma once

#include "broker/env/scheduler.h"
#include "broker/replica/partition/read.h"
#include "broker/replica/replica.h"
#include "broker/share/share.h"
#include "common/base/logger_limit.h"

/* A partition needs room in its account to acquire new offsets while it has more ranges than the
 * first number, and for acknowledgements that may take it beyond the second. */
enum { FREE_RANGES_TO_ACQUIRE = 64, FREE_RANGES_TO_ACKNOWLEDGE = 1024 };

struct shares {
    struct env *env;
    struct shares_config config;
    struct share_group *groups; /* A hash table keyed by group ID. */
    uint64_t last_owner;
    uint64_t last_request_number;
    struct list disconnected; /* Sessions that wait for `close_disconnected`. */
    struct turn close_disconnected;
    struct list read_aheads; /* Those that hold batches, the least recently used first. */
    int64_t read_ahead_bytes;
    struct env_timer read_ahead_expiry;
    struct list lookups;         /* The searches by time that the logs have not finished. */
    struct list waiting_letters; /* The struct dead_letters that wait for a slot, oldest first. */
    int32_t used_letter_slots;
    struct share_statistics statistics;
    struct delivery_table deliveries;
    struct logger_limit state_warnings;
    struct logger_limit truncation_warnings;
    struct logger_limit session_warnings;
};

/* A group exists here while it has a session or a share partition. */
struct share_group {
    UT_hash_handle hh;
    struct shares *shares;
    struct share_session *sessions;     /* A hash table keyed by member ID. */
    struct share_partition *partitions; /* A hash table. */
    struct share_group_settings settings;
    bool has_dead_letters;
    int64_t settings_offset; /* The metadata offset at which the last two fields were set. */
    struct logger_limit dead_letter_warnings;
    struct memory_charge charge;
    char id[];
};

struct share_session {
    UT_hash_handle hh;
    struct share_group *group;
    uint64_t owner; /* Identifies the session's locks. */
    int32_t epoch;  /* The epoch of the next request. */
    struct list connection_node;
    struct share_session_part *parts; /* A hash table. */
    struct list due;
    struct list measured_parts;
    struct share_measured measured;
    int64_t checked_offset;        /* The metadata offset at which all partitions were last due. */
    struct share_request *request; /* NULL unless a request is attached. */
    uint64_t request_number;       /* That of the latest request. It is unique in the broker. */
    struct memory_charge charge;
    char member_id[];
};

/* Batches that were read for one fetch and also serve the following ones, of any member. */
struct read_ahead {
    struct list node; /* Entry in shares->read_aheads, unless the struct holds no result. */
    /* The read began at first_offset, and could have gone on to limit_offset. */
    int64_t first_offset;
    int64_t end_offset;
    int64_t limit_offset;
    struct buf *bytes; /* NULL if there are no batches. */
    struct in_flight_batch *batches;
    size_t batch_count;
    bool is_committed; /* It was read with read_committed, so is_aborted is set. */
    bool is_new;       /* No fetch has looked at it yet. */
    int64_t used_ms;
    uint32_t read_bytes;       /* The size of the next read. */
    struct replica_read *read; /* NULL unless a read is in progress. */
    enum err error;            /* The failure of the last read, until a fetch has seen it. */
    int64_t ended_ms;          /* When the last read ended. */
};

enum share_partition_phase {
    PARTITION_UNLOADED,
    PARTITION_READING_STATE,
    PARTITION_CHOOSING_START,
    PARTITION_ACTIVE
};

struct share_partition {
    UT_hash_handle hh;
    struct share_partition_key key;
    struct share_group *group;
    struct list users; /* The session parts that refer to it. */
    struct share_waiters waiters;
    enum share_partition_phase phase;
    enum kafka_error load_error; /* Why the last load failed, until a fetch has reported it. */
    int32_t leader_epoch;
    int32_t state_epoch;
    struct in_flight records;
    struct delivery_entry *deliveries;
    int64_t stored_start_offset; /* -1 if none is stored. */
    /* The start offset depends on when it was chosen, so a later leader could not choose it again.
     */
    bool is_start_volatile;
    int64_t store_start_at_ms; /* When such an offset is stored even if nothing is delivered. */
    bool needs_write;          /* The start offset must be stored, even if no range has changed. */
    bool needs_state_check;
    /* The only call to the share coordinator, and the acknowledgements that wait for it or for the
     * next write. */
    struct persister_call call;
    struct share_state state;
    struct share_state_batch *written;
    struct list sent;
    struct list queued;
    uint64_t acknowledging_request; /* The number of the last request with acknowledgements. */
    struct start_lookup *lookup;
    struct read_ahead ahead;
    struct dead_letters *dead_letters; /* NULL unless some are being written. */
    int64_t creation_failed_ms; /* Since when the dead-letter topic cannot be created, or 0. */
    struct replica_watch watch;
    struct env_timer lock_timer;       /* Also fires at store_start_at_ms. */
    struct env_timer read_retry_timer; /* Armed after a read has found the log busy. */
    struct env_post advance;
    struct env_post continue_offer;
    struct memory_charge charge;
};

/* Returns the group's current settings, and updates has_dead_letters. */
const struct share_group_settings *share_group_settings(struct share_group *group);
struct in_flight_actor share_group_actor(struct share_group *group, uint64_t owner);
void share_group_free_if_unused(struct share_group *group);
/* A config_override_of whose `ctx` points to a pointer to a struct image_configs. */
const char *share_override_of(void *ctx, const char *name);
/* Makes the partition due, and wakes its session's request. Returns true if that request is
 * waiting for records. */
bool share_session_wake(struct share_session_part *part);
static inline struct share_session_part *share_part_of(struct share_waiter *waiter)
{
    return CONTAINER_OF(waiter, struct share_session_part, waiter);
}

/* Links `part` to its share partition, if that exists or `may_create` is set. Returns false if the
 * part remains without one. */
bool share_partition_join(struct share_session_part *part, bool may_create);
void share_partition_leave(struct share_session_part *part);
/* Returns true if the share partition is active. Otherwise starts loading it, or sets *error. */
bool share_partition_load(struct share_partition *partition, struct replica *replica,
                          enum kafka_error *error);
/* Returns the replica, or NULL if this broker has stopped leading it since the load. */
struct replica *share_partition_replica(struct share_partition *partition);
/* Schedules whatever a change of the partition calls for, such as a write. */
void share_partition_schedule(struct share_partition *partition);
/* Counts `count` records in the partition's entry of the delivery table. */
void share_partition_count(struct share_partition *partition, enum delivery_event event,
                           int64_t count);
void share_partition_release(struct share_partition *partition, uint64_t owner);
void share_partition_free(struct share_partition *partition);
/* Frees the lookups that the logs have abandoned. */
void share_partition_free_lookups(struct shares *shares);

/* Returns the offset from which an active partition can deliver records now, or -1. */
int64_t acquire_next_offset(struct share_partition *partition, const struct replica *replica);
/* Estimates the bytes that can be delivered from `offset` on. Returns -1 if that needs a read. */
int64_t acquire_available_bytes(struct share_partition *partition, const struct replica *replica,
                                int64_t offset);
void acquire_init(struct share_partition *partition);
/* Cancels the read and frees the batches. */
void acquire_reset(struct share_partition *partition);

/* Starts writing dead letters, unless that is in progress. */
void dead_letter_start(struct share_partition *partition);
void dead_letter_cancel(struct share_partition *partition);
