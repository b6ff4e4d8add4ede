/* Implements --once: polls the cluster once and prints one view, such as the list of topics. */
#ifndef CONSOLE_APP_PRINT_VIEW_ONCE_H
#define CONSOLE_APP_PRINT_VIEW_ONCE_H

#include "console/app/options.h"
#include "console/cluster/poller.h"

enum { ONCE_ERROR_BYTES = 700 };

/* Returns the exit status: 0 on success, 1 if the output cannot be written, 2 for invalid
 * arguments, or 3 if the cluster did not respond in time or the named object does not exist. */
int print_snapshot_run(const struct options *o);

/* Polls the cluster until `is_sufficient` accepts a snapshot (NULL accepts the first) or
 * o->timeout_ms expires. Takes ownership of `scope`.
 *
 * Returns 0 and sets *m to the latest snapshot, which the caller must release, or to NULL with an
 * error message in `why`. Returns 2 after printing an error if the bootstrap addresses are
 * invalid. */
int poll_snapshot_once(const struct options *o, struct poll_scope *scope,
                       bool (*is_sufficient)(const struct model *m), const struct model **m,
                       char why[ONCE_ERROR_BYTES]);

#endif
