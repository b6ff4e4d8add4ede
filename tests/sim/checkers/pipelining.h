/* Checks the window of pipelined fetch sessions, and counts the leader changes, truncations and
 * power failures that meet responses in flight. */
#pragma once

#include "tests/sim/simulation.h"

/* Sets the run to observe. Pass NULL before it is freed. */
void pipelining_observe(struct simulation *run);
/* Call this while the server's broker still exists. */
void pipelining_on_power_failure(const struct server *server);
/* Returns false, and prints why, if one of the counted situations has never occurred. */
bool pipelining_report_coverage(const struct pipelining_stats *stats);
