/* Decides how a reset treats a group whose consumers run, from what its coordinator says. */
#pragma once

#include "console/core/engine/action_ops.h"

enum reset_method {
    RESET_AT_ONCE,     /* One OffsetCommit, which a group with members refuses. */
    RESET_IN_PAUSE,    /* The coordinator pauses the members. */
    RESET_WHEN_STOPPED /* The step waits until the consumers have stopped. */
};

/* Asks the coordinator of spec->group whether it could pause the group. It changes nothing. */
action_query_fn running_group_query;
/* Returns true if the spec has that query, and its answer for this group is still missing. */
bool running_group_awaits_answer(const struct action_spec *spec, const struct model_group *g);
bool running_group_can_pause(const struct action_spec *spec);
/* Returns true if the coordinator knows of consumers that must stop. They need not be members. */
bool running_group_must_stop(const struct action_spec *spec);
/* Returns a topic of the plan with a partition that has no commit and gets none, or NULL. The group
 * must not be paused then. A consumer with auto.offset.reset=latest waits at offset 40 of that
 * partition, offsets 40 to 49 arrive during the pause, and the consumer continues at 50. */
const char *running_group_find_uncommitted(const struct action_plan *plan, const struct model *m,
                                           const struct model_group *g);
/* Writes the notice of a reset that the group's consumers prevent, with the ways out. */
void running_group_refuse(struct action_plan *plan, const struct action_spec *spec,
                          const struct model_group *g);
