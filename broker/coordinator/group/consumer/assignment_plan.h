/* Computes a target assignment from a snapshot of a consumer group. The computation reads only the
 * plan, so it can run on a worker thread while the group changes. */
#ifndef BROKER_COORDINATOR_CONSUMER_ASSIGNMENT_PLAN_H
#define BROKER_COORDINATOR_CONSUMER_ASSIGNMENT_PLAN_H

#include "broker/coordinator/group/consumer/consumer_group.h"

/* Limits the assignor's memory. It applies if the subscriptions of the members differ, and counts
 * each topic once for each subscriber. */
enum { PLAN_SUBSCRIPTIONS_MAX = 1 << 25 };

struct name_list {
    const struct wire_str *items;
    int32_t count;
};

struct planned_member {
    const char *id;
    struct wire_str instance_id;
    struct name_list names;   /* The topics that the member subscribes to by name. */
    struct name_list matches; /* The topics that its regular expression matches. */
    const struct partition_entry *old_target;
    size_t old_count;
    /* The result. `target` and `record` are set only if `changed` is. */
    bool changed;
    struct partition_set target;
    struct consumer_group_target_assignment_member_value record;
};

struct assignment_plan {
    struct image *image;
    const char *assignor;
    struct planned_member *members;
    int32_t member_count;
    /* Unless `must_assign` is set, the plan assigns only if the metadata hash has changed. */
    bool must_assign;
    bool must_hash;
    int64_t metadata_hash; /* The stored hash. With `must_hash`, the result replaces it. */
    /* The result. */
    bool assigned;
    bool too_large; /* The group exceeds PLAN_SUBSCRIPTIONS_MAX. */
    int32_t topic_count;
    struct arena arena;
};

/* Takes the snapshot, and numbers the members in their `plan_slot`. Copying the subscriptions could
 * take long, so the plan refers to the arenas of the members and regular expressions. */
void assignment_plan_init(struct assignment_plan *plan, struct consumer_group *group);
/* Any thread may call this. */
void assignment_plan_compute(struct assignment_plan *plan);
void assignment_plan_free(struct assignment_plan *plan);

/* Sorts `topics` by name, and returns their metadata hash. Any thread may call this. */
int64_t metadata_hash_of(const struct image *image, const struct image_topic **topics,
                         size_t count);

#endif
