/* Groups that use the consumer rebalance protocol (KIP-848), in which the coordinator assigns the
 * partitions. Private to the group coordinator.
 *
 * A change passes through three epochs:
 *   1. The group epoch rises when members, subscriptions or topics change (membership.c).
 *   2. The assignment epoch follows once a new target is computed (target_assignment.c).
 *   3. A member's epoch follows once it has revoked what is not in its target (reconciliation.c).
 *
 * Each step appends its own batch and leaves a valid group, so the next heartbeat resumes after a
 * failed append or a failover. Except for a new target, only replay.c changes stored state. An
 * append may therefore replace or free what a handler has read. Errors of type int16_t are Kafka
 * error codes. */
#ifndef BROKER_COORDINATOR_CONSUMER_CONSUMER_GROUP_H
#define BROKER_COORDINATOR_CONSUMER_CONSUMER_GROUP_H

#include "broker/coordinator/group/consumer/multiset.h"
#include "broker/coordinator/group/consumer/partition_set.h"
#include "broker/coordinator/group/group_internal.h"

typedef struct consumer_group_member_metadata_value member_metadata;
typedef struct consumer_group_member_metadata_value_classic_member_metadata classic_metadata;

enum { EPOCH_STATIC_LEAVE = -2, EPOCH_LEAVE = -1, EPOCH_JOIN = 0, EPOCH_INITIAL = 1 };

/* The values are stored in records. */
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

struct consumer_member {
    char *id;
    struct consumer_group *group;
    member_metadata metadata; /* Its topic names are sorted and unique. */
    struct arena arena;       /* Holds the contents of `metadata`. */
    struct partition_set target;
    struct current_assignment current;
    bool subscription_changed; /* `current` may include topics that are no longer subscribed. */
    /* These link the member to the last struct assignment_plan. The slot counts from 1, and is 0 if
     * the member joined later. A static member's successor inherits the slot. */
    bool arena_in_plan;
    int32_t plan_slot;
    int64_t charged_bytes;
    struct coordinator_timer session;
    /* Limits a revocation, or a classic member's wait before its next JoinGroup or SyncGroup. */
    struct coordinator_timer rebalance;
    UT_hash_handle hh;
    UT_hash_handle hh_instance;
};

struct resolved_regex {
    struct wire_str pattern;
    struct consumer_group_regular_expression_value value; /* Its topics are sorted and unique. */
    struct arena arena;
    bool arena_in_plan;
    UT_hash_handle hh;
};

struct consumer_group {
    struct group *base;
    struct groups *service;
    int32_t epoch;
    int64_t metadata_hash;
    int32_t assignment_epoch;
    int64_t assignment_timestamp_ms;
    struct consumer_member *members;        /* Keyed by member ID. Iterate with hh.next. */
    struct consumer_member *static_members; /* Keyed by instance ID. */
    struct resolved_regex *regexes;         /* Keyed by pattern. */
    /* The remaining fields are derived. They count occurrences, so they do not depend on the order
     * of the records, which compaction changes. */
    struct multiset *topics;    /* Subscribed topic names, including matches of `regexes`. */
    struct multiset *patterns;  /* Subscribed regular expressions. */
    struct multiset *assignors; /* The assignor names that members request. */
    struct multiset *protocols; /* The protocol names that classic members support. */
    struct multiset *held;      /* Each struct partition_id that is assigned or being revoked. */
    int32_t classic_member_count;
    uint64_t hashed_version;    /* groups.topics_version when the hash was last checked, or 0. */
    struct assignment_job *job; /* NULL unless a worker is computing the hash and the target. */
    int64_t next_job_ms;        /* The earliest monotonic time for the next job. */
    bool job_was_too_large;
    int64_t stored_bytes;     /* The memory of members, regexes and names; see group_memory.c. */
    int64_t assignment_slots; /* The number of assigned partitions that are charged. */
};

/* consumer_group.c */

extern const struct group_type consumer_group_type;

/* The lookups return NULL if their first argument is NULL or nothing matches. */
struct consumer_group *consumer_group_find(struct group_shard *shard, struct wire_str id);
struct consumer_member *consumer_member_find(const struct consumer_group *group,
                                             struct wire_str id);
struct consumer_member *consumer_member_find_static(const struct consumer_group *group,
                                                    struct wire_str instance_id);
/* Finds the sender of a request. Errors: UNKNOWN_MEMBER_ID and FENCED_INSTANCE_ID. */
int16_t consumer_member_identify(const struct consumer_group *group, struct wire_str member_id,
                                 struct wire_str instance_id, struct consumer_member **member);
/* Returns true if every member has its target assignment, and the target is up to date. */
bool consumer_group_is_stable(const struct consumer_group *group);
struct consumer_timing consumer_group_timing(const struct consumer_group *group);
/* Returns NULL if the protocol is enabled, and otherwise a static message with the remedy. */
const char *consumer_protocol_disabled_reason(const struct groups *service);

static inline bool consumer_member_is_classic(const struct consumer_member *member)
{
    return member->metadata.classic_member_metadata != NULL;
}

/* replay.c */

/* Ignores records of other group types. Returns false if the record is malformed. */
bool consumer_record_replay(struct group_shard *shard, struct coordinator_record *record);
/* Replaces the member's target, which is already in the log, and leaves `target` empty. */
void consumer_member_take_target(struct consumer_member *member, struct partition_set *target);
void consumer_group_free(struct group *base, int16_t error);

/* records.c */

struct consumer_batch {
    struct coordinator_batch records;
    struct wire_str group_id;
};

struct consumer_batch consumer_batch_of(const struct consumer_group *group);
/* Like coordinator_append, but logs an oversized batch and reports it as UNKNOWN_SERVER_ERROR. */
int16_t consumer_append(struct consumer_batch *batch);
void consumer_write_epoch(struct consumer_batch *batch, int32_t epoch, int64_t metadata_hash);
void consumer_write_assignment_epoch(struct consumer_batch *batch, int32_t epoch,
                                     int64_t timestamp_ms);
void consumer_write_metadata(struct consumer_batch *batch, const char *member_id,
                             const member_metadata *metadata);
void consumer_write_target(struct consumer_batch *batch, const char *member_id,
                           const struct partition_set *target);
void consumer_write_target_value(struct consumer_batch *batch, const char *member_id,
                                 const struct consumer_group_target_assignment_member_value *value);
void consumer_write_current(struct consumer_batch *batch, const char *member_id,
                            const struct current_assignment *current);
/* A NULL `value` gives a tombstone. */
void consumer_write_regex(struct consumer_batch *batch, struct wire_str pattern,
                          const struct consumer_group_regular_expression_value *value);
void consumer_write_member_tombstones(struct consumer_batch *batch, const char *member_id);
void consumer_write_group_tombstones(const struct group *base, struct coordinator_batch *records);

/* membership.c */

/* Returns the metadata of `member`, or of a new member if it is NULL, with the caller's address and
 * client ID. */
member_metadata consumer_metadata_for(const struct consumer_member *member,
                                      struct coordinator_call *call);
/* Returns `requested` as a C string, or a random member ID if it is empty. */
const char *consumer_member_id_for(struct groups *service, struct coordinator_call *call,
                                   struct wire_str requested);
/* Stores a member's metadata if it has changed, creating the group if necessary. On entry, *member
 * is NULL for a new member, the member itself, or a static member whose partitions `member_id`
 * takes over. On success, it is the stored member, with a renewed session. Errors include those
 * of consumer_admit_member. */
int16_t consumer_member_store(struct group_shard *shard, struct wire_str group_id,
                              struct memory_account *account, const char *member_id,
                              const member_metadata *metadata, struct consumer_member **member);

/* Members of one group. A zeroed struct is empty. */
struct consumer_member_set {
    const struct consumer_member **members;
    size_t count;
    size_t capacity;
    struct string_set ids;
};

/* Does nothing if the set already contains the member. */
void consumer_member_set_add(struct consumer_member_set *set, const struct consumer_member *member);
void consumer_member_set_free(struct consumer_member_set *set);
/* Removes and frees the members, and logs `reason`. If only classic members remain, the group may
 * be converted, which frees `group`. */
int16_t consumer_group_remove_members(struct consumer_group *group,
                                      const struct consumer_member_set *leaving,
                                      const char *reason);
int16_t consumer_member_remove(struct consumer_member *member, const char *reason);
void consumer_member_renew_session(struct consumer_member *member);
void consumer_member_start_rebalance_timer(struct consumer_member *member);

/* subscription.c */

/* Sorts `names`, removes repetitions and returns the new count. */
int32_t topic_names_sort(struct wire_str *names, int32_t count);
bool topic_names_equal(const struct wire_str *a, int32_t a_count, const struct wire_str *b,
                       int32_t b_count);
/* Orders two struct wire_str, for qsort and bsearch. */
int topic_names_compare(const void *left, const void *right);
struct resolved_regex *consumer_regex_find(const struct consumer_group *group,
                                           struct wire_str pattern);
bool consumer_member_subscribes_to(const struct consumer_member *member,
                                   const struct uuid *topic_id);

/* regex_resolution.c */

/* Decides whether a heartbeat must first resolve `pattern`, which it is about to subscribe to. If
 * so, it sets *waits, and runs the heartbeat again later. `member` may be NULL. The error is
 * INVALID_REGULAR_EXPRESSION, with a *message. Uses the call's `state` and `cancel`. */
int16_t consumer_regex_prepare(struct group_shard *shard, struct coordinator_call *call,
                               const struct consumer_member *member, struct wire_str pattern,
                               bool *waits, const char **message);
/* Stores the topics that the call has resolved for the member's pattern, if there are any. */
int16_t consumer_regex_store(struct consumer_member *member, struct coordinator_call *call);
/* Lets the group's next heartbeat resolve its pattern. Call this before completing a heartbeat. */
void consumer_regex_finish(struct coordinator_call *call);

/* target_assignment.c */

/* Returns the assignor that most members request, if one request for `from` were changed to `to`.
 * Either may be null. */
const char *consumer_group_assignor(const struct consumer_group *group, struct wire_str from,
                                    struct wire_str to);
/* Stores a new hash of the subscribed topics if they have changed. That also raises the group
 * epoch, unless the caller has just done so. A large group leaves this to its next job. */
int16_t consumer_group_check_topics(struct consumer_group *group, bool epoch_raised);
/* Computes a new target if the group epoch has risen and the assignment interval has passed. For a
 * large group, it only starts a job. The job is charged to the call's client, and outlives the
 * call.
 */
int16_t consumer_group_update_target(struct consumer_group *group, struct coordinator_call *call);
/* Frees the arena of a member or regular expression, once no job reads it. */
void consumer_group_release_arena(struct consumer_group *group, struct arena *arena, bool *in_plan);
/* Call this after freeing the members and regular expressions. */
void consumer_group_cancel_job(struct consumer_group *group);

/* reconciliation.c */

/* Moves the member one step towards its target. `owned` is what it reports, or NULL if it reports
 * nothing. Sets *changed if its assigned partitions change. */
int16_t consumer_member_reconcile(struct consumer_member *member, const struct partition_set *owned,
                                  bool *changed);
/* Returns true if another member still holds a partition of this member's target. */
bool consumer_member_is_blocked(const struct consumer_member *member);
void current_assignment_free(struct current_assignment *current);

/* group_memory.c */

/* These return the memory of a member without its partitions, of a resolved regular expression, and
 * of `count` assigned partitions. */
int64_t consumer_member_bytes(const char *id, const member_metadata *metadata);
int64_t consumer_regex_bytes(struct wire_str pattern, const struct wire_str *topics, int32_t count);
int64_t consumer_partitions_bytes(int64_t count);
/* Brings the group's memory charge up to date. */
void consumer_group_recharge(struct consumer_group *group);
/* Asks for the memory to store a member, in place of `old` unless that is NULL. Errors:
 * GROUP_NO_MEMORY_FOR_MEMBER for a new member, and COORDINATOR_NOT_AVAILABLE for an existing one.
 */
int16_t consumer_admit_member(struct group_shard *shard, struct wire_str group_id,
                              struct memory_account *account, const struct consumer_member *old,
                              const char *id, const member_metadata *metadata);
/* These ask the group's owner for the memory of a pattern's matches, and of assignments with
 * `count` partitions in total. */
bool consumer_admit_regex(struct consumer_group *group, struct wire_str pattern,
                          const struct wire_str *topics, int32_t count);
bool consumer_admit_partitions(struct consumer_group *group, int64_t count);

/* heartbeat.c and describe.c */

void consumer_group_heartbeat(struct groups *service, struct coordinator_call *call);
void consumer_group_describe(struct groups *service, struct coordinator_call *call);

#endif
