/* `backup list`, whose data is not part of a snapshot. */
#pragma once

#include "console/core/app/options.h"

/* Returns the exit status: 0, 1 if the backup has a problem, or 3 if nothing could be listed. */
int backup_list_run(const struct options *o);
