/* The prompt commands that change only the console's own state. The command table points at these
 * functions. They report errors on the message line. */
#ifndef CONSOLE_UI_PROMPT_COMMANDS_H
#define CONSOLE_UI_PROMPT_COMMANDS_H

#include "console/ui/ui.h"

void prompt_commands_set_interval(struct ui *ui, const struct command_call *call);
void prompt_commands_set_theme(struct ui *ui, const struct command_call *call);
void prompt_commands_set_mouse(struct ui *ui, const struct command_call *call);
void prompt_commands_mute(struct ui *ui, const struct command_call *call);
void prompt_commands_unmute(struct ui *ui, const struct command_call *call);
void prompt_commands_play_back(struct ui *ui, const struct command_call *call);
void prompt_commands_export(struct ui *ui, const struct command_call *call);
void prompt_commands_show_urp(struct ui *ui, const struct command_call *call);
void prompt_commands_toggle_internal(struct ui *ui, const struct command_call *call);
void prompt_commands_sort(struct ui *ui, const struct command_call *call);
void prompt_commands_pause(struct ui *ui, const struct command_call *call);
void prompt_commands_refresh(struct ui *ui, const struct command_call *call);
void prompt_commands_help(struct ui *ui, const struct command_call *call);
void prompt_commands_quit(struct ui *ui, const struct command_call *call);

/* Opens the what-if view; see outage_select() for the arguments. */
void prompt_commands_what_if(struct ui *ui, const char *rack, const char *nodes);

#endif
