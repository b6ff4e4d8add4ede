#include "console/term/column_layout.h"

enum { WIDE_WINDOW_CELLS = 160 };

static int total_cells(const struct table *t)
{
    int total = 0;
    for (int c = 0; c < t->column_count; c++) {
        total += t->widths[c] > 0 ? t->widths[c] + LAYOUT_GAP_CELLS : 0;
    }
    return total > 0 ? total - LAYOUT_GAP_CELLS : 0;
}

/* Returns how far a column can shrink. Right-aligned columns hold numbers and never shrink. */
static int spare_cells(const struct table *t, int c)
{
    return t->columns[c].align == TEXT_RIGHT ? 0 : t->widths[c] - t->columns[c].min_cells;
}

/* Returns the width of a column's content, capped at its max_cells. */
static int capped_width(const struct table *t, int c)
{
    int max = t->columns[c].max_cells;
    return max > 0 && t->widest[c] > max ? max : t->widest[c];
}

/* Hides or shrinks one column of a table that is `excess` characters too wide. Unimportant columns
 * (rank 5 or higher) are hidden first, then columns are shrunk, and finally important ones are
 * hidden. Returns false if the table cannot be narrowed further. */
static bool narrow_table(struct table *t, int excess)
{
    int last = -1;
    int wide = -1;
    for (int c = 0; c < t->column_count; c++) {
        if (t->widths[c] == 0) {
            continue;
        }
        if (t->columns[c].rank > 0 && (last < 0 || t->columns[c].rank >= t->columns[last].rank)) {
            last = c;
        }
        if (spare_cells(t, c) > (wide < 0 ? 0 : spare_cells(t, wide))) {
            wide = c;
        }
    }
    if (last >= 0 && (t->columns[last].rank >= 5 || wide < 0)) {
        t->widths[last] = 0;
        return true;
    }
    if (wide >= 0) {
        int spare = spare_cells(t, wide);
        t->widths[wide] -= spare < excess ? spare : excess;
        return true;
    }
    return false;
}

/* Widens columns to use the remaining screen width. Each extra character goes to the column that is
 * furthest below its desired width. */
static void distribute_spare_width(struct table *t, int columns,
                                   int (*wanted)(const struct table *t, int c))
{
    for (int spare = columns - total_cells(t); spare > 0; spare--) {
        int neediest = -1;
        int shortfall = 0;
        for (int c = 0; c < t->column_count; c++) {
            if (t->widths[c] > 0 && wanted(t, c) - t->widths[c] > shortfall) {
                shortfall = wanted(t, c) - t->widths[c];
                neediest = c;
            }
        }
        if (neediest < 0) {
            return;
        }
        t->widths[neediest]++;
    }
}

static int full_width(const struct table *t, int c)
{
    return t->widest[c];
}

/* Switches a table that is too wide for the screen to its hidden columns, and hides the visible
 * ones. The first two columns stay in place. */
static void swap_columns(struct table *t, int columns)
{
    for (int c = 2; c < t->column_count; c++) {
        t->widths[c] = t->widths[c] == 0 ? capped_width(t, c) : 0;
    }
    for (int excess = 0; (excess = total_cells(t) - columns) > 0 && narrow_table(t, excess);) {
    }
}

/* Spreads the columns over a wide window, but not so far that a row is hard to follow. */
static void widen_gaps(struct table *t, int columns)
{
    enum { MAX_EXTRA_CELLS = 3 };
    int extra = (columns - total_cells(t)) / t->column_count;
    t->gap_cells += extra < 0 ? 0 : extra < MAX_EXTRA_CELLS ? extra : MAX_EXTRA_CELLS;
}

void layout_columns(struct table *t, int columns)
{
    t->gap_cells = LAYOUT_GAP_CELLS;
    for (int c = 0; c < t->column_count; c++) {
        t->widths[c] = capped_width(t, c);
    }
    for (int excess = 0; (excess = total_cells(t) - columns) > 0;) {
        if (!narrow_table(t, excess)) {
            return;
        }
    }
    if (t->swap_columns) {
        swap_columns(t, columns);
    }
    distribute_spare_width(t, columns, capped_width);
    distribute_spare_width(t, columns, full_width);
    if (columns > WIDE_WINDOW_CELLS) {
        widen_gaps(t, columns);
    }
}
