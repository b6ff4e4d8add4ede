/* once: asks the cluster for one snapshot, prints it, and is done. */
#ifndef CONSOLE_APP_PRINT_SNAPSHOT_H
#define CONSOLE_APP_PRINT_SNAPSHOT_H

#include "console/app/options.h"
#include "console/cluster/poller.h"

enum { ONCE_WHY_BYTES = 700 };

/* Returns the exit status: 0, 2 (bad addresses), 3 (no answer in time: one line on stderr). */
int once_run(const struct options *o);

/* Asks the cluster for what is wanted, which is taken over, until a snapshot is `enough` (NULL: the
 * first is), options->timeout_ms at most. 0: `*m` is the newest snapshot (the caller's reference),
 * or NULL when none came, and `why` says so; 2 with a line on stderr: the addresses are wrong. */
int once_ask(const struct options *o, struct poll_want *want, bool (*enough)(const struct model *m),
             const struct model **m, char why[ONCE_WHY_BYTES]);

#endif
