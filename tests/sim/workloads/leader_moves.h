/* An operator who keeps moving the leaders of the other workloads' partitions. */
#pragma once

#include "tests/sim/simulation.h"

/* The operator's own topic, with one partition. */
#define LEADER_MOVES_TOPIC "moving"

enum move_request {
    MOVE_PREFER, /* Puts a follower first, and then asks for its election. */
    MOVE_FORCE,  /* Elects the first replica without a handover. */
    MOVE_REMOVE_LEADER,
    MOVE_REMOVE_FOLLOWER, /* The leader stays, in a new epoch. */
    MOVE_CANCEL,
    MOVE_DELETE
};

struct actor *leader_moves_new(struct simulation *run);
/* Sends the request at once. Returns false if it does not apply to the partition, or would break
 * what another workload relies on. */
bool leader_moves_request(struct actor *actor, enum move_request request,
                          const struct uuid *topic_id, int32_t index);
