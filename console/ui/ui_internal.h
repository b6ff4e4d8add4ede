/* Functions shared by the files of the ui module. */
#ifndef CONSOLE_UI_UI_INTERNAL_H
#define CONSOLE_UI_UI_INTERNAL_H

#include "console/ui/ui.h"

/* Pushes a view onto the stack, unless the same unscoped view is already on top. */
void view_stack_push(struct ui *ui, const struct view_target *to);
/* Opens a view of the whole cluster. */
void view_stack_open(struct ui *ui, enum view_id id);
/* Opens a view, or shows a message if that view is unavailable during playback. */
void view_stack_open_target(struct ui *ui, const struct view_target *to);
/* These open the details and the settings of the selected row, respectively. */
void view_stack_open_selected(struct ui *ui);
void view_stack_describe(struct ui *ui);
/* Returns to the previous view, if there is one. */
void view_stack_pop(struct ui *ui);
/* Handles Esc: leaves playback, else clears a filter, else returns to the previous view. */
void view_stack_back(struct ui *ui);
void view_stack_toggle_help(struct ui *ui);
void view_stack_toggle_internal(struct ui *ui);

/* Opens the `:` prompt, prefilled with `text`. */
void command_open_prompt(struct ui *ui, const char *text);
void command_run(struct ui *ui, const char *text);
/* Tab completion sources for struct prompt: the commands, and the topic and group names in the
 * snapshot passed as `names`. */
const char *command_complete_line(int index);
const char *command_complete_name(const void *names, int index);

/* Sets the refresh interval, clamped to [UI_MIN_INTERVAL_MS, UI_MAX_INTERVAL_MS]. */
void ui_set_interval(struct ui *ui, int64_t interval_ms);

#endif
