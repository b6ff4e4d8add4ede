#include "console/core/feature.h"
#include "console/core/text/command.h"
#include "console/core/ui/page.h"
#include "console/core/ui/row_actions.h"
#include "console/features/changes/commands.h"
#include "console/features/changes/conditions.h"
#include "console/features/changes/kinds.h"
#include "console/features/changes/screens.h"
#include "console/features/restart/restart.h"

static const struct command commands[] = {
    {"change list", "", "list the cluster changes made from this machine, newest first",
     .run = change_commands_list, .prompt = change_dialogs_list, .prompt_view = &view_changes,
     .access = COMMAND_LOCAL},
    {"change describe", "ID|last", "show the objects of a change, with their old and new values",
     .run = change_commands_describe, .prompt = change_dialogs_describe,
     .prompt_view = &view_change, .access = COMMAND_LOCAL, .example = "last"},
    {"change undo", "ID|last",
     "undo a change; exits with 1 if an object has changed again or cannot be restored",
     .action = &action_undo, .prompt = change_dialogs_preview, .options = "save-plan",
     .example = "last"},
    {"change continue", "ID|last", "continue an interrupted change", .action = &action_resume,
     .prompt = change_dialogs_continue, .run = cluster_restart_resume,
     .parameters = cluster_restart_resume_parameters, .prepare = cluster_restart_prepare,
     .options = "dry-run confirm kafka-command", .example = "last"},
    {"change forget", "ID|last", "dismiss an interrupted change without undoing it",
     .run = change_commands_forget, .prompt = change_dialogs_forget, .access = COMMAND_LOCAL,
     .example = "last"},
    {.name = nullptr},
};

static const struct row_action menu[] = {
    {KINDS(&object_change), "undo this change", "change undo {id}", .input = INPUT_UNDO,
     .position = 1470},
    {KINDS(&object_change), "continue it", .line = "change continue {id}"},
    {KINDS(&object_change), "forget that it was interrupted", .line = "change forget {id} "},
    {KINDS(&object_screen), "undo the last change", "change undo last", .input = INPUT_UNDO},
    {KINDS(&object_screen), "list past changes", .line = "change list", .is_general = true},
    {.label = nullptr},
};

const struct feature feature_changes = {
    .nouns = NOUNS({"change", "undo or continue changes", .position = 70}),
    .commands = commands,
    .aliases = ALIASES({"changes", "change list", .position = 300}),
    .views = VIEWS(&view_changes, &view_change),
    .subtabs = SUBTABS({"Cluster", 80, "Changes", .view = &view_changes}),
    .menu = menu,
    .task = &changes_task,
    .handle_dialog_key = change_dialogs_handle_key,
    .conditions = changes_conditions,
};
