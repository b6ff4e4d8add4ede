/* Finds a partition that receives far more records than the rest of its topic, and a large part of
 * the cluster's. That usually means a hot key. It is no health problem unless a group falls behind.
 */
#pragma once

#include "console/core/health/condition_causes.h"

/* Returns the busiest such partition, or NULL. */
const struct model_partition *hot_partition_find(const struct model *m);
/* Fills `what` and `symptoms` of a zeroed cause. */
void hot_partition_describe(const struct model *m, const struct model_partition *p,
                            struct model_cause *out);
