/* Diagnoses why a group is behind, from the status of its partitions (group_progress.h), the rates
 * of its members (member_load.h) and its recent rebalances (group_activity.h). */
#pragma once

#include "console/core/snapshot/groups/group_diagnosis.h"

enum {
    GROUP_RESTART_MS = 30000, /* A rebalance or a deployment may take this long. */
    GROUP_IDLE_MS = 3600000,  /* A group is idle after this time without a member or a commit. */
    /* A member that was killed stays for the default session timeout of 45 s, and looks stuck. */
    GROUP_DEAD_MEMBER_MS = 48000
};

/* Stores the diagnosis of every group. */
void group_judge_all(struct model *draft);
/* Returns true if a few more samples may give the group a more exact diagnosis. */
bool group_judge_needs_samples(const struct model_group *g);
/* Returns true if the group has no diagnosis, although a recent commit has left a backlog. */
bool group_judge_has_unexplained_backlog(const struct model_group *g);
/* Returns the partition with the most lag among the *count that have the group's status, or NULL.
 */
const struct model_offset *model_worst_offset(const struct model_group *g, int *count);
