/* The table of all commands. It drives parsing, dispatch, Tab completion, the help screen, --help
 * and the manual page, so a new command needs only a row. */
#pragma once

#include "console/core/text/command.h"

extern const struct grammar command_table;
/* What `barnabas` does without a command. Its name is "". */
extern const struct command command_table_default;
