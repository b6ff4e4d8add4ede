/* Turns the diagnoses of groups into health lines and table cells. */
#pragma once

#include "common/base/prelude.h"
#include "console/core/health/condition_causes.h"
#include "console/core/health/group_judge.h"

struct ranked_group {
    const struct model_group *group;
    int64_t urgency;
};

/* Returns all m->group_count groups, the most urgent first and then by name. The caller frees it.
 */
struct ranked_group *model_rank_groups(const struct model *m);
/* Describes the group's diagnosis. Returns false if it has none, or is idle without lag. */
bool model_group_cause(const struct model_group *g, struct model_cause *out);
/* These return true if the group raises MODEL_REASON_GROUP_BEHIND, _CATCHING_UP and _IDLE. */
bool group_is_behind(const struct model_group *g);
bool group_is_catching_up(const struct model_group *g);
bool group_is_idle(const struct model_group *g);
/* Describes the most urgent groups that have `r`, one of the first two conditions, and counts the
 * others in one more cause. Returns the number of causes. */
int model_group_causes(const struct model *m, const struct model_reason *r,
                       struct model_cause *out);
/* Format a status for a table cell, such as "ok", "stalled" or "blocked by txn payments-1". They
 * return `out`, or NULL if the status is unknown or stale. */
const char *model_offset_status(const struct model_offset *o, char out[TEXT_MAX]);
const char *model_group_status(const struct model *m, const struct model_group *g,
                               char out[TEXT_MAX]);
/* Returns the offset of a group that an open transaction blocks on `p`, or NULL. */
const struct model_offset *model_blocked_offset(const struct model *m,
                                                const struct model_partition *p);
