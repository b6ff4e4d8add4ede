/* Applies the broker section of a DescribeStatistics response. Its counters are cumulative, so
 * rates and latencies are their change over a window of 5 to 10 seconds. */
#pragma once

#include "common/wire/node_conditions.h"
#include "common/base/prelude.h"

struct describe_statistics_response;
struct model;
struct model_broker;

/* Updates the broker's status (broker_status.h) from r->broker, which must not be NULL. */
void apply_broker_statistics(struct model *draft, struct model_broker *b,
                             const struct describe_statistics_response *r, int64_t now_ms);
/* Updates only which of its log directories are full or hung. */
void apply_blocked_dirs(struct model *draft, struct model_broker *b,
                        const struct describe_statistics_response *r);
/* Replaces the conditions that a broker or controller reports with those of r->broker, which must
 * not be NULL. A certificate counts only if it expires before the Unix time `expires_before_ms`. */
void apply_node_conditions(struct model *draft, int32_t node,
                           const struct describe_statistics_response *r, int64_t expires_before_ms,
                           int64_t now_ms);
/* Adds a report to those that apply_node_conditions() has just set for the node. */
void apply_derived_condition(struct model *draft, int32_t node, enum node_condition id,
                             const char *detail, int64_t now_ms);

struct recent_samples;

/* After apply_broker_statistics(): starts the broker's rates and latencies at the baseline that it
 * has sent, and adds its earlier syncs to `all`. */
void apply_earlier_readings(struct recent_samples *all, struct model *draft, struct model_broker *b,
                            const struct describe_statistics_response *r, int64_t now_ms);
