/* Maps styles to colours and attributes, which screen.c converts for curses.
 *
 * Colour never carries meaning on its own: the text, or bold, reverse or underline, conveys the
 * same information under NO_COLOR, on monochrome terminals and to colour-blind users. The palette
 * never contrasts red with green. Text on the default background uses the ANSI colours, so that it
 * follows the terminal's light or dark scheme. */
#ifndef CONSOLE_TERM_THEME_H
#define CONSOLE_TERM_THEME_H

enum style {
    STYLE_NORMAL,
    STYLE_DIM,
    STYLE_TITLE,    /* The title of a screen. */
    STYLE_HEADING,  /* Column titles. */
    STYLE_SELECTED, /* The row under the cursor. */
    STYLE_GOOD,
    STYLE_WARNING,
    STYLE_CRITICAL,
    STYLE_KEY,    /* Key names in the hint bar and the help. */
    STYLE_BAR,    /* The status line and the hint bar. */
    STYLE_BANNER, /* The first line of the screen. */
    STYLE_ACTIVE_TAB,
    STYLE_BORDER,
    STYLE_METER, /* Meters and the first graph. */
    STYLE_SECOND_GRAPH,
    STYLE_COUNT
};

enum { THEME_DEFAULT = -1 }; /* The terminal's default colour. */
enum { THEME_BOLD = 1, THEME_REVERSE = 2, THEME_DIM = 4, THEME_UNDERLINE = 8 };

struct theme_style {
    int foreground; /* An xterm colour number, or THEME_DEFAULT. */
    int background;
    unsigned attributes;
};

/* A screen that is opened with THEME_COLOR chooses the best palette that the terminal supports. */
enum theme_palette { THEME_COLOR, THEME_MONO, THEME_256_COLORS };
struct theme_style theme_get_style(enum theme_palette palette, enum style style);

#endif
