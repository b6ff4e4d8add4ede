/* The keys and prompt commands that read, search and produce records. */
#ifndef CONSOLE_UI_RECORD_COMMANDS_H
#define CONSOLE_UI_RECORD_COMMANDS_H

#include "console/ui/ui.h"

/* These return false if the key or command should have its usual effect instead. */
bool record_commands_handle_key(struct ui *ui, int key);
bool record_commands_run(struct ui *ui, enum command_id id, const char *arguments);

#endif
