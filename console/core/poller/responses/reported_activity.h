/* Applies the activity of a group that its coordinator reports with DescribeStatistics. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "console/core/snapshot/model.h"

/* Replaces g->activity. Whatever exceeds the limits of rebalance_trigger.h is dropped, and so are
 * the triggers and awaited members once half of the snapshot's budget is used. */
void reported_activity_apply(struct model *draft, struct model_group *g,
                             const struct describe_statistics_response_activity *from,
                             int64_t now_ms);
/* Drops a report that no coordinator keeps up to date. */
void reported_activity_forget(struct model_group *g);
/* Sets is_awaited of every member. The members and the report arrive in separate responses. */
void reported_activity_flag_members(struct model_group *g);
