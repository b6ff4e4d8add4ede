/* Evaluates a group's status and consume rate on one partition from its recent samples. */
#ifndef CONSOLE_MODEL_GROUP_PROGRESS_H
#define CONSOLE_MODEL_GROUP_PROGRESS_H

#include "console/model/model.h"
#include "console/model/time_series.h"

/* Sets o->progress and o->rate_milli. `commits` and `lags` must have samples at the same times, the
 * last of which is the current state of `o`. */
void group_progress_update(const struct model_group *g, struct model_offset *o,
                           const struct time_series *commits, const struct time_series *lags);

#endif
