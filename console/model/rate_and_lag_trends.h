/* Computes the values that need more than one snapshot: rates, trends, time lag, consumer group
 * status and change events. The poller passes in the final draft of each round.
 *
 * Time lag is how long ago the log ended at the reader's current offset. It is interpolated between
 * samples, and unknown if the samples do not go back far enough. */
#ifndef CONSOLE_MODEL_RATE_AND_LAG_TRENDS_H
#define CONSOLE_MODEL_RATE_AND_LAG_TRENDS_H

#include "console/model/model.h"

struct trends;

struct trends *trends_new(void);
void trends_free(struct trends *h); /* Accepts NULL. */
/* Samples `draft` and fills in its trend fields. Call model_derive() first. Snapshot times must not
 * decrease. */
void trends_update(struct trends *h, struct model *draft);
/* Keeps a reference to the frozen snapshot `m`, to compare the next draft with. */
void trends_keep_snapshot(struct trends *h, const struct model *m);

/* Adds an event to `draft` for each change since the snapshot `before`. */
void events_compare(const struct model *before, struct model *draft);

#endif
