/* Checks the partitions that a Fetch request without a session treats as idle. */
#pragma once

#include "tests/sim/simulation.h"

/* Call at the start of a run, and with NULL at its end. */
void idle_fetches_observe(struct simulation *run);
