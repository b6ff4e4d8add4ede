#include "console/ui/ui.h"

#include "console/model/group_causes.h"
#include "console/term/column.h"
#include "console/term/row_selection.h"
#include "console/ui/commands.h"
#include "console/ui/ui_internal.h"

enum { RESULT_DISPLAY_MS = 5000 };

void ui_init(struct ui *ui, const struct grammar *grammar, const char *bootstrap, int interval_ms)
{
    memset(ui, 0, sizeof *ui);
    ui->grammar = grammar;
    ui->bootstrap = bootstrap;
    ui->interval_ms = interval_ms;
    ui->stack[0] = view_new(&VIEW_TARGET(VIEW_OVERVIEW));
    ui->screens[VIEW_OVERVIEW] = ui->stack[0];
    ui->depth = 1;
    view_show(ui->stack[0], NULL);
}

void ui_free(struct ui *ui)
{
    mem_free(ui->mute_group);
    view_stack_free(ui);
    prompt_free(&ui->prompt);
    model_unref(ui->model);
    model_unref(ui->recorded);
    action_free(&ui->action);
    explicit_bzero(&ui->panel, sizeof ui->panel);
    mem_free(ui->copy);
    mem_free(ui->outgoing);
    memset(ui, 0, sizeof *ui);
}

struct view *ui_view(const struct ui *ui)
{
    ASSERT(ui->depth > 0);
    return ui->stack[ui->depth - 1];
}

void ui_set_message(struct ui *ui, enum style style, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(ui->message, sizeof ui->message, fmt, args);
    va_end(args);
    ui->message_style = style;
    ui->message_expiry_ms = 0;
}

/* Reports the result of a background action. The message survives key presses for a few seconds,
 * because the user may be typing. */
static void update_action_panel(struct ui *ui)
{
    if (!action_panel_update(&ui->panel, &ui->action)) {
        return;
    }
    bool done = ui->action.result == ACTION_DONE;
    ui_set_message(ui, done ? STYLE_GOOD : STYLE_WARNING, "%s", ui->action.headline);
    if (action_resumable(&ui->action)) {
        UI_WARN(ui, "To continue, type :change continue. %s", ui->action.headline);
    }
    ui->message_expiry_ms = ui->now_ms + RESULT_DISPLAY_MS;
    ui->bell = ui->bell || !done;
}

/* Clears the message line on a key press. The result of a background admin action is an exception:
 * it stays until it has been visible for RESULT_DISPLAY_MS without a prompt covering it. */
static void drop_message(struct ui *ui)
{
    if (ui->message_expiry_ms > 0 && ui->prompt.open) {
        ui->message_expiry_ms = ui->now_ms + RESULT_DISPLAY_MS;
    } else if (ui->now_ms >= ui->message_expiry_ms) {
        ui->message[0] = '\0';
    }
}

void ui_set_poll_error(struct ui *ui, const char *why)
{
    snprintf(ui->poll_error, sizeof ui->poll_error, "%s", why);
    if (why[0] != '\0') {
        action_on_poll_error(&ui->action, why, ui->now_ms);
        update_action_panel(ui);
    }
    ui->refresh = ui->refresh || action_wants_snapshot(&ui->action, ui->now_ms);
}

void ui_deliver_response(struct ui *ui, const struct action_response *response)
{
    action_on_response(&ui->action, response, ui->now_ms);
    update_action_panel(ui);
    ui->refresh = true;
}

static void summarize_causes(struct ui *ui)
{
    struct model_cause causes[MODEL_MAX_CAUSES];
    const struct model *m = ui_displayed_model(ui);
    int count = m == NULL ? 0 : model_causes(m, causes);
    ui->notice_count = 0;
    for (int i = 0; i < count; i++) {
        ui->notice_count += causes[i].severity == MODEL_HEALTH_OK;
    }
    ui->problem_count = count - ui->notice_count;
    bool unhealthy = count > 0 && model_evaluate_health(m) > MODEL_HEALTH_OK;
    text_sanitize(unhealthy ? causes[0].what : "", ui->worst_cause);
}

void ui_show(struct ui *ui, const struct model *m)
{
    const struct model *before = ui->model;
    ui->model = model_ref(m);
    summarize_causes(ui);
    if (before != NULL && before->parts[MODEL_CLUSTER].read_ms != 0 &&
        model_evaluate_health(m) > MODEL_HEALTH_OK &&
        model_evaluate_health(m) > model_evaluate_health(before)) {
        ui->bell = true;
    }
    if (ui->recorded == NULL) {
        view_show(ui_view(ui), m);
        prompt_refresh_choices(&ui->prompt);
    }
    if (m->unreachable_ms == 0) {
        action_on_snapshot(&ui->action, m);
        update_action_panel(ui);
    }
    model_unref(before);
}

const struct model *ui_displayed_model(const struct ui *ui)
{
    return ui->recorded != NULL ? ui->recorded : ui->model;
}

void ui_show_recorded(struct ui *ui, const struct model *m, int index, int count)
{
    const struct model *before = ui->recorded;
    ui->recorded = m == NULL ? NULL : model_ref(m);
    ui->past_index = index;
    ui->past_count = count;
    summarize_causes(ui);
    view_show(ui_view(ui), ui_displayed_model(ui));
    model_unref(before);
}

void ui_show_contexts(struct ui *ui, const struct view_contexts *contexts)
{
    struct view *v = ui_view(ui);
    ui->contexts = contexts;
    if (v->id == VIEW_CONTEXTS) {
        v->contexts = contexts;
        view_reload(v);
    }
}

void ui_set_interval(struct ui *ui, int64_t interval_ms)
{
    interval_ms = MAX(interval_ms, UI_MIN_INTERVAL_MS);
    interval_ms = MIN(interval_ms, UI_MAX_INTERVAL_MS);
    ui->interval_ms = (int)interval_ms;
    UI_INFORM(ui, "refreshing every %g s", ui->interval_ms / 1000.0);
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

/* Handles the keys for playback, seeking and refresh timing. Returns false for any other key. */
static bool handle_time_key(struct ui *ui, enum input input)
{
    switch ((int)input) {
    case INPUT_PAUSE:
        ui->paused = !ui->paused;
        break;
    case INPUT_SEEK:
        command_open_prompt(ui, "from ");
        break;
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
    case INPUT_INTERVAL:
        ui->interval_menu_open = true;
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
    } else if (v->ops->row_partitions) {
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
            /* Apply the filter as the user types. Ignore errors, since the pattern may be
             * incomplete. */
            view_filter(v, ui->prompt.text, NULL);
        } else if (event == PROMPT_CANCELLED) {
            view_filter(v, ui->saved_filter, NULL);
        } else if (event == PROMPT_ACCEPTED && view_filter(v, ui->prompt.text, &why)) {
            UI_WARN(ui, "%s", why.text);
        }
    } else if (event == PROMPT_ACCEPTED) {
        command_run(ui, ui->prompt.text);
    }
}

/* Opens the table filter prompt. It starts empty, because users replace a filter more often than
 * they extend it. */
static void open_filter(struct ui *ui)
{
    memcpy(ui->saved_filter, ui_view(ui)->table.filter, sizeof ui->saved_filter);
    prompt_open(&ui->prompt, '/', "", NULL, NULL);
}

static void toggle_problem_filter(struct ui *ui)
{
    struct view *v = ui_view(ui);
    if (v->ops->has_problem == NULL) {
        UI_INFORM(ui, "this screen cannot be filtered to show only problems");
        return;
    }
    v->problems_only = !v->problems_only;
    view_reload(v);
}

static void next_format(struct ui *ui)
{
    struct view *v = ui_view(ui);
    if (!v->ops->shows_records) {
        UI_INFORM(ui, "the f key works only in the messages view; press Enter on a partition");
        return;
    }
    ui->format = (enum record_format)((ui->format + 1) % RECORD_FORMAT_COUNT);
    v->format = ui->format;
    view_reload(v);
    UI_INFORM(ui, "format %s%s", record_format_name(ui->format),
              ui->format == RECORD_FORMAT_AUTO ? ": detects JSON, text or binary for each record"
                                               : "");
}

static void prompt_suggested_move(struct ui *ui)
{
    char command[TEXT_MAX] = "";
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    if (row != NULL && v->ops->suggest_move(row, command)) {
        command_open_prompt(ui, command);
    } else {
        UI_INFORM(ui, "select a partition whose remedy is a reassignment");
    }
}

static void (*const key_handlers[INPUT_QUIT + 1])(struct ui *ui) = {
    [INPUT_OPEN] = view_stack_open_selected,
    [INPUT_DESCRIBE] = view_stack_describe,
    [INPUT_MEMBERS] = view_stack_step_group,
    [INPUT_WHAT_IF] = view_stack_open_what_if,
    [INPUT_BACK] = view_stack_back,
    [INPUT_PREVIOUS] = view_stack_pop,
    [INPUT_FILTER] = open_filter,
    [INPUT_HELP] = view_stack_toggle_help,
    [INPUT_MUTE] = command_toggle_mute,
    [INPUT_FORMAT] = next_format,
    [INPUT_QUIT] = action_dialog_quit,
    [INPUT_COPY] = copy_names,
    [INPUT_WRITE] = prompt_for_export,
    [INPUT_PROBLEM_FILTER] = toggle_problem_filter,
    [INPUT_INTERNAL] = view_stack_toggle_internal,
};

static void handle_key(struct ui *ui, enum input input)
{
    switch ((int)input) {
    case INPUT_COMMAND:
        command_open_prompt(ui, "");
        break;
    case INPUT_REFRESH:
        ui->refresh = true;
        UI_INFORM(ui, "refreshing");
        break;
    case INPUT_TOGGLE_TITLE:
        ui->hide_title = !ui->hide_title;
        break;
    case INPUT_TOGGLE_DETAILS:
        ui->hide_details = !ui->hide_details;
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
        } else if (input == INPUT_MOVE && ui_view(ui)->ops->suggest_move != NULL) {
            prompt_suggested_move(ui);
        } else if (!handle_time_key(ui, input) && !sort_handle_key(ui, input)) {
            action_dialog_start(ui, input);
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
        /* An open dialog normally consumes the key. The exceptions are ':' and '/' when they close
         * the dialog: they also open their prompt. Otherwise the text typed next would trigger
         * keyboard shortcuts. */
        action_dialog_handle_key(ui, key);
        if (action_panel_is_open(&ui->panel, &ui->action) || (key != ':' && key != '/')) {
            return;
        }
    }
    if (ui->prompt.open) {
        prompt_input(ui, key);
        return;
    }
    /* selection_lost blocks commands after a refresh has removed the selected row. Clear it on this
     * key press, since the user can now see which row is selected. */
    ui_view(ui)->table.selection_lost = false;
    if (ui->interval_menu_open) {
        choose_interval(ui, key);
        return;
    }
    if (ui->sort_picker_open) {
        sort_picker_handle_key(ui, key);
        return;
    }
    if (ui->picker.open) {
        leader_picker_handle_key(ui, key);
        return;
    }
    if (record_commands_handle_key(ui, key)) {
        return;
    }
    enum input input = keys_lookup(key);
    struct table *t = &ui_view(ui)->table;
    int page = t->page_rows > 0 ? t->page_rows : page_rows(ui, screen_rows_count);
    if (!tab_bar_handle_key(ui, input) && !table_move(t, input, page) && !table_mark(t, input)) {
        handle_key(ui, input);
    }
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
