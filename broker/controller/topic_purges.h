/* The controller's part of `topic purge`, whose state is in STORED_TOPIC_PURGES. */
#pragma once

#include "broker/controller/controller_internal.h"

/* Handles an AlterDeletedTopic request that has `purge` set. */
void topic_purges_begin(struct controller *controller, struct api_call *call,
                        struct record_list *records);
/* Stores the report of a BrokerHeartbeat request whose broker epoch is current. */
void topic_purges_on_heartbeat(struct controller *controller, const struct api_call *call,
                               struct record_list *records);
/* Adds the unfinished purges to a ListDeletedTopics response, which must have the capacity. */
void topic_purges_list(struct controller *controller, struct api_call *call);
