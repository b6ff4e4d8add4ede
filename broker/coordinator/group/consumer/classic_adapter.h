/* Serves the classic members of a consumer group. JoinGroup reports the member's partitions and
 * reconciles it, SyncGroup delivers the result, and Heartbeat tells it when to rejoin. The
 * generation is the member epoch. No member is made the leader, so none runs its own assignor. */
#pragma once

#include "common/base/prelude.h"

struct coordinator_call;
struct modern_group;

/* Each function completes the call. */

void consumer_group_classic_join(struct modern_group *group, struct coordinator_call *call);
void consumer_group_classic_sync(struct modern_group *group, struct coordinator_call *call);
void consumer_group_classic_heartbeat(struct modern_group *group, struct coordinator_call *call);
void consumer_group_classic_leave(struct modern_group *group, struct coordinator_call *call);
