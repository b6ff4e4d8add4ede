/* Maps styles to colours and attributes, which screen.c converts for curses.
 *
 * Each style has one meaning, and a theme gives each meaning its own colour. Colour never carries
 * meaning on its own: the text, or bold, reverse or underline, conveys the same information under
 * NO_COLOR and on monochrome terminals. The dark theme keeps the terminal's background; the others
 * paint their own, so that they are legible in any terminal. */
#pragma once

#include "common/base/prelude.h"

enum style {
    STYLE_NORMAL,
    STYLE_DIM,
    STYLE_EMPHASIS, /* A value that differs from its neighbours, but is not a problem. */
    STYLE_TITLE,    /* The title of a panel or a section. */
    STYLE_HEADING,  /* Column titles. */
    STYLE_GOOD,
    STYLE_NOTICE, /* A problem that does not affect the cluster's health, such as a group's. */
    STYLE_WARNING,
    STYLE_CRITICAL,
    STYLE_KEY,      /* The name of a key. */
    STYLE_SELECTED, /* The row under the cursor, and the active tab. */
    STYLE_SELECTED_NOTICE,
    STYLE_SELECTED_WARNING,
    STYLE_SELECTED_CRITICAL,
    STYLE_BANNER, /* The title bar. */
    STYLE_CRITICAL_BANNER,
    STYLE_BORDER,
    STYLE_METER, /* Meters and the first graph. */
    STYLE_SECOND_GRAPH,
    STYLE_COUNT
};

/* Returns the style that replaces `style` under the cursor. A problem keeps its severity. */
enum style style_selected(enum style style);

enum theme_id { THEME_DARK, THEME_LIGHT, THEME_COLOR_BLIND, THEME_COUNT };
#define THEME_NAMES "dark, light or colour-blind"
/* Returns false, and leaves *theme unchanged, if no theme has this name. */
bool theme_by_name(const char *name, enum theme_id *theme);

enum { THEME_DEFAULT = -1 }; /* The terminal's default colour. */
enum { THEME_BOLD = 1, THEME_REVERSE = 2, THEME_DIM = 4, THEME_UNDERLINE = 8 };

struct theme_style {
    int foreground; /* An xterm colour number, or THEME_DEFAULT. */
    int background;
    unsigned attributes;
};

/* A screen that is opened with THEME_COLOR chooses the best palette that the terminal supports. */
enum theme_palette { THEME_COLOR, THEME_MONO, THEME_256_COLORS };
struct theme_style theme_get_style(enum theme_id theme, enum theme_palette palette,
                                   enum style style);
