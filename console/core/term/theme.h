/* Maps styles to colours and attributes, which screen.c converts for curses.
 *
 * Amber and red mean severity and nothing else, so that a problem is the only warm thing on a
 * screen. Blue and cyan carry structure: titles, keys, bars, charts and JSON. Colour never carries
 * meaning on its own: the text, or bold, reverse or underline, conveys the same information under
 * NO_COLOR and on monochrome terminals. Text has a contrast of at least 4.5 to 1 (WCAG 2, level
 * AA). */
#pragma once

#include "common/base/prelude.h"

enum style {
    STYLE_NORMAL,
    STYLE_DIM,
    STYLE_EMPHASIS, /* A value that differs from its neighbours, but is not a problem. */
    STYLE_TITLE,    /* The title of a panel or a section. */
    STYLE_HEADING,  /* Column titles. */
    STYLE_GOOD,     /* A verdict. A table draws its healthy cells as STYLE_NORMAL. */
    STYLE_NOTICE,   /* A problem that does not affect the cluster's health, such as a group's. */
    STYLE_WARNING,
    STYLE_CRITICAL,
    STYLE_KEY,      /* The name of a key. */
    STYLE_SELECTED, /* The row under the cursor, and the active tab. */
    STYLE_SELECTED_NOTICE,
    STYLE_SELECTED_WARNING,
    STYLE_SELECTED_CRITICAL,
    STYLE_BANNER, /* The title bar. */
    STYLE_CRITICAL_BANNER,
    STYLE_BLUE_BANNER, /* The title bar of a context that has a colour. */
    STYLE_CYAN_BANNER,
    STYLE_GREEN_BANNER,
    STYLE_PURPLE_BANNER,
    STYLE_BORDER,
    STYLE_METER, /* Meters and graphs. */
    STYLE_FILL,  /* The area below a chart's line. */
    STYLE_JSON_KEY,
    STYLE_JSON_STRING,
    STYLE_JSON_LITERAL, /* A number, true, false or null. */
    STYLE_COUNT
};

/* Returns the style that replaces `style` under the cursor. A problem keeps its severity. */
enum style style_selected(enum style style);
/* Returns the title bar for a context's setting `colour`, or STYLE_BANNER for "". */
enum style style_of_context(const char *colour);

enum theme_id {
    THEME_AUTO,
    THEME_AUTO_LIGHT, /* The screen uses it in place of THEME_AUTO on a light terminal. */
    THEME_DARK,
    THEME_LIGHT, /* This theme and the next paint their own background. */
    THEME_COLOR_BLIND,
    THEME_COUNT
};
#define THEME_NAMES "auto, dark, light or colour-blind"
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
