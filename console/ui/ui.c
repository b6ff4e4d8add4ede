#include "console/ui/ui.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/buf.h"
#include "common/base/mem.h"
#include "console/model/text.h"
#include "console/ui/action_dialog.h"
#include "console/ui/ui_internal.h"

enum { UNSEEN_MS = 5000 };

void ui_init(struct ui *ui, const char *where, int interval_ms)
{
    memset(ui, 0, sizeof *ui);
    ui->where = where;
    ui->interval_ms = interval_ms;
    ui->stack[0] = view_new(&(struct view_target){.id = VIEW_OVERVIEW, .broker = MODEL_NO_BROKER});
    ui->depth = 1;
    view_show(ui->stack[0], NULL);
}

void ui_free(struct ui *ui)
{
    for (int i = 0; i < ui->depth; i++) {
        view_free(ui->stack[i]);
    }
    model_unref(ui->model);
    model_unref(ui->past);
    action_free(&ui->action);
    mem_free(ui->copy);
    memset(ui, 0, sizeof *ui);
}

struct view *ui_view(const struct ui *ui)
{
    ASSERT(ui->depth > 0);
    return ui->stack[ui->depth - 1];
}

void ui_say(struct ui *ui, enum style style, const char *fmt, ...)
{
    va_list args;
    va_start(args, fmt);
    vsnprintf(ui->message, sizeof ui->message, fmt, args);
    va_end(args);
    ui->message_style = style;
    ui->message_kept_ms = 0;
}

/* Of a change that the user did not wait for, who may be typing something else. */
static void say_outcome(struct ui *ui)
{
    bool done = ui->action.result == ACTION_DONE;
    ui_say(ui, done ? STYLE_GOOD : STYLE_WARNING, "%s", ui->action.headline);
    ui->message_kept_ms = ui->now_ms + UNSEEN_MS;
    ui->bell = ui->bell || !done;
}

/* A prompt stands in its place. */
static void drop_message(struct ui *ui)
{
    if (ui->message_kept_ms > 0 && ui->prompt.open) {
        ui->message_kept_ms = ui->now_ms + UNSEEN_MS;
    } else if (ui->now_ms >= ui->message_kept_ms) {
        ui->message[0] = '\0';
    }
}

void ui_set_trouble(struct ui *ui, const char *why)
{
    snprintf(ui->trouble, sizeof ui->trouble, "%s", why);
    if (why[0] != '\0' && !action_trouble(&ui->action, why, ui->now_ms)) {
        say_outcome(ui);
    }
    ui->refresh = ui->refresh || action_wants_snapshot(&ui->action, ui->now_ms);
}

void ui_answered(struct ui *ui, const struct action_answer *answer)
{
    if (!action_answered(&ui->action, answer, ui->now_ms)) {
        say_outcome(ui);
    }
    ui->refresh = true;
}

void ui_show(struct ui *ui, const struct model *m)
{
    const struct model *before = ui->model;
    ui->model = model_ref(m);
    if (before != NULL && before->parts[MODEL_CLUSTER].read_ms != 0 &&
        model_judge(m) > MODEL_VERDICT_OK && model_judge(m) > model_judge(before)) {
        ui->bell = true;
    }
    if (ui->past == NULL) {
        view_show(ui_view(ui), m);
    }
    if (m->unanswered_ms == 0 && !action_show(&ui->action, m)) {
        say_outcome(ui);
    }
    model_unref(before);
}

const struct model *ui_shown(const struct ui *ui)
{
    return ui->past != NULL ? ui->past : ui->model;
}

void ui_show_past(struct ui *ui, const struct model *m, int index, int count)
{
    const struct model *before = ui->past;
    ui->past = m == NULL ? NULL : model_ref(m);
    ui->past_index = index;
    ui->past_count = count;
    view_show(ui_view(ui), ui_shown(ui));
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

void time_set_interval(struct ui *ui, int64_t interval_ms)
{
    interval_ms = interval_ms < UI_MIN_INTERVAL_MS ? UI_MIN_INTERVAL_MS : interval_ms;
    interval_ms = interval_ms > UI_MAX_INTERVAL_MS ? UI_MAX_INTERVAL_MS : interval_ms;
    ui->interval_ms = (int)interval_ms;
    ui_say(ui, STYLE_NORMAL, "asking every %g s", ui->interval_ms / 1000.0);
}

static const int intervals_ms[] = {1000, 2000, 5000, 10000, 30000, 60000};
enum { INTERVAL_COUNT = sizeof intervals_ms / sizeof *intervals_ms };

void ui_interval_text(const struct ui *ui, char out[TEXT_MAX])
{
    text_add(out, "every %g s now;", ui->interval_ms / 1000.0);
    for (int i = 0; i < INTERVAL_COUNT; i++) {
        text_add(out, "  %d: %d s", i + 1, intervals_ms[i] / 1000);
    }
}

static void time_choose(struct ui *ui, int key)
{
    ui->asks_interval = false;
    if (key > '0' && key <= '0' + INTERVAL_COUNT) {
        time_set_interval(ui, intervals_ms[key - '1']);
    }
}

static bool time_request(struct ui *ui, enum request request)
{
    switch ((int)request) {
    case REQUEST_PAUSE:
        ui->paused = !ui->paused;
        break;
    case REQUEST_FROM:
        command_ask(ui, "from ");
        break;
    case REQUEST_EARLIER:
        ui->step--;
        break;
    case REQUEST_MINUTE_EARLIER:
        ui->minutes--;
        break;
    case REQUEST_LATER:
    case REQUEST_MINUTE_LATER:
        if (ui->past == NULL && ui->step >= 0 && ui->minutes >= 0) {
            ui_say(ui, STYLE_NORMAL, "this is how it is now; [ steps back");
        } else if (request == REQUEST_LATER) {
            ui->step++;
        } else {
            ui->minutes++;
        }
        break;
    case REQUEST_INTERVAL:
        ui->asks_interval = true;
        break;
    default:
        return false;
    }
    return true;
}

enum { MAX_COPY_BYTES = 48 << 10 }; /* xterm takes no more than some 100 kB, coded */

/* As one would type it: orders, orders-3, or a broker's id. */
static void add_name(struct bytes *to, const struct view *v, const struct row *row)
{
    char safe[TEXT_MAX];
    const char *name = text_safe(row->id.name, safe);
    const char *line = to->size == 0 ? "" : "\n";
    if (name[0] == '\0') {
        bytes_printf(to, "%s%lld", line, (long long)row->id.number);
    } else if (v->ops->row_partitions) {
        bytes_printf(to, "%s%s-%lld", line, name, (long long)row->id.number);
    } else {
        bytes_printf(to, "%s%s", line, name);
    }
}

static void take_names(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct table *t = &v->table;
    const struct row *selected = table_selected(t);
    struct bytes names = {0};
    size_t count = marks_count(&t->marks);
    for (size_t i = 0; count > 0 && i < t->row_count; i++) {
        if (marks_has(&t->marks, t->rows[i].id.name, t->rows[i].id.number)) {
            add_name(&names, v, &t->rows[i]);
        }
    }
    if (count == 0 && selected != NULL) {
        add_name(&names, v, selected);
        count = 1;
    }
    if (names.size == 0) {
        ui_say(ui, STYLE_NORMAL, "there is nothing to copy");
    } else if (names.size > MAX_COPY_BYTES) {
        ui_say(ui, STYLE_WARNING, "too much for a clipboard: w writes it into a file");
    } else {
        bytes_append(&names, "", 1);
        mem_free(ui->copy);
        ui->copy = mem_strdup((const char *)names.data);
        if (count == 1) {
            ui_say(ui, STYLE_NORMAL, "copied: %s", ui->copy);
        } else {
            ui_say(ui, STYLE_NORMAL, "copied %zu names, a line each", count);
        }
    }
    bytes_free(&names);
}

static void take_rows(struct ui *ui)
{
    char command[PROMPT_MAX_BYTES];
    snprintf(command, sizeof command, "write %s.txt", ui_view(ui)->ops->name);
    command_ask(ui, command);
}

static void prompt_input(struct ui *ui, int key)
{
    ui->prompt.name = command_name;
    ui->prompt.names = ui_shown(ui);
    struct table *t = &ui_view(ui)->table;
    struct err_text why;
    enum prompt_event event = prompt_key(&ui->prompt, key);
    if (ui->prompt.lead == '/') {
        if (event == PROMPT_EDITED) {
            table_filter(t, ui->prompt.text, NULL); /* half an expression may not compile yet */
        } else if (event == PROMPT_CANCELLED) {
            table_filter(t, ui->before_filter, NULL);
        } else if (event == PROMPT_ACCEPTED && table_filter(t, ui->prompt.text, &why)) {
            ui_say(ui, STYLE_WARNING, "%s", why.text);
        }
    } else if (event == PROMPT_ACCEPTED) {
        command_run(ui, ui->prompt.text);
    }
}

/* Empty: another filter is typed more often than the same one longer. */
static void open_filter(struct ui *ui)
{
    memcpy(ui->before_filter, ui_view(ui)->table.filter, sizeof ui->before_filter);
    prompt_open(&ui->prompt, '/', "", NULL);
}

static void toggle_wrong(struct ui *ui)
{
    struct view *v = ui_view(ui);
    if (v->ops->wrong == NULL) {
        ui_say(ui, STYLE_NORMAL, "nothing on this screen can be wrong");
        return;
    }
    v->only_wrong = !v->only_wrong;
    view_reload(v);
}

static void next_format(struct ui *ui)
{
    struct view *v = ui_view(ui);
    if (!v->ops->peeks) {
        ui_say(ui, STYLE_NORMAL, "f is of messages: Enter on a partition (4) shows them");
        return;
    }
    ui->format = (enum messages_format)((ui->format + 1) % MESSAGES_FORMATS);
    v->format = ui->format;
    view_reload(v);
    ui_say(ui, STYLE_NORMAL, "format %s%s", messages_format_name(ui->format),
           ui->format == MESSAGES_AUTO ? ": JSON, text or hex, as each is" : "");
}

static void sort_message(struct ui *ui)
{
    const struct table *t = &ui_view(ui)->table;
    ui_say(ui, STYLE_NORMAL, "sorted by %s%s",
           t->sort_column < 0 ? "the order of the cluster" : t->columns[t->sort_column].title,
           t->sort_column >= 0 && t->sort_descending ? ", largest first" : "");
}

/* Which rows are shown, in what order, and what becomes of them. False: it is about neither. */
static bool act_on_rows(struct ui *ui, enum request request)
{
    struct table *t = &ui_view(ui)->table;
    switch ((int)request) {
    case REQUEST_SORT:
        table_sort_step(t, 1);
        sort_message(ui);
        break;
    case REQUEST_SORT_BACK:
        table_sort_step(t, -1);
        sort_message(ui);
        break;
    case REQUEST_SORT_INVERT:
        table_sort_invert(t);
        sort_message(ui);
        break;
    case REQUEST_COPY:
        take_names(ui);
        break;
    case REQUEST_WRITE:
        take_rows(ui);
        break;
    case REQUEST_OTHERS:
        t->others = !t->others;
        break;
    case REQUEST_WRONG:
        toggle_wrong(ui);
        break;
    case REQUEST_INTERNAL:
        screens_toggle_internal(ui);
        break;
    default:
        return false;
    }
    return true;
}

static void act(struct ui *ui, enum request request)
{
    switch ((int)request) {
    case REQUEST_OPEN:
        screens_open_selected(ui);
        break;
    case REQUEST_DESCRIBE:
        screens_describe(ui);
        break;
    case REQUEST_BACK:
        screens_back(ui);
        break;
    case REQUEST_PREVIOUS:
        screens_pop(ui);
        break;
    case REQUEST_COMMAND:
        command_ask(ui, "");
        break;
    case REQUEST_FILTER:
        open_filter(ui);
        break;
    case REQUEST_REFRESH:
        ui->refresh = true;
        ui_say(ui, STYLE_NORMAL, "asking the cluster");
        break;
    case REQUEST_BARE:
        ui->bare = !ui->bare;
        break;
    case REQUEST_REPAINT:
        ui->repaint = true;
        break;
    case REQUEST_HELP:
        screens_toggle_help(ui);
        break;
    case REQUEST_FORMAT:
        next_format(ui);
        break;
    case REQUEST_QUIT:
        change_leave(ui);
        break;
    default:
        if (!time_request(ui, request) && !act_on_rows(ui, request)) {
            change_request(ui, request);
        }
        break;
    }
}

static int page_rows(const struct ui *ui, int screen_rows_count)
{
    int around = ui->bare ? 4 : 6;
    return screen_rows_count > around + 2 ? screen_rows_count - around : 1;
}

/* Pasted text is text: it is typed where something is typed, and presses nothing. */
void ui_paste(struct ui *ui, int key)
{
    if (!ui->prompt.open) {
        ui_say(ui, STYLE_WARNING, "pasted text is not taken for keys; after / or : it is typed");
    } else if (key >= ' ' && key != KEY_CODE_BACKSPACE && key < KEY_CODE_FIRST_NAMED) {
        prompt_input(ui, key);
    }
}

void ui_key(struct ui *ui, int key, int screen_rows_count)
{
    drop_message(ui);
    bool typing = ui->prompt.open || key == ':'; /* perhaps :quit, once more */
    ui->told_of_more = ui->told_of_more && (typing || key == ui->last_key);
    ui->last_key = key;
    if (action_is_open(&ui->action)) {
        /* What closes it and begins to type does both: what follows is text, and presses nothing.
         */
        change_key(ui, key);
        if (action_is_open(&ui->action) || (key != ':' && key != '/')) {
            return;
        }
    }
    if (ui->prompt.open) {
        prompt_input(ui, key);
        return;
    }
    ui_view(ui)->table.strayed = false; /* whoever presses a key sees where the cursor is */
    if (ui->asks_interval) {
        time_choose(ui, key);
        return;
    }
    enum request request = keys_lookup(key);
    if (request >= REQUEST_VIEW_1 && request <= REQUEST_VIEW_9) {
        screens_open(ui, (enum view_id)(request - REQUEST_VIEW_1));
    } else if (!table_move(&ui_view(ui)->table, request, page_rows(ui, screen_rows_count)) &&
               !table_mark(&ui_view(ui)->table, request)) {
        act(ui, request);
    }
}

size_t ui_visible(const struct ui *ui, int screen_rows_count, size_t *first)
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
