/* Finds the groups that cannot fetch or commit because of a failure in the cluster. Their consumers
 * are not at fault, so they are reported together, under that failure. */
#pragma once

#include "common/base/prelude.h"

struct model;
struct model_group;
struct model_partition;

/* Returns the index of the first assigned partition that the group cannot fetch, or -1. */
int group_find_unreadable(const struct model *m, const struct model_group *g);
/* Returns the partition whose failure blocks a group that is in an outage: one that it consumes, or
 * the one that stores its offsets. Returns NULL if ACLs hide that partition. */
const struct model_partition *group_find_blocking_partition(const struct model *m,
                                                            const struct model_group *g);
/* Sets in_outage of each group that cannot fetch or commit because of a failure in the cluster. */
void group_flag_outages(struct model *draft);
