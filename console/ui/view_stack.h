/* screens: what ui.c leaves to view_stack.c: the screens that lie one over the other. For the files of
 * the ui only. */
#ifndef CONSOLE_UI_VIEW_STACK_H
#define CONSOLE_UI_VIEW_STACK_H

#include "console/ui/ui.h"

/* Lays it over the others, unless it is there already. */
void screens_push(struct ui *ui, const struct view_target *to);
/* ... the screen as a whole, */
void screens_open(struct ui *ui, enum view_id id);
/* or says why it cannot be shown of the past. */
void screens_open_target(struct ui *ui, const struct view_target *to);
/* What lies behind the row under the cursor; and its settings. */
void screens_open_selected(struct ui *ui);
void screens_describe(struct ui *ui);
/* To the one below, if there is one. */
void screens_pop(struct ui *ui);
/* One step: to now, or all rows again, or the screen below. */
void screens_back(struct ui *ui);
void screens_toggle_help(struct ui *ui);
void screens_toggle_internal(struct ui *ui);

#endif
