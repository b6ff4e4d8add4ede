/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* alter_healing.c */
extern const struct action_ops action_healing_accept;
extern const struct action_ops action_healing_cancel;
extern const struct action_ops action_healing_pause;
extern const struct action_ops action_healing_resume;
extern const struct action_ops action_begin_maintenance;
extern const struct action_ops action_end_maintenance;
