/* The part of the view of one partition that the detail pane uses too. */
#pragma once

#include "common/base/prelude.h"
#include "console/core/term/screen.h"

struct view;

/* Draws the keys and the replicas of VIEW_PARTITION at the bottom of `body`. Returns the number of
 * rows used. */
int partition_draw_details(const struct view *v, struct screen *s, struct area body);
/* Prints the most frequent keys. v->keys must be set. */
void partition_print_keys(const struct view *v, FILE *to);
