/* Describes the status of a group in words. */
#pragma once

#include "common/base/prelude.h"
#include "console/model/health/condition_causes.h"

/* Describes the group's worst partition. Returns false if the group has no known problem. */
bool model_group_cause(const struct model_group *g, struct model_cause *out);
/* Returns true if the group raises MODEL_REASON_GROUP_BEHIND. */
bool group_is_behind(const struct model_group *g);
/* Describes up to MODEL_MAX_GROUP_CAUSES groups that have that condition, `r`, and counts the
 * others in one more cause. Returns the number of causes. */
int model_group_causes(const struct model *m, const struct model_reason *r,
                       struct model_cause *out);
/* Format a status for a table cell, such as "ok", "stalled" or "blocked by txn payments-1". They
 * return `out`, or NULL if the status is unknown or stale. */
const char *model_offset_status(const struct model_offset *o, char out[TEXT_MAX]);
const char *model_group_status(const struct model *m, const struct model_group *g,
                               char out[TEXT_MAX]);
/* Returns the partition with the most lag among the *count that have the group's status, or NULL.
 */
const struct model_offset *model_worst_offset(const struct model_group *g, int *count);
/* Returns the offset of a group that an open transaction blocks on `p`, or NULL. */
const struct model_offset *model_blocked_offset(const struct model *m,
                                                const struct model_partition *p);
