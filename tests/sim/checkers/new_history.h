/* Checks the records that a partition stores after the excused loss of its log's end.
 *
 * The offsets from 95 on are lost, and the leader of epoch 4 gives them to new records. A replica
 * that has yet to truncate may still report the old ones, and a response of the old leader may
 * still arrive. So the client history forgets those offsets, and learns them again only from
 * brokers that lead in epoch 4 or later. elections.c and lost_records.c follow the new history as
 * they did the old one, so a further loss needs an excuse of its own. */
#pragma once

#include "tests/sim/simulation.h"

/* Returns the epoch in which the broker now leads a partition of the client history, or -1. Call it
 * when sending a request, and pass the result to the client history with the response. */
int32_t new_history_leader_epoch(const struct simulation *run, int part, int32_t broker_id);
/* Checks that each replica's local log has the records of the new history, and no others at their
 * offsets. Call once the cluster has converged. */
void new_history_check_replicas(struct simulation *run);
