/* wants: what a screen, and the action open on it, need to know of the cluster. */
#ifndef CONSOLE_APP_POLL_SCOPE_H
#define CONSOLE_APP_POLL_SCOPE_H

#include "console/cluster/poller.h"
#include "console/ui/ui.h"

/* Of a screen of `rows` lines; the visible ones count. Free it, or hand it to poll_set_want. */
struct poll_want wants_of(const struct ui *ui, int rows);
/* Where the logs of the record's partitions begin and end. NULL is allowed. */
void wants_add_rows(const struct action_record *r, struct poll_want *want);

#endif
