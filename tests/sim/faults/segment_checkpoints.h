/* Replaces segment checkpoints with earlier versions, and with those of other replicas. Like the
 * damage of derived_files.c, that must have no visible effect. */
#pragma once

#include "tests/sim/simulation.h"

/* Keeps copies of the checkpoints of all servers, and puts some of those kept so far on this one.
 */
void faults_replace_segment_checkpoints(struct server *server);
void faults_free_segment_checkpoints(struct simulation *run);
