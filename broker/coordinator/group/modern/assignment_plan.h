/* A snapshot of a group, from which its protocol computes a target assignment. The computation
 * reads only the plan, so it can run on a worker thread while the group changes. */
#pragma once

#include "broker/coordinator/group/modern/modern_group.h"

/* Limits the assignor's memory. It applies if the subscriptions of the members differ, and counts
 * each topic once for each subscriber. */
enum { PLAN_SUBSCRIPTIONS_MAX = 1 << 25 };

struct planned_member {
    const char *id;
    const void *metadata;
    struct wire_str instance_id;
    struct name_list names;   /* The topics that the member subscribes to by name. */
    struct name_list matches; /* The result of the protocol's matched_topics. */
    const struct partition_entry *old_target;
    size_t old_count;
    /* The protocol adds the new target here, in any order. It is emptied unless it has changed. */
    struct partition_set target;
    bool changed;
    const void *record; /* The value of the target's record, if the computation has built it. */
};

struct assignment_plan {
    const struct modern_protocol *protocol;
    struct image *image;
    struct planned_member *members; /* In the order of modern_group.members. */
    int32_t member_count;
    const char *assignor; /* A static string, for the log. */
    const void *input;    /* The protocol's own, in `arena` or in one that the group retains. */
    /* Unless `must_assign` is set, the plan assigns only if the metadata hash has changed. With
     * has_own_metadata_hash, `must_assign` is always set and `must_hash` never. */
    bool must_assign;
    bool must_hash;
    int64_t metadata_hash; /* The stored hash. With `must_hash`, the result replaces it. */
    /* The protocol's compute_plan sets these three fields. */
    bool assigned;
    bool too_large;      /* The group exceeds PLAN_SUBSCRIPTIONS_MAX. */
    int32_t topic_count; /* For the log. */
    struct arena arena;
};

/* Takes the snapshot, and numbers the members in their `plan_slot`. Copying the subscriptions could
 * take long, so the plan refers to the arenas of the members (modern_group_release_arena). */
void assignment_plan_init(struct assignment_plan *plan, struct modern_group *group);
/* Runs the protocol's compute_plan, and sets each member's `changed`. Any thread may call this. */
void assignment_plan_compute(struct assignment_plan *plan);
void assignment_plan_free(struct assignment_plan *plan);

/* A subscribed topic that exists. */
struct subscribed_topic {
    const struct image_topic *topic;
    int32_t index;        /* In the order of the names. */
    int32_t *subscribers; /* Indexes of subscriptions.members, in ascending order. */
    size_t subscriber_count;
    size_t capacity; /* 0 if the topics share one list of subscribers. */
    UT_hash_handle hh;
};

/* The input of an assignor of topic partitions. */
struct subscriptions {
    struct assignment_plan *plan;
    /* Static members come first, by instance ID, so that a restart does not change the order. */
    struct planned_member **members;
    struct subscribed_topic *topics; /* Keyed and sorted by name. */
    bool are_equal;                  /* Every member subscribes to every topic. */
    size_t count;
    struct arena arena; /* For the assignor's temporary memory. */
};

/* The compute_plan of a protocol that assigns topic partitions: collects the subscriptions, hashes
 * their topics, and calls `assign` if a new target is due. */
void assignment_plan_compute_partitions(struct assignment_plan *plan,
                                        void (*assign)(struct subscriptions *subscriptions));
/* Returns NULL unless the topic exists and the member with this index subscribes to it. */
const struct subscribed_topic *subscriptions_find(const struct subscriptions *subscriptions,
                                                  int32_t member, const struct uuid *topic_id);
