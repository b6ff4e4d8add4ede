#include "console/core/views/pane.h"

#include "console/core/term/panel.h"
#include "console/core/views/short_names.h"

enum { MIN_PREVIEW_ROWS = 7 };

struct area pane_bottom_rows(struct area body, int rows)
{
    return (struct area){body.row + body.rows - rows, body.column, rows, body.columns};
}

struct area pane_fitted_rows(struct area body, int rows, int wanted)
{
    struct area area = pane_bottom_rows(body, rows);
    area.rows = MIN(rows, wanted);
    return area;
}

int pane_spare_rows(const struct view *v, struct area body)
{
    int rows = MAX(body.rows - (int)v->table.row_count - 2, body.rows / 3);
    return rows < MIN_PREVIEW_ROWS ? 0 : rows;
}

int pane_draw_preview(const struct view *v, const struct view_target *to, struct screen *s,
                      struct area body, int rows)
{
    char title[TEXT_MAX];
    char note[TEXT_MAX] = "";
    if (rows == 0) {
        return 0;
    }
    struct view *preview = view_new_pane(v, to);
    bool boxed = body.rows >= VIEW_BOXED_ROWS;
    int visible = rows - 2 - boxed;
    if (preview->table.row_count > (size_t)visible) {
        text_add(note, "first %d of %s", visible, TEXT_COUNT(preview->table.row_count));
    }
    struct panel_frame frame = {view_title(preview, title), note, STYLE_DIM, boxed};
    title[0] = (char)toupper(title[0]);
    struct area area =
        pane_fitted_rows(body, rows, (int)MIN(preview->table.row_count, (size_t)rows) + 2 + boxed);
    table_draw_in(&preview->table, s, short_names_draw_panel(v->model, s, area, frame),
                  TABLE_PLAIN_TITLES);
    view_free(preview);
    return rows;
}

int pane_opened_view(const struct view *v, const struct row *row, struct screen *s,
                     struct area body)
{
    struct view_target to;
    return row != NULL && view_open_row(v, row, &to)
               ? pane_draw_preview(v, &to, s, body, pane_spare_rows(v, body))
               : 0;
}

int pane_full_value(const struct view *v, const struct row *row, struct screen *s, struct area body)
{
    enum { ROWS = 5 };
    const struct table *t = &v->table;
    if (row == NULL) {
        return 0;
    }
    struct cell value = {0};
    table_get_cell(t, 1, row, &value);
    if (t->widths[1] == 0 || text_cells(value.text) <= t->widths[1] ||
        body.rows < ROWS + PANE_MIN_TABLE_ROWS) {
        return 0;
    }
    struct panel_frame frame = {.title = row->id.name};
    panel_draw_text(s, panel_draw(s, pane_bottom_rows(body, ROWS), frame), STYLE_NORMAL,
                    value.text);
    return ROWS;
}
