/* What this feature adds to the screens. feature.c lists it. */
#pragma once

#include "console/core/views/view.h"

struct command_call;
struct object_summary;

extern const struct view_ops view_groups, view_group, view_group_members, view_group_tasks,
    view_group_topology;
extern const struct object_kind object_member;

void groups_summarize(const struct view *v, struct object_summary *out);