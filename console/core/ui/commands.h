/* What the keys and commands of the interactive console do, for the core and for features. The
 * declarations are grouped by the file that defines them. */
#pragma once

#include "console/core/ui/ui.h"

/* Starts admin actions in response to key presses and typed commands. An action applies to the
 * topic, partition, group or broker named in the command. If none is named, it applies to the table
 * rows that the user marked, or else to the row under the cursor. */
/* Returns why the console may not change the cluster now, or NULL. */
const char *action_dialog_find_obstacle(const struct ui *ui);
/* Like action_dialog_find_obstacle(), but shows the reason. */
bool action_dialog_is_forbidden(struct ui *ui);
/* Previews the action of a command. If the command omits its partition, broker or group, the
 * selected one is used. */
void action_dialog_run_command(struct ui *ui, const struct command *c,
                               struct action_arguments arguments);
/* Returns true if the command's action makes one plan for all marked rows. */
bool action_dialog_takes_selection(const struct command *c);
/* Its three steps, for a command that selects its objects in another way. The first shows the error
 * and returns false if actions are disabled or the arguments are invalid. The second copies the
 * marked rows to `spec`. The last takes ownership of the contents of `spec`. */
bool action_dialog_parse(struct ui *ui, struct action_spec *spec, const struct command *c,
                         struct action_arguments arguments);
void action_dialog_add_marks(const struct ui *ui, struct action_spec *spec);
void action_dialog_open(struct ui *ui, struct action_spec *spec);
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
void prompt_commands_play_back(struct ui *ui, const struct command_call *call);
void prompt_commands_export(struct ui *ui, const struct command_call *call);
void prompt_commands_toggle_internal(struct ui *ui, const struct command_call *call);
void prompt_commands_sort(struct ui *ui, const struct command_call *call);
void prompt_commands_pause(struct ui *ui, const struct command_call *call);
void prompt_commands_refresh(struct ui *ui, const struct command_call *call);
void prompt_commands_help(struct ui *ui, const struct command_call *call);
void prompt_commands_quit(struct ui *ui, const struct command_call *call);

/* Opens view `to` on top of the current one. Does nothing if `to` is a cluster-wide view, such as
 * the broker list, that is already showing. */
void view_stack_push(struct ui *ui, const struct view_target *to);
/* Opens a view without restricting it to one topic, group or broker. */
void view_stack_open(struct ui *ui, const struct view_ops *ops);
/* Opens the detail view for the selected table row. */
void view_stack_open_selected(struct ui *ui);
/* Returns to the previous view, if there is one. */
void view_stack_pop(struct ui *ui);
/* Opens a view, or shows a message if that view is unavailable during playback. */
void view_stack_open_target(struct ui *ui, const struct view_target *to);

/* Resolves TOPIC or TOPIC-PARTITION; a topic with exactly that name takes precedence. Returns false
 * after showing a message if there is neither. */
bool prompt_commands_resolve_name(struct ui *ui, const char *name, char topic[ACTION_TOPIC_BYTES],
                                  int32_t *partition);

/* A command line split at its spaces, except within single or double quotes. The first two words
 * are "" if they are missing. */
struct command_words {
    char copy[PROMPT_MAX_BYTES + 1];
    const char *words[COMMANDS_MAX_WORDS + 1];
    int count;
    bool is_truncated; /* The line has more words than fit. */
};

/* Returns `word`, or a quoted copy in `arena` if command_split() would change it. */
const char *command_quote(struct arena *arena, const char *word);
/* Opens the `:` prompt, prefilled with `text`. */
void command_open_prompt(struct ui *ui, const char *text);
void command_run(struct ui *ui, const char *text);
