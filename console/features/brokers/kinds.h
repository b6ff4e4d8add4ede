/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* broker_drain.c */
extern const struct action_ops action_drain;

/* broker_evacuate.c */
extern const struct action_ops action_evacuate;
/* Its undo leaves the broker the mark that it had before. */
extern const struct action_ops action_evacuate_keeping_mark;
extern const struct action_ops action_transfer_leaders;

/* broker_fill.c */
extern const struct action_ops action_spread;

/* broker_restore.c */
extern const struct action_ops action_restore;

/* broker_unregister.c */
extern const struct action_ops action_unregister;

/* evacuation.c */
extern const struct action_ops action_return_leaders;
