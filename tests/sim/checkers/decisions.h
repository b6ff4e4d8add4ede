/* Checks decisions as a broker makes them. Clients would notice a wrong one only if a particular
 * fault followed at once, which takes hundreds of seeds. */
#pragma once

#include "tests/sim/simulation.h"

struct image_partition;
struct leader_recovery;
struct partition_change;
struct recovery_peer;

/* Checks a result of partition_change_add(). */
void decisions_check_election(const struct partition_change *change,
                              const struct image_partition *after);
/* Reports the violations to `run`, until the next call. NULL ends the check. */
void decisions_observe(struct simulation *run);
/* Call after every event. */
void decisions_step(const struct simulation *run);
/* Returns for how long a recovering leader has waited for `peer`. The quorum's wait for that node
 * counts, but not the time before a majority of the voters had started. */
int64_t decisions_waited_ms(const struct leader_recovery *recovery,
                            const struct recovery_peer *peer);
