/* DescribeHistory and AcknowledgeLosses, two private APIs (common/docs/monitoring.md). */
#pragma once

struct describe_statistics_response_broker;
struct request;

void api_describe_history(struct request *request);
void api_acknowledge_losses(struct request *request);
/* Adds the last sequence, the unacknowledged losses and has_started_calmly to DescribeStatistics.
 */
void api_history_fill_statistics(struct request *request,
                                 struct describe_statistics_response_broker *out);
