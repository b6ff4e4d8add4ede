/* Applies the broker section of a DescribeStatistics response. Its counters are cumulative, so
 * rates and latencies are their change over a window of 5 to 10 seconds. */
#pragma once

#include "common/base/prelude.h"

struct describe_statistics_response;
struct model;
struct model_broker;

/* Updates the broker's status (broker_status.h) from r->broker, which must not be NULL. */
void apply_broker_statistics(struct model *draft, struct model_broker *b,
                             const struct describe_statistics_response *r, int64_t now_ms);
