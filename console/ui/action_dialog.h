/* change: what ui.c leaves to action_dialog.c: the changes that an operator begins. For these two
 * only.
 */
#ifndef CONSOLE_UI_ACTION_DIALOG_H
#define CONSOLE_UI_ACTION_DIALOG_H

#include "console/ui/ui.h"

/* What the key asks for, if it is a change. */
void change_request(struct ui *ui, enum request request);
/* Begins the command that changes the setting the cursor is on. */
void change_setting(struct ui *ui);
/* One that the shell knows, too. What it is about may be left out, and is the row then; `words` has
 * room for one more. */
void change_command(struct ui *ui, const struct command *c, const char *words[], int count);
/* A key while an action is open. */
void change_key(struct ui *ui, int key);
/* Leaves the console; the first time not, but says so, while a change would be left half done. */
void change_leave(struct ui *ui);

#endif
