/* The panel that shows an action's preview, progress and outcome, and the keys that control it.
 *
 * Only `y` confirms an action, and only after the whole preview, including its last row, has been
 * drawn. Keys typed ahead or pasted by mistake therefore cannot confirm an unread preview. */
#ifndef CONSOLE_UI_ACTION_PANEL_H
#define CONSOLE_UI_ACTION_PANEL_H

#include "console/actions/action.h"
#include "console/term/theme.h"

enum { ACTION_MAX_LINES = 20 };

struct action_line {
    const char *label; /* Empty if the line has no label. */
    char text[TEXT_MAX];
    enum style style;
    bool optional; /* The line is omitted in a small window. */
    bool one_line; /* The line is truncated instead of wrapped in a small window. */
};

/* Fills `lines` with the panel's sanitized text, title first, and returns the number of lines. The
 * plan's rows belong after the first `*rows_at` lines. */
int action_lines(const struct action *a, struct action_line lines[ACTION_MAX_LINES], int *rows_at);
/* Returns the number of plan rows that the panel lists in the current state. */
int action_row_count(const struct action *a);
/* Records that the panel was drawn with `rows` plan rows, starting at a->row_top. `whole` is false
 * if the window was too small for the panel. */
void action_mark_drawn(struct action *a, bool whole, int rows);
/* Handles a key while the panel is open. Returns false if the key closed or hid the panel. */
bool action_handle_key(struct action *a, int key, int64_t now_ms);

enum action_choice {
    ACTION_CHOICE_LATER,
    ACTION_CHOICE_RESUME,
    ACTION_CHOICE_UNDO,
    ACTION_CHOICE_FORGET
};
/* Handles a key at the prompt about an interrupted action, and closes the prompt. The caller owns
 * the journal entry returned in `*record`. */
enum action_choice action_choose(struct action *a, int key, struct journal_entry **entry);

#endif
