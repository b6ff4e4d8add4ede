/* The order in which a preview lists the partitions whose replicas or leaders move. */
#pragma once

#include "console/core/engine/action.h"

/* Sets plan->listed and the rows' rates, so that the busiest partitions come first. Without rates,
 * as in a shell, those with the most records do. If the plan has a notice, up to three skipped rows
 * precede them. The order of execution does not change, and
 * neither do plans of other phases. */
void preview_order_sort(struct action_plan *plan, const struct model *m);
