/* The `change` commands at the prompt, and the keys of the offer to finish an interrupted change.
 */
#include "console/core/app/prompt_options.h"
#include "console/core/change_journal/change_journal.h"
#include "console/core/ui/commands.h"
#include "console/features/changes/screens.h"

/* Returns the change that a command names, or else the selected one, or else "last". */
static const char *find_id(const struct ui *ui, const struct command_call *call)
{
    return call->count > 0 ? call->words[0]
                           : text_or(object_find(ui_view(ui), &object_change).name, "last");
}

/* A command for a remote change, whose plan changes_task.c is reading. */
struct awaited_plan {
    char id[ACTION_ENTRY_ID_BYTES]; /* Empty if no command waits. */
    const char *command;
    bool is_last; /* The command named it with that word, which has rules of its own. */
};
static const struct ui_state_type awaited_plan_type = {.size = sizeof(struct awaited_plan)};

/* Returns true if the command must wait. It runs again when the plan has been read. */
static bool awaits_plan(struct ui *ui, const char *command, const char *word)
{
    struct awaited_plan *awaited = ui_state(ui, &awaited_plan_type);
    bool wants_unfinished =
        str_equal(command, "change continue") || str_equal(command, "change forget");
    char last[ACTION_ENTRY_ID_BYTES];
    if (ui->journal == nullptr) {
        return false;
    }
    const char *id = wants_unfinished ? change_journal_resolve_unfinished(ui->journal, word, last)
                                      : change_journal_resolve(ui->journal, word, last);
    if (!change_journal_lacks_plan(ui->journal, id)) {
        return false;
    }
    snprintf(awaited->id, sizeof awaited->id, "%s", id);
    awaited->command = command;
    awaited->is_last = id != word;
    UI_INFORM(ui, "reading change %s from the cluster", awaited->id);
    return true;
}

const char *change_dialogs_awaited(struct ui *ui)
{
    const struct awaited_plan *awaited = ui_state(ui, &awaited_plan_type);
    return awaited->id[0] != '\0' ? awaited->id : nullptr;
}

void change_dialogs_end_wait(struct ui *ui, const char *error)
{
    struct awaited_plan *awaited = ui_state(ui, &awaited_plan_type);
    const char *id = TEXT_FORMAT("%s", awaited->id);
    awaited->id[0] = ui->message[0] = '\0';
    if (error[0] != '\0') {
        UI_WARN(ui, "cannot read change %s: %s", id, TEXT_SAFE(error));
    } else if (!ui->prompt.open && !ui->menu.open) { /* The next key might answer a dialog. */
        command_run(ui, TEXT_FORMAT("%s %s", awaited->command, awaited->is_last ? "last" : id));
    }
}

void change_dialogs_list(struct ui *ui, UNUSED const struct command_call *call)
{
    view_stack_open(ui, &view_changes);
}

void change_dialogs_describe(struct ui *ui, const struct command_call *call)
{
    struct change_entry *entry = nullptr;
    struct err_text why;
    if (awaits_plan(ui, call->command->name, find_id(ui, call))) {
        return;
    }
    if (change_journal_load(ui->journal, find_id(ui, call), &entry, &why) != ERR_NONE) {
        UI_WARN(ui, "%s", why.text);
        return;
    }
    view_stack_push(ui, &VIEW_TARGET(&view_change, .name = entry->id));
    change_entry_free(entry);
}

void change_dialogs_preview(struct ui *ui, const struct command_call *call)
{
    const struct command_call with_id = {call->command, {find_id(ui, call)}, .count = 1};
    if (call->count > 1 || !awaits_plan(ui, call->command->name, with_id.words[0])) {
        prompt_options_run_action(ui, call->count > 0 ? call : &with_id);
    }
}

void change_dialogs_continue(struct ui *ui, const struct command_call *call)
{
    bool names_current = call->count == 0 || ARRAY_ANY(word, call->words, call->count,
                                                       str_equal(*word, ui->action.entry_id));
    if (names_current && action_is_running(&ui->action)) {
        ui->panel.hidden = false;
    } else {
        change_dialogs_preview(ui, call);
    }
}

static void forget(struct ui *ui, const char *id)
{
    struct err_text why;
    if (action_dialog_is_forbidden(ui)) {
        return;
    }
    id = change_journal_resolve_unfinished(ui->journal, id, TEXT_BUFFER);
    if (change_journal_forget(ui->journal, id, &why) == ERR_NONE) {
        UI_INFORM(ui, "interrupted action abandoned; the changes it already made remain in effect");
    } else {
        UI_WARN(ui, "%s", why.text);
    }
}

void change_dialogs_forget(struct ui *ui, const struct command_call *call)
{
    if (!awaits_plan(ui, call->command->name, find_id(ui, call))) {
        forget(ui, find_id(ui, call));
    }
}

static void start(struct ui *ui, const char *command, const char *id)
{
    if (!awaits_plan(ui, command, id)) {
        action_dialog_run_command(ui, command_named(ui->grammar, command),
                                  (struct action_arguments){&id, .count = 1});
    }
}

/* Returns true if the dialog shows the outcome of a change, with the offer to undo it. */
static bool offers_undo(const struct action *a)
{
    return a->state == ACTION_OUTCOME && a->entry_id[0] != '\0' && action_reversible(a) &&
           (a->result == ACTION_DONE || a->result == ACTION_PARTIAL);
}

bool change_dialogs_handle_key(struct ui *ui, int key)
{
    if (keys_lookup(key) == INPUT_UNDO && offers_undo(&ui->action)) {
        const char *id = TEXT_FORMAT("%s", ui->action.entry_id);
        action_panel_key(&ui->panel, &ui->action, key, ui->now_ms);
        change_journal_write_outcome(ui->journal, &ui->action);
        start(ui, "change undo", id);
        return true;
    }
    if (ui->action.state != ACTION_RESUME_PROMPT) {
        return false;
    }
    struct change_entry *entry = ui->action.spec.entry;
    ui->action.spec.entry = nullptr;
    action_free(&ui->action);
    key = ui->panel.drawn ? key : 0;
    if (key == 'r') {
        start(ui, "change continue", entry->id);
    } else if (keys_lookup(key) == INPUT_UNDO && entry->reversible) {
        start(ui, "change undo", entry->id);
    } else if (key == 'c') {
        forget(ui, entry->id);
    } else {
        UI_INFORM(ui, "postponed; use :change continue|undo|forget %s", entry->id);
    }
    change_entry_free(entry);
    return true;
}
