#include "console/core/ui/commands.h"
#include "console/core/ui/ui_internal.h"
#include "console/core/views/view.h"

static void set_interval(struct ui *ui, const char *word)
{
    char *end = NULL;
    double seconds = strtod(word, &end);
    if (end == word || *end != '\0' || !(seconds > 0 && seconds <= 600)) {
        UI_WARN(ui, "usage: refresh [SECONDS], from 0.5 to 600");
    } else {
        ui_set_interval(ui, (int64_t)(seconds * 1000));
    }
}

void prompt_commands_set_theme(struct ui *ui, const struct command_call *call)
{
    const char *name = call->text;
    if (!theme_by_name(name, &ui->display.theme)) {
        UI_WARN(ui, "unknown theme \"%.60s\"; choose " THEME_NAMES, name);
    }
}

void prompt_commands_set_mouse(struct ui *ui, const struct command_call *call)
{
    const char *word = call->text;
    if (strcmp(word, "on") != 0 && strcmp(word, "off") != 0) {
        UI_WARN(ui, "usage: mouse on|off");
        return;
    }
    ui->display.no_mouse = strcmp(word, "off") == 0;
    UI_INFORM(ui, "the mouse is %s", word);
}

static void request_mute(struct ui *ui, const char *group, bool mutes)
{
    if (group[0] == '\0') {
        UI_WARN(ui, "usage: %s GROUP", mutes ? "group mute" : "group unmute");
    } else if (ui->model == NULL || ui->recorded != NULL) {
        UI_WARN(ui, "groups can be muted only while live data is shown");
    } else {
        mem_free(ui->mute_group);
        ui->mute_group = mem_strdup(group);
        ui->mutes = mutes;
    }
}

void prompt_commands_mute(struct ui *ui, const struct command_call *call)
{
    request_mute(ui, call->count == 1 ? call->words[0] : call->text, true);
}

void prompt_commands_unmute(struct ui *ui, const struct command_call *call)
{
    request_mute(ui, call->count == 1 ? call->words[0] : call->text, false);
}

void prompt_commands_play_back(struct ui *ui, const struct command_call *call)
{
    snprintf(ui->at, sizeof ui->at, "%s", call->count == 0 ? "?" : call->text);
}

void prompt_commands_export(struct ui *ui, const struct command_call *call)
{
    snprintf(ui->write_to, sizeof ui->write_to, "%s", call->text);
}

void prompt_commands_open_row(struct ui *ui, const struct command_call *call)
{
    char topic[ACTION_TOPIC_BYTES];
    const struct command *c = call->command;
    const struct view *v = ui_view(ui);
    const struct row *row = v->table.selection_lost ? NULL : table_selected(&v->table);
    struct view_target to = VIEW_TARGET(view_id_of(c->prompt_view), .topic = topic);
    if (call->count > 0 && !record_commands_resolve_name(ui, call->text, topic, &to.partition)) {
        return;
    }
    if (call->count > 0
            ? to.partition != ANY_PARTITION
            : row != NULL && view_open_row(v, row, &to) && view_ops_of(to.id) == c->prompt_view) {
        view_stack_open_target(ui, &to);
    } else {
        UI_INFORM(ui, "select a row first, to %s", c->help);
    }
}

void prompt_commands_open_selected(struct ui *ui, UNUSED const struct command_call *call)
{
    const struct view *v = ui_view(ui);
    if (view_opens_rows(v) && !v->table.selection_lost && table_selected(&v->table) != NULL) {
        view_stack_open_selected(ui);
    } else {
        UI_INFORM(ui, "select a row that has details first");
    }
}

static void open_what_if_for_selection(struct ui *ui)
{
    LOCAL_BYTES(ids);
    struct object o = object_find(ui_view(ui), OBJECT_BROKER);
    FOR_EACH(row, o.view->table.rows, o.kind == OBJECT_BROKER ? o.view->table.row_count : 0) {
        if (object_includes_row(&o, row)) {
            bytes_printf(&ids, "%s%lld", ids.size == 0 ? "" : ",", (long long)row->id.number);
        }
    }
    if (ids.size == 0) {
        UI_INFORM(
            ui,
            "select or mark brokers in the brokers view (2), or type :cluster what-if --rack RACK");
        return;
    }
    bytes_append(&ids, "", 1);
    view_stack_push(ui, &VIEW_TARGET(VIEW_WHAT_IF, .nodes = (const char *)ids.data));
}

void prompt_commands_what_if(struct ui *ui, const char *rack, const char *nodes)
{
    if (rack == NULL && nodes == NULL) {
        open_what_if_for_selection(ui);
    } else {
        view_stack_push(ui, &VIEW_TARGET(VIEW_WHAT_IF, .rack = rack, .nodes = nodes));
    }
}

void prompt_commands_toggle_internal(struct ui *ui, UNUSED const struct command_call *call)
{
    view_stack_toggle_internal(ui);
}

void prompt_commands_sort(struct ui *ui, const struct command_call *call)
{
    sort_by_title(ui, call->text);
}

void prompt_commands_pause(struct ui *ui, UNUSED const struct command_call *call)
{
    ui->paused = !ui->paused;
}

void prompt_commands_refresh(struct ui *ui, const struct command_call *call)
{
    if (call->count > 0) {
        set_interval(ui, call->text);
    } else {
        ui->refresh = true;
    }
}

void prompt_commands_help(struct ui *ui, const struct command_call *call)
{
    if (ui_view(ui)->ops->source == SOURCE_GRAMMAR && ui_view(ui)->scope.command != NULL) {
        view_stack_pop(ui); /* Leave the section, to search all of them. */
    }
    view_stack_open(ui, VIEW_HELP);
    if (call->count > 0) {
        view_filter(ui_view(ui), call->text, NULL);
    }
}

void prompt_commands_quit(struct ui *ui, UNUSED const struct command_call *call)
{
    action_dialog_quit(ui);
}
