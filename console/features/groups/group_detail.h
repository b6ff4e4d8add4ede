/* What the views of one group share. */
#pragma once

#include "common/base/prelude.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/topic_usage.h"

struct cell;
struct column;
struct view;
struct view_head;

enum { GROUP_DETAIL_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS };

/* Returns the group that is open in `v`, or NULL. */
const struct model_group *group_detail_selected(const struct view *v);
/* A `head` operation: the group's state, and its most serious problem. */
void group_detail_head(const struct view *v, struct view_head *h);
/* Appends the group's state, members and lag. */
void group_detail_summarize(const struct model_group *g, char out[TEXT_MAX]);
/* Adds the group's diagnosis and its remedy, if there are any. */
void group_detail_explain(const struct model *m, const struct model_group *g, struct view_head *h);
/* Shows the group's status, unless its problem is in another topic. */
void group_detail_topic_status(struct cell *c, const struct model *m,
                               const struct topic_progress *p);
/* Shows the member's client id, and whether a rebalance waits for it. */
void group_detail_client(struct cell *c, const struct model_group *g,
                         const struct model_member *member);
/* Gives the view the columns for its group's type. Call it from load(). */
void group_detail_set_columns(struct view *v, const struct column *of_type, int count);
bool group_detail_has_several_topics(const struct model_group *g);
