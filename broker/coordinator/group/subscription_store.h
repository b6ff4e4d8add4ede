/* What a group has seen of each topic name to which it subscribes or has subscribed. Event-loop
 * thread only. subscriptions.h has the rules; this file keeps the entries and encodes their
 * records.
 *
 * An entry has a record of its own, because it must outlive both the members and the offsets: the
 * members leave between two runs, and a topic's offsets are deleted with the topic. */
#pragma once

#include "broker/coordinator/runtime/coordinator.h"
#include "common/wire/messages/group_subscription.h"

struct group;

/* The fields of `stored`:
 *
 * first_topic_id, first_partition_count
 *                    The partitions that existed when the group began to subscribe. The ID is zero
 *                    if there were none.
 * assigned_topic_id  The topic in which members may have positions, or zero. During a withdrawal it
 *                    is an ID that no topic has (withdrawal.c).
 * since_ms           image_timestamp_ms() when the entry was made, which is on the clock of
 *                    image_partition.birth_ms.
 * last_commit_ms     The Unix time of a commit to a topic that has since been deleted, or 0. The
 *                    entry lasts for as long as that offset would have. */
struct subscription {
    struct group_subscription_value stored;
    /* One more than the highest partition that was assigned before the image had it, or 0. */
    int32_t assigned_count;
    UT_hash_handle hh;
    char topic[];
};

/* A part of struct group. It starts zeroed. */
struct group_subscriptions {
    struct subscription *entries; /* Keyed by topic name. */
    /* Since when the group has had members, on the clock of `since_ms`, or 0 if it has none. */
    int64_t running_since_ms;
    /* groups.creation_version at the last complete subscriptions_update(). A group type sets it to
     * 0 when its members' subscriptions change. */
    uint64_t updated_version;
};

/* Returns NULL if `group` is NULL or has no such entry. */
struct subscription *subscription_store_find(const struct group *group, struct wire_str topic);
/* Returns the memory of an entry. */
int64_t subscription_store_bytes(struct wire_str topic);
/* Sets an entry in memory, or removes it if `value` is NULL. The group's charge pays for it. */
void subscription_store_apply(struct group *group, struct wire_str topic,
                              const struct group_subscription_value *value);
/* Adds an entry's record, or its tombstone if `value` is NULL. */
void subscription_store_write(struct coordinator_batch *batch, struct wire_str group_id,
                              struct wire_str topic, const struct group_subscription_value *value);
/* Estimates `running_since_ms` for a group that was loaded with members. */
void subscription_store_finish_load(struct group *group);
void subscription_store_free(struct group *group);
