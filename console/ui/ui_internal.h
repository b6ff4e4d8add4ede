/* Functions shared by the files of the ui module. */
#ifndef CONSOLE_UI_UI_INTERNAL_H
#define CONSOLE_UI_UI_INTERNAL_H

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

/* Begins one, to be gone on with. */
void command_ask(struct ui *ui, const char *text);
void command_run(struct ui *ui, const char *text);
/* What Tab completes: a command, as for struct prompt; and a name in it, of the model `names`. */
const char *command_word(int index);
const char *command_name(const void *names, int index);

/* Sets the refresh interval, clamped to [UI_MIN_INTERVAL_MS, UI_MAX_INTERVAL_MS]. */
void time_set_interval(struct ui *ui, int64_t interval_ms);

#endif
