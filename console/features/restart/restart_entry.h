/* Keeps a rolling restart in the change journal (change_journal.h), so that it can be resumed: one
 * note has the plan, and one follows for each change of a node's state.
 *
 * Two lock files for each cluster are in the same directory. The console holds one for the whole
 * run. The operator's command holds the other, and may outlive the console. */
#pragma once

#include "console/features/restart/restart_plan.h"

struct change_journal;
struct change_entry;
struct planned_outage;

#define RESTART_ENTRY_KIND    "restart"
#define RETIREMENT_ENTRY_KIND "retire"
/* The status of a run that a new entry has taken over. */
#define CONTINUED_STATUS "continued by a later run"

enum restart_lock { RESTART_LOCK_RUN, RESTART_LOCK_COMMAND };

/* Each function that returns an error sets `text`. */

/* The lock lasts until *fd and its copies are closed. Returns ERR_BUSY if it is held elsewhere. */
enum err restart_entry_lock(const char *cluster_id, enum restart_lock lock, int *fd,
                            struct err_text *text);
/* Appends the whole plan, which replaces any earlier one. A procedure must be open in `l`. */
enum err restart_entry_write_plan(struct change_journal *l, const struct restart_plan *plan,
                                  struct err_text *text);
enum err restart_entry_write_node(struct change_journal *l, const struct restart_node *node,
                                  struct err_text *text);
/* Shows colleagues how far the restart is. Returns ERR_BUSY if one of them has taken it over. */
enum err restart_entry_share(struct change_journal *l, const struct restart_plan *plan,
                             struct err_text *text);
/* Returns the entry of the run that has set `mark`, or NULL. */
struct change_entry *restart_entry_of_mark(struct change_journal *l,
                                           const struct planned_outage *mark);
/* Ends the entry of an abandoned mark with `status`, if it is unfinished, and reports a failure. */
void restart_entry_close_abandoned(struct change_journal *l, const struct planned_outage *mark,
                                   const char *status);
/* Fills the zeroed `plan` from the entry's notes. Returns ERR_CORRUPT if they have no plan. */
enum err restart_entry_read(const struct change_entry *entry, struct restart_plan *plan,
                            struct err_text *text);
