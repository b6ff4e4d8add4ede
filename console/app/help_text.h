/* Generates --help and the manual page from the option, command and key tables. */
#ifndef CONSOLE_APP_HELP_TEXT_H
#define CONSOLE_APP_HELP_TEXT_H

#include "console/app/options.h"

/* Prints help, wrapped at 80 columns: for the command that `o` names, for all commands that start
 * with a word such as "topic", or otherwise for the whole program. */
void help_print(const struct options *o, FILE *to);
/* Appends the barnabas(1) manual page in roff format. */
void help_append_manual(struct bytes *to);

#endif
