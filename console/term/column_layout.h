/* Decides which table columns fit on the screen and how wide they are. */
#ifndef CONSOLE_TERM_COLUMN_LAYOUT_H
#define CONSOLE_TERM_COLUMN_LAYOUT_H

#include "console/term/table.h"

enum { LAYOUT_GAP_CELLS = 2 };

/* Computes t->widths from t->widest for a screen that is `columns` cells wide. */
void layout_columns(struct table *t, int columns);

#endif
