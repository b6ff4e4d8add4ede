#include "console/term/layout.h"

static int total_cells(const struct table *t)
{
    int total = 0;
    for (int c = 0; c < t->column_count; c++) {
        total += t->widths[c] > 0 ? t->widths[c] + LAYOUT_GAP_CELLS : 0;
    }
    return total > 0 ? total - LAYOUT_GAP_CELLS : 0;
}

/* A number is shown whole or not at all. */
static int spare_cells(const struct table *t, int c)
{
    return t->columns[c].align == TEXT_RIGHT ? 0 : t->widths[c] - t->columns[c].min_cells;
}

/* What it takes while others need room, too. */
static int fair_cells(const struct table *t, int c)
{
    int max = t->columns[c].max_cells;
    return max > 0 && t->widest[c] > max ? max : t->widest[c];
}

/* Takes away what does not fit: first columns of rank 5 and more, then width, then other columns.
 */
static bool give_way(struct table *t, int excess)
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

/* What is left over goes to whoever lacks most, cell by cell. */
static void share_room(struct table *t, int columns, int (*wanted)(const struct table *t, int c))
{
    for (int room = columns - total_cells(t); room > 0; room--) {
        int most = -1;
        int lacks = 0;
        for (int c = 0; c < t->column_count; c++) {
            if (t->widths[c] > 0 && wanted(t, c) - t->widths[c] > lacks) {
                lacks = wanted(t, c) - t->widths[c];
                most = c;
            }
        }
        if (most < 0) {
            return;
        }
        t->widths[most]++;
    }
}

static int all_cells(const struct table *t, int c)
{
    return t->widest[c];
}

/* Those that did not fit take the place of those that did, beside the first two. */
static void swap_columns(struct table *t, int columns)
{
    for (int c = 2; c < t->column_count; c++) {
        t->widths[c] = t->widths[c] == 0 ? fair_cells(t, c) : 0;
    }
    for (int excess = 0; (excess = total_cells(t) - columns) > 0 && give_way(t, excess);) {
    }
}

void layout_columns(struct table *t, int columns)
{
    for (int c = 0; c < t->column_count; c++) {
        t->widths[c] = fair_cells(t, c);
    }
    for (int excess = 0; (excess = total_cells(t) - columns) > 0;) {
        if (!give_way(t, excess)) {
            return;
        }
    }
    if (t->others) {
        swap_columns(t, columns);
    }
    share_room(t, columns, fair_cells);
    share_room(t, columns, all_cells);
}
