/* Applies the rows of row_actions.h to the current view: the menu, and the keys of objects. */
#pragma once

#include "console/core/ui/row_actions.h"

void menu_open(struct ui *ui);
void menu_handle_key(struct ui *ui, int key);
/* Runs the entry of row_actions_all()[index], unless the menu no longer has it. */
void menu_choose(struct ui *ui, size_t index);
/* Draws the open menu so that it ends on `row`, and not above `top`. Returns its first row. */
int menu_draw(struct ui *ui, struct screen *s, int top, int row);

/* Runs the entry that has this key, or says why it is unavailable. Returns false if none has it. */
bool menu_run_key(struct ui *ui, enum input input);
/* Returns false if the key would only report that it does not apply, or is unavailable. */
bool menu_key_applies(const struct ui *ui, enum input input);
/* Returns the key's static label for the bottom line, or NULL if the key does not apply or only
 * repeats another. */
const char *menu_key_hint(const struct ui *ui, const struct key_binding *key);
