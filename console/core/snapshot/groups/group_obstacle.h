/* Why the coordinator assigns no work to the members of a share or streams group.
 *
 * Kafka sends the reason only to the members, in heartbeat responses. The console derives it from
 * the group's topics and the cluster's metadata. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/snapshot/model.h"

/* If several apply, the first is reported. Recordings contain these values. */
enum obstacle_kind {
    OBSTACLE_MISSING_SOURCE,
    OBSTACLE_PARTITION_COUNT, /* An internal topic has the wrong number of partitions. */
    OBSTACLE_UNEQUAL_SOURCES, /* The sources of one subtopology may not be copartitioned. */
    OBSTACLE_MISSING_INTERNAL,
    OBSTACLE_NO_SHARE_STATE,
    OBSTACLE_MISSING_SUBSCRIPTION,
    OBSTACLE_UNEXPLAINED,
    OBSTACLE_KIND_COUNT
};

struct group_obstacle {
    enum obstacle_kind kind ROW(1, FIELD_BOUNDED, .max = OBSTACLE_KIND_COUNT - 1);
    /* The first topic that has this obstacle, or "". */
    const char *topic ROW(2, FIELD_NAME, TOPIC);
    int topic_count ROW(3, FIELD_BOUNDED, .max = INT32_MAX); /* The number of such topics. */
    /* The partitions of `topic` that exist, or that have share state, and the number needed. */
    int32_t partitions ROW(4, FIELD_BOUNDED, .max = INT32_MAX);
    int32_t required ROW(5, FIELD_BOUNDED, .max = INT32_MAX);
    int64_t since_ms; /* Since when the console has seen any obstacle. */
};

/* Returns true if the obstacle is reported at once, and also for a group without members. */
bool group_obstacle_is_certain(const struct group_obstacle *o);
const char *group_obstacle_name(const struct group_obstacle *o); /* Such as "no share state". */
const char *group_obstacle_remedy(const struct group_obstacle *o);
/* Appends a clause such as "source topic orders does not exist", which is not sanitized. Returns
 * `out`. */
char *group_obstacle_describe(const struct group_obstacle *o, char out[TEXT_MAX]);
