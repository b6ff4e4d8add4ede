/* Draws a frame: the title and status lines, the tab bar, the current view, and below it either the
 * action dialog or the message line and hint bar. */
#include <time.h>

#include "console/core/health/health.h"
#include "console/core/snapshot/broker_status.h"
#include "console/core/snapshot/freshness.h"
#include "console/core/snapshot/security.h"
#include "console/core/term/column.h"
#include "console/core/term/panel.h"
#include "console/core/term/row_selection.h"
#include "console/core/text/planned_work.h"
#include "console/core/ui/menu.h"
#include "console/core/ui/page.h"
#include "console/core/ui/ui_internal.h"
#include "console/core/views/short_names.h"

static enum model_health displayed_health(const struct ui *ui)
{
    const struct model *shown = ui_displayed_model(ui);
    return shown == NULL ? MODEL_HEALTH_UNKNOWN : model_evaluate_health(shown);
}

/* Names the cluster as the operator knows it. A recording has only the cluster's id. */
static void add_cluster_name(const struct ui *ui, char out[TEXT_MAX])
{
    if (ui->model == NULL && ui->recorded != NULL) {
        const char *id = ui->recorded->cluster_id;
        text_add(out, "cluster %.22s", text_or(id, glyph(GLYPH_MISSING)));
    } else if (ui->context != NULL) {
        text_add(out, "cluster %s", ui->context);
    } else {
        text_add(out, "%.*s", (int)strcspn(ui->bootstrap, ","), ui->bootstrap);
    }
}

/* Draws the title bar. While the cluster is critical, both its colour and its text say so. */
static void draw_title(const struct ui *ui, struct screen *s)
{
    char name[TEXT_MAX] = "";
    int columns = screen_columns(s);
    bool critical = displayed_health(ui) == MODEL_HEALTH_CRITICAL;
    const char *alarm = critical ? "  !!! CRITICAL !!!" : "";
    char *title = TEXT_FORMAT("barnabas %s", view_title(ui_view(ui), TEXT_BUFFER));
    add_cluster_name(ui, name);
    if (ui->context == NULL &&
        text_cells(title) + text_cells(alarm) + text_cells(name) + 2 > columns) {
        name[0] = '\0';
    }
    char *right = TEXT_FORMAT(
        "  %s", text_fit(name, MIN(text_cells(name), columns / 3), TEXT_NAME, TEXT_BUFFER));
    if (ui->read_only) {
        text_add(right, " %s read-only", glyph(GLYPH_DOT));
    }
    const struct model *m = ui_displayed_model(ui);
    const char *product = m == NULL ? "" : model_product_text(m, TEXT_BUFFER);
    char *longer = TEXT_FORMAT("  %s %s%s", product, glyph(GLYPH_DOT), right + 1);
    if (product[0] != '\0' && name[0] != '\0' &&
        text_cells(title) + text_cells(alarm) + text_cells(longer) <= columns) {
        right = longer;
    }
    int end = columns - text_cells(right);
    int cells = MIN(text_cells(title), MAX(end - text_cells(alarm), 0));
    int at = screen_put(s, 0, 0, STYLE_NORMAL,
                        short_names_title(ui_view(ui)->model, title, cells, TEXT_BUFFER));
    int centre = MIN((columns - text_cells(alarm)) / 2, end - text_cells(alarm));
    screen_put(s, 0, MAX(at, centre), STYLE_NORMAL, alarm);
    screen_put(s, 0, end, STYLE_NORMAL, right);
    screen_restyle(s, 0, 0, -1, critical ? STYLE_CRITICAL_BANNER : ui->context_style);
    if (critical && ui->context_style != STYLE_BANNER) {
        screen_restyle(s, 0, end + 1, -1, ui->context_style); /* It matters most in an outage. */
    }
}

/* The items at the right end of the status line. Those of a lower priority give way first. */
enum priority { INTERVAL, ROW_COUNT, DATA_AGE, ESSENTIAL };
enum { MAX_STATUS_ITEMS = 6, ITEM_GAP_CELLS = 3 };

struct status_items {
    struct {
        char text[TEXT_MAX];
        enum style style;
        enum priority priority;
    } items[MAX_STATUS_ITEMS];
    int count;
};

/* Returns the empty text of a new item. */
static char *add_item(struct status_items *list, enum style style, enum priority priority)
{
    ASSERT(list->count < MAX_STATUS_ITEMS);
    list->items[list->count].style = style;
    list->items[list->count].priority = priority;
    return list->items[list->count++].text;
}

static int items_cells(const struct status_items *list, enum priority lowest)
{
    int cells = 0;
    for (int i = 0; i < list->count; i++) {
        if (list->items[i].priority >= lowest) {
            cells += (cells == 0 ? 0 : ITEM_GAP_CELLS) + text_cells(list->items[i].text);
        }
    }
    return cells;
}

/* Adds the playback position, such as "PLAYBACK 06:40:12, 3m ago, 12 of 1800". */
static void add_playback_position(const struct ui *ui, struct status_items *list, int64_t now_ms)
{
    char clock[32] = "";
    time_t seconds = (time_t)(ui->recorded->taken_ms / 1000);
    struct tm local;
    if (localtime_r(&seconds, &local) != NULL) {
        strftime(clock, sizeof clock, "%H:%M:%S", &local);
    }
    text_add(add_item(list, STYLE_WARNING, ESSENTIAL), "PLAYBACK %s, %s ago, %s of %s", clock,
             TEXT_AGE(now_ms - ui->recorded->taken_ms), TEXT_COUNT(ui->past_index),
             TEXT_COUNT(ui->past_count));
}

/* Adds the age of the oldest data on the screen, and whether any is missing. A large cluster's
 * sizes and configs are read less often, so their age is given separately. */
static void add_data_age(const struct ui *ui, struct status_items *list, int64_t now_ms)
{
    const unsigned slow = 1u << MODEL_LOG_DIRS | 1u << MODEL_CONFIGS;
    const struct model *m = ui->model;
    unsigned parts = view_target_section(&ui_view(ui)->scope).parts;
    struct model_freshness all = model_freshness_of(m, parts);
    int64_t read_ms = model_freshness_of(m, parts & ~slow).read_ms;
    read_ms = read_ms == 0 ? m->taken_ms : read_ms;
    char *text = TEXT_FORMAT("data %s old", TEXT_AGE(now_ms - read_ms));
    if (!all.complete) {
        text_add(text, ", incomplete");
    } else if (all.read_ms != 0 && read_ms - all.read_ms > MODEL_UNRESPONSIVE_MS) {
        text_add(text, " (sizes, configs %s)", TEXT_AGE(now_ms - all.read_ms));
    }
    bool current = all.complete && !ui->paused;
    bool recent = current && now_ms - read_ms <= MODEL_UNRESPONSIVE_MS;
    text_add(add_item(list,
                      !current ? STYLE_WARNING
                      : recent ? STYLE_DIM
                               : STYLE_NORMAL,
                      recent ? DATA_AGE : ESSENTIAL),
             "%s", text);
}

static void list_status_items(const struct ui *ui, struct status_items *list, int64_t now_ms)
{
    enum { FILTER_CELLS = 24 };
    const struct table *t = &ui_view(ui)->table;
    if (ui_view(ui)->ops->object != &object_cluster) {
        bool all = t->shown_count == t->row_count;
        text_add(add_item(list, all ? STYLE_DIM : STYLE_NORMAL, all ? ROW_COUNT : ESSENTIAL),
                 "%s of %s rows", TEXT_COUNT(t->shown_count), TEXT_COUNT(t->row_count));
    }
    if (row_selection_count(&t->marks) > 0) {
        text_add(add_item(list, STYLE_EMPHASIS, ESSENTIAL), "%s marked",
                 TEXT_COUNT(row_selection_count(&t->marks)));
    }
    /* A screen keeps its filter, so the user must be able to see at once that rows are hidden. */
    if (t->filter[0] != '\0') {
        text_add(
            add_item(list, STYLE_EMPHASIS, ESSENTIAL), "filter /%s",
            text_fit(t->filter, MIN(text_cells(t->filter), FILTER_CELLS), TEXT_NAME, TEXT_BUFFER));
    }
    if (ui->recorded != NULL) {
        add_playback_position(ui, list, now_ms);
    } else if (ui->model == NULL) {
        text_add(add_item(list, STYLE_NORMAL, ESSENTIAL), "no data yet");
    } else if (ui->model->loading) {
        text_add(add_item(list, STYLE_WARNING, ESSENTIAL), "loading, incomplete");
    } else {
        add_data_age(ui, list, now_ms);
    }
    if (ui->paused) {
        text_add(add_item(list, STYLE_WARNING, ESSENTIAL), "PAUSED");
    } else if (ui->recorded == NULL) {
        text_add(add_item(list, STYLE_DIM, INTERVAL), "every %g s", ui->interval_ms / 1000.0);
    }
}

/* Names the worst problem, or only counts the problems if the overview lists them. A healthy
 * cluster can still have failing applications. */
static enum style describe_causes(const struct ui *ui, char out[TEXT_MAX])
{
    if (ui->worst_cause[0] != '\0' && ui_view(ui)->ops->object != &object_cluster) {
        text_add(out, "%s", ui->worst_cause);
        if (ui->problem_count > 1) {
            text_add(out, " (+%d more)", ui->problem_count - 1);
        }
    } else if (ui->worst_cause[0] != '\0') {
        text_add(out, "%d problem%s", ui->problem_count, text_plural(ui->problem_count));
        if (ui->symptoms[0] != '\0') {
            text_add(out, " %s %s", glyph(GLYPH_DOT), ui->symptoms);
        }
    } else if (ui->symptoms[0] != '\0') {
        text_add(out, "%s", ui->symptoms);
        return STYLE_WARNING;
    } else if (ui->notice_count > 0) {
        text_add(out, "%d notice%s", ui->notice_count, text_plural(ui->notice_count));
        return STYLE_NOTICE;
    }
    return view_severity_style(displayed_health(ui));
}

/* Draws the health and its cause on the left, and the state of the screen on the right. */
static void draw_status(const struct ui *ui, struct screen *s, int row, int64_t now_ms)
{
    enum { MIN_CAUSE_CELLS = 8 };
    struct status_items list = {0};
    char cause[TEXT_MAX] = "";
    enum style style = describe_causes(ui, cause);
    if (ui_displayed_model(ui) != NULL && planned_work_is_lasting(ui_displayed_model(ui))) {
        text_add(cause, " %s planned work", glyph(GLYPH_DOT));
    }
    enum model_health health = displayed_health(ui);
    int at = screen_put(s, row, 0, view_severity_style(health), model_health_name(health)) + 1;
    int free_cells = screen_columns(s) - at - 4;
    enum priority lowest = INTERVAL;
    list_status_items(ui, &list, now_ms);
    while (lowest < ESSENTIAL && text_cells(cause) + items_cells(&list, lowest) > free_cells) {
        lowest++;
    }
    int cells = MIN(text_cells(cause), free_cells - items_cells(&list, lowest));
    if (cells >= MIN_CAUSE_CELLS) {
        screen_put(s, row, at, STYLE_DIM, glyph(GLYPH_DOT));
        /* Only a cause has names to shorten. Counts lose their end. */
        bool names_cause = ui->worst_cause[0] != '\0' && starts_with(cause, ui->worst_cause);
        screen_put(s, row, at + 2, style,
                   names_cause
                       ? short_names_sentence(ui_displayed_model(ui), cause, cells, TEXT_BUFFER)
                       : text_fit(cause, cells, TEXT_LEFT, TEXT_BUFFER));
    }
    int start = MAX(at + 1, screen_columns(s) - items_cells(&list, lowest));
    at = start;
    for (int i = 0; i < list.count; i++) {
        if (list.items[i].priority >= lowest) {
            if (at > start) {
                screen_put(s, row, at - 2, STYLE_DIM, glyph(GLYPH_DOT));
            }
            at = screen_put(s, row, at, list.items[i].style, list.items[i].text) + ITEM_GAP_CELLS;
        }
    }
}

/* Returns why the data of the current view is incomplete, or NULL. */
static const char *incomplete_reason(const struct ui *ui, char hidden[TEXT_MAX])
{
    const struct model *shown = ui_displayed_model(ui);
    unsigned parts = view_target_section(&ui_view(ui)->scope).parts;
    unsigned permitted = parts;
    if (shown == NULL) {
        return NULL;
    }
    /* A failure is more urgent than the lasting lack of a right. */
    for (int i = 0; shown->security.restricted && i < MODEL_PART_COUNT; i++) {
        permitted &= ~((unsigned)(shown->parts[i].state == MODEL_UNAUTHORIZED) << i);
    }
    /* A provider may forbid several of the view's requests. That for the rows matters most. */
    enum model_part_id rows = view_target_section(&ui_view(ui)->scope).rows_from;
    const char *why = shown->parts[rows].is_unsupported
                          ? model_freshness_of(shown, permitted & 1u << rows).why
                          : NULL;
    why = why != NULL ? why : model_freshness_of(shown, permitted).why;
    return why != NULL ? why : security_hidden(shown, parts, hidden);
}

/* Returns the text that explains why the table is empty. */
static const char *empty_table_text(const struct view *v)
{
    enum model_part_id rows_from = view_target_section(&v->scope).rows_from;
    if (v->table.filter_error.text[0] != '\0') {
        return "(the filter is invalid)";
    }
    const char *own = v->ops->explain_empty != NULL ? v->ops->explain_empty(v) : NULL;
    if (own != NULL) {
        return own;
    }
    if (v->model != NULL && v->table.row_count == 0 &&
        v->model->parts[rows_from].state == MODEL_UNAUTHORIZED) {
        return "(hidden by ACLs)";
    }
    if (v->model != NULL && v->table.row_count == 0 && v->ops->parts != 0 &&
        v->model->parts[rows_from].read_ms == 0) {
        const struct model_part *part = &v->model->parts[rows_from];
        return part->error == NULL    ? "(not loaded yet)"
               : part->is_unsupported ? "(not available)"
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

/* Shows the load that the console puts on the cluster, which the refresh interval determines. */
static void draw_request_rate(const struct ui *ui, struct screen *s, int row)
{
    if (ui->model != NULL && model_known(ui->model->request_rate_milli)) {
        char *text =
            TEXT_FORMAT("console sends %s requests/s", TEXT_RATE(ui->model->request_rate_milli));
        screen_put(s, row, screen_columns(s) - text_cells(text), STYLE_DIM, text);
    }
}

/* Draws the message line, which ends in `row`, and returns its first row. A long message grows
 * upwards, because its end often has the valid values or the remedy. */
static int draw_message(const struct ui *ui, struct screen *s, int top, int row)
{
    char text[TEXT_MAX] = "";
    char hidden[TEXT_MAX];
    const char *part_error = incomplete_reason(ui, hidden);
    if (ui->interval_menu_open) {
        ui_interval_text(ui, text);
        screen_put(s, row, 0, STYLE_NORMAL, text);
        draw_request_rate(ui, s, row + 1);
    } else if (ui->message[0] != '\0') {
        struct area area = {0, 0, MAX((row - top) / 2, 1), screen_columns(s)};
        area.rows = MAX(panel_draw_text(NULL, area, ui->message_style, ui->message), 1);
        area.row = row = row - area.rows + 1;
        panel_draw_text(s, area, ui->message_style, ui->message);
    } else if (ui->poll_error[0] != '\0' && !is_waiting(ui)) {
        /* Show the poll error in the message line. Until the first successful poll, it appears on
         * the "connecting" screen instead. */
        screen_put(s, row, 0, STYLE_CRITICAL, TEXT_SAFE(ui->poll_error));
    } else if (part_error != NULL) {
        screen_put(s, row, 0, STYLE_WARNING, TEXT_SAFE(part_error));
    }
    return row;
}

/* Returns the keyboard hints for the bottom bar while a dialog is open, or those of the view.
 * Returns NULL otherwise, in which case the hints of the keys are shown. */
static const struct view_hint *special_hints(const struct ui *ui)
{
    static const struct view_hint interval[] = {{"1, 2...", "choose"}, {"Esc", "cancel"}, {0}};
    static const struct view_hint filter[] = {
        {"Enter", "apply"}, {"Esc", "cancel"}, {"Tab", "complete"}, {"Up", "recall"}, {0}};
    static const struct view_hint command[] = {
        {"Enter", "run"}, {"Esc", "cancel"}, {"Down Tab", "select"}, {"Up", "recall"}, {0}};
    static const struct view_hint picker[] = {
        {"Up Down", "select"}, {"Enter", "preview"}, {"Esc", "cancel"}, {0}};
    static const struct view_hint sort[] = {
        {"Up Down", "select"}, {"Enter", "sort"}, {"Esc", "cancel"}, {0}};
    static const struct view_hint menu[] = {
        {"Up Down", "select"}, {"Enter", "choose"}, {"Esc", "cancel"}, {0}};
    if (ui->interval_menu_open) {
        return interval;
    }
    if (ui->sort_picker_open) {
        return sort;
    }
    if (ui->picker != NULL) {
        return ui->picker->hints != NULL ? ui->picker->hints : picker;
    }
    if (ui->prompt.open) {
        return ui->prompt.lead == '/' ? filter : command;
    }
    return ui->menu.open ? menu : ui_view(ui)->ops->hints;
}

/* Draws a hint, or only measures it if `s` is NULL. Returns the column of the next. */
static int draw_hint(struct screen *s, int row, int at, struct view_hint h)
{
    if (s != NULL) {
        screen_put(s, row, screen_put(s, row, at, STYLE_KEY, h.key) + 1, STYLE_DIM, h.label);
    }
    return at + text_cells(h.key) + 1 + text_cells(h.label) + 2;
}

/* Draws the hints of the keys that apply, from position `first` to `last`, while they fit. */
static int draw_key_hints(const struct ui *ui, struct screen *s, struct area area, int first,
                          int last)
{
    int count = 0;
    int at = area.column;
    const struct key_binding *table = keys_table(&count);
    for (int position = first; position <= last; position++) {
        FOR_EACH(b, table, count) {
            const char *label = b->hint == position ? menu_key_hint(ui, b) : NULL;
            if (label == NULL) {
                continue;
            }
            struct view_hint h = {keys_name(b->keys[0], TEXT_BUFFER), label};
            if (draw_hint(NULL, 0, at, h) > area.column + area.columns) {
                return at;
            }
            at = draw_hint(s, area.row, at, h);
        }
    }
    return at;
}

/* Draws as many key hints as fit. Those from KEYS_HINT_ALWAYS on are always included. */
static void draw_hints(const struct ui *ui, struct screen *s, int row)
{
    const struct view_hint *special = special_hints(ui);
    struct area area = {row, 0, 1, screen_columns(s) + 2};
    for (const struct view_hint *h = special; h != NULL && h->key != NULL; h++) {
        area.column = draw_hint(s, row, area.column, *h);
    }
    if (special != NULL) {
        return;
    }
    int reserved = draw_key_hints(ui, NULL, area, KEYS_HINT_ALWAYS, KEYS_HINT_ALWAYS + 1);
    area.columns -= reserved;
    const struct view_hint playback[] = {{"Esc", ui->model == NULL ? "back" : "go live"},
                                         {"[ ]", "step"},
                                         {"{ }", "minute"},
                                         {"Enter", "open"}};
    FOR_EACH(h, playback, ui->recorded != NULL ? ARRAY_LENGTH(playback) : 0) {
        if (draw_hint(NULL, row, area.column, *h) <= area.columns) {
            area.column = draw_hint(s, row, area.column, *h);
        }
    }
    if (ui->recorded == NULL) {
        area.column = draw_key_hints(ui, s, area, 1, KEYS_HINT_ALWAYS - 1);
    }
    area.columns = reserved;
    draw_key_hints(ui, s, area, KEYS_HINT_ALWAYS, KEYS_HINT_ALWAYS + 1);
}

static void draw_waiting(const struct ui *ui, struct screen *s, int top, int bottom)
{
    char *text = TEXT_FORMAT("connecting to %s", TEXT_SAFE(ui->bootstrap));
    screen_put(s, top + 1, 2, STYLE_NORMAL, text);
    if (ui->poll_error[0] == '\0') {
        return;
    }
    const char *const named[] = {
        "Retrying. These clusters are defined in console.ini:", TEXT_SAFE(ui->context_names),
        "Type :contexts to see their health or switch to one."};
    static const char *const others[] = {
        "Retrying. To use another cluster, connect through",
        "a proxy (ssh -D 1080), or start a local broker, run:", "barnabas -b kafka-1:9092",
        "barnabas -b kafka-1:9092 --socks5 127.0.0.1:1080", "barnabasd"};
    bool has_names = ui->context_names[0] != '\0';
    struct area error = {top + 3, 2, bottom - top - 3, screen_columns(s) - 4};
    int row = error.row + panel_draw_text(s, error, STYLE_CRITICAL, ui->poll_error) + 1;
    for (int i = 0; i < (has_names ? 3 : 5) && row < bottom; i++, row++) {
        bool highlighted = has_names ? i == 1 : i >= 2;
        screen_put(s, row, 2, highlighted ? STYLE_EMPHASIS : STYLE_NORMAL,
                   has_names ? named[i] : others[i]);
    }
}

static void draw_too_small(struct screen *s)
{
    char *text = TEXT_FORMAT("This window is %dx%d.", screen_columns(s), screen_rows(s));
    screen_put(s, 0, 0, STYLE_NORMAL, text);
    text_format(text, "The minimum size is %dx%d.", UI_MIN_COLUMNS, UI_MIN_ROWS);
    screen_put(s, 1, 0, STYLE_NORMAL, text);
    screen_put(s, 2, 0, STYLE_NORMAL, "Enlarge the window, or press q to quit.");
}

/* Counts the rows that the filter could not judge, from row `top` on. Returns the next row. */
static int draw_filter_notes(const struct table *t, struct screen *s, int top, int bottom)
{
    enum { MIN_TABLE_ROWS = 3 };
    if (t->filter_note[0] != '\0' && bottom - top > MIN_TABLE_ROWS) {
        screen_put(s, top++, 0, STYLE_NORMAL, TEXT_FORMAT("The filter %s.", t->filter_note));
    }
    if (t->undecided_count > 0 && bottom - top > MIN_TABLE_ROWS) {
        screen_put(s, top++, 0, STYLE_NORMAL,
                   TEXT_FORMAT("The filter omits %s row%s whose value is unknown.",
                               TEXT_COUNT(t->undecided_count),
                               text_plural((int64_t)t->undecided_count)));
    }
    return top;
}

/* Draws the current view in the rows [top, bottom). */
static void draw_view(struct ui *ui, struct screen *s, int top, int bottom)
{
    struct view *v = ui_view(ui);
    if (v->ops->draw != NULL) {
        v->ops->draw(v, s, (struct area){top, 0, bottom - top, screen_columns(s)});
        return;
    }
    top = page_draw(v, s, top, bottom);
    int most = MAX(v->ops->head_rows, 2);
    struct view_head head = view_head_of(v);
    for (const struct cell *line = head.lines; top < bottom && line < head.lines + head.count;
         line++) {
        struct area lines = {top, 0, MIN(bottom - top, most), screen_columns(s)};
        top += line->text[0] == '\0' ? 1 : panel_draw_text(s, lines, line->style, line->text);
    }
    top = draw_filter_notes(&v->table, s, top, bottom);
    bottom -= detail_pane_draw(ui, s, (struct area){top, 0, bottom - top, screen_columns(s)});
    table_draw_in(&v->table, s, (struct area){top, 0, bottom - top, screen_columns(s)},
                  TABLE_TITLES | TABLE_CURSOR | TABLE_TARGETS);
    if (v->table.shown_count == 0 && bottom > top + 1) {
        screen_put(s, top + 1, 0, STYLE_DIM, empty_table_text(v));
    }
}

/* Draws the action dialog, or else the prompt or message and the hints. Returns the first row
 * used. */
static int draw_footer(struct ui *ui, struct screen *s, int top)
{
    int row = screen_rows(s) - 2;
    if (action_panel_is_open(&ui->panel, &ui->action)) {
        return action_panel_draw(ui, s, top);
    }
    draw_hints(ui, s, row + 1);
    if (ui->prompt.open) {
        return prompt_draw(ui, s, row);
    }
    if (ui->sort_picker_open) {
        return sort_picker_draw(ui, s, row);
    }
    if (ui->menu.open) {
        return menu_draw(ui, s, top, row);
    }
    return draw_message(ui, s, top, row);
}

void ui_draw(struct ui *ui, struct screen *s, int64_t now_ms)
{
    int rows = screen_rows(s);
    screen_set_theme(s, ui->display.theme);
    screen_set_mouse(s, !ui->display.no_mouse);
    screen_begin(s);
    ui->frame_is_current = true;
    ui_view(ui)->table.now_ms = now_ms;
    if (ui->repaint) {
        screen_repaint(s);
        ui->repaint = false;
    }
    if (rows < UI_MIN_ROWS || screen_columns(s) < UI_MIN_COLUMNS) {
        draw_too_small(s);
        action_panel_mark_drawn(&ui->panel, &ui->action, false, 0);
        screen_end(s);
        return;
    }
    int at = ui->hide_title ? 1 : 3;
    draw_status(ui, s, ui->hide_title ? 0 : 1, now_ms);
    if (!ui->hide_title) {
        draw_title(ui, s);
    }
    int bottom = draw_footer(ui, s, at);
    if (!ui->hide_title && bottom > 2) {
        at = 2 + tab_bar_draw(ui, s, (struct area){2, 0, bottom - 2, screen_columns(s)});
    }
    if (is_waiting(ui)) {
        draw_waiting(ui, s, at, bottom);
    } else if (bottom > at) {
        draw_view(ui, s, at, bottom);
    }
    screen_end(s);
}
