/* Decides which table columns fit on the screen and how wide they are. */
#ifndef CONSOLE_TERM_COLUMN_LAYOUT_H
#define CONSOLE_TERM_COLUMN_LAYOUT_H

#include "console/term/table.h"

enum { LAYOUT_GAP_CELLS = 2 };

/* Chooses each column's display width (t->widths) from the width of its content (t->widest), so
 * that the table fits a terminal that is `columns` characters wide. */
void layout_columns(struct table *t, int columns);

#endif
