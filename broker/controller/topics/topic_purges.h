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
/* Keeps what a later purge must know of a deleted topic's restore. `room` counts down the free rows
 * of STORED_DELETED_BORROWERS. Returns false if there is none, so that the restore's rows must
 * stay. */
bool topic_purges_keep_source(const struct image *image, const struct stored_row *restore,
                              size_t *room, struct record_list *records);
/* Deletes the older half of that table if it is full. */
void topic_purges_prune_sources(const struct image *image, struct record_list *records);
