/* Parses the options of a command that is typed at the `:` prompt, as the shell does. These
 * functions report errors on the message line. */
#pragma once

#include "console/core/app/options.h"
#include "console/core/ui/ui.h"

/* Like options_parse_prompt(). Returns false if the command is invalid. */
bool prompt_options_parse(struct ui *ui, const struct command_call *call, struct arena *arena,
                          struct options *out);
/* Opens the preview of the command's action. */
void prompt_options_run_action(struct ui *ui, const struct command_call *call);
