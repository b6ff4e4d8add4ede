/* Decides whether a fault of the object store explains the UNKNOWN_SERVER_ERROR of a read. */
#pragma once

#include "tests/sim/simulation.h"

/* Call at the start of a run, and with NULL at its end. */
void remote_reads_observe(struct simulation *run);
/* Returns true if an injected error or a damaged object has failed a download of this partition,
 * late enough for a request that was sent at `sent_us` to receive that failure. */
bool remote_reads_explain_error(const char *topic, int32_t partition, int64_t sent_us,
                                int16_t error);
