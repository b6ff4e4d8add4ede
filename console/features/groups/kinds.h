/* The kinds of action of this feature, grouped by the file that defines them. */
#pragma once

#include "console/core/engine/action_ops.h"

/* group_delete.c */
extern const struct action_ops action_group_delete;

/* group_remove_member.c */
extern const struct action_ops action_group_remove_member;

/* group_skip.c */
extern const struct action_ops action_group_skip;

/* reset_groups.c */
extern const struct action_ops action_reset_groups;
extern const struct action_ops action_reset_matching;
extern const struct action_ops action_reset_file;

/* reset_offsets.c */
extern const struct action_ops action_reset;
extern const struct action_ops action_create_share_group;
