#include "console/core/term/theme.h"

enum { BLACK, RED, GREEN, YELLOW, BLUE, MAGENTA, CYAN, WHITE };
enum { NONE = THEME_DEFAULT, SAME = -2 }; /* SAME is the colour of STYLE_NORMAL. */
enum { B = THEME_BOLD, R = THEME_REVERSE, D = THEME_DIM, U = THEME_UNDERLINE };
enum scheme { DARK, LIGHT, COLOR_BLIND, SCHEME_COUNT };

/* The columns are the dark, light and colour-blind themes. The last one follows Okabe and Ito's
 * palette (2008): it has no green, and its severities also differ in brightness. */
static const struct theme_style colors_256[STYLE_COUNT][SCHEME_COUNT] = {
    [STYLE_NORMAL] = {{NONE, NONE, 0}, {235, 231, 0}, {252, 234, 0}},
    [STYLE_DIM] = {{247, SAME, 0}, {241, SAME, 0}, {246, SAME, 0}},
    [STYLE_EMPHASIS] = {{SAME, SAME, B}, {SAME, SAME, B}, {SAME, SAME, B}},
    [STYLE_TITLE] = {{75, SAME, B}, {25, SAME, B}, {75, SAME, B}},
    [STYLE_HEADING] = {{110, SAME, B}, {24, SAME, B}, {110, SAME, B}},
    [STYLE_GOOD] = {{71, SAME, 0}, {22, SAME, 0}, {39, SAME, 0}},
    [STYLE_NOTICE] = {{141, SAME, B}, {91, SAME, B}, {175, SAME, B}},
    [STYLE_WARNING] = {{214, SAME, B}, {94, SAME, B}, {227, SAME, B}},
    [STYLE_CRITICAL] = {{210, SAME, B}, {160, SAME, B}, {16, 208, B}},
    [STYLE_KEY] = {{80, SAME, B}, {25, SAME, B}, {117, SAME, B}},
    [STYLE_SELECTED] = {{231, 24, B}, {16, 153, B}, {231, 24, B}},
    [STYLE_SELECTED_NOTICE] = {{16, 141, B}, {231, 91, B}, {16, 175, B}},
    [STYLE_SELECTED_WARNING] = {{16, 214, B}, {16, 214, B}, {16, 227, B}},
    [STYLE_SELECTED_CRITICAL] = {{231, 160, B}, {231, 160, B}, {16, 208, B | U}},
    [STYLE_BANNER] = {{231, 237, B}, {16, 253, B}, {231, 237, B}},
    [STYLE_CRITICAL_BANNER] = {{231, 160, B}, {231, 160, B}, {16, 208, B}},
    [STYLE_BLUE_BANNER] = {{231, 26, B}, {231, 26, B}, {231, 26, B}},
    [STYLE_CYAN_BANNER] = {{16, 44, B}, {16, 44, B}, {16, 44, B}},
    [STYLE_GREEN_BANNER] = {{231, 28, B}, {231, 28, B}, {231, 28, B}},
    [STYLE_PURPLE_BANNER] = {{231, 54, B}, {231, 54, B}, {231, 54, B}},
    [STYLE_BORDER] = {{60, SAME, 0}, {110, SAME, 0}, {60, SAME, 0}},
    [STYLE_METER] = {{38, SAME, 0}, {24, SAME, 0}, {74, SAME, 0}},
    [STYLE_FILL] = {{24, SAME, 0}, {110, SAME, 0}, {24, SAME, 0}},
    [STYLE_JSON_KEY] = {{75, SAME, 0}, {26, SAME, 0}, {75, SAME, 0}},
    [STYLE_JSON_STRING] = {{116, SAME, 0}, {23, SAME, 0}, {152, SAME, 0}},
    [STYLE_JSON_LITERAL] = {{SAME, SAME, B}, {SAME, SAME, B}, {SAME, SAME, B}},
};

/* Yellow is illegible on white, so the light theme uses it as a background. Cyan is illegible on
 * white too, and blue on black, so each theme has one colour for structure. No text is legible on
 * magenta, so purple is an underlined blue. */
static const struct theme_style colors_8[STYLE_COUNT][SCHEME_COUNT] = {
    [STYLE_NORMAL] = {{NONE, NONE, 0}, {BLACK, WHITE, 0}, {WHITE, BLACK, 0}},
    [STYLE_DIM] = {{SAME, SAME, D}, {SAME, SAME, D}, {SAME, SAME, D}},
    [STYLE_EMPHASIS] = {{SAME, SAME, B}, {SAME, SAME, B}, {SAME, SAME, B}},
    [STYLE_TITLE] = {{CYAN, SAME, B}, {BLUE, SAME, B}, {CYAN, SAME, B}},
    [STYLE_HEADING] = {{SAME, SAME, B | U}, {SAME, SAME, B | U}, {SAME, SAME, B | U}},
    [STYLE_GOOD] = {{GREEN, SAME, 0}, {SAME, SAME, 0}, {SAME, SAME, 0}},
    [STYLE_NOTICE] = {{SAME, SAME, B | U}, {SAME, SAME, B | U}, {SAME, SAME, B | U}},
    [STYLE_WARNING] = {{YELLOW, SAME, B}, {BLACK, YELLOW, 0}, {YELLOW, SAME, B}},
    [STYLE_CRITICAL] = {{WHITE, RED, B}, {RED, SAME, B}, {WHITE, RED, B}},
    [STYLE_KEY] = {{CYAN, SAME, B}, {BLUE, SAME, B}, {CYAN, SAME, B}},
    [STYLE_SELECTED] = {{SAME, SAME, R}, {SAME, SAME, R}, {SAME, SAME, R}},
    [STYLE_SELECTED_NOTICE] = {{BLACK, CYAN, 0}, {WHITE, BLUE, B}, {BLACK, CYAN, 0}},
    [STYLE_SELECTED_WARNING] = {{BLACK, YELLOW, 0}, {BLACK, YELLOW, 0}, {BLACK, YELLOW, 0}},
    [STYLE_SELECTED_CRITICAL] = {{WHITE, RED, B | U}, {WHITE, RED, B}, {WHITE, RED, B | U}},
    [STYLE_BANNER] = {{SAME, SAME, R}, {SAME, SAME, R}, {SAME, SAME, R}},
    [STYLE_CRITICAL_BANNER] = {{WHITE, RED, B}, {WHITE, RED, B}, {WHITE, RED, B}},
    [STYLE_BLUE_BANNER] = {{WHITE, BLUE, B}, {WHITE, BLUE, B}, {WHITE, BLUE, B}},
    [STYLE_CYAN_BANNER] = {{BLACK, CYAN, 0}, {BLACK, CYAN, 0}, {BLACK, CYAN, 0}},
    [STYLE_GREEN_BANNER] = {{BLACK, GREEN, 0}, {BLACK, GREEN, 0}, {BLACK, GREEN, 0}},
    [STYLE_PURPLE_BANNER] = {{WHITE, BLUE, B | U}, {WHITE, BLUE, B | U}, {WHITE, BLUE, B | U}},
    [STYLE_BORDER] = {{SAME, SAME, D}, {SAME, SAME, D}, {SAME, SAME, D}},
    [STYLE_METER] = {{CYAN, SAME, 0}, {BLUE, SAME, 0}, {CYAN, SAME, 0}},
    [STYLE_FILL] = {{BLUE, SAME, 0}, {CYAN, SAME, 0}, {BLUE, SAME, 0}},
    [STYLE_JSON_KEY] = {{CYAN, SAME, 0}, {BLUE, SAME, 0}, {CYAN, SAME, 0}},
    [STYLE_JSON_STRING] = {{SAME, SAME, 0}, {SAME, SAME, 0}, {SAME, SAME, 0}},
    [STYLE_JSON_LITERAL] = {{SAME, SAME, B}, {SAME, SAME, B}, {SAME, SAME, B}},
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
    [STYLE_BLUE_BANNER] = R,
    [STYLE_CYAN_BANNER] = R,
    [STYLE_GREEN_BANNER] = R,
    [STYLE_PURPLE_BANNER] = R,
    [STYLE_BORDER] = D,
    [STYLE_FILL] = D,
    [STYLE_JSON_KEY] = D,
};

static const struct {
    const char *name;
    enum scheme scheme;
} themes[THEME_COUNT] = {
    [THEME_AUTO] = {"auto", DARK},
    [THEME_AUTO_LIGHT] = {"auto", LIGHT},
    [THEME_DARK] = {"dark", DARK},
    [THEME_LIGHT] = {"light", LIGHT},
    [THEME_COLOR_BLIND] = {"colour-blind", COLOR_BLIND},
};

enum style style_selected(enum style style)
{
    return style == STYLE_NOTICE     ? STYLE_SELECTED_NOTICE
           : style == STYLE_WARNING  ? STYLE_SELECTED_WARNING
           : style == STYLE_CRITICAL ? STYLE_SELECTED_CRITICAL
                                     : STYLE_SELECTED;
}

enum style style_of_context(const char *colour)
{
    static const struct {
        const char *colour;
        enum style style;
    } banners[] = {{"blue", STYLE_BLUE_BANNER},
                   {"cyan", STYLE_CYAN_BANNER},
                   {"green", STYLE_GREEN_BANNER},
                   {"purple", STYLE_PURPLE_BANNER}};
    int at = FIND_INDEX(i, ARRAY_LENGTH(banners), str_equal(banners[i].colour, colour));
    return at >= 0 ? banners[at].style : STYLE_BANNER;
}

bool theme_by_name(const char *name, enum theme_id *theme)
{
    name = strcmp(name, "color-blind") == 0 ? themes[THEME_COLOR_BLIND].name : name;
    for (int i = 0; i < THEME_COUNT; i++) {
        if (strcmp(name, themes[i].name) == 0) {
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
    const struct theme_style(*colors)[SCHEME_COUNT] =
        palette == THEME_256_COLORS ? colors_256 : colors_8;
    enum scheme scheme = themes[theme].scheme;
    /* The dark scheme's normal text has the terminal's own colours. */
    const struct theme_style *normal =
        &colors[STYLE_NORMAL][theme == THEME_AUTO_LIGHT ? DARK : scheme];
    struct theme_style look = style == STYLE_NORMAL ? *normal : colors[style][scheme];
    look.foreground = look.foreground == SAME ? normal->foreground : look.foreground;
    look.background = look.background == SAME ? normal->background : look.background;
    return look;
}
