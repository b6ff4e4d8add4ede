/* The panel that shows an action's preview, progress and outcome, and the keys that control it.
 *
 * Only `y` confirms an action, and only after the whole preview, including its last row, has been
 * drawn. Keys typed ahead or pasted by mistake therefore cannot confirm an unread preview. */
#ifndef CONSOLE_UI_ACTION_PANEL_H
#define CONSOLE_UI_ACTION_PANEL_H

#include "console/actions/engine/action.h"
#include "console/term/theme.h"

enum { ACTION_MAX_LINES = 20 };

struct action_line {
    const char *label; /* Empty if the line has no label. */
    char text[TEXT_MAX];
    enum style style;
    bool optional; /* The line is omitted in a small window. */
    bool one_line; /* The line is truncated instead of wrapped in a small window. */
};

/* Fills `lines` with the panel's text, title first, and returns the number of lines. *rows_at
 * receives the line index at which the caller should insert the scrollable list of planned
 * changes. */
int action_lines(const struct action *a, struct action_line lines[ACTION_MAX_LINES], int *rows_at);
/* Returns the number of planned changes that the panel lists, which is 0 except during the
 * preview. */
int action_row_count(const struct action *a);
/* Records how much of the preview has been displayed, because the operator may confirm only after
 * seeing all of it. `rows` is the number of planned changes on screen. `whole` is false if the
 * terminal was too small for the panel. */
void action_mark_drawn(struct action *a, bool whole, int rows);
/* Handles a key while the panel is open. Returns false if the key closed or hid the panel. */
bool action_handle_key(struct action *a, int key, int64_t now_ms);

enum action_choice {
    ACTION_CHOICE_LATER,
    ACTION_CHOICE_RESUME,
    ACTION_CHOICE_UNDO,
    ACTION_CHOICE_FORGET
};
/* Returns the operator's choice (resume, undo, forget or decide later) for a key pressed at the
 * "interrupted action" prompt, and closes the prompt. The caller must free *entry. */
enum action_choice action_choose(struct action *a, int key, struct journal_entry **entry);

#endif
