/* Collects the fields of DescribeStatistics that the schema marks "Recent". It does no I/O. */
#pragma once

#include "common/wire/messages/describe_statistics.h"
#include "console/core/model/recent_samples.h"

/* Adds one page, which has been applied to `draft` and arrived at the Unix time `now_ms`. */
void apply_recent_statistics(struct recent_samples *all, struct model *draft,
                             struct model_broker *b, const struct describe_statistics_response *r,
                             int64_t now_ms);
