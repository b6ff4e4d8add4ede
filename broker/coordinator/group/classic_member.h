/* Members of classic groups: lookup, session timeouts and protocol selection. */
#pragma once

#include "common/base/prelude.h"
#include "common/wire/rebalance_trigger.h"
#include "common/wire/wire.h"

struct classic_group;
struct coordinator_call;
struct join_group_request;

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
/* Adds a trigger to the events of the group. `reason` is the client's, and may be null. */
void member_add_trigger(const struct member *member, enum rebalance_trigger_kind kind,
                        struct wire_str reason);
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
enum kafka_error group_check_member(struct classic_group *group, struct wire_str member_id,
                                    struct wire_str instance_id, int32_t generation,
                                    struct member **out);
