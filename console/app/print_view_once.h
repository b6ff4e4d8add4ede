/* Implements --once: polls the cluster once and prints one view, such as the list of topics. */
#ifndef CONSOLE_APP_PRINT_VIEW_ONCE_H
#define CONSOLE_APP_PRINT_VIEW_ONCE_H

#include "console/app/options.h"
#include "console/cluster/poller.h"

enum { ONCE_ERROR_BYTES = 700 };

/* Returns the exit status: 0 on success, 1 if the output cannot be written, 2 for invalid
 * arguments, or 3 if the cluster did not respond in time or the named object does not exist. */
int print_snapshot_run(const struct options *o);

/* Polls the cluster until `is_sufficient` returns true for the result, or until o->timeout_ms
 * expires. If `is_sufficient` is NULL, polls once. `scope` selects the data to fetch; this function
 * takes ownership of it.
 *
 * Normally returns 0 and stores the latest cluster state in *m, which the caller must release. If
 * nothing could be fetched, *m is NULL and `why` holds the error. If the bootstrap addresses are
 * invalid, prints an error and returns 2. */
int poll_snapshot_once(const struct options *o, struct poll_scope *scope,
                       bool (*is_sufficient)(const struct model *m), const struct model **m,
                       char why[ONCE_ERROR_BYTES]);

#endif
