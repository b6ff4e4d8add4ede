/* Runs commands that are typed at the `:` prompt with options, which are parsed as in the shell.
 * These functions report errors on the message line. */
#ifndef CONSOLE_APP_PROMPT_OPTIONS_H
#define CONSOLE_APP_PROMPT_OPTIONS_H

#include "console/ui/ui.h"

/* Opens the preview of the command's action. */
void prompt_options_run_action(struct ui *ui, const struct command_call *call);
/* Opens the records that "topic consume" would print. */
void prompt_options_consume(struct ui *ui, const struct command_call *call);
void prompt_options_what_if(struct ui *ui, const struct command_call *call);

#endif
