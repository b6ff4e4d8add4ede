/* Finds the groups that cannot fetch or commit because of a failure in the cluster. Their consumers
 * are not at fault, so they are reported together, under that failure. */
#pragma once

#include "common/base/prelude.h"

struct model;

/* Sets in_outage of each group that cannot fetch or commit because of a failure in the cluster. */
void group_flag_outages(struct model *draft);
