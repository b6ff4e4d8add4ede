/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* set_aside_purge.c */
extern const struct action_ops action_set_aside_purge;
