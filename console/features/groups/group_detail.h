/* What the views of one group share. */
#pragma once

#include "common/base/prelude.h"
#include "console/base/text_format.h"
#include "console/core/snapshot/topic_usage.h"

struct cell;
struct column;
struct json_t;
struct view;
struct view_head;

enum { GROUP_DETAIL_PARTS = 1u << MODEL_CLUSTER | 1u << MODEL_GROUPS | 1u << MODEL_MEMBERS };
/* The members of view_ops that those views share. In a head line, a topic's name may fill a row. */
#define GROUP_DETAIL_VIEW                                                                          \
    .object = &object_group, .parts = GROUP_DETAIL_PARTS, .rows_from = MODEL_GROUPS,               \
    .head = group_detail_head, .head_rows = 7
/* Their CSV has the elements of one array of the group's JSON. */
#define GROUP_DETAIL_LISTING(table, key, ...)                                                      \
    LISTING(.needs = NEEDS_GROUPS, .json = group_detail_json, .csv_fields = &table##_fields,       \
            .csv_lists = {key}, __VA_ARGS__)

/* Returns the group that is open in `v`, or NULL. */
const struct model_group *group_detail_selected(const struct view *v);
/* A `head` operation: the group's state, and its most serious problem. */
void group_detail_head(const struct view *v, struct view_head *h);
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

/* Returns an array with the group, or an empty one. */
struct json_t *group_detail_json(const struct view *v);
/* An `exit_status` operation. An empty table must not pass for "the group has none". */
int group_detail_require_members(const struct view *v);
