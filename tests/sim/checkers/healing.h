/* The checkers of self-healing. They judge the committed metadata and the real state of the
 * simulated machines, and call neither the planner nor the controller's loop. */
#pragma once

#include "broker/metadata/image.h"
#include "common/wire/messages/describe_self_healing.h"
#include "tests/sim/simulation.h"

/* The safety rules (healing_moves.c). */
struct healing_moves *healing_moves_new(struct simulation *run);
void healing_moves_free(struct healing_moves *self);
/* Call these after every event and after every committed metadata batch, in any run. */
void healing_moves_step(struct simulation *run);
void healing_moves_on_commit(struct simulation *run);

/* Returns true if self-healing has nothing left to do that is possible, and `report` explains the
 * rest. Otherwise sets `why` (healing_convergence.c). */
bool healing_has_converged(struct simulation *run,
                           const struct describe_self_healing_response *report,
                           struct err_text *why);

/* Returns true if the replica at `index` is on a dead broker or in a lost directory. */
bool healing_is_replica_lost(const struct simulation *run, const struct image_partition *partition,
                             int32_t index);
bool healing_has_lost_replica(const struct simulation *run,
                              const struct image_partition *partition);
/* Returns true if the broker is neither absent nor drained. */
bool healing_is_broker_usable(const struct simulation *run, int32_t id);
/* Returns true if self-healing is reassigning the partition. */
bool healing_owns_reassignment(const struct image *image, const struct uuid *topic_id,
                               int32_t partition);
/* Returns the number of racks of the brokers, or 0 if the cluster has none. */
int healing_count_racks(const struct simulation *run, struct image_ids brokers);
/* Returns the usage of a disk after faults_disk_set_usage, and otherwise 0. */
int healing_disk_percent(const struct server *server);
