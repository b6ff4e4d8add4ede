/* Serves the metrics section of DescribeStatistics, which works without metrics.listener. */
#pragma once

struct request;

/* Scrapes the node and responds. The caller needs ALTER on the cluster, because the metrics name
 * all topics and groups. request->api->ctx is the struct broker. */
void metrics_request_handle(struct request *request);
