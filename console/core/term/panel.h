/* Titled panels, from which the overview and the detail panes are built. */
#pragma once

#include "console/base/text_format.h"
#include "console/core/term/screen.h"

struct panel_frame {
    const char *title;
    const char *note; /* Drawn at the right end of the top border, or NULL. */
    enum style note_style;
    /* True for a border on all sides. Otherwise only the top border is drawn, to save space. */
    bool boxed;
};

/* Draws a horizontal line in `row`, across the columns of `area`. */
void panel_draw_rule(struct screen *s, int row, struct area area);
struct area panel_inside(struct area area, bool boxed);
/* Returns the width that the note leaves for the title. */
int panel_title_cells(struct area area, struct panel_frame frame);
/* Draws a frame around the edge of `area` and returns the area inside it. Sanitizes the text. */
struct area panel_draw(struct screen *s, struct area area, struct panel_frame frame);
/* Draws `text` word-wrapped in `area`, and returns the number of rows used. If `s` is NULL, only
 * counts them. Sanitizes the text. */
int panel_draw_text(struct screen *s, struct area area, enum style style, const char *text);
