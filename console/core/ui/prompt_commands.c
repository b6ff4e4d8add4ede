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

void prompt_commands_play_back(struct ui *ui, const struct command_call *call)
{
    snprintf(ui->at, sizeof ui->at, "%s", call->count == 0 ? "?" : call->text);
}

void prompt_commands_export(struct ui *ui, const struct command_call *call)
{
    snprintf(ui->write_to, sizeof ui->write_to, "%s", call->text);
}

bool prompt_commands_resolve_name(struct ui *ui, const char *name, char topic[ACTION_TOPIC_BYTES],
                                  int32_t *partition)
{
    const struct model *m = ui_displayed_model(ui);
    if (m != NULL && model_find_topic(m, name) != NULL) {
        snprintf(topic, ACTION_TOPIC_BYTES, "%.249s", name);
        *partition = ANY_PARTITION;
    } else if (m == NULL || !text_parse_partition(name, topic, ACTION_TOPIC_BYTES, partition) ||
               model_find_partition(m, topic, *partition) == NULL) {
        UI_WARN(ui, "unknown topic or partition %s", name);
        return false;
    }
    return true;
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
    view_stack_open(ui, &view_help);
    if (call->count > 0) {
        view_filter(ui_view(ui), call->text, NULL);
    }
}

void prompt_commands_quit(struct ui *ui, UNUSED const struct command_call *call)
{
    action_dialog_quit(ui);
}
