/* Divides the window among the overview's panels, and draws the health panel. */
#include <sys/param.h>

#include "console/term/panel.h"
#include "console/ui/views/overview_internal.h"

enum { SEVERITY_CELLS = 12, SINCE_CELLS = 6, MAX_CAUSE_ROWS = 3 };

static const struct model_cause *shown_cause(const struct table *t, size_t index)
{
    const struct overview_line *line = t->rows[t->shown[index]].item;
    return &line->cause;
}

/* Draws a cause with its symptoms and, if asked, its remedy. Returns the number of rows used. If
 * `s` is NULL, only counts them. */
static int draw_cause(const struct table *t, size_t index, struct screen *s, struct area area,
                      bool with_remedy)
{
    const struct model_cause *c = shown_cause(t, index);
    char text[TEXT_MAX];
    struct cell since = {0};
    struct area right = {area.row, area.column + SEVERITY_CELLS, MIN(area.rows, MAX_CAUSE_ROWS),
                         area.columns - SEVERITY_CELLS - SINCE_CELLS};
    int rows = panel_draw_text(s, right, STYLE_NORMAL, model_cause_text(c, text));
    if (s != NULL) {
        enum style style = view_severity_style(c->severity);
        /* A highlighted row would hide the colour of the severity, so the cursor is an arrow. */
        if (index == t->selected) {
            screen_put(s, area.row, area.column, STYLE_KEY, text_is_utf8() ? "\u25b8" : ">");
        }
        screen_put(s, area.row, area.column + 2, style, model_severity_name(c->severity));
        screen_restyle(s, area.row, right.column, MIN(text_cells(c->what), right.columns), style);
        overview_since_value(&t->rows[t->shown[index]], &since);
        screen_put(s, area.row, right.column + right.columns, STYLE_DIM,
                   text_fit(since.text, SINCE_CELLS, TEXT_RIGHT, text));
    }
    if (with_remedy && c->remedy[0] != '\0') {
        text[0] = '\0';
        text_add(text, "%s %s", text_is_utf8() ? "\u2192" : "->", c->remedy);
        right = (struct area){area.row + rows, right.column, area.rows - rows,
                              right.columns + SINCE_CELLS};
        rows += panel_draw_text(s, right, index == t->selected ? STYLE_GOOD : STYLE_DIM, text);
    }
    return rows;
}

struct drawn_causes {
    int rows;
    int count;
    bool hides_cursor;
};

/* Draws the causes that fit, starting at row `first` of the table. If `s` is NULL, only measures
 * them. A small window shows the remedy only for the selected cause. */
static struct drawn_causes draw_causes(const struct table *t, size_t first, struct screen *s,
                                       struct area area, bool boxed)
{
    struct drawn_causes drawn = {0};
    for (size_t i = first; i < t->shown_count; i++) {
        struct area rest = {area.row + drawn.rows, area.column, area.rows - drawn.rows,
                            area.columns};
        struct area unlimited = {.rows = 2 * MAX_CAUSE_ROWS, .columns = area.columns};
        if (shown_cause(t, i)->reason == MODEL_REASON_NONE) {
            continue;
        }
        if (i == t->selected && i > first) {
            drawn.hides_cursor = draw_cause(t, i, NULL, unlimited, true) > rest.rows;
        }
        if (rest.rows > 0) {
            drawn.rows += draw_cause(t, i, s, rest, boxed || i == t->selected);
            drawn.count++;
        }
    }
    return drawn;
}

static void draw_totals(const struct table *t, struct screen *s, struct area line)
{
    int at = line.column;
    for (size_t i = 0; i < t->shown_count; i++) {
        const struct model_cause *c = shown_cause(t, i);
        if (c->reason == MODEL_REASON_NONE && at < line.column + line.columns) {
            enum style style = i == t->selected ? STYLE_SELECTED
                               : t->stale       ? STYLE_DIM
                                                : STYLE_NORMAL;
            if (at > line.column) {
                screen_put(s, line.row, at - 2, STYLE_BORDER, glyph(GLYPH_DOT));
            }
            panel_draw_text(s, (struct area){line.row, at, 1, line.column + line.columns - at},
                            style, c->what);
            at += text_cells(c->what) + 3;
        }
    }
}

static void draw_health(const struct view *v, struct screen *s, struct area area, bool boxed)
{
    const struct overview *o = v->extra;
    char note[TEXT_MAX] = "";
    struct panel_frame frame = {"Health", note, STYLE_WARNING, boxed};
    struct area inside = panel_inside(area, boxed);
    size_t first = 0;
    if (--inside.rows <= 0) {
        return;
    }
    while (draw_causes(&v->table, first, NULL, inside, boxed).hides_cursor) {
        first++;
    }
    int count = draw_causes(&v->table, first, s, inside, boxed).count;
    if (count < o->cause_count) {
        text_add(note, "%d of %d problems shown", count, o->cause_count);
    } else if (o->cause_count == 0 && model_evaluate_health(v->model) == MODEL_HEALTH_OK) {
        screen_put(s, inside.row, inside.column, STYLE_GOOD, "No problems found");
    }
    panel_draw(s, area, frame);
    inside.row += inside.rows;
    draw_totals(&v->table, s, inside);
}

/* A horizontal band of the overview, with one panel or two side by side. */
struct band {
    overview_panel *left;
    overview_panel *right;
    int min_rows; /* With fewer rows than this, the band is left out. */
    int wanted_rows;
    int rows;
};
enum { HEALTH, BROKERS, GRAPHS, RANKINGS, EVENTS, BAND_COUNT };

/* Gives each band its minimum, from the top down, and then shares the rest a row at a time. */
static void share_rows(struct band bands[BAND_COUNT], int rows)
{
    int last = HEALTH;
    for (int i = 0; i < BAND_COUNT; i++) {
        bands[i].rows = bands[i].min_rows <= rows ? bands[i].min_rows : 0;
        rows -= bands[i].rows;
        last = bands[i].rows > 0 ? i : last;
    }
    for (int before = 0; rows != before;) {
        before = rows;
        for (int i = 0; i < BAND_COUNT && rows > 0; i++) {
            if (bands[i].rows > 0 && bands[i].rows < bands[i].wanted_rows) {
                bands[i].rows++;
                rows--;
            }
        }
    }
    bands[last].rows += rows;
}

void overview_draw(struct view *v, struct screen *s, struct area area)
{
    const struct overview *o = v->extra;
    bool boxed = area.rows >= VIEW_BOXED_ROWS;
    int frame = boxed ? 2 : 1;
    int table = frame + boxed; /* Only a boxed table has column titles. */
    int causes = draw_causes(&v->table, 0, NULL, panel_inside(area, boxed), boxed).rows;
    int health = frame + MAX(causes, 1) + 1;
    /* In an outage, the problems matter more than the panels at the bottom. */
    int health_share = model_evaluate_health(v->model) == MODEL_HEALTH_CRITICAL ? area.rows / 2 + 1
                                                                                : area.rows / 3;
    int brokers = table + MAX(o->brokers.count, 1);
    int ranked = MAX(o->topics.count, o->groups.count);
    struct band bands[BAND_COUNT] = {
        [HEALTH] = {draw_health, NULL, MIN(health, MAX(health_share, 6)), health, 0},
        [BROKERS] = {overview_draw_brokers, NULL, MIN(brokers, table + OVERVIEW_MIN_BROKERS),
                     brokers, 0},
        [GRAPHS] = {overview_draw_record_rate, overview_draw_byte_rate, frame + 2,
                    area.rows / 4 + 1, 0},
        [RANKINGS] = {overview_draw_topics, overview_draw_groups, table + 2, table + ranked, 0},
        [EVENTS] = {overview_draw_events, NULL, frame + 1, area.rows / 6, 0},
    };
    share_rows(bands, area.rows);
    for (const struct band *b = bands; b < bands + BAND_COUNT; area.row += b->rows, b++) {
        int half = area.columns / 2;
        int gap = boxed ? 0 : 2;
        int left = b->right == NULL ? area.columns : half - gap;
        b->left(v, s, (struct area){area.row, area.column, b->rows, left}, boxed);
        if (b->right != NULL) {
            b->right(v, s,
                     (struct area){area.row, area.column + half, b->rows, area.columns - half},
                     boxed);
        }
    }
}
