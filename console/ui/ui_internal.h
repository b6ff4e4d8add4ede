/* Functions shared by the files of the ui module. */
#ifndef CONSOLE_UI_UI_INTERNAL_H
#define CONSOLE_UI_UI_INTERNAL_H

#include "console/ui/ui.h"

/* Opens view `to` on top of the current one. Does nothing if `to` is a cluster-wide view, such as
 * the broker list, that is already showing. */
void view_stack_push(struct ui *ui, const struct view_target *to);
/* Opens view `id` without restricting it to one topic, group or broker. */
void view_stack_open(struct ui *ui, enum view_id id);
/* Opens a view, or shows a message if that view is unavailable during playback. */
void view_stack_open_target(struct ui *ui, const struct view_target *to);
/* Opens the detail view for the selected table row. */
void view_stack_open_selected(struct ui *ui);
/* Opens the configs of the selected topic or broker. */
void view_stack_describe(struct ui *ui);
/* Returns to the previous view, if there is one. */
void view_stack_pop(struct ui *ui);
/* Handles Esc by doing the first of these that applies: return from recorded history to live data,
 * clear the filter, or go back to the previous view. */
void view_stack_back(struct ui *ui);
void view_stack_toggle_help(struct ui *ui);
void view_stack_toggle_internal(struct ui *ui);

/* Opens the `:` prompt, prefilled with `text`. */
void command_open_prompt(struct ui *ui, const char *text);
void command_run(struct ui *ui, const char *text);
/* Tab-completion callbacks, which return candidate number `index`, or NULL after the last. The
 * first completes command names; the second completes topics and groups from `names`, a struct
 * model. */
const char *command_complete_line(int index);
const char *command_complete_name(const void *names, int index);

/* Draws the action dialog at the bottom of the screen, below row `top` if it fits there. Returns
 * its first row. */
int action_panel_draw(struct ui *ui, struct screen *s, int top);

/* Sets the refresh interval, clamped to [UI_MIN_INTERVAL_MS, UI_MAX_INTERVAL_MS]. */
void ui_set_interval(struct ui *ui, int64_t interval_ms);

#endif
