/* The panel that shows an action's preview, progress and outcome, and the keys that control it.
 *
 * Only `y` confirms an action, and only after the preview has been drawn. Keys typed ahead or
 * pasted by mistake therefore cannot confirm an unread preview. A long list of rows need not be
 * scrolled: the lines above it summarize it, and its busiest rows come first. */
#pragma once

#include "console/core/engine/action.h"
#include "console/core/term/theme.h"

enum { ACTION_MAX_LINES = ACTION_MAX_CONSEQUENCES + ACTION_MAX_DETAILS + 9 };

struct action_line {
    const char *label; /* Empty if the line has no label. */
    char text[TEXT_MAX];
    enum style style;
};

/* What the operator has seen and typed. A zeroed struct is valid. */
struct action_panel {
    unsigned preview_id; /* The preview that the other fields refer to. */
    const char *note;    /* The response to a key, in static memory, or NULL. */
    bool hidden;         /* The action is running in the background. */
    bool drawn; /* The preview fits on screen and has been drawn, so the operator may confirm it. */
    int row_top;                  /* The index of the first planned change on screen. */
    int page;                     /* The number of planned changes that fit on screen at once. */
    char kafka_command[TEXT_MAX]; /* Its beginning, once the operator has asked for it. */
    char typed[ACTION_GROUP_BYTES + 1];   /* The name or password so far. */
    char password[ACTION_PASSWORD_BYTES]; /* The password that the operator must now repeat. */
    bool password_invalid;                /* A typed character could not be stored. */
    bool mistyped;                        /* The last name or password was wrong. */
};

/* Call after anything other than a key has changed the action. Starts afresh if there is a new
 * preview. Returns true if the action has just ended in the background; it is then closed, and the
 * caller must show a->headline. */
bool action_panel_update(struct action_panel *p, struct action *a);
/* Returns true while the panel is visible and receives all keys. */
bool action_panel_is_open(const struct action_panel *p, const struct action *a);
/* Fills `lines` with the panel's text, title first, and returns the number of lines. *rows_at
 * receives the line index at which the caller should insert the scrollable list of planned
 * changes. */
int action_panel_lines(const struct action_panel *p, const struct action *a,
                       struct action_line lines[ACTION_MAX_LINES], int *rows_at);
/* Returns the number of planned changes that the panel lists, which is 0 except during the
 * preview. */
int action_row_count(const struct action *a);
/* Records that the preview has been displayed, because the operator may confirm it only
 * afterwards. `rows` is the number of planned changes on screen. `whole` is false if the
 * terminal was too small for the panel. */
void action_panel_mark_drawn(struct action_panel *p, const struct action *a, bool whole, int rows);
/* Handles a key while the panel is open. Returns false if the key closed or hid the panel. */
bool action_panel_key(struct action_panel *p, struct action *a, int key, int64_t now_ms);
