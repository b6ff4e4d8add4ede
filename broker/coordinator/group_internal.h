/* Private declarations of the group coordinator.
 *
 * A shard holds the groups of one __consumer_offsets partition that this broker leads (Kafka's
 * GroupCoordinatorShard). A group holds members and committed offsets. */
#ifndef BROKER_COORDINATOR_GROUP_INTERNAL_H
#define BROKER_COORDINATOR_GROUP_INTERNAL_H

#include "common/base/hash.h"

#include "broker/coordinator/group.h"
#include "common/wire/kafka_error.h"
#include "common/wire/messages.h"

enum group_state {
    GROUP_EMPTY,
    GROUP_PREPARING_REBALANCE,
    GROUP_COMPLETING_REBALANCE,
    GROUP_STABLE,
    GROUP_DEAD
};

struct member_protocol {
    char *name;
    uint8_t *metadata;
    int32_t metadata_size;
};

struct member {
    struct list node; /* Entry in group->members, in join order. */
    struct group *group;
    char *id;
    char *instance_id; /* NULL for a dynamic member (KIP-345). */
    char *client_id;
    char *client_host;
    int32_t session_timeout_ms;
    int32_t rebalance_timeout_ms;
    struct member_protocol *protocols;
    int32_t protocol_count;
    uint8_t *assignment;
    int32_t assignment_size;
    /* The member has joined the current rebalance, even if it has disconnected since. */
    bool joining;
    bool synced; /* The member has sent SyncGroup in this generation. */
    bool is_new; /* The member has not completed a rebalance yet, so a longer timeout applies. */
    /* True if the member was loaded from __consumer_offsets and has sent no request to this
     * coordinator yet. */
    bool unconfirmed;
    struct group_call *join; /* The JoinGroup request that waits for the other members. */
    struct group_call *sync; /* The SyncGroup request that waits for the assignment. */
    struct env_timer session;
    UT_hash_handle hh;
    UT_hash_handle hh_instance; /* Entry in the group's hash table of static members. */
};

/* A member ID that was issued with MEMBER_ID_REQUIRED but has not joined yet (KIP-394). */
struct pending_member {
    struct list node;
    struct group *group;
    char *id;
    struct env_timer expiry;
};

/* The contents of an offset commit record. */
struct offset_value {
    int64_t offset;
    int32_t leader_epoch;
    struct uuid topic_id; /* Zero if the record has no topic ID. */
    char *metadata;
    int64_t commit_timestamp_ms;
    /* The Unix expiry time requested with OffsetCommit v2 to v4, or 0 for the broker's
     * retention. */
    int64_t expires_ms;
};

struct committed_offset {
    char *key; /* The hash key: the topic name, a NUL and the 4-byte partition. */
    unsigned key_size;
    const char *topic; /* The topic name, which points into `key`. */
    int32_t partition;
    /* The committed offset; value.offset is -1 unless has_value is set. */
    struct offset_value value;
    bool has_value;
    /* Offset commits for this partition from transactions that are still open, in log order. All
     * are newer than the committed offset. */
    struct list txn_commits;
    int32_t pending; /* The number of commits that are still being replicated. */
    /* True if a failed offset commit may still have reached the log, so that deleting this offset
     * needs a tombstone. */
    bool maybe_in_log;
    /* A unique ID for this entry. An offset commit compares it after replication, to detect that
     * the offset was deleted and recreated in the meantime. */
    uint64_t serial;
    /* The serial number of the last request that named this partition, used to detect duplicates
     * within a request. */
    uint64_t visited_by;
    UT_hash_handle hh;
};

struct protocol_count;

struct group {
    char *id;
    struct group_shard *shard;
    enum group_state state;
    int32_t generation;
    char *protocol_type; /* Usually "consumer"; NULL until a member joins. */
    char *protocol_name;
    char *leader_id;
    int64_t state_timestamp_ms;
    struct list members;
    struct member *members_by_id;       /* The group's members, keyed by member ID. */
    struct member *members_by_instance; /* The static members, keyed by group.instance.id. */
    int32_t member_count;
    /* For each protocol name, the number of members that support it. */
    struct protocol_count *protocols;
    struct list pending_members;
    /* The rebalance timer. It limits the wait for the members' JoinGroup requests, and then for
     * their SyncGroup requests. */
    struct env_timer rebalance;
    bool delaying_first_join;
    int64_t first_join_deadline_ms;
    bool joined_during_delay;
    bool storing_assignment;
    /* The serial number of the last request that described this group or fetched all its offsets,
     * used to detect duplicates within a request. */
    uint64_t visited_by;
    struct committed_offset *offsets; /* The committed offsets, keyed by topic and partition. */
    UT_hash_handle hh;
};

enum shard_state { SHARD_LOADING, SHARD_ACTIVE };

struct group_shard {
    struct groups *service;
    int32_t partition;
    struct replica *replica;
    enum shard_state state;
    struct group *groups; /* The groups stored in this partition, keyed by group ID. */
    /* Writes to this __consumer_offsets partition that are not committed yet. */
    struct list writes;
    struct group_load *load;
    struct open_txn *open_txns; /* Open transactions with offset commits, keyed by producer ID. */
    UT_hash_handle hh;
};

struct groups {
    struct env *env;
    struct groups_config config;
    int32_t partition_count;
    const struct image *image;
    /* The __consumer_offsets partitions that this broker leads, keyed by partition number. */
    struct group_shard *shards;
    struct env_timer expiry;
    /* The last unique serial number that was given to a request or to a committed_offset entry. */
    uint64_t last_serial;
};

/* An encoded __consumer_offsets record. An empty value is a tombstone. */
struct group_record {
    struct bytes key;
    struct bytes value;
};

void group_record_free(struct group_record *record);
void group_record_of_group(const struct group *group, struct group_record *out);
void group_record_tombstone(const char *group_id, struct group_record *out);
void group_record_of_offset(const char *group_id, const char *topic, int32_t partition,
                            const struct offset_value *value, struct group_record *out);
void group_record_offset_tombstone(const char *group_id, const char *topic, int32_t partition,
                                   struct group_record *out);
/* Replays one record from the log. `txn_producer_id` is -1 outside a transaction. Unknown record
 * types are skipped. Returns false if the record is malformed. */
bool group_record_apply(struct group_shard *shard, int64_t txn_producer_id, const uint8_t *key,
                        int32_t key_size, const uint8_t *value, int32_t value_size);

struct group_write {
    struct replica_append append;
    struct list node;
    struct group_shard *shard;
    struct env_timer timeout;
    void (*done)(struct group_write *write, int16_t error);
    char *group_id; /* A copy of the group ID, because the group may be deleted during the write. */
    bool rejected;  /* The append was rejected, so nothing reached the log. */
    void *extra;
    void (*free_extra)(void *extra);
};

/* Appends the records to __consumer_offsets as one batch with acks=all, and calls `done` with the
 * Kafka error code. If `count` is 0, it only waits for all earlier writes. `extra` is context for
 * `done` and is freed afterwards. Returns false if nothing was appended and `done` has already
 * run. */
bool group_store(struct group_shard *shard, const char *group_id, struct group_record *records,
                 int count, void (*done)(struct group_write *write, int16_t error), void *extra,
                 void (*free_extra)(void *extra));
/* Tracks the tombstone writes of one request, which may span several groups. The response is sent
 * once all writes have finished and group_removals_end has been called. */
struct group_removals;
struct group_removals *group_removals_begin(struct group_call *call);
void group_removals_end(struct group_removals *removals);
/* Appends `count` tombstones to __consumer_offsets. They may span several batches, so the deletion
 * is not atomic. Returns false if a batch was rejected.
 *
 * `removals` identifies the client request that waits for the deletion, or is NULL. A failure is
 * reported to that request through *error. */
bool group_store_removal(struct group_shard *shard, const char *group_id,
                         struct group_record *records, size_t count,
                         struct group_removals *removals, int16_t *error);
/* Delays the response to a delete request until all pending writes to the __consumer_offsets
 * partition are committed. A "not found" result needs this, because it may be due to a deletion
 * that is not committed yet. */
void group_await_writes(struct group_shard *shard, struct group_removals *removals, int16_t *error);
/* Maps an append error to the error that the client receives, as Kafka does. */
int16_t group_store_error(int16_t error);
/* Cancels all in-flight writes and completes them with `error`. */
void group_cancel_writes(struct group_shard *shard, int16_t error);

void group_load_start(struct group_shard *shard);
/* Frees the state used to load the __consumer_offsets partition, and cancels the load if it has not
 * finished. */
void group_load_free(struct group_shard *shard);

/* Returns the shard that owns `group_id`. Otherwise returns NULL and sets *error to
 * INVALID_GROUP_ID, NOT_COORDINATOR, COORDINATOR_LOAD_IN_PROGRESS or COORDINATOR_NOT_AVAILABLE. */
struct group_shard *groups_find_shard(struct groups *service, struct wire_str group_id,
                                      int16_t *error);
/* Like groups_find_shard, but an empty id gives INVALID_GROUP_ID. Kafka accepts the empty id only
 * to commit and fetch offsets and to describe and delete a group. */
struct group_shard *groups_find_shard_strict(struct groups *service, struct wire_str group_id,
                                             int16_t *error);
/* Returns the group with the given ID, or NULL if it does not exist or `shard` is NULL. */
struct group *group_find(struct group_shard *shard, struct wire_str id);
struct group *group_get_or_create(struct group_shard *shard, struct wire_str id);
void group_free(struct group *group);
/* Frees the group if it is empty and has no records in __consumer_offsets. Such a group is left
 * behind by a client that never finishes joining, or by a failed offset commit. */
void group_free_if_unused(struct group *group);
/* Copies `text` into memory owned by the request, for use in its response. NULL gives a null
 * string. */
struct wire_str group_call_str(struct group_call *call, const char *text);
/* Completes a group request whose response has been filled in, by running its `done` callback. */
void group_call_done(struct group_call *call);
/* Stores in *slot a request whose response is sent later. *slot is reset to NULL when the request
 * completes or is cancelled. */
void group_call_delay(struct group_call *call, struct group_call **slot);

/* Detects a group ID that is repeated within one request, which could inflate the response.
 * `serial` identifies the request. Returns false on the first call for this group and request, and
 * true on later calls. */
bool group_mark_visited(struct group *group, uint64_t serial);

const char *group_state_name(enum group_state state);
/* Returns a NUL-terminated copy that the caller frees. A null string gives "". */
char *group_strdup(struct wire_str text);

struct member *member_find(struct group *group, struct wire_str id);
struct member *member_find_instance(struct group *group, struct wire_str instance_id);
struct member *member_add(struct group *group, const char *id, const char *instance_id);
void member_rename(struct member *member, const char *id);
/* Frees a member. Its pending JoinGroup and SyncGroup requests must already have been completed. */
void member_free(struct member *member);
void member_set_protocols(struct member *member, const struct join_group_request *request);
void member_set_protocol(struct member *member, const char *name, const uint8_t *metadata,
                         int32_t size);
bool member_protocols_equal(const struct member *member, const struct join_group_request *request);
const struct member_protocol *member_protocol(const struct member *member, const char *name);
void member_set_assignment(struct member *member, const uint8_t *data, int32_t size);
void member_renew_session(struct member *member);
struct pending_member *pending_find(struct group *group, struct wire_str id);
void pending_add(struct group *group, const char *id, int32_t timeout_ms);
void pending_free(struct pending_member *pending);
/* Returns true if a JoinGroup request is compatible with the group: it has the same protocol type,
 * and lists a protocol that all current members support. For a rejoining member, its previous
 * protocols count too. Source: Kafka's ClassicGroup.supportsProtocols. */
bool group_supports_protocols(const struct group *group, const struct join_group_request *request);
/* Returns the protocol that most members prefer, among those that all members support. */
const char *group_choose_protocol(const struct group *group);
/* Sets *out to the member and returns KAFKA_NONE, or returns UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID
 * or ILLEGAL_GENERATION. */
int16_t group_check_member(struct group *group, struct wire_str member_id,
                           struct wire_str instance_id, int32_t generation, struct member **out);

void group_join(struct groups *service, struct group_call *call);
void group_sync(struct groups *service, struct group_call *call);
void group_heartbeat(struct groups *service, struct group_call *call);
void group_leave(struct groups *service, struct group_call *call);
/* Starts a rebalance and logs `reason`. If one is in progress, tries to complete its join phase. */
void group_rebalance(struct group *group, const char *reason);
void group_try_complete_join(struct group *group);
void group_respond_join(struct member *member, int16_t error);
void group_respond_sync(struct member *member, int16_t error);
/* Removes the member and rebalances the group. */
void group_remove_member(struct group *group, struct member *member, const char *reason);
void group_set_state(struct group *group, enum group_state state);
/* Writes the group's metadata record to __consumer_offsets and then calls `done`. `extra` is
 * context for `done` and is freed afterwards. */
void group_store_state(struct group *group, void (*done)(struct group_write *, int16_t),
                       void *extra);

/* The topics that a group subscribes to. Zero-initialize it; it is filled on first use and is valid
 * until the membership changes. */
struct subscriptions {
    struct arena arena;
    struct subscribed_topic *topics; /* The subscribed topics, keyed by name. */
    /* The bytes of the last member subscription parsed, so that an identical one is not parsed
     * again. */
    const uint8_t *last;
    size_t last_size;
    bool read;
    /* False if a subscription could not be parsed; every topic then counts as subscribed. */
    bool known;
};

bool subscriptions_may_have(struct subscriptions *service, const struct group *group,
                            const char *topic, size_t size);
void subscriptions_free(struct subscriptions *service);

struct committed_offset *offset_find(struct group *group, struct wire_str topic, int32_t partition);
struct committed_offset *offset_get_or_create(struct group *group, struct wire_str topic,
                                              int32_t partition);
/* Detects a partition that is repeated within one request. `serial` identifies the request. Returns
 * false on the first call for this partition and request, and true on later calls. */
bool offset_mark_visited(struct committed_offset *offset, uint64_t serial);
void offset_free(struct group *group, struct committed_offset *offset);
/* Frees a partition's offset entry if it has no committed offset and no commit that may still take
 * effect. */
void offset_free_if_unused(struct group *group, struct committed_offset *offset);
/* Returns true while an offset commit for the partition is being replicated or belongs to an open
 * transaction. */
bool offset_is_unstable(const struct committed_offset *offset);
/* Copies `from` with its metadata, and frees the previous metadata of `to`. */
void offset_value_copy(struct offset_value *to, const struct offset_value *from);
/* Sets the committed offset to a copy of `value`, a non-transactional commit, and discards older
 * commits from open transactions. */
void offset_set(struct committed_offset *offset, const struct offset_value *value);
void group_offset_commit(struct groups *service, struct group_call *call);
void group_offset_delete(struct groups *service, struct group_call *call);
/* Deletes an empty group and its offsets by writing tombstones. `removals` delays the response
 * until they are committed, and a failure is stored in *error. */
void group_remove(struct group *group, struct group_removals *removals, int16_t *error);
void group_offset_fetch(struct groups *service, struct group_call *call);
/* Deletes loaded offsets of deleted or recreated topics. Such offsets remain if no coordinator
 * could write their tombstones when the topic was deleted. */
void group_remove_stale_offsets(struct group_shard *shard);
/* Expires offsets and empty groups that are past retention (KIP-211). */
void groups_expire(struct groups *service);
void group_list(struct groups *service, struct group_call *call);
void group_describe(struct groups *service, struct group_call *call);
void group_delete(struct groups *service, struct group_call *call);

/* Records a transactional offset commit. A copy of `value` stays pending until the producer's
 * commit or abort marker is replayed. */
void txn_offsets_add(struct group *group, struct committed_offset *offset, int64_t producer_id,
                     const struct offset_value *value);
/* Replays a transaction marker: applies the producer's pending offset commits if `committed` is
 * true, and discards them otherwise. */
void txn_offsets_complete(struct group_shard *shard, int64_t producer_id, bool committed);
/* Discards all pending transactional offset commits for this partition. */
void txn_offsets_discard(struct committed_offset *offset);
/* Logs a warning for each transaction that is still open after loading. */
void txn_offsets_warn_open(const struct group_shard *shard);

#endif
