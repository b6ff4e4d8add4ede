/* Setting clock.confirmed.time.ms, which tells the nodes that doubt their clocks what time it is.
 */
#pragma once

#include "console/core/engine/action_ops.h"
#include "console/features/settings/config_list.h"

/* These two do nothing unless the change sets that config. */
void confirmed_time_poll_scope(const struct config_list *list, struct poll_scope *scope);
void confirmed_time_review(struct action_plan *plan);
/* An `advance` operation that waits until the nodes have accepted the time. */
enum batch_step confirmed_time_await(struct action *a, const struct model *m, char why[TEXT_MAX]);
