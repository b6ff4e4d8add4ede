#include "console/ui/ui_internal.h"

#include <stdio.h>
#include <string.h>

#include "console/ui/action_dialog.h"

void screens_push(struct ui *ui, const struct view_target *to)
{
    const struct view *top = ui_view(ui);
    bool whole = to->topic == NULL && to->group == NULL && to->broker == MODEL_NO_BROKER &&
                 to->reason == MODEL_REASON_NONE;
    bool top_whole = top->scope.topic == NULL && top->scope.group == NULL &&
                     top->scope.broker == MODEL_NO_BROKER && top->scope.reason == MODEL_REASON_NONE;
    if (top->id == to->id && whole && top_whole) {
        return;
    }
    if (ui->depth == UI_MAX_DEPTH) {
        view_free(ui->stack[0]);
        memmove(ui->stack, ui->stack + 1, sizeof *ui->stack * (UI_MAX_DEPTH - 1));
        ui->depth--;
    }
    struct view *v = view_new(to);
    v->hide_internal = ui->hide_internal;
    v->of = ui_view(ui)->ops;
    v->format = ui->format;
    v->contexts = ui->contexts;
    view_rest(ui_view(ui)); /* not before the new one has copied what it is about */
    ui->stack[ui->depth++] = v;
    view_show(v, ui_shown(ui));
    ui->refresh = true;
}

void screens_open(struct ui *ui, enum view_id id)
{
    screens_push(ui, &(struct view_target){.id = id, .broker = MODEL_NO_BROKER});
}

void screens_pop(struct ui *ui)
{
    if (ui->depth > 1) {
        view_free(ui->stack[--ui->depth]);
        struct view *v = ui_view(ui);
        v->hide_internal = ui->hide_internal;
        v->format = ui->format;
        view_show(v, ui_shown(ui));
        ui->refresh = true;
    }
}

/* Messages are in no recording. */
void screens_open_target(struct ui *ui, const struct view_target *to)
{
    if (to->id == VIEW_MESSAGES && ui->past != NULL) {
        ui_say(ui, STYLE_NORMAL, "messages are never recorded: Esc goes back to now");
    } else {
        screens_push(ui, to);
    }
}

void screens_open_selected(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    struct view_target to = {.broker = MODEL_NO_BROKER};
    if (v->id == VIEW_CONFIGS) {
        change_setting(ui);
        return;
    }
    if (v->id == VIEW_CONTEXTS && row != NULL) { /* whoever drives this begins anew there */
        snprintf(ui->switch_to, sizeof ui->switch_to, "%s", row->id.name);
        change_leave(ui);
        return;
    }
    if (row == NULL || v->ops->open == NULL || !v->ops->open(v, row, &to)) {
        ui_say(ui, STYLE_NORMAL, "nothing lies behind this row");
        return;
    }
    screens_open_target(ui, &to);
}

void screens_describe(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    struct view_target to = {.id = VIEW_CONFIGS, .broker = MODEL_NO_BROKER};
    if (!v->ops->describes || row == NULL) {
        ui_say(ui, STYLE_NORMAL,
               "d shows the settings of a topic (3, 4) or broker (2); 9 of all brokers");
        return;
    }
    if (row->id.name[0] == '\0') {
        to.broker = (int32_t)row->id.number;
    } else {
        to.topic = row->id.name;
    }
    screens_push(ui, &to);
}

void screens_back(struct ui *ui)
{
    struct view *v = ui_view(ui);
    if (ui->past != NULL && ui->model != NULL) {
        ui_show_past(ui, NULL, 0, 0);
        ui_say(ui, STYLE_NORMAL, "this is how it is now");
    } else if (v->table.filter[0] != '\0') {
        table_filter(&v->table, "", NULL);
    } else if (v->only_wrong) {
        v->only_wrong = false;
        view_reload(v);
    } else {
        screens_pop(ui);
    }
}

void screens_toggle_internal(struct ui *ui)
{
    ui->hide_internal = !ui->hide_internal;
    ui_view(ui)->hide_internal = ui->hide_internal;
    view_reload(ui_view(ui));
    ui_say(ui, STYLE_NORMAL, "internal topics are %s", ui->hide_internal ? "hidden" : "shown");
}

void screens_toggle_help(struct ui *ui)
{
    if (ui_view(ui)->id == VIEW_HELP) {
        screens_pop(ui);
    } else {
        screens_open(ui, VIEW_HELP);
    }
}
