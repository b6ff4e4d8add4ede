/* Checks the partitions in every Metadata response against the image of its request. */
#pragma once

#include "tests/sim/simulation.h"

/* Call at the start of a run, and with NULL at its end. */
void metadata_responses_observe(struct simulation *run);
