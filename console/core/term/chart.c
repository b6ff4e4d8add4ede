#include "console/core/term/chart.h"

#include "console/core/term/panel.h"

enum { DOT_COLUMNS = 2, DOT_ROWS = 4, MINUTE_MS = 60000 };

/* One frame of a chart. */
struct plot {
    const struct chart *chart;
    struct screen *screen;
    struct area area; /* Without the axes. */
    int64_t span_ms;
    int width_dots;
    double *levels;    /* For each column of dots; negative in a gap. */
    bool *is_labelled; /* For each cell of the time axis. */
};

/* Returns the column of dots for a time, which is negative before the chart's start. Columns start
 * at fixed times, so the line keeps its shape, and most frames change only its end. */
static int dot_at(const struct plot *p, int64_t at_ms)
{
    int64_t dot_ms = MAX(p->span_ms / p->width_dots, 1);
    int64_t back = p->chart->now_ms / dot_ms - MIN(at_ms, p->chart->now_ms) / dot_ms;
    return p->width_dots - 1 - (int)MIN(back, p->width_dots);
}

/* Combines the values that share a column, and interpolates between neighbouring values. */
static void find_levels(const struct plot *p)
{
    const struct chart *c = p->chart;
    int previous = -1;
    int shared = 0;
    for (int x = 0; x < p->width_dots; x++) {
        p->levels[x] = -1;
    }
    for (int i = 0; i < c->count; i++) {
        int x = MAX(dot_at(p, c->times_ms[i]), 0);
        double value = (double)c->values[i];
        if (value < 0) {
            previous = -1;
            continue;
        }
        double *level = &p->levels[x];
        if (i > 0 && dot_at(p, c->times_ms[i - 1]) < 0 && x == 0) {
            *level = -1; /* Of the values before the span, only the last leads into it. */
        }
        shared = *level < 0 ? 1 : shared + 1;
        *level = c->shows_peaks ? MAX(*level, value) : *level + (value - *level) / shared;
        for (int k = previous + 1; previous >= 0 && k < x; k++) {
            p->levels[k] = p->levels[k - 1] + (value - p->levels[k - 1]) / (x - k + 1);
        }
        previous = x;
    }
}

/* Returns a round number above the highest level. A scale that rarely changes keeps most
 * cells the same between frames, which matters on a slow connection. */
static int64_t round_scale(const struct plot *p)
{
    static const double steps[] = {1,  1.5, 2,  3,  4,   5,   6,   8,   10,  15,  20,  30,
                                   40, 50,  60, 80, 100, 150, 200, 300, 400, 500, 600, 800};
    const double headroom = 1.1; /* A steady value must not fill the whole chart. */
    int unit = p->chart->unit;
    double peak = 0;
    FOR_EACH(level, p->levels, p->width_dots) {
        peak = MAX(peak, *level);
    }
    for (int64_t base = unit; base < INT64_MAX / unit; base *= unit) {
        FOR_EACH(step, steps, ARRAY_LENGTH(steps)) {
            if ((double)base * *step >= peak * headroom) {
                return (int64_t)((double)base * *step);
            }
        }
    }
    return INT64_MAX;
}

/* Returns the number of dots in column `x`, which is 0 in a gap. */
static int height_at(const struct plot *p, int x, int64_t scale)
{
    int height = (int)(p->levels[x] / (double)scale * (p->area.rows * DOT_ROWS - 1) + 0.5);
    return p->levels[x] < 0 ? 0 : 1 + MAX(height, p->levels[x] > 0); /* Only zero has one dot. */
}

/* Formats a cell whose two columns have so many dots, from the bottom up. */
static const char *format_dots(int left, int right, char out[4])
{
    /* The bits of the Braille patterns, which start at U+2800. */
    static const unsigned left_bits[DOT_ROWS + 1] = {0, 0x40, 0x44, 0x46, 0x47};
    static const unsigned right_bits[DOT_ROWS + 1] = {0, 0x80, 0xa0, 0xb0, 0xb8};
    static const char *const ascii[DOT_ROWS + 1] = {" ", "_", ".", ":", "#"};
    if (!text_is_utf8()) {
        return ascii[MAX(left, right)];
    }
    unsigned pattern = left_bits[left] | right_bits[right];
    return memcpy(
        out, (uint8_t[4]){0xe2, (uint8_t)(0xa0 | pattern >> 6), (uint8_t)(0x80 | (pattern & 0x3f))},
        4);
}

/* Draws one row, which is counted from the bottom. Neighbouring cells of one style are drawn
 * together, because a call for each cell would dominate the cost of a frame. */
static void draw_area_row(const struct plot *p, const int *heights, int row)
{
    enum { MAX_RUN_CELLS = 64 };
    char run[MAX_RUN_CELLS * 3 + 1];
    int dim_until = dot_at(p, p->chart->dim_until_ms);
    enum style run_style = STYLE_NORMAL;
    int run_cells = 0;
    char *end = run;
    for (int cell = 0; cell <= p->area.columns; cell++) {
        int x = cell * DOT_COLUMNS;
        int left = cell < p->area.columns ? MAX(heights[x] - row * DOT_ROWS, 0) : 0;
        int right = cell < p->area.columns ? MAX(heights[x + 1] - row * DOT_ROWS, 0) : 0;
        enum style style = x < dim_until                 ? STYLE_DIM
                           : MIN(left, right) > DOT_ROWS ? STYLE_FILL
                                                         : p->chart->style;
        if (run_cells > 0 &&
            (left + right == 0 || style != run_style || run_cells == MAX_RUN_CELLS)) {
            screen_put(p->screen, p->area.row + p->area.rows - 1 - row,
                       p->area.column + cell - run_cells, run_style, run);
            run_cells = 0;
            end = run;
        }
        if (left + right > 0) {
            end = stpcpy(end, format_dots(MIN(left, DOT_ROWS), MIN(right, DOT_ROWS), (char[4]){0}));
            run_style = style;
            run_cells++;
        }
    }
}

static void draw_value_axis(const struct plot *p, int64_t scale, int label_cells)
{
    int column = p->area.column - 1;
    for (int i = 0; i < p->area.rows; i++) {
        bool is_labelled = i == 0 || i == p->area.rows - 1;
        if (is_labelled) {
            const char *label = text_group_digits(p->chart->format(scale, TEXT_BUFFER));
            screen_put(p->screen, p->area.row + i, column - 1 - label_cells, STYLE_DIM,
                       text_fit(i == 0 ? label : "0", label_cells, TEXT_RIGHT, TEXT_BUFFER));
        }
        const char *line = is_labelled ? "\u2524" : "\u2502";
        screen_put(p->screen, p->area.row + i, column, STYLE_BORDER, text_is_utf8() ? line : "|");
    }
    screen_put(p->screen, p->area.row + p->area.rows, column, STYLE_BORDER,
               text_is_utf8() ? "\u2534" : "+");
}

/* Writes sanitized text on the time axis, unless one of its cells is taken or outside the axis. */
static bool put_on_axis(const struct plot *p, int cell, enum style style, const char *text)
{
    int cells = text_cells(text);
    if (cell < 0 || cell + cells > p->area.columns ||
        ARRAY_ANY(is_taken, p->is_labelled + cell, cells, *is_taken)) {
        return false;
    }
    memset(p->is_labelled + cell, true, (size_t)cells);
    screen_put(p->screen, p->area.row + p->area.rows, p->area.column + cell, style, text);
    return true;
}

static void draw_mark(const struct plot *p, const struct chart_mark *mark)
{
    const char *major = text_is_utf8() ? "\u25b2" : "^";
    const char *minor = text_is_utf8() ? "\u2534" : "+";
    int x = dot_at(p, mark->at_ms);
    int cell = x / DOT_COLUMNS;
    if (x < 0 || !put_on_axis(p, cell, mark->style, mark->label != NULL ? major : minor) ||
        mark->label == NULL) {
        return;
    }
    for (int row = 0; row < p->area.rows && text_is_utf8(); row++) {
        screen_put(p->screen, p->area.row + row, p->area.column + cell, STYLE_BORDER, "\u2502");
    }
}

/* Labels the first mark that has room on either side. More labels would crowd out the times. */
static void label_mark(const struct plot *p)
{
    FOR_EACH(mark, p->chart->marks, p->chart->mark_count) {
        int x = dot_at(p, mark->at_ms);
        const char *label = TEXT_FORMAT(" %s ", TEXT_SAFE(text_or(mark->label, "")));
        if (mark->label != NULL && x >= 0 &&
            (put_on_axis(p, x / DOT_COLUMNS + 1, mark->style, label) ||
             put_on_axis(p, x / DOT_COLUMNS - text_cells(label), mark->style, label))) {
            return;
        }
    }
}

static void label_ages(const struct plot *p)
{
    enum { LABEL_GAP_CELLS = 14 };
    static const int steps_s[] = {5, 15, 30, 60, 120, 300, 900, 1800, 3600, 10800, 21600, 43200};
    int64_t least_s = p->span_ms * LABEL_GAP_CELLS / p->area.columns / 1000;
    least_s = p->span_ms > 2 * MINUTE_MS ? MAX(least_s, 60) : least_s;
    const int *step_s = ARRAY_FIND(step, steps_s, ARRAY_LENGTH(steps_s), *step >= least_s);
    put_on_axis(p, p->area.columns - text_cells(" now"), STYLE_DIM, " now");
    for (int age_s = 0; step_s != NULL && (age_s += *step_s) < p->span_ms / 1000;) {
        const char *label = age_s % 3600 == 0 ? TEXT_FORMAT(" -%dh ", age_s / 3600)
                            : age_s % 60 == 0 ? TEXT_FORMAT(" -%dm ", age_s / 60)
                                              : TEXT_FORMAT(" -%ds ", age_s);
        int back = (int)(age_s * INT64_C(1000) * p->area.columns / p->span_ms);
        put_on_axis(p, p->area.columns - 1 - back - text_cells(label) / 2, STYLE_DIM, label);
    }
}

static void draw_time_axis(const struct plot *p)
{
    panel_draw_rule(p->screen, p->area.row + p->area.rows, p->area);
    FOR_EACH(mark, p->chart->marks, p->chart->mark_count) {
        if (mark->label != NULL) {
            draw_mark(p, mark);
        }
    }
    label_mark(p);
    label_ages(p);
    FOR_EACH(mark, p->chart->marks, p->chart->mark_count) {
        draw_mark(p, mark); /* Those without a label take the cells that remain. */
    }
}

int64_t chart_fit_span_ms(int64_t covered_ms)
{
    static const int spans_s[] = {10,  15,  20,  30,  45,   60,   120, 180,
                                  300, 420, 600, 900, 1800, 3600, 7200};
    covered_ms += covered_ms / 100; /* A full series lacks its oldest interval. */
    int filled = ARRAY_SUM(int, s, spans_s, ARRAY_LENGTH(spans_s), *s <= covered_ms / 1000);
    return spans_s[MAX(filled - 1, 0)] * INT64_C(1000);
}

void chart_draw(struct screen *s, struct area area, const struct chart *chart)
{
    int label_cells = chart->unit == 1024 ? 9 : 6;
    int margin = label_cells + 2;
    int64_t covered_ms = chart->count > 0 ? chart->now_ms - chart->times_ms[0] : 0;
    struct plot p = {chart, s, area,
                     .span_ms =
                         chart->span_ms > 0 ? chart->span_ms : chart_fit_span_ms(covered_ms)};
    if (!chart->lacks_axes) {
        p.area =
            (struct area){area.row, area.column + margin, area.rows - 1, area.columns - margin};
    }
    if (p.area.columns <= 0 || p.area.rows <= 0) {
        return;
    }
    LOCAL_ARENA(arena);
    p.width_dots = p.area.columns * DOT_COLUMNS;
    p.levels = arena_array(&arena, (size_t)p.width_dots, sizeof *p.levels);
    p.is_labelled = arena_array(&arena, (size_t)p.area.columns, sizeof *p.is_labelled);
    find_levels(&p);
    int64_t scale = round_scale(&p);
    if (!chart->lacks_axes) {
        draw_value_axis(&p, scale, label_cells);
        draw_time_axis(&p);
    }
    int *heights = arena_array(&arena, (size_t)p.width_dots, sizeof *heights);
    for (int x = 0; x < p.width_dots; x++) {
        heights[x] = height_at(&p, x, scale);
    }
    for (int row = 0; row < p.area.rows; row++) {
        draw_area_row(&p, heights, row);
    }
}
