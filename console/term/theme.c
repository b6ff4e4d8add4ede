#include "console/term/theme.h"

enum { BLACK, RED, GREEN, YELLOW, BLUE, MAGENTA, CYAN, WHITE };
enum { NONE = THEME_DEFAULT, SAME = -2 }; /* SAME is the colour of STYLE_NORMAL. */
enum { B = THEME_BOLD, R = THEME_REVERSE, D = THEME_DIM, U = THEME_UNDERLINE };

/* The columns are the dark, light and colour-blind themes. The last one follows Okabe and Ito's
 * palette (2008): it has no green, and its severities also differ in brightness. */
static const struct theme_style colors_256[STYLE_COUNT][THEME_COUNT] = {
    [STYLE_NORMAL] = {{NONE, NONE, 0}, {235, 231, 0}, {252, 234, 0}},
    [STYLE_DIM] = {{244, SAME, 0}, {242, SAME, 0}, {245, SAME, 0}},
    [STYLE_EMPHASIS] = {{SAME, SAME, B}, {SAME, SAME, B}, {SAME, SAME, B}},
    [STYLE_TITLE] = {{69, SAME, B}, {25, SAME, B}, {231, SAME, B}},
    [STYLE_HEADING] = {{111, 236, B}, {25, 254, B}, {231, 237, B}},
    [STYLE_GOOD] = {{71, SAME, 0}, {28, SAME, 0}, {39, SAME, 0}},
    [STYLE_NOTICE] = {{170, SAME, B}, {127, SAME, B}, {175, SAME, B}},
    [STYLE_WARNING] = {{214, SAME, B}, {130, SAME, B}, {227, SAME, B}},
    [STYLE_CRITICAL] = {{203, SAME, B}, {160, SAME, B}, {16, 208, B}},
    [STYLE_KEY] = {{38, SAME, B}, {30, SAME, B}, {159, SAME, B}},
    [STYLE_SELECTED] = {{231, 24, B}, {16, 153, B}, {231, 25, B}},
    [STYLE_SELECTED_NOTICE] = {{16, 170, B}, {231, 127, B}, {16, 175, B}},
    [STYLE_SELECTED_WARNING] = {{16, 214, B}, {231, 130, B}, {16, 227, B}},
    [STYLE_SELECTED_CRITICAL] = {{231, 160, B}, {231, 160, B}, {16, 208, B | U}},
    [STYLE_BANNER] = {{231, 238, B}, {231, 239, B}, {231, 239, B}},
    [STYLE_CRITICAL_BANNER] = {{231, 160, B}, {231, 160, B}, {16, 208, B}},
    [STYLE_BORDER] = {{240, SAME, 0}, {248, SAME, 0}, {240, SAME, 0}},
    [STYLE_METER] = {{67, SAME, 0}, {67, SAME, 0}, {109, SAME, 0}},
    [STYLE_SECOND_GRAPH] = {{103, SAME, 0}, {103, SAME, 0}, {144, SAME, 0}},
};

/* Yellow is illegible on white, so the light theme uses it as a background. */
static const struct theme_style colors_8[STYLE_COUNT][THEME_COUNT] = {
    [STYLE_NORMAL] = {{NONE, NONE, 0}, {BLACK, WHITE, 0}, {WHITE, BLACK, 0}},
    [STYLE_DIM] = {{SAME, SAME, D}, {SAME, SAME, D}, {SAME, SAME, D}},
    [STYLE_EMPHASIS] = {{SAME, SAME, B}, {SAME, SAME, B}, {SAME, SAME, B}},
    [STYLE_TITLE] = {{SAME, SAME, B}, {SAME, SAME, B}, {SAME, SAME, B}},
    [STYLE_HEADING] = {{SAME, SAME, B | U}, {SAME, SAME, B | U}, {SAME, SAME, B | U}},
    [STYLE_GOOD] = {{GREEN, SAME, 0}, {GREEN, SAME, 0}, {SAME, SAME, 0}},
    [STYLE_NOTICE] = {{MAGENTA, SAME, B}, {MAGENTA, SAME, 0}, {MAGENTA, SAME, B}},
    [STYLE_WARNING] = {{YELLOW, SAME, B}, {BLACK, YELLOW, 0}, {YELLOW, SAME, B}},
    [STYLE_CRITICAL] = {{RED, SAME, B}, {RED, SAME, B}, {WHITE, RED, B}},
    [STYLE_KEY] = {{CYAN, SAME, B}, {BLUE, SAME, B}, {CYAN, SAME, B}},
    [STYLE_SELECTED] = {{SAME, SAME, R}, {SAME, SAME, R}, {SAME, SAME, R}},
    [STYLE_SELECTED_NOTICE] = {{WHITE, MAGENTA, B}, {WHITE, MAGENTA, B}, {WHITE, MAGENTA, B}},
    [STYLE_SELECTED_WARNING] = {{BLACK, YELLOW, 0}, {BLACK, YELLOW, 0}, {BLACK, YELLOW, 0}},
    [STYLE_SELECTED_CRITICAL] = {{WHITE, RED, B}, {WHITE, RED, B}, {WHITE, RED, B | U}},
    [STYLE_BANNER] = {{WHITE, BLUE, B}, {WHITE, BLUE, B}, {WHITE, BLUE, B}},
    [STYLE_CRITICAL_BANNER] = {{WHITE, RED, B}, {WHITE, RED, B}, {RED, WHITE, B}},
    [STYLE_BORDER] = {{SAME, SAME, D}, {SAME, SAME, D}, {SAME, SAME, D}},
    [STYLE_METER] = {{SAME, SAME, 0}, {SAME, SAME, 0}, {SAME, SAME, 0}},
    [STYLE_SECOND_GRAPH] = {{SAME, SAME, 0}, {SAME, SAME, 0}, {SAME, SAME, 0}},
};

static const unsigned mono[STYLE_COUNT] = {
    [STYLE_DIM] = D,
    [STYLE_EMPHASIS] = B,
    [STYLE_TITLE] = B,
    [STYLE_HEADING] = B | U,
    [STYLE_NOTICE] = U,
    [STYLE_WARNING] = B,
    [STYLE_CRITICAL] = B | U,
    [STYLE_KEY] = B,
    [STYLE_SELECTED] = R,
    [STYLE_SELECTED_NOTICE] = R | U,
    [STYLE_SELECTED_WARNING] = R | B,
    [STYLE_SELECTED_CRITICAL] = R | B | U,
    [STYLE_BANNER] = B,
    [STYLE_CRITICAL_BANNER] = R | B,
    [STYLE_BORDER] = D,
};

static const char *const names[THEME_COUNT] = {"dark", "light", "colour-blind"};

enum style style_selected(enum style style)
{
    return style == STYLE_NOTICE     ? STYLE_SELECTED_NOTICE
           : style == STYLE_WARNING  ? STYLE_SELECTED_WARNING
           : style == STYLE_CRITICAL ? STYLE_SELECTED_CRITICAL
                                     : STYLE_SELECTED;
}

bool theme_by_name(const char *name, enum theme_id *theme)
{
    name = strcmp(name, "color-blind") == 0 ? names[THEME_COLOR_BLIND] : name;
    for (int i = 0; i < THEME_COUNT; i++) {
        if (strcmp(name, names[i]) == 0) {
            *theme = (enum theme_id)i;
            return true;
        }
    }
    return false;
}

struct theme_style theme_get_style(enum theme_id theme, enum theme_palette palette,
                                   enum style style)
{
    ASSERT((int)style >= 0 && style < STYLE_COUNT && (int)theme >= 0 && theme < THEME_COUNT);
    if (palette == THEME_MONO) {
        return (struct theme_style){NONE, NONE, mono[style]};
    }
    const struct theme_style(*colors)[THEME_COUNT] =
        palette == THEME_256_COLORS ? colors_256 : colors_8;
    struct theme_style look = colors[style][theme];
    const struct theme_style *normal = &colors[STYLE_NORMAL][theme];
    look.foreground = look.foreground == SAME ? normal->foreground : look.foreground;
    look.background = look.background == SAME ? normal->background : look.background;
    return look;
}
