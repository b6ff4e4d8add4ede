/* Checks decisions as a broker makes them. Clients would notice a wrong one only if a particular
 * fault followed at once, which takes hundreds of seeds. */
#pragma once

#include "tests/sim/simulation.h"

/* Reports the violations to `run`, until the next call. NULL ends the check. */
void decisions_observe(struct simulation *run);
