/* The membership that consumer (KIP-848), share (KIP-932) and streams groups (KIP-1071) have in
 * common: members send heartbeats, and the coordinator assigns their work. Each group type supplies
 * a struct modern_protocol. Private to the group coordinator. Source: Kafka's ModernGroup.
 *
 * A change passes through three epochs:
 *   1. The group epoch rises when members, subscriptions or topics change (membership.c).
 *   2. The assignment epoch follows once a new target is computed (target_assignment.c).
 *   3. A member's epoch follows once it has revoked what is not in its target (reconciliation.c).
 * A heartbeat therefore calls modern_heartbeat_identify, and then either modern_heartbeat_leave, or
 * modern_member_store, modern_group_update_target and modern_member_reconcile.
 *
 * Each step appends its own batch and leaves a valid group, so the next heartbeat resumes after a
 * failed append or a failover. Except for a new target, only replay changes stored state. An append
 * may therefore replace or free what a handler has read.
 *
 * The unit of assignment is a struct partition_id. Only the protocol interprets its topic ID, so it
 * can also stand for a subtopology and a task's role. */
#pragma once

#include "broker/coordinator/group/group_internal.h"
#include "broker/coordinator/group/modern/multiset.h"
#include "broker/coordinator/group/modern/partition_set.h"
#include "common/wire/reflection.h"

struct assignment_plan;
struct modern_protocol;

enum { EPOCH_STATIC_LEAVE = -2, EPOCH_LEAVE = -1, EPOCH_JOIN = 0, EPOCH_INITIAL = 1 };

/* The records of consumer and share groups store these values. */
enum reconciliation_state {
    MEMBER_STABLE = 0,
    MEMBER_REVOKING = 1,         /* The member must give up partitions. */
    MEMBER_AWAITING_RELEASE = 2, /* Other members still hold a part of its target. */
};

struct current_assignment {
    int32_t epoch;
    int32_t previous_epoch;
    enum reconciliation_state state;
    struct partition_set assigned;
    struct partition_set revoking;
};

/* Topic names, sorted and unique. */
struct name_list {
    const struct wire_str *items;
    int32_t count;
};

/* The fields of a member's record that the shared code reads. */
struct member_profile {
    struct wire_str instance_id; /* Null unless the member is static. */
    struct wire_str rack_id;
    struct wire_str client_id;
    struct wire_str client_host;
    struct name_list topics; /* The topics that the member subscribes to by name. */
    int32_t rebalance_timeout_ms;
    bool is_classic;                    /* A classic member of a consumer group. */
    int32_t classic_session_timeout_ms; /* Valid if is_classic. */
};

struct modern_member {
    char *id;
    struct modern_group *group;
    const void *metadata; /* The value of the member's record, in the protocol's schema. */
    struct member_profile profile;
    struct arena arena; /* Holds `metadata`, to which `profile` refers. */
    struct partition_set target;
    struct current_assignment current;
    bool subscription_changed; /* `current` may include topics that are no longer subscribed. */
    /* These link the member to the last struct assignment_plan. The slot counts from 1, and is 0 if
     * the member joined later. A static member's successor inherits the slot. */
    bool arena_in_plan;
    int32_t plan_slot;
    int64_t charged_bytes;
    int32_t client_port;      /* Of the last heartbeat, or 0. */
    int64_t joined_ms;        /* Monotonic, or 0 if the member was loaded. */
    int64_t awaited_since_ms; /* Monotonic, or 0 unless the member has partitions to revoke. */
    struct coordinator_timer session;
    /* Limits a revocation, or a classic member's wait before its next JoinGroup or SyncGroup. */
    struct coordinator_timer rebalance;
    UT_hash_handle hh;
    UT_hash_handle hh_instance;
};

struct modern_group {
    struct group *base;
    struct groups *service;
    const struct modern_protocol *protocol;
    int32_t epoch;
    int64_t epoch_timestamp_ms; /* The Unix time of the last replayed epoch record. */
    int64_t metadata_hash;
    int32_t assignment_epoch;
    int64_t assignment_timestamp_ms;
    struct modern_member *members;        /* Keyed by member ID. Iterate with hh.next. */
    struct modern_member *static_members; /* Keyed by instance ID. */
    /* The remaining fields are derived. They count occurrences, so they do not depend on the order
     * of the records, which compaction changes. */
    struct multiset *topics; /* Subscribed topic names, including those that the protocol adds. */
    struct multiset *owned;  /* Maintained by the protocol's index_partition. */
    int64_t owned_count;     /* The partitions of all members, assigned or being revoked. */
    uint64_t hashed_version; /* groups.topics_version when the hash was last checked, or 0. */
    struct assignment_job *job; /* NULL unless a worker is computing the hash and the target. */
    int64_t next_job_ms;        /* The earliest monotonic time for the next job. */
    bool job_was_too_large;
    /* The memory of members and indexes. The protocol adds that of its own state, and subtracts it
     * again by the end of free_group. */
    int64_t stored_bytes;
    int64_t assignment_slots; /* The number of assigned partitions that are charged. */
};

/* Members of one group. A zeroed struct is empty. */
struct modern_member_set {
    const struct modern_member **members;
    size_t count;
    size_t capacity;
    struct string_set ids;
};

/* Records of one group, which need not exist yet. */
struct modern_batch {
    struct coordinator_batch records;
    struct wire_str group_id;
    const struct modern_protocol *protocol;
};

/* The size of a member's record apart from its profile, and of the arrays decoded from it. */
struct metadata_size {
    int64_t record_bytes;
    int64_t array_bytes;
};

struct modern_record {
    int16_t type; /* An enum group_record_type. */
    const struct wire_message *schema;
};

/* A group type. Functions that are marked as optional may be NULL. */
struct modern_protocol {
    struct group_type type; /* Must be the first field. */
    /* The sizes of the type's structs, which begin with a struct modern_group or modern_member. The
     * rest starts zeroed. */
    size_t group_size;
    size_t member_size;
    enum heartbeat_protocol heartbeat_protocol;

    /* Records. The _value functions return a record's value, allocated from `arena`, and the read_
     * functions decode one. */
    struct modern_record epoch_record, member_record, target_record, current_record, own_record;
    int16_t assignment_epoch_record; /* Its value has the same layout in all protocols. */
    bool own_record_is_named;        /* A second string follows the group ID in its key. */
    /* `group` is NULL if the record creates the group. */
    const void *(*epoch_value)(const struct modern_group *group, int32_t epoch,
                               int64_t metadata_hash, struct arena *arena);
    const void *(*target_value)(const struct modern_group *group,
                                const struct partition_set *target, struct arena *arena);
    const void *(*current_value)(const struct modern_group *group,
                                 const struct current_assignment *current, struct arena *arena);
    void (*read_epoch)(struct modern_group *group, const void *value);
    struct partition_set (*read_target)(struct modern_group *group, const void *value);
    struct current_assignment (*read_current)(struct modern_group *group, const void *value);
    /* Applies the protocol's own record, or its tombstone if `value` is NULL. The function may take
     * over *arena, which holds the value, and then zeroes it. */
    void (*apply_own_record)(struct modern_group *group, struct wire_str name, void *value,
                             struct arena *arena);
    /* Optional. Deletes the own records of a group, if it has others than one without a name. */
    void (*write_own_tombstones)(const struct modern_group *group, struct modern_batch *batch);
    /* Frees the protocol's own state, after the members, and fails delayed requests with `error`.
     */
    void (*free_group)(struct modern_group *group, enum kafka_error error);

    /* Members. `metadata` is a value of member_record. */
    const void *blank_metadata; /* Stands in until a member's record is replayed. */
    struct member_profile (*profile_of)(const void *metadata);
    /* Optional. Brings a replayed value into the form in which handlers store it. */
    void (*normalize_metadata)(void *metadata);
    struct metadata_size (*metadata_size)(const void *metadata); /* Optional. */
    /* Optional. Adds the member's metadata to the protocol's indexes if `delta` is 1, and subtracts
     * it if `delta` is -1. */
    void (*index_member)(struct modern_member *member, int delta);
    void (*free_member)(struct modern_member *member); /* Optional. */
    /* Optional. Adds records to the batch that removes members. */
    void (*write_removal)(struct modern_batch *batch, const struct modern_member_set *leaving);
    /* Optional. Returns true if it has removed the members by changing the group's type. */
    bool (*convert_on_removal)(struct modern_group *group, const struct modern_member_set *leaving,
                               const char *departed_id);

    /* The target assignment (assignment_plan.h). */
    /* The protocol stores the metadata hash itself. Otherwise it is that of `topics`. */
    bool has_own_metadata_hash;
    /* Optional. Returns the topics that a member subscribes to besides those of its profile. */
    struct name_list (*matched_topics)(const struct modern_member *member);
    /* Optional. Returns the cost of an assignment apart from that of the members, their targets and
     * `topics`, where a partition costs 1. */
    int64_t (*assignment_cost)(const struct modern_group *group);
    /* Sets the plan's `assignor` and `input`. */
    void (*prepare_plan)(struct assignment_plan *plan, struct modern_group *group);
    /* Runs on any thread, and reads only the plan. */
    void (*compute_plan)(struct assignment_plan *plan);

    /* Reconciliation. The function is optional. */
    /* Counts a partition that the member holds in `owned`, as index_member does. The member's
     * metadata is the same when a partition is added and when it is subtracted. */
    void (*index_partition)(struct modern_member *member, struct partition_id id, int delta);
    /* The most entries that index_partition adds for one partition, and the size of their keys. */
    int32_t index_entries;
    size_t index_key_size;
};

/* modern_group.c */

/* The lookups return NULL if the shard or group is NULL, or if nothing matches. */
struct modern_group *modern_group_find(const struct modern_protocol *protocol,
                                       struct group_shard *shard, struct wire_str id);
struct modern_member *modern_member_find(const struct modern_group *group, struct wire_str id);
struct modern_member *modern_member_find_static(const struct modern_group *group,
                                                struct wire_str instance_id);
/* Returns true if only its assignments show that the member exists, because its own record was in a
 * skipped range of the log. `member` may be NULL. */
bool modern_member_lacks_metadata(const struct modern_member *member);
/* Finds the sender of a request. Errors: UNKNOWN_MEMBER_ID and FENCED_INSTANCE_ID. */
enum kafka_error modern_member_identify(const struct modern_group *group, struct wire_str member_id,
                                        struct wire_str instance_id, struct modern_member **member);
/* Returns true if every member has its target assignment, and the target is up to date. */
bool modern_group_is_stable(const struct modern_group *group);
/* Returns true if the member has owned the partition ever since `epoch` (KIP-1251). */
bool modern_member_has_owned(const struct modern_member *member, struct partition_id id,
                             int32_t epoch);
/* Returns the error for an offset request with an epoch that is not valid for the member. */
enum kafka_error modern_wrong_epoch_error(const struct modern_member *member);
/* Functions for struct group_type. The summary's protocol type is the type's name, and its state is
 * Empty, Assigning, Reconciling or Stable. */
struct group_summary modern_group_summarize(const struct group *base);
/* For an empty group, returns the Unix time at which its last member left, or 0 if it had none. */
int64_t modern_group_emptied_ms(const struct modern_group *group);
enum kafka_error modern_group_check_commit(struct group *base, const struct committer *committer);
enum kafka_error modern_group_check_fetch(struct group *base, struct wire_str member_id,
                                          int32_t member_epoch);
bool modern_group_list_subscriptions(const struct group *base, struct string_set *topics);
void modern_group_start_timers(struct group *base);
void modern_group_on_loaded(struct group *base);
void modern_group_report_awaited(const struct group *base, struct activity_report *report);
/* Returns the broker's settings for the group's protocol, with the group's overrides. */
struct group_timing modern_group_timing(const struct modern_group *group);

/* replay.c */

/* Functions for struct group_type. */
bool modern_record_replay(const struct group_type *type, struct group_shard *shard,
                          struct coordinator_record *record);
void modern_group_free(struct group *base, enum kafka_error error);
/* These add to an index of the group if `delta` is 1, subtract if it is -1, and count its memory in
 * `stored_bytes`. The first returns true for a key's first or last occurrence. */
bool modern_index_key(struct modern_group *group, struct multiset **index, struct wire_str key,
                      int delta);
void modern_index_topics(struct modern_group *group, struct name_list names, int delta);
/* Replaces the member's target, which is already in the log, and leaves `target` empty. */
void modern_member_take_target(struct modern_member *member, struct partition_set *target);

/* records.c */

/* Returns an empty batch, whose records are charged to the group's owner. */
struct modern_batch modern_batch_of(const struct modern_group *group);
/* Returns an empty batch for a group that need not exist, whose records `account` pays for. */
struct modern_batch modern_batch_for(const struct modern_protocol *protocol,
                                     struct group_shard *shard, struct wire_str group_id,
                                     struct memory_account *account);
/* Like group_events_append, but reports an oversized batch as UNKNOWN_SERVER_ERROR. */
enum kafka_error modern_append(struct modern_batch *batch);
/* Adds a record, or a tombstone if `value` is NULL. `name` follows the group ID in the key, unless
 * it is null. */
void modern_write_record(struct modern_batch *batch, struct modern_record record,
                         struct wire_str name, const void *value);
void modern_write_epoch(struct modern_batch *batch, int32_t epoch, int64_t metadata_hash);
void modern_write_assignment_epoch(struct modern_batch *batch, int32_t epoch, int64_t timestamp_ms);
/* Adds the three records of a member that arrives with an assignment. */
void modern_write_member(struct modern_batch *batch, const char *member_id, const void *metadata,
                         const struct partition_set *target,
                         const struct current_assignment *current);
void modern_write_current(struct modern_batch *batch, const char *member_id,
                          const struct current_assignment *current);
void modern_write_member_tombstones(struct modern_batch *batch, const char *member_id);
/* For struct group_type. */
void modern_group_add_tombstones(const struct group *base, struct coordinator_batch *records);
/* A protocol's target_value and read_target, if it assigns topic partitions. The schema is
 * wire_consumer_group_target_assignment_member_value. */
const void *modern_partitions_value(const struct modern_group *group,
                                    const struct partition_set *target, struct arena *arena);
struct partition_set modern_read_partitions(struct modern_group *group, const void *value);

/* heartbeat.c */

/* The common part of a heartbeat. The handler sets the fields up to `owned`. */
struct modern_heartbeat {
    const struct modern_protocol *protocol;
    struct group_shard *shard;
    struct coordinator_call *call;
    int32_t max_size; /* group.PROTOCOL.max.size */
    struct wire_str group_id;
    struct wire_str member_id;
    struct wire_str instance_id;
    int32_t member_epoch;
    const struct partition_set *owned; /* NULL if the request does not list partitions. */
    struct modern_member *member;
    const char *message; /* Explains the error, or is NULL. */
};

/* Sets `member` to the sender. For a join, that is the member that the sender continues or
 * replaces, or NULL for a new one; the handler then checks that the group ID is free for this type.
 * Errors: GROUP_ID_NOT_FOUND, UNKNOWN_MEMBER_ID, FENCED_MEMBER_EPOCH, FENCED_INSTANCE_ID,
 * UNRELEASED_INSTANCE_ID, GROUP_MAX_SIZE_REACHED and INVALID_REQUEST. */
enum kafka_error modern_heartbeat_identify(struct modern_heartbeat *h);
/* Removes and frees `member`, or for EPOCH_STATIC_LEAVE reserves its place. */
enum kafka_error modern_heartbeat_leave(struct modern_heartbeat *h);
/* Sets `message`, and returns `error`. */
enum kafka_error modern_heartbeat_reject(struct modern_heartbeat *h, enum kafka_error error,
                                         const char *message);
/* Returns the sorted, unique names of a request's array, in the call's arena, and their number. */
struct wire_str *modern_heartbeat_names(struct coordinator_call *call, const struct wire_str *names,
                                        int32_t *count);
/* Completes the call, once the state that the response reflects is committed. After an error, the
 * response holds only the error and `message`. */
void modern_heartbeat_respond(const struct modern_heartbeat *h, enum kafka_error error);
/* Returns the interval for a response, which is shorter while a new target is imminent. */
int32_t modern_heartbeat_interval_ms(const struct modern_group *group);
/* These return the caller's client ID and host as a member's record stores them. */
struct wire_str modern_client_id(const struct coordinator_call *call);
struct wire_str modern_client_host(struct coordinator_call *call);
/* Returns true for a string that is empty or only white space, and false for a null one. */
bool modern_field_is_blank(struct wire_str text);
/* Returns `sent`, or `stored` if the heartbeat leaves the field unchanged by sending null. */
struct wire_str modern_field_updated(struct wire_str stored, struct wire_str sent);

/* membership.c */

enum member_change { MEMBER_UNCHANGED, MEMBER_CHANGED, MEMBER_NEEDS_ASSIGNMENT };

struct member_update {
    const char *member_id;
    const void *metadata;
    /* The effect of the fields outside the profile. A new member or a changed profile is always
     * stored, and a change of the profile's topics raises the group epoch. */
    enum member_change change;
    int64_t extra_bytes; /* Memory to admit with a changed member, such as for index_member. */
    const struct coordinator_call *call; /* The member's request. */
};

/* Stores a member's metadata if it has changed, creating the group if necessary. `batch` is from
 * modern_batch_for, may already hold records, and is left empty. On entry, *member is NULL for a
 * new member, the member itself, or a static member whose partitions the new ID takes over. On
 * success, it is the stored member, with a renewed session. Without memory, the error is
 * GROUP_NO_MEMORY_FOR_MEMBER for a new member, and otherwise COORDINATOR_NOT_AVAILABLE. */
enum kafka_error modern_member_store(struct modern_batch *batch, const struct member_update *update,
                                     struct modern_member **member);
/* Does nothing if the set already contains the member. */
void modern_member_set_add(struct modern_member_set *set, const struct modern_member *member);
void modern_member_set_free(struct modern_member_set *set);
/* Returns a trigger with copies of the member's strings in `arena`. */
struct group_trigger modern_member_trigger(const struct modern_member *member,
                                           enum rebalance_trigger_kind kind, struct arena *arena);
/* Removes and frees the members, and logs `reason` and `client_reason`, which may be null. The
 * protocol's convert_on_removal may free `group`. */
enum kafka_error modern_group_remove_members(struct modern_group *group,
                                             const struct modern_member_set *leaving,
                                             enum rebalance_trigger_kind kind, const char *reason,
                                             struct wire_str client_reason);
enum kafka_error modern_member_remove(struct modern_member *member,
                                      enum rebalance_trigger_kind kind, const char *reason);
void modern_member_renew_session(struct modern_member *member);
void modern_member_start_rebalance_timer(struct modern_member *member);

/* subscription.c */

/* Sorts `names`, removes repetitions and returns the new count. */
int32_t topic_names_sort(struct wire_str *names, int32_t count);
bool topic_names_equal(struct name_list a, struct name_list b);
/* Orders two struct wire_str, for qsort and bsearch. */
int topic_names_compare(const void *left, const void *right);
/* Returns the result of the protocol's matched_topics, or an empty list. */
struct name_list modern_member_matches(const struct modern_member *member);
/* Tests whether the topic exists and is not withdrawn (withdrawal.h), and the member subscribes to
 * it by name or by pattern. */
bool modern_member_subscribes_to(const struct modern_member *member, const struct uuid *topic_id);

/* target_assignment.c */

/* Stores a new hash of the subscribed topics if they have changed. That also raises the group
 * epoch, unless the caller has just done so. A large group leaves this to its next job. */
enum kafka_error modern_group_check_topics(struct modern_group *group, bool epoch_raised);
/* Computes a new target if the group epoch has risen and the assignment interval has passed. For a
 * large group, it only starts a job, which is charged to `client` (NULL for the node). */
enum kafka_error modern_group_update_target(struct modern_group *group,
                                            struct scheduler_client *client);
/* Frees an arena to which a plan may refer, once no job reads it. *in_plan says whether it existed
 * when the last plan was prepared. */
void modern_group_release_arena(struct modern_group *group, struct arena *arena, bool *in_plan);
/* Call this after releasing all arenas. */
void modern_group_cancel_job(struct modern_group *group);

/* reconciliation.c */

/* Moves a consumer one step towards its target. `owned` is what it reports, or NULL if it reports
 * nothing. With an empty set, the member skips revocation. Sets *changed if its assigned partitions
 * change. */
enum kafka_error modern_member_reconcile(struct modern_member *member,
                                         const struct partition_set *owned, bool *changed);
/* Stores the result of a step, and runs the rebalance timer while the member is revoking. Without
 * memory, the error is COORDINATOR_NOT_AVAILABLE. */
enum kafka_error modern_member_store_current(struct modern_member *member,
                                             const struct current_assignment *next);
/* Returns true if a partition of this member's target is still unreleased. */
bool modern_member_is_blocked(const struct modern_member *member);
void current_assignment_free(struct current_assignment *current);

/* group_memory.c */

/* Returns the memory of an arena with a copy of a record's value and the arrays decoded from it. */
int64_t modern_arena_bytes(struct metadata_size size);
/* Returns the size of the names in a record and in an array. */
struct metadata_size modern_names_size(struct name_list names);
/* Returns the memory that adding the names to an index would take. */
int64_t modern_index_bytes(const struct multiset *index, struct name_list names);
/* These return the memory of a member without its partitions, and of `count` owned partitions. */
int64_t modern_member_bytes(const struct modern_protocol *protocol, const char *id,
                            const void *metadata);
int64_t modern_partitions_bytes(const struct modern_protocol *protocol, int64_t count);
/* Brings the group's memory charge up to date. Replay does so after each record. */
void modern_group_recharge(struct modern_group *group);
/* Asks for the memory to store a member, in place of `old` unless that is NULL. The errors are
 * those of modern_member_store. */
enum kafka_error modern_admit_member(const struct modern_batch *batch,
                                     const struct modern_member *old,
                                     const struct member_update *update);
/* These ask the group's owner for `bytes` more, and for assignments of `count` partitions in total.
 */
bool modern_admit_growth(struct modern_group *group, int64_t bytes);
bool modern_admit_partitions(struct modern_group *group, int64_t count);

/* describe.c */

/* A Describe API, whose response has one entry for each requested group. */
struct modern_describer {
    const struct modern_protocol *protocol;
    size_t member_bytes; /* the size of a member's entry */
    /* Returns NULL if the protocol is enabled, and otherwise a static message with the remedy. */
    const char *(*disabled_reason)(const struct groups *service);
    /* Optional. Returns false if the client may not describe a topic of the group as a whole. */
    bool (*may_describe)(struct coordinator_call *call, const struct modern_group *group);
    /* These fill in the fields of a group's or member's entry that only this protocol has. A member
     * already has the fields of its metadata record. fill_member returns false if the client may
     * not describe one of the member's topics, which hides the whole group. */
    void (*fill_group)(struct coordinator_call *call, struct wire_value entry,
                       const struct modern_group *group);
    bool (*fill_member)(struct coordinator_call *call, struct wire_value entry,
                        const struct modern_member *member);
};

/* Describes the groups in the request's group_ids, in slices, and completes the call. */
void modern_describe(struct groups *service, struct coordinator_call *call,
                     const struct modern_describer *describer);
/* Writes the union of two sets to the topic_partitions of `assignment`, without deleted topics.
 * `second` may be NULL. Returns false if the client may not describe one of the topics. */
bool modern_describe_partitions(struct coordinator_call *call, const struct image *image,
                                const struct partition_set *first,
                                const struct partition_set *second, struct wire_value assignment);
