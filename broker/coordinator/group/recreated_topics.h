/* Keeps the positions that clients have in a deleted topic out of the next topic of that name.
 * Clients know their positions by name: one that has read offsets 0 to 99 would go on at 100, and
 * commit that. Event-loop thread only.
 *
 * Happy path: a heartbeat finds that a subscribed name has another topic ID than the one that the
 * members were assigned. The group withdraws that topic (withdrawal.h), and refuses commits to it
 * until it has stored the new ID. The members then fetch its offsets (subscriptions.h).
 *
 * Failure modes: a new coordinator finds the same difference, and withdraws the topic again.
 * Without members that can follow, only a commit's leader epoch shows a position in the deleted
 * topic. */
#pragma once

#include "broker/coordinator/group/group_internal.h"

/* Stores what the members subscribe to, and begins or advances the withdrawal of recreated topics.
 * A group type calls this on each heartbeat, and before it hands out an assignment. It costs O(1)
 * unless a subscription has changed, a topic was created or a withdrawal is in progress. If the
 * log rejects a record, it logs that, and the next call tries again. */
void recreated_topics_update(struct group *group);

/* Call this when a classic group's leader assigns partitions of a topic. If the image lacks it, the
 * coordinator cannot tell which topic of that name the members read, and withdraws the next. */
void recreated_topics_note_assigned(struct group *group, struct wire_str name);

/* Returns the error for a commit that may be a position in a deleted topic of the same name, or
 * from before a reset, or KAFKA_NONE. `group` may be NULL. */
enum kafka_error recreated_topics_check_commit(const struct group *group,
                                               const struct committer *committer,
                                               const struct image_topic *topic, int32_t partition,
                                               int64_t offset, int32_t leader_epoch);
