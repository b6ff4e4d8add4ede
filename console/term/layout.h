/* layout: which columns of a table fit, and how wide they are. */
#ifndef CONSOLE_TERM_LAYOUT_H
#define CONSOLE_TERM_LAYOUT_H

#include "console/term/table.h"

enum { LAYOUT_GAP_CELLS = 2 };

/* From t->widest makes t->widths, for so many columns of the screen. */
void layout_columns(struct table *t, int columns);

#endif
