#include "console/core/term/panel.h"

static void put_line(struct screen *s, int row, int column, const char *unicode, const char *ascii)
{
    screen_put(s, row, column, STYLE_BORDER, text_is_utf8() ? unicode : ascii);
}

void panel_draw_rule(struct screen *s, int row, struct area area)
{
    enum { RUN_CELLS = 64 }; /* A call for each cell would be a large part of a frame's cost. */
    for (int at = 0; at < area.columns; at += RUN_CELLS) {
        char run[TEXT_MAX];
        char *end = run;
        for (int i = 0; i < MIN(area.columns - at, RUN_CELLS); i++) {
            end = stpcpy(end, glyph(GLYPH_BAR));
        }
        screen_put(s, row, area.column + at, STYLE_BORDER, run);
    }
}

static void draw_box(struct screen *s, struct area area)
{
    int bottom = area.row + area.rows - 1;
    int right = area.column + area.columns - 1;
    panel_draw_rule(s, bottom, area);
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
    panel_draw_rule(s, area.row, area);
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
