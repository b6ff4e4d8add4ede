/* Finds the reassignments that let partitions survive an outage. Used by outage_report.c. */
#ifndef CONSOLE_MODEL_OUTAGE_MOVES_H
#define CONSOLE_MODEL_OUTAGE_MOVES_H

#include "console/model/outage_report.h"

/* Sets the assignment or the advice of each of r->partitions, and r->move_count. Allocates in
 * `arena`. */
void outage_plan_moves(struct outage_report *r, struct arena *arena);

/* Returns true if `p` would survive once all the replicas that its reassignment keeps are in sync,
 * provided that the quorum survives. */
bool outage_target_survives(const struct outage *o, const struct model_partition *p);

#endif
