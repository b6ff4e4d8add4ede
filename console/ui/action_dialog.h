/* Starts admin actions in response to key presses and typed commands. An action applies to the
 * topic, partition, group or broker named in the command. If none is named, it applies to the table
 * rows that the user marked, or else to the row under the cursor. */
#ifndef CONSOLE_UI_ACTION_DIALOG_H
#define CONSOLE_UI_ACTION_DIALOG_H

#include "console/ui/ui.h"

/* Starts the action that is bound to a key, if any. */
void action_dialog_start(struct ui *ui, enum input input);
/* Opens the prompt with a command that alters the selected configs. */
void action_dialog_edit_config(struct ui *ui);
/* Starts the admin action for a command typed at the prompt. If the command omits its partition or
 * group, the selected one is used. */
void action_dialog_run_command(struct ui *ui, const struct command *c, const char *const words[],
                               int count);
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

#endif
