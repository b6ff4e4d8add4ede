/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

extern const struct view_ops view_partitions, view_reassignments, view_damage, view_partition,
    view_leaders;
extern const struct object_kind object_damage, object_broker_pair;

void leader_picker_open(struct ui *ui, const struct object *o);
