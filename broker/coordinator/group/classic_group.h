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
    int32_t client_port; /* Of the last JoinGroup request, or 0. */
    int64_t joined_ms;   /* Monotonic, or 0 if the member was loaded. */
    /* For classic_withdrawal.c. The times identify connections (coordinator_call.connected_ms). */
    int64_t connected_ms;        /* Of the JoinGroup request that created the member. */
    int64_t synced_connected_ms; /* Of the last SyncGroup request that returned an assignment. */
    uint64_t synced_serial;      /* That assignment's `withdrawn_serial`. */
    uint64_t released_serial;    /* The same, once the member has shown that it received it. */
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
    int64_t state_since_ms; /* Monotonic, or 0 if the state was loaded. */
    struct list members;
    struct member *members_by_id;       /* The group's members, keyed by member ID. */
    struct member *members_by_instance; /* The static members, keyed by group.instance.id. */
    int32_t member_count;
    int32_t joining_count; /* The members whose `joining` is set. */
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
    uint64_t withdrawn_serial; /* The withdrawal whose topics the assignment lacks, or 0. */
    uint64_t paused_serial;    /* The same, if no member had positions when it joined. */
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

/* A write of a group's metadata record that is not committed yet. */
struct group_write {
    struct coordinator_wait wait;
    struct group_shard *shard;
    char *group_id; /* A copy of the group ID, because the group may be deleted during the write. */
    void (*done)(struct group_write *write, enum kafka_error error);
    void *extra;
};
