#include "console/term/panel.h"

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
    if (cells > 0) {
        screen_put(s, row, column - 1, STYLE_NORMAL, " ");
        screen_put(s, row, column, style, text_fit(text, cells, TEXT_NAME, TEXT_BUFFER));
        screen_put(s, row, column + cells, STYLE_NORMAL, " ");
    }
}

struct area panel_inside(struct area area, bool boxed)
{
    int margin = boxed ? 2 : 0;
    return (struct area){area.row + 1, area.column + margin, area.rows - 1 - boxed,
                         area.columns - 2 * margin};
}

/* The note may say that the data is stale, so a long title must not displace it. */
static int note_cells(struct area area, struct panel_frame frame)
{
    int limit = panel_inside(area, frame.boxed).columns - 12;
    return frame.note == NULL ? 0 : MIN(text_cells(frame.note), limit);
}

int panel_title_cells(struct area area, struct panel_frame frame)
{
    return panel_inside(area, frame.boxed).columns - note_cells(area, frame) - 2;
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
    int note = note_cells(area, frame);
    int title = MIN(text_cells(frame.title), panel_title_cells(area, frame));
    draw_label(s, area.row, inside.column, title, STYLE_TITLE, frame.title);
    draw_label(s, area.row, inside.column + inside.columns - note, note, frame.note_style,
               frame.note);
    return inside;
}

int panel_draw_text(struct screen *s, struct area area, enum style style, const char *text)
{
    char line[TEXT_MAX];
    int rows = 0;
    text = TEXT_SAFE(text);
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

/* Returns the age of the value that is `back` columns before the newest. Before the first value,
 * the axis continues at the average spacing. */
static double age_ms_at(const struct graph *graph, int back)
{
    int last = graph->count - 1;
    double oldest_ms = (double)graph->now_ms - (double)graph->times_ms[0];
    double spacing_ms = (double)(graph->times_ms[last] - graph->times_ms[0]) / last;
    return back <= last ? (double)graph->now_ms - (double)graph->times_ms[last - back]
                        : oldest_ms + spacing_ms * (back - last);
}

static char *format_age(int64_t age_s, char out[TEXT_MAX])
{
    out[0] = '\0';
    if (age_s >= 3600 && age_s % 3600 == 0) {
        text_add(out, "-%lldh", (long long)(age_s / 3600));
    } else if (age_s >= 60 && age_s % 60 == 0) {
        text_add(out, "-%lldm", (long long)(age_s / 60));
    } else {
        text_add(out, "-%llds", (long long)age_s);
    }
    return out;
}

/* Labels round ages. The values need not be evenly spaced: polls can be slow, or paused. */
static void draw_time_axis(struct screen *s, struct area axis, const struct graph *graph)
{
    enum { LABEL_GAP_CELLS = 11, MAX_AGE_S = 1000000 };
    static const int steps_s[] = {10, 30, 60, 120, 300, 600, 1800, 3600, 21600};
    char text[TEXT_MAX];
    int right = axis.column + axis.columns - 1;
    draw_rule(s, axis.row, axis);
    if (graph->count < 2 || graph->times_ms[0] == 0 || axis.columns < LABEL_GAP_CELLS) {
        return;
    }
    int used = MIN(axis.columns, graph->count);
    double cell_ms = (age_ms_at(graph, used - 1) - age_ms_at(graph, 0)) / (used - 1);
    size_t k = 0;
    while (k + 1 < sizeof steps_s / sizeof *steps_s &&
           steps_s[k] * 1e3 < cell_ms * LABEL_GAP_CELLS &&
           steps_s[k + 1] * 1e3 < cell_ms * (axis.columns - 4)) {
        k++;
    }
    int free_from = LABEL_GAP_CELLS - 2;
    if (age_ms_at(graph, 0) < MAX(2 * cell_ms, 2000)) {
        draw_label(s, axis.row, right - 2, 3, STYLE_DIM, "now");
    }
    for (int back = 1; back < axis.columns - 3; back++) {
        double age_s = MAX(MIN(age_ms_at(graph, back) / 1000, MAX_AGE_S), 0);
        int64_t round_s = (int64_t)age_s / steps_s[k] * steps_s[k];
        bool crosses = age_ms_at(graph, back - 1) / 1000 < (double)round_s;
        /* After a pause, the round age may lie far from either value. */
        bool is_near = age_s - (double)round_s < steps_s[k] / 2.0;
        if (crosses && is_near && back >= free_from) {
            int cells = text_cells(format_age(round_s, text));
            draw_label(s, axis.row, right - back - cells / 2, cells, STYLE_DIM, text);
            free_from = back + cells + 3;
        }
    }
}

void panel_draw_graph(struct screen *s, struct area area, const struct graph *graph)
{
    char text[TEXT_MAX];
    int label_cells = graph->unit == 1024 ? 9 : 6;
    int cells = area.columns - label_cells - 2;
    int rows = area.rows - 1;
    if (cells <= 0 || rows <= 0) {
        return;
    }
    int used = MIN(cells, graph->count);
    int64_t peak = 0;
    for (int i = 0; i < used; i++) {
        peak = MAX(peak, graph->values[graph->count - 1 - i]);
    }
    int64_t scale = round_scale(peak, graph->unit);
    for (int i = 0; i < rows; i++) {
        bool labelled = i == 0 || i == rows - 1;
        if (labelled) {
            text_group_digits(graph->format(i == 0 ? scale : 0, text));
            screen_put(s, area.row + i, area.column, STYLE_DIM,
                       text_fit(text, label_cells, TEXT_RIGHT, TEXT_BUFFER));
        }
        put_line(s, area.row + i, area.column + label_cells + 1, labelled ? "\u2524" : "\u2502",
                 "|");
    }
    for (int i = 0; i < used; i++) {
        int64_t value = graph->values[graph->count - 1 - i];
        if (value >= 0) {
            struct area bar = {area.row, area.column + area.columns - 1 - i, rows, 1};
            draw_bar(s, bar, (double)value / (double)scale, graph->style);
        }
    }
    put_line(s, area.row + rows, area.column + label_cells + 1, "\u2534", "+");
    draw_time_axis(s, (struct area){area.row + rows, area.column + label_cells + 2, 1, cells},
                   graph);
}
