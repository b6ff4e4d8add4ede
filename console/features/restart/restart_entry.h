/* Keeps a rolling restart in the change journal (change_journal.h), so that it can be resumed: one
 * note has the plan, and one follows for each change of a node's state.
 *
 * Two lock files for each cluster are in the same directory. The console holds one for the whole
 * run. The operator's command holds the other, and may outlive the console. */
#pragma once

#include "console/features/restart/restart_plan.h"

struct change_journal;
struct change_entry;

#define RESTART_ENTRY_KIND "restart"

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
/* Fills the zeroed `plan` from the entry's notes. Returns ERR_CORRUPT if they have no plan. */
enum err restart_entry_read(const struct change_entry *entry, struct restart_plan *plan,
                            struct err_text *text);
