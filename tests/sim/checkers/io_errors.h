/* Checks that a broker takes an I/O error for a failure of the disk. A replica that it took for
 * corrupt would be reported as lost, and replaced. */
#pragma once

#include "tests/sim/simulation.h"

/* Reports the violations to `run`, until the next call. NULL ends the check. */
void io_errors_observe(struct simulation *run);
