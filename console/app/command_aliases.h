/* Earlier spellings of commands, which still work but appear in no help text. */
#ifndef CONSOLE_APP_COMMAND_ALIASES_H
#define CONSOLE_APP_COMMAND_ALIASES_H

#include "console/model/command.h"

/* The option parser moves --once, --check and the like in front of the other words, so these
 * options appear here as words. "--once VIEW" falls back to the alias "VIEW". */
extern const struct command_alias command_aliases[];

#endif
