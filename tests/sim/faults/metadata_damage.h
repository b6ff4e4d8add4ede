/* Damages metadata logs, metadata snapshots and quorum-state files, and checks their repair. */
#pragma once

#include "tests/sim/simulation.h"

/* Enables the fault in a third of the runs that have faults. Call after faults_begin(). */
void metadata_damage_begin(struct simulation *run);
/* Checks the invariants of checkers/quorum_memory.c. Call after every event. */
void metadata_damage_step(struct simulation *run);
/* Forgets the damage, votes and records of a server that has lost its disks. */
void metadata_damage_on_wipe(const struct server *server);
void metadata_damage_free(struct simulation *run);
/* Reverts or restores the server's flipped bits, so that a checker can read the intact files. No
 * event may run in between. */
void metadata_damage_hide(const struct server *server, bool hidden);
/* Returns the path of a file that the server still has to repair, or NULL. */
const char *metadata_damage_remaining(const struct server *server);
