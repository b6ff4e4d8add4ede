/* Turns mouse events into navigation. No event reaches a dialog as anything but scrolling, so the
 * mouse can neither confirm nor cancel a change. */
#include "console/core/ui/menu.h"
#include "console/core/ui/page.h"
#include "console/core/ui/ui_internal.h"

enum { DOUBLE_CLICK_MS = 400, PREVIEW_WHEEL_ROWS = 3 };

static void turn_wheel(struct ui *ui, const struct screen *s, int direction)
{
    int key = direction > 0 ? KEY_CODE_DOWN : KEY_CODE_UP;
    if (action_panel_is_open(&ui->panel, &ui->action)) {
        for (int i = 0; i < PREVIEW_WHEEL_ROWS && action_row_count(&ui->action) > 0; i++) {
            ui_key(ui, key, screen_rows(s));
        }
    } else if (ui->picker != NULL || ui->menu.open) {
        ui_key(ui, key, screen_rows(s));
    } else if (!ui->prompt.open && !ui->sort_picker_open) {
        ui_view(ui)->table.selection_lost = false;
        table_scroll(&ui_view(ui)->table, direction);
    }
}

static void click_row(struct ui *ui, const struct screen *s, size_t index)
{
    struct table *t = &ui_view(ui)->table;
    if (index >= t->shown_count) {
        return; /* A refresh has removed rows since the last frame. */
    }
    if (index == t->selected && menu_key_applies(ui, INPUT_OPEN)) {
        ui->opened_by_click_ms = ui->now_ms;
        ui_key(ui, keys_first(INPUT_OPEN), screen_rows(s));
    } else {
        t->selection_lost = false;
        table_select(t, index);
    }
}

static void click(struct ui *ui, const struct screen *s, int row, int column)
{
    size_t index = 0;
    enum target_kind kind = screen_find_target(s, row, column, &index);
    /* If the first half of a double click opened a view, the second half is not meant for it. */
    int64_t since_ms = ui->now_ms - ui->opened_by_click_ms;
    bool repeated = ui->opened_by_click_ms != 0 && since_ms >= 0 && since_ms < DOUBLE_CLICK_MS;
    /* A command that is being typed may apply to the selected row. */
    if (repeated || !ui->frame_is_current || action_panel_is_open(&ui->panel, &ui->action) ||
        ui->prompt.open || ui->picker != NULL) {
        return;
    }
    ui->message[0] = ui->now_ms < ui->message_expiry_ms ? ui->message[0] : '\0';
    ui->interval_menu_open = false;
    ui->sort_picker_open = false;
    ui->menu.open = false;
    switch (kind) {
    case TARGET_ACTION:
        ui->frame_is_current = false;
        ui->opened_by_click_ms = ui->now_ms;
        menu_choose(ui, index);
        break;
    case TARGET_ROW:
        click_row(ui, s, index);
        break;
    case TARGET_COLUMN:
        sort_by_column(ui, (int)index);
        break;
    case TARGET_CHOICE:
        sort_picker_choose(ui, (int)index);
        break;
    case TARGET_VIEW:
        ui->frame_is_current = false;
        view_stack_open(ui, page_tab_at((int)index)->view);
        break;
    case TARGET_SUBTAB:
        ui->frame_is_current = false;
        page_open_tab(ui, index);
        break;
    case TARGET_NONE:
        break;
    }
}

void ui_mouse(struct ui *ui, const struct screen *s, struct mouse_event event)
{
    if (event.action == MOUSE_CLICK) {
        click(ui, s, event.row, event.column);
    } else {
        turn_wheel(ui, s, event.action == MOUSE_WHEEL_DOWN ? 1 : -1);
    }
}
