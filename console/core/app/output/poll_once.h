/* Polls the cluster for a shell command, on a loop of its own: until a snapshot says enough, or for
 * --watch. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/poller/poller.h"

enum { ONCE_ERROR_BYTES = 700 };

/* Returns how long polling should last in total, given the latest result. 0 ends it at once. */
typedef int64_t once_duration(const struct options *o, const struct model *m);

/* Polls the cluster for as long as `duration_ms` requires, or once if it is NULL. Gives up if no
 * poll succeeds within o->timeout_ms. `scope` selects the data to fetch; this function takes
 * ownership of it.
 *
 * Normally returns 0 and stores the latest cluster state in *m, which the caller must release. If
 * nothing could be fetched, *m is NULL and `why` holds the error. If the bootstrap addresses are
 * invalid, prints an error and returns 2. */
int poll_snapshot_once(const struct options *o, struct poll_scope *scope,
                       once_duration *duration_ms, const struct model **m,
                       char why[ONCE_ERROR_BYTES]);

/* Like poll_snapshot_once(), but also prints the error and returns 3 if nothing was fetched. */
int poll_once_or_report(const struct options *o, struct poll_scope *scope,
                        once_duration *duration_ms, const struct model **m);

/* Prints a snapshot, and returns false to end the command. */
typedef bool once_printer(void *ctx, const struct model *m);

/* Passes each snapshot to `print`. Returns 0 once that has ended the command. Otherwise it prints
 * an error, and returns 2 for invalid addresses or 3 if the cluster cannot be polled. */
int poll_once_watch(const struct options *o, struct poll_scope *scope, once_printer *print,
                    void *ctx);
