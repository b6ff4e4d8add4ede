/* Merges the commands of all features into one table. It drives parsing, dispatch, Tab completion,
 * the help screen, --help and the manual page, so a new command needs only a row. */
#pragma once

#include "console/core/text/command.h"

/* Returns the grammar, which the first call builds. Only the main thread may call this. */
const struct grammar *command_table();
/* Returns the table of the command's own parameters, which may be that of its action, or NULL. */
const struct parameter *command_table_parameters(const struct command *c);

/* What `barnabas` does without a command. Its name is "". */
extern const struct command command_table_default;
