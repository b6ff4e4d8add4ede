/* ResetOffsets, a private API: replaces the committed offsets of a group whose consumers keep
 * running. Event-loop thread only.
 *
 * Happy path: the sender repeats RESET_STEP_PAUSE. The group withdraws the topics (withdrawal.h),
 * accepts the members' last commits, and holds the withdrawal. Once the group is paused and no
 * transaction has a pending offset, RESET_STEP_STORE writes the offsets. From then on the group
 * refuses commits to the topics, until the members get them back and fetch the new offsets.
 *
 * Failure modes: the coordinator keeps nothing of a reset but the withdrawal, so a sender that dies
 * or a failover only delays the group, which goes on at its old offsets. The sender then pauses it
 * again. Kafka Streams, and consumers that commit without being members, have to stop. */
#pragma once

#include "broker/coordinator/group/group_internal.h"

/* The call's `authorize_topic` decides on READ. */
void offset_reset_handle(struct groups *service, struct coordinator_call *call);
