/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct options;

extern const struct view_ops view_set_aside;
extern const struct object_kind object_set_aside;

/* Looks up a set-aside item and prints its records. The exit status is that of `topic consume`. */
int consume_item_run(const struct options *o);
