/* Generates --help and the manual page from the option, command and key tables. */
#ifndef CONSOLE_APP_HELP_TEXT_H
#define CONSOLE_APP_HELP_TEXT_H

#include "console/app/options.h"

/* Prints the help or the manual page to standard output. Returns the exit status. */
int help_run(const struct options *o);
/* Prints help, wrapped at 80 columns, for the command, the noun or the whole program. */
void help_print(const struct options *o, FILE *to);
/* Appends the barnabas(1) manual page in roff format. */
void help_append_manual(struct bytes *to);

#endif
