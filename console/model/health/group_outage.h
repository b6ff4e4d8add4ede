/* Finds the groups that cannot fetch or commit because of a failure in the cluster. Their consumers
 * are not at fault, so they are reported together, under that failure. */
#pragma once

#include "common/base/prelude.h"

struct model;
struct model_group;

/* Returns the index of the first assigned partition that the group cannot fetch, or -1. */
int group_find_unreadable(const struct model *m, const struct model_group *g);
/* Sets in_outage of each group that cannot fetch or commit because of a failure in the cluster. */
void group_flag_outages(struct model *draft);
