/* Moves a broker's leaders away and back during a rolling restart, with the actions of
 * `broker evacuate` and `change undo`. The change journal records them as steps of the restart.
 *
 * Both functions may be repeated after an interruption. On failure they return false and set
 * run->error. */
#pragma once

#include "console/core/app/options.h"
#include "console/features/restart/restart_steps.h"

bool restart_leaders_evacuate(struct restart_run *run, struct restart_node *node,
                              const struct options *o);
/* Sets node->unrestored. */
bool restart_leaders_restore(struct restart_run *run, struct restart_node *node,
                             const struct options *o);
