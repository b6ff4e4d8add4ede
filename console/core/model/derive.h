/* Completes a draft after a poll. console/ARCHITECTURE.md describes the folders below this one.
 *
 * The poller applies the responses to a draft, and then calls model_derive(), trends_update()
 * (rate_and_lag_trends.h) and model_freeze(). */
#pragma once

#include "console/core/snapshot/model.h"

/* Recomputes derived values such as lag and per-broker totals. */
void model_derive(struct model *draft);
/* Computes a group's lag from the partitions' latest offsets, which must have been read just after
 * the group's committed offsets. */
void model_update_lag(const struct model *draft, struct model_group *g);
/* Makes the cluster snapshot immutable so that it can be shared. Calls model_derive() first if
 * necessary. */
void model_freeze(struct model *draft);
/* Sets the time lag of `o` as of `now_ms`. `passed_ms` is when the high watermark passed its
 * position, or MODEL_UNKNOWN. */
void model_set_time_lag(struct model_offset *o, int64_t passed_ms, int64_t now_ms);
