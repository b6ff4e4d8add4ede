/* `backup list` and `topic list --deleted`, whose data is not part of a snapshot. They return the
 * exit status: 0, 1 if the backup has a problem, or 3 if nothing could be listed. */
#pragma once

#include "console/core/app/options.h"

int backup_list_run(const struct options *o);
int backup_list_deleted_topics(const struct options *o);
/* `user list --blocked` returns 1 if a node has not confirmed the list. */
int backup_list_blocked_users(const struct options *o);
