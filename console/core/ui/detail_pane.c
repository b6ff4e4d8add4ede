/* The pane below a table, which shows the details of the selected row. */
#include "console/core/term/panel.h"
#include "console/core/ui/ui_internal.h"
#include "console/core/views/pane.h"

/* Draws view_ops.details at the top of `area`, and returns the number of rows used. */
static int draw_lines(const struct view *v, const struct row *row, struct screen *s,
                      struct area area)
{
    struct view_head h = view_details_of(v, row);
    if (h.count == 0 || area.rows < 2) {
        return 0;
    }
    struct area rest = panel_draw(s, area, (struct panel_frame){.title = h.lines[0].text});
    for (int i = 1; i < h.count && rest.rows > 0; i++) {
        rest = pane_bottom_rows(
            rest, rest.rows - panel_draw_text(s, rest, h.lines[i].style, h.lines[i].text));
    }
    return area.rows - rest.rows;
}

static int draw_details(const struct view *v, const struct row *row, struct screen *s,
                        struct area body)
{
    if (v->ops->detail_rows > 0) {
        if (row == NULL || body.rows < v->ops->detail_rows + PANE_MIN_TABLE_ROWS) {
            return 0;
        }
        draw_lines(v, row, s, pane_bottom_rows(body, v->ops->detail_rows));
        return v->ops->detail_rows;
    }
    int rows = MAX(body.rows - MAX((int)v->table.row_count, 1) - 2, body.rows / 2);
    int used =
        row == NULL ? 0 : draw_lines(v, row, s, pane_fitted_rows(body, rows, rows - rows / 3));
    used += draw_lines(v, NULL, s, pane_bottom_rows(body, rows - used));
    if (v->ops->below_details != NULL && rows - used >= PANE_MIN_TABLE_ROWS) {
        used += pane_draw_preview(v, &VIEW_TARGET(view_named(v->ops->below_details)), s, body,
                                  rows - used);
    }
    return used > 0 ? rows : 0;
}

int detail_pane_draw(struct ui *ui, struct screen *s, struct area body)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    int picker_rows = ui->picker != NULL ? ui->picker->draw(ui, s, body) : 0;
    if (picker_rows > 0 || ui->hide_details || ui->menu.open ||
        action_panel_is_open(&ui->panel, &ui->action)) {
        return picker_rows;
    }
    FOR_EACH_EXTENSION(x, v->ops, pane) {
        int rows = (*x)->pane(v, row, s, body);
        if (rows > 0) {
            return rows;
        }
    }
    return v->ops->details != NULL ? draw_details(v, row, s, body)
           : v->ops->pane != NULL  ? v->ops->pane(v, row, s, body)
                                   : 0;
}
