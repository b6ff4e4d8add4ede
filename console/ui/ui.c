#include "console/ui/ui.h"

#include <stdarg.h>
#include <stdio.h>
#include <string.h>

#include "common/base/assert.h"
#include "common/base/mem.h"
#include "console/model/text.h"
#include "console/ui/action_dialog.h"
#include "console/ui/command_line.h"
#include "console/ui/view_stack.h"
#include "console/ui/export_keys.h"
#include "console/ui/time_controls.h"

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

/* ---- keys -------------------------------------------------------------------------------------
 */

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
