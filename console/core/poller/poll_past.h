/* Reads what the brokers remember of topics and groups (snapshot/past.h).
 *
 * With poll_scope.past or all of POLL_MONITORED_PARTS, the overview is requested in
 * STAGE_STATISTICS, and is in the draft from STAGE_LEADERS on. The details follow in
 * STAGE_FOLLOWERS. Between two reads, snapshots share the last result. */
#pragma once

#include "console/core/poller/responses/polling.h"

struct poll_scope;

/* Adds a topic to the details of this poll, up to ACTIVITY_NAMES_MAX. Call it in STAGE_LEADERS of
 * every poll that needs the topic. */
void poll_past_want_topic(struct poll *p, const struct model_topic *t);

/* The rest is for the poller. */
void poll_past_begin_stage(struct poll *p, enum stage stage);
/* Ends the reads in progress, and gives the draft the latest results. */
void poll_past_publish(struct poll *p);
/* Returns true if the scope shows an object whose details have not been requested. */
bool poll_past_lacks_details(const struct poll *p, const struct poll_scope *scope);
void poll_past_free(struct poll *p);
