/* The functions with which the poll scheduler (poller.c) sends the core's requests. */
#pragma once

#include "console/core/poller/extension.h"

/* Sends the requests for one stage of a poll (see poller.h) and counts them in p->outstanding. */
void poll_stage_begin(struct poll *p, enum stage stage);
bool poll_wants_links(const struct poll *p);
/* Calls `request` for each broker for which poll_can_call() holds. */
void poll_each_broker(struct poll *p, void (*request)(struct poll *p, int32_t broker));

/* Returns how many partitions each rotation may give a turn in this poll. */
int64_t poll_budget(const struct poll *p);

/* See poll_offsets.c. The selection holds until the poll ends. */
void poll_select_partitions(struct poll *p);
void poll_request_log_ends(struct poll *p, bool leaders);
void poll_request_watermarks(struct poll *p);
/* See poll_groups.c. */
void poll_request_group_list(struct poll *p);
void poll_request_groups(struct poll *p);
bool poll_group_has_priority(const struct poll *p, const struct model_group *g);
/* Returns true for a command that needs no groups but those that its scope names. */
bool poll_samples_only_named_groups(const struct poll *p);
/* See poll_statistics.c. poll_statistics_confirm() evaluates the responses of all brokers. */
void poll_request_statistics(struct poll *p);
void poll_request_controller_conditions(struct poll *p);
void poll_statistics_confirm(struct poll *p);
/* Makes the next poll read all statistics again. */
void poll_statistics_restart(struct poll *p);
/* Calls trends_update() at the end of a poll, the first time with the brokers' recent samples. */
void poll_update_trends(struct poll *p, struct model *draft);
void poll_statistics_free(struct statistics_poll *s);
/* Returns true if the brokers have confirmed that a category has not changed since it was read. */
bool poll_is_unchanged(const struct poll *p, enum model_part_id part);
/* Returns true if the scope needs this broker's log directories in detail and up to date. */
bool poll_watches_log_dirs(const struct poll *p, int32_t broker);

/* These send DescribeConfigs or DescribeLogDirs requests if that data is due for a refresh. */
void poll_request_configs(struct poll *p);
void poll_request_settings(struct poll *p);
void poll_request_log_dirs(struct poll *p);
void poll_request_tiering(struct poll *p); /* Follows the configs and the log directories. */
/* Optional requests (poll_partition_details.c) for eligible leader replicas and the sizes of
 * replicas being reassigned. */
void poll_request_eligible(struct poll *p);
void poll_request_reassignment_sizes(struct poll *p);
/* Requests all configs of a broker, and ignores a failure. */
void poll_request_broker_configs(struct poll *p, int32_t broker,
                                 void (*handler)(struct call *c, const void *response));
/* See poll_probes.c. */
void poll_send_probes(struct poll *p);
void poll_send_first_probes(struct poll *p);
void poll_note_overdue_requests(struct poll *p);
void poll_note_connect_errors(struct poll *p);
void poll_probe_fenced_brokers(struct poll *p);
void poll_free_probes(struct poll *p);
/* See poll_refusals.c. These choose the client and may replace the request; decide whether to send
 * it again; and turn a refusal into ERR_UNSUPPORTED or a response with an authorization error. */
struct admin_client *poll_route_call(struct call *c, struct client_request *request);
bool poll_should_repeat(struct call *c, const struct client_result *result);
struct client_result poll_review_result(struct call *c, const struct client_result *result);
/* Returns the body of an ApiVersions request, which also stands in for a refused one. */
struct api_versions_request poll_versions_request(void);
/* Requests the set-aside items if the scope has them, and otherwise their totals now and then. */
void poll_request_set_aside(struct poll *p);
/* See poll_security.c. */
extern const struct describe_acls_request poll_all_acls;
void poll_request_security(struct poll *p);
void poll_read_identities(struct poll *p);
/* See poll_backlog.c and poll_controller.c. */
void poll_request_backlogs(struct poll *p);
void poll_request_from_controller(struct poll *p);
void poll_detect_quorum_loss(struct poll *p);
void poll_review_healing(struct poll *p); /* Drops a report that is no longer refreshed. */
/* See poll_transactions.c. */
void poll_request_transactions(struct poll *p, enum stage stage);
void poll_finish_transactions(struct poll *p);
int64_t poll_partition_count(const struct poll *p);
/* Returns scope.only_topic, or NULL after poll_read_all_topics(). */
const char *poll_only_topic(const struct poll *p);

/* Marks a category as failed in this poll, unless it has an error already. Copies `text`. */
void poll_note_failure(struct poll *p, enum model_part_id part, const char *text);
/* Counts a request that does not use poll_call_send() towards the rate limit. */
void poll_count_request(struct poll *p, int32_t broker);
/* Sends DescribeCluster instead of Metadata when bootstrapped from controllers (KIP-919). */
void poll_request_controllers(struct poll *p);
