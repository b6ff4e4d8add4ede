/* The `change` commands that use only the local journal. Each returns the exit status. */
#ifndef CONSOLE_APP_CHANGE_COMMANDS_H
#define CONSOLE_APP_CHANGE_COMMANDS_H

#include "console/app/options.h"

int change_commands_list(const struct options *o);
int change_commands_describe(const struct options *o);
int change_commands_forget(const struct options *o);
/* Prints the changes that view_read_changes() has read. */
void change_commands_print_json(const struct view *v, FILE *to);

#endif
