/* Finds the reassignments that let partitions survive an outage. Used by outage_report.c. */
#pragma once

#include "common/base/prelude.h"

struct model_partition;
struct outage;
struct outage_report;

/* Sets the assignment or the advice of each of r->partitions, and r->move_count. Allocates in
 * `arena`. */
void outage_plan_moves(struct outage_report *r, struct arena *arena);

/* Returns true if `p` would survive once all the replicas that its reassignment keeps are in sync,
 * provided that the quorum survives. */
bool outage_target_survives(const struct outage *o, const struct model_partition *p);
