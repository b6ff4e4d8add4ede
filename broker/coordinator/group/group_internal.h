/* Private declarations of the group coordinator that all group types share.
 *
 * A shard holds the groups of one __consumer_offsets partition (Kafka's GroupCoordinatorShard). A
 * group has committed offsets, and a membership whose form depends on the group's type. The offsets
 * are kept when the type changes. */
#pragma once

#include "broker/coordinator/group/group.h"
#include "broker/coordinator/group/group_events.h"
#include "broker/coordinator/group/mirror_reports.h"
#include "broker/coordinator/group/offset_store.h"
#include "broker/coordinator/group/outside_commit.h"
#include "broker/coordinator/group/subscription_store.h"
#include "broker/coordinator/runtime/pattern_match.h"
#include "broker/coordinator/runtime/string_set.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages/describe_groups.h"
#include "common/wire/messages/offset_commit_key.h"
#include "common/wire/messages/offset_commit_value.h"

struct audit_batch;

/* The error for a new member whose client has no memory left. The Java client (4.3.1) and
 * librdkafka (2.15) retry it after a backoff, whereas GROUP_MAX_SIZE_REACHED is fatal to them. */
#define GROUP_NO_MEMORY_FOR_MEMBER KAFKA_COORDINATOR_LOAD_IN_PROGRESS
#define GROUP_NO_MEMORY_MESSAGE                                                                    \
    "the broker has no memory left for this client's groups; delete unused groups, or raise "      \
    "client.memory.max.bytes.per.principal or client.memory.max.bytes"

enum group_record_type {
    RECORD_LEGACY_OFFSET_COMMIT = 0, /* Used before Kafka 0.9, with the same key layout. */
    RECORD_OFFSET_COMMIT = 1,
    RECORD_GROUP_METADATA = 2,
    RECORD_CONSUMER_GROUP = 3,
    RECORD_CONSUMER_PARTITION_METADATA = 4, /* Written before Kafka 4.1, and only deleted here. */
    RECORD_CONSUMER_MEMBER = 5,
    RECORD_CONSUMER_ASSIGNMENT_EPOCH = 6,
    RECORD_CONSUMER_TARGET = 7,
    RECORD_CONSUMER_CURRENT = 8,
    RECORD_SHARE_MEMBER = 10,
    RECORD_SHARE_GROUP = 11,
    RECORD_SHARE_ASSIGNMENT_EPOCH = 12,
    RECORD_SHARE_TARGET = 13,
    RECORD_SHARE_CURRENT = 14,
    RECORD_SHARE_PARTITIONS = 15,
    RECORD_CONSUMER_REGEX = 16,
    RECORD_STREAMS_GROUP = 17,
    RECORD_STREAMS_MEMBER = 19,
    RECORD_STREAMS_ASSIGNMENT_EPOCH = 20,
    RECORD_STREAMS_TARGET = 21,
    RECORD_STREAMS_CURRENT = 22,
    RECORD_STREAMS_TOPOLOGY = 23,
    RECORD_SUBSCRIPTION = 20000, /* Private (subscription_store.h). */
};

/* What DescribeStatistics needs to report only changes (group_statistics.c). */
struct group_changes {
    struct change_table table; /* Holds the groups of all shards. */
    int64_t last_version;      /* The latest group.membership_version. */
    struct list deleted;       /* The most recently deleted groups, oldest first. */
    int32_t deleted_count;
    size_t deleted_bytes;
    struct commit_samples samples;
};

struct groups {
    struct coordinator coordinator;
    struct env *env;
    struct groups_config config;
    struct logger_limit disabled_warning; /* For consumers of a disabled protocol. */
    const struct image *image;
    uint64_t topics_version; /* Starts at 1, and rises with every change to a topic. */
    uint64_t creation_version; /* Starts at 1, and rises whenever a topic is created or returns. */
    int64_t last_creation_ms;  /* When this broker last learned of that, in monotonic time. */
    /* The metadata offset of the last change that can alter the matches of a regular expression. */
    int64_t visible_topics_offset;
    struct pattern_matcher patterns;
    struct resolution_queue *resolutions; /* Keyed by group ID. */
    struct logger_limit refusal_warnings;
    int64_t refused_write_count;
    struct logger_limit share_state_warnings;
    struct logger_limit deleted_position_warnings;
    struct logger_limit subscription_warnings;
    uint64_t last_serial;   /* See mark_visited. */
    int64_t rename_version; /* Changes when a topic may have been undeleted under another name. */
    struct group_changes changes;
    struct mirror_reports mirrors;
};

/* The offset at which a pass over a group's offsets continues. The pass runs backwards. */
struct offset_position {
    bool is_set;
    struct bytes topic;
    int32_t partition;
};

/* A pass over all groups of a shard, in slices. */
struct group_sweep {
    struct coordinator_turn turn;
    struct shard_scan scan;
    struct offset_position position; /* Within scan.current. */
};

struct group_shard {
    struct coordinator_shard base;
    struct groups *service;
    struct group *groups;     /* Keyed by group ID. */
    struct group *last_found; /* Saves hashing the ID for each record of a commit. May be NULL. */
    int32_t removal_count;    /* The groups that have a `removal`. */
    struct pending_offsets pending_offsets;
    struct coordinator_timer expiry;
    struct group_sweep expiry_sweep;
    /* This sweep follows a load or the deletion of topics. Topics that are deleted while it runs
     * are left to the next one. */
    struct group_sweep cleanup_sweep;
    bool cleanup_follows_load;
    struct string_set deleted_topics;
    struct string_set next_deleted_topics;
    struct shard_scan scan; /* For metrics. */
    int64_t loaded_at;      /* The change table's clock when the shard became active. */
    int64_t loaded_ms;      /* The same moment, in monotonic time. */
};

struct group {
    char *id;
    struct group_shard *shard;
    const struct group_type *type;
    void *membership;              /* The type's own state. */
    struct group_removal *removal; /* Not NULL while DeleteGroups has deleted only a part. */
    int32_t pin_count;             /* See group_pin. */
    bool was_dropped; /* group_drop_membership has kept the group only because it was pinned. */
    bool is_loading;  /* The group was read from the log, and group_finish_load has not run yet. */
    int64_t membership_version;
    int64_t created_version; /* The first membership_version, which no other group has had. */
    struct group_events events;
    struct group_offsets offsets;
    struct group_subscriptions subscriptions;
    struct outside_commit outside_commit;
    struct withdrawal *withdrawal;    /* NULL unless one is in progress (withdrawal.h). */
    int64_t removed_member_until_ms;  /* Monotonic; see withdrawal_note_removed_member(). */
    int64_t restored_end_offset;      /* After the last record of held_offsets_restore. */
    int64_t restored_version;         /* The rename_version at its last completion. */
    struct coordinator_charge charge; /* For this struct, the ID, events and subscriptions. */
    struct coordinator_charge membership_charge; /* The type keeps its size up to date. */
    UT_hash_handle hh;
};

struct group_summary {
    const char *state; /* A static string, as in ListGroups. */
    const char *protocol_type;
    int32_t member_count;
    bool empty; /* The group may be deleted. */
    /* The Unix time from which offset retention counts at the earliest. 0 means that only the
     * commit time matters, and INT64_MAX suspends the expiry of the group and its offsets. */
    int64_t retention_start_ms;
    int64_t emptied_ms; /* If `empty`, the Unix time when the last member left, or 0. */
};

/* The sender of an OffsetCommit or TxnOffsetCommit request. */
struct committer {
    struct wire_str member_id;
    struct wire_str instance_id;
    int32_t generation; /* The generation or member epoch. */
    int16_t api_version;
    bool transactional;
    int64_t connected_ms; /* See coordinator_call.connected_ms. */
};

/* A request that waits for a group's type. The handler sets `call` and `resume`, and zeroes the
 * rest.
 */
struct group_wait {
    struct coordinator_call *call;
    void (*resume)(struct coordinator_call *call); /* Runs in a later callback. */
    enum kafka_error error;
    const void *result; /* The type's own, or NULL. Valid until `resume` returns. */
    struct list node;
};

static inline void group_wait_begin(struct group_wait *wait, struct list *waits)
{
    wait->result = NULL;
    list_push(waits, &wait->node);
}

/* Does nothing unless the request is waiting. */
static inline void group_wait_cancel(struct group_wait *wait)
{
    if (wait->node.next != NULL) {
        list_remove(&wait->node);
    }
}

/* A membership protocol. The checks return Kafka error codes. */
struct group_type {
    const char *name;          /* As in ListGroups. */
    const char *const *states; /* The states that `summarize` can return, followed by NULL. */
    bool yields_to_classic;    /* JoinGroup replaces an empty group, and keeps its offsets. */
    struct group_summary (*summarize)(const struct group *group);
    enum kafka_error (*check_commit)(struct group *group, const struct committer *committer);
    /* Adds the tombstones that delete an empty group's membership when they are replayed. */
    void (*add_tombstones)(const struct group *group, struct coordinator_batch *batch);

    /* The remaining fields may be NULL. */

    const struct withdrawal_protocol *withdrawal;
    /* Applies a record, and ignores those of other types. Returns false if it is malformed. */
    bool (*replay)(const struct group_type *type, struct group_shard *shard,
                   struct coordinator_record *record);
    /* Adds the members and the protocol to a DescribeGroups response. */
    void (*describe_members)(const struct group *group, struct coordinator_call *call,
                             struct describe_groups_response_group *out);
    /* Calls group_events_report_awaited for each member that holds up a rebalance. */
    void (*report_awaited)(const struct group *group, struct activity_report *report);
    enum kafka_error (*check_offset_delete)(const struct group *group);
    /* Runs for each partition after check_commit. An error fails the whole request. */
    enum kafka_error (*check_commit_partition)(struct group *group,
                                               const struct committer *committer,
                                               const struct uuid *topic_id, int32_t partition);
    enum kafka_error (*check_fetch)(struct group *group, struct wire_str member_id,
                                    int32_t member_epoch);
    /* Adds the subscribed topics, whose offsets neither expire nor can be deleted. Returns false if
     * they are unknown; every topic then counts as subscribed. */
    bool (*list_subscriptions)(const struct group *group, struct string_set *topics);
    /* Deletes what an empty group keeps outside its shard. Returns true if nothing is left, or
     * after setting the wait's error. Otherwise it resumes the wait, and is called again unless
     * that has an error. */
    bool (*prepare_deletion)(struct group *group, struct group_wait *wait);
    /* Runs after a load, and after topics have been deleted. */
    void (*drop_deleted_topics)(struct group *group);
    /* Starts the group's timers once its shard is loaded. */
    void (*loaded)(struct group *group);
    /* Frees the membership, and fails the requests that it has delayed with `error`. */
    void (*free)(struct group *group, enum kafka_error error);
};

/* The type of a group that only stores offsets. Clients see it as an empty classic group. */
extern const struct group_type simple_group_type;
/* The types that have a membership, followed by NULL. */
extern const struct group_type *const all_group_types[];

static inline struct group_shard *group_shard_of(struct coordinator_shard *base)
{
    return CONTAINER_OF(base, struct group_shard, base);
}

/* Detects an offset that is repeated within one request, which must not span turns. Each request
 * takes a new `serial` from groups.last_serial. Returns true for a repetition. */
static inline bool mark_visited(uint64_t *visited_by, uint64_t serial)
{
    bool before = *visited_by == serial;
    *visited_by = serial;
    return before;
}

/* Returns the shard that owns `group_id`, with its offsets brought up to the high watermark.
 * Otherwise returns NULL and sets *error to INVALID_GROUP_ID or as coordinator_shard_for does. A
 * group that is partly deleted gives COORDINATOR_LOAD_IN_PROGRESS, which clients retry. */
struct group_shard *groups_find_shard(struct groups *service, struct wire_str group_id,
                                      enum kafka_error *error);
/* Like groups_find_shard, but an empty id gives INVALID_GROUP_ID. Kafka accepts the empty id only
 * to commit and fetch offsets and to describe and delete a group. */
struct group_shard *groups_find_shard_strict(struct groups *service, struct wire_str group_id,
                                             enum kafka_error *error);
/* Returns the topic from the metadata image, or NULL. */
static inline const struct image_topic *groups_find_topic(const struct groups *service,
                                                          struct wire_str name)
{
    return service->image != NULL && name.size > 0
               ? image_topic_by_text(service->image, name.data, (size_t)name.size)
               : NULL;
}

/* Returns the group with the given ID, or NULL if it does not exist or `shard` is NULL. */
struct group *group_find(struct group_shard *shard, struct wire_str id);
/* A new group has simple_group_type. */
struct group *group_get_or_create(struct group_shard *shard, struct wire_str id);
/* Runs the type's `loaded` function, once after each load. A sweep does that for all groups, but
 * in slices, so a heartbeat that arrives first must call this before it uses the group. */
void group_finish_load(struct group *group);
/* Returns true if a group's offsets (MEMORY_OFFSETS) or membership (MEMORY_MEMBERS) may grow by
 * `bytes`, as coordinator_admit does. If the group does not exist, its own size is added. */
bool group_admit(struct group_shard *shard, struct wire_str id, struct memory_account *account,
                 enum memory_use use, int64_t bytes, enum admission admission);
/* Replaces the membership. Requests that the old one has delayed get REBALANCE_IN_PROGRESS. */
void group_set_membership(struct group *group, const struct group_type *type, void *membership);
/* Frees the membership, and the group too unless it has offsets or subscriptions, or is pinned. */
void group_drop_membership(struct group *group);
/* Keeps a group in its table while it changes its type, because a listing in progress would omit a
 * group that is freed and created again. Unpin it within the same turn. `group` may be NULL. */
struct group *group_pin(struct group *group);
void group_unpin(struct group *group);
void group_free(struct group *group, enum kafka_error error);
/* Adds the tombstone of a classic or simple group. */
void group_add_metadata_tombstone(const struct group *group, struct coordinator_batch *batch);

void group_changes_init(struct group_changes *changes, const struct env *env);
void group_changes_free(struct group_changes *changes);
void group_mark_created(struct group *group);
/* Records that the group's state, members or assignments may have changed. */
void group_mark_membership_changed(struct group *group);
void group_mark_freed(struct group *group);

bool offset_record_replay(struct group_shard *shard, struct coordinator_record *record);

/* Deletes an empty group and its offsets, and frees it on success. The tombstones may span several
 * batches, so the deletion is not atomic. If the group has many offsets and the turn is over, it
 * clears *finished and must be called again. Returns the error of coordinator_append. */
enum kafka_error group_remove(struct group *group, bool *finished);
/* Like group_remove, but hides an unfinished group from other requests. The call must then find it
 * with group_removal_find in its next turn, or detach from it when it is cancelled. */
enum kafka_error group_removal_step(struct group *group, const struct coordinator_call *call,
                                    bool *finished);
/* Returns the group that the call is removing, or NULL if the removal has been interrupted. */
struct group *group_removal_find(struct groups *service, const struct coordinator_call *call,
                                 struct wire_str id);
/* Leaves the rest of the removal to the shard. */
void group_removal_detach(struct group *group);
/* Does nothing unless the group is being removed. */
void group_removal_end(struct group *group);
/* Starts the timers of a loaded shard's groups, and deletes their offsets of deleted or recreated
 * topics. Such offsets remain if no coordinator could write their tombstones at the time. */
void group_shard_start_cleanup(struct group_shard *shard);
/* Starts to expire the offsets and empty groups that are past retention (KIP-211). */
void group_shard_start_expiry(struct group_shard *shard);
void group_shard_free_sweeps(struct group_shard *shard);

/* The state of a request that handles a list of groups in slices. Handlers embed it first. */
struct group_loop {
    struct groups *service;
    int32_t index; /* The entry of the request that is being handled. */
    int32_t count;
    /* Handles the entry. Returns false if the turn has ended first; it is then called again. */
    bool (*handle)(struct coordinator_call *call);
    bool is_suspended; /* Set by a `handle` that returns false and arranges the next run itself. */
    void (*end_slice)(struct coordinator_call *call); /* May be NULL. */
    struct string_set seen;                           /* See group_loop_is_repeated. */
};

/* Stores `size` zeroed bytes, which begin with the loop, as the call's `state`, and returns them.
 */
void *group_loop_new(struct groups *service, struct coordinator_call *call, size_t size,
                     int32_t count, bool (*handle)(struct coordinator_call *call));
/* Handles all entries, and completes the call. The call's `cancel` frees the state in either case,
 * so a handler that replaces it must also free `seen`. */
void group_loop_run(struct coordinator_call *call);
/* Returns true if an earlier entry has passed the same ID, which must be a string of the request.
 * Repeating a group must not inflate the response. */
bool group_loop_is_repeated(struct group_loop *loop, struct wire_str group_id);

/* Explains GROUP_ID_NOT_FOUND for a group that is missing or whose type is not `type_name`. */
struct wire_str group_not_found_message(struct coordinator_call *call, struct group_shard *shard,
                                        struct wire_str id, const char *type_name);

void group_offset_commit(struct groups *service, struct coordinator_call *call);
void group_txn_offset_commit(struct groups *service, struct coordinator_call *call);
/* Writes the offsets of a ResetOffsets request, all or none, whatever members the group has, and
 * completes the call. The shard must be active. `audit` is written with them, and left empty. */
void group_commit_reset(struct groups *service, struct coordinator_call *call,
                        struct audit_batch *audit,
                        void (*fail)(struct coordinator_call *call, enum kafka_error error));
void group_restore_offsets(struct groups *service, struct coordinator_call *call);
void group_offset_delete(struct groups *service, struct coordinator_call *call);
void group_offset_fetch(struct groups *service, struct coordinator_call *call);
void group_list(struct groups *service, struct coordinator_call *call);
void group_describe(struct groups *service, struct coordinator_call *call);
void group_delete(struct groups *service, struct coordinator_call *call);
