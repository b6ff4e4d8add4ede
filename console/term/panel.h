/* Titled panels and time-series graphs, from which the overview and the detail panes are built. */
#pragma once

#include "console/base/text_format.h"
#include "console/term/screen.h"

struct panel_frame {
    const char *title;
    const char *note; /* Drawn at the right end of the top border, or NULL. */
    enum style note_style;
    /* True for a border on all sides. Otherwise only the top border is drawn, to save space. */
    bool boxed;
};

struct area panel_inside(struct area area, bool boxed);
/* Returns the width that the note leaves for the title. */
int panel_title_cells(struct area area, struct panel_frame frame);
/* Draws a frame around the edge of `area` and returns the area inside it. Sanitizes the text. */
struct area panel_draw(struct screen *s, struct area area, struct panel_frame frame);
/* Draws `text` word-wrapped in `area`, and returns the number of rows used. If `s` is NULL, only
 * counts them. Sanitizes the text. */
int panel_draw_text(struct screen *s, struct area area, enum style style, const char *text);

struct graph {
    const int64_t *values;   /* Oldest first. An unavailable value (model_known) leaves a gap. */
    const int64_t *times_ms; /* The Unix time of each value, or 0 if it is unknown. */
    int count;
    int64_t now_ms;
    int unit; /* The factor between units on the axis: 1000 for counts, 1024 for bytes. */
    char *(*format)(int64_t value, char out[TEXT_MAX]);
    enum style style;
};

/* Draws a graph with one column for each value, the newest on the right. The last row of `area` is
 * the time axis, which gives the age of the values above its labels. */
void panel_draw_graph(struct screen *s, struct area area, const struct graph *graph);
