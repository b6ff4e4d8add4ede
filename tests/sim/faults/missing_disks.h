/* The faults of an operator's mistake in fstab: a server boots without some or all of its disks,
 * or all controllers do and form a new quorum. The disks return later, with their data. */
#pragma once

#include "tests/sim/simulation.h"

#define SERVER_STATE_FILE "/formatted-log-dirs" /* log.dirs.state.file, outside the data disks */

/* Injects these faults until the fault phase ends. */
void missing_disks_begin(struct simulation *run);
/* Returns true if `path` is on a disk that the server lacks at the moment. */
bool missing_disks_is_unmounted(const struct server *server, const char *path);
/* Stops the process that runs in the server's place, if there is one. */
void missing_disks_stop_substitute(struct server *server);
