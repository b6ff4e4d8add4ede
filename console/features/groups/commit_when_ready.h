/* Commits offsets for a group that has consumers, at a moment when none of them can overwrite the
 * offsets: while a Barnabas coordinator has paused the group, or else while the group is empty. */
#pragma once

#include "console/core/snapshot/groups/group_type.h"

struct action;
struct admin_request;

struct commit_when_ready {
    enum group_type_id type; /* Not GROUP_SHARE. */
    bool may_pause;          /* Otherwise the step waits until the consumers stop. */
    /* The members' last commits may move an offset towards the row's `after`. */
    bool accepts_progress;
    /* An offset that the row advances stays where it is if the group has passed `after` itself. */
    bool only_advances;
    const char *refusal;      /* Begins the headline of a failure, as in "Not reset". Static. */
    const char *earlier_work; /* A sanitized sentence for the progress and for each failure. */
};

/* Runs the step `r` of `a`, for the action's group. The rows are sorted by topic and partition.
 * Each offset must still be its row's `before`, unless the row has `rewrites`. `earlier_work` must
 * outlive the step. */
void commit_when_ready_start(struct admin_request *r, const struct action *a,
                             const struct commit_when_ready *options);
