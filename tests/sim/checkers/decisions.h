/* Checks decisions as a broker makes them. Clients would notice a wrong one only if a particular
 * fault followed at once, which takes hundreds of seeds. */
#pragma once

#include "tests/sim/simulation.h"

struct image_partition;
struct partition_change;

/* Checks a result of partition_change_add(). */
void decisions_check_election(const struct partition_change *change,
                              const struct image_partition *after);
/* Reports the violations to `run`, until the next call. NULL ends the check. */
void decisions_observe(struct simulation *run);
