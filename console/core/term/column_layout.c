/* A table that is too wide gives up space in the order of `steps`, least valuable first. Space that
 * remains after the last necessary step goes back in the opposite order. */
#include "console/core/term/column_layout.h"

#include "console/core/snapshot/broker_status.h"
#include "console/core/term/table.h"

enum { WIDE_WINDOW_CELLS = 160 };

static int total_cells(const struct table *t)
{
    int total =
        ARRAY_SUM(int, width, t->widths, t->column_count, *width > 0 ? *width + t->gap_cells : 0);
    return total > 0 ? total - t->gap_cells : 0;
}

static bool is_name(const struct table *t, int c)
{
    return t->columns[c].align == TEXT_NAME;
}

static bool is_supplied(const struct table *t, int c)
{
    return t->columns[c].use != COLUMN_BARNABAS || !model_has_only_kafka_apis(t->model);
}

static bool is_requested(const struct table *t, int c)
{
    return c == t->sort_column || t->is_compared[c];
}

bool layout_is_default_column(const struct table *t, int c)
{
    return is_supplied(t, c) && (t->columns[c].use != COLUMN_ON_REQUEST || is_requested(t, c));
}

/* The following functions return one of the widths that a column can have. */
typedef int width_function(const struct table *t, int c);

static int full_width(const struct table *t, int c)
{
    return t->content[c].full.cells;
}

static int capped_width(const struct table *t, int c)
{
    int max = t->columns[c].max_cells;
    return max > 0 ? MIN(full_width(t, c), max) : full_width(t, c);
}

static int compact_width(const struct table *t, int c)
{
    return MIN(t->content[c].compact.cells, capped_width(t, c));
}

static int without_long_meters(const struct table *t, int c)
{
    return t->content[c].is_meter ? compact_width(t, c) : capped_width(t, c);
}

/* A name that has lost its prefix has no use for more space, unless all of the prefix fits. */
static int useful_width(const struct table *t, int c)
{
    return is_name(t, c) ? t->content[c].compact.cells : full_width(t, c);
}

static int useful_unless_meter(const struct table *t, int c)
{
    return t->content[c].is_meter ? compact_width(t, c) : useful_width(t, c);
}

static int without_prefix(const struct table *t, int c)
{
    return t->content[c].has_brief_form ? capped_width(t, c) : compact_width(t, c);
}

static int without_padding(const struct table *t, int c)
{
    return is_name(t, c) ? capped_width(t, c) : without_prefix(t, c);
}

/* Right-aligned columns hold numbers, which are never cut. */
static int least_width(const struct table *t, int c)
{
    return t->columns[c].align == TEXT_RIGHT ? compact_width(t, c) : t->columns[c].min_cells;
}

static int legible_width(const struct table *t, int c)
{
    return MAX(least_width(t, c), t->content[c].is_meter ? 0 : LAYOUT_LEGIBLE_CELLS);
}

static int least_unless_name(const struct table *t, int c)
{
    return is_name(t, c) ? legible_width(t, c) : least_width(t, c);
}

/* Returns the column's rank. The sort column is never hidden, and a meter without a title only
 * repeats a number, so it goes before any text is cut. */
static int rank_of(const struct table *t, int c)
{
    bool decorative = t->content[c].is_meter && t->columns[c].title[0] == '\0';
    int rank = decorative ? MAX(t->columns[c].rank, 4) : t->columns[c].rank;
    return c == t->sort_column ? 0 : t->is_compared[c] ? MIN(rank, 1) : rank;
}

/* Takes each excess cell from the column that is furthest above `floor`. */
static void shrink_columns(struct table *t, int columns, width_function *floor)
{
    for (int excess = total_cells(t) - columns; excess > 0; excess--) {
        int widest = -1;
        int surplus = 0;
        for (int c = 0; c < t->column_count; c++) {
            if (t->widths[c] - MAX(floor(t, c), 1) > surplus) {
                surplus = t->widths[c] - MAX(floor(t, c), 1);
                widest = c;
            }
        }
        if (widest < 0) {
            return;
        }
        t->widths[widest]--;
    }
}

/* Gives each spare cell to the column that is furthest below `wanted`. */
static void grow_columns(struct table *t, int columns, width_function *wanted)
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

void layout_hide_columns(struct table *t, int columns, int min_rank)
{
    while (total_cells(t) > columns) {
        int last = -1;
        for (int c = 0; c < t->column_count; c++) {
            if (t->widths[c] > 0 && rank_of(t, c) >= (last < 0 ? min_rank : rank_of(t, last))) {
                last = c;
            }
        }
        if (last < 0) {
            return;
        }
        t->widths[last] = 0;
    }
}

static void narrow_table(struct table *t, int columns)
{
    static const struct {
        width_function *floor;
        int min_rank; /* Of the columns that are hidden if shrinking was not enough. */
    } steps[] = {{without_long_meters, 8}, {without_padding, 7}, {without_prefix, 4},
                 {compact_width, 4},       {legible_width, 4},   {least_unless_name, 2},
                 {least_width, 1}};
    for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
        shrink_columns(t, columns, steps[i].floor);
        layout_hide_columns(t, columns, steps[i].min_rank);
    }
}

/* Hiding a wide column may have made room for a narrow one that was hidden before it. */
static void restore_columns(struct table *t, int columns)
{
    for (;;) {
        int best = -1;
        int spare = columns - total_cells(t) - t->gap_cells;
        for (int c = 0; c < t->column_count; c++) {
            if (t->widths[c] == 0 && compact_width(t, c) > 0 && compact_width(t, c) <= spare &&
                layout_is_default_column(t, c) && (best < 0 || rank_of(t, c) < rank_of(t, best))) {
                best = c;
            }
        }
        if (best < 0) {
            return;
        }
        t->widths[best] = compact_width(t, best);
    }
}

/* Shows names and brief texts in full if there is room. Part of that room would stay blank. */
static void restore_full_texts(struct table *t, int columns)
{
    for (int c = 0; c < t->column_count; c++) {
        if ((is_name(t, c) || t->content[c].has_brief_form) && t->widths[c] > 0 &&
            full_width(t, c) - t->widths[c] <= columns - total_cells(t)) {
            t->widths[c] = full_width(t, c);
        }
    }
}

static int capped_unless_name(const struct table *t, int c)
{
    return is_name(t, c) ? 0 : without_long_meters(t, c);
}

/* Switches a table that is too wide for the screen to its hidden columns, and hides the visible
 * ones. The first two columns stay in place. */
static void swap_columns(struct table *t, int columns)
{
    for (int c = 2; c < t->column_count; c++) {
        t->widths[c] = t->widths[c] == 0 && is_supplied(t, c) ? compact_width(t, c) : 0;
    }
    shrink_columns(t, columns, least_width);
    layout_hide_columns(t, columns, 1);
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
    t->gap_cells = t->is_dense ? 1 : LAYOUT_GAP_CELLS;
    for (int c = 0; c < t->column_count; c++) {
        t->widths[c] = layout_is_default_column(t, c) ? capped_width(t, c) : 0;
    }
    narrow_table(t, columns);
    for (int c = 0; c < t->column_count; c++) {
        if (is_name(t, c) && t->widths[c] < capped_width(t, c)) {
            t->widths[c] = MIN(t->widths[c], useful_width(t, c));
        }
    }
    grow_columns(t, columns, compact_width);
    restore_full_texts(t, columns);
    restore_columns(t, columns);
    if (t->swap_columns) {
        swap_columns(t, columns);
        grow_columns(t, columns, compact_width);
    }
    grow_columns(t, columns, capped_unless_name);
    grow_columns(t, columns, useful_unless_meter);
    grow_columns(t, columns, useful_width);
    grow_columns(t, columns, full_width);
    if (columns > WIDE_WINDOW_CELLS) {
        widen_gaps(t, columns);
    }
}

void layout_retain_width(struct retained_width *w, int cells, int64_t now_ms)
{
    w->recent_cells = MAX(w->recent_cells, cells);
    if (cells >= w->cells || now_ms - w->since_ms >= LAYOUT_RETAIN_MS || now_ms < w->since_ms) {
        *w = (struct retained_width){.cells = w->recent_cells, .since_ms = now_ms};
    }
}
