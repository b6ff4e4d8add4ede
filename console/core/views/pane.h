/* What the panes below the views' tables share. A pane is a view_ops.pane. */
#pragma once

#include "console/core/views/view.h"

enum { PANE_MIN_TABLE_ROWS = 5 }; /* A pane leaves the table this many rows. */

/* Shows the view that Enter opens, which must need only data that is polled already. */
view_pane pane_opened_view;
/* Shows the second column in full, if the table truncates it. */
view_pane pane_full_value;

/* Returns the last `rows` rows of `body`. */
struct area pane_bottom_rows(struct area body, int rows);
/* Returns the top of the last `rows` rows of `body`, as high as a pane that needs `wanted` rows. */
struct area pane_fitted_rows(struct area body, int rows, int wanted);
/* Returns the rows that the table does not need, or a third of a tall window, or 0 if too few. */
int pane_spare_rows(const struct view *v, struct area body);
/* Shows another view in the last `rows` rows of `body`, and returns `rows`. */
int pane_draw_preview(const struct view *v, const struct view_target *to, struct screen *s,
                      struct area body, int rows);
