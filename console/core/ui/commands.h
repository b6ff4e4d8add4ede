/* The keys and prompt commands of the interactive console, grouped by the file that defines them.
 */
#pragma once

#include "console/core/ui/ui.h"

/* Starts admin actions in response to key presses and typed commands. An action applies to the
 * topic, partition, group or broker named in the command. If none is named, it applies to the table
 * rows that the user marked, or else to the row under the cursor. */
/* Returns why the console may not change the cluster now, or NULL. */
const char *action_dialog_find_obstacle(const struct ui *ui);
/* Previews a preferred leader election for the object, or for the marked rows. */
void action_dialog_elect(struct ui *ui, const struct object *o);
/* Starts the admin action for a command typed at the prompt. If the command omits its partition or
 * group, the selected one is used. */
void action_dialog_run_command(struct ui *ui, const struct command *c,
                               struct action_arguments arguments);
/* The prompt's `change list`, `change describe` and `change forget`. */
void action_dialog_list_changes(struct ui *ui, const struct command_call *call);
void action_dialog_describe_change(struct ui *ui, const struct command_call *call);
void action_dialog_forget(struct ui *ui, const struct command_call *call);
/* Offers to resume the cluster's interrupted action, if there is one. Returns false without
 * checking if the cluster id is unknown, the console is read-only or a prompt is open. */
bool action_dialog_offer_resume(struct ui *ui);
/* Handles a key while the action panel is open. */
void action_dialog_handle_key(struct ui *ui, int key);
/* Quits the console. If an action would be left unfinished, the first attempt only warns. */
void action_dialog_quit(struct ui *ui);

/* The prompt commands that change only the console's own state. The command table points at these
 * functions. They report errors on the message line. */
void prompt_commands_open_selected(struct ui *ui, const struct command_call *call);
void prompt_commands_set_theme(struct ui *ui, const struct command_call *call);
void prompt_commands_set_mouse(struct ui *ui, const struct command_call *call);
void prompt_commands_mute(struct ui *ui, const struct command_call *call);
void prompt_commands_unmute(struct ui *ui, const struct command_call *call);
void prompt_commands_play_back(struct ui *ui, const struct command_call *call);
void prompt_commands_export(struct ui *ui, const struct command_call *call);
/* Opens the command's `prompt_view` for the selected row, or for the partition that it names. */
void prompt_commands_open_row(struct ui *ui, const struct command_call *call);
void prompt_commands_toggle_internal(struct ui *ui, const struct command_call *call);
void prompt_commands_sort(struct ui *ui, const struct command_call *call);
void prompt_commands_pause(struct ui *ui, const struct command_call *call);
void prompt_commands_refresh(struct ui *ui, const struct command_call *call);
void prompt_commands_help(struct ui *ui, const struct command_call *call);
void prompt_commands_quit(struct ui *ui, const struct command_call *call);

/* Opens a view, or shows a message if that view is unavailable during playback. */
void view_stack_open_target(struct ui *ui, const struct view_target *to);
/* Opens the what-if view; see outage_select() for the arguments. */
void prompt_commands_what_if(struct ui *ui, const char *rack, const char *nodes);

/* The keys and prompt commands that read, search and produce records. */
/* Returns false if the key should have its usual effect instead. */
bool record_commands_handle_key(struct ui *ui, int key);
/* The table of row actions points at these. */
const char *record_commands_find_obstacle(const struct object *o);
void record_commands_cancel(struct ui *ui, const struct object *o);
void record_commands_edit_new(struct ui *ui, const struct object *o);
void record_commands_edit_copy(struct ui *ui, const struct object *o);
void record_commands_switch_format(struct ui *ui, const struct object *o);

/* Resolves TOPIC or TOPIC-PARTITION; a topic with exactly that name takes precedence. Returns false
 * after showing a message if there is neither. */
bool record_commands_resolve_name(struct ui *ui, const char *name, char topic[ACTION_TOPIC_BYTES],
                                  int32_t *partition);
/* Asks the operator to confirm producing a copy of `m`. */
void record_commands_preview(struct ui *ui, const char *topic, const struct message *m);
/* Opens the records that match `query`, and takes over its memory. */
void record_commands_open_query(struct ui *ui, struct query *query);
/* Gives the current list of records these columns, and remembers them for its topic. */
void record_commands_show_columns(struct ui *ui, const struct record_columns *columns);
/* Returns the command for the list's columns or, at first, for the selected record's fields. */
const char *record_commands_format_columns(struct arena *arena, const struct object *o);

/* The command table points at these. They report errors on the message line. */
void record_commands_tail(struct ui *ui, const struct command_call *call);
void record_commands_show_schema(struct ui *ui, const struct command_call *call);
void record_commands_choose_columns(struct ui *ui, const struct command_call *call);
void record_commands_seek(struct ui *ui, const struct command_call *call);
void record_commands_search(struct ui *ui, const struct command_call *call);
void record_commands_produce(struct ui *ui, const struct command_call *call);
void record_commands_republish(struct ui *ui, const struct command_call *call);
void record_commands_confirm(struct ui *ui, const struct command_call *call);
