/* What the preview and the outcome of any action say about the leaders that it replaces. */
#pragma once

#include "console/core/engine/action.h"

/* The lines of the preview. Each is empty if it does not apply. */
struct leader_moves_text {
    char method[TEXT_MAX];  /* A handover, or an ordinary election with its cause and its cost. */
    char warning[TEXT_MAX]; /* The drawbacks and the lag of the new leaders. */
    bool is_routine;        /* The method is a handover, and no follower will suffer from it. */
};

/* Describes the plan's changes of leader, and sets its members that concern handovers. */
struct leader_moves_text leader_moves_review(struct action_plan *plan,
                                             const struct action_spec *spec, const struct model *m);
/* If the last request has failed to replace a leader, sets a->advice to what is left half done, and
 * to the command that forces the election. */
void leader_moves_advise(struct action *a);
