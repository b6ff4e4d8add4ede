/* Decides which table columns fit on the screen and how wide they are. */
#pragma once

#include "common/base/prelude.h"

struct retained_width;
struct table;

enum {
    LAYOUT_GAP_CELLS = 2,
    LAYOUT_LEGIBLE_CELLS = 20, /* Shorter names are shortened only as a last resort. */
    LAYOUT_RETAIN_MS = 10000
};

/* Chooses each column's display width (t->widths) from the width of its content (t->content), so
 * that the table fits a terminal that is `columns` characters wide. */
void layout_columns(struct table *t, int columns);
/* Hides columns of at least `min_rank`, highest rank first, until the table fits. */
void layout_hide_columns(struct table *t, int columns, int min_rank);
/* Records that the content is `cells` wide. The retained width grows at once, but shrinks only
 * after the content has been narrower for LAYOUT_RETAIN_MS, so that a changing value moves no
 * columns. */
void layout_retain_width(struct retained_width *w, int cells, int64_t now_ms);
/* Returns true if column `c` is shown whenever there is room; see enum column_use. */
bool layout_is_default_column(const struct table *t, int c);
