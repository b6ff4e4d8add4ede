/* The keys and prompt commands that apply to the selected or marked partitions. */
#include "console/core/app/prompt_options.h"
#include "console/core/engine/copy_progress.h"
#include "console/core/ui/commands.h"
#include "console/features/partitions/screens.h"

static bool has_marks(const struct ui *ui)
{
    return row_selection_count(&ui_view(ui)->table.marks) > 0;
}

static void start_election(struct ui *ui, const struct object *o, bool is_forced)
{
    LOCAL_ARENA(arena);
    struct action_spec spec;
    bool is_in_topic = o->kind == &object_topic || o->kind == &object_partition;
    if (has_marks(ui) && !is_in_topic && o->kind != &object_broker) {
        UI_WARN(ui, "an election from this view covers the whole cluster; press U to unmark rows");
        return;
    }
    const char *name = is_in_topic ? o->name : nullptr;
    if (name != nullptr && o->kind == &object_partition) {
        name = arena_printf(&arena, "%s:%d", o->name, (int)o->number);
    }
    struct action_arguments arguments = {&name, name != nullptr, .copy.skips_handover = is_forced};
    if (!action_dialog_parse(ui, &spec, command_named(ui->grammar, "partition elect"), arguments)) {
        return;
    }
    if (o->name == nullptr) {
        action_dialog_add_marks(ui, &spec);
    } else if (o->kind == &object_broker) {
        spec.broker = (int32_t)o->number;
    }
    action_dialog_open(ui, &spec);
}

void partition_dialogs_elect(struct ui *ui, const struct object *o)
{
    start_election(ui, o, false);
}

void partition_dialogs_prompt_elect(struct ui *ui, const struct command_call *call)
{
    LOCAL_ARENA(arena);
    struct options o;
    struct err_text why;
    if (has_marks(ui) && options_parse_prompt(call, &arena, &o, &why) == ERR_NONE &&
        o.word_count == 0) {
        struct object marked = object_selected(ui_view(ui), OBJECT_OF_ROW);
        start_election(ui, &marked, o.copy.skips_handover);
    } else {
        prompt_options_run_action(ui, call);
    }
}

void partition_dialogs_prompt_describe(struct ui *ui, const struct command_call *call)
{
    char topic[ACTION_TOPIC_BYTES];
    const struct view *v = ui_view(ui);
    const struct row *row = v->table.selection_lost ? nullptr : table_selected(&v->table);
    struct view_target to = VIEW_TARGET(call->command->view, .topic = topic);
    if (call->count > 0 && !prompt_commands_resolve_name(ui, call->text, topic, &to.partition)) {
        return;
    }
    if (call->count > 0
            ? to.partition != ANY_PARTITION
            : row != nullptr && view_open_row(v, row, &to) && to.ops == call->command->view) {
        view_stack_open_target(ui, &to);
    } else {
        UI_INFORM(ui, "select a row first, to %s", call->command->help);
    }
}

bool partition_dialogs_handle_key(struct ui *ui, int key)
{
    const struct action *a = &ui->action;
    if (key != 't' || !a->plan.copies_data || !action_is_running(a) || !copy_progress_applies(a)) {
        return false;
    }
    ui->panel.hidden = true;
    command_open_prompt(ui, "cluster throttle ");
    return true;
}
