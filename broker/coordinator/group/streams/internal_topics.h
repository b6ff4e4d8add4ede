/* The internal topics that a streams group is waiting for. The API layer creates them, because that
 * takes the rights of the member whose heartbeat has found them missing. */
#pragma once

#include "broker/coordinator/group/streams/topology.h"

struct groups;

struct missing_internal_topic {
    const internal_topic_spec *spec; /* Valid until the caller returns to the event loop. */
    int32_t partitions;
};

/* Lists the topics in *topics, allocated from `arena`, and returns their number. That is 0 unless
 * this broker coordinates the group, and its status is STREAMS_MISSING_INTERNAL_TOPICS. */
int32_t groups_missing_internal_topics(struct groups *groups, struct wire_str group_id,
                                       struct arena *arena, struct missing_internal_topic **topics);
