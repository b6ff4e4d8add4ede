/* A table widget with filtering, sorting, scrolling and row marking.
 *
 * The cursor follows a row's id rather than its position, so it stays on the same object when rows
 * are added, removed or reordered. If that row disappears, the cursor keeps its position. */
#pragma once

#include "console/core/term/column.h"
#include "console/core/term/key_bindings.h"
#include "console/core/term/row_order.h"
#include "console/core/term/row_selection.h"
#include "console/core/term/screen.h"

enum { TABLE_MAX_COLUMNS = 24, TABLE_FILTER_BYTES = 512 };

struct filter_error {
    size_t offset;       /* Of the mistake in the expression, in bytes. */
    char text[TEXT_MAX]; /* Sanitized; "" if the expression is valid. */
};

/* A width that shrinks only after a delay; see layout_retain_width. */
struct retained_width {
    int cells;
    int recent_cells; /* The widest content since `since_ms`. */
    int64_t since_ms;
};

/* The space that the visible cells of a column need. */
struct column_content {
    struct retained_width full;
    /* Without padding to min_cells, the common prefix of names, and text after brief_bytes. */
    struct retained_width compact;
    bool is_meter;
    bool has_brief_form;
};

struct table {
    const struct model *model;     /* The snapshot of the rows, for their fields. Borrowed. */
    const struct column *declared; /* As given to table_set_columns(). */
    struct column columns[TABLE_MAX_COLUMNS]; /* Bound copies, which a view may adjust. */
    int column_count;
    const struct field_table *fields; /* Of the rows' items, or NULL. */
    bool exports_columns;             /* JSON and CSV have the columns instead of those fields. */
    struct row *rows;
    size_t row_count;
    size_t row_capacity;
    row_rank_function *rank; /* Gives the default order. If NULL, that is the load order. */
    struct row_order order;
    size_t *sorted; /* All indexes into `rows`, so that a change of the filter needs no sort. */
    size_t *shown;  /* Those that pass the filter. */
    size_t shown_count;
    size_t selected; /* The cursor, as an index into `shown`. */
    /* The user has moved the cursor. Until then it stays on the first row or, in a table with
     * `rank`, on the row on which it was drawn, as long as that row is on the first page. */
    bool moved;
    bool has_jumped; /* table_jump() has made the last move. */
    bool is_cursor_drawn;
    int64_t
        displaced_ms;  /* The now_ms of the first frame after that row has left the page, or 0. */
    bool is_displaced; /* That frame is yet to be drawn. */
    /* Set when the selected row disappears in a refresh, leaving the cursor on a different row. The
     * UI resets the flag. */
    bool selection_lost;
    bool (*keep)(const struct row *row); /* Optional row filter, applied by table_end. */
    struct marks also_kept;              /* The rows that pass even if `keep` rejects them. */
    /* If true, the cursor stays on the last row (like tail -f) until the user moves it. */
    bool at_end;
    char *selected_name; /* Id of the selected row; NULL until a row is selected. */
    int64_t selected_number;
    size_t top;    /* Index into `shown` of the first visible row. */
    int page_rows; /* The number of rows that fitted when the table was last drawn, or 0. */
    /* The index of the column to sort by, or -1 for the default order. */
    int sort_column;
    bool sort_descending;
    char filter[TABLE_FILTER_BYTES];
    struct filter_error filter_error;
    size_t undecided_count; /* The rows that the filter hides only because a value is unknown. */
    char filter_note[TEXT_MAX];          /* See filter_describe_omitted(). */
    bool is_compared[TABLE_MAX_COLUMNS]; /* The filter names the column, so it is hidden last. */
    /* The last filter. The "next match" key still uses it after the filter is cleared. */
    char search[TABLE_FILTER_BYTES];
    struct marks marks;
    bool stale; /* The data is stale, so cells that look healthy are dimmed. */
    /* True if the user has switched to the columns that are normally hidden for lack of screen
     * width. */
    bool swap_columns;
    int64_t now_ms; /* Set it before drawing, so that columns can shrink again. */
    struct column_content content[TABLE_MAX_COLUMNS];
    int widths[TABLE_MAX_COLUMNS]; /* Width of each column; 0 if hidden. */
    bool is_dense;                 /* One cell separates the columns, instead of two. */
    int gap_cells;                 /* The space between columns, which grows in a wide window. */
};

void table_init(struct table *t, const struct column *columns, int column_count);
void table_set_columns(struct table *t, const struct column *columns, int column_count);
void table_free(struct table *t);

/* To load rows, call table_begin, table_add for each row, then table_end. The objects that rows
 * point to must remain valid until the next table_begin or table_free. */
void table_begin(struct table *t);
void table_add(struct table *t, struct row row);
void table_end(struct table *t);
/* Frees the rows, but remembers the cursor position and the user's marked rows for when the table
 * is refilled. */
void table_release_rows(struct table *t);

/* Filters rows by an expression of filter.h; "" clears the filter. An invalid expression selects no
 * row, sets t->filter_error and returns ERR_INVALID. */
enum err table_filter(struct table *t, const char *expression, struct err_text *text);
/* Sorts by the next (step 1) or previous (step -1) visible column. Quantities sort in descending
 * order. Stepping past the last column restores the default order. */
void table_sort_step(struct table *t, int step);
/* Sorts by `column`, and in reverse if it is chosen again. -1 ranks the rows afresh. */
void table_sort_by(struct table *t, int column);
/* Sorts the shown rows once, by a bound column that need not be one of the table's. */
void table_sort_shown(struct table *t, const struct column *column, bool is_descending);
/* Returns true if the column holds quantities, which sort in descending order by default. */
bool table_holds_quantities(const struct table *t, const struct column *column);
/* Moves the cursor; `page` is the number of visible rows. Returns false if `input` is not a
 * movement. */
bool table_move(struct table *t, enum input input, int page);
/* Moves the cursor to `index` in `shown`, or to the last row if there are fewer. */
void table_select(struct table *t, size_t index);
/* Like table_select(), for a move that the user has not asked for. If that row disappears,
 * the cursor returns to the first. */
void table_jump(struct table *t, size_t index);
/* Scrolls the rows, and the cursor with them, by one step of the mouse wheel (1 down, -1 up). */
void table_scroll(struct table *t, int direction);
/* Handles the keys that mark rows or jump to a match. Returns false for any other key. */
bool table_mark(struct table *t, enum input input);
void table_mark_range(struct table *t);
/* Returns true if a refresh moved the cursor to another row too recently for the user to react. */
bool table_cursor_has_jumped(const struct table *t, int64_t now_ms);
/* Starts that time. table_draw_in() calls it; a view that draws its rows itself must too. */
void table_mark_drawn(struct table *t);
/* Returns the row under the cursor, or NULL if no row is shown. */
const struct row *table_selected(const struct table *t);

enum {
    TABLE_TITLES = 1,       /* Column titles on a highlighted line. */
    TABLE_PLAIN_TITLES = 2, /* Dim column titles, for a table inside a panel. */
    TABLE_CURSOR = 4,
    TABLE_TARGETS = 8 /* The rows and titles respond to the mouse. Only for a view's own table. */
};
/* Draws the rows in `area`, with the parts that the TABLE_ flags in `parts` select. */
void table_draw_in(struct table *t, struct screen *s, struct area area, unsigned parts);
/* Prints all rows that pass the filter, and cuts no text. A cell that is far wider than the rest of
 * its column shifts only its own row. */
void table_print(struct table *t, FILE *to);
/* Returns the width, in cells, that table_print() gives to a column. */
int table_printed_width(const struct table *t, int column);

/* Computes one cell of `row`. */
void table_get_cell(const struct table *t, int column, const struct row *row, struct cell *cell);
