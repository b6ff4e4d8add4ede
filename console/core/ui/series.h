/* Applies a command that takes one object to each marked row in turn, as in a reset of two groups.
 *
 * Each row gets a preview and a journal entry of its own, and is planned only when the row before
 * it is done. A preview that the operator declines, or a change that fails, ends the series. */
#pragma once

#include "console/core/ui/ui.h"

/* Runs a line of the prompt. If it has MARKED_ARGUMENT, but its action cannot make one plan for a
 * selection, it becomes a series. */
void series_run_line(struct ui *ui, const char *line);
/* Copies the lines, and runs the first. */
void series_start(struct ui *ui, const char *const lines[], int count);
/* Passes a key to the action's dialog, and opens the next preview if the key has closed it. */
void series_handle_dialog_key(struct ui *ui, int key);
