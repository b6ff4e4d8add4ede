/* Computes the values that need more than one poll of the cluster: rates, trends, time lag,
 * consumer group status and change events.
 *
 * Time lag is how long ago the log ended at the consumer's or follower's current offset. It is
 * interpolated between polls, and unknown if the samples do not go back far enough. */
#pragma once

#include "console/core/snapshot/model.h"

struct recent_samples;
struct trends;

struct trends *trends_new(void);
void trends_free(struct trends *h); /* Accepts NULL. */
/* Adds the offsets in the new cluster snapshot `draft` to the samples, and fills in its rates,
 * trends and time lags. Call model_derive() first. Snapshots must be passed in time order. */
void trends_update(struct trends *h, struct model *draft);
/* Like the first trends_update(), but begins with the brokers' recent samples (backfill.h). */
void trends_update_with_samples(struct trends *h, struct model *draft,
                                struct recent_samples *samples);
/* Returns the memory charged to the samples. It stops growing at half of draft->max_bytes. */
size_t trends_bytes(const struct trends *h);
/* Keeps a reference to the cluster snapshot `m`, so that the next poll's result can be compared
 * with it. */
void trends_keep_snapshot(struct trends *h, const struct model *m);
