/* Takes the partitions of some topics from all members of a running group, and assigns them again,
 * so that every member drops its positions there and fetches the committed offsets again. An
 * ordinary rebalance does not do that: a client keeps its position in a partition that stays with
 * it. A recreated topic (recreated_topics.h) and a reset (offset_reset.h) need it. Event-loop
 * thread only.
 *
 * Happy path: the topics' subscriptions store that a withdrawal is due, and the group refuses
 * commits to them. The group's type hands out assignments without those topics (struct
 * withdrawal_protocol). Once every member has given them up, the subscriptions store that, and the
 * type assigns them again in a later generation, which fences the earlier commits. The members keep
 * their other partitions, unless their assignor is eager. Kafka Streams cannot give up single
 * partitions of a task, so its members are removed instead, and join again.
 *
 * A reset holds the withdrawal, which then does not end. The members' positions are still valid, so
 * their commits are accepted until the reset fences them. The subscriptions store that too.
 *
 * Failure modes: a member that does not answer is removed by its usual timeouts. When the
 * coordinator or the group's type changes, only the subscriptions remain. The withdrawal then
 * begins again, without a hold. */
#pragma once

#include "broker/coordinator/group/group_internal.h"

struct withdrawal {
    struct group *group;
    struct coordinator_timer removal; /* Runs `remove_members`, while no request uses a member. */
    struct string_set topics;
    uint64_t serial; /* No other withdrawal has had it. */
    /* In monotonic time. A member that joined on a later connection has no position to give up. */
    int64_t cause_ms;
    int64_t
        next_check_ms; /* For a protocol whose `is_released` is too costly for each heartbeat. */
    bool is_for_reset;
    int64_t held_until_ms; /* Monotonic, or 0. */
    int32_t paused_epoch;  /* The group epoch that `pause` has begun, or 0. */
};

/* How a group type takes partitions from its members. It leaves out of its assignments whatever
 * withdrawal_covers(), and calls withdrawal_advance() before it hands one out. */
struct withdrawal_protocol {
    /* Returns false for members that could not follow, such as Connect's workers. Optional. */
    bool (*is_supported)(const struct group *group);
    void (*begin)(struct group *group); /* Optional. */
    /* Returns true if no member has a withdrawn partition, and the type can assign them now. */
    bool (*is_released)(const struct group *group);
    /* Optional. Stores that a new assignment is due. It precedes the end, so that no failover
     * between the two leaves the partitions without an owner. */
    enum kafka_error (*reassign)(struct group *group);
    /* Optional. Returns true if the members release partitions only when they are removed. The
     * group's assignments then stay whole. */
    bool (*needs_removal)(const struct group *group);
    /* Required with `needs_removal`. Removes the members that may have positions, and stores that,
     * so that no failover brings them back after the end. */
    enum kafka_error (*remove_members)(struct group *group);

    /* The rest is for a held withdrawal, which excludes `needs_removal`. */

    bool (*can_pause)(const struct group *group);   /* Optional. */
    enum kafka_error (*pause)(struct group *group); /* Optional. Runs whenever the hold is set. */
    /* Returns true if the group has stored a generation in which no member has had a position in a
     * withdrawn partition. Otherwise it may set *awaited to the ID of a member that delays that. */
    bool (*is_paused)(const struct group *group, const char **awaited);
    /* Optional. Stores that the group is empty, if the log may still show members. */
    void (*store_empty)(struct group *group);
};

/* Returns true if the group has members, and they can follow a withdrawal. */
bool withdrawal_is_possible(const struct group *group);
bool withdrawal_needs_removal(const struct group *group); /* The withdrawal must be possible. */
/* Returns true if the members must give up their positions in `topic`, the current topic of the
 * subscription's name. Both may be NULL. */
bool withdrawal_is_due(const struct subscription *entry, const struct image_topic *topic);
/* These store that a withdrawal of the topics is due, or no longer is. The first leaves valid
 * positions valid. The errors are those of coordinator_append. */
enum kafka_error withdrawal_store_due(struct group *group, const struct string_set *topics);
enum kafka_error withdrawal_store_end(struct group *group, const struct string_set *topics);
/* Stores that a withdrawal is due, and replaces the group's, if it has one. It must be possible.
 * The names are copied. The errors are those of coordinator_append. */
enum kafka_error withdrawal_begin(struct group *group, const struct string_set *topics,
                                  int64_t cause_ms);
/* Returns true if the topic must be left out of the group's assignments. */
bool withdrawal_covers(const struct group *group, struct wire_str topic);
/* Returns true if a commit to the topic may be a position that the withdrawal invalidates. */
bool withdrawal_fences(const struct group *group, const struct image_topic *topic);
/* Call this when a member is told that it is unknown. aiokafka then commits its positions without
 * a generation, which an empty group would accept: 100 would replace the 40 of a reset. */
void withdrawal_note_removed_member(struct group *group);
/* Ends the withdrawal, if there is one, it is not held, and the members have released its
 * partitions. The errors are those of coordinator_append. */
enum kafka_error withdrawal_advance(struct group *group);
/* Forgets the withdrawal, if there is one. It stays due. */
void withdrawal_free(struct group *group);

/* Returns true if a withdrawal is possible, and the members can wait in it without partitions. */
bool withdrawal_can_pause(const struct group *group);
/* Withdraws these topics too, which must exist and have subscriptions, and holds the withdrawal for
 * `hold_ms` from now. Requires withdrawal_can_pause(). The errors are those of coordinator_append.
 */
enum kafka_error withdrawal_hold(struct group *group, const struct string_set *topics,
                                 int64_t hold_ms);
bool withdrawal_is_held(const struct group *group);
/* Returns true if the withdrawal is held, and the protocol's `is_paused` agrees. */
bool withdrawal_is_paused(const struct group *group, const char **awaited);
/* Call this before a reset appends its offsets to a group that is paused or empty. The errors are
 * those of coordinator_append. */
enum kafka_error withdrawal_fence_members(struct group *group, const struct string_set *topics);
/* Ends the hold, if there is one. */
void withdrawal_resume(struct group *group);
