/* Determines which cluster data the current view and the open action need. */
#ifndef CONSOLE_APP_SELECT_DATA_TO_POLL_H
#define CONSOLE_APP_SELECT_DATA_TO_POLL_H

#include "console/cluster/poller.h"
#include "console/ui/ui.h"

/* Returns the poll scope for the rows visible on a screen of `rows` lines. The caller must free it
 * or pass it to poll_set_scope. */
struct poll_scope poll_scope_for_ui(const struct ui *ui, int rows);
/* Adds the log offsets of a journal entry's partitions to the scope. `r` may be NULL. */
void poll_scope_add_entry(const struct journal_entry *r, struct poll_scope *scope);

#endif
