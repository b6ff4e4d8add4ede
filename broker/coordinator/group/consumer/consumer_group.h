/* Groups that use the consumer rebalance protocol (KIP-848). To the shared membership
 * (modern_group.h) they add regular expressions, a choice of assignors and classic members. Private
 * to the group coordinator. */
#pragma once

#include "broker/coordinator/group/modern/modern_group.h"
#include "common/wire/messages/consumer_group_member_metadata_value.h"

typedef struct consumer_group_member_metadata_value member_metadata;
typedef struct consumer_group_member_metadata_value_classic_member_metadata classic_metadata;

struct resolved_regex {
    struct wire_str pattern;
    struct name_list topics;
    int64_t version;      /* The metadata offset at which the topics were listed. */
    int64_t timestamp_ms; /* Unix time. */
    struct arena arena;
    bool arena_in_plan;
    UT_hash_handle hh;
};

struct consumer_group {
    struct modern_group base;
    struct resolved_regex *regexes; /* Keyed by pattern. Their matches are in base.topics. */
    struct multiset *patterns;      /* Subscribed regular expressions. */
    struct multiset *assignors;     /* The assignor names that members request. */
    struct multiset *protocols;     /* The protocol names that classic members support. */
    int32_t classic_member_count;
};

static inline struct consumer_group *consumer_group_of(const struct modern_group *group)
{
    return group->base->membership;
}

static inline const member_metadata *consumer_metadata(const struct modern_member *member)
{
    return member->metadata;
}

/* consumer_group.c */

extern const struct modern_protocol consumer_protocol;

/* Returns NULL if `shard` is NULL or has no such consumer group. */
struct modern_group *consumer_group_find(struct group_shard *shard, struct wire_str id);
/* Returns NULL if the protocol is enabled, and otherwise a static message with the remedy. */
const char *consumer_protocol_disabled_reason(const struct groups *service);

/* records.c: functions of consumer_protocol. */

const void *consumer_epoch_value(const struct modern_group *group, int32_t epoch,
                                 int64_t metadata_hash, struct arena *arena);
void consumer_read_epoch(struct modern_group *group, const void *value);
const void *consumer_current_value(const struct modern_group *group,
                                   const struct current_assignment *current, struct arena *arena);
struct current_assignment consumer_read_current(struct modern_group *group, const void *value);
void consumer_apply_regex(struct modern_group *group, struct wire_str pattern, void *value,
                          struct arena *arena);
void consumer_write_own_tombstones(const struct modern_group *group, struct modern_batch *batch);
/* Returns NULL if `group` is NULL or has not resolved the pattern. */
struct resolved_regex *consumer_regex_find(const struct modern_group *group,
                                           struct wire_str pattern);
/* Returns the memory of a resolved regular expression. */
int64_t consumer_regex_bytes(struct wire_str pattern, struct name_list topics);

/* members.c */

/* Returns the metadata of `member`, or of a new member if it is NULL, with the caller's address and
 * client ID. */
member_metadata consumer_metadata_for(const struct modern_member *member,
                                      struct coordinator_call *call);
/* Returns `requested` as a C string, or a random member ID if it is empty. */
const char *consumer_member_id_for(struct groups *service, struct coordinator_call *call,
                                   struct wire_str requested);
/* Like modern_member_store. */
enum kafka_error consumer_member_store(struct group_shard *shard, struct wire_str group_id,
                                       const struct coordinator_call *call, const char *member_id,
                                       const member_metadata *metadata,
                                       struct modern_member **member);
/* Functions of consumer_protocol. */
struct member_profile consumer_profile_of(const void *metadata);
void consumer_normalize_metadata(void *metadata);
struct metadata_size consumer_metadata_size(const void *metadata);
void consumer_index_member(struct modern_member *member, int delta);
void consumer_write_removal(struct modern_batch *batch, const struct modern_member_set *leaving);

/* regex_resolution.c */

/* Decides whether a heartbeat must first resolve `pattern`, which it is about to subscribe to. If
 * so, it sets *waits, and runs the heartbeat again later. `member` may be NULL. The error is
 * INVALID_REGULAR_EXPRESSION, with a *message. Uses the call's `state` and `cancel`. */
enum kafka_error consumer_regex_prepare(struct group_shard *shard, struct coordinator_call *call,
                                        const struct modern_member *member, struct wire_str pattern,
                                        bool *waits, const char **message);
/* Stores the topics that the call has resolved for the member's pattern, if there are any. */
enum kafka_error consumer_regex_store(struct modern_member *member, struct coordinator_call *call);
/* Lets the group's next heartbeat resolve its pattern. Call this before completing a heartbeat. */
void consumer_regex_finish(struct coordinator_call *call);

/* assignment.c */

/* Returns the assignor that most members request, if one request for `from` were changed to `to`.
 * Either may be null. */
const char *consumer_group_assignor(const struct modern_group *group, struct wire_str from,
                                    struct wire_str to);
/* Functions of consumer_protocol. */
void consumer_prepare_plan(struct assignment_plan *plan, struct modern_group *group);
void consumer_compute_plan(struct assignment_plan *plan);

/* heartbeat.c and describe.c */

void consumer_group_heartbeat(struct groups *service, struct coordinator_call *call);
void consumer_group_describe(struct groups *service, struct coordinator_call *call);
