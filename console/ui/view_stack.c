#include "console/model/group_type.h"
#include "console/model/security.h"
#include "console/term/column.h"
#include "console/term/row_selection.h"
#include "console/ui/commands.h"
#include "console/ui/ui_internal.h"
#include "console/ui/views/group_detail.h"
#include "console/ui/views/view.h"

/* Frees a view that has left the stack, unless it is one of the cluster-wide screens. */
static void close_view(struct ui *ui, struct view *v)
{
    if (v->id >= VIEW_NAMED_COUNT || ui->screens[v->id] != v) {
        view_free(v);
    }
}

void view_stack_free(struct ui *ui)
{
    while (ui->depth > 0) {
        close_view(ui, ui->stack[--ui->depth]);
    }
    for (int i = 0; i < VIEW_NAMED_COUNT; i++) {
        view_free(ui->screens[i]);
    }
}

static struct view *screen_for(struct ui *ui, const struct view_target *to)
{
    if (ui->screens[to->id] == NULL) {
        ui->screens[to->id] = view_new(to);
    }
    return ui->screens[to->id];
}

static bool is_unscoped(const struct view_target *to)
{
    return to->topic == NULL && to->group == NULL && to->transaction == NULL &&
           to->command == NULL && to->client == NULL && to->change == NULL && to->rack == NULL &&
           to->nodes == NULL && to->subject == NULL && to->connector == NULL &&
           to->broker == MODEL_NO_BROKER && to->reason == MODEL_REASON_NONE &&
           to->events.from_ms == 0 && to->events.to_ms == 0;
}

void view_stack_push(struct ui *ui, const struct view_target *to)
{
    bool unscoped = is_unscoped(to);
    bool kept = unscoped && to->id < VIEW_NAMED_COUNT;
    if (kept ? ui_view(ui) == ui->screens[to->id]
             : unscoped && ui_view(ui)->id == to->id && ui_view(ui)->scope.topic == NULL) {
        return;
    }
    if (ui->depth == UI_MAX_DEPTH) {
        close_view(ui, ui->stack[0]);
        memmove(ui->stack, ui->stack + 1, sizeof *ui->stack * (UI_MAX_DEPTH - 1));
        ui->depth--;
    }
    struct view *v = kept ? screen_for(ui, to) : view_new(to);
    v->hide_internal = ui->hide_internal;
    v->opened_from = ui_view(ui)->id == VIEW_HELP ? ui_view(ui)->opened_from : ui_view(ui)->ops;
    v->format = ui->format;
    v->contexts = ui->contexts;
    v->grammar = ui->grammar;
    /* Release the previous view's cluster data only after view_new() has copied the strings in
     * `to`, because they may point into that data. */
    view_release_snapshot(ui_view(ui));
    ui->stack[ui->depth++] = v;
    view_show(v, ui_displayed_model(ui));
    ui->refresh = true;
}

void view_stack_open(struct ui *ui, enum view_id id)
{
    view_stack_push(ui, &VIEW_TARGET(id));
}

void view_stack_pop(struct ui *ui)
{
    if (ui->depth > 1) {
        view_release_snapshot(ui_view(ui));
        close_view(ui, ui->stack[--ui->depth]);
        struct view *v = ui_view(ui);
        v->hide_internal = ui->hide_internal;
        v->format = ui->format;
        view_show(v, ui_displayed_model(ui));
        ui->refresh = true;
    }
}

void view_stack_open_target(struct ui *ui, const struct view_target *to)
{
    if (to->id == VIEW_MESSAGES && ui->recorded != NULL) {
        UI_INFORM(ui, "recordings do not contain messages; press Esc to return to live data");
    } else {
        view_stack_push(ui, to);
    }
}

void view_stack_open_selected(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    struct view_target to;
    if (v->id == VIEW_POLICIES && row != NULL) {
        action_dialog_edit_rule(ui, row->item);
        return;
    }
    if (v->id == VIEW_CONFIGS) {
        action_dialog_edit_config(ui);
        return;
    }
    /* Enter in the cluster list switches clusters: quit this session, and main() starts a new one
     * for the cluster named in switch_to. */
    if (v->id == VIEW_CONTEXTS && row != NULL) {
        snprintf(ui->switch_to, sizeof ui->switch_to, "%s", row->id.name);
        action_dialog_quit(ui);
        return;
    }
    if (row == NULL || !view_open_row(v, row, &to)) {
        UI_INFORM(ui, "this row has no details to open");
        return;
    }
    view_stack_open_target(ui, &to);
}

void view_stack_open_what_if(struct ui *ui)
{
    const struct table *t = &ui_view(ui)->table;
    const struct row *selected = table_selected(t);
    LOCAL_BYTES(ids);
    if (!view_supports_key(ui_view(ui)->ops, INPUT_WHAT_IF) || selected == NULL) {
        UI_INFORM(
            ui,
            "select or mark brokers in the brokers view (2), or type :cluster what-if --rack RACK");
        return;
    }
    FOR_EACH(row, t->rows, t->row_count) {
        if (row_selection_count(&t->marks) == 0
                ? row == selected
                : row_selection_has(&t->marks, row->id.name, row->id.number)) {
            bytes_printf(&ids, "%s%lld", ids.size == 0 ? "" : ",", (long long)row->id.number);
        }
    }
    bytes_append(&ids, "", 1);
    view_stack_push(ui, &VIEW_TARGET(VIEW_WHAT_IF, .nodes = (const char *)ids.data));
}

void view_stack_describe(struct ui *ui)
{
    const struct view *v = ui_view(ui);
    const struct row *row = table_selected(&v->table);
    struct view_target to = VIEW_TARGET(VIEW_CONFIGS);
    const struct model_group *g = group_detail_selected(v);
    if (g != NULL) {
        to.group = g->group;
    } else if (!v->ops->has_settings || row == NULL || v->scope.group != NULL) {
        UI_INFORM(ui,
                  "select a topic, group or broker to see its configs, or press 9 for all brokers");
        return;
    } else if (row->id.name[0] == '\0') {
        to.broker = (int32_t)row->id.number;
    } else {
        to.topic = row->id.name;
    }
    view_stack_push(ui, &to);
}

void view_stack_step_group(struct ui *ui)
{
    struct view *v = ui_view(ui);
    const struct model_group *g = group_detail_selected(v);
    if (g == NULL) {
        UI_INFORM(ui, "select a group in the groups view (5) to see its members");
        return;
    }
    enum view_id last = group_type_of(g)->has_topology ? VIEW_GROUP_TOPOLOGY : VIEW_GROUP_MEMBERS;
    enum view_id next = v->id == VIEW_GROUPS ? VIEW_GROUP_MEMBERS
                        : v->id >= last      ? VIEW_GROUP
                                             : v->id + 1;
    view_stack_push(ui, &VIEW_TARGET(next, .group = g->group));
    if (view_is_of_group(v->id)) {
        ui->depth--;
        ui->stack[ui->depth - 1] = ui->stack[ui->depth];
        close_view(ui, v);
    }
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
    if (ui_view(ui)->id != VIEW_HELP) {
        view_stack_open(ui, VIEW_HELP);
        return;
    }
    while (ui->depth > 1 && ui_view(ui)->id == VIEW_HELP) {
        view_stack_pop(ui);
    }
}
