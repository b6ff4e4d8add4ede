#include "console/features/records/screens/record_keys.h"

#include "console/core/ui/commands.h"
#include "console/features/records/screens/record_view.h"

/* `name` is the cluster name that the user typed, or NULL if the user pressed y. */
static void confirm(struct ui *ui, const char *name)
{
    const struct view *v = ui_view(ui);
    /* A table has no widths until it is drawn, so keys typed ahead cannot confirm a preview. */
    if (!record_view_is_draft(v) || v->table.widths[0] == 0) {
        UI_INFORM(ui, "a record must be previewed before it can be confirmed");
    } else if (ui->protected_name != NULL &&
               (name == NULL || strcmp(name, ui->protected_name) != 0)) {
        UI_WARN(ui, "this cluster is protected; to produce, type :confirm %s", ui->protected_name);
    } else if (record_view_may_produce(ui)) {
        record_view_ui(ui)->outgoing = message_copy(record_view_message(v));
        snprintf(record_view_ui(ui)->outgoing_topic, ACTION_TOPIC_BYTES, "%s", v->scope.topic);
        view_stack_pop(ui);
        UI_INFORM(ui, "producing to %s", record_view_ui(ui)->outgoing_topic);
    }
}

void record_keys_confirm(struct ui *ui, const struct command_call *call)
{
    confirm(ui, call->text);
}

static void copy_value(struct ui *ui, const struct message *m)
{
    LOCAL_BYTES(text);
    record_format_line(message_shown_value(m), UI_MAX_COPY_BYTES + 1, RECORD_FORMAT_AUTO, &text);
    if (text.size > UI_MAX_COPY_BYTES) {
        UI_WARN(ui, "too large for the clipboard; press w to export to a .json file");
    } else {
        mem_free(ui->copy);
        ui->copy = mem_strdup((char *)text.data);
        UI_INFORM(ui, "copied the record's value");
    }
}

static bool handle_list_key(struct ui *ui, struct view *v, enum input input)
{
    struct record_list *list = record_view_list(v);
    if (input == INPUT_FILTER) {
        command_open_prompt(ui, "search ");
    } else if (input == INPUT_REFRESH) {
        record_view_restart_scan(v);
    } else if (input == INPUT_NEXT_MATCH && record_list_is_full(list) && !list->report.finished &&
               !list->cancelled) {
        record_list_drop_oldest(list, list->count);
        v->table.moved = false;
        view_reload(v);
    } else if (input == INPUT_LAST && list->query.follow) {
        v->table.moved = false;
        view_reload(v);
    } else {
        return false;
    }
    return true;
}

bool record_keys_handle(struct ui *ui, struct view *v, int key)
{
    const struct message *selected = record_view_selected(v);
    enum input input = keys_lookup(key);
    if (record_view_is_draft(v) && key == 'y') {
        confirm(ui, NULL);
    } else if (input == INPUT_COPY && selected != NULL) {
        copy_value(ui, selected);
    } else {
        return record_view_list(v) != NULL && handle_list_key(ui, v, input);
    }
    return true;
}
