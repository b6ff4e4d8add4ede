/* Implements the list and describe commands: polls the cluster once and prints one view, such as
 * the list of topics. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/poller/poller.h"

enum { ONCE_ERROR_BYTES = 700 };

/* Returns the exit status: 0 on success, 1 if the output cannot be written, 2 for invalid
 * arguments, or 3 if the output is incomplete (text/gaps.h) or the named object does not exist. */
int print_view_run(const struct options *o);
/* Looks up a set-aside item and prints its records. The exit status is that of `topic consume`. */
int print_item_records_run(const struct options *o);
/* Prints the health of every cluster in console.ini. Returns 0, 1 if writing fails, or 3 if a
 * cluster did not respond. */
int print_contexts_run(const struct options *o);
/* Makes a view of one topic include its config overrides. Never fails. */
enum err print_view_prepare_details(struct options *o, struct err_text *text);

/* Lets the table of `group list` appear after one poll, unless --sample asks for the status too. */
enum err once_prepare_group_list(struct options *o, struct err_text *text);

/* Returns how long polling should last in total, given the latest result. 0 ends it at once. */
typedef int64_t once_duration(const struct options *o, const struct model *m);

/* Returns the time needed to reach the live screen's conclusions about the quorum and about
 * `group` (NULL for all groups), or 0 if `m` already has them. */
int64_t once_sampling_ms(const struct options *o, const struct model *m, const char *group);
/* Returns the time needed to tell whether the quorum is lost and which links work, or 0 if `m`
 * already shows it. */
int64_t once_quorum_wait_ms(const struct options *o, const struct model *m);
/* Returns the time needed to tell whether a broker is slow, or 0 if `m` already shows it. With
 * `measures_all`, even a broker that has answered the first poll in time is observed further. */
int64_t once_broker_sampling_ms(const struct options *o, const struct model *m, bool measures_all);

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
/* Prints the header lines and the table of a loaded view. */
void print_view_table(struct view *v, FILE *out);
