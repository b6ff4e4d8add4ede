/* The section of the topics view that `mirror list` shows, and the lines about a mirror topic. */
#pragma once

#include "console/core/views/view.h"

/* Returns true if the topics view `v` lists only mirror topics, with the columns of the section. */
bool mirrors_are_listed(const struct view *v);
/* These implement view_ops.head and view_ops.exit_status of the topics view. */
void mirrors_add_head(const struct view *v, struct view_head *out);
int mirrors_exit_status(const struct view *v);
/* Adds the source, state, lag and message of `t`, unless it is NULL or no mirror topic. */
void mirrors_describe_topic(const struct model *m, const struct model_topic *t,
                            struct view_head *out);
