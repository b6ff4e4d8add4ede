/* A withdrawal (withdrawal.h) in a consumer group. The members count as unsubscribed from the
 * withdrawn topics (modern_member_subscribes_to), so they revoke those partitions and receive none.
 * The target stays as it is, and a new group epoch returns the partitions. */
#pragma once

#include "broker/coordinator/group/modern/modern_group.h"

extern const struct withdrawal_protocol consumer_withdrawal_protocol;

/* Returns true if the member has been assigned a withdrawn partition, or has yet to revoke one. */
bool consumer_withdrawal_awaits(const struct modern_member *member);
