/* The section STATISTICS_PAST of DescribeStatistics, which is requested alone. */
#pragma once

struct request;

void statistics_describe_past(struct request *request);
