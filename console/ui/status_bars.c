/* Draws a frame: the title and status lines, the current view, and below it either the action
 * dialog or the message line and hint bar. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "console/term/screen.h"
#include "console/model/text_format.h"
#include "console/ui/ui_internal.h"

static void draw_title(const struct ui *ui, struct screen *s)
{
    char title[TEXT_MAX];
    char safe[TEXT_MAX];
    char right[TEXT_MAX] = "";
    int columns = screen_columns(s);
    const struct model *shown = ui_displayed_model(ui);
    const char *cluster = shown == NULL ? NULL : shown->cluster_id;
    text_add(right, "cluster ");
    /* Show the cluster's name from console.ini first; it is easier to recognize than the id. */
    if (ui->context != NULL) {
        text_add(right, "%s %s ", text_sanitize(ui->context, safe), glyph(GLYPH_DOT));
    }
    text_add(right, "%s", cluster == NULL ? glyph(GLYPH_MISSING) : text_sanitize(cluster, safe));
    int at = screen_put(s, 0, 0, STYLE_DIM, "barnabas ");
    at = screen_put(s, 0, at, STYLE_TITLE, view_title(ui_view(ui), title));
    int start = columns - text_cells(right);
    screen_put(s, 0, start > at + 2 ? start : at + 2, STYLE_NORMAL, right);
}

/* Draws the playback position, such as "PLAYBACK 06:40:12, 3m ago, 12 of 1800". */
static int draw_playback_position(const struct ui *ui, struct screen *s, int row, int at,
                                  int64_t now_ms)
{
    char text[TEXT_MAX] = "";
    char age[TEXT_MAX];
    char clock[32] = "";
    time_t seconds = (time_t)(ui->recorded->taken_ms / 1000);
    struct tm local;
    if (localtime_r(&seconds, &local) != NULL) {
        strftime(clock, sizeof clock, "%H:%M:%S", &local);
    }
    text_add(text, " PLAYBACK %s, %s ago, %d of %d ", clock,
             text_age(now_ms - ui->recorded->taken_ms, age), ui->past_index, ui->past_count);
    return screen_put(s, row, at + 1, STYLE_WARNING, text);
}

static void draw_status(const struct ui *ui, struct screen *s, int row, int64_t now_ms)
{
    const struct view *v = ui_view(ui);
    char text[TEXT_MAX] = "";
    char age[TEXT_MAX];
    char safe[TEXT_MAX];
    const struct model *shown = ui_displayed_model(ui);
    enum model_health health = shown == NULL ? MODEL_HEALTH_UNKNOWN : model_evaluate_health(shown);
    int at = screen_put(s, row, 0, view_severity_style(health), model_health_name(health));
    const char *dot = glyph(GLYPH_DOT);
    if (ui->recorded != NULL) {
        at = draw_playback_position(ui, s, row, at, now_ms);
    } else if (shown == NULL) {
        text_add(text, " %s no data yet", dot);
    } else {
        text_add(text, " %s data %s old", dot, text_age(now_ms - shown->taken_ms, age));
    }
    if (ui->recorded == NULL || ui->paused) {
        text_add(text, "%s%s%s", ui->read_only ? " " : "", ui->read_only ? dot : "",
                 ui->read_only ? " read-only" : "");
        text_add(text, " %s %s%g s", dot, ui->paused ? "PAUSED, interval " : "every ",
                 ui->interval_ms / 1000.0);
    }
    text_add(text, " %s %zu of %zu rows", dot, v->table.shown_count, v->table.row_count);
    if (marks_count(&v->table.marks) > 0) {
        text_add(text, " %s %zu marked", dot, marks_count(&v->table.marks));
    }
    if (v->table.filter[0] != '\0') {
        text_add(text, " %s filter /%s", dot, text_sanitize(v->table.filter, safe));
    }
    if (ui->recorded == NULL && shown != NULL && model_known(shown->request_rate_milli)) {
        text_add(text, " %s %s requests/s", dot, text_rate(shown->request_rate_milli, age));
    }
    screen_put(s, row, at, STYLE_NORMAL, text);
}

/* Returns the first error that occurred while fetching the data for the current view, or NULL. */
static const char *first_part_error(const struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct model *shown = ui_displayed_model(ui);
    for (int i = 0; shown != NULL && i < MODEL_PART_COUNT; i++) {
        if ((v->ops->parts >> i & 1) != 0 && shown->parts[i].error != NULL) {
            return shown->parts[i].error;
        }
    }
    return NULL;
}

/* Returns the text that explains why the table is empty. */
static const char *empty_table_text(const struct view *v)
{
    if (v->model != NULL && v->table.row_count == 0 && v->ops->parts != 0 &&
        v->model->parts[v->ops->rows_from].read_ms == 0) {
        return v->model->parts[v->ops->rows_from].error == NULL ? "(not loaded yet)"
                                                                : "(failed to load)";
    }
    return v->table.row_count == 0      ? "(nothing to show)"
           : v->table.filter[0] == '\0' ? "(no problems)"
                                        : "(no row matches the filter)";
}

/* Returns true if the current view displays cluster data and no poll result has arrived yet. */
static bool is_waiting(const struct ui *ui)
{
    const struct view *v = ui_view(ui);
    return v->model == NULL && v->ops->parts != 0;
}

static void draw_message(const struct ui *ui, struct screen *s, int row)
{
    char safe[TEXT_MAX];
    char text[TEXT_MAX] = "";
    const char *part_error = first_part_error(ui);
    if (ui->interval_menu_open) {
        ui_interval_text(ui, text);
        screen_put(s, row, 0, STYLE_NORMAL, text);
    } else if (ui->prompt.open) { /* If the input is too long, show its end, where the cursor is. */
        const char *end = text_suffix(ui->prompt.text, screen_columns(s) - 3);
        text_add(text, "%c%s%s", ui->prompt.lead,
                 end == ui->prompt.text ? "" : glyph(GLYPH_ELLIPSIS), end);
        screen_cursor(s, row, screen_put(s, row, 0, STYLE_NORMAL, text));
    } else if (ui->message[0] != '\0') {
        screen_put(s, row, 0, ui->message_style, text_sanitize(ui->message, safe));
    } else if (ui->poll_error[0] != '\0' && !is_waiting(ui)) {
        /* Show the poll error in the message line. Until the first successful poll, it appears on
         * the "connecting" screen instead. */
        screen_put(s, row, 0, STYLE_CRITICAL, text_sanitize(ui->poll_error, safe));
    } else if (part_error != NULL) {
        screen_put(s, row, 0, STYLE_WARNING, text_sanitize(part_error, safe));
    }
}

static int hint_cells(const struct key_binding *b)
{
    char name[16];
    return text_cells(keys_name(b->keys[0], name)) + 1 + text_cells(b->label) + 2;
}

static const struct key_binding *next_hint(const struct view_ops *ops, int after)
{
    int count = 0;
    const struct key_binding *table = keys_table(&count);
    const struct key_binding *next = NULL;
    for (int i = 0; i < count; i++) {
        bool later = table[i].hint > after && (next == NULL || table[i].hint < next->hint);
        next = later && view_supports_key(ops, table[i].input) ? &table[i] : next;
    }
    return next;
}

struct hint {
    const char *key; /* NULL terminates a list of hints. */
    const char *label;
};

/* Returns the keyboard hints for the bottom bar while a menu, a prompt or playback is active.
 * Returns NULL otherwise, in which case the current view's own hints are shown. */
static const struct hint *special_hints(const struct ui *ui)
{
    static const struct hint interval[] = {{"1, 2...", "choose"}, {"Esc", "cancel"}, {0}};
    static const struct hint filter[] = {{"Enter", "apply"}, {"Esc", "cancel"}, {0}};
    static const struct hint command[] = {
        {"Enter", "run"}, {"Esc", "cancel"}, {"Tab", "complete"}, {0}};
    /* During playback, actions are disabled and Esc returns to live data. */
    static const struct hint past[] = {{"Enter", "open"},
                                       {"Esc", "go live"},
                                       {"[ ]", "step"},
                                       {"{ }", "minute"},
                                       {"?", "help"},
                                       {"q", "quit"},
                                       {0}};
    static const struct hint replayed[] = {{"Enter", "open"},
                                           {"Esc", "back"},
                                           {"[ ]", "step"},
                                           {"{ }", "minute"},
                                           {"?", "help"},
                                           {"q", "quit"},
                                           {0}};
    if (ui->interval_menu_open) {
        return interval;
    }
    if (ui->prompt.open) {
        return ui->prompt.lead == '/' ? filter : command;
    }
    return ui->recorded == NULL ? NULL : ui->model == NULL ? replayed : past;
}

/* Draws as many key hints as fit. Help and quit are always included. */
static void draw_hints(const struct ui *ui, struct screen *s, int row)
{
    const struct hint *special = special_hints(ui);
    int at = 0;
    for (const struct hint *h = special; h != NULL && h->key != NULL; h++) {
        at = screen_put(s, row, at, STYLE_KEY, h->key);
        at = screen_put(s, row, at + 1, STYLE_BAR, h->label) + 2;
    }
    if (special != NULL) {
        return;
    }
    const struct view_ops *ops = ui_view(ui)->ops;
    int available = screen_columns(s) + 2;
    for (const struct key_binding *b = next_hint(ops, KEYS_HINT_ALWAYS - 1); b != NULL;
         b = next_hint(ops, b->hint)) {
        available -= hint_cells(b);
    }
    for (const struct key_binding *b = next_hint(ops, 0); b != NULL; b = next_hint(ops, b->hint)) {
        char name[16];
        if (b->hint < KEYS_HINT_ALWAYS && at + hint_cells(b) > available) {
            b = next_hint(ops, KEYS_HINT_ALWAYS - 1);
            available = screen_columns(s) + 2;
        }
        at = screen_put(s, row, at, STYLE_KEY, keys_name(b->keys[0], name));
        at = screen_put(s, row, at + 1, STYLE_BAR, b->label) + 2;
    }
}

/* Draws the connection error, wrapped rather than truncated. Returns the row below it. */
static int draw_connection_error(const struct ui *ui, struct screen *s, int row)
{
    char safe[TEXT_MAX];
    char part[TEXT_MAX];
    const char *text = text_sanitize(ui->poll_error, safe);
    int last = screen_rows(s) - 3;
    for (size_t size = 0; row <= last && (size = text_line(text, screen_columns(s) - 4)) > 0;) {
        snprintf(part, sizeof part, "%.*s", (int)size, text);
        screen_put(s, row++, 2, STYLE_CRITICAL, part);
        text += size;
    }
    return row;
}

static void draw_waiting(const struct ui *ui, struct screen *s)
{
    char text[TEXT_MAX] = "";
    char safe[TEXT_MAX];
    text_add(text, "connecting to %s", text_sanitize(ui->bootstrap, safe));
    screen_put(s, 4, 2, STYLE_NORMAL, text);
    if (ui->poll_error[0] == '\0') {
        return;
    }
    const char *const named[] = {"Retrying. These clusters are defined in console.ini:",
                                 text_sanitize(ui->context_names, safe),
                                 "Type :contexts to see their health or switch to one."};
    static const char *const others[] = {
        "Retrying. To use another cluster, connect through",
        "a proxy (ssh -D 1080), or start a local broker, run:", "barnabas -b kafka-1:9092",
        "barnabas -b kafka-1:9092 --socks5 127.0.0.1:1080", "barnabasd"};
    bool has_names = ui->context_names[0] != '\0';
    int row = draw_connection_error(ui, s, 6) + 1;
    for (int i = 0; i < (has_names ? 3 : 5) && row <= screen_rows(s) - 3; i++, row++) {
        bool highlighted = has_names ? i == 1 : i >= 2;
        screen_put(s, row, 2, highlighted ? STYLE_TITLE : STYLE_NORMAL,
                   has_names ? named[i] : others[i]);
    }
}

static void draw_too_small(struct screen *s)
{
    char text[TEXT_MAX] = "";
    text_add(text, "This window is %dx%d.", screen_columns(s), screen_rows(s));
    screen_put(s, 0, 0, STYLE_NORMAL, text);
    text[0] = '\0';
    text_add(text, "The minimum size is %dx%d.", UI_MIN_COLUMNS, UI_MIN_ROWS);
    screen_put(s, 1, 0, STYLE_NORMAL, text);
    screen_put(s, 2, 0, STYLE_NORMAL, "Enlarge the window, or press q to quit.");
}

void ui_draw(struct ui *ui, struct screen *s, int64_t now_ms)
{
    struct view *v = ui_view(ui);
    int rows = screen_rows(s);
    screen_begin(s);
    if (ui->repaint) {
        screen_repaint(s);
        ui->repaint = false;
    }
    if (rows < UI_MIN_ROWS || screen_columns(s) < UI_MIN_COLUMNS) {
        draw_too_small(s);
        action_mark_drawn(&ui->action, false, 0);
        screen_end(s);
        return;
    }
    int at = ui->hide_title ? 1 : 3;
    draw_status(ui, s, ui->hide_title ? 0 : 1, now_ms);
    if (!ui->hide_title) {
        draw_title(ui, s);
    }
    bool dialog_open = action_is_open(&ui->action);
    int bottom = dialog_open ? action_panel_draw(ui, s, at) : rows - 2;
    if (is_waiting(ui)) {
        draw_waiting(ui, s);
    } else {
        struct cell line = {.style = STYLE_NORMAL};
        char safe[TEXT_MAX];
        for (int i = 0; at < bottom && v->ops->head != NULL && v->ops->head(v, i, &line); i++) {
            screen_put(s, at++, 0, line.style, text_sanitize(line.text, safe));
            line.text[0] = '\0';
            line.style = STYLE_NORMAL;
        }
        table_draw(&v->table, s, at, bottom - at);
        if (v->table.shown_count == 0 && bottom > at + 1) {
            screen_put(s, at + 1, 0, STYLE_DIM, empty_table_text(v));
        }
    }
    if (!dialog_open) {
        draw_message(ui, s, rows - 2);
        draw_hints(ui, s, rows - 1);
    }
    screen_end(s);
}
