/* Checks that the short path of a Fetch check has the result of the full one. */
#pragma once

#include "tests/sim/simulation.h"

/* Call at the start of a run, and with NULL at its end. */
void fetch_paths_observe(struct simulation *run);
