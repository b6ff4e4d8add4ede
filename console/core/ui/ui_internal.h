/* Functions shared by the files of the ui module. */
#pragma once

#include "console/core/ui/commands.h"

/* Like view_stack_push, and closes the current view. */
void view_stack_replace(struct ui *ui, const struct view_target *to);
/* Handles Esc by doing the first of these that applies: return from the recording to live data,
 * clear the filter, or go back to the previous view. */
void view_stack_back(struct ui *ui);
void view_stack_free(struct ui *ui);
void view_stack_toggle_help(struct ui *ui);
void view_stack_toggle_internal(struct ui *ui);

void command_split(const char *text, struct command_words *out);
/* Returns the command with which `line` starts, or NULL. `line` may be NULL. */
const struct command *command_of_line(const struct ui *ui, const char *line);
/* Returns the verb of the command that opens the page of a "topic", a "broker" or another noun. */
const char *command_page_verb(const struct ui *ui, const char *name);
/* Lists the completions for the `:` prompt. `ctx` is the struct ui. */
void command_complete(const void *ctx, struct prompt_choices *choices);
/* Draws the open prompt on `row` and its help above. Returns the first row used. */
int prompt_draw(const struct ui *ui, struct screen *s, int row);

/* Switches screens. Returns false if `input` is not a key of the tab bar. */
bool tab_bar_handle_key(struct ui *ui, enum input input);
/* Draws the tab bar at the top of `area`, and returns the number of rows that it took. */
int tab_bar_draw(const struct ui *ui, struct screen *s, struct area area);

/* Sorts the current table by `column` (-1 for the default order), or reverses it if it is already
 * sorted by that column. */
void sort_by_column(struct ui *ui, int column);
void sort_by_title(struct ui *ui, const char *title);
/* Handles the keys that sort or open the picker. Returns false for any other key. */
bool sort_handle_key(struct ui *ui, enum input input);
void sort_picker_handle_key(struct ui *ui, int key);
void sort_picker_choose(struct ui *ui, int choice);
/* Draws the picker so that it ends on `row`. Returns its first row. */
int sort_picker_draw(const struct ui *ui, struct screen *s, int row);

/* Draws the open picker or the details of the selected row at the bottom of `body`. Returns the
 * number of rows used. */
int detail_pane_draw(struct ui *ui, struct screen *s, struct area body);

/* Draws the action dialog at the bottom of the screen, below row `top` if it fits there. Returns
 * its first row. */
int action_panel_draw(struct ui *ui, struct screen *s, int top);

/* Sets the refresh interval, clamped to [UI_MIN_INTERVAL_MS, UI_MAX_INTERVAL_MS]. */
void ui_set_interval(struct ui *ui, int64_t interval_ms);
/* Moves the cursor to the object that the operator has just created, if the view lists it. Set
 * `is_unexpected` if the operator may be about to press a key for the row that is selected now. */
void ui_select_created(struct ui *ui, bool is_unexpected);
