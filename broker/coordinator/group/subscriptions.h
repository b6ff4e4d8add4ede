/* Decides which partitions are newborn for a group: born while the group subscribed to their
 * topic's name. OffsetFetch starts the group at the beginning of such a partition, so that
 * auto.offset.reset=latest cannot skip the records that precede the assignment. Event-loop thread
 * only.
 *
 * Happy path: when a group first subscribes to a name, it stores which partitions exist
 * (subscription_store.h). Any other partition of that name that has a time of birth is newborn.
 * Nothing is written at the birth, so it does not matter whether the group has a coordinator then.
 * A group that only commits offsets needs no entry while they say the same.
 *
 * Failure modes: an entry that the log rejects is written with a later heartbeat. Without memory
 * for an entry, only the group's offsets show that it subscribes. */
#pragma once

#include "broker/coordinator/group/group_internal.h"

/* A running group that begins to subscribe to a topic this young counts as having subscribed at
 * its birth. A pattern finds a topic only with the client's next metadata request, which by default
 * takes up to five minutes in Java and librdkafka, and ten in Sarama. */
enum { SUBSCRIPTION_PICK_UP_MS = 600'000 };

/* Returns true if the partition exists and is newborn for `group`, which may be NULL. */
bool subscriptions_is_newborn(const struct group *group, const struct image_topic *topic,
                              int32_t partition);
/* Returns true if the group, which may be NULL, subscribed to the name before this topic had it. */
bool subscriptions_precede(const struct group *group, const struct image_topic *topic);

/* A classic group's leader can have newer metadata than the coordinator, and assign a partition
 * that the image lacks. It was born a moment ago, so the group starts at offset 0. The first
 * function notes the partitions of an assignment, and the second tests for such a one. */
void subscriptions_note_assigned(struct group *group, struct wire_str name,
                                 const int32_t *partitions, int32_t count);
bool subscriptions_is_ahead_of_image(const struct group *group, struct wire_str name,
                                     int32_t partition);

/* Stores an entry for each new name among `subscribed`, the members' topics. It appends at most one
 * batch, and sets the group's `updated_version` if that has stored them all. The errors are those
 * of coordinator_append. */
enum kafka_error subscriptions_update(struct group *group, const struct string_set *subscribed);
/* Stores an entry for each of these existing topics that has none. The errors are those of
 * coordinator_append, and INVALID_COMMIT_OFFSET_SIZE if the group's owner has no memory left. */
enum kafka_error subscriptions_require(struct group *group, const struct string_set *names);
/* Call this when the last member has left. */
void subscriptions_end_run(struct group *group);

/* The next four functions add a record to `batch` if the change of offsets needs one. */

/* Precedes the first commit to a partition. `group` is NULL if the commit creates it. */
void subscriptions_note_commit(struct coordinator_batch *batch, const struct group *group,
                               struct wire_str group_id, const struct image_topic *topic);
/* Precedes the tombstone of an offset whose topic is gone. Like that tombstone, the record takes
 * effect in memory at once. */
void subscriptions_note_deleted_topic(struct coordinator_batch *batch, struct group *group,
                                      struct wire_str name, const struct committed_offset *offset);
/* Accompanies the offsets that leave `name` for a topic that was undeleted under another name. They
 * may be all that shows that the group knew `name` before its current topic. `commit_ms` is the
 * Unix time of their last commit. */
void subscriptions_note_renamed_topic(struct coordinator_batch *batch, const struct group *group,
                                      struct wire_str name, int64_t commit_ms);
/* Ends the newborn state of the topic's partitions, when an operator deletes the offset of one. The
 * group then follows auto.offset.reset there, as the operator expects. */
void subscriptions_forget_births(struct coordinator_batch *batch, const struct group *group,
                                 const struct image_topic *topic);

/* Deletes the entries that are neither in `subscribed`, which may be NULL, nor have offsets or a
 * commit after `cutoff_ms`. The errors are those of coordinator_append. */
enum kafka_error subscriptions_expire(struct group *group, const struct string_set *subscribed,
                                      int64_t cutoff_ms);
/* Returns true if the group has committed to a deleted topic after `cutoff_ms`. */
bool subscriptions_await_topic(const struct group *group, int64_t cutoff_ms);
