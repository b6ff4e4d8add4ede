/* Checks that no segment checkpoint claims too much: the disk, and not only the page cache, has
 * its last batch in the recorded place. Recovery would usually reject such a checkpoint, so no
 * other checker would notice it. */
#pragma once

#include "tests/sim/simulation.h"

/* For a server whose process has ended. */
void segment_checkpoint_bytes_check(struct server *server);
