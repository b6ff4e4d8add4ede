/* Turns committed metadata into events: one for each batch, kind and broker. All nodes therefore
 * derive the same events, under any controller, and a reader can remove the copies. */
#pragma once

#include "broker/history/node_history.h"
#include "broker/metadata/image.h"

/* *has_caught_up is false while the node replays metadata. Both must outlive the observer.
 * `incarnation_id` is that with which this process registers. */
struct image_observer *metadata_events_new(struct node_history *history, const bool *has_caught_up,
                                           struct uuid incarnation_id);
void metadata_events_free(struct image_observer *observer); /* Accepts NULL. */
/* Returns the highest broker epoch of an earlier run of this node in the metadata so far, or -1. */
int64_t metadata_events_earlier_broker_epoch(struct image_observer *observer);
/* A snapshot hides the changes before it, but still shows this broker's unclean elections. */
void metadata_events_on_snapshot(struct image_observer *observer, const struct image *image);
