/* Reads what the brokers remember of topics and groups (snapshot/past.h).
 *
 * With poll_scope.past or all of POLL_MONITORED_PARTS, the overview is requested in
 * STAGE_STATISTICS, and is in the draft from STAGE_LEADERS on. The details follow in
 * STAGE_FOLLOWERS, and are in the draft from the next stage on. Between two reads, snapshots share
 * the last result. */
#pragma once

#include "console/core/poller/responses/polling.h"

/* Adds a topic to the details of this poll, up to ACTIVITY_NAMES_MAX. Call it in STAGE_LEADERS of
 * every poll that needs the topic. */
void poll_past_want_topic(struct poll *p, const struct model_topic *t);

/* A feature_polling.request. */
void poll_past_request(struct poll *p, enum stage stage);
