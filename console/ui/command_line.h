/* command: what ui.c leaves to command_line.c: what is typed after `:`. For the files of the ui only. */
#ifndef CONSOLE_UI_COMMAND_LINE_H
#define CONSOLE_UI_COMMAND_LINE_H

#include "console/ui/ui.h"

/* Begins one, to be gone on with. */
void command_ask(struct ui *ui, const char *text);
void command_run(struct ui *ui, const char *text);
/* What Tab completes: a command, as for struct prompt; and a name in it, of the model `names`. */
const char *command_word(int index);
const char *command_name(const void *names, int index);

#endif
