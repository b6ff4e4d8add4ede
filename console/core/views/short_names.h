/* Shortens a single name against its neighbours in the snapshot, starting with the prefix that it
 * shares with them. Each result has at most `cells` cells, is sanitized, and is not padded. */
#pragma once

#include "console/core/snapshot/clients.h"
#include "console/core/term/panel.h"

char *short_names_topic(const struct model *m, const char *name, int cells, char out[TEXT_MAX]);
char *short_names_group(const struct model *m, const char *name, int cells, char out[TEXT_MAX]);
/* Shortens the longest word of a title, which is the name of its subject. `m` may be NULL. */
char *short_names_title(const struct model *m, const char *title, int cells, char out[TEXT_MAX]);
/* The same for a sentence, which loses its end if it is still too long. */
char *short_names_sentence(const struct model *m, const char *sentence, int cells,
                           char out[TEXT_MAX]);
/* Calls panel_draw() with a title that short_names_title() has shortened. */
struct area short_names_draw_panel(const struct model *m, struct screen *s, struct area area,
                                   struct panel_frame frame);
