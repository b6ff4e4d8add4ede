/* Checks the losses that no broker can avoid. Such a loss ends the run, which passes. */
#pragma once

#include "tests/sim/simulation.h"

void lost_records_begin(struct simulation *run);
/* Runs after every event, before the other checkers. */
void lost_records_step(struct simulation *run);
/* Returns true once an unavoidable loss keeps the workloads from finishing. */
bool lost_records_end_run(const struct simulation *run);
/* Returns true if a broker has listed offsets of the partition as having no intact copy. */
bool lost_records_are_listed(struct simulation *run, const char *topic, int32_t partition);
/* Makes the last checks. */
void lost_records_finish(struct simulation *run);
void lost_records_free(struct simulation *run);

/* Returns true if `leader`, which may be NULL, has to copy a range that its source reports as lost.
 */
bool lost_records_block_leader(const struct simulation *run, const struct replica *leader);
