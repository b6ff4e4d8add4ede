/* Drawing, and keyboard and mouse input. Only screen.c calls curses, and only one screen may exist
 * at a time.
 *
 * An unknown TERM falls back to xterm-256color, then vt100. Drawing never blocks on a slow
 * terminal, and the terminal is restored even after a crash (tty.h).
 *
 * Draw each frame between screen_begin and screen_end; only the changes are sent. Text is truncated
 * at the right edge and must already be sanitized (text_format.h). */
#pragma once

#include "console/core/term/input_decoder.h"
#include "console/core/term/theme.h"

struct screen;

/* A rectangle of the screen, in cells. */
struct area {
    int row;
    int column;
    int rows;
    int columns;
};

/* Opens the terminal. Returns ERR_NOT_FOUND if there is none and ERR_UNSUPPORTED if its type is
 * unusable. `notice` receives a warning if a fallback TERM was used, otherwise "". */
enum err screen_open(enum theme_palette palette, struct screen **out, struct err_text *notice,
                     struct err_text *text);
/* Opens a screen without a terminal, for scripts and tests. */
struct screen *screen_open_headless(enum theme_palette palette, int rows, int columns);
void screen_close(struct screen *s); /* Accepts NULL. */

/* Restores the terminal before the process is suspended (SIGTSTP). screen_resume reverses this. */
void screen_suspend(struct screen *s);
void screen_resume(struct screen *s);

/* Returns the descriptor to poll for input. It is not shared, so it may be made non-blocking. */
int screen_fd(const struct screen *s);
int screen_rows(const struct screen *s);
int screen_columns(const struct screen *s);

/* These do nothing if the setting is unchanged. A new screen has THEME_AUTO and no mouse. */
void screen_set_theme(struct screen *s, enum theme_id theme);
void screen_set_mouse(struct screen *s, bool on);

enum screen_input { SCREEN_KEY, SCREEN_PASTED, SCREEN_MOUSE, SCREEN_EMPTY, SCREEN_GONE };
/* Reads the next pending key (key_bindings.h). Call it until it returns SCREEN_EMPTY, because
 * buffered keys do not make the descriptor readable again. SCREEN_PASTED means that the key was
 * pasted, SCREEN_MOUSE that *mouse was set instead of *key, and SCREEN_GONE that the terminal has
 * disconnected. */
enum screen_input screen_next_input(struct screen *s, int *key, struct mouse_event *mouse);
/* After SCREEN_EMPTY, returns when screen_next_input() must be called even without new input, as
 * for a lone Esc, or -1. */
int screen_input_delay_ms(const struct screen *s);
/* Resizes the screen to the terminal's current size. */
void screen_resized(struct screen *s);
/* Returns true if earlier output is still queued, in which case the caller should skip a frame. */
bool screen_has_pending_output(const struct screen *s);

void screen_begin(struct screen *s);
/* Draws text and returns the column after it. Positions outside the screen are ignored. Meters
 * (meter.h) in STYLE_NORMAL text are coloured. */
int screen_put(struct screen *s, int row, int column, enum style style, const char *text);
/* Changes the style of `cells` cells, or of the rest of the line if `cells` is -1. */
void screen_restyle(struct screen *s, int row, int column, int cells, enum style style);
/* Sets the cursor position for this frame. Row -1 hides the cursor. */
void screen_cursor(struct screen *s, int row, int column);
void screen_end(struct screen *s);

/* What a click selects. The comments say what the target's index is. */
enum target_kind {
    TARGET_NONE,
    TARGET_ROW,    /* An index into the `shown` rows of the current view's table. */
    TARGET_COLUMN, /* A column of that table. */
    TARGET_VIEW,   /* A tab, as an index for page_tab_at(). */
    TARGET_SUBTAB, /* A sub-tab of the current page. */
    TARGET_ACTION, /* An entry of the menu, as an index into row_actions_all(). */
    TARGET_CHOICE  /* An entry of the sort picker. */
};
/* Makes `area` clickable until the next screen_begin. */
void screen_add_target(struct screen *s, struct area area, enum target_kind kind, size_t index);
/* Finds the target that the last frame drew last at this position. */
enum target_kind screen_find_target(const struct screen *s, int row, int column, size_t *index);

void screen_bell(struct screen *s);
/* Sets the window title, if supported; screen_close restores it. `text` must be sanitized. */
void screen_title(struct screen *s, const char *text);
/* Copies text to the clipboard with OSC 52. Returns false if the terminal type does not support
 * it. */
bool screen_copy(struct screen *s, const char *text);
/* Forces a full repaint at the next screen_end. */
void screen_repaint(struct screen *s);
