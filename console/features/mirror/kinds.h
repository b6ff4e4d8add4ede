/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* mirror_failover.c. An argument may list several names or patterns, separated by commas. */
extern const struct action_ops action_mirror_failover;
extern const struct action_ops action_mirror_promote;
