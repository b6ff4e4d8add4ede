/* What the menu needs of the view of records. */
#pragma once

struct model_group;
struct record_columns;
struct view;

/* Returns the group for which the records of the view's partition can be skipped: the one from
 * which the view was opened, or else the only one that is stalled there. Returns NULL if there is
 * none, and for any other view. */
const struct model_group *messages_find_group(const struct view *v);
/* Replaces the columns of a list of records, or restores the usual ones if `chosen` has none. The
 * caller then reloads the view. */
void messages_set_columns(struct view *v, const struct record_columns *chosen);
