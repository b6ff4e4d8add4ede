/* Checks planned changes of leader, and leaders that stay through a new epoch. */
#pragma once

#include "tests/sim/simulation.h"

/* Starts to check `run`. NULL ends that, and must precede the freeing of its servers. */
void handover_checker_observe(struct simulation *run);
/* Checks the length of the pauses. Call after every simulator event. */
void handover_checker_step(struct simulation *run);
/* Call this when an operator removes the directories of all replicas of the partition. */
void handover_checker_note_removal(const char *topic, int32_t index);
/* Returns true if the broker has failed a write that was in its log of the partition, since the
 * virtual time `since_us`. Otherwise NOT_LEADER_OR_FOLLOWER means that nothing was stored. */
bool handover_checker_has_failed_write(int32_t broker_id, const struct uuid *topic_id,
                                       int32_t partition, int64_t since_us);
