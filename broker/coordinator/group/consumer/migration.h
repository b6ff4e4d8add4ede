/* Online migration between the classic and consumer protocols (KIP-848). A group is a consumer
 * group while any member uses that protocol, and the coordinator then also assigns partitions to
 * its classic members. Committed offsets are not affected. */
#pragma once

#include "common/wire/wire.h"

struct group_shard;
struct memory_account;
struct modern_group;
struct modern_member_set;

/* migration.c */

/* Makes way for a member of the consumer protocol: converts a classic group that has members, and
 * deletes the membership of an empty one. If the group cannot be converted, returns
 * GROUP_ID_NOT_FOUND, as Kafka does, and sets *message to a static explanation. If
 * `account` has no memory for the conversion, returns GROUP_NO_MEMORY_FOR_MEMBER. */
enum kafka_error consumer_group_upgrade(struct group_shard *shard, struct wire_str group_id,
                                        struct memory_account *account, const char **message);
/* Converts the group to a classic one without the members in `leaving`, if all others are classic
 * members and the policy allows it. Returns true if it did, which frees `group`. If `departed_id`
 * is not NULL, the classic group rebalances as if that member had just left it. */
bool consumer_group_try_downgrade(struct modern_group *group,
                                  const struct modern_member_set *leaving, const char *departed_id);
