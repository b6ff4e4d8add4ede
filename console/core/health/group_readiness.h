/* Finds the obstacle, if any, that keeps a share or streams group from getting work. */
#pragma once

#include "console/core/snapshot/groups/group_obstacle.h"

/* Sets g->obstacle. Sets g->progress to MODEL_NOT_READY if the group has members, and the obstacle
 * is not one that a starting group passes within GROUP_MIN_OBSERVED_MS. */
void group_obstacle_update(struct model *draft, struct model_group *g);
/* Returns true if more samples will show whether the group's obstacle lasts. */
bool group_obstacle_is_undecided(const struct model_group *g);
