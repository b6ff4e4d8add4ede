/* Tests the themes' contrast, as WCAG 2.1 defines it, and the detection of a light terminal. */
#include <math.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <cmocka.h>

#include "console/core/term/background.h"
#include "console/core/term/theme.h"
#include "tests/support/test_main.h"

struct terminal {
    int foreground;
    int background;
};

/* xterm, VS Code, Ubuntu, Tango, One, Dracula, Gruvbox, Nord and Solarized. */
static const struct terminal dark[] = {
    {0xe5e5e5, 0x000000}, {0xcccccc, 0x1e1e1e}, {0xffffff, 0x300a24},
    {0xd3d7cf, 0x2e3436}, {0xabb2bf, 0x282c34}, {0xf8f8f2, 0x282a36},
    {0xebdbb2, 0x282828}, {0xd8dee9, 0x2e3440}, {0x839496, 0x002b36}};
/* xterm, Tango, One, Gruvbox, Catppuccin, and Solarized with its darker text colour. */
static const struct terminal light[] = {{0x000000, 0xffffff}, {0x2e3436, 0xeeeeec},
                                        {0x383a42, 0xfafafa}, {0x3c3836, 0xfbf1c7},
                                        {0x4c4f69, 0xeff1f5}, {0x586e75, 0xfdf6e3}};

/* A terminal may redefine the first eight colours. These are xterm's. */
static int rgb_of(int color, int by_default)
{
    static const int basic[] = {0x000000, 0xcd0000, 0x00cd00, 0xcdcd00,
                                0x0000ee, 0xcd00cd, 0x00cdcd, 0xe5e5e5};
    static const int levels[] = {0, 95, 135, 175, 215, 255};
    if (color < 8) {
        return color == THEME_DEFAULT ? by_default : basic[color];
    }
    int cube = color - 16;
    return color >= 232 ? (8 + 10 * (color - 232)) * 0x010101
                        : levels[cube / 36] << 16 | levels[cube / 6 % 6] << 8 | levels[cube % 6];
}

static double linear(int channel)
{
    double value = (channel & 0xff) / 255.0;
    return value <= 0.04045 ? value / 12.92 : pow((value + 0.055) / 1.055, 2.4);
}

static double luminance(int rgb)
{
    return 0.2126 * linear(rgb >> 16) + 0.7152 * linear(rgb >> 8) + 0.0722 * linear(rgb);
}

static double contrast(struct theme_style look, struct terminal t)
{
    double ratio = (luminance(rgb_of(look.foreground, t.foreground)) + 0.05) /
                   (luminance(rgb_of(look.background, t.background)) + 0.05);
    return MAX(ratio, 1 / ratio);
}

static void assert_legible(enum theme_id theme, struct terminal t)
{
    for (enum style style = 0; style < STYLE_COUNT; style++) {
        double ratio = MIN(contrast(theme_get_style(theme, THEME_256_COLORS, style), t),
                           contrast(theme_get_style(theme, THEME_COLOR, style), t));
        if (style != STYLE_BORDER && style != STYLE_FILL && ratio < 4.5) {
            fail_msg("style %d of theme %d has contrast %.2f on #%06x", (int)style, (int)theme,
                     ratio, (unsigned)t.background);
        }
    }
}

static void test_all_text_has_enough_contrast(UNUSED void **state)
{
    assert_int_equal(lround(contrast((struct theme_style){16, 231, 0}, dark[0])), 21);
    for (enum theme_id theme = 0; theme < THEME_COUNT; theme++) {
        FOR_EACH(t, dark, theme != THEME_AUTO_LIGHT ? ARRAY_LENGTH(dark) : 0) {
            assert_legible(theme, *t);
        }
        FOR_EACH(t, light, theme != THEME_AUTO && theme != THEME_DARK ? ARRAY_LENGTH(light) : 0) {
            assert_legible(theme, *t);
        }
    }
}

/* Red, amber and yellow have more red than blue. */
static bool is_warm(int color)
{
    int rgb = rgb_of(color, 0);
    return rgb >> 16 > (rgb & 0xff);
}

static bool is_grey(struct theme_style look)
{
    return rgb_of(look.foreground, 0) % 0x010101 == 0 && rgb_of(look.background, 0) % 0x010101 == 0;
}

static void test_only_severities_have_a_warm_colour(UNUSED void **state)
{
    for (enum theme_id theme = 0; theme < THEME_COUNT; theme++) {
        for (enum style s = 0; s < STYLE_COUNT; s++) {
            bool is_severity = (s >= STYLE_NOTICE && s <= STYLE_CRITICAL) ||
                               (s >= STYLE_SELECTED_NOTICE && s <= STYLE_SELECTED_CRITICAL) ||
                               s == STYLE_CRITICAL_BANNER;
            for (enum theme_palette p = THEME_COLOR; p <= THEME_256_COLORS && !is_severity; p++) {
                struct theme_style look = theme_get_style(theme, p, s);
                assert_false(is_warm(look.foreground) || is_warm(look.background));
            }
        }
    }
}

static void test_structure_has_a_colour_in_every_palette(UNUSED void **state)
{
    static const enum style structure[] = {STYLE_TITLE, STYLE_KEY, STYLE_METER, STYLE_JSON_KEY};
    for (enum theme_id theme = 0; theme < THEME_COUNT; theme++) {
        FOR_EACH(style, structure, ARRAY_LENGTH(structure)) {
            assert_false(is_grey(theme_get_style(theme, THEME_256_COLORS, *style)));
            assert_false(is_grey(theme_get_style(theme, THEME_COLOR, *style)));
        }
    }
}

static void assert_distinct(enum style a, enum style b)
{
    for (enum theme_id theme = 0; theme < THEME_COUNT; theme++) {
        for (enum theme_palette palette = THEME_COLOR; palette <= THEME_256_COLORS; palette++) {
            struct theme_style x = theme_get_style(theme, palette, a);
            struct theme_style y = theme_get_style(theme, palette, b);
            assert_true(x.foreground != y.foreground || x.background != y.background ||
                        (palette != THEME_256_COLORS && x.attributes != y.attributes));
        }
    }
}

static void test_severities_differ_with_and_without_colour(UNUSED void **state)
{
    assert_distinct(STYLE_BANNER, STYLE_CRITICAL_BANNER);
    assert_distinct(STYLE_SELECTED, STYLE_HEADING);
    for (enum style context = STYLE_BLUE_BANNER; context <= STYLE_PURPLE_BANNER; context++) {
        assert_distinct(context, STYLE_BANNER);
        assert_distinct(context, STYLE_CRITICAL_BANNER);
    }
    for (enum style a = STYLE_GOOD; a <= STYLE_CRITICAL; a++) {
        assert_distinct(a, STYLE_SELECTED);
        for (enum style b = STYLE_GOOD; b < a; b++) {
            assert_distinct(a, b);
            assert_distinct(style_selected(a), style_selected(b));
        }
    }
}

static void test_a_reply_overrides_the_environment(UNUSED void **state)
{
    static const struct {
        const char *environment;
        const char *reply;
        bool is_light;
    } cases[] = {{NULL, "11;rgb:fdfd/f6f6/e3e3", true},
                 {"15;0", "11;rgb:F/F/F", true},
                 {"", "11;rgba:ee/ee/ec/00", true},
                 {"0;15", "11;rgb:0000/2b2b/3636", false},
                 {"0;15", "11;rgb:00ff/00ff/00ff", false},
                 {"0;default;15", "", true},
                 {"15;0", "11;rgb:ff", false}};
    for (size_t i = 0; i < ARRAY_LENGTH(cases); i++) {
        struct background b = background_from_environment(cases[i].environment);
        background_read_reply(&b, cases[i].reply);
        assert_int_equal(b.is_light, cases[i].is_light);
    }
}

TEST_MAIN()
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(test_all_text_has_enough_contrast),
        cmocka_unit_test(test_only_severities_have_a_warm_colour),
        cmocka_unit_test(test_structure_has_a_colour_in_every_palette),
        cmocka_unit_test(test_severities_differ_with_and_without_colour),
        cmocka_unit_test(test_a_reply_overrides_the_environment),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
