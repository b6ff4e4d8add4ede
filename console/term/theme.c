#include "console/term/theme.h"

#include "common/base/assert.h"

enum { RED = 1, YELLOW = 3, BLUE = 4, MAGENTA = 5, CYAN = 6, WHITE = 7, NONE = THEME_DEFAULT };

static const struct theme_style color[STYLE_COUNT] = {
    [STYLE_NORMAL] = {NONE, NONE, 0},
    [STYLE_DIM] = {NONE, NONE, THEME_DIM},
    [STYLE_TITLE] = {CYAN, NONE, THEME_BOLD},
    [STYLE_HEADING] = {NONE, NONE, THEME_BOLD | THEME_UNDERLINE},
    [STYLE_SELECTED] = {NONE, NONE, THEME_REVERSE},
    [STYLE_GOOD] = {CYAN, NONE, 0},
    [STYLE_WARNING] = {YELLOW, NONE, THEME_BOLD},
    [STYLE_CRITICAL] = {RED, NONE, THEME_BOLD},
    [STYLE_KEY] = {CYAN, NONE, THEME_BOLD},
    [STYLE_BAR] = {NONE, NONE, 0},
    [STYLE_BANNER] = {WHITE, BLUE, THEME_BOLD},
    [STYLE_ACTIVE_TAB] = {WHITE, BLUE, THEME_BOLD},
    [STYLE_BORDER] = {NONE, NONE, THEME_DIM},
    [STYLE_METER] = {CYAN, NONE, 0},
    [STYLE_SECOND_GRAPH] = {MAGENTA, NONE, 0},
};

/* Replaces some of the styles above on a terminal with 256 colours. */
static const struct theme_style color_256[STYLE_COUNT] = {
    [STYLE_HEADING] = {253, 238, THEME_BOLD}, [STYLE_SELECTED] = {CYAN, NONE, THEME_REVERSE},
    [STYLE_BANNER] = {231, 24, THEME_BOLD},   [STYLE_ACTIVE_TAB] = {231, 31, THEME_BOLD},
    [STYLE_BORDER] = {242, NONE, 0},          [STYLE_METER] = {38, NONE, 0},
    [STYLE_SECOND_GRAPH] = {104, NONE, 0},
};

static const struct theme_style mono[STYLE_COUNT] = {
    [STYLE_NORMAL] = {NONE, NONE, 0},
    [STYLE_DIM] = {NONE, NONE, THEME_DIM},
    [STYLE_TITLE] = {NONE, NONE, THEME_BOLD},
    [STYLE_HEADING] = {NONE, NONE, THEME_BOLD | THEME_UNDERLINE},
    [STYLE_SELECTED] = {NONE, NONE, THEME_REVERSE},
    [STYLE_GOOD] = {NONE, NONE, 0},
    [STYLE_WARNING] = {NONE, NONE, THEME_BOLD},
    [STYLE_CRITICAL] = {NONE, NONE, THEME_BOLD | THEME_UNDERLINE},
    [STYLE_KEY] = {NONE, NONE, THEME_BOLD},
    [STYLE_BAR] = {NONE, NONE, 0},
    [STYLE_BANNER] = {NONE, NONE, THEME_BOLD},
    [STYLE_ACTIVE_TAB] = {NONE, NONE, THEME_REVERSE},
    [STYLE_BORDER] = {NONE, NONE, THEME_DIM},
    [STYLE_METER] = {NONE, NONE, 0},
    [STYLE_SECOND_GRAPH] = {NONE, NONE, 0},
};

struct theme_style theme_get_style(enum theme_palette palette, enum style style)
{
    ASSERT((int)style >= 0 && style < STYLE_COUNT);
    if (palette == THEME_256_COLORS && color_256[style].foreground != 0) {
        return color_256[style];
    }
    return palette == THEME_MONO ? mono[style] : color[style];
}
