/* Measures and draws the visible rows of a table. */

#include "console/core/term/column.h"
#include "console/core/term/column_layout.h"
#include "console/core/term/name_set.h"
#include "console/core/term/row_selection.h"
#include "console/core/term/table.h"
#include "console/core/text/meter.h"

enum {
    METER_STRETCH_CELLS = 8,  /* How far a meter may exceed max_cells to use spare space. */
    MAX_COMPARED_NAMES = 512, /* Bounds the cost of a frame, whatever the size of the table. */
    SAMPLED_NAMES = 128       /* In a larger table, these suffice to find the common prefix. */
};

/* One frame of a table. */
struct frame {
    struct table *table;
    struct screen *screen;
    struct area area;
    unsigned parts;
    size_t end; /* The index after the last visible row. */
    struct name_set names[TABLE_MAX_COLUMNS];
};

/* Returns the width of the left margin that shows which rows the user has marked. It is 0 if no row
 * is marked. */
static int gutter(const struct table *t)
{
    return row_selection_count(&t->marks) > 0 ? LAYOUT_GAP_CELLS : 0;
}

/* Collects the visible names and a sample of all others, including those that the filter hides, so
 * that scrolling and filtering do not change which prefix is common. */
static void collect_names(struct frame *f, int c)
{
    const struct table *t = f->table;
    struct cell cell;
    size_t step = t->row_count <= MAX_COMPARED_NAMES ? 1 : t->row_count / SAMPLED_NAMES;
    for (size_t i = 0; i < t->row_count; i += step) {
        table_get_cell(t, c, &t->rows[i], &cell);
        name_set_add(&f->names[c], cell.text);
    }
    for (size_t i = t->top; i < f->end; i++) {
        table_get_cell(t, c, &t->rows[t->shown[i]], &cell);
        name_set_add(&f->names[c], cell.text);
    }
    name_set_finish(&f->names[c]);
}

/* Returns the text of a cell as it is drawn, cut to its brief form if it exceeds `cells`. */
static const char *drawn_text(struct cell *cell, int cells)
{
    char *text = TEXT_FORMAT("%s", cell->text);
    cell_group_digits(cell);
    if (cell->brief_bytes > 0 && text_cells(cell->text) > cells) {
        snprintf(cell->text, sizeof cell->text, "%.*s", (int)cell->brief_bytes, text);
        cell_group_digits(cell);
    }
    return cell->text;
}

static void measure(struct frame *f, int c)
{
    struct table *t = f->table;
    const struct column *column = &t->columns[c];
    struct column_content *content = &t->content[c];
    int compact = column->is_graph ? 0 : text_cells(column->title);
    int full = MAX(compact, column->min_cells);
    if (column->align == TEXT_NAME) {
        collect_names(f, c);
    }
    for (size_t i = t->top; i < f->end; i++) {
        struct cell cell;
        table_get_cell(t, c, &t->rows[t->shown[i]], &cell);
        struct cell brief = cell;
        int cells = text_cells(drawn_text(&cell, TEXT_MAX));
        int least = column->align == TEXT_NAME && cells > LAYOUT_LEGIBLE_CELLS
                        ? name_set_compact_cells(&f->names[c], cell.text)
                        : text_cells(drawn_text(&brief, 0));
        if (cell.meter_total > 0) {
            content->is_meter = true;
            cells = column->max_cells + METER_STRETCH_CELLS;
            least = column->min_cells;
        }
        content->has_brief_form = content->has_brief_form || cell.brief_bytes > 0;
        full = MAX(full, cells);
        compact = MAX(compact, least);
    }
    layout_retain_width(&content->full, full, t->now_ms);
    layout_retain_width(&content->compact, compact, t->now_ms);
}

/* Draws the column titles. The arrow on the sorted column may extend into the gap after it, so that
 * the title is not truncated. */
static void draw_titles(const struct frame *f)
{
    const struct table *t = f->table;
    enum style style = (f->parts & TABLE_TITLES) != 0 ? STYLE_HEADING : STYLE_DIM;
    char fitted[TEXT_MAX];
    int y = f->area.row;
    int x = f->area.column + gutter(t);
    if (style == STYLE_HEADING) {
        screen_restyle(f->screen, y, f->area.column, f->area.columns, style);
    }
    for (int c = 0; c < t->column_count; c++) {
        if (t->widths[c] == 0) {
            continue;
        }
        const char *title = t->columns[c].title;
        bool left = t->columns[c].align != TEXT_RIGHT;
        text_fit(title, t->widths[c], t->columns[c].align, fitted);
        screen_put(f->screen, y, x, style, fitted);
        if (c == t->sort_column) {
            screen_put(f->screen, y, x + (left ? text_cells(title) : t->widths[c]), style,
                       glyph(t->sort_descending ? GLYPH_DOWN : GLYPH_UP));
        }
        if ((f->parts & TABLE_TARGETS) != 0) {
            screen_add_target(f->screen, (struct area){y, x, 1, t->widths[c] + 1}, TARGET_COLUMN,
                              (size_t)c);
        }
        x += t->widths[c] + t->gap_cells;
    }
}

static const char *fit_cell(const struct frame *f, int c, struct cell *cell, char out[TEXT_MAX])
{
    const struct table *t = f->table;
    int cells = t->widths[c];
    if (cell->meter_total > 0) {
        return meter_text(cell->number, cell->meter_total, cells, out);
    }
    int full = t->content[c].full.cells;
    if (t->columns[c].align == TEXT_NAME && cells < full &&
        (full > MAX(LAYOUT_LEGIBLE_CELLS, t->columns[c].min_cells) ||
         text_cells(cell->text) > cells)) {
        return name_set_fit(&f->names[c], cell->text, cells, out);
    }
    return text_fit(drawn_text(cell, cells), cells, t->columns[c].align, out);
}

static void highlight_keys(struct screen *s, struct area area, const char *text)
{
    for (const char *key = text; key != NULL; key = strstr(key, "  ")) {
        key += strspn(key, " ");
        int at = (int)(key - text);
        int cells = (int)strcspn(key, " ");
        if (at + cells < area.columns) {
            screen_restyle(s, area.row, area.column + at, cells, STYLE_KEY);
        }
    }
}

static bool is_idle(const struct table *t, const struct row *row)
{
    struct row_rank rank = t->rank != NULL ? t->rank(row) : (struct row_rank){0, MODEL_NONE};
    return (rank.traffic == 0 || rank.traffic == ROW_NAME_IS_IDLE) && rank.severity <= 0;
}

/* In a row that is idle or stale, only a problem keeps its colour. */
static enum style style_of(const struct cell *cell, bool is_dim)
{
    bool is_plain = cell->style == STYLE_NORMAL || cell->style == STYLE_GOOD;
    if (cell->text[0] == '\0' && cell->meter_total == 0) {
        return STYLE_NORMAL;
    }
    if (is_dim && (is_plain || cell->style == STYLE_METER)) {
        return STYLE_DIM;
    }
    return is_plain ? STYLE_NORMAL : cell->style;
}

static void draw_row(const struct frame *f, int y, size_t index)
{
    const struct table *t = f->table;
    const struct row *row = &t->rows[t->shown[index]];
    struct area line = {y, f->area.column, 1, f->area.columns};
    bool selected = index == t->selected && (f->parts & TABLE_CURSOR) != 0;
    int x = line.column + gutter(t);
    bool is_dim = t->stale || is_idle(t, row);
    if (selected) {
        screen_restyle(f->screen, y, line.column, line.columns, STYLE_SELECTED);
    }
    if ((f->parts & TABLE_TARGETS) != 0) {
        screen_add_target(f->screen, line, TARGET_ROW, index);
    }
    if (row_selection_has(&t->marks, row->id.name, row->id.number)) {
        screen_put(f->screen, y, line.column, selected ? STYLE_SELECTED : STYLE_EMPHASIS,
                   glyph(GLYPH_MARK));
    }
    for (int c = 0; c < t->column_count; c++) {
        struct cell cell;
        if (t->widths[c] == 0) {
            continue;
        }
        table_get_cell(t, c, row, &cell);
        enum style style = style_of(&cell, is_dim);
        const char *text = fit_cell(f, c, &cell, TEXT_BUFFER);
        screen_put(f->screen, y, x, selected ? style_selected(style) : style, text);
        if (cell.is_json && !selected && style == STYLE_NORMAL) {
            json_colours_apply(f->screen, y, x, text, cell.json_start);
        }
        if (cell.lists_keys && !selected) {
            highlight_keys(f->screen, (struct area){y, x, 1, t->widths[c]}, cell.text);
        }
        x += t->widths[c] + t->gap_cells;
    }
}

static void scroll_to_cursor(struct table *t)
{
    size_t page = (size_t)t->page_rows;
    if (t->selected < t->top) {
        t->top = t->selected;
    } else if (t->selected >= t->top + page) {
        t->top = t->selected - page + 1;
    }
    if (t->top + page > t->shown_count) {
        t->top = t->shown_count > page ? t->shown_count - page : 0;
    }
}

void table_draw_in(struct table *t, struct screen *s, struct area area, unsigned parts)
{
    int title_rows = (parts & (TABLE_TITLES | TABLE_PLAIN_TITLES)) != 0;
    if (area.rows <= title_rows) {
        return;
    }
    t->page_rows = area.rows - title_rows;
    t->is_cursor_drawn = t->shown_count > 0;
    table_mark_drawn(t);
    scroll_to_cursor(t);
    struct frame f = {.table = t, .screen = s, .area = area, .parts = parts};
    f.end = MIN(t->top + (size_t)t->page_rows, t->shown_count);
    for (int c = 0; c < t->column_count; c++) {
        measure(&f, c);
    }
    /* Reserve a cell for a sort arrow after the last column. */
    int arrow_cells = t->sort_column >= 0;
    layout_columns(t, area.columns - gutter(t) - arrow_cells);
    if (title_rows > 0 && t->column_count > 1) {
        draw_titles(&f);
    }
    for (size_t i = t->top; i < f.end; i++) {
        draw_row(&f, area.row + title_rows + (int)(i - t->top), i);
    }
    for (int c = 0; c < t->column_count; c++) {
        name_set_free(&f.names[c]);
    }
}
