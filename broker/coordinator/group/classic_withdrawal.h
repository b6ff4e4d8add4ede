/* A withdrawal (withdrawal.h) in a classic group of consumers. It takes two rebalances. In the
 * first, the coordinator removes the withdrawn topics from the leader's assignment. The second
 * begins once every member has shown that it received its part, and hands them out again. While
 * a reset holds the withdrawal, the second omits the topics too, and a third hands them out. A
 * group of Kafka Streams loses all its members instead. */
#pragma once

#include "broker/coordinator/group/classic_group.h"

/* The functions of struct withdrawal_protocol. */
bool classic_withdrawal_is_supported(const struct group *base);
bool classic_withdrawal_is_released(const struct group *base);
bool classic_withdrawal_needs_removal(const struct group *base);
bool classic_withdrawal_can_pause(const struct group *base);
bool classic_withdrawal_is_paused(const struct group *base, const char **awaited);

/* Call this at the leader's SyncGroup, before its assignments are filtered. */
void classic_withdrawal_note_assignment(struct classic_group *group);
/* Returns a member's assignment from the leader's SyncGroup, without the withdrawn topics. The
 * result is `assignment` itself or lies in `arena`. It also notes what was assigned before
 * the image had it (subscriptions.h, recreated_topics.h). */
struct wire_bytes classic_withdrawal_filter(struct classic_group *group,
                                            struct wire_bytes assignment, struct arena *arena);
/* Call this when a member is sent its assignment, on the connection of `call`. */
void classic_withdrawal_note_sync(struct member *member, const struct coordinator_call *call);
/* Call this for a member's Heartbeat in a stable group, and for its JoinGroup. */
void classic_withdrawal_note_request(struct member *member, const struct coordinator_call *call);
/* Returns true if a stable group must rebalance for its withdrawal to go on. */
bool classic_withdrawal_needs_rebalance(const struct classic_group *group);
