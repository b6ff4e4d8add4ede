#include "console/term/panel.h"

#include <sys/param.h>

static void put_line(struct screen *s, int row, int column, const char *unicode, const char *ascii)
{
    screen_put(s, row, column, STYLE_BORDER, text_is_utf8() ? unicode : ascii);
}

static void draw_rule(struct screen *s, int row, struct area area)
{
    for (int i = 0; i < area.columns; i++) {
        screen_put(s, row, area.column + i, STYLE_BORDER, glyph(GLYPH_BAR));
    }
}

static void draw_box(struct screen *s, struct area area)
{
    int bottom = area.row + area.rows - 1;
    int right = area.column + area.columns - 1;
    draw_rule(s, bottom, area);
    for (int row = area.row + 1; row < bottom; row++) {
        put_line(s, row, area.column, "\u2502", "|");
        put_line(s, row, right, "\u2502", "|");
    }
    put_line(s, area.row, area.column, "\u256d", "+");
    put_line(s, area.row, right, "\u256e", "+");
    put_line(s, bottom, area.column, "\u2570", "+");
    put_line(s, bottom, right, "\u256f", "+");
}

static void draw_label(struct screen *s, int row, int column, int cells, enum style style,
                       const char *text)
{
    char fitted[TEXT_MAX];
    if (cells > 0) {
        screen_put(s, row, column - 1, STYLE_NORMAL, " ");
        screen_put(s, row, column, style, text_fit(text, cells, TEXT_NAME, fitted));
        screen_put(s, row, column + cells, STYLE_NORMAL, " ");
    }
}

struct area panel_inside(struct area area, bool boxed)
{
    int margin = boxed ? 2 : 0;
    return (struct area){area.row + 1, area.column + margin, area.rows - 1 - boxed,
                         area.columns - 2 * margin};
}

struct area panel_draw(struct screen *s, struct area area, struct panel_frame frame)
{
    struct area inside = panel_inside(area, frame.boxed);
    if (inside.rows <= 0) {
        return (struct area){0};
    }
    draw_rule(s, area.row, area);
    if (frame.boxed) {
        draw_box(s, area);
    }
    /* The note may say that the data is stale, so a long title must not displace it. */
    int note = frame.note == NULL ? 0 : MIN(text_cells(frame.note), inside.columns - 12);
    int title = MIN(text_cells(frame.title), inside.columns - note - 2);
    draw_label(s, area.row, inside.column, title, STYLE_TITLE, frame.title);
    draw_label(s, area.row, inside.column + inside.columns - note, note, frame.note_style,
               frame.note);
    return inside;
}

int panel_draw_text(struct screen *s, struct area area, enum style style, const char *text)
{
    char safe[TEXT_MAX];
    char line[TEXT_MAX];
    int rows = 0;
    text = text_sanitize(text, safe);
    for (size_t size = 0; rows < area.rows && (size = text_line(text, area.columns)) > 0; rows++) {
        if (rows == area.rows - 1 && text[size] != '\0') {
            text_fit(text, area.columns, TEXT_LEFT, line);
        } else {
            snprintf(line, sizeof line, "%.*s", (int)size, text);
        }
        if (s != NULL) {
            screen_put(s, area.row + rows, area.column, style, line);
        }
        text += size;
    }
    return rows;
}

/* Returns a round number that is at least `peak`. A scale that rarely changes keeps most cells of
 * the graph the same between frames, which matters on a slow connection. */
static int64_t round_scale(int64_t peak, int unit)
{
    static const int steps[] = {1, 2, 3, 5, 10, 15, 20, 30, 50, 75, 100, 150, 200, 300, 500, 750};
    for (int64_t base = unit; base < INT64_MAX / unit; base *= unit) {
        for (size_t i = 0; i < sizeof steps / sizeof *steps; i++) {
            if (base * steps[i] >= peak) {
                return base * steps[i];
            }
        }
    }
    return peak;
}

static void draw_bar(struct screen *s, struct area bar, double share, enum style style)
{
    static const char *const unicode[] = {"\u2581", "\u2582", "\u2583", "\u2584",
                                          "\u2585", "\u2586", "\u2587", "\u2588"};
    static const char *const ascii[] = {"_", ".", ".", ":", ":", ":", "#", "#"};
    const char *const *glyphs = text_is_utf8() ? unicode : ascii;
    /* Zero is a dim baseline, which distinguishes it from the gap of an unknown value. */
    int eighths = MAX(1, (int)(share * bar.rows * 8 + 0.5));
    for (int row = bar.row + bar.rows - 1; eighths > 0; row--, eighths -= 8) {
        screen_put(s, row, bar.column, share > 0 ? style : STYLE_BORDER,
                   glyphs[MIN(eighths, 8) - 1]);
    }
}

void panel_draw_graph(struct screen *s, struct area area, const struct graph *graph)
{
    char text[TEXT_MAX];
    char fitted[TEXT_MAX];
    int label_cells = graph->unit == 1024 ? 9 : 6;
    int cells = area.columns - label_cells - 2;
    if (cells <= 0) {
        return;
    }
    int used = MIN(cells, graph->count);
    int64_t peak = 0;
    for (int i = 0; i < used; i++) {
        peak = MAX(peak, graph->values[graph->count - 1 - i]);
    }
    int64_t scale = round_scale(peak, graph->unit);
    for (int i = 0; i < area.rows; i++) {
        bool labelled = i == 0 || i == area.rows - 1;
        if (labelled) {
            text_fit(graph->format(i == 0 ? scale : 0, text), label_cells, TEXT_RIGHT, fitted);
            screen_put(s, area.row + i, area.column, STYLE_DIM, fitted);
        }
        put_line(s, area.row + i, area.column + label_cells + 1, labelled ? "\u2524" : "\u2502",
                 "|");
    }
    for (int i = 0; i < used; i++) {
        int64_t value = graph->values[graph->count - 1 - i];
        if (value >= 0) {
            struct area bar = {area.row, area.column + area.columns - 1 - i, area.rows, 1};
            draw_bar(s, bar, (double)value / (double)scale, graph->style);
        }
    }
}
