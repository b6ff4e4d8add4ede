/* Passes each key to the open dialog, or else to the operation that it is bound to. */
#include "console/core/term/filter.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/menu.h"
#include "console/core/ui/series.h"
#include "console/core/ui/ui_internal.h"

/* Clears the message line on a key press. The result of a background admin action is an exception:
 * it stays until it has been visible for UI_RESULT_DISPLAY_MS without a prompt covering it. */
static void drop_message(struct ui *ui)
{
    if (ui->message_expiry_ms > 0 && ui->prompt.open) {
        ui->message_expiry_ms = ui->now_ms + UI_RESULT_DISPLAY_MS;
    } else if (ui->now_ms >= ui->message_expiry_ms) {
        ui->message[0] = '\0';
    }
}

static const int intervals_ms[] = {1000, 2000, 5000, 10000, 30000, 60000};
enum { INTERVAL_COUNT = sizeof intervals_ms / sizeof *intervals_ms };

void ui_interval_text(const struct ui *ui, char out[TEXT_MAX])
{
    text_add(out, "refresh %g s;", ui->interval_ms / 1000.0);
    for (int i = 0; i < INTERVAL_COUNT; i++) {
        text_add(out, "  %d: %d s", i + 1, intervals_ms[i] / 1000);
    }
}

static void choose_interval(struct ui *ui, int key)
{
    ui->interval_menu_open = false;
    if (key > '0' && key <= '0' + INTERVAL_COUNT) {
        ui_set_interval(ui, intervals_ms[key - '1']);
    }
}

/* Handles the keys for playback. Returns false for any other key. */
static bool handle_time_key(struct ui *ui, enum input input)
{
    switch ((int)input) {
    case INPUT_EARLIER:
        ui->step--;
        break;
    case INPUT_MINUTE_EARLIER:
        ui->minutes--;
        break;
    case INPUT_LATER:
    case INPUT_MINUTE_LATER:
        if (ui->recorded == NULL && ui->step >= 0 && ui->minutes >= 0) {
            UI_INFORM(ui, "already showing live data; press [ to go back in time");
        } else if (input == INPUT_LATER) {
            ui->step++;
        } else {
            ui->minutes++;
        }
        break;
    default:
        return false;
    }
    return true;
}

/* Appends a row's name on a new line: "orders", "orders-3" or a broker id. */
static void add_name(struct bytes *to, const struct view *v, const struct row *row)
{
    const char *name = TEXT_SAFE(row->id.name);
    const char *line = to->size == 0 ? "" : "\n";
    if (name[0] == '\0') {
        bytes_printf(to, "%s%lld", line, (long long)row->id.number);
    } else if (v->ops->rows == &object_partition) {
        bytes_printf(to, "%s%s-%lld", line, name, (long long)row->id.number);
    } else {
        bytes_printf(to, "%s%s", line, name);
    }
}

/* Queues the names of the table rows that the user marked for copying to the clipboard. If no row
 * is marked, uses the row under the cursor. */
static void copy_names(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct table *t = &v->table;
    const struct row *selected = table_selected(t);
    LOCAL_BYTES(names);
    size_t count = row_selection_count(&t->marks);
    for (size_t i = 0; count > 0 && i < t->row_count; i++) {
        if (row_selection_has(&t->marks, t->rows[i].id.name, t->rows[i].id.number)) {
            add_name(&names, v, &t->rows[i]);
        }
    }
    if (count == 0 && selected != NULL) {
        add_name(&names, v, selected);
        count = 1;
    }
    if (names.size == 0) {
        UI_INFORM(ui, "there is nothing to copy");
    } else if (names.size > UI_MAX_COPY_BYTES) {
        UI_WARN(ui, "too large for the clipboard; press w to export to a file");
    } else {
        bytes_append(&names, "", 1);
        mem_free(ui->copy);
        ui->copy = mem_strdup((const char *)names.data);
        if (count == 1) {
            UI_INFORM(ui, "copied: %s", ui->copy);
        } else {
            UI_INFORM(ui, "copied %s names, one per line", TEXT_COUNT(count));
        }
    }
}

static void prompt_for_export(struct ui *ui)
{
    char command[PROMPT_MAX_BYTES];
    snprintf(command, sizeof command, "write %s.txt", ui_view(ui)->ops->name);
    command_open_prompt(ui, command);
}

static void prompt_input(struct ui *ui, int key)
{
    struct view *v = ui_view(ui);
    struct err_text why;
    enum prompt_event event = prompt_key(&ui->prompt, key);
    if (ui->prompt.lead == '/') {
        if (event == PROMPT_EDITED) {
            /* The filter applies as the user types, and prompt_draw() shows its mistake. */
            view_filter(v, ui->prompt.text, NULL);
        } else if (event == PROMPT_CANCELLED) {
            view_filter(v, ui->saved_filter, NULL);
        } else if (event == PROMPT_ACCEPTED && view_filter(v, ui->prompt.text, &why)) {
            UI_WARN(ui, "%s", why.text);
        } else if (event == PROMPT_ACCEPTED && v->table.filter[0] != '\0' &&
                   v->table.shown_count > 1 && ui->message[0] == '\0' &&
                   (object_is_changed_in_bulk(v->ops->rows) || v->ops->rows == &object_partition)) {
            UI_INFORM(ui, "Ctrl+A marks these %s rows, to change them together",
                      TEXT_COUNT(v->table.shown_count));
        }
    } else if (event == PROMPT_ACCEPTED) {
        series_run_line(ui, ui->prompt.text);
    }
}

static void complete_filter(const void *ui, struct prompt_choices *choices)
{
    filter_complete(&ui_view(ui)->table, choices);
}

/* Opens the table filter prompt. It starts empty, because users replace a filter more often than
 * they extend it. */
static void open_filter(struct ui *ui)
{
    memcpy(ui->saved_filter, ui_view(ui)->table.filter, sizeof ui->saved_filter);
    prompt_open(&ui->prompt, '/', "", complete_filter, ui);
}

static void toggle_problem_filter(struct ui *ui)
{
    struct view *v = ui_view(ui);
    if (v->ops->has_problem == NULL) {
        UI_INFORM(ui, "this screen cannot be filtered to show only problems");
        return;
    }
    v->problems_only = !v->problems_only;
    v->table.is_cursor_drawn = false;
    view_reload(v);
}

static void toggle_help(struct ui *ui)
{
    bool is_dimmed[INPUT_COUNT];
    for (enum input input = 0; input < INPUT_COUNT; input++) {
        is_dimmed[input] = !menu_key_applies(ui, input);
    }
    view_stack_toggle_help(ui);
    if (ui_view(ui)->ops->source == SOURCE_GRAMMAR) {
        memcpy(ui_view(ui)->is_key_dimmed, is_dimmed, sizeof is_dimmed);
    }
}

static void (*const key_handlers[INPUT_COUNT])(struct ui *ui) = {
    [INPUT_OPEN] = view_stack_open_selected,
    [INPUT_DESCRIBE] = view_stack_open_selected, /* For an object without settings. */
    [INPUT_MENU] = menu_open,
    [INPUT_BACK] = view_stack_back,
    [INPUT_PREVIOUS] = view_stack_pop,
    [INPUT_FILTER] = open_filter,
    [INPUT_HELP] = toggle_help,
    [INPUT_QUIT] = action_dialog_quit,
    [INPUT_COPY] = copy_names,
    [INPUT_WRITE] = prompt_for_export,
    [INPUT_PROBLEM_FILTER] = toggle_problem_filter,
    [INPUT_INTERNAL] = view_stack_toggle_internal,
};

static void handle_key(struct ui *ui, int key, enum input input)
{
    switch ((int)input) {
    case INPUT_COMMAND:
        command_open_prompt(ui, "");
        break;
    case INPUT_REFRESH:
        row_order_clear(&ui_view(ui)->table.order);
        ui->refresh = true;
        UI_INFORM(ui, "refreshing");
        break;
    case INPUT_REPAINT:
        ui->repaint = true;
        break;
    case INPUT_SWAP_COLUMNS:
        ui_view(ui)->table.swap_columns = !ui_view(ui)->table.swap_columns;
        break;
    default:
        if (key_handlers[input] != NULL) {
            key_handlers[input](ui);
        } else if (!handle_time_key(ui, input) && !sort_handle_key(ui, input)) {
            UI_INFORM(ui, "%s %s; press a for the actions, or : to find anything",
                      key > 0 && key <= KEY_CODE_BACKSPACE ? keys_name(key, TEXT_BUFFER)
                                                           : "this key",
                      input == INPUT_NONE ? "is not bound" : "does not apply here");
        }
    }
}

static int page_rows(const struct ui *ui, int screen_rows_count)
{
    int frame_rows = ui->hide_title ? 4 : 6;
    return screen_rows_count > frame_rows + 2 ? screen_rows_count - frame_rows : 1;
}

/* Pasted text goes only to an open prompt, so it can never trigger key bindings. */
void ui_paste(struct ui *ui, int key)
{
    bool printable = key >= ' ' && key != KEY_CODE_BACKSPACE && key < KEY_CODE_FIRST_NAMED;
    if (ui->action.state == ACTION_PASSWORD) {
        if (printable) {
            action_dialog_handle_key(ui, key);
        }
    } else if (!ui->prompt.open) {
        UI_WARN(ui, "pasted text ignored; press / or : before pasting");
    } else if (printable) {
        prompt_input(ui, key);
    }
}

static void handle_view_key(struct ui *ui, int key, int screen_rows_count)
{
    struct view *v = ui_view(ui);
    if (v->ops->handle_key != NULL && v->ops->handle_key(ui, v, key)) {
        return;
    }
    enum input input = keys_lookup(key);
    struct table *t = &ui_view(ui)->table;
    int page = t->page_rows > 0 ? t->page_rows : page_rows(ui, screen_rows_count);
    if (table_cursor_has_jumped(t, ui->now_ms) &&
        (input == INPUT_OPEN || input == INPUT_MARK || input == INPUT_REMEDY)) {
        UI_INFORM(ui, "the selected row has just changed; press the key again");
        return;
    }
    if (!tab_bar_handle_key(ui, input) && !table_move(t, input, page) && !table_mark(t, input) &&
        !menu_run_key(ui, input)) {
        handle_key(ui, key, input);
    }
}

void ui_key(struct ui *ui, int key, int screen_rows_count)
{
    drop_message(ui);
    ui->frame_is_current = false;
    /* While an admin action is running, the user must quit twice: the first attempt only warns. Any
     * other key resets this, except while typing a command, which may be the second ":quit". */
    bool typing = ui->prompt.open || key == ':';
    ui->quit_warned = ui->quit_warned && (typing || key == ui->last_key);
    ui->last_key = key;
    if (action_panel_is_open(&ui->panel, &ui->action)) {
        /* A key that closes the dialog still opens its prompt or menu. Otherwise the text typed
         * next would trigger keyboard shortcuts. */
        bool starts_text = key == ':' || key == '/' || keys_lookup(key) == INPUT_MENU;
        series_handle_dialog_key(ui, key);
        if (action_panel_is_open(&ui->panel, &ui->action) || !starts_text) {
            return;
        }
    }
    if (ui->prompt.open) {
        prompt_input(ui, key);
        return;
    }
    ui->menu.open = ui->menu.open && key != ':';
    if (ui->menu.open) {
        menu_handle_key(ui, key);
        return;
    }
    /* selection_lost blocks commands after a refresh has removed the selected row. Clear it on this
     * key press, since the user can now see which row is selected. */
    ui_view(ui)->table.selection_lost = table_cursor_has_jumped(&ui_view(ui)->table, ui->now_ms);
    if (ui->interval_menu_open) {
        choose_interval(ui, key);
        return;
    }
    if (ui->sort_picker_open) {
        sort_picker_handle_key(ui, key);
        return;
    }
    if (ui->picker != NULL) {
        ui->picker->handle_key(ui, key);
        return;
    }
    handle_view_key(ui, key, screen_rows_count);
}

size_t ui_visible_rows(const struct ui *ui, int screen_rows_count, size_t *first)
{
    const struct table *t = &ui_view(ui)->table;
    size_t page = (size_t)page_rows(ui, screen_rows_count);
    size_t top = t->top;
    if (t->selected < top) {
        top = t->selected;
    } else if (t->selected >= top + page) {
        top = t->selected - page + 1;
    }
    *first = top;
    return top + page > t->shown_count ? t->shown_count : top + page;
}
