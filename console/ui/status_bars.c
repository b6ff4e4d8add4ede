/* Draws a frame: the title and status lines, the tab bar, the current view, and below it either the
 * action dialog or the message line and hint bar. */
#include <stdio.h>
#include <string.h>
#include <time.h>

#include "console/term/panel.h"
#include "console/model/freshness.h"
#include "console/model/text_format.h"
#include "console/ui/ui_internal.h"
#include "console/ui/views/security.h"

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
    int at = screen_put(s, 0, 0, STYLE_NORMAL, "barnabas ");
    at = screen_put(s, 0, at, STYLE_NORMAL, view_title(ui_view(ui), title));
    int start = columns - text_cells(right);
    screen_put(s, 0, start > at + 2 ? start : at + 2, STYLE_NORMAL, right);
    screen_restyle(s, 0, 0, -1, STYLE_BANNER);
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

/* Draws the age of the oldest data on the screen, and whether any is missing. A large cluster's
 * sizes and configs are read less often, so their age is given separately. */
static int draw_data_age(const struct ui *ui, struct screen *s, int row, int at, int64_t now_ms)
{
    const unsigned slow = 1u << MODEL_LOG_DIRS | 1u << MODEL_CONFIGS;
    const struct model *m = ui->model;
    char text[TEXT_MAX] = "";
    char age[TEXT_MAX];
    unsigned parts = ui_view(ui)->ops->parts;
    struct model_freshness all = model_freshness_of(m, parts);
    int64_t read_ms = model_freshness_of(m, parts & ~slow).read_ms;
    read_ms = read_ms == 0 ? m->taken_ms : read_ms;
    text_add(text, "data %s old", text_age(now_ms - read_ms, age));
    if (!all.complete) {
        text_add(text, ", incomplete");
    } else if (all.read_ms != 0 && read_ms - all.read_ms > MODEL_UNRESPONSIVE_MS) {
        text_add(text, " (sizes, configs %s)", text_age(now_ms - all.read_ms, age));
    }
    at = screen_put(s, row, at + 1, STYLE_NORMAL, glyph(GLYPH_DOT));
    return screen_put(s, row, at + 1, all.complete && !ui->paused ? STYLE_NORMAL : STYLE_WARNING,
                      text);
}

/* Names the worst problem, or else the load that the console puts on the cluster, if the text fits
 * to the right of column `used`. */
static void draw_status_note(const struct ui *ui, struct screen *s, int row, int used)
{
    char text[TEXT_MAX] = "";
    char rate[TEXT_MAX];
    enum style style = STYLE_DIM;
    if (ui->worst_cause[0] != '\0' && ui_view(ui)->id != VIEW_OVERVIEW) {
        text_add(text, "%s", ui->worst_cause);
        style = view_severity_style(model_evaluate_health(ui->model));
    } else if (model_known(ui->model->request_rate_milli)) {
        text_add(text, "console sends %s requests/s",
                 text_rate(ui->model->request_rate_milli, rate));
    }
    int start = screen_columns(s) - text_cells(text);
    if (start >= used + 2) {
        screen_put(s, row, start, style, text);
    }
}

static void draw_status(const struct ui *ui, struct screen *s, int row, int64_t now_ms)
{
    const struct view *v = ui_view(ui);
    char text[TEXT_MAX] = "";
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
        at = draw_data_age(ui, s, row, at, now_ms);
    }
    if (ui->recorded == NULL || ui->paused) {
        text_add(text, "%s%s%s", ui->read_only ? " " : "", ui->read_only ? dot : "",
                 ui->read_only ? " read-only" : "");
        text_add(text, " %s %s%g s", dot, ui->paused ? "PAUSED, interval " : "every ",
                 ui->interval_ms / 1000.0);
    }
    if (v->id != VIEW_OVERVIEW) {
        text_add(text, " %s %zu of %zu rows", dot, v->table.shown_count, v->table.row_count);
    }
    if (marks_count(&v->table.marks) > 0) {
        text_add(text, " %s %zu marked", dot, marks_count(&v->table.marks));
    }
    at = screen_put(s, row, at, STYLE_NORMAL, text);
    text[0] = '\0';
    /* A screen keeps its filter, so the user must be able to see at once that rows are hidden. */
    if (v->table.filter[0] != '\0') {
        text_add(text, " %s filter /%s", dot, text_sanitize(v->table.filter, safe));
        at = screen_put(s, row, at, STYLE_KEY, text);
    }
    if (ui->recorded == NULL && shown != NULL) {
        draw_status_note(ui, s, row, at);
    }
}

/* Returns why the data of the current view is incomplete, or NULL. */
static const char *incomplete_reason(const struct ui *ui, char hidden[TEXT_MAX])
{
    const struct model *shown = ui_displayed_model(ui);
    unsigned parts = ui_view(ui)->ops->parts;
    unsigned permitted = parts;
    if (shown == NULL) {
        return NULL;
    }
    /* A failure is more urgent than the lasting lack of a right. */
    for (int i = 0; shown->security.restricted && i < MODEL_PART_COUNT; i++) {
        permitted &= ~((unsigned)(shown->parts[i].state == MODEL_UNAUTHORIZED) << i);
    }
    const char *why = model_freshness_of(shown, permitted).why;
    return why != NULL ? why : security_hidden(shown, parts, hidden);
}

/* Returns the text that explains why the table is empty. */
static const char *empty_table_text(const struct view *v)
{
    if (v->model != NULL && v->table.row_count == 0 &&
        v->model->parts[v->ops->rows_from].state == MODEL_UNAUTHORIZED) {
        return "(hidden by ACLs)";
    }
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
    char hidden[TEXT_MAX];
    const char *part_error = incomplete_reason(ui, hidden);
    if (ui->interval_menu_open) {
        ui_interval_text(ui, text);
        screen_put(s, row, 0, STYLE_NORMAL, text);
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

static bool precedes(const struct key_binding *a, const struct key_binding *b)
{
    return a->hint < b->hint || (a->hint == b->hint && a < b);
}

/* Returns the view's hint that follows `after`, or its first hint if `after` is NULL. */
static const struct key_binding *next_hint(const struct view *v, const struct key_binding *after)
{
    int count = 0;
    const struct key_binding *table = keys_table(&count);
    const struct key_binding *next = NULL;
    for (const struct key_binding *b = table; b < table + count; b++) {
        if (b->hint > 0 && view_supports_key(v->ops, b->input) &&
            (b->input != INPUT_TRANSACTIONS || view_blocking_transaction(v) != NULL) &&
            (after == NULL || precedes(after, b)) && (next == NULL || precedes(b, next))) {
            next = b;
        }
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
    static const struct hint filter[] = {
        {"Enter", "apply"}, {"Esc", "cancel"}, {"Up", "history"}, {0}};
    static const struct hint command[] = {
        {"Enter", "run"}, {"Esc", "cancel"}, {"Tab", "complete"}, {"Up", "history"}, {0}};
    static const struct hint picker[] = {
        {"Up Down", "select"}, {"Enter", "preview"}, {"Esc", "cancel"}, {0}};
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
    static const struct hint records[] = {{"Enter", "open"}, {"/", "search"},  {"a", "seek"},
                                          {"f", "format"},   {"p", "produce"}, {"R", "republish"},
                                          {"?", "help"},     {"q", "quit"},    {0}};
    static const struct hint security[] = {
        {"Enter", "ACLs"}, {"+", "add"},  {"Ctrl+D", "delete"}, {"u", "next list"},
        {"/", "filter"},   {"?", "help"}, {"q", "quit"},        {0}};
    static const struct hint draft[] = {{"y", "produce"}, {"Esc", "cancel"}, {"f", "format"}, {0}};
    if (ui->interval_menu_open) {
        return interval;
    }
    if (ui->picker.open) {
        return picker;
    }
    if (ui->prompt.open) {
        return ui->prompt.lead == '/' ? filter : command;
    }
    if (ui->recorded == NULL && security_is_view(ui_view(ui)->id)) {
        /* Skip the leading hints that do not apply to this list. */
        return security + (ui_view(ui)->ops->open != NULL ? 0 : ui_view(ui)->ops->deletes ? 1 : 3);
    }
    if (ui->recorded == NULL) {
        return ui_view(ui)->id == VIEW_MESSAGES ? records
               : ui_view(ui)->id == VIEW_DRAFT  ? draft
                                                : NULL;
    }
    return ui->model == NULL ? replayed : past;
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
    const struct view *v = ui_view(ui);
    int available = screen_columns(s) + 2;
    for (const struct key_binding *b = next_hint(v, NULL); b != NULL; b = next_hint(v, b)) {
        available -= b->hint >= KEYS_HINT_ALWAYS ? hint_cells(b) : 0;
    }
    for (const struct key_binding *b = next_hint(v, NULL); b != NULL; b = next_hint(v, b)) {
        char name[16];
        if (b->hint < KEYS_HINT_ALWAYS && at + hint_cells(b) > available) {
            available = 0;
            continue;
        }
        at = screen_put(s, row, at, STYLE_KEY, keys_name(b->keys[0], name));
        at = screen_put(s, row, at + 1, STYLE_BAR, b->label) + 2;
    }
}

static void draw_waiting(const struct ui *ui, struct screen *s, int bottom)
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
    struct area error = {6, 2, bottom - 6, screen_columns(s) - 4};
    int row = error.row + panel_draw_text(s, error, STYLE_CRITICAL, ui->poll_error) + 1;
    for (int i = 0; i < (has_names ? 3 : 5) && row < bottom; i++, row++) {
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

/* Draws the current view in the rows [top, bottom). */
static void draw_view(struct ui *ui, struct screen *s, int top, int bottom)
{
    struct view *v = ui_view(ui);
    struct cell line = {.style = STYLE_NORMAL};
    if (v->ops->draw != NULL) {
        v->ops->draw(v, s, (struct area){top, 0, bottom - top, screen_columns(s)});
        return;
    }
    if (security_is_view(v->id)) {
        security_draw_lists(v, s, top++);
    }
    for (int i = 0; top < bottom && v->ops->head != NULL && v->ops->head(v, i, &line); i++) {
        if (v->ops->shows_records || security_is_view(v->id)) {
            /* The statement of what was searched, decided or hidden must not be cut off. */
            top += panel_draw_text(s, (struct area){top, 0, bottom - top, screen_columns(s)},
                                   line.style, line.text);
        } else {
            struct area lines = {top, 0, bottom - top > 1 ? 2 : 1, screen_columns(s)};
            top += line.text[0] == '\0' ? 1 : panel_draw_text(s, lines, line.style, line.text);
        }
        line.text[0] = '\0';
        line.style = STYLE_NORMAL;
    }
    bottom -= detail_pane_draw(ui, s, (struct area){top, 0, bottom - top, screen_columns(s)});
    table_draw(&v->table, s, top, bottom - top);
    if (v->table.shown_count == 0 && bottom > top + 1) {
        screen_put(s, top + 1, 0, STYLE_DIM, empty_table_text(v));
    }
}

/* Draws the action dialog, or else the prompt or message and the hints. Returns the first row
 * used. */
static int draw_footer(struct ui *ui, struct screen *s, int top)
{
    int row = screen_rows(s) - 2;
    if (action_is_open(&ui->action)) {
        return action_panel_draw(ui, s, top);
    }
    draw_hints(ui, s, row + 1);
    if (ui->prompt.open) {
        return prompt_draw(&ui->prompt, s, row);
    }
    draw_message(ui, s, row);
    return row;
}

void ui_draw(struct ui *ui, struct screen *s, int64_t now_ms)
{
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
    int bottom = draw_footer(ui, s, at);
    if (!ui->hide_title && bottom >= at) {
        tab_bar_draw(ui, s, at - 1);
    }
    if (is_waiting(ui)) {
        draw_waiting(ui, s, bottom);
    } else if (bottom > at) {
        draw_view(ui, s, at, bottom);
    }
    screen_end(s);
}
