/* What the feature adds to the pages of a topic and a group. */
#pragma once

#include "console/core/snapshot/past.h"
#include "console/core/views/view.h"

extern const struct view_extension past_in_group, past_in_flow, past_in_partitions;
extern const struct field_table past_topic_fields, past_group_fields;

/* Returns the topic that the view describes as a whole, or NULL. */
const struct model_topic *past_shown_topic(const struct view *v);
/* Adds a line for the last day, and others for a silence or for the stalls. */
void past_describe_topic(const struct view *v, struct view_head *h);
void past_describe_group(const struct view *v, struct view_head *h);
/* Writes "03:10", with the date if that is not the one of `now_ms`. */
char *past_format_time(int64_t at_ms, int64_t now_ms, char out[TEXT_MAX]);
