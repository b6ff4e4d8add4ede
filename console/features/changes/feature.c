#include "console/core/app/reference/json_reference.h"
#include "console/core/change_journal/change_list.h"
#include "console/core/change_journal/shared_change.h"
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
    {"change list", "", "list your and your colleagues' changes, newest first",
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

/* A row of another view names a change that the snapshot lists. */
static const char *require_undo(const struct object *o)
{
    const struct model *m = o->view->model;
    bool is_listed = o->view->ops->rows == &object_change;
    const struct shared_entry *stored =
        !is_listed && o->row != nullptr && m != nullptr ? shared_entry_find(m, o->name) : nullptr;
    struct change other = {.entry = stored != nullptr ? shared_change_read_summary(stored, nullptr)
                                                      : nullptr};
    const struct change *c = is_listed && o->row != nullptr ? o->row->item : &other;
    if (other.entry != nullptr) {
        other.entry->is_remote = false; /* This machine may have a plan that the cluster lacks. */
    }
    bool has_obstacle =
        c != nullptr && c->entry != nullptr && change_undo_obstacle(c, TEXT_BUFFER) != nullptr;
    change_entry_free(other.entry);
    return has_obstacle ? "not possible; Enter says why" : nullptr;
}

static const struct row_action menu[] = {
    {KINDS(&object_change), "undo this change", "change undo {id}", .input = INPUT_UNDO,
     .find_obstacle = require_undo, .position = 1470},
    {KINDS(&object_change), "continue it", .line = "change continue {id}"},
    {KINDS(&object_change), "forget that it was interrupted", .line = "change forget {id} "},
    {KINDS(&object_screen), "undo the last change", "change undo last", .input = INPUT_UNDO},
    {KINDS(&object_screen), "list past changes", .line = "change list", .is_general = true},
    {.label = nullptr},
};

static const struct json_section json_sections[] = {
    {"Changes",
     .text =
         "A command that changes the cluster prints one object. If it fails before it has a plan, "
         "`action` and `kafka_command` are `null`, and `message` has the error.\n\n"
         "| Field | Meaning |\n"
         "|---|---|\n"
         "| `action`, `plan` | The preview's title, and its labelled lines as an object |\n"
         "| `changes` | The [planned changes](#the-parts-of-a-change) |\n"
         "| `left_out` | An array of `{name, partition, reason}`: the objects that the command "
         "cannot change. If there is one, or if a partition is skipped, the exit status is 1, also "
         "in a dry run |\n"
         "| `consequences` | The numbers behind the preview's consequences, as an object; `null` "
         "means unknown |\n"
         "| `irreversible_reason` | Why the change cannot be undone, or `null` |\n"
         "| `brokers` | For a bulk reassignment, `{broker, before, after}`; both sides are "
         "`{bytes, replicas, leaders}`. A balance by traffic adds `bytes_per_second` |\n"
         "| `eta_ms` | The estimated time for the copying that remains, or `null` |\n"
         "| `possible`, `notice` | Whether the plan can run, and the obstacle or a warning |\n"
         "| `kafka_command` | The equivalent Apache Kafka command line |\n"
         "| `result` | `done`, `refused`, `invalid` (arguments) or `unknown`, for exit statuses 0 "
         "to 3; `drift` (4) from `cluster apply --dry-run` |\n"
         "| `message`, `advice`, `current_state` | Text: the outcome, a suggested next step and "
         "the current state |\n"
         "| `done`, `failed`, `not_attempted` | Numbers of changes |\n"
         "| `id` | The id for `change undo` and `change continue`; `null` if nothing was sent |"},
    {"The consequences of a change",
     .text =
         "`consequences` has only the [figures](console.md#making-changes) that apply to the "
         "change:\n\n"
         "| Figure | Meaning |\n"
         "|---|---|\n"
         "| `records`, `local_bytes`, `remote_bytes` | What is deleted; `local_bytes` covers all "
         "replicas |\n"
         "| `unread_records`, `unread_groups` | The most of those records that one group has not "
         "read, and the groups that miss any |\n"
         "| `producers`, `groups`, `connectors` | The numbers of users of the affected topics |\n"
         "| `clients`, `topics` | The connected clients of a user, and the topics that a connector "
         "uses or that a shorter hold time purges |\n"
         "| `skipped_records`, `repeated_records` | For the offsets of a group or a sink "
         "connector. If an offset is deleted, `auto.offset.reset` decides which applies |\n"
         "| `discarded_records` | What live replicas give up in an unclean election. The whole "
         "loss cannot be known, so `records` is `null` |\n"
         "| `moved_keys_percent` | The keys that map to another partition after `topic alter "
         "--partitions` |"},
    {"The parts of a change",
     .text =
         "A partition change is `{topic, partition, before, after, skip_reason}`. `before` and "
         "`after` are leader ids, log directories, or committed offsets for `group reset`; `after` "
         "is `null` if the controller will choose the leader. Reassignments add `replicas_before` "
         "and `replicas_after`.\n\n"
         "A change to a setting, topic, group or broker is `{name, old, new, skip_reason}`, with "
         "`null` for an absent value. `skip_reason` is the reason why a change is skipped, or "
         "`null`. An unclean election adds `logs`, which describes each replica.\n\n"
         "`mirror failover` has other fields in place of `before` and `after`: `end_offset`, from "
         "which records may be missing; `earlier_end_offset`, the same just before the change; "
         "`source_end_offset`, as the mirror last saw it; and `source_end_age_ms`, the time since "
         "then. Each is `null` if it is unknown. If the copy has deleted records that the source "
         "still had, they lie from `missing_start_offset` up to, but without, "
         "`missing_end_offset`. Both are `null` otherwise.\n\n"
         "A reset of several groups adds `group`. A reassignment file may add `log_dirs`, an array "
         "of `{broker, before, after}`. A credential, ACL or quota has the same form; its value is "
         "the iteration count, `present` or the limit, as a string."},
    {"change list and change describe",
     .text = "`barnabas change list` prints an array of `{id, action, cluster_id, user, "
             "started_ms, status, reversible, irreversible_reason, undone_by, author, shared, "
             "updated_by, progress}`, newest first. `user` is the login name. If `shared` is true, "
             "the cluster stores the change, and `author` and `updated_by` add the address and the "
             "principal that the broker saw. `progress` is a text, or `null`. "
             "`barnabas change describe` prints one such object, with `left_out` and with "
             "`changes`, an array of `{name, partition, before, after, skip_reason, failed}`. For "
             "a reassignment, these also have `replicas_before` and `replicas_after`. `failed` is "
             "true if the broker rejected that part of a change that cannot be resumed."},
    {},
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
    .json_sections = json_sections,
};
