/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* change_undo.c */
extern const struct action_ops action_undo;
extern const struct action_ops action_resume;
