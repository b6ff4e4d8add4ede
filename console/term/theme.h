/* Maps styles to colours and attributes, which screen.c converts for curses.
 *
 * Colour means severity; all other styles are greys and weights. Colour never carries meaning on
 * its own: the text, or bold, reverse or underline, conveys the same information under NO_COLOR and
 * on monochrome terminals. Text has a contrast of at least 4.5 to 1 (WCAG 2, level AA). */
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
    STYLE_BORDER,
    STYLE_METER, /* Meters and graphs. */
    STYLE_COUNT
};

/* Returns the style that replaces `style` under the cursor. A problem keeps its severity. */
enum style style_selected(enum style style);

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
