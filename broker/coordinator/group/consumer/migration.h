/* Online migration between the classic and consumer protocols (KIP-848). A group is a consumer
 * group while any member uses that protocol, and the coordinator then also assigns partitions to
 * its classic members. Committed offsets are not affected. */
#pragma once

#include "broker/coordinator/group/consumer/consumer_group.h"

/* migration.c */

/* Makes way for a member of the consumer protocol: converts a classic group that has members, and
 * deletes the membership of an empty one. If the group cannot be converted, returns
 * GROUP_ID_NOT_FOUND, as Kafka does, and sets *message to a static explanation. If
 * `account` has no memory for the conversion, returns GROUP_NO_MEMORY_FOR_MEMBER. */
int16_t consumer_group_upgrade(struct group_shard *shard, struct wire_str group_id,
                               struct memory_account *account, const char **message);
/* Converts the group to a classic one without the members in `leaving`, if all others are classic
 * members and the policy allows it. Returns true if it did, which frees `group`. If `departed_id`
 * is not NULL, the classic group rebalances as if that member had just left it. */
bool consumer_group_try_downgrade(struct modern_group *group,
                                  const struct modern_member_set *leaving, const char *departed_id);

/* classic_adapter.c: the classic APIs on a consumer group. Each function completes the call. */

void consumer_group_classic_join(struct modern_group *group, struct coordinator_call *call);
void consumer_group_classic_sync(struct modern_group *group, struct coordinator_call *call);
void consumer_group_classic_heartbeat(struct modern_group *group, struct coordinator_call *call);
void consumer_group_classic_leave(struct modern_group *group, struct coordinator_call *call);

/* embedded_protocol.c: the subscriptions and assignments inside classic requests. Partitions that
 * do not exist are left out. The decoders return false, and add nothing, for malformed bytes. */

/* Sets the topics and the rack in `metadata`, and adds the partitions that the member reports. */
bool embedded_subscription_decode(const struct groups *service, struct wire_bytes bytes,
                                  struct arena *arena, member_metadata *metadata,
                                  struct partition_set *owned);
/* Also fails if the assignment has user data, which a server-side assignor could not maintain. */
bool embedded_assignment_decode(const struct groups *service, struct wire_bytes bytes,
                                struct arena *arena, struct partition_set *assigned);
/* Encodes a classic member's assigned partitions, in the version of its subscription. */
struct wire_bytes embedded_assignment_encode(const struct modern_member *member,
                                             struct arena *arena);
/* Returns a classic member's subscription for a client-side assignor, or NULL if it has none. */
const struct wire_bytes *embedded_subscription_for(const struct modern_member *member,
                                                   struct wire_str protocol);
/* Returns true if all classic members of the group support the client-side assignor. */
bool embedded_protocol_is_shared(const struct modern_group *group, struct wire_str protocol);
