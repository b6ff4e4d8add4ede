/* Groups that use the classic rebalance protocol: JoinGroup, SyncGroup, Heartbeat and LeaveGroup.
 *
 * As in Kafka, a rebalance changes the group in memory, and only its result is written to the log.
 */
#pragma once

#include "broker/coordinator/group/group_internal.h"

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
    struct classic_group *group;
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
    struct coordinator_call *join; /* The JoinGroup request that waits for the other members. */
    struct coordinator_call *sync; /* The SyncGroup request that waits for the assignment. */
    struct coordinator_timer session;
    int64_t charged_bytes;
    UT_hash_handle hh;
    UT_hash_handle hh_instance; /* Entry in the group's hash table of static members. */
};

/* A member ID that was issued with MEMBER_ID_REQUIRED but has not joined yet (KIP-394). */
struct pending_member {
    struct classic_group *group;
    struct coordinator_timer expiry;
    UT_hash_handle hh;
    char id[];
};

struct protocol_count;

struct classic_group {
    struct group *base;
    const char *id; /* Owned by `base`. */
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
    struct pending_member *pending_members; /* Keyed by member ID. */
    int64_t member_bytes; /* The memory of `members`, `protocols` and `pending_members`. */
    /* The rebalance timer. It limits the wait for the members' JoinGroup requests, and then for
     * their SyncGroup requests. */
    struct coordinator_timer rebalance;
    bool delaying_first_join;
    int64_t first_join_deadline_ms;
    bool joined_during_delay;
    bool storing_assignment;
};

extern const struct group_type classic_group_type;

/* Returns NULL if the group does not exist or has another type, or if `shard` is NULL. */
struct classic_group *classic_group_find(struct group_shard *shard, struct wire_str id);
/* Creates an empty classic group, replacing any previous membership of that ID. */
struct classic_group *classic_group_create(struct group_shard *shard, struct wire_str id);
/* Frees a group that is empty and has no record in __consumer_offsets. Such a group is left behind
 * by a client that never finishes joining. */
void classic_group_free_if_unused(struct classic_group *group);
/* Brings the group's memory charge up to date, and marks its membership as changed. */
void classic_group_recharge(struct classic_group *group);
/* Sends a member's delayed response, which is filled in. */
void classic_group_complete_call(const struct classic_group *group, struct coordinator_call *call);
void classic_record_add(struct coordinator_batch *batch, struct wire_str group_id,
                        const struct group_metadata_value *value);
bool classic_record_replay(struct group_shard *shard, struct coordinator_record *record);

/* A write of a group's metadata record that is not committed yet. */
struct group_write {
    struct coordinator_wait wait;
    struct group_shard *shard;
    char *group_id; /* A copy of the group ID, because the group may be deleted during the write. */
    void (*done)(struct group_write *write, int16_t error);
    void *extra;
};

/* A member ID is a prefix of limited size and a UUID, so that it always fits in a string. */
enum { MEMBER_ID_PREFIX_MAX_BYTES = 1024, MEMBER_ID_SUFFIX_BYTES = 37 };

struct member *member_find(struct classic_group *group, struct wire_str id);
struct member *member_find_instance(struct classic_group *group, struct wire_str instance_id);
struct member *member_add(struct classic_group *group, const char *id, const char *instance_id);
void member_rename(struct member *member, const char *id);
/* Frees a member. Its pending JoinGroup and SyncGroup requests must already have been completed. */
void member_free(struct member *member);
/* The functions that set protocols or the assignment also charge the member's other fields. */
void member_set_protocols(struct member *member, const struct join_group_request *request);
/* Returns the memory that a JoinGroup request adds, or slightly more. `member` is NULL for a new
 * member, and `group` for a new group. */
int64_t member_join_bytes(const struct classic_group *group, const struct member *member,
                          const struct coordinator_call *call);
bool member_protocols_equal(const struct member *member, const struct join_group_request *request);
const struct member_protocol *member_protocol(const struct member *member, const char *name);
void member_set_assignment(struct member *member, const uint8_t *data, int32_t size);
void member_renew_session(struct member *member);
struct pending_member *pending_find(struct classic_group *group, struct wire_str id);
void pending_add(struct classic_group *group, const char *id, int32_t timeout_ms);
void pending_free(struct pending_member *pending);
/* Returns true if a JoinGroup request is compatible with the group: it has the same protocol type,
 * and lists a protocol that all current members support. For a rejoining member, its previous
 * protocols count too. Source: Kafka's ClassicGroup.supportsProtocols. */
bool group_supports_protocols(const struct classic_group *group,
                              const struct join_group_request *request);
/* Returns the protocol that most members prefer, among those that all members support. */
const char *group_choose_protocol(const struct classic_group *group);
/* Sets *out to the member and returns KAFKA_NONE, or returns UNKNOWN_MEMBER_ID, FENCED_INSTANCE_ID
 * or ILLEGAL_GENERATION. */
int16_t group_check_member(struct classic_group *group, struct wire_str member_id,
                           struct wire_str instance_id, int32_t generation, struct member **out);

void group_join(struct groups *service, struct coordinator_call *call);
void group_sync(struct groups *service, struct coordinator_call *call);
void group_heartbeat(struct groups *service, struct coordinator_call *call);
void group_leave(struct groups *service, struct coordinator_call *call);
/* Starts a rebalance and logs `reason`. If one is in progress, tries to complete its join phase. */
void group_rebalance(struct classic_group *group, const char *reason);
void group_try_complete_join(struct classic_group *group);
void group_fill_join_error(struct coordinator_call *call, int16_t error, const char *member_id);
void group_fill_sync_error(struct coordinator_call *call, int16_t error);
void group_respond_join(struct member *member, int16_t error);
void group_respond_sync(struct member *member, int16_t error);
/* Removes the member and rebalances the group. */
void group_remove_member(struct classic_group *group, struct member *member, const char *reason);
void group_set_state(struct classic_group *group, enum group_state state);
/* Writes the group's metadata record to __consumer_offsets and then calls `done`. `extra` is
 * context for `done` and is freed afterwards. */
void group_store_state(struct classic_group *group, void (*done)(struct group_write *, int16_t),
                       void *extra);
