#include "console/core/term/column.h"
#include "console/core/ui/commands.h"
#include "console/core/ui/ui_internal.h"
#include "console/core/views/view.h"

/* Returns the element of ui->screens that has this kind of view, or that is free for it. */
static struct view **find_screen(struct ui *ui, const struct view_ops *ops)
{
    int at = FIND_INDEX(i, UI_MAX_KEPT_VIEWS, ui->screens[i] == NULL || ui->screens[i]->ops == ops);
    ASSERT(at >= 0);
    return &ui->screens[at];
}

/* Frees a view that has left the stack, unless it is one of the cluster-wide screens. */
static void close_view(struct ui *ui, struct view *v)
{
    if (!v->ops->is_kept || *find_screen(ui, v->ops) != v) {
        view_free(v);
    }
}

void view_stack_free(struct ui *ui)
{
    while (ui->depth > 0) {
        close_view(ui, ui->stack[--ui->depth]);
    }
    for (int i = 0; i < UI_MAX_KEPT_VIEWS; i++) {
        view_free(ui->screens[i]);
    }
}

static struct view *screen_for(struct ui *ui, const struct view_target *to)
{
    struct view **screen = find_screen(ui, to->ops);
    if (*screen == NULL) {
        *screen = view_new(to);
    }
    return *screen;
}

static bool is_unscoped(const struct view_target *to)
{
    return to->topic == NULL && to->group == NULL && to->name == NULL && to->command == NULL &&
           to->client == NULL && to->arguments == NULL && to->broker == MODEL_NO_BROKER &&
           to->reason == MODEL_REASON_NONE && to->events.from_ms == 0 && to->events.to_ms == 0 &&
           to->events.user == NULL && !to->has_pair && to->section == NULL &&
           to->word_count == 0;
}

static void enter_view(struct ui *ui, struct view *v)
{
    v->hide_internal = ui->hide_internal;
    if (v->ops->enter != NULL) {
        v->ops->enter(ui, v);
    }
}

void view_stack_push(struct ui *ui, const struct view_target *to)
{
    bool unscoped = is_unscoped(to);
    bool kept = unscoped && to->ops->is_kept;
    if (kept ? ui_view(ui) == *find_screen(ui, to->ops)
             : unscoped && ui_view(ui)->ops == to->ops && ui_view(ui)->scope.topic == NULL) {
        return;
    }
    if (ui->depth == UI_MAX_DEPTH) {
        close_view(ui, ui->stack[0]);
        memmove(ui->stack, ui->stack + 1, sizeof *ui->stack * (UI_MAX_DEPTH - 1));
        ui->depth--;
    }
    struct view *v = kept ? screen_for(ui, to) : view_new(to);
    memcpy(v->is_key_dimmed, ui_view(ui)->is_key_dimmed, sizeof v->is_key_dimmed);
    enter_view(ui, v);
    v->is_on_screen = true;
    v->table.is_cursor_drawn = false;
    row_order_clear(&v->table.order);
    v->contexts = ui->contexts;
    v->grammar = ui->grammar;
    /* Release the previous view's cluster data only after view_new() has copied the strings in
     * `to`, because they may point into that data. */
    view_release_snapshot(ui_view(ui));
    ui->stack[ui->depth++] = v;
    view_show(v, ui_displayed_model(ui));
    ui_select_created(ui, false);
    ui->refresh = true;
}

void view_stack_replace(struct ui *ui, const struct view_target *to)
{
    struct view *replaced = ui_view(ui);
    view_stack_push(ui, to);
    ASSERT(ui->depth > 1 && ui->stack[ui->depth - 2] == replaced);
    ui->stack[ui->depth - 2] = ui_view(ui);
    ui->depth--;
    close_view(ui, replaced);
}

void view_stack_open(struct ui *ui, const struct view_ops *ops)
{
    view_stack_push(ui, &VIEW_TARGET(ops));
}

void view_stack_pop(struct ui *ui)
{
    if (ui->depth > 1) {
        view_release_snapshot(ui_view(ui));
        close_view(ui, ui->stack[--ui->depth]);
        struct view *v = ui_view(ui);
        enter_view(ui, v);
        view_show(v, ui_displayed_model(ui));
        ui->refresh = true;
    }
}

void view_stack_open_target(struct ui *ui, const struct view_target *to)
{
    if (to->ops->playback_refusal != NULL && ui->recorded != NULL) {
        UI_INFORM(ui, "%s; press Esc to return to live data", to->ops->playback_refusal);
    } else {
        view_stack_push(ui, to);
    }
}

void view_stack_open_selected(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    struct view_target to;
    if (row == NULL || !view_open_row(v, row, &to)) {
        UI_INFORM(ui, "this row has no details to open; press a for the actions");
        return;
    }
    view_stack_open_target(ui, &to);
}

void view_stack_back(struct ui *ui)
{
    struct view *v = ui_view(ui);
    if (ui->recorded != NULL && ui->model != NULL) {
        ui_show_recorded(ui, NULL, 0, 0);
        UI_INFORM(ui, "showing live data");
    } else if (v->table.filter[0] != '\0') {
        view_filter(v, "", NULL);
    } else if (v->problems_only) {
        v->problems_only = false;
        view_reload(v);
    } else {
        view_stack_pop(ui);
    }
}

void view_stack_toggle_internal(struct ui *ui)
{
    ui->hide_internal = !ui->hide_internal;
    ui_view(ui)->hide_internal = ui->hide_internal;
    view_reload(ui_view(ui));
    UI_INFORM(ui, "internal topics are %s", ui->hide_internal ? "hidden" : "shown");
}

void view_stack_toggle_help(struct ui *ui)
{
    if (ui_view(ui)->ops->source != SOURCE_GRAMMAR) {
        view_stack_open(ui, &view_help);
        return;
    }
    while (ui->depth > 1 && ui_view(ui)->ops->source == SOURCE_GRAMMAR) {
        view_stack_pop(ui);
    }
}
