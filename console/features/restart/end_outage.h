/* Ends an abandoned restart or retirement without running a command. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/snapshot/planned_outages.h"

/* `mark` is an abandoned mark of `m`. Returns an exit status of action_runner.h. */
int end_outage_run(const struct options *o, const struct model *m,
                   const struct planned_outage *mark);
